// What the record of a transaction says (model/types/verdicts.cc). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace eddy::types {

struct Verdict {
  enum class Kind : uint8_t { kNone, kPending, kCommitted };
  Kind kind = Kind::kNone;
  std::string_view keys = {};  // of one that was committed: those that it holds; borrowed

  bool pending() const { return kind == Kind::kPending; }
  bool committed() const { return kind == Kind::kCommitted; }
};

// `beat`: another one each time that its coordinator says that he is there.
inline std::string PendingText(uint64_t beat) { return "pending " + std::to_string(beat); }
inline std::string CommittedText(std::string_view keys) { return "committed " + std::string(keys); }

inline Verdict VerdictIn(std::string_view text) {
  constexpr std::string_view kCommitted = "committed ";
  if (text.starts_with("pending ")) return {.kind = Verdict::Kind::kPending};
  if (!text.starts_with(kCommitted)) return {};
  return {.kind = Verdict::Kind::kCommitted, .keys = text.substr(kCommitted.size())};
}

}  // namespace eddy::types

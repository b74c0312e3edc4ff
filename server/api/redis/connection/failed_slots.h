// The hash slots in which a command of one connection has had a temporary error, where no
// replicated log orders its commands. The commands that had arrived when that error left are
// refused in the slot, because their client has sent them without knowing of it. Otherwise an LTRIM
// would remove what a failed LRANGE has not returned. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/status.h"
#include "ring/token.h"

namespace eddy::server {

// A hash slot of the spread database, or a whole colocated database.
enum class RespSlot : uint64_t {
  kAll = UINT64_MAX,  // of a command whose keys are in several slots, or that names none
};

inline bool RespIsColocated(RespSlot slot) { return static_cast<uint64_t>(slot) >= ring::kSlots; }

inline RespSlot RespSlotOf(std::string_view bucket, std::string_view key) {
  if (!bucket.starts_with(ring::kTogetherPrefix)) return RespSlot{ring::SlotOf(key)};
  return RespSlot{(Hash64(bucket) >> 1U) | ring::kSlots};
}

inline Error RespRefusalBehind(std::string_view failure) {
  return {Code::kBusy, "nothing done, because an earlier command in this hash slot failed with: " +
                           std::string(failure)};
}

class FailedSlots {
 public:
  bool empty() const { return failures_.empty(); }

  // The command at this place in the order of replies has failed.
  void Add(RespSlot slot, uint64_t place, std::string_view error) {
    Failure& failure = failures_[slot];
    if (place < failure.first_place) failure.error = error;
    failure.first_place = std::min(failure.first_place, place);
    failure.last_place = std::max(failure.last_place, place);
    failure.input_end.reset();
  }
  // For the command that was parsed last, which has this place.
  std::optional<Error> RefusalOf(RespSlot slot, uint64_t place) const {
    auto found = slot == RespSlot::kAll ? failures_.begin() : failures_.find(slot);
    if (found == failures_.end()) found = failures_.find(RespSlot::kAll);
    if (found == failures_.end() || found->second.first_place >= place) return std::nullopt;
    return RespRefusalBehind(found->second.error);
  }

  // Both positions are in bytes since the connection began.
  void NoteAnswered(uint64_t places, uint64_t arrived) {
    for (auto& [slot, failure] : failures_) {
      if (failure.last_place < places && !failure.input_end) failure.input_end = arrived;
    }
  }
  void NoteParsed(uint64_t command_end) {
    std::erase_if(failures_, [&](const auto& entry) {
      return entry.second.input_end && *entry.second.input_end < command_end;
    });
  }

 private:
  struct Failure {
    uint64_t first_place = UINT64_MAX;
    uint64_t last_place = 0;
    std::string error;                  // of the first
    std::optional<uint64_t> input_end;  // nullopt: the last one's reply has not left
  };

  std::map<RespSlot, Failure> failures_;
};

}  // namespace eddy::server

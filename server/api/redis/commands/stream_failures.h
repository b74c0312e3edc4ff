// The failures that XREADGROUP could not report. If one stream fails after others have given
// entries, the reply must hold those entries, and has no room for an error. The consumer's next
// call through this node makes up for that, on whichever connection of its pool. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "wire/client_message.h"

namespace eddy::server {

class StreamFailures {
 public:
  // Beyond this, an arbitrary failure is forgotten.
  static constexpr size_t kFailuresMax = 65'536;

  enum class Kind : uint8_t { kRefused, kUnknownOutcome };
  struct Reader {
    uint32_t database = 0;
    std::string_view stream;
    std::string_view group;
    std::string_view consumer;
  };

  void Add(const Reader& reader, const wire::ClientReply& failure);
  // Returns each failure once.
  std::optional<Kind> Take(const Reader& reader);

 private:
  static uint64_t HashOf(const Reader& reader);

  std::map<uint64_t, Kind> failures_;  // by HashOf, because names can be long
};

// How one XREADGROUP deals with such failures. Streams are given by their index in the command.
struct StreamFollowUp {
  // It was refused in the last call. It is read before the others, so that its error can be the
  // reply.
  std::optional<size_t> first = {};
  // Gets each failure that the reply leaves out. May be null.
  std::function<void(size_t stream, const wire::ClientReply& failure)> on_unreported = nullptr;
  // Of a call that blocks: for each stream, a read that fails if the group cannot read it.
  std::vector<wire::ClientRequest> checks = {};
};

}  // namespace eddy::server

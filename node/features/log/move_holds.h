// The keys that a MOVE is taking out of a logged database or into one, at that database's leader.
// Other requests for them wait, so that they see the key in one database, and do not make the MOVE
// begin again. A hold is short and only in memory, so the MOVE's writes have conditions too.
//
// The MOVE sends programs on its key, and declares a mark as their last key. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "wire/client_message.h"

namespace eddy::node {

class MoveHolds {
 public:
  // Well below the default deadline of the requests that wait.
  static constexpr Duration kHoldMax = std::chrono::seconds(1);
  // Between its two writes the key exists twice, so others had better fail than see it.
  static constexpr Duration kHoldAfterWrite = std::chrono::seconds(4);

  enum class Step : char { kHold = 'h', kUse = 'u', kRelease = 'r' };
  // `token` is the same for the steps of one MOVE.
  static std::string MarkOf(uint64_t token, Step step);

  // Returns the name of the hold that the request has to wait for; nullopt: it runs now.
  std::optional<std::string> Admit(MonotonicTime now, const wire::ClientRequest& request);
  // Ends holds. The requests that have waited for them are to be admitted before any other.
  void Tick(MonotonicTime now);
  bool Lasts(const std::string& name) const { return holds_.contains(name); }

 private:
  struct Hold {
    std::string token;
    MonotonicTime until;
    bool has_waiters = false;
  };

  std::optional<std::string> AdmitStep(MonotonicTime now, std::string name, std::string_view mark);

  std::map<std::string, Hold> holds_;
};

}  // namespace eddy::node

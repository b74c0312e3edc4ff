// What INFO reports about the replies of this node: errors, hits and misses, and the command rate.
// They are read off the reply as it leaves, so no handler counts anything. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "server/api/redis/resp_command.h"

namespace eddy::server {

class RespStatistics {
 public:
  // Scripts can invent error codes. Those beyond this number count only in the total.
  static constexpr size_t kErrorCodesMax = 128;

  struct Failures {
    uint64_t rejected = 0;  // before the command ran
    uint64_t errors = 0;    // the rejections included
  };

  // `reply` is RESP, and not empty. `command` is null for an unknown one.
  void CountReply(const RespCommand* command, std::string_view reply) {
    if (reply.front() == '-') return CountError(command, reply);
    if (command == nullptr || command->first_key == 0) return;
    if ((command->flags & RespCommand::kReadOnly) != 0) CountRead(*command, reply);
  }
  void CountRejection(const RespCommand& command) { ++failures_[&command].rejected; }
  // Call often; it updates the rate once a second.
  void Sample(MonotonicTime now, uint64_t commands_total);
  void Reset() { *this = {}; }

  // A read of a key is a miss if it found nothing: nil, an empty collection or a count of 0.
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }
  uint64_t errors_total() const { return errors_total_; }
  const std::map<std::string, uint64_t, std::less<>>& errors_by_code() const { return by_code_; }
  Failures FailuresOf(const RespCommand& command) const;
  uint64_t commands_per_second() const { return commands_per_second_; }

 private:
  void CountError(const RespCommand* command, std::string_view reply);
  void CountRead(const RespCommand& command, std::string_view reply);

  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  uint64_t errors_total_ = 0;
  std::map<std::string, uint64_t, std::less<>> by_code_;
  std::map<const RespCommand*, Failures> failures_;

  MonotonicTime sampled_at_;
  uint64_t sampled_commands_ = 0;
  uint64_t commands_per_second_ = 0;
};

}  // namespace eddy::server

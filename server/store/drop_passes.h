// The passes in which this node lists the keys of buckets that `eddyctl bucket drop` is deleting.
// They share one rate limit, and appear as one task. The client drives each pass and asks before
// every page how long to pause, so nothing here is stored or needs a timer. Loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "wire/key_list.h"

namespace eddy::server {

class DropPasses {
 public:
  // A listed key is then read and deleted, which costs about as much as reading one block.
  static constexpr uint64_t kBytesPerKey = 4096;
  // An operator waits for a drop, perhaps to free a disk, so it yields no further than this.
  static constexpr unsigned kPercentMin = 25;
  // The client asks again after this time, so that a new rate applies soon.
  static constexpr std::chrono::milliseconds kPauseMax{1000};
  // A pass ends if its client has not asked for so long.
  static constexpr std::chrono::seconds kAbandonedAfter{30};

  // Of background work (node/background/background_budget.h).
  struct Rate {
    uint64_t bytes_per_second = 0;  // 0: unlimited
    unsigned percent = 100;         // how much of it is allowed now, because of clients
  };
  // Begins or continues the bucket's pass. Zero: the next page may be listed.
  std::chrono::milliseconds Pause(MonotonicTime now, std::string_view bucket, Rate rate);
  // Does nothing unless the bucket has a pass. The last page, or an error, ends that.
  void NotePage(std::string_view bucket, const wire::KeyListReply& page, uint64_t bytes_scanned);

  // The token that the pass with the most work left has reached; nullopt: there is none.
  std::optional<uint64_t> Position(MonotonicTime now) const;

 private:
  struct Pass {
    MonotonicTime asked_at;
    uint64_t token = 0;

    bool IsAbandoned(MonotonicTime now) const { return now - asked_at >= kAbandonedAfter; }
  };

  std::map<std::string, Pass, std::less<>> passes_;  // by bucket
  uint64_t owed_bytes_ = 0;                          // that the rate had not covered at `paid_at_`
  MonotonicTime paid_at_;
};

}  // namespace eddy::server

// Which keys the clients of this node ask for most, from a sample of their requests: for `eddyctl
// top --keys`. It takes some kPerSecond of them, however many come, so that it costs a busy node
// one subtraction a request; and each stands for as many as were asked meanwhile. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "wire/client_message.h"

namespace eddy::server {

// What was asked of a key of late. One longer than KeySamples::kKeyShown is cut off there; those
// that begin alike and are of one length count as one.
struct KeyLoad {
  std::string bucket;
  std::string key;
  size_t key_bytes = 0;
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t bytes = 0;  // that one request has brought or found, at most
};

struct KeyLoads {
  Duration over{};  // the time that it is about
  uint64_t requests = 0;
  std::vector<KeyLoad> keys;
};

class KeySamples {
 public:
  static constexpr size_t kSamplesMax = 8192;
  static constexpr size_t kKeyShown = 256;
  static constexpr uint32_t kPerSecond = 100;
  static constexpr Duration kWindow = std::chrono::minutes(1);
  static constexpr uint32_t kEveryMax = 1 << 20;
  // Names no sample.
  static constexpr uint64_t kNone = 0;

  explicit KeySamples(Random random) : random_(random) {}

  // A request begins. Its sample, for Ended; mostly none.
  uint64_t Begin(const wire::ClientRequest& request, MonotonicTime now) {
    return --left_ > 0 ? kNone : Take(request, now);
  }
  // It has brought or found so many bytes. Requires a sample.
  void Ended(uint64_t sample, uint64_t bytes);
  // At least every kIdleTickPeriod of the node's: goes by how many come now.
  void Tick(MonotonicTime now);

  // Of the last kWindow, or since the first request: `most` of those asked for most, then as many
  // of the others that brought or found most bytes.
  KeyLoads Loads(MonotonicTime now, size_t most) const;

 private:
  struct Sample {
    MonotonicTime at;
    std::string bucket;
    std::string key;
    size_t key_bytes;
    uint64_t bytes;
    uint32_t stands_for;
    bool write;
  };

  uint64_t Take(const wire::ClientRequest& request, MonotonicTime now);
  // In how many requests the next one is taken: any number of which the mean is `every_`, so that
  // clients that ask in a rhythm are seen as they are.
  void DrawNext() { left_ = static_cast<int64_t>(random_.Between(1, 2 * uint64_t{every_} - 1)); }

  Random random_;
  int64_t left_ = 1;
  uint32_t every_ = 1;
  uint32_t taken_ = 0;          // in this second, or as many as are allowed for
  uint64_t stood_for_ = 0;      // likewise: how many requests that were
  MonotonicTime second_;        // when it began
  MonotonicTime first_at_;      // of all requests
  uint64_t count_ = 0;          // of samples: the number of the last one
  std::deque<Sample> samples_;  // with numbers in a row
};

}  // namespace eddy::server

// The operations of late that took long at this node, whichever door they came by: for `eddyctl
// slow`. While an operation is under way its sketch says what it is, a copy of fixed size, so that
// one which is not slow costs a few copied words and no allocation. Loop thread only.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>

#include "base/time.h"
#include "node/effects.h"
#include "server/metrics/slow_limits.h"
#include "wire/client_message.h"

namespace eddy::server {

enum class Door : uint8_t { kNative, kRedis, kHttp };
inline constexpr std::array<std::string_view, 3> kDoorNames = {"native", "redis", "http"};

// The beginning of a text, and how long all of it is.
template <size_t kBytes>
class TextSketch {
 public:
  TextSketch& operator=(std::string_view text) {
    size_ = static_cast<uint32_t>(text.size());
    std::memcpy(bytes_.data(), text.data(), std::min(text.size(), kBytes));
    return *this;
  }
  std::string_view shown() const { return {bytes_.data(), std::min<size_t>(size_, kBytes)}; }
  uint32_t size() const { return size_; }

 private:
  uint32_t size_ = 0;
  std::array<char, kBytes> bytes_;
};

// What a request asks for.
struct OperationSketch {
  OperationSketch() = default;
  OperationSketch(const wire::ClientRequest& request, Door by);

  Door door = Door::kNative;
  uint32_t bytes = 0;  // that it brings along
  TextSketch<16> command;
  TextSketch<24> bucket;
  TextSketch<64> key;
};

struct SlowOperation {
  WallTime at;  // when it ended
  OperationSketch what;
  uint64_t bytes = 0;  // that it brought, or was given
  Duration took{};
  Duration queued{};  // of that, before the node began
  node::AwaitedLast awaited;
  std::string_view ending;
};

class SlowOperations {
 public:
  // `limits` outlives this, and may change.
  explicit SlowOperations(const SlowLimits* limits) : limits_(*limits) {}

  bool IsSlow(Duration took) const { return limits_.IsSlow(took); }
  void Add(const SlowOperation& operation);

  const SlowLimits& limits() const { return limits_; }
  // Oldest first.
  const std::deque<SlowOperation>& all() const { return all_; }

 private:
  const SlowLimits& limits_;
  std::deque<SlowOperation> all_;
};

// Of what a read has found.
uint64_t BytesOf(const wire::ClientReply& reply);

}  // namespace eddy::server

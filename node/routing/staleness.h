// How stale a read may be that asks fewer owners than would be sure to know, by what this node sees
// as a coordinator (compare Bailis et al., Probabilistically Bounded Staleness): no model and no
// other node's clock.
//
//   predicted   A write hears from all its owners, also after it was answered. Of those m of N that
//               are not known to have it at time t after the answer, a read that asks r owners then
//               finds it nowhere with probability C(m, r) / C(N, r). An acknowledgement travels, so
//               this is a little too much.
//   observed    A read that has heard of several owners knows whether the first one to answer had
//               it all: so often a read with r = 1 would have been stale.
//
// Both are of the last kRecent writes and reads of each bucket. Pure.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace eddy::node {

// The last so many values. Its memory grows with the first of them.
template <class Value, size_t kMost>
class Recent {
 public:
  void Add(Value value) {
    if (values_.size() < kMost) return values_.push_back(value);
    values_[next_] = value;
    next_ = (next_ + 1) % kMost;
  }
  const std::vector<Value>& values() const { return values_; }  // in no order

 private:
  std::vector<Value> values_;
  size_t next_ = 0;
};

class Staleness {
 public:
  static constexpr size_t kRecent = 1000;
  static constexpr size_t kBucketsMax = 256;  // others have no figures
  // With fewer there is no telling.
  static constexpr size_t kLeast = 20;
  // After a write's answer.
  static constexpr std::array<Duration, 3> kMoments = {
      Duration::zero(), std::chrono::milliseconds(10), std::chrono::milliseconds(100)};
  static constexpr uint32_t kWhole = 1'000'000;

  struct Write {
    uint8_t owners = 0;
    std::array<uint8_t, kMoments.size()> have = {};  // of them, at each of kMoments
  };
  struct Read {
    bool stale = false;
    Duration behind{};  // of the newest that it lacked, after the newest that it had; 0: unknown
  };

  class Bucket {
   public:
    // Of kWhole reads of r owners, so long after a write; nullopt: too few writes, or owners.
    std::optional<uint32_t> Predicted(uint8_t r, size_t moment) const;
    // Of kWhole reads with r = 1.
    std::optional<uint32_t> Observed() const;
    // The most that one of them was behind.
    Duration behind_max() const;
    uint8_t owners() const;  // of the writes
    size_t writes() const { return writes_.values().size(); }
    size_t reads() const { return reads_.values().size(); }

   private:
    friend class Staleness;
    Recent<Write, kRecent> writes_;
    Recent<Read, kRecent> reads_;
  };

  Staleness() = default;
  Staleness(const Staleness&) = delete;
  Staleness& operator=(const Staleness&) = delete;

  void Wrote(std::string_view bucket, const Write& write) {
    if (Bucket* const found = Find(bucket)) found->writes_.Add(write);
  }
  void Compared(std::string_view bucket, const Read& read) {
    if (Bucket* const found = Find(bucket)) found->reads_.Add(read);
  }
  const std::map<std::string, Bucket, std::less<>>& buckets() const { return buckets_; }

 private:
  using Buckets = std::map<std::string, Bucket, std::less<>>;

  // Most requests are about the bucket of the one before.
  Bucket* Find(std::string_view name) {
    return last_ != buckets_.end() && last_->first == name ? &last_->second : Seek(name);
  }
  Bucket* Seek(std::string_view name);

  Buckets buckets_;
  Buckets::iterator last_ = buckets_.end();
};

}  // namespace eddy::node

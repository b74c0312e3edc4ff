// How many keys and bytes one bucket has in one partition. Keys that expire are added up by their
// time of expiry and leave the totals when it comes, so no record has to be read for that.
//
// To bound the number of such times, each is rounded up by less than 1/128 of the key's time to
// live. The rounding depends on the record alone, so equal replicas have equal tallies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "storage/records/lifetime.h"

namespace eddy::storage {

struct KeyTotals {
  uint64_t keys = 0;
  uint64_t expiring_keys = 0;
  uint64_t bytes = 0;      // of record keys and encoded records, chunks included
  uint64_t signature = 0;  // the sum of the keys' tokens: tells different sets of keys apart

  KeyTotals& operator+=(const KeyTotals& more);
  // Counts stop at zero, because a row that the disk has changed may never have been added.
  KeyTotals& operator-=(const KeyTotals& less);
  friend bool operator==(const KeyTotals&, const KeyTotals&) = default;
};

class BucketTally {
 public:
  struct Row {
    uint64_t token = 0;
    bool is_chunk = false;
    size_t bytes = 0;  // 0: there is no such row
    Lifetime lifetime = {};
  };

  void Replace(const Row& before, const Row& after);
  // Drops the keys that have expired. They stay dropped if a later call has an earlier time.
  void Expire(WallTime now);

  const KeyTotals& totals() const { return totals_; }
  // The token of one of the few live keys that it remembers; it may know none although some exist.
  std::optional<uint64_t> Sample(uint64_t random) const;

 private:
  static constexpr size_t kSamplesMax = 16;

  struct Expiring {
    WallTime at;
    KeyTotals totals;
  };
  struct LiveKey {
    uint64_t token = 0;
    WallTime until;
  };

  void Add(const Row& row);
  void Remove(const Row& row);
  void AddSample(const LiveKey& key);

  KeyTotals totals_;
  WallTime expired_until_ = Lifetime::kEnded;
  std::vector<Expiring> expiring_;  // ascending; all after expired_until_
  std::vector<LiveKey> samples_;    // those that live longest first
};

}  // namespace eddy::storage

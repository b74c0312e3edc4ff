// Chooses the keys that this replica deletes when a node has found a cache too large
// (node/features/caches/caches.h).
//
//   an order ─▶ count what is here ─▶ read a sample ─▶ delete the worst ─┬▶ done
//                        ▲──────── more to free, after the other caches ─┘
//
// Samples follow each other around the ring, so that every key gets its turn. They come from the
// census's lists of live keys, or from the disk where a partition has no list.
//
// It only names the keys. The owner of the node submits each eviction as a client would, so it
// replaces all that a quorum holds, and no older value returns. Part of the node, on its thread.
//
// With those lists, tombstones cost nothing, even while a node is down and they cannot be removed.
// An index by last use on the disk would hold any number of keys, but would turn every read into a
// write. Coordinators report each use to all replicas of the key, in all regions, so a replica that
// takes over knows the hot keys.
//
// A volatile policy evicts with PEXPIRE -1 XX at the key's leader, because the replica that chose
// the key may not have seen a PERSIST.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/background/errand.h"
#include "node/effects.h"
#include "node/features/caches/key_uses.h"
#include "storage/census/census_verb.h"

namespace eddy::node {

class Evictor {
 public:
  // `uses` outlives it.
  Evictor(const Activity::Setting& setting, const KeyUses* uses)
      : setting_(setting), uses_(*uses) {}

  // Replaces the cache's earlier order.
  void Order(wire::EvictionOrder order);
  // Takes the next sample, if the keys of the last one are deleted.
  void Advance(OpContext& context);

  bool has_evictions() const { return !victims_.empty() && HasRoom(); }
  // Each needs a call of Ended, whether its key was deleted or not.
  std::vector<Eviction> TakeEvictions();
  void Ended(uint64_t bytes);
  bool is_busy() const { return !orders_.empty() || !victims_.empty(); }

 private:
  // A sample ends when it is kSampleParts times what is to be freed, within these sizes.
  static constexpr uint64_t kSampleParts = 8;
  static constexpr size_t kSampleKeysMin = 512;
  static constexpr size_t kSampleKeysMax = 4096;
  static constexpr size_t kScannedBytesMax = size_t{32} << 20;
  // One part in so many of a sample is evicted at most, unless it has all the keys.
  static constexpr uint64_t kEvictedParts = 5;
  static constexpr uint32_t kPageRows = 1024;
  static constexpr size_t kPageBytes = size_t{1} << 20;
  // Of the evictions under way.
  static constexpr size_t kEvictionsMax = 512;
  static constexpr uint64_t kEvictionBytesMax = uint64_t{4} << 20;

  struct Sample {
    std::string bucket;
    uint64_t excess_bytes = 0;
    std::deque<uint32_t> partitions = {};  // to be read, the first from the token `from` on
    uint64_t from = 0;
    // Set: the first partition is also the last one, for its keys before this token.
    std::optional<uint64_t> began_at = {};
    std::string scan_from = {};  // not empty: the first partition is being read from the disk
    std::vector<storage::CacheKey> keys = {};
    uint64_t bytes = 0;
    uint64_t scanned_bytes = 0;
  };

  bool HasRoom() const { return running_ < kEvictionsMax && running_bytes_ < kEvictionBytesMax; }
  void BeginSample(OpContext& context, const std::string& bucket,
                   const storage::StoreResult& counts);
  void ReadList(OpContext& context);
  void OnListed(OpContext& context, const storage::StoreResult& result);
  void ReadDisk(OpContext& context);
  void OnScanned(OpContext& context, storage::StoreResult page);
  void AddRow(const storage::ScannedRow& row, WallTime now);
  void Add(storage::CacheKey key);
  void Continue(OpContext& context);
  void ChooseVictims(WallTime now);

  const Activity::Setting setting_;
  const KeyUses& uses_;

  std::map<std::string, wire::EvictionOrder> orders_;  // by bucket
  std::string last_served_;
  std::map<std::string, uint64_t> resume_at_;  // by bucket, the token after its last sample
  bool is_sampling_ = false;
  Sample sample_;

  std::deque<storage::CacheKey> victims_;  // of the bucket `last_served_`
  size_t running_ = 0;
  uint64_t running_bytes_ = 0;
};

}  // namespace eddy::node

// Keeps each cache, a bucket with `bytes_max`, within that size by choosing keys to delete.
//
//   count the bucket ─▶ too large: read a sample of keys ─▶ delete the worst ─┬▶ next bucket
//                                         ▲──────────── more to free ─────────┘
//
// Every node does this for the partitions of which it is the first reachable replica, and frees
// their share of the excess. The worst keys are those that expire soonest, and then those that were
// used least recently. Coordinators report each use of a key to that replica.
//
// It only names the keys. The owner of the node deletes them as a client would, so an eviction
// replaces all that a quorum holds, and no older value returns. Part of the node, on its thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/requests/key_count.h"
#include "node/upkeep/errand.h"
#include "node/upkeep/key_uses.h"
#include "wire/key_list.h"

namespace eddy::node {

class Evictor final : public Activity {
 public:
  Evictor(const Setting& setting, const NodeOptions& options)
      : setting_(setting), uses_(options.key_uses_max) {}

  void Start(OpContext& context) override;
  // Sends the uses that were noted for other nodes.
  void Tick(OpContext& context);

  // A client has asked for the key with this token, which has these replicas.
  void NoteUse(OpContext& context, ring::Token token, const Placement& placement);
  void Receive(OpContext& context, const wire::KeysUsed& used);
  // While the disk is full, each cache keeps the size that it had then, so that it pays for its own
  // writes. `shrink`: the disk takes no writes at all, and caches shrink until it does.
  void NoRoom(bool no_room, bool shrink);

  // Keys to delete. Each needs a call of Ended, whether it was deleted or not.
  std::vector<wire::ListedKey> TakeVictims();
  void Ended() { --deleting_; }

 private:
  static constexpr Duration kCountEvery = std::chrono::milliseconds(100);
  static constexpr Duration kShrinkEvery = std::chrono::seconds(2);
  // By so much a cache may still grow on a full disk, so that a few writes evict nothing.
  static constexpr uint64_t kFullDiskGrowthBytes = uint64_t{1} << 20;
  // A cache that is too large shrinks to so much of its limit, so that the next write fits.
  static constexpr uint64_t kTargetPercent = 95;
  // A sample ends at either limit. One part in kSampleParts of it is evicted at most.
  static constexpr size_t kSampleKeys = 4096;
  static constexpr size_t kSampleBytes = size_t{32} << 20;
  static constexpr uint64_t kSampleParts = 5;
  static constexpr uint32_t kPageRows = 1024;
  static constexpr size_t kPageBytes = size_t{1} << 20;
  static constexpr size_t kDeletesMax = 256;  // under way

  struct Candidate {
    std::string key;  // encoded
    uint64_t bytes = 0;
    WallTime expires_at;
    WallTime used_at;
  };
  // The eviction from one bucket.
  struct Round {
    std::string bucket;
    uint64_t excess_bytes = 0;
    std::deque<uint32_t> partitions = {};  // to be read, the first from `from` on
    std::string from = {};
    bool sampled = false;  // an earlier sample has ended before the partitions did
    std::vector<Candidate> sample = {};
    uint64_t sample_bytes = 0;
  };

  void CountNext(OpContext& context);
  void OnCounted(OpContext& context, const std::string& bucket, const CountedBucket& counted);
  uint64_t LimitOf(const std::string& bucket, const CountedBucket& counted);
  bool Leads(const OpContext& context, uint32_t partition, const BucketProperties& bucket) const;
  void ScanPage(OpContext& context);
  void OnScanned(OpContext& context, storage::StoreResult page);
  void AddToSample(storage::ScannedRow* row, WallTime now);
  void ChooseVictims();

  const Setting setting_;
  KeyUses uses_;
  std::map<PeerIndex, std::vector<uint64_t>> used_elsewhere_;
  bool no_room_ = false;
  bool shrinks_ = false;
  std::map<std::string, uint64_t> full_disk_limits_;  // by bucket

  MonotonicTime count_at_;
  MonotonicTime shrink_at_;
  bool shrinking_ = false;           // in this turn of all caches
  std::vector<std::string> caches_;  // still to be counted in it
  bool awaits_ = false;              // a count, or a page
  std::optional<Round> round_;
  // By bucket, the key at which its last round has stopped, so that all keys get their turn.
  std::map<std::string, std::string> resume_at_;

  std::deque<std::string> victims_;  // encoded
  size_t deleting_ = 0;
};

}  // namespace eddy::node

// Brings what this replica has lost back from those who hold it too (storage/damage.h). While a
// range of tokens is damaged the store does not answer for it, and clients' requests go to another
// owner. Its partition is compared with every other owner, whatever anti-entropy does otherwise;
// once all that each of them held has come, the range answers again:
//
//   a row is bad ──▶ damaged ── compared with all other owners, each since then ──▶ mended
//                       ▲                                                              │
//                       └───────────────── another bad row was found meanwhile ◀───────┘
//
// What no other owner holds is lost, and then is absent; where there is no other owner, a bad row
// stays what it is, an error. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "node/anti_entropy/anti_entropy.h"
#include "node/anti_entropy/tree_build.h"
#include "node/background/errand.h"

namespace eddy::node {

class Mender final : public Activity {
 public:
  // `damaged`: as the store was opened.
  Mender(const Setting& setting, AntiEntropy& anti_entropy, TreeBuild& trees,
         unsigned partition_bits, const std::vector<storage::TokenRange>& damaged);

  // What has been brought level is told to the store.
  void Start(OpContext& context) override;

  bool any() const { return !partitions_.empty(); }
  bool Holds(uint64_t token) const {
    return !ranges_.empty() && ranges_.contains(storage::TokenRangeOf(token));
  }
  // The damage is that of an outdated disk (node/quorum/disk_generation.h).
  bool catches_up() const { return catches_up_; }
  size_t ranges() const { return ranges_.size(); }
  size_t partitions() const { return partitions_.size(); }

  // The store has found something.
  void Found(OpContext& context, const storage::FoundDamage& damage);
  // The topology has changed: every damaged partition that this may concern is compared anew.
  void Follow(MonotonicTime now);
  // While it is held, every damaged range stays damaged.
  void Hold(bool is_held) { is_held_ = is_held; }
  // The node stops.
  void Stop();

 private:
  struct State {
    uint64_t number = storage::Damage::kFromBefore;  // of the damage found last
    uint64_t as_of = 0;                              // of the verb under way; 0: none is
    Topology::Versions versions;                     // when its comparisons began
  };

  uint32_t PartitionOf(uint64_t token) const;
  void FoundEverywhere(MonotonicTime now, uint64_t number);
  // Has the partition compared with all its other owners.
  void Compare(MonotonicTime now, uint32_t partition);
  // Where one has been brought level, once.
  bool StartNext(OpContext& context);
  // Whether the partition is mended; if not, it is to be compared anew.
  bool IsMended(uint32_t partition, const storage::StoreResult& result);

  const Setting setting_;
  AntiEntropy& anti_entropy_;
  TreeBuild& trees_;
  const unsigned partition_bits_;
  std::map<uint32_t, State> partitions_;
  std::set<storage::TokenRange> ranges_;
  bool catches_up_ = false;
  bool is_held_ = false;
  ring::Epoch epoch_ = 0;  // at the last Follow
};

}  // namespace eddy::node

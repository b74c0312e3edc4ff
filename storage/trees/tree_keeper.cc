#include "storage/trees/tree_keeper.h"

#include <algorithm>
#include <utility>

#include "base/prefetch.h"
#include "storage/key.h"
#include "storage/record_codec.h"

namespace eddy::storage {

TreeKeeper::TreeKeeper(Options options)
    : options_(std::move(options)), partitions_(size_t{1} << options_.partition_bits) {}

uint32_t TreeKeeper::PartitionOf(std::string_view key) const {
  if (options_.partition_bits == 0) return 0;
  return static_cast<uint32_t>(TokenOfKey(key) >> (64 - options_.partition_bits));
}

void TreeKeeper::Toggle(Trees* trees, std::string_view key, const Digest& bound) const {
  (*trees)[ReplicasOf(key)].Toggle(LeafOf(TokenOfKey(key), options_.partition_bits), bound);
}

uint64_t TreeKeeper::ReplicasOf(std::string_view key) const {
  return options_.replicas_of(BucketIn(key));
}

void TreeKeeper::Fetch(std::span<const std::string_view> keys) const {
  for (const std::string_view key : keys) {
    const Partition& partition = partitions_[PartitionOf(key)];
    PrefetchObject(partition.trees);
    PrefetchObject(partition.rotten);
  }
  for (const std::string_view key : keys) {
    const Trees& trees = partitions_[PartitionOf(key)].trees;
    // Most partitions have one tree, and advancing past it would wait for its memory.
    auto tree = trees.begin();
    for (size_t i = 0; i < trees.size(); ++i) {
      if (i > 0) ++tree;
      __builtin_prefetch(&tree->first);
      tree->second.Fetch(LeafOf(TokenOfKey(key), options_.partition_bits));
    }
  }
}

void TreeKeeper::Change(std::string_view key, std::optional<Digest> before,
                        std::optional<Digest> after) {
  Partition& partition = partitions_[PartitionOf(key)];
  // Whatever was there is in no tree.
  if (Readable(&partition, key)) before = {};
  bool build = partition.build.has_value();
  if (build) {
    Build& building = *partition.build;
    const bool is_ahead = !building.at_end && key >= building.fed_up_to;
    auto changed = building.changed.find(key);
    if (changed == building.changed.end() && is_ahead) {
      changed = building.changed.emplace(key, after).first;
    }
    build = changed == building.changed.end();
    if (!build) changed->second = after;
    if (building.changed.size() > options_.changed_max) partition.build.reset();
  }
  if (!partition.known && !build) return;
  const Digest key_digest = Hash128(key);
  Digest change;
  if (before.has_value()) change ^= TreeDigest(key_digest, *before);
  if (after.has_value()) change ^= TreeDigest(key_digest, *after);
  if (partition.known) Toggle(&partition.trees, key, change);
  if (build) Toggle(&partition.build->trees, key, change);
}

bool TreeKeeper::Readable(Partition* partition, std::string_view key) {
  const auto rotten = partition->rotten.find(key);
  if (rotten == partition->rotten.end()) return false;
  partition->rotten.erase(rotten);
  return true;
}

void TreeKeeper::ForgetAll() {
  for (Partition& partition : partitions_) partition = Partition();
}

void TreeKeeper::FoundRotten(std::string_view key) {
  Partition& partition = partitions_[PartitionOf(key)];
  if (partition.rotten.contains(key)) return;
  if (partition.rotten.size() < kRottenMax) partition.rotten.emplace(key);
  Forget(&partition);
  partition.build.reset();
}

void TreeKeeper::Forget(Partition* partition) {
  partition->known = false;
  partition->trees.clear();
}

void TreeKeeper::Begin(uint32_t partition, const Changes& changing) {
  Build& begun = partitions_[partition].build.emplace(Build());
  for (const auto& [key, record] : changing) {
    if (PartitionOf(key) == partition) begun.changed.emplace(key, record);
  }
}

void TreeKeeper::Feed(uint32_t partition, const std::vector<Row>& rows, std::string_view next) {
  Partition& fed = partitions_[partition];
  auto& build = fed.build;
  if (!build) return;
  for (const Row& row : rows) {
    if (PartitionOf(row.key) != partition || build->changed.contains(row.key)) continue;
    Toggle(&build->trees, row.key, TreeDigest(row.key, row.record));
    // The tree that is known leaves it out, and the new one does not.
    if (Readable(&fed, row.key)) Forget(&fed);
  }
  build->fed_up_to = next;
  build->at_end = next.empty();
}

bool TreeKeeper::Finish(uint32_t partition) {
  Partition& built = partitions_[partition];
  if (!built.build || !built.build->at_end) return false;
  for (const auto& [key, record] : built.build->changed) {
    if (record.has_value()) Toggle(&built.build->trees, key, TreeDigest(key, *record));
  }
  built.trees = std::move(built.build->trees);
  built.known = true;
  built.build.reset();
  return true;
}

size_t TreeKeeper::known() const {
  return static_cast<size_t>(std::ranges::count(partitions_, true, &Partition::known));
}

const HashTree* TreeKeeper::Find(uint32_t partition, uint64_t n) const {
  const Partition& found = partitions_[partition];
  if (!found.known) return nullptr;
  const auto tree = found.trees.find(n);
  return tree == found.trees.end() ? &empty_ : &tree->second;
}

const TreeKeeper::Trees* TreeKeeper::Whole(uint32_t partition) const {
  const Partition& found = partitions_[partition];
  return found.known && found.rotten.empty() ? &found.trees : nullptr;
}

void TreeKeeper::Restore(uint32_t partition, Trees trees) {
  partitions_[partition].trees = std::move(trees);
  partitions_[partition].known = true;
}

}  // namespace eddy::storage

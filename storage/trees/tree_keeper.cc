#include "storage/trees/tree_keeper.h"

#include <algorithm>
#include <utility>

#include "base/prefetch.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

TreeKeeper::TreeKeeper(Options options)
    : options_(std::move(options)), partitions_(size_t{1} << options_.partition_bits) {
  const unsigned bits = options_.partition_bits;
  for (const uint64_t slot : options_.fine_slots) {
    const uint64_t token = slot << (64 - kTokenRangeBits);
    const uint32_t partition = PartitionOf(FirstKeyOf(token));
    fine_.set(TokenRangeOf(TokensOfLeaf(partition, LeafOf(token, bits), bits).first));
  }
}

bool TreeKeeper::IsFine(uint32_t partition, uint32_t leaf) const {
  return fine_[TokenRangeOf(TokensOfLeaf(partition, leaf, options_.partition_bits).first)];
}

uint32_t TreeKeeper::PartitionOf(std::string_view key) const {
  if (options_.partition_bits == 0) return 0;
  return static_cast<uint32_t>(TokenOfKey(key) >> (64 - options_.partition_bits));
}

void TreeKeeper::Toggle(Trees* trees, Subtrees* subtrees, std::string_view key,
                        const Digest& bound) const {
  const unsigned bits = options_.partition_bits;
  const uint64_t token = TokenOfKey(key);
  const uint64_t n = ReplicasOf(key);
  const uint32_t leaf = LeafOf(token, bits);
  (*trees)[n].Toggle(leaf, bound);
  if (subtrees == nullptr || !IsFine(PartitionOf(key), leaf)) return;
  const auto subtree = subtrees->try_emplace({n, leaf}, size_t{1} << SubtreeBits(bits)).first;
  subtree->second[FineLeafOf(token, bits)] ^= bound;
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
  if (partition.build) partition.build->cursor.NoteChange(key, after);
  const bool build = partition.build && partition.build->cursor.HasPassed(key);
  if (!partition.known && !build) return;
  const Digest key_digest = Hash128(key);
  Digest change;
  if (before.has_value()) change ^= TreeDigest(key_digest, *before);
  if (after.has_value()) change ^= TreeDigest(key_digest, *after);
  if (partition.known) {
    Toggle(&partition.trees, partition.has_subtrees ? &partition.subtrees : nullptr, key, change);
  }
  if (build) Toggle(&partition.build->trees, &partition.build->subtrees, key, change);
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
  const bool is_listed = partition.rotten.size() < kRottenMax;
  if (is_listed) partition.rotten.emplace(key);
  Forget(&partition);
  // A build that has not counted the row goes on, or each corrupt row would cost another pass.
  if (is_listed && partition.build && !partition.build->cursor.HasPassed(key)) {
    partition.build->cursor.NoteChange(key, std::nullopt);
  } else {
    partition.build.reset();
  }
}

void TreeKeeper::Forget(Partition* partition) {
  partition->known = partition->has_subtrees = false;
  partition->trees.clear();
  partition->subtrees.clear();
}

void TreeKeeper::NoteChanging(uint32_t partition, const Changes& changing) {
  for (const auto& [key, record] : changing) {
    if (PartitionOf(key) == partition) partitions_[partition].build->cursor.NoteChange(key, record);
  }
}

void TreeKeeper::Begin(uint32_t partition, const Changes& changing) {
  partitions_[partition].build = Build{ScanCursor<std::optional<Digest>>(options_.changed_max)};
  NoteChanging(partition, changing);
}

std::optional<std::string> TreeKeeper::Feed(uint32_t partition, const std::vector<Row>& rows,
                                            std::string_view next, const Changes& changing) {
  Partition& fed = partitions_[partition];
  if (!fed.build) return std::nullopt;
  Build& build = *fed.build;
  const auto add = [&](std::string_view key, const std::optional<Digest>& record) {
    if (record) Toggle(&build.trees, &build.subtrees, key, TreeDigest(key, *record));
  };
  for (const Row& row : rows) {
    if (PartitionOf(row.key) != partition || !build.cursor.Accepts(row.key)) continue;
    add(row.key, row.record);
    // The tree that is known leaves it out, and the new one does not.
    if (Readable(&fed, row.key)) Forget(&fed);
  }
  std::string cut = build.cursor.Advance(next, add);
  if (next.empty() && cut.empty()) {
    fed.trees = std::move(build.trees);
    fed.subtrees = std::move(build.subtrees);
    fed.known = fed.has_subtrees = true;
    fed.build.reset();
  } else {
    NoteChanging(partition, changing);
  }
  return cut;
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

bool TreeKeeper::HasSubtree(uint32_t partition, uint32_t leaf) const {
  return partitions_[partition].has_subtrees && IsFine(partition, leaf);
}

std::vector<Digest> TreeKeeper::SubtreeOf(uint32_t partition, uint64_t n, uint32_t leaf) const {
  const auto found = subtrees(partition).find({n, leaf});
  if (found != subtrees(partition).end()) return found->second;
  return std::vector<Digest>(size_t{1} << SubtreeBits(options_.partition_bits));
}

const TreeKeeper::Trees* TreeKeeper::Whole(uint32_t partition) const {
  const Partition& found = partitions_[partition];
  return found.known && found.rotten.empty() ? &found.trees : nullptr;
}

bool TreeKeeper::Restore(uint32_t partition, Trees trees, Subtrees subtrees) {
  Partition& restored = partitions_[partition];
  restored.trees = trees;
  restored.known = restored.has_subtrees = true;
  for (const auto& [name, leaves] : subtrees) {
    HashTree& tree = trees[name.first];
    for (const Digest& leaf : leaves) tree.Toggle(name.second, leaf);
  }
  for (const auto& [n, rest] : trees) {
    for (uint32_t leaf = 0; leaf < HashTree::kLeaves; ++leaf) {
      if (IsFine(partition, leaf) && rest.leaves()[leaf] != Digest()) restored.has_subtrees = false;
    }
  }
  if (restored.has_subtrees) restored.subtrees = std::move(subtrees);
  return restored.has_subtrees;
}

}  // namespace eddy::storage

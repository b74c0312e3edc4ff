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
  return options_.partition_bits == 0 ? 0 : PartitionOf(TokenOfKey(key));
}

void TreeKeeper::Toggle(Trees* trees, Subtrees* subtrees, const LeafChange& change) {
  const unsigned bits = options_.partition_bits;
  const auto& [token, n, digest] = change;
  const uint32_t leaf = LeafOf(token, bits);
  const uint32_t partition = PartitionOf(token);
  HashTree& tree = (*trees)[n];
  const bool is_being_built = trees != &partitions_[partition].trees;
  filters_.Toggle({partition, n, is_being_built}, tree.root(), token, digest);
  tree.Toggle(leaf, digest);
  if (subtrees == nullptr || !IsFine(partition, leaf)) return;
  const auto subtree = subtrees->try_emplace({n, leaf}, size_t{1} << SubtreeBits(bits)).first;
  subtree->second[FineLeafOf(token, bits)] ^= digest;
}

void TreeKeeper::ToggleInBuild(Partition* partition, std::string_view key, const Digest& bound) {
  Build& build = *partition->build;
  const LeafChange change{TokenOfKey(key), ReplicasOf(key), bound};
  if (build.moves) {
    const uint64_t former = formers_.at(*partition->former)(BucketIn(key));
    if (former == change.tree) return;
    Toggle(&build.trees, &build.subtrees, {change.token, former, bound});
  }
  Toggle(&build.trees, &build.subtrees, change);
}

void TreeKeeper::Replay(const LeafChange& change) {
  Partition& partition = partitions_[PartitionOf(change.token)];
  Toggle(&partition.trees, partition.has_subtrees ? &partition.subtrees : nullptr, change);
}

void TreeKeeper::RecordUpdates(bool records) {
  records_updates_ = records;
  updates_ = {};
}

void TreeKeeper::TakeUpdates(Updates* updates) {
  updates->changes.clear();
  updates->replaced.clear();
  std::swap(*updates, updates_);
}

void TreeKeeper::NoteReplaced(const Partition& partition) {
  if (!records_updates_) return;
  updates_.replaced.insert(static_cast<uint32_t>(&partition - partitions_.data()));
}

void TreeKeeper::Rename(Naming former, const std::vector<bool>& affected) {
  formers_.emplace(++renames_, std::move(former));
  std::set<uint64_t> used;
  for (size_t index = 0; index < partitions_.size(); ++index) {
    Partition& partition = partitions_[index];
    if (affected[index]) {
      partition.build.reset();
      // A move would not notice that a corrupt row, which no tree counts, reads well again.
      if (!partition.rotten.empty()) Forget(&partition);
      if (partition.is_current()) {
        partition.former = renames_;
        NoteReplaced(partition);
      }
    }
    if (partition.former) used.insert(*partition.former);
  }
  std::erase_if(formers_, [&](const auto& each) { return !used.contains(each.first); });
}

bool TreeKeeper::IsMoving(uint32_t partition) const {
  return partitions_[partition].build && partitions_[partition].build->moves;
}

bool TreeKeeper::Moves(uint32_t partition, std::string_view bucket) const {
  return formers_.at(*partitions_[partition].former)(bucket) != options_.replicas_of(bucket);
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
    const Naming& naming = partition.former ? formers_.at(*partition.former) : options_.replicas_of;
    const LeafChange leaf{TokenOfKey(key), naming(BucketIn(key)), change};
    Toggle(&partition.trees, partition.has_subtrees ? &partition.subtrees : nullptr, leaf);
    if (records_updates_ && change != Digest()) updates_.changes.push_back(leaf);
  }
  if (build) ToggleInBuild(&partition, key, change);
}

bool TreeKeeper::Readable(Partition* partition, std::string_view key) {
  const auto rotten = partition->rotten.find(key);
  if (rotten == partition->rotten.end()) return false;
  partition->rotten.erase(rotten);
  if (partition->known && partition->rotten.empty()) NoteReplaced(*partition);
  return true;
}

void TreeKeeper::ForgetAll() {
  for (Partition& partition : partitions_) {
    if (partition.known) NoteReplaced(partition);
    partition = Partition();
  }
}

void TreeKeeper::FoundRotten(std::string_view key) {
  Partition& partition = partitions_[PartitionOf(key)];
  if (partition.rotten.contains(key)) return;
  const bool is_listed = partition.rotten.size() < kRottenMax;
  if (is_listed) partition.rotten.emplace(key);
  if (partition.former) partition.build.reset();
  Forget(&partition);
  // A build that has not counted the row goes on, or each corrupt row would cost another pass.
  if (is_listed && partition.build && !partition.build->cursor.HasPassed(key)) {
    partition.build->cursor.NoteChange(key, std::nullopt);
  } else {
    partition.build.reset();
  }
}

void TreeKeeper::Forget(Partition* partition) {
  if (partition->known) NoteReplaced(*partition);
  partition->known = partition->has_subtrees = false;
  partition->former.reset();
  partition->trees.clear();
  partition->subtrees.clear();
}

void TreeKeeper::NoteChanging(uint32_t partition, const Changes& changing) {
  for (const auto& [key, record] : changing) {
    if (PartitionOf(key) == partition) partitions_[partition].build->cursor.NoteChange(key, record);
  }
}

void TreeKeeper::Begin(uint32_t partition, const Changes& changing) {
  partitions_[partition].build =
      Build{.cursor = ScanCursor<std::optional<Digest>>(options_.changed_max),
            .moves = partitions_[partition].former.has_value()};
  filters_.BeginBuild(partition);
  NoteChanging(partition, changing);
}

std::optional<std::string> TreeKeeper::Feed(uint32_t partition, const std::vector<Row>& rows,
                                            std::string_view next, const Changes& changing) {
  Partition& fed = partitions_[partition];
  if (!fed.build) return std::nullopt;
  Build& build = *fed.build;
  const auto add = [&](std::string_view key, const std::optional<Digest>& record) {
    if (record) ToggleInBuild(&fed, key, TreeDigest(key, *record));
  };
  for (const Row& row : rows) {
    if (PartitionOf(row.key) != partition || !build.cursor.Accepts(row.key)) continue;
    add(row.key, row.record);
    // The tree that is known leaves it out, and the new one does not.
    if (Readable(&fed, row.key)) Forget(&fed);
  }
  std::string cut = build.cursor.Advance(next, add);
  if (next.empty() && cut.empty()) {
    filters_.FinishBuild(partition, build.moves);
    FinishBuild(&fed);
    NoteReplaced(fed);
  } else {
    NoteChanging(partition, changing);
  }
  return cut;
}

void TreeKeeper::FinishBuild(Partition* partition) {
  Build build = *std::exchange(partition->build, std::nullopt);
  partition->former.reset();
  if (!build.moves) {
    partition->trees = std::move(build.trees);
    partition->subtrees = std::move(build.subtrees);
    partition->known = partition->has_subtrees = true;
    return;
  }
  for (const auto& [n, moved] : build.trees) {
    HashTree& tree = partition->trees[n];
    for (uint32_t leaf = 0; leaf < HashTree::kLeaves; ++leaf) {
      tree.Toggle(leaf, moved.leaves()[leaf]);
    }
  }
  // A tree that has lost all its rows would only take memory.
  std::erase_if(partition->trees, [](const auto& each) { return each.second.root() == Digest(); });
  if (!partition->has_subtrees) return;
  for (const auto& [name, moved] : build.subtrees) {
    std::vector<Digest>& leaves = partition->subtrees.try_emplace(name, moved.size()).first->second;
    for (size_t leaf = 0; leaf < moved.size(); ++leaf) leaves[leaf] ^= moved[leaf];
  }
  std::erase_if(partition->subtrees,
                [&](const auto& each) { return !partition->trees.contains(each.first.first); });
}

size_t TreeKeeper::known() const {
  return static_cast<size_t>(std::ranges::count_if(partitions_, &Partition::is_current));
}

const HashTree* TreeKeeper::Find(uint32_t partition, uint64_t n) const {
  const Partition& found = partitions_[partition];
  if (!found.is_current()) return nullptr;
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
  return found.is_current() && found.rotten.empty() ? &found.trees : nullptr;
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

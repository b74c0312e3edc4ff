// The hash trees of a store, one for each partition and number of replicas (buckets differ in that,
// and so do the owners that compare), kept true with every change of a record. A partition's trees
// are unknown until they are built from a scan, which goes on while records change:
//
//   Begin ── scan a page ── Feed ── scan a page ── Feed ... ── known
//
// One pass is enough at any rate of writes (storage/scan_cursor.h). Known trees stay known and
// current while they are built again.
//
// When a setting gives a bucket's rows to another tree, the same steps only move those rows, and
// the scan may leave out all others. The partition is unknown until then.
//
// Part of the store, on its thread; deterministic.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/damage.h"
#include "storage/scan_cursor.h"
#include "storage/trees/hash_tree.h"
#include "storage/trees/tree_filters.h"

namespace eddy::storage {

class TreeKeeper {
 public:
  using Trees = std::map<uint64_t, HashTree>;  // by the number of replicas
  // The finer leaves, by the number of replicas and the leaf. An empty subtree may be absent.
  using Subtrees = std::map<std::pair<uint64_t, uint32_t>, std::vector<Digest>>;
  // By key, the record that it has now; nullopt: none.
  using Changes = std::map<std::string, std::optional<Digest>, std::less<>>;

  // The tree that counts the rows of a bucket.
  using Naming = std::function<uint64_t(std::string_view bucket)>;

  struct LeafChange {
    uint64_t token = 0;
    uint64_t tree = 0;
    Digest digest;
  };
  // What has happened to known trees.
  struct Updates {
    std::vector<LeafChange> changes;
    std::set<uint32_t> replaced;  // partitions that were built, forgotten, or changed otherwise
  };

  struct Options {
    unsigned partition_bits = 8;
    // How many replicas the keys of a bucket have, and in which regions
    // (node/routing/replica_count.h).
    Naming replicas_of;
    // Of what replicas_of says: another one where it says anything else.
    std::function<Digest()> replicas_digest = [] { return Digest(); };
    // Changes that a scan remembers while it reads one page.
    size_t changed_max = kScanChangesMax;
    // The hash slots whose leaves have subtrees.
    std::vector<uint16_t> fine_slots = {};
    // For the invertible filters of all trees; 0: they have none.
    size_t filter_bytes = 0;
  };

  explicit TreeKeeper(Options options);

  // Records of these keys change next: has their leaves come from memory, all at once.
  void Fetch(std::span<const std::string_view> keys) const;
  // A record changed; nullopt: there was, or is, none. Requires a key of storage/records/key.h. One
  // that was found rotten and reads well after all is told with the same record twice.
  void Change(std::string_view key, std::optional<Digest> before, std::optional<Digest> after);
  // Something changed that was not told: nothing is known any more.
  void ForgetAll();
  // The row of this key cannot be read. It is as good as missing, so its partition is unknown until
  // it is built anew without it: the comparison with the other owners then finds it, and what they
  // send mends it. Only the first time, or reads of the row would keep the tree from being known;
  // of more than kRottenMax in a partition those beyond do that until others are mended.
  void FoundRotten(std::string_view key);

  // Options::replicas_of has just changed from `former`. `affected`: by partition, whether it may
  // have a row for which the two differ.
  void Rename(Naming former, const std::vector<bool>& affected);
  // Whether the build that is under way only moves rows, and whether it moves this bucket's.
  bool IsMoving(uint32_t partition) const;
  bool Moves(uint32_t partition, std::string_view bucket) const;

  // Building. `changing`: keys whose newest change a scan may not see yet.
  void Begin(uint32_t partition, const Changes& changing);
  struct Row {
    std::string key;
    Digest record;
  };
  // The rows up to `next`, in order; `next` is empty when these were the last. Returns as
  // ScanCursor::Advance; nullopt: corruption or a failed write has ended the build.
  std::optional<std::string> Feed(uint32_t partition, const std::vector<Row>& rows,
                                  std::string_view next, const Changes& changing = {});

  // Of the key's bucket.
  uint64_t ReplicasOf(std::string_view key) const;
  uint32_t PartitionOf(uint64_t token) const {
    const unsigned bits = options_.partition_bits;
    return bits == 0 ? 0 : static_cast<uint32_t>(token >> (64 - bits));
  }
  bool IsKnown(uint32_t partition) const { return partitions_[partition].is_current(); }
  size_t known() const;
  size_t size() const { return partitions_.size(); }
  // Null unless known.
  const HashTree* Find(uint32_t partition, uint64_t n) const;
  // Whether the leaf has a subtree, and that is known.
  bool HasSubtree(uint32_t partition, uint32_t leaf) const;
  // Its finer leaves. Requires HasSubtree.
  std::vector<Digest> SubtreeOf(uint32_t partition, uint64_t n, uint32_t leaf) const;

  // All trees of a partition that are worth keeping over a stop (storage/trees/kept_trees.h): null
  // where they are not known, or leave out rows that are rotten.
  const Trees* Whole(uint32_t partition) const;
  const Subtrees& subtrees(uint32_t partition) const { return partitions_[partition].subtrees; }
  // They are known again. Requires that they are the trees of what is stored. False: the subtrees
  // do not add up to them, so the partition has none until it is built again.
  bool Restore(uint32_t partition, Trees trees, Subtrees subtrees);
  const TreeFilters& filters() const { return filters_; }
  TreeFilters& filters() { return filters_; }
  const Options& options() const { return options_; }

  // For the journal (storage/trees/tree_journal.h). Updates pile up until they are taken.
  void RecordUpdates(bool records);
  void TakeUpdates(Updates* updates);
  bool has_replaced() const { return !updates_.replaced.empty(); }
  // Requires that the token's partition is known.
  void Replay(const LeafChange& change);

 private:
  struct Build {
    ScanCursor<std::optional<Digest>> cursor;
    Trees trees = {};
    Subtrees subtrees = {};
    bool moves = false;  // its trees are only the difference from the partition's
  };
  struct Partition {
    bool known = false;
    bool has_subtrees = false;
    Trees trees;
    Subtrees subtrees;
    std::optional<Build> build;
    std::set<std::string, std::less<>> rotten;  // left out of the trees
    std::optional<uint64_t> former;  // the key in formers_ by which its trees are still named

    bool is_current() const { return known && !former; }
  };

  uint32_t PartitionOf(std::string_view key) const;
  // The row of this key is not rotten, or not any more. True: it was, so no tree has counted it.
  bool Readable(Partition* partition, std::string_view key);
  void Forget(Partition* partition);
  void NoteReplaced(const Partition& partition);
  // `subtrees` may be null.
  void Toggle(Trees* trees, Subtrees* subtrees, const LeafChange& change);
  // A record of this key came or went: by its TreeDigest, or those of several.
  void ToggleInBuild(Partition* partition, std::string_view key, const Digest& bound);
  static void FinishBuild(Partition* partition);
  bool IsFine(uint32_t partition, uint32_t leaf) const;
  void NoteChanging(uint32_t partition, const Changes& changing);

  static constexpr size_t kRottenMax = 16 * 1024;

  const Options options_;
  const HashTree empty_;
  // By the slot in which a leaf begins: whether it has a subtree.
  std::bitset<size_t{1} << kTokenRangeBits> fine_;
  std::vector<Partition> partitions_;
  TreeFilters filters_{partitions_.size(), options_.filter_bytes};
  std::map<uint64_t, Naming> formers_;
  uint64_t renames_ = 0;
  bool records_updates_ = false;
  Updates updates_;
};

}  // namespace eddy::storage

// The hash trees of a store, one for each partition and number of replicas (buckets differ in that,
// and so do the owners that compare), kept true with every change of a record. A partition's trees
// are unknown until they are built from a scan, which goes on while records change:
//
//   Begin ── pages of the scan ── Feed, in key order ── Finish: known
//
// What is known stays so, and is kept true, while it is built anew. A key that changes ahead of the
// pages is left out of them and counted at the end, as its last change left it; one behind them is
// changed in the tree at once. What is counted is thereby counted once, whatever a page's snapshot
// had seen. Part of the store, on its thread; deterministic.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/trees/hash_tree.h"

namespace eddy::storage {

class TreeKeeper {
 public:
  using Trees = std::map<uint64_t, HashTree>;  // by the number of replicas
  // By key, the record that it has now; nullopt: none.
  using Changes = std::map<std::string, std::optional<Digest>, std::less<>>;

  struct Options {
    unsigned partition_bits = 8;
    // How many replicas the keys of a bucket have, and in which regions (node/replica_count.h).
    std::function<uint64_t(std::string_view bucket)> replicas_of;
    // Of what replicas_of says: another one where it says anything else.
    std::function<Digest()> replicas_digest = [] { return Digest(); };
    // Keys that change while one partition is scanned. Beyond: that scan was for nothing, and the
    // next one may have better luck.
    size_t changed_max = 16 * 1024;
  };

  explicit TreeKeeper(Options options);

  // Records of these keys change next: has their leaves come from memory, all at once.
  void Fetch(std::span<const std::string_view> keys) const;
  // A record changed; nullopt: there was, or is, none. Requires a key of storage/key.h. One that
  // was found rotten and reads well after all is told with the same record twice.
  void Change(std::string_view key, std::optional<Digest> before, std::optional<Digest> after);
  // Something changed that was not told: nothing is known any more.
  void ForgetAll();
  // The row of this key cannot be read. It is as good as missing, so its partition is unknown until
  // it is built anew without it: the comparison with the other owners then finds it, and what they
  // send mends it. Only the first time, or reads of the row would keep the tree from being known;
  // of more than kRottenMax in a partition those beyond do that until others are mended.
  void FoundRotten(std::string_view key);

  // Building. `changing`: keys whose newest change a scan may not see yet.
  void Begin(uint32_t partition, const Changes& changing);
  struct Row {
    std::string key;
    Digest record;
  };
  // The rows up to `next`, in order; `next` is empty when these were the last.
  void Feed(uint32_t partition, const std::vector<Row>& rows, std::string_view next);
  // False: the build had been given up.
  bool Finish(uint32_t partition);

  // Of the key's bucket.
  uint64_t ReplicasOf(std::string_view key) const;
  bool IsKnown(uint32_t partition) const { return partitions_[partition].known; }
  size_t known() const;
  size_t size() const { return partitions_.size(); }
  // Null unless known.
  const HashTree* Find(uint32_t partition, uint64_t n) const;

  // All trees of a partition that are worth keeping over a stop (storage/trees/kept_trees.h): null
  // where they are not known, or leave out rows that are rotten.
  const Trees* Whole(uint32_t partition) const;
  // They are known again. Requires that they are the trees of what is stored.
  void Restore(uint32_t partition, Trees trees);
  const Options& options() const { return options_; }

 private:
  struct Build {
    Trees trees;
    // Pages before this key were fed; empty: none, or (at_end) all.
    std::string fed_up_to;
    bool at_end = false;
    Changes changed;
  };
  struct Partition {
    bool known = false;
    Trees trees;
    std::optional<Build> build;
    std::set<std::string, std::less<>> rotten;  // left out of the trees
  };

  uint32_t PartitionOf(std::string_view key) const;
  // The row of this key is not rotten, or not any more. True: it was, so no tree has counted it.
  static bool Readable(Partition* partition, std::string_view key);
  static void Forget(Partition* partition);
  // A record of this key came or went: by its TreeDigest, or those of several.
  void Toggle(Trees* trees, std::string_view key, const Digest& bound) const;

  static constexpr size_t kRottenMax = 16 * 1024;

  const Options options_;
  const HashTree empty_;
  std::vector<Partition> partitions_;
};

}  // namespace eddy::storage

// Keeps the saved Merkle trees (storage/trees/kept_trees.h) usable after a crash. A tree is an XOR,
// so its changes can be replayed. Each logged batch gets one row with its changes, and some batches
// also save the trees of a few partitions. Invariant: after any prefix of the log, the saved trees
// and the journal add up to the trees of the stored records.
//
// A start trusts only the rows whose revisions form an unbroken chain up to the engine's revision.
// Any other writer, such as a salvage or an older release, breaks the chain. Partitions that were
// not saved within the chain are built by a scan. Part of the store, on its thread; deterministic.
//
// The rows fill two halves in turn. A half is reused once every partition has been saved in the
// other one. Rows of Space::kMeta, sealed:
//
//   tree-journal/<half: u8><index: big-endian u64>
//       revision-before(varint) rows-written(varint) naming(u64) entry*
//   entry = 0 partition(varint)                  its saved trees are void from here on
//         | 1 partition(varint) digest           they are current, and this is the XOR of the roots
//         | 2 token(u64) tree(varint) digest     a leaf has changed by this digest
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "storage/engine.h"
#include "storage/trees/tree_keeper.h"

namespace eddy::storage {

class TreeJournal {
 public:
  struct Options {
    // A half takes at least this, and at least as much as saving the trees took.
    size_t half_bytes = size_t{4} << 20;
    // A batch saves no further partition once it has this many bytes of trees.
    size_t saved_bytes_max = size_t{16} << 10;
  };

  // `engine` and `trees` must outlive it. It writes nothing until Resume.
  TreeJournal(Engine* engine, TreeKeeper* trees, const Options& options)
      : engine_(engine), trees_(trees), options_(options), partitions_(trees->size()) {}

  // Restores the trees of a clean stop or a crash, and begins to write. `revision`: the engine's
  // before this start wrote anything; no record may have changed since. Returns as RestoreTrees.
  std::vector<uint32_t> Resume(uint64_t revision);

  // Writes a logged batch, which must hold all records that have changed in the trees since the
  // last call. It may be empty, and is the same afterwards. Without `has_room` the journal adds
  // nothing, and saves all trees again once there is room.
  [[nodiscard]] Status Write(WriteBatch* batch, bool has_room);
  // Whether it has something to write even if no record changes.
  bool wants_write() const;
  // The settings of buckets have changed.
  void FollowBuckets();
  // The trees are about to count a record that a crash could lose, so nothing more is written.
  void End();

 private:
  struct Partition {
    bool may_be_saved = true;  // a start could trust its saved trees
    bool has_changed = true;   // since its rows were written
  };

  std::vector<uint32_t> Replay(uint64_t revision);
  void AppendRows(const TreeKeeper::Updates& updates, WriteBatch* batch);
  void AppendVoid(uint32_t partition);
  // Returns the bytes that it has added to the batch.
  size_t AppendSaved(uint32_t partition, WriteBatch* batch);
  void MakeAllDue();

  Engine* const engine_;
  TreeKeeper* const trees_;
  const Options options_;

  bool is_active_ = false;
  // Where the chain ends; nullopt: some changes are in no row. The next row also covers what others
  // in this process have written since, because only the store changes records.
  std::optional<uint64_t> revision_;
  bool is_first_row_ = true;  // of this start
  uint64_t naming_ = 0;       // a digest of the number of partitions and of the trees' names
  bool has_new_naming_ = false;
  std::vector<Partition> partitions_;
  std::set<uint32_t> due_;  // not yet saved in this half
  uint8_t half_ = 0;
  uint64_t next_index_ = 0;
  size_t row_bytes_ = 0;    // in this half
  size_t saved_bytes_ = 0;  // likewise

  std::string entries_;  // scratch
  TreeKeeper::Updates updates_;
};

// The revision at which the newest row of the journal ends; nullopt: there is none.
std::optional<uint64_t> EndOfTreeJournal(Engine* engine);

}  // namespace eddy::storage

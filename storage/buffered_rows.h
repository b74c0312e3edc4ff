// A store's rows as its verbs see them: what this turn has staged, over the cached records, over
// the engine. It writes the staged rows as one batch per logging class. It also owns what has to
// agree with the engine's rows after each batch: the ledger of hints, the damaged ranges and the
// undo log. On the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "base/time.h"
#include "storage/cached_records.h"
#include "storage/damage.h"
#include "storage/engine.h"
#include "storage/features/undo/undo_log.h"
#include "storage/fetch.h"
#include "storage/hints/hint_ledger.h"
#include "storage/records/record_codec.h"
#include "storage/staged_writes.h"
#include "storage/trees/tree_journal.h"
#include "storage/verb.h"

namespace eddy::storage {

// Where a verb's record lies.
struct RowPlace {
  Space space = Space::kData;
  std::string_view key;
};

// A stored record, as bytes, which stay where they are until something is staged or written.
// Empty where there is none.
struct LoadedRecord {
  std::string_view record;
  uint64_t remembered_since = 0;  // the least of our counters with no gap between it and now
  // Set: `record` is an outline, without values, and this the digest of the record itself.
  std::optional<Digest> outlined = {};
  size_t outlined_bytes = 0;  // of the record itself
};

// Of a record as it is stored; 0: there is none.
inline size_t RowBytes(std::string_view key, std::string_view record) {
  return record.empty() ? 0 : key.size() + record.size() + kRecordSealBytes;
}

// As Merkle trees know it; nullopt: there is no record.
inline std::optional<Digest> TreeDigestOf(std::string_view record) {
  return record.empty() ? std::nullopt : std::optional(RecordDigest(record));
}

class BufferedRows {
 public:
  // How many keys are prefetched together.
  static constexpr size_t kExpectedMax = 32;

  // The arguments are those of Store's constructor.
  BufferedRows(Engine* engine, size_t cache_bytes, HintLedger hints,
               const std::vector<TokenRange>& damaged)
      : engine_(engine), cached_(cache_bytes), hints_(std::move(hints)), damage_(damaged) {}

  // The stored record as this turn's earlier verbs left it; nullopt when it has to be fetched
  // first. Null `fetch`: reads the disk here and now. `*row`: holds what comes from the engine.
  // `verb`: of a record that it only replaces it gets the outline where that is at hand; null:
  // reads all of it.
  Result<std::optional<LoadedRecord>> Load(const RowPlace& place, Fetch* fetch, std::string* row,
                                           const StoreVerb* verb = nullptr);

  // An empty `record` removes the row. `bytes_before`: of the row as it was, where it is a hint's.
  // `patch`: as in Applied.
  void StageRecord(const RowPlace& place, std::string record, uint64_t remembered_since,
                   Logging logging, size_t bytes_before, bool background = false,
                   std::optional<WallTime> died_at = {}, std::string_view patch = {},
                   std::optional<Digest> digest = {});
  void StageMeta(std::string key, std::optional<std::string> value);
  // Before a row of Space::kMeta changes while the undo log is active.
  void SaveMetaRow(const std::string& key);

  // Writes what is staged. After an error, any part of it may have been written. Without
  // `has_room`, the journal of the trees adds nothing.
  Status WriteTurn(bool has_room);
  bool wants_write() const {
    return !turn_.empty() || (journal_ != nullptr && journal_->wants_write());
  }
  // Something was written that is not in the log, so a sync does not cover every stored record.
  bool wrote_unlogged() const { return wrote_unlogged_; }

  // Writes logged batches through `journal`, which must outlive this object.
  void JournalTreesIn(TreeJournal* journal) { journal_ = journal; }
  TreeJournal* journal() const { return journal_; }  // null: there is none

  Engine* engine() const { return engine_; }
  StagedWrites& turn() { return turn_; }
  const StagedWrites& turn() const { return turn_; }
  CachedRecords& cached() { return cached_; }
  const CachedRecords& cached() const { return cached_; }
  HintLedger& hints() { return hints_; }
  const HintLedger& hints() const { return hints_; }
  Damage& damage() { return damage_; }
  const Damage& damage() const { return damage_; }
  UndoLog& undo() { return undo_; }

 private:
  // A hint of the batches that are being written, for the ledger.
  struct HintChange {
    NodeId owner;
    Logging logging;
    HintLedger::Row before;
    HintLedger::Row after;
  };

  // Prefetches the cache entries of what this turn writes from there on.
  void ExpectWrites(size_t first) const;
  void StageSummaries();
  Status WriteLogged(bool has_room);
  void Book(Logging logging);

  Engine* const engine_;
  TreeJournal* journal_ = nullptr;
  CachedRecords cached_;
  HintLedger hints_;  // as of the last commit
  Damage damage_;
  UndoLog undo_;
  StagedWrites turn_;
  bool wrote_unlogged_ = false;

  WriteBatch logged_batch_;  // scratch
  WriteBatch unlogged_batch_;
  std::vector<HintChange> hint_changes_;
};

}  // namespace eddy::storage

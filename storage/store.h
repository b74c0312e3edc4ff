// The store of one shard: verbs are values, executed in order on the thread that owns it, so
// read-merge-write needs no lock. The writes of one turn form one batch; one sync covers every
// commit before it; and a verb is acknowledged as durable only after the sync that covers it.
//
//   Execute(verb)* ──▶ applied results (the joined record: send it to the other replicas now)
//   Commit()       ──▶ one write to the engine; durable results of verbs that wait for no sync
//   Synced(n)      ──▶ durable results of every commit up to the n-th
//
// The caller decides when to sync: eddyd's sync thread runs one sync while the next batches are
// applied, the simulator lets virtual time pass and crashes in between.
//
// The store keeps the history rule (model/record/record.h) for what it cannot tell from never
// having been there: a record that comes into being where none was is remembered only since then,
// even if the others say that we wrote some of it. So a partition that was dropped and acquired
// again, and a row that somebody removed by hand, need nobody to notice.
//
// store.cc reads, store_writes.cc stages writes, and store_commit.cc gives them to the engine.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "model/record/record.h"
#include "storage/census/census.h"
#include "storage/damage.h"
#include "storage/engine.h"
#include "storage/features/change_log.h"
#include "storage/features/chunk_summaries.h"
#include "storage/features/event_marks.h"
#include "storage/features/log/last_log_row.h"
#include "storage/features/undo/undo_log.h"
#include "storage/fetch.h"
#include "storage/hints/hint_ledger.h"
#include "storage/identity.h"
#include "storage/pending_results.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_cache.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_sizes.h"
#include "storage/staged_writes.h"
#include "storage/trees/tree_journal.h"
#include "storage/trees/tree_keeper.h"
#include "storage/verb.h"

namespace eddy::storage {

class Store {
 public:
  // Does not own `engine`, `trees` and `changes`, which must outlive it. `lease` and `damaged`: as
  // OpenIdentity gave them at this start. `trees`: null where nobody compares. `cache_bytes`: of
  // records kept in front of the engine; whoever writes to the engine past this store needs it to
  // be 0. `hints`: of what lies in Space::kHints. `changes`: null where nobody follows.
  Store(Engine* engine, const Lease& lease, TreeKeeper* trees = nullptr, size_t cache_bytes = 0,
        HintLedger hints = HintLedger(), const std::vector<TokenRange>& damaged = {},
        ChangeLog* changes = nullptr)
      : engine_(engine),
        trees_(trees),
        changes_(changes),
        cache_(cache_bytes),
        hints_(std::move(hints)),
        damage_(damaged),
        census_(trees == nullptr ? 0 : trees->options().partition_bits,
                trees == nullptr ? kScanChangesMax : trees->options().changed_max),
        actor_(lease.actor),
        minted_(lease.begin) {}

  // The next verbs, of which the first kExpectedMax count: what they look at comes from memory for
  // all of them at once, instead of one after the other.
  static constexpr size_t kExpectedMax = 32;
  void Expect(std::span<const StoreVerb> verbs) const;

  // Executes one verb and appends its immediate result, if it has one. Where a row is not in memory
  // it returns false, leaves `verb` untouched, and names the row in `fetch`: have it read, keep
  // later verbs of the same key waiting, then execute again with the same `fetch` (another row may
  // be lacking then). Those that have waited follow with it too. So the caller's thread never waits
  // for the disk, except where rows are rotten. A scan is not for here: see ScanPage.
  [[nodiscard]] bool Execute(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results);
  // The same for callers that may wait for the disk, with Tier::kDisk: reads what it lacks by
  // itself, scans too. With Tier::kCache, false: it lacks something.
  [[nodiscard]] bool Execute(StoreVerb* verb, Tier tier, std::vector<StoreResult>* results);

  // Executes a batch (StoreVerb::continues_batch). `fetches` has one entry for each verb. Returns
  // false if rows are missing, and then names all of them.
  [[nodiscard]] bool ExecuteBatch(std::span<StoreVerb> verbs, std::span<Fetch> fetches,
                                  std::vector<StoreResult>* results);

  // The record as this replica has it now, durable or not, and possibly about to be replaced by a
  // verb that waits. Empty: there is none, it cannot be read, or it is not in memory and `tier` is
  // Tier::kCache.
  std::string Peek(std::string_view key, Tier tier);
  // Likewise, but empty only if there is none. Nullopt: that cannot be told.
  std::optional<std::string> PeekExactly(std::string_view key, Tier tier);

  // Whether a write of this record waits for a sync; or of one that has the same hash.
  bool AwaitsSync(std::string_view key) const { return pending_.AwaitsSync(key); }

  // Before and after ScanPage runs on another thread. The first narrows the scan to where its
  // bucket has rows, and returns its result if that is known without reading.
  std::optional<StoreResult> PrepareScan(StoreVerb* verb) const;
  void FinishScan(const StoreVerb& verb, StoreResult* page) const;

  // No series of drafts will continue. One is left over only if its last verb was refused.
  void ForgetDrafts() {
    if (!drafts_.empty()) drafts_.clear();
  }

  // Writes what Execute staged, as one batch per logging class, and appends the durable results
  // that need no sync. Returns the number of this commit, for Synced; the same number as before
  // when nothing waits for a sync.
  uint64_t Commit(std::vector<StoreResult>* results);

  // A sync that began after commit `commit` has ended with `status`: appends the results that
  // waited for it.
  void Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results);

  // From now on a join that brings a value which this replica has not seen fails with `error`;
  // nullopt: none does. Other joins remove values or only vote, and a key of a linearizable bucket
  // cannot be read without those votes.
  void RefuseNewValues(std::optional<Error> error, bool spares_caches = false) {
    refuse_new_values_ = std::move(error);
    spares_caches_ = spares_caches;
  }
  // Whether the verb is stored although new values are refused.
  bool IsSpared(const StoreVerb& verb) const {
    return verb.uses_reserve || (spares_caches_ && census_.IsInCache(verb.key));
  }

  // Writes logged batches through `journal`, which must outlive the store.
  void JournalTreesIn(TreeJournal* journal) { journal_ = journal; }
  // The settings of buckets have just changed. `former`: how the trees were named until now; null
  // if that is the same. Requires trees.
  void FollowBuckets(TreeKeeper::Naming former);

  // Keeps `sizes` current from now on, which must outlive the store.
  void ReportSizesTo(RecordSizes* sizes) { sizes_ = sizes; }
  // Calls `observer` with each row of a table that is about to change, by a client's write or
  // by a repair. It must not call the store.
  using RowObserver = std::function<void(std::string_view key, std::string_view record)>;
  void ReportTableRowsTo(RowObserver observer) { table_rows_ = std::move(observer); }
  // Likewise with each row that has events (storage/features/event_marks.h), or with null when it
  // has no more. `is_leader`: this node has made the change.
  using EventObserver =
      std::function<void(std::string_view key, const WaitingEvents* events, bool is_leader)>;
  void ReportEventsTo(EventObserver observer) { events_ = std::move(observer); }

  // Verbs executed and not yet known durable: what a bound on memory is set on.
  size_t waiting() const { return pending_.size(); }
  // Something waits for Commit.
  bool staged() const {
    return !turn_.empty() || pending_.has_staged() ||
           (journal_ != nullptr && journal_->wants_write());
  }
  void ShrinkCache(size_t bytes) { cache_.Shrink(bytes); }
  const RecordCache& cache() const { return cache_; }
  const HintLedger& hints() const { return hints_; }
  const Census& census() const { return census_; }
  UndoLog& undo() { return undo_; }

 private:
  // Where a verb's record lies.
  struct Place {
    Space space = Space::kData;
    std::string_view key;
  };
  // A stored record, as bytes, which stay where they are until something is staged or written.
  // Empty where there is none.
  struct Stored {
    std::string_view record;
    uint64_t remembered_since = 0;  // the least of our counters with no gap between it and now
    // Set: `record` is an outline, without values, and this the digest of the record itself.
    std::optional<Digest> outlined = {};
    size_t outlined_bytes = 0;  // of the record itself
  };
  // The last record of a series of drafts that continues.
  struct Draft {
    uint32_t series = 0;
    std::string record;
    uint64_t remembered_since = 0;
  };
  // A hint of the batches that are being written, for the ledger.
  struct HintChange {
    NodeId owner;
    Logging logging;
    HintLedger::Row before;
    HintLedger::Row after;
  };

  // A verb that is being executed.
  struct Call {
    StoreVerb* verb;
    Fetch* fetch;
    std::vector<StoreResult>* results;

    // Both true: the verb was executed.
    bool Answer(StoreResult&& result) const;
    bool Refuse(Error error) const;
  };
  // What a write finds in its place, and what it is going to put there.
  struct Found {
    std::string hint_key;
    Place place;
    Stored stored;
    std::string row;  // of which `stored` may be a part
    std::optional<FoundDamage> damage;
    size_t bad_hint_bytes = 0;  // of a row that cannot be read
    std::string record;
    Applied applied;
    uint64_t remembered_since = 0;
  };
  enum class Step : uint8_t { kReady, kRefused, kLacksRow };

  // One for each verb, all as the public one.
  bool Execute(const Call& call, PutMetaVerb* meta);
  bool Execute(const Call& call, const TreeVerb* asked);
  bool Execute(const Call& call, const BuildVerb* build);
  bool Execute(const Call& call, const CensusVerb* census);
  bool Execute(const Call& call, const MendVerb* mend);
  bool Execute(const Call& call, const CheckVerb* check);
  bool Execute(const Call& call, const SummaryVerb* summary);
  bool Execute(const Call& call, const ReadVerb* read);
  bool Execute(const Call& call, const GlanceVerb* glance);
  bool Execute(const Call& call, const ScanVerb* scan);
  bool Execute(const Call& call, const PutVerb* /*put*/) { return ExecuteWrite(call); }
  bool Execute(const Call& call, const DeleteVerb* /*remove*/) { return ExecuteWrite(call); }
  bool Execute(const Call& call, const EditVerb* /*edit*/) { return ExecuteWrite(call); }
  bool Execute(const Call& call, const PromiseVerb* /*promise*/) { return ExecuteWrite(call); }
  bool Execute(const Call& call, const JoinVerb* /*join*/) { return ExecuteWrite(call); }
  bool Execute(const Call& call, const RemoveVerb* /*remove*/) { return ExecuteWrite(call); }
  bool ExecuteWrite(const Call& call);
  // The three steps of a write. The first two change no record, and answer a verb that they refuse.
  Step FindPlace(const Call& call, Found* found);
  Step PrepareWrite(const Call& call, Found* found);
  void StageWrite(const Call& call, Found* found);
  // The third step of a draft.
  void AnswerDraft(const Call& call, Found* found);
  // Makes a note of the `record` that the verb has made of `stored`, or refuses it, if the owner's
  // hints are full. `offered`: the digest of the verb's own record, if that is needed to decide.
  Status LimitHint(const StoreVerb& verb, std::string_view stored, std::optional<Digest> offered,
                   std::string* record);
  // The record that it finds stays valid while other rows are loaded.
  Step FindPlaceInBatch(const Call& call, Found* found);
  // So that the next try of its batch does not search the engine for the record again.
  void NoteIfAbsent(const Found& found, Fetch* fetch) const;
  static Step RefuseWrite(const Call& call, const Found& found, const Error& error,
                          ActorId twin_of = {});
  // False: it has to be fetched first.
  Result<bool> LoadToWrite(const StoreVerb& verb, const Place& place, Fetch* fetch, Found* found);

  // Of a record as it is stored; 0: there is none.
  static size_t RowBytes(std::string_view key, std::string_view record) {
    return record.empty() ? 0 : key.size() + record.size() + kRecordSealBytes;
  }
  // As hash trees know it; nullopt: there is no record.
  static std::optional<Digest> DigestOf(std::string_view record);
  // `*hint_key`: holds the key of a hint.
  static Place PlaceOf(const StoreVerb& verb, std::string* hint_key);
  // The stored record as this turn's earlier verbs left it; nullopt when it has to be fetched
  // first. Null `fetch`: reads the disk here and now. `*row`: holds what comes from the engine.
  // `verb`: of a record that it only replaces it gets the outline where that is at hand; null:
  // reads all of it.
  Result<std::optional<Stored>> Load(const Place& place, Fetch* fetch, std::string* row,
                                     const StoreVerb* verb = nullptr);
  // What a read would show of the key at once; nullopt: it would wait or fail. `row`: as for Load.
  std::optional<std::string_view> AtHand(std::string_view key, std::string* row);
  // Whether the verb reads what this turn has staged and the engine may refuse yet.
  bool ReadsStaged(const StoreVerb& verb) const;
  // Joins the hints of the owners into the record; false when one has to be fetched first.
  Result<bool> JoinHints(const StoreVerb& verb, Fetch* fetch, std::string* record);
  // `bytes_before`: of the row as it was, where it is a hint's. `patch`: as in Applied.
  void StageRecord(const Place& place, std::string record, uint64_t remembered_since,
                   Logging logging, size_t bytes_before, bool background = false,
                   std::optional<WallTime> died_at = {}, std::string_view patch = {},
                   std::optional<Digest> digest = {});
  // Tells the census of a write to Space::kData. Returns the time of death to store with it.
  std::optional<WallTime> CountWrite(const StoreVerb& verb, const Stored& before,
                                     std::string_view after);
  // Before a row changes while the undo log is active. The first returns as UndoLog::NoteChange.
  bool SaveRecord(const Found& found);
  void SaveMetaRow(const std::string& key);
  // Before a row of a table changes to `record`.
  void StageMark(const StoreVerb& verb, const Found& found, std::string_view record);
  void StageMeta(std::string key, std::optional<std::string> value);
  // What ends the damage of a row that nobody else holds: it goes, unless it reads well after all.
  void DropIfBad(const std::string& key);
  // A row of Space::kData is bad. nullopt: nobody else has what it had, so there is nothing to do.
  std::optional<FoundDamage> NoteBad(std::string_view key);
  // What CheckVerb does, false when the row has to be fetched first (see Load). `*sound`: the
  // digest of the record where it is sound.
  bool LookAgain(const std::string& key, Fetch* fetch, std::optional<Digest>* sound,
                 std::optional<FoundDamage>* damage);
  // Why this replica does not answer; nullopt: it does.
  std::optional<Error> Refuses(const StoreVerb& verb) const;
  // As Expect, of what this turn writes from there on.
  void ExpectWrites(size_t first) const;
  void StageSummaries();
  Status WriteTurn();
  Status WriteLogged();
  // Caches and seals the record, and makes the write a patch if it can be one.
  void FinishWrite(StagedWrite* staged);
  // How many more patches the engine's row can take after this one; nullopt: it cannot take this.
  std::optional<uint8_t> PatchesLeftAfter(const StagedWrite& staged);
  void CacheWrite(const StagedWrite& staged, uint8_t patches_left);
  // Of a record that is too large for the cache it keeps the outline.
  void Cache(std::string_view key, std::string_view record, uint64_t remembered_since,
             uint8_t patches_left = 0, std::optional<Digest> known_digest = {});
  void Book(Logging logging);

  // The records that this turn writes, which a scan does not see yet.
  TreeKeeper::Changes StagedChanges() const;
  // The reply to a step of a build (BuildVerb).
  std::string SpansToMove(uint32_t partition) const;

  Engine* const engine_;
  TreeKeeper* const trees_;
  TreeJournal* journal_ = nullptr;
  ChangeLog* const changes_;
  // Of Space::kData, as of the last commit.
  RecordCache cache_;
  LastLogRow last_row_;
  // Of Space::kHints, likewise.
  HintLedger hints_;
  Damage damage_;
  Census census_;
  UndoLog undo_;
  std::optional<Error> refuse_new_values_;
  bool spares_caches_ = false;
  RecordSizes* sizes_ = nullptr;  // null: nobody asks
  RowObserver table_rows_;        // likewise
  EventObserver events_;          // likewise

  // The turn under way: what it writes, and the verbs that wait for that or for a sync.
  StagedWrites turn_;
  PendingResults pending_;
  // By the key of the row.
  std::unordered_map<std::string, Draft> drafts_;  // lookup only

  // Whose dots are ours; none: it has a twin, and the next row of the actor's names another one.
  ActorId actor_;
  // No dot of ours that was executed here, in this life or an earlier one, has a greater counter.
  uint64_t minted_;
  // A write that failed was forgotten, so nothing minted up to here may be extended; puts that were
  // made before their maker heard of it say otherwise.
  uint64_t forgotten_ = 0;

  // Something was written that is not in the log, so a sync does not cover every stored record.
  bool wrote_unlogged_ = false;

  WriteBatch logged_batch_;  // scratch
  WriteBatch unlogged_batch_;
  std::vector<HintChange> hint_changes_;
};

}  // namespace eddy::storage

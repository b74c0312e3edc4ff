// The order in which a shard's verbs run: what runs now, and what waits for a row from the disk,
// behind another verb of its key, for room, for the next commit, or for a sync. Pure: eddyd drives
// it with threads (server/store/store_runner.h) and the simulator with virtual time, so what the
// one does the other has proven.
//
//   Execute(verbs)    ──▶ results that are there at once
//   TakeReads()       ──▶ what somebody who may wait for the disk is to read; then Arrived(read)
//   Commit()          ──▶ one write of all that was executed since the last one, and which sync it
//                         wants; then Synced(commit, status)
//
// A sync that fails ends all writing until one succeeds: the kernel may have dropped the pages that
// it could not write, so neither what waits nor anything later may be called durable, and the
// engine has to write them elsewhere first. Reads go on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/largest_waiting.h"
#include "base/status.h"
#include "storage/engine.h"
#include "storage/fetch.h"
#include "storage/store.h"
#include "storage/verb.h"

namespace eddy::storage {

// What is to be read from the disk: the rows that the verbs of a key wait for, or a page of a scan.
struct DiskRead {
  std::string key;
  Fetch fetch;
  std::optional<StoreVerb> scan = {};  // set: `key` and `fetch` mean nothing
  std::optional<StoreResult> page = {};

  // Any thread.
  void Run(Engine* engine);
  // Of what was read.
  size_t bytes() const;
};

// Which sync is wanted after a commit.
struct SyncRequest {
  uint64_t commit = 0;   // commits up to this one are to be durable
  size_t writes = 0;     // that wait for it
  bool awaited = false;  // by a client, some of those that are new
  uint64_t taken = 0;    // those whom syncs up to this commit have made durable know it
};

struct TurnLimits {
  // Verbs that wait for a read, and verbs that wait for a sync. Beyond: refused with kBusy, and
  // nothing was done.
  size_t reads_waiting_max = 16 * 1024;
  size_t writes_waiting_max = 256 * 1024;
  size_t scans_waiting_max = 64;           // for clients' listings, and as many for background work
  size_t strict_scans_waiting_max = 4096;  // besides: those of tables, for which clients wait
  // What those hold that wait for a read, besides the largest, or, executed, for an engine that
  // takes nothing. One that takes it is given a turn with more in several writes.
  // Beyond it, replica writes and background work are refused, because they are tried again.
  size_t bytes_waiting_max = 128 * 1024 * 1024;
  // The node's own writes have a separate limit, in each of the two queues and besides the largest,
  // because a refusal would reach a client. The node stops admitting writes well before it (see
  // `is_behind`), so it only bounds those whose size the node could not foresee.
  size_t own_bytes_max = 512 * 1024 * 1024;
  // How much of the background one turn does: half a millisecond's work or so, which is many times
  // what a turn costs by itself.
  size_t background_rows = 64;
  size_t background_bytes = 64 * 1024;
};

class Turns {
 public:
  struct Counters {
    uint64_t verbs = 0;
    uint64_t disk_reads = 0;
    uint64_t commits = 0;
    uint64_t syncs = 0;
    uint64_t refused_busy = 0;
    uint64_t refused_no_room = 0;
  };

  // Does not own `engine`, which is that of the store.
  Turns(Engine* engine, std::unique_ptr<Store> store, const TurnLimits& limits);
  virtual ~Turns() = default;
  Turns(const Turns&) = delete;
  Turns& operator=(const Turns&) = delete;

  // Executes the verbs in order and appends the results that are there at once. What the background
  // writes is put off.
  void Execute(std::vector<StoreVerb>* verbs, std::vector<StoreResult>* results);
  // Executes a little of that: once a turn, so that no client's request waits behind all of it.
  void ExecuteBackground(std::vector<StoreResult>* results);
  bool has_background() const { return !background_.empty(); }

  // Those that became necessary since the last call. Each comes back by Arrived, in any order.
  std::vector<DiskRead> TakeReads();
  // It was run: executes the verbs that waited for it, up to one that lacks something else.
  void Arrived(DiskRead read, std::vector<StoreResult>* results);

  // Ends a turn: one write of all that was executed since the last one. While the engine stalls,
  // that is put off: call it every few milliseconds. nullopt: there is nothing new to sync.
  std::optional<SyncRequest> Commit(std::vector<StoreResult>* results);
  // A sync that began after this commit has ended. After one that failed the next one that is told
  // is the first that succeeded, and nobody asks for it.
  void Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results);

  // From now on what needs room is refused with this error; nullopt: nothing is. Reads, deletes and
  // what keeps the node going are done all the same; with `spares_caches` also writes to buckets
  // with a size limit, which make their own room.
  void RefuseForRoom(std::optional<Error> error, bool spares_caches = false) {
    store_->RefuseNewValues(error, spares_caches);
    no_room_ = std::move(error);
  }

  void FollowBuckets(TreeKeeper::Naming former) { store_->FollowBuckets(std::move(former)); }
  const Census& census() const { return store_->census(); }
  UndoLog& undo() { return store_->undo(); }
  const UndoLog& undo() const { return store_->undo(); }
  void ShrinkCache(size_t bytes) { store_->ShrinkCache(bytes); }

  std::string Peek(std::string_view key, Tier tier) { return store_->Peek(key, tier); }
  std::optional<std::string> PeekExactly(std::string_view key, Tier tier) {
    return store_->PeekExactly(key, tier);
  }

  // No verb waits for anything.
  bool idle() const {
    return waiting_count_ == 0 &&
           scans_.of_tables + scans_.of_listings + scans_.of_background == 0 &&
           background_.empty() && !uncommitted_ && store_->waiting() == 0 &&
           synced_glances_.empty();
  }
  // After Commit: the engine stalls, and the writes that wait for it fill half of their queue.
  bool is_behind() const { return uncommitted_bytes_ >= limits_.bytes_waiting_max / 2; }
  // Why no write is taken now; nullopt while all is well.
  const std::optional<Error>& failure() const { return failure_; }
  const Counters& counters() const { return counters_; }
  const HintLedger& hints() const { return store_->hints(); }
  const RecordCache& cache() const { return store_->cache(); }
  // Verbs that wait for a read, and for a sync.
  size_t reads_waiting() const { return waiting_count_; }
  size_t writes_waiting() const { return store_->waiting(); }
  size_t bytes_waiting() const { return waiting_for_rows_.bytes + uncommitted_bytes_; }

 protected:
  // Every verb but scans passes one of these: the simulator looks on.
  [[nodiscard]] virtual bool Run(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results) {
    return store_->Execute(verb, fetch, results);
  }
  [[nodiscard]] virtual bool RunBatch(std::span<StoreVerb> verbs, std::span<Fetch> fetches,
                                      std::vector<StoreResult>* results) {
    return store_->ExecuteBatch(verbs, fetches, results);
  }

 private:
  // It runs when it is the first in the line of each of its keys, and has all its rows.
  struct Batch {
    std::vector<StoreVerb> verbs;
    std::vector<Fetch> fetches;
    size_t awaited = 0;  // lines in which it is not the first, or rows that are being read
    size_t bytes = 0;    // as charged, because the store may replace a patch by its record
    bool has_read = false;
  };
  // A verb, or the place of a batch in the line of one of its keys.
  struct Waiter {
    StoreVerb verb;
    uint64_t batch = 0;  // in `batches_`; 0: none
    size_t part = 0;
  };
  // Most lines have one waiter, for which a deque would allocate twice.
  using Line = std::list<Waiter>;
  // The bytes of the writes in a queue.
  struct Backlog {
    void Add(size_t more) { largest.Note(std::exchange(bytes, bytes + more), more); }
    size_t BesidesLargest() const { return largest.Besides(bytes); }

    size_t bytes = 0;
    LargestWaiting largest;
  };

  // Behind those that wait for the same record.
  void ExecuteNext(StoreVerb&& verb, std::vector<StoreResult>* results);
  // False: it has to wait for the rows that `fetch` names now.
  [[nodiscard]] bool ExecuteOne(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results);
  void ExecuteNext(std::span<StoreVerb> batch, std::vector<StoreResult>* results);
  [[nodiscard]] bool ExecuteBatch(std::span<StoreVerb> verbs, std::span<Fetch> fetches,
                                  std::vector<StoreResult>* results);
  // Executes what waits for the key, until something has to wait on. Appends to `freed` the keys of
  // a batch that it has executed, whose lines go on next.
  void Advance(const std::string& key, Fetch fetch, std::vector<std::string>* freed,
               std::vector<StoreResult>* results);
  void ReadMissing(Batch* batch);
  // `waiting` and `answered`: the store's waiting verbs and the results before the verb ran.
  void NoteExecuted(const StoreVerb& verb, size_t bytes, size_t waiting, size_t answered,
                    const std::vector<StoreResult>& results);
  // Why this write is not taken; nullopt: it is.
  std::optional<Error> Refuses(const StoreVerb& verb);
  // Whether the limits on bytes let this verb wait for its row.
  bool HasRoomToWait(const StoreVerb& verb) const;
  bool RefuseIfFull(const StoreVerb& verb, std::vector<StoreResult>* results);
  // Gives the engine what was executed since the last time, unless it stalls.
  void WriteExecuted(std::vector<StoreResult>* results);
  // Count a verb among those that wait for a row, and no longer.
  void BeginWait(const StoreVerb& verb);
  void EndWait(bool is_own, size_t verbs, size_t bytes);
  void Read(std::string key, Fetch fetch);
  // After the sync that is under way or wanted, if many of its keys wait for that.
  void GlanceWhenSynced(StoreVerb verb, std::vector<StoreResult>* results);
  void Glance(StoreVerb verb, std::vector<StoreResult>* results);
  void Scan(StoreVerb verb, std::vector<StoreResult>* results);

  Engine* const engine_;
  const TurnLimits limits_;
  const std::unique_ptr<Store> store_;

  // By key, the verbs that wait for it to be read, in order; the first is the one that missed.
  std::unordered_map<std::string, Line> waiting_;  // lookup only
  std::map<uint64_t, Batch> batches_;              // that wait
  uint64_t last_batch_ = 0;
  size_t waiting_count_ = 0;
  Backlog waiting_for_rows_;
  Backlog own_waiting_for_rows_;  // a part of that
  // Each kind has its own limit, so that clients cannot keep a repair from reading.
  struct ScansUnderWay {
    size_t& Like(const ScanVerb& scan);

    size_t of_tables = 0;
    size_t of_listings = 0;
    size_t of_background = 0;
  } scans_;
  std::vector<DiskRead> reads_;                                // not taken yet
  std::vector<StoreVerb> glances_;                             // that wait for the end of the turn
  std::deque<std::pair<uint64_t, StoreVerb>> synced_glances_;  // that wait for this commit's sync
  std::deque<StoreVerb> background_;  // as much as the node's budget has under way
  size_t turns_alone_ = 0;            // since the last request
  bool uncommitted_ = false;
  bool awaited_ = false;  // by a client, some of that
  size_t uncommitted_bytes_ = 0;
  Backlog own_uncommitted_;  // a part of that
  uint64_t last_commit_ = 0;
  uint64_t synced_commit_ = 0;
  bool wants_sync_ = false;    // something new, or one has ended and not covered all
  bool sync_awaited_ = false;  // by a client, some of what is new
  std::optional<Error> failure_;
  std::optional<Error> no_room_;
  Counters counters_;
};

}  // namespace eddy::storage

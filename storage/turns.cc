#include "storage/turns.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/words.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

// What writes nothing, and so goes on when the disk takes no more.
bool IsRead(const StoreVerb& verb) {
  return std::holds_alternative<ReadVerb>(verb.action) ||
         std::holds_alternative<CheckVerb>(verb.action) ||
         std::holds_alternative<CensusVerb>(verb.action) ||
         std::holds_alternative<TreeVerb>(verb.action) ||
         std::holds_alternative<BuildVerb>(verb.action);
}

// Of the record, patch or value that it brings.
size_t BytesOf(const StoreVerb& verb) {
  if (const auto* put = std::get_if<PutVerb>(&verb.action)) return put->sibling.value.size();
  if (const auto* edit = std::get_if<EditVerb>(&verb.action)) return edit->words.size();
  const auto* join = std::get_if<JoinVerb>(&verb.action);
  return join == nullptr ? 0 : join->record.size();
}

// Once it is executed: a patch has become a record then.
size_t BytesWritten(const StoreVerb& verb) {
  const auto* join = std::get_if<JoinVerb>(&verb.action);
  return join != nullptr && IsPatch(join->record) ? PatchedBytes(join->record) : BytesOf(verb);
}

// What a client may wait for, here or at another node.
bool IsOfRequest(const StoreVerb& verb) {
  return !verb.background && (std::holds_alternative<ReadVerb>(verb.action) ||
                              std::holds_alternative<PutVerb>(verb.action) ||
                              std::holds_alternative<DeleteVerb>(verb.action) ||
                              std::holds_alternative<EditVerb>(verb.action) ||
                              std::holds_alternative<PromiseVerb>(verb.action) ||
                              std::holds_alternative<JoinVerb>(verb.action));
}

// Whether it counts against TurnLimits::own_bytes_max.
bool IsOwn(const StoreVerb& verb) { return !verb.is_replica_write && !verb.background; }

bool JoinsTombstone(const StoreVerb& verb) {
  const auto* join = std::get_if<JoinVerb>(&verb.action);
  return join != nullptr && !IsPatch(join->record) && !IsVoted(join->record) &&
         SiblingsIn(join->record) == 0;
}

StoreResult Refusal(const StoreVerb& verb, Error error) {
  return StoreResult{.id = verb.id, .record = std::unexpected(std::move(error))};
}

}  // namespace

void DiskRead::Run(Engine* engine) {
  if (scan) {
    page = ScanPage(engine, *scan);
  } else {
    fetch.Read(engine);
  }
}

size_t DiskRead::bytes() const {
  if (!page) return fetch.bytes();
  size_t bytes = 0;
  for (const ScannedRow& row : page->rows) {
    bytes += row.key.size() + (row.record.has_value() ? row.record->size() : 0);
  }
  return bytes;
}

Turns::Turns(Engine* engine, std::unique_ptr<Store> store, const TurnLimits& limits)
    : engine_(engine), limits_(limits), store_(std::move(store)) {}

void Turns::Execute(std::vector<StoreVerb>* verbs, std::vector<StoreResult>* results) {
  counters_.verbs += verbs->size();
  for (size_t i = 0; i < verbs->size(); ++i) {
    if (i % Store::kExpectedMax == 0) store_->Expect(std::span(*verbs).subspan(i));
    StoreVerb& verb = (*verbs)[i];
    if (std::holds_alternative<ScanVerb>(verb.action)) {
      Scan(std::move(verb), results);
      continue;
    }
    if (IsOfRequest(verb)) turns_alone_ = 0;
    if (verb.continues_batch) {
      const size_t first = i;
      while ((*verbs)[i].continues_batch && i + 1 < verbs->size()) ++i;
      ExecuteNext(std::span(*verbs).subspan(first, i + 1 - first), results);
    } else if (const auto* glance = std::get_if<GlanceVerb>(&verb.action)) {
      // After the commit it sees more, and an answer to another node leaves no sooner.
      const bool waits = uncommitted_ && !glance->records;
      waits ? glances_.push_back(std::move(verb)) : GlanceWhenSynced(std::move(verb), results);
    } else if (verb.background) {
      background_.push_back(std::move(verb));
    } else {
      ExecuteNext(std::move(verb), results);
    }
  }
  verbs->clear();
  if (waiting_count_ == 0) store_->ForgetDrafts();
}

void Turns::ExecuteBackground(std::vector<StoreResult>* results) {
  // Where no request has come for some time, less often and more.
  constexpr size_t kTurnsAlone = 64;
  const size_t parts = ++turns_alone_ > kTurnsAlone ? 16 : 1;
  size_t bytes = 0;
  for (size_t row = 0; row < parts * limits_.background_rows &&
                       bytes < parts * limits_.background_bytes && !background_.empty();
       ++row) {
    bytes += BytesOf(background_.front());
    ExecuteNext(std::move(background_.front()), results);
    background_.pop_front();
  }
}

void Turns::ExecuteNext(StoreVerb&& verb, std::vector<StoreResult>* results) {
  if (waiting_count_ > 0) {
    if (const auto behind = waiting_.find(verb.key); behind != waiting_.end()) {
      if (RefuseIfFull(verb, results)) return;
      BeginWait(verb);
      return behind->second.push_back({std::move(verb)});
    }
  }
  Fetch fetch;
  if (ExecuteOne(&verb, &fetch, results) || RefuseIfFull(verb, results)) return;
  const std::string key = verb.key;
  BeginWait(verb);
  waiting_[key].push_back({std::move(verb)});
  Read(key, std::move(fetch));
}

void Turns::ExecuteNext(std::span<StoreVerb> batch, std::vector<StoreResult>* results) {
  const auto behind = static_cast<size_t>(std::ranges::count_if(
      batch, [&](const StoreVerb& verb) { return waiting_.contains(verb.key); }));
  std::vector<Fetch> fetches(batch.size());
  if (behind == 0 && ExecuteBatch(batch, fetches, results)) return;
  if (RefuseIfFull(batch.front(), results)) return;
  Batch& waiting = batches_[++last_batch_] = {
      {std::move_iterator(batch.begin()), std::move_iterator(batch.end())},
      std::move(fetches),
      behind};
  for (size_t part = 0; part < batch.size(); ++part) {
    const StoreVerb& verb = waiting.verbs[part];
    waiting.bytes += BytesOf(verb);
    BeginWait(verb);
    waiting_[verb.key].push_back({.verb = {}, .batch = last_batch_, .part = part});
  }
  if (behind == 0) ReadMissing(&waiting);
}

void Turns::ReadMissing(Batch* batch) {
  // The sweep of a range deletes neighbouring rows. Reading a sample first brings their blocks into
  // the engine's cache, where the next try finds most others.
  constexpr size_t kFewDeletes = 16;
  constexpr size_t kRowsPerSample = 8;
  const bool samples = !std::exchange(batch->has_read, true);
  size_t deletes = 0;
  for (size_t part = 0; part < batch->verbs.size(); ++part) {
    std::vector<FetchedRow>& rows = batch->fetches[part].rows;
    if (rows.empty() || rows.back().remembered_since.has_value()) continue;
    if (samples && JoinsTombstone(batch->verbs[part]) && ++deletes > kFewDeletes &&
        deletes % kRowsPerSample != 0) {
      rows.pop_back();
      continue;
    }
    ++batch->awaited;
    Read(batch->verbs[part].key, std::move(batch->fetches[part]));
  }
}

bool Turns::HasRoomToWait(const StoreVerb& verb) const {
  if (IsRead(verb)) return true;
  if (IsOwn(verb)) return own_waiting_for_rows_.BesidesLargest() < limits_.own_bytes_max;
  return waiting_for_rows_.BesidesLargest() + uncommitted_bytes_ < limits_.bytes_waiting_max;
}

bool Turns::RefuseIfFull(const StoreVerb& verb, std::vector<StoreResult>* results) {
  if (uncommitted_bytes_ > 0 && !HasRoomToWait(verb)) WriteExecuted(results);
  if (waiting_count_ < limits_.reads_waiting_max && HasRoomToWait(verb)) return false;
  ++counters_.refused_busy;
  results->push_back(
      Refusal(verb, Error{Code::kBusy, fmt::format("{} reads and {} KiB of writes wait for the "
                                                   "disk: try again later",
                                                   waiting_count_, bytes_waiting() / 1024)}));
  return true;
}

void Turns::BeginWait(const StoreVerb& verb) {
  ++waiting_count_;
  waiting_for_rows_.Add(BytesOf(verb));
  if (IsOwn(verb)) own_waiting_for_rows_.Add(BytesOf(verb));
}

void Turns::EndWait(bool is_own, size_t verbs, size_t bytes) {
  waiting_count_ -= verbs;
  waiting_for_rows_.bytes -= bytes;
  if (is_own) own_waiting_for_rows_.bytes -= bytes;
}

std::optional<Error> Turns::Refuses(const StoreVerb& verb) {
  if (failure_) return failure_;
  if (no_room_ && NeedsRoom(verb) && !store_->IsSpared(verb)) {
    ++counters_.refused_no_room;
    return no_room_;
  }
  const bool has_room = IsOwn(verb) ? own_uncommitted_.BesidesLargest() < limits_.own_bytes_max
                                    : uncommitted_bytes_ < limits_.bytes_waiting_max;
  if (has_room && store_->waiting() < limits_.writes_waiting_max) return std::nullopt;
  ++counters_.refused_busy;
  return Error{Code::kBusy, fmt::format("{} writes wait for the disk, with {} KiB: try again later",
                                        store_->waiting(), uncommitted_bytes_ / 1024)};
}

bool Turns::ExecuteOne(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results) {
  if (!IsRead(*verb)) {
    if (uncommitted_bytes_ >= limits_.bytes_waiting_max) WriteExecuted(results);
    if (std::optional<Error> refused = Refuses(*verb)) {
      results->push_back(Refusal(*verb, *std::move(refused)));
      return true;
    }
  }
  const size_t bytes = BytesWritten(*verb);
  const size_t waiting = store_->waiting();
  const size_t answered = results->size();
  if (!Run(verb, fetch, results)) return false;
  NoteExecuted(*verb, bytes, waiting, answered, *results);
  return true;
}

bool Turns::ExecuteBatch(std::span<StoreVerb> verbs, std::span<Fetch> fetches,
                         std::vector<StoreResult>* results) {
  if (uncommitted_bytes_ >= limits_.bytes_waiting_max) WriteExecuted(results);
  size_t bytes = 0;
  for (const StoreVerb& verb : verbs) {
    if (std::optional<Error> refused = Refuses(verb)) {
      results->push_back(Refusal(verb, *std::move(refused)));
      return true;
    }
    bytes += BytesWritten(verb);
  }
  const size_t waiting = store_->waiting();
  const size_t answered = results->size();
  if (!RunBatch(verbs, fetches, results)) return false;
  NoteExecuted(verbs.front(), bytes, waiting, answered, *results);
  return true;
}

void Turns::NoteExecuted(const StoreVerb& verb, size_t bytes, size_t waiting, size_t answered,
                         const std::vector<StoreResult>& results) {
  if (no_room_ && results.size() > answered && !results.back().record &&
      results.back().record.error() == *no_room_) {
    ++counters_.refused_no_room;
  }
  awaited_ = awaited_ || (!verb.background && store_->waiting() > waiting);
  // A read waits too, where what it would show is not on disk yet; and may have found damage.
  uncommitted_ = uncommitted_ || store_->staged();
  if (!uncommitted_) return;
  bytes += undo().TakeNewBytes();
  uncommitted_bytes_ += bytes;
  if (IsOwn(verb)) own_uncommitted_.Add(bytes);
}

void Turns::Read(std::string key, Fetch fetch) {
  ++counters_.disk_reads;
  reads_.push_back({.key = std::move(key), .fetch = std::move(fetch)});
}

void Turns::GlanceWhenSynced(StoreVerb verb, std::vector<StoreResult>* results) {
  // A key without a digest costs a read of its own, which waits for the same sync. Only a few such
  // keys are no reason to delay all others.
  constexpr size_t kKeysPerUnsynced = 8;
  if (last_commit_ > synced_commit_ && !failure_ &&
      synced_glances_.size() < limits_.reads_waiting_max) {
    const std::vector<std::string_view> keys = *UnpackWords(std::get<GlanceVerb>(verb.action).keys);
    const auto unsynced = static_cast<size_t>(
        std::ranges::count_if(keys, [&](std::string_view key) { return store_->AwaitsSync(key); }));
    if (unsynced * kKeysPerUnsynced >= keys.size()) {
      synced_glances_.emplace_back(last_commit_, std::move(verb));
      return;
    }
  }
  Glance(std::move(verb), results);
}

void Turns::Glance(StoreVerb verb, std::vector<StoreResult>* results) {
  Fetch none;
  CHECK(Run(&verb, &none, results));
  if (waiting_count_ == 0) return;
  // It must not overtake a write that waits for its row.
  const std::vector<RowName> rows = RowsOf(verb);
  for (size_t i = 0; i < rows.size(); ++i) {
    if (waiting_.contains(rows[i].key)) results->back().hashes[i] = {};
  }
}

size_t& Turns::ScansUnderWay::Like(const ScanVerb& scan) {
  if (scan.is_strict) return of_tables;
  const bool lists = !scan.bucket.empty() || scan.summaries == ScanVerb::Summaries::kInstead;
  return lists ? of_listings : of_background;
}

void Turns::Scan(StoreVerb verb, std::vector<StoreResult>* results) {
  if (std::optional<StoreResult> known = store_->PrepareScan(&verb)) {
    results->push_back(*std::move(known));
    return;
  }
  const auto& scan = std::get<ScanVerb>(verb.action);
  size_t& under_way = scans_.Like(scan);
  if (under_way >=
      (scan.is_strict ? limits_.strict_scans_waiting_max : limits_.scans_waiting_max)) {
    ++counters_.refused_busy;
    results->push_back(Refusal(
        verb, Error{Code::kBusy, fmt::format("{} scans are under way already", under_way)}));
    return;
  }
  ++under_way;
  reads_.push_back({.key = {}, .fetch = {}, .scan = std::move(verb)});
}

std::vector<DiskRead> Turns::TakeReads() { return std::exchange(reads_, {}); }

void Turns::Arrived(DiskRead read, std::vector<StoreResult>* results) {
  if (read.page) {
    --scans_.Like(std::get<ScanVerb>(read.scan->action));
    store_->FinishScan(*read.scan, &results->emplace_back(*std::move(read.page)));
    return;
  }
  std::vector<std::string> freed;
  Advance(read.key, std::move(read.fetch), &freed, results);
  while (!freed.empty()) {
    for (const std::string& key : std::exchange(freed, {})) Advance(key, {}, &freed, results);
  }
}

void Turns::Advance(const std::string& key, Fetch fetch, std::vector<std::string>* freed,
                    std::vector<StoreResult>* results) {
  const auto waited = waiting_.find(key);
  CHECK(waited != waiting_.end());
  Line& line = waited->second;
  while (!line.empty() && line.front().batch == 0) {
    fetch.shared = line.size() > 1;
    const size_t bytes = BytesOf(line.front().verb);
    if (!ExecuteOne(&line.front().verb, &fetch, results)) return Read(key, std::move(fetch));
    EndWait(IsOwn(line.front().verb), 1, bytes);
    line.pop_front();
  }
  if (line.empty()) {
    waiting_.erase(waited);
    return;
  }
  const auto entry = batches_.find(line.front().batch);
  Batch* const batch = &entry->second;
  batch->fetches[line.front().part] = std::move(fetch);
  if (--batch->awaited > 0) return;
  if (!ExecuteBatch(batch->verbs, batch->fetches, results)) return ReadMissing(batch);
  EndWait(IsOwn(batch->verbs.front()), batch->verbs.size(), batch->bytes);
  for (const StoreVerb& verb : batch->verbs) {
    waiting_.at(verb.key).pop_front();
    freed->push_back(verb.key);
  }
  batches_.erase(entry);
}

void Turns::WriteExecuted(std::vector<StoreResult>* results) {
  // A write now would wait for the engine's flushes; the caller comes again. Where those fail, it
  // is refused at once.
  const EngineHealth health = engine_->Health();
  if (health.stalled && !health.refuses_writes) return;
  uncommitted_ = false;
  uncommitted_bytes_ = 0;
  own_uncommitted_ = {};
  ++counters_.commits;
  sync_awaited_ |= std::exchange(awaited_, false);
  const uint64_t commit = store_->Commit(results);
  wants_sync_ = wants_sync_ || commit != last_commit_;
  last_commit_ = commit;
  if (failure_) store_->Synced(commit, std::unexpected(*failure_), results);
}

std::optional<SyncRequest> Turns::Commit(std::vector<StoreResult>* results) {
  if (uncommitted_ || (undo().wants_commit() && !failure_ && !engine_->Health().refuses_writes)) {
    WriteExecuted(results);
  }
  const bool awaited = std::exchange(sync_awaited_, false);
  for (StoreVerb& glance : std::exchange(glances_, {}))
    GlanceWhenSynced(std::move(glance), results);
  if (!std::exchange(wants_sync_, false) || failure_) return std::nullopt;
  return SyncRequest{.commit = last_commit_,
                     .writes = store_->waiting(),
                     .awaited = awaited,
                     .taken = synced_commit_};
}

void Turns::Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results) {
  ++counters_.syncs;
  failure_.reset();
  if (!status) {
    failure_ = Error{status.error().code,
                     fmt::format("the disk failed to sync ({}), so this node takes no writes until "
                                 "it can: free some disk space, or repair or replace the disk",
                                 status.error().text)};
  }
  synced_commit_ = commit;
  wants_sync_ = last_commit_ > commit;
  // After a failure nothing that was ever committed may still be called durable later.
  store_->Synced(failure_ ? last_commit_ : commit,
                 failure_ ? Status(std::unexpected(*failure_)) : Status(), results);
  for (; !synced_glances_.empty() && (failure_ || synced_glances_.front().first <= commit);
       synced_glances_.pop_front()) {
    Glance(std::move(synced_glances_.front().second), results);
  }
}

}  // namespace eddy::storage

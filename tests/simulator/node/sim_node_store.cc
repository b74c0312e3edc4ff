// What server/store/store_runner.h does with threads, in virtual time: it drives the turns of the
// store, runs one sync at a time beside them, and reads what a slow disk takes its time for.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/check.h"
#include "node/operation.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/bugs/log_bugs.h"
#include "tests/simulator/checkers/copy_checker.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/rewind/sim_undo.h"

namespace eddy::sim {

namespace {

// How often a disk that stays broken is tried again.
constexpr Duration kBrokenDiskPeriod = std::chrono::milliseconds(100);

void ReportRaised(SimNodeListener* listener, std::string_view key, std::string_view record,
                  Timestamp raised_to) {
  const Result<lattice::Record> outline = storage::DecodeOutline(record);
  for (const lattice::Sibling& each : outline->siblings()) {
    if (each.timestamp == raised_to) listener->Raised(key, each);
  }
}

}  // namespace

void SimNode::TellReaped(const storage::StoreVerb& verb) {
  const auto* remove = std::get_if<storage::RemoveVerb>(&verb.action);
  if (remove == nullptr || !remove->is_garbage) return;
  const std::string record = RecordOf(verb.key);
  if (storage::RecordDigest(record) != remove->digest) return;
  setting_.listener->Reaped(setting_.index, verb.key, record);
}

void SimNode::ReportViolation(std::string_view violation) const {
  if (!violation.empty()) setting_.listener->CheckerFailed(setting_.index, std::string(violation));
}

void SimNode::TakeVerb(storage::StoreVerb verb) {
  verb.continues_batch &= setting_.bug != PlantedBug::kBatchSplit;
  turns_->ReportSecondRound(verb);
  ReportViolation(hint_checker_.CheckVerb(verb));
  if (setting_.bug == PlantedBug::kColdReadIgnoresTerm) cold_reads_.NoteVerb(verb);
  if (KnowsVersions()) {
    const TableSize old{"bytes of old replies and messages in a vote",
                        row_checker_.OldBytesIn(verb), setting_.plan->node.row_kept_bytes_max};
    if (old.size > old.most) setting_.listener->Overfull(setting_.index, old);
  }
  for (const wire::Publication& early : PlantEarlyMessages(setting_.bug, verb)) {
    if (published_early_.insert(early.op).second) subscriber_.Hear(life_, early);
  }
  // Not into the middle of a batch.
  const auto planted = PlantBeforeLogVerb(setting_.bug, verb);
  verbs_.insert(verbs_.begin(), planted.begin(), planted.end());
  verbs_.push_back(std::move(verb));
  ScheduleTurn();
}

void SimNode::ScheduleTurn() {
  if (turn_scheduled_) return;
  turn_scheduled_ = true;
  ScheduleMine(DrawDisk(disk_.turn), Event::Kind::kStoreTurn);
}

void SimNode::StoreTurn() {
  turn_scheduled_ = false;
  std::vector<storage::StoreVerb> verbs = std::exchange(verbs_, std::move(spare_verbs_));
  for (const storage::StoreVerb& verb : verbs) {
    if (disk_.miss_per_1000 == 0 || !random_.Chance(disk_.miss_per_1000, 1'000)) continue;
    for (const storage::RowName& row : storage::RowsOf(verb)) engine_.Evict(row.space, row.key);
  }
  turns_->Execute(&verbs, &results_);
  spare_verbs_ = std::move(verbs);
  turns_->ExecuteBackground(&results_);
  if (turns_->has_background()) ScheduleTurn();
  EndTurn();
}

// As what eddyd's loop does after whatever has woken it.
void SimNode::EndTurn() {
  for (storage::DiskRead& read : turns_->TakeReads()) BeginRead(std::move(read));
  ScheduleCommit();
  CompleteResults();
}

void SimNode::WatchedTurns::ReportSecondRound(const storage::StoreVerb& verb) {
  const auto* const join = std::get_if<storage::JoinVerb>(&verb.action);
  if (join != nullptr && join->raise.counter != 0) {
    ReportRaised(node_->setting_.listener, verb.key, join->record, join->raise.timestamp);
  }
  // A hint of the first round has the same id, so the id is not forgotten.
  if (join == nullptr || !blind_deletes_.contains(verb.id)) return;
  node_->setting_.listener->Applied(node_->setting_.index,
                                    AppliedWrite{.key = verb.key,
                                                 .stands_in = verb.hint_owner.has_value(),
                                                 .saw_all = true,
                                                 .record = join->record});
}

bool SimNode::WatchedTurns::Run(storage::StoreVerb* verb, storage::Fetch* fetch,
                                std::vector<storage::StoreResult>* results) {
  if (!node_->PlantInVerb(verb)) return true;
  node_->ReportViolation(node_->arrival_checker_.CheckVerb(*verb));
  if (auto refusal = node_->table_faults_->Refusal(node_->ProcessNow().monotonic, *verb)) {
    results->push_back(*std::move(refusal));
    return true;
  }
  node_->setting_.copies->NoteVerb(*node_, *verb);
  // What the checker must know of a write is taken before the store takes the verb apart.
  std::optional<lattice::Sibling> sibling;
  bool coordinated = false;
  bool saw_all = false;
  if (const auto* put = std::get_if<storage::PutVerb>(&verb->action)) {
    coordinated = true;
    sibling = put->sibling;
    saw_all = !put->seen.has_value();
  } else if (const auto* remove = std::get_if<storage::DeleteVerb>(&verb->action)) {
    coordinated = true;
    saw_all = !remove->seen.has_value();
    if (saw_all) blind_deletes_.insert(verb->id);
  }
  const auto* const join = std::get_if<storage::JoinVerb>(&verb->action);
  const storage::JoinVerb::Raise raise = join != nullptr ? join->raise : storage::JoinVerb::Raise();
  const bool reads = std::holds_alternative<storage::ReadVerb>(verb->action);
  const bool stands_in = verb->hint_owner.has_value();
  const std::string key = verb->key;
  const size_t results_before = results->size();
  if (node_->undo_) node_->undo_->history().BeforeVerb(*verb);
  if (!Turns::Run(verb, fetch, results)) return false;
  if (results->size() == results_before) return true;
  storage::StoreResult& result = results->back();
  const Setting& setting = node_->setting_;
  PlantInLogResult(setting.bug, key, &result);
  if (const auto* build = std::get_if<storage::BuildVerb>(&verb->action)) {
    node_->AfterBuildStep(*build, result);
  }
  if (setting.bug == PlantedBug::kErrorIsAbsent && reads && !result.record) {
    result.record = std::string();
  }
  // The store also raises the later puts of this coordinator.
  if (raise.counter != 0 && result.record) {
    ReportRaised(setting.listener, key, *result.record, raise.timestamp);
  }
  if (coordinated && result.record) {
    setting.listener->Applied(setting.index, AppliedWrite{.key = key,
                                                          .stands_in = stands_in,
                                                          .sibling = sibling ? &*sibling : nullptr,
                                                          .saw_all = saw_all,
                                                          .record = *result.record,
                                                          .operation = result.id});
  }
  return true;
}

bool SimNode::WatchedTurns::RunBatch(std::span<storage::StoreVerb> verbs,
                                     std::span<storage::Fetch> fetches,
                                     std::vector<storage::StoreResult>* results) {
  // Only a promise is ever answered by its planted bug, and no batch has one.
  for (storage::StoreVerb& verb : verbs) CHECK(node_->PlantInVerb(&verb));
  node_->ReportViolation(node_->arrival_checker_.CheckVerb(verbs.front()));
  if (node_->undo_) {
    for (const storage::StoreVerb& verb : verbs) node_->undo_->history().BeforeVerb(verb);
  }
  return Turns::RunBatch(verbs, fetches, results);
}

// Read at one moment, taken at a later one, as by a thread of its own.
void SimNode::BeginRead(storage::DiskRead read) {
  if (read.scan && disk_.page_rows_max > 0) {
    uint32_t& rows_max = std::get<storage::ScanVerb>(read.scan->action).rows_max;
    rows_max = std::min(rows_max, disk_.page_rows_max);
  }
  read.Run(&engine_);
  if (read.scan) {
    PlantInPage(*read.scan, &*read.page);
    if (auto refusal = table_faults_->Refusal(ProcessNow().monotonic, *read.scan)) {
      read.page = std::move(refusal);
    }
  }
  const uint64_t number = ++reads_;
  reading_.emplace(number, std::move(read));
  world_->Schedule(
      DrawDisk(disk_.fetch),
      Event{.kind = Event::Kind::kFetched, .node = setting_.index, .peer = {}, .argument = number});
}

void SimNode::ReadDone(uint64_t number) {
  auto read = reading_.extract(number);
  if (!read) return;
  // The store marks the rows of a page that are not on its disk.
  std::optional<storage::StoreResult> unmarked;
  if (setting_.bug == PlantedBug::kPageUnsynced) unmarked = read.mapped().page;
  turns_->Arrived(std::move(read.mapped()), &results_);
  if (unmarked) results_.back() = *std::move(unmarked);
  EndTurn();
}

void SimNode::ScheduleCommit() {
  if (commit_scheduled_) return;
  if (disk_.commit.most == Duration{}) return StoreCommit();
  commit_scheduled_ = true;
  ScheduleMine(DrawDisk(disk_.commit), Event::Kind::kStoreCommit);
}

// Where an owner's hints have reached their bound, a commit makes them no more.
void SimNode::CheckHints(const std::map<NodeId, storage::HintUsage>& before) {
  const auto& after = turns_->hints().usage();
  for (const auto& [owner, usage] : before) {
    const auto now = after.find(owner);
    if (now == after.end()) continue;
    for (const auto& [was, is] : {std::pair(usage.value_bytes(), now->second.value_bytes()),
                                  std::pair(usage.note_bytes, now->second.note_bytes)}) {
      if (is > was && was >= setting_.plan->hint_bytes_max) {
        setting_.listener->Overfull(setting_.index, {"hint-bytes", is, was});
      }
    }
  }
}

void SimNode::AfterBuildStep(const storage::BuildVerb& build, const storage::StoreResult& result) {
  if (build.step == storage::BuildVerb::Step::kListUnknown) return;
  const bool begins = build.step == storage::BuildVerb::Step::kBegin;
  const std::string& next = result.next.empty() ? build.next : result.next;
  if (!begins && next.empty()) {
    if (result.record) built_trees_.push_back(build.partition);
  } else if (setting_.bug == PlantedBug::kBuildForgetsStaged) {
    // An empty page that ends before all keys only drops the remembered changes.
    trees_->Feed(build.partition, {}, storage::FirstKeyOf(0));
  }
}

bool SimNode::TreesMatchRows(uint32_t partition) const {
  const storage::TreeKeeper::Trees* const known = trees_->Whole(partition);
  if (known == nullptr) return true;
  const unsigned bits = setting_.plan->partition_bits;
  const auto tokens = ring::TokensOf({partition}, bits);
  storage::TreeKeeper::Trees rest = *known;
  std::map<uint64_t, storage::InvertibleFilter> filters;
  bool is_readable = true;
  engine_.PeekRange(storage::Space::kData, storage::FirstKeyOf(tokens.first.value),
                    storage::FirstKeyAfter(tokens.last.value),
                    [&](std::string_view key, std::string_view stored) {
                      if (storage::IsSummaryKey(key)) return true;
                      std::string record(stored);
                      is_readable = storage::UnsealRecord(key, &record).has_value();
                      const uint64_t n = buckets_.Find(storage::BucketIn(key)).replicas().tree();
                      const uint64_t token = storage::TokenOfKey(key);
                      const Digest digest = storage::TreeDigest(key, storage::RecordDigest(record));
                      rest[n].Toggle(storage::LeafOf(token, bits), digest);
                      filters.try_emplace(n, size_t{1}).first->second.Toggle(token, digest);
                      return is_readable;
                    });
  if (!is_readable) return true;
  // A tree may lack its filter, but must not offer a wrong one.
  for (const auto& [n, filter] : filters) {
    const Digest& root = trees_->Find(partition, n)->root();
    const auto part = storage::InvertibleFilter::kWholePart;
    const std::vector<Digest> offered = trees_->filters().Part(partition, n, root, part);
    if (!offered.empty() && offered != filter.Part(part)) return false;
  }
  return std::ranges::all_of(rest, [](const auto& each) {
    return std::ranges::count(each.second.leaves(), Digest()) == storage::HashTree::kLeaves;
  });
}

// Trees that were built under writes add up to the stored rows.
void SimNode::CheckBuiltTrees() {
  for (const uint32_t partition : std::exchange(built_trees_, {})) {
    if (TreesMatchRows(partition)) continue;
    setting_.listener->CheckerFailed(setting_.index,
                                     "tree: a new Merkle tree differs from the rows");
  }
}

void SimNode::StoreCommit() {
  commit_scheduled_ = false;
  const std::map<NodeId, storage::HintUsage> hints = turns_->hints().usage();
  const auto sync = turns_->Commit(&results_);
  if (undo_) undo_->history().ForgetLostWrites();
  CheckHints(hints);
  setting_.copies->Committed(*this);
  CheckBuiltTrees();
  if (sync) {
    sync_wanted_ = sync->commit;
    if (setting_.bug == PlantedBug::kAckBeforeSync) turns_->Synced(sync->commit, {}, &results_);
    if (!syncing_) BeginSync();
  }
  CompleteResults();
}

void SimNode::BeginSync() {
  syncing_ = std::exchange(sync_wanted_, std::nullopt);
  syncing_batches_ = engine_.unsynced_batches();
  sync_began_at_ = MachineNow().monotonic;
  ScheduleMine(syncs_fail_ ? kBrokenDiskPeriod : DrawDisk(disk_.sync), Event::Kind::kSyncDone);
}

void SimNode::SyncDone() {
  if (syncs_hang_) return ScheduleMine(kBrokenDiskPeriod, Event::Kind::kSyncDone);
  if (syncs_fail_) FailNextCall(storage::MemoryEngine::Call::kSync);
  last_sync_ = MachineNow().monotonic - sync_began_at_;
  const Status status = engine_.SyncFirst(syncing_batches_);
  const uint64_t commit = *std::exchange(syncing_, std::nullopt);
  if (setting_.bug != PlantedBug::kAckBeforeSync) turns_->Synced(commit, status, &results_);
  // One that failed is tried again until it succeeds, and covers all that was written by then.
  if (!status) sync_wanted_ = commit;
  if (sync_wanted_) BeginSync();
  EndTurn();
}

void SimNode::CompleteResults() {
  if (results_.empty()) return;
  std::vector<storage::StoreResult> results = std::exchange(results_, std::move(spare_results_));
  for (storage::StoreResult& result : results) {
    if (cluster::Cluster::IsMine(result.id)) {
      if (!result.record) node_->StoreFailed(result.record.error());
      cluster_->Complete(ProcessNow(), result);
    } else {
      result.chunk_changed &= setting_.bug != PlantedBug::kChunksUnnoticed &&
                              setting_.bug != PlantedBug::kBookMissesParcel;
      if (setting_.bug == PlantedBug::kColdReadIgnoresTerm) cold_reads_.Falsify(&result);
      node_->Complete(ProcessNow(), std::move(result));
    }
  }
  results.clear();
  spare_results_ = std::move(results);
  Perform();
}

}  // namespace eddy::sim

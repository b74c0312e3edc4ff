#include "node/features/log/database_log.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <ranges>
#include <tuple>
#include <utility>

#include "node/features/leaders/confirmations.h"
#include "node/features/leaders/full_replicas.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/vote_patches.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

// An entry takes no further command beyond so many bytes, and no vote carries two such entries.
constexpr size_t kEntryBytesMax = size_t{4} << 20;
// A vote for reads alone needs no sync, unless it also applies an entry of more than this.
constexpr size_t kRepeatedBytesMax = size_t{64} << 10;
// A client's next command mostly comes sooner, and its vote applies the last entry anyway.
constexpr Duration kAppliesAfter = std::chrono::milliseconds(5);
// Then a last vote empties the row, which tells the replicas that nothing is left to apply.
constexpr Duration kEmptiesAfter = std::chrono::milliseconds(100);
// Far below any deadline, and the client asks again.
constexpr Duration kSweepWaitMax = std::chrono::milliseconds(50);
// Until then the candidate with the later round may still win.
constexpr Duration kRefusalLastsAfter = std::chrono::seconds(1);
// A new round does not help against a promise from a clock that is far ahead.
constexpr Duration kNewRoundPause = std::chrono::seconds(30);
// Nodes with tracking clients ask for invalidations once a second.
constexpr Duration kTrackedFor = std::chrono::seconds(30);
// A vote gets one more default deadline for each so many records, or bytes.
constexpr size_t kVotedRecordsPerDeadline = 1024;

Duration TimeToCommit(const NodeOptions& options, size_t records, size_t bytes) {
  return options.deadline_default *
         (1 + records / kVotedRecordsPerDeadline + bytes / kEntryBytesMax);
}

Duration TimeForVote(const NodeOptions& options, const LogEntry& applied, const LogEntry& next) {
  return TimeToCommit(options, applied.changes.size() + next.changes.size(),
                      applied.bytes + next.bytes);
}

void ExtendDeadlinesOfReplies(OpContext& context, LogEntry* entry) {
  const Duration wait = context.options.deadline_default;
  for (LogReply& reply : entry->replies) {
    if (!reply.origin.patient || reply.deadline > context.now.monotonic + wait) continue;
    reply.deadline = context.now.monotonic + 2 * wait;
    ReportQueued(context, reply.origin, 2 * wait);
  }
}

// Large votes have more time than a command. The commands behind them have run, so a late reply is
// better than an unknown outcome, unless their client has set a deadline.
void WaitForLargeVotes(OpContext& context, LogEntry* decided, LogEntry* voting,
                       std::deque<LogEntry>* open) {
  size_t records = decided->changes.size() + voting->changes.size();
  size_t bytes = decided->bytes + voting->bytes;
  const auto is_large = [&] {
    return TimeToCommit(context.options, records, bytes) > context.options.deadline_default;
  };
  if (is_large()) {
    ExtendDeadlinesOfReplies(context, decided);
    ExtendDeadlinesOfReplies(context, voting);
  }
  for (LogEntry& entry : *open) {
    records += entry.changes.size();
    bytes += entry.bytes;
    if (is_large()) ExtendDeadlinesOfReplies(context, &entry);
  }
}

// Such a replica refuses votes until its lease is confirmed, so one vote may not be enough.
bool HasHintedReplicaJustReturned(const OpContext& context) {
  const MonotonicTime since = context.now.monotonic - 2 * context.options.lease_wait;
  return std::ranges::any_of(context.hints.notes(), [&](const auto& hinted) {
    const std::optional<PeerIndex> peer = context.peers.Find(hinted.first);
    return peer && context.peers.Reachable(*peer) && context.peers.UpAt(*peer) > since;
  });
}

}  // namespace

std::string LogKeyOf(std::string_view database) {
  const auto [bucket, key] = storage::NameOfLog(database);
  return storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
}

Result<Topology::Placed> PlaceLog(const Services& node, const std::string& database) {
  wire::ClientRequest request{.bucket = database};
  // The database's own quorums may no longer be strict majorities.
  if (!node.buckets.Find(database).log) {
    std::tie(request.bucket, request.key) = storage::NameOfLog(database);
  }
  return node.router.PlaceNow(request);
}

DatabaseLog::DatabaseLog(const Services& services, std::string database)
    : node_(services), database_(std::move(database)), key_(LogKeyOf(database_)) {}

// --- Reading

bool DatabaseLog::MayRead(OpContext& context, const Coordination& read, uint64_t run) {
  if (MayRead()) return true;
  reads_.push_back({read.key, run, read.deadline});
  if (state_ == State::kClosed) Elect(context);
  return false;
}

const std::string* DatabaseLog::Unapplied(std::string_view key) const {
  std::optional<uint64_t> hash;
  const auto find = [&](const LogEntry& entry) -> const std::string* {
    if (entry.changes.empty()) return nullptr;
    if (!hash) hash = ChangedRecords::HashOf(key);
    const ChangedRecords::Change* const change = entry.changes.Find(key, *hash);
    return change == nullptr ? nullptr : &change->record;
  };
  for (const LogEntry& entry : std::views::reverse(open_)) {
    if (const std::string* const record = find(entry)) return record;
  }
  const std::string* const record = voting_ ? find(voting_->entry) : nullptr;
  return record != nullptr ? record : find(decided_);
}

std::vector<std::string> DatabaseLog::UnappliedChunksOf(const std::string& key) const {
  std::vector<std::string> chunks;
  const auto add = [&](const LogEntry& entry) {
    for (const auto& [changed, change] : entry.changes.All()) {
      if (storage::IsChunkOf(changed, key)) chunks.emplace_back(storage::ChunkIn(changed));
    }
  };
  std::ranges::for_each(open_, add);
  if (voting_) add(voting_->entry);
  add(decided_);
  return chunks;
}

bool DatabaseLog::has_all_records() const {
  // A store that has failed begins a new history, and may have lost a batch.
  return state_ == State::kOpen && !copies_since_ && author_.actor == node_.lease.actor() &&
         author_.history.begin == node_.lease.history().begin;
}

std::optional<MonotonicTime> DatabaseLog::copies_since() const {
  return state_ == State::kOpen ? copies_since_ : std::nullopt;
}

// --- Writing

LogEntry& DatabaseLog::OpenEntry() {
  if (open_.empty() || open_.back().bytes > kEntryBytesMax) {
    open_.push_back({.number = ++entries_begun_});
  }
  return open_.back();
}

uint64_t DatabaseLog::NextLockNumber(OpContext& context) {
  // A time like the rounds of other buckets, so that tokens also grow across a restore.
  const uint64_t now = context.clock.Tick(context.now.wall).value;
  constexpr uint64_t kStep = lattice::Round::kStep;
  return lock_number_ = (std::max(lock_number_, now) / kStep + 1) * kStep;
}

size_t DatabaseLog::replies_waiting() const {
  size_t replies = voting_ ? voting_->entry.replies.size() : 0;
  for (const LogEntry& entry : open_) replies += entry.replies.size();
  return replies + decided_.replies.size() + barriers_.replies.size();
}

void DatabaseLog::AddOutcome(const storage::LogOutcomes::Request& request, std::string_view reply,
                             WallTime now, LogEntry* entry) {
  const bool fits =
      reply.size() <= node_.options.row_reply_bytes_max && outcomes_.HasRoomFor(reply);
  if (!fits && !request.shows_key) {
    reply_records_.Write(request.id, reply, now, entry);
    reply = storage::LogOutcomes::kInRecord;
  }
  outcomes_.Add(request, reply, entry->number, now);
  for (const RequestId id : outcomes_.TakeDroppedRecords()) reply_records_.Delete(id, entry);
}

void DatabaseLog::AddMessages(std::vector<wire::Publication> published, WallTime now,
                              LogEntry* entry) {
  for (wire::Publication& message : published) {
    entry->bytes += message.channel.size() + message.message.size();
    messages_.Add(std::move(message), entry->number, now);
  }
}

void DatabaseLog::AnswerFromRecord(OpContext& context, RequestId request,
                                   const Coordination& resent) {
  const std::string* const record = Unapplied(reply_records_.KeyOf(request));
  if (record == nullptr) return reply_records_.AnswerFromQuorum(context, request, resent);
  wire::ClientReply reply = ReplyRecords::ReplyIn(*record);
  OpenEntry().replies.push_back(
      {resent.origin, std::move(reply), resent.deadline, LogReply::Effect::kInEarlierEntry});
}

void DatabaseLog::Receive(OpContext& context, PeerIndex from, const wire::Publication& notice) {
  if (notice.kind != wire::Publication::Kind::kLoggedAck || notice.message.empty()) {
    return messages_.Receive(context, from, notice);
  }
  for (const RequestId below : Confirmations::Decode(notice.message)) outcomes_.Confirm(below);
}

WallTime DatabaseLog::TimeAt(WallTime clock) {
  // A clock that was far ahead must not stop all expiries until its time has come.
  if (clock > time_ || clock + HybridClock::kMaxDrift < time_) time_ = clock;
  voted_time_ = std::min(voted_time_, time_);
  return time_;
}

const std::string& DatabaseLog::Change(WallTime now, LogEntry& entry, std::string key,
                                       std::string before, std::string after) {
  // No replica may have `before` then, so the record is logged whole.
  if (!clearings_.empty() && clearings_.Stamp(key, &after)) before.clear();
  if (watched_) watched_->insert(key);
  if (messages_.is_tracked()) entry.bytes += messages_.AddInvalidation(key, entry.number, now);
  if (!listings_.empty()) listings_.NoteChange(key, before, after, TimeAt(now));
  return entry.Add(std::move(key), std::move(before), std::move(after));
}

// --- Clearings and listings

void DatabaseLog::Clear(OpContext& context, LogEntry& entry, storage::Clearing clearing) {
  clearing.generation = NextLockNumber(context);
  clearing.entry = entry.number;
  entry.has_outcomes = true;
  if (clearing.is_flush()) {
    ++term_;
    listings_.NoteFlush();
    // No record changes yet, so client-side caches would not hear of it.
    messages_.Add({.channel = std::string(wire::Publication::kFlushChannel),
                   .message = database_,
                   .sharded = true},
                  entry.number, context.now.wall);
  } else if (messages_.is_tracked()) {
    messages_.AddInvalidation(clearing.first, entry.number, context.now.wall);
  }
  clearings_.Add(std::move(clearing));
}

bool DatabaseLog::HasApplied(uint64_t entry) const {
  const auto is_pending = [&](const LogEntry& each) {
    return each.number != 0 && each.number <= entry;
  };
  return !is_pending(decided_) && !(voting_ && is_pending(voting_->entry)) &&
         std::ranges::none_of(open_, is_pending);
}

void DatabaseLog::EndClearing(uint64_t generation) {
  clearings_.Remove(generation);
  OpenEntry().has_outcomes = true;
}

void DatabaseLog::BeginWatch() {
  std::set<std::string>& keys = watched_.emplace();
  const auto add = [&](const LogEntry& entry) {
    for (const auto& [changed, change] : entry.changes.All()) keys.insert(changed);
  };
  std::ranges::for_each(open_, add);
  if (voting_) add(voting_->entry);
  add(decided_);
}

void DatabaseLog::AwaitSweep(OpContext& context, LogReply reply) {
  sweep_waits_.push_back(std::move(reply));
  EndSweepWaits(context);
}

void DatabaseLog::EndSweepWaits(OpContext& context) {
  for (LogReply& reply : std::exchange(sweep_waits_, {})) {
    if (clearings_.flush_generation() != 0 &&
        context.now.monotonic < reply.origin.since + kSweepWaitMax) {
      sweep_waits_.push_back(std::move(reply));
    } else {
      AwaitApply(context, std::move(reply));
    }
  }
}

void DatabaseLog::AwaitApply(OpContext& context, LogReply reply, ListingReply result) {
  result.flush_generation = clearings_.flush_generation();
  if (has_all_records()) result.complete_replica = context.peers.IdOf(kSelf);
  result.may_lose_log = WritesThrough() && MayRead() && clearings_.empty();
  reply.reply.result = result.Encode();
  reply.reply.read_at = TimeAt(context.now.wall);
  LogEntry& entry = MayRead() ? OpenEntry() : barriers_;
  if (MayRead() && !messages_.is_tracked()) ReviewTracking(context.now, &entry);
  entry.awaits_apply = true;
  entry.replies.push_back(std::move(reply));
  if (state_ == State::kClosed) Elect(context);
}

void DatabaseLog::Track(OpContext& context, LogReply reply) {
  tracked_until_ = context.now.monotonic + kTrackedFor;
  AwaitApply(context, std::move(reply));
}

void DatabaseLog::ReviewTracking(Now now, LogEntry* entry) {
  const bool is_wanted = now.monotonic < tracked_until_;
  if (is_wanted == messages_.is_tracked()) return;
  messages_.SetTracked(is_wanted, entry->number, now.wall);
  entry->has_outcomes = true;
}

// --- Elections

Result<Topology::Placed> DatabaseLog::Place() const {
  auto placed = PlaceLog(node_, database_);
  if (!placed || placed->placement.IsReplica(kSelf)) return placed;
  return Fail(Code::kUnavailable, "this node is no longer a replica of the database");
}

void DatabaseLog::Elect(OpContext& context) {
  Operations& operations = node_.operations;
  // The next tick tries again.
  if (context.now.monotonic < elects_at_ || operations.full()) return;
  const auto placed = Place();
  if (!placed) return EndWaiting(context, placed.error());
  // It could not store its own promise, and would only depose its successor.
  if (context.router.leadership().HasFailedStore(kSelf) && HasOtherLeader()) {
    return EndWaiting(context, LeaderOfLogIsChanging());
  }
  const auto counter = node_.lease.Mint();
  if (!counter) return;
  context.counters.Add(Count::kLogElections);
  state_ = State::kElecting;
  op_ = operations.NextId();
  confirmed_ = ConfirmationsNeeded();
  election_deadline_ = context.now.monotonic + node_.options.deadline_default;
  auto& made =
      operations.Make<ElectOp>(Coordination{.op = op_,
                                            .key = key_,
                                            .quorum = placed->quorum,
                                            .deadline = election_deadline_,
                                            .placement = placed->placement,
                                            .epoch = node_.topology.epoch(),
                                            .one_order = true},
                               lattice::Dot{node_.lease.actor(), *counter}, node_.lease.rounds(),
                               /*greater_than=*/1, node_.lease.round_floor());
  operations.Settle(op_, made, made.Begin(context));
}

bool DatabaseLog::Take(OpContext& context, const OpenedKey& opened) {
  if (reply_records_.Take(context, opened)) return true;
  if (state_ != State::kElecting) return false;
  if (page_reads_ ? !page_reads_->Awaits(opened.op) : opened.op != op_) return false;
  Status recovered = ContinueElection(context, opened);
  if (recovered && !page_reads_->is_done()) return true;
  op_ = 0;
  if (recovered) recovered = Recover(context, *page_reads_);
  page_reads_.reset();
  if (recovered) return true;
  state_ = State::kClosed;
  // Commands may have more time than the election had. The next tick begins another one for them.
  if (context.now.monotonic < election_deadline_) {
    EndWaiting(context, recovered.error());
  } else if (HasOtherLeader()) {
    EndWaiting(context, LeaderOfLogIsChanging());
  }
  return true;
}

Status DatabaseLog::ContinueElection(OpContext& context, const OpenedKey& opened) {
  if (opened.error) return std::unexpected(*opened.error);
  if (page_reads_) {
    page_reads_->Take(opened);
  } else {
    page_reads_.emplace(node_, database_, opened);
  }
  if (page_reads_->is_done()) return {};
  const auto placed = Place();
  return placed ? page_reads_->Advance(context, *placed) : std::unexpected(placed.error());
}

// The last row may not have been decided, so it is voted on again before it is applied.
Status DatabaseLog::Recover(OpContext& context, const PageReads& found) {
  const OpenedKey& elected = found.elected();
  const auto row = storage::DecodeLogRow(elected.record);
  if (!row) return std::unexpected(row.error());
  auto changes = storage::JoinChanges(*row);
  if (!changes) return std::unexpected(changes.error());
  auto outcomes = storage::LogOutcomes::Decode(row->outcomes);
  if (!outcomes) return std::unexpected(outcomes.error());
  auto unconfirmed = LogMessages::Decode(row->messages);
  if (!unconfirmed) return std::unexpected(unconfirmed.error());
  if (!RecoverLogPages(row->pages, found.records(), &*outcomes, &*unconfirmed)) {
    context.counters.Add(Count::kLogPagesMissed);
  }
  pages_.BeginTerm(row->pages);
  messages_.BeginTerm(*std::move(unconfirmed));
  if (messages_.is_tracked()) tracked_until_ = context.now.monotonic + kTrackedFor;
  time_ = voted_time_ = row->time;
  auto cleared = storage::Clearings::Decode(row->clearings);
  if (!cleared) return std::unexpected(cleared.error());
  clearings_ = *std::move(cleared);
  ballot_ = {.round = *elected.round};
  row_.clear();
  lock_number_ = row->lock_number;
  outcomes_ = *std::move(outcomes);
  state_ = State::kRecovering;
  if (changes->empty() && clearings_.empty()) {
    Open(context);
    return {};
  }
  LogEntry& entry = open_.emplace_back(LogEntry{.number = ++entries_begun_});
  for (auto& [key, record] : *changes) entry.Add(key, {}, std::move(record));
  return {};
}

void DatabaseLog::Open(OpContext& context) {
  state_ = State::kOpen;
  ++term_;
  // A row with nothing but a promise is removed like a tombstone, and the promise with it.
  wants_vote_ = row_.empty();
  copies_since_ = context.now.monotonic;
  author_ = {node_.lease.actor(), node_.lease.history()};
  if (MayRead()) EndWaiting(context, std::nullopt);
}

void DatabaseLog::Close(OpContext& context, const AppendResult& why) {
  state_ = State::kClosed;
  decided_.Answer(context, {.error = why.error, .may_be_stored = true});
  if (voting_) std::exchange(voting_, {})->entry.Answer(context, why);
  for (LogEntry& entry : std::exchange(open_, {})) entry.Answer(context, {.error = why.error});
  decided_ = {};
  backlog_ = {};
  clearings_ = {};
  listings_ = {};
  watched_.reset();
  programs_ = {};
  refused_since_.reset();
  wants_vote_ = wants_new_round_ = row_has_changes_ = false;
  // Two leaders that both try again at once would keep deposing each other.
  constexpr uint32_t kDoublingsMax = 6;
  const uint64_t pause_max = (uint64_t{1'000} << std::min(failures_++, kDoublingsMax)) - 999;
  elects_at_ = context.now.monotonic + Duration(node_.random.Below(pause_max));
  // Against the rightful leader and all its clients, the reads would not win before their deadline.
  if (why.error && why.error->reason == Reason::kSuperseded && HasOtherLeader()) {
    EndReads(context, LeaderOfLogIsChanging());
  }
  if (has_waiters()) Elect(context);
}

void DatabaseLog::NoteRefusal(MonotonicTime now) {
  if (state_ != State::kOpen || now < heeds_refusals_at_) return;
  if (!refused_since_) refused_since_ = now;
  wants_new_round_ = now >= *refused_since_ + kRefusalLastsAfter;
}

bool DatabaseLog::HasOtherLeader() const {
  const auto placed = Place();
  return placed && node_.router.LeaderOf(placed->placement).value_or(kSelf) != kSelf;
}

void DatabaseLog::EndReads(OpContext& context, const std::optional<Error>& error) {
  // The inbox is taken from its end.
  for (WaitingRead& read : std::views::reverse(reads_)) {
    context.inbox.opened.push_back(
        {.key = std::move(read.key), .error = error, .program = read.run, .unread = !error});
  }
  reads_.clear();
}

void DatabaseLog::EndWaiting(OpContext& context, const std::optional<Error>& error) {
  EndReads(context, error);
  if (error) return barriers_.Answer(context, {.error = error});
  for (LogReply& reply : std::exchange(barriers_.replies, {}))
    AwaitApply(context, std::move(reply));
}

// --- Votes

bool DatabaseLog::has_due_vote() const {
  if (op_ != 0 || state_ < State::kRecovering || node_.operations.full()) return false;
  return !open_.empty() || wants_vote_ || state_ == State::kRecovering || has_waiters();
}

std::string DatabaseLog::NextRow(const LogEntry& entry, uint64_t last_entry) {
  const storage::EntryRange in_row{.begin = pages_.first_entry_in_row(), .end = last_entry + 1};
  const std::string outcomes = outcomes_.Encode(in_row);
  storage::LogRow row{.ballot = ballot_, .lock_number = lock_number_, .outcomes = outcomes};
  const std::string unconfirmed = messages_.Encode(in_row);
  row.time = voted_time_;
  row.messages = unconfirmed;
  row_has_messages_ = !messages_.empty();
  const std::string cleared = clearings_.Encode(last_entry);
  row.clearings = cleared;
  row.pages = pages_.ForRow();
  pages_.NoteVote(last_entry);
  row.changes.reserve(decided_.changes.size() + entry.changes.size());
  decided_.AppendTo(&row);
  entry.AppendTo(&row);
  row_has_changes_ = !row.changes.empty();
  // A replica does not write the same row again.
  if (entry.changes.empty() && storage::EncodeLogRow(row) == row_) return row_;
  ++row.ballot.change;
  ballot_ = row.ballot;
  return storage::EncodeLogRow(row);
}

bool DatabaseLog::AppliesAlone(const LogEntry& entry) const {
  // An entry with many values delays many clients, so it must save more to be worth the sync.
  return entry.largest_change > kRepeatedBytesMax ||
         entry.large_changes_bytes > 4 * kRepeatedBytesMax;
}

void DatabaseLog::AppendRow(std::vector<AppendOp::Row>* rows) {
  if (AppliesAlone(decided_)) {
    rows->push_back({key_, row_});
  } else {
    voting_->last_entry = open_.empty() ? entries_begun_ : open_.front().number - 1;
    rows->push_back({key_, NextRow(voting_->entry, voting_->last_entry)});
  }
  if (decided_.large_changes_bytes > 0) {
    PatchVote(row_, decided_.changes.size(), *rows);
  }
  // Assigning would keep the memory of the largest row.
  if (!AppliesAlone(decided_)) std::string(rows->back().record).swap(row_);
}

LogEntry DatabaseLog::TakeNextEntry(OpContext& context) {
  const bool updates_pages = pages_.NeedsUpdate();
  if (updates_pages && open_.empty()) OpenEntry();
  const bool fits = !open_.empty() && (decided_.changes.empty() ||
                                       decided_.bytes + open_.front().bytes <= kEntryBytesMax);
  if (!fits || AppliesAlone(decided_)) return {};
  LogEntry entry = std::move(open_.front());
  open_.pop_front();
  if (messages_.is_tracked() && open_.empty()) ReviewTracking(context.now, &entry);
  if (updates_pages && pages_.Update(NextLockNumber(context), &entry)) {
    context.counters.Add(Count::kLogPagesWritten);
  }
  entry.Seal(node_.options.patch_bytes_min);
  return entry;
}

void DatabaseLog::Vote(OpContext& context) {
  if (!has_due_vote()) return;
  const auto placed = Place();
  if (!placed) return Close(context, {.error = placed.error()});
  Voting& voting =
      voting_.emplace(Voting{.entry = TakeNextEntry(context), .confirms = ConfirmationsNeeded()});
  const LogEntry& entry = voting.entry;
  const bool writes = !entry.changes.empty() || entry.has_outcomes;
  const bool finishes =
      std::exchange(wants_vote_, false) || entry.awaits_apply || entry.replies.empty();
  voting.applies =
      !decided_.changes.empty() && (writes || finishes || decided_.bytes > kRepeatedBytesMax);
  // Any other vote only shows that no later round has been promised.
  const bool syncs = voting.applies || writes || row_.empty();
  if (writes) voted_time_ = TimeAt(context.now.wall);
  const bool grows = entry.grows || (voting.applies && decided_.grows);
  AppendOp::Terms terms{
      .op = op_ = node_.operations.NextId(),
      .epoch = node_.topology.epoch(),
      .placement = placed->placement,
      .deadline = context.now.monotonic + TimeForVote(node_.options, decided_, entry),
      .durability = syncs ? storage::Durability::kSync : storage::Durability::kOs,
      .left_out = grows ? FullReplicas(context, placed->placement) : 0,
      .minted = state_ == State::kOpen ? node_.lease.last_minted() : 0};
  for (const LogReply& reply : entry.replies) {
    terms.deadline = std::max(terms.deadline, reply.deadline);
  }
  std::vector<AppendOp::Row> rows;
  if (voting.applies) {
    rows.reserve(decided_.changes.size() + 1);
    for (auto& [key, change] : decided_.changes.All()) {
      rows.push_back({key, change.record, std::move(change.patch)});
    }
  }
  backlog_.Plan(context.now.monotonic, !finishes && !AppliesAlone(entry), rows, &terms);
  AppendRow(&rows);
  context.counters.Add(Count::kLogVotes);
  auto& made = node_.operations.Make<AppendOp>(std::move(terms), std::move(rows));
  node_.operations.Settle(op_, made, made.Begin(context));
}

bool DatabaseLog::Take(OpContext& context, const AppendResult& result) {
  if (!voting_ || result.op != op_) return false;
  op_ = 0;
  if (result.error) {
    Close(context, result);
    return true;
  }
  Voting voted = *std::exchange(voting_, {});
  confirmed_ = voted.confirms;
  backlog_.Decided(result);
  messages_.Publish(context, voted.last_entry, node_.topology.others());
  clearings_.Decided(voted.entry.number);
  if (voted.applies) decided_.Answer(context, result);
  if (voted.entry.changes.empty() || !WritesThrough()) voted.entry.Answer(context, result);
  if (voted.applies) decided_ = {};
  if (voted.applies || !voted.entry.changes.empty()) voted_at_ = context.now.monotonic;
  if (!voted.entry.changes.empty()) decided_ = std::move(voted.entry);
  // Now, so that the next command need not wait for it.
  wants_vote_ |= AppliesAlone(decided_) || !decided_.replies.empty();
  if (state_ == State::kOpen) failures_ = 0;
  if (state_ == State::kRecovering && decided_.changes.empty()) Open(context);
  if (MayRead() && has_waiters()) EndWaiting(context, std::nullopt);
  // Between two votes, so that no outcome becomes unknown.
  if (std::exchange(wants_new_round_, false) && !HasOtherLeader()) {
    heeds_refusals_at_ = context.now.monotonic + kNewRoundPause;
    Close(context, {.error = LeaderOfLogIsChanging()});
    if (state_ == State::kClosed) Elect(context);
  }
  return true;
}

void DatabaseLog::Tick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  std::erase_if(reads_, [&](const WaitingRead& read) {
    if (!context.IsPast(read.deadline)) return false;
    context.inbox.opened.push_back(
        {.key = read.key,
         .error = Error{Code::kUnavailable, "too few replicas have answered in time"},
         .program = read.run});
    return true;
  });
  barriers_.AnswerLate(context);
  EndSweepWaits(context);
  listings_.Expire(now);
  messages_.Confirm(context);
  if (state_ == State::kClosed && has_waiters()) Elect(context);
  if (state_ != State::kOpen) return;
  if (voting_) WaitForLargeVotes(context, &decided_, &voting_->entry, &open_);
  decided_.AnswerLate(context);
  if (voting_) voting_->entry.AnswerLate(context);
  for (LogEntry& entry : open_) entry.AnswerLate(context);
  outcomes_.Expire(context.now.wall);
  for (const RequestId id : outcomes_.TakeDroppedRecords()) reply_records_.Delete(id, &OpenEntry());
  messages_.Advance(context, node_.topology.others());
  if (!copies_since_ && !has_all_records()) {
    copies_since_ = now;
    author_ = {node_.lease.actor(), node_.lease.history()};
  }
  if (voting_) return;
  if (decided_.changes.empty()) {
    // No hint brings the row, and comparing it reads its large old versions.
    if (now >= voted_at_ + kEmptiesAfter && HasHintedReplicaJustReturned(context)) {
      wants_vote_ = true;
      voted_at_ = now;
    }
    wants_vote_ |= backlog_.has_records() && now >= voted_at_ + kAppliesAfter;
    wants_vote_ |= row_has_changes_ && now >= voted_at_ + kEmptiesAfter;
    wants_vote_ |= row_has_messages_ && messages_.empty() && now >= voted_at_ + kEmptiesAfter;
    wants_vote_ |= now >= voted_at_ + kEmptiesAfter && pages_.AreMostlyConfirmed();
  } else {
    wants_vote_ |= now >= voted_at_ + kAppliesAfter;
  }
  // Its records may be removed from this node.
  if (std::exchange(epoch_, node_.topology.epoch()) != node_.topology.epoch()) {
    if (const auto placed = Place(); !placed) Close(context, {.error = placed.error()});
  }
}

bool DatabaseLog::is_idle() const {
  return op_ == 0 && open_.empty() && decided_.changes.empty() && !backlog_.has_records() &&
         !has_waiters();
}

}  // namespace eddy::node

#include "node/commands/executor.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "model/types/reply.h"
#include "node/commands/chunks/large_request.h"
#include "node/log/database_logs.h"
#include "node/requests/write_router.h"
#include "storage/key.h"
#include "storage/voted/chunk_log.h"
#include "storage/voted/intent.h"

namespace eddy::node {

namespace {

// Emptying more of a collection in one batch would stall every replica for too long.
constexpr size_t kClearedBytesMax = size_t{8} << 20;
// A batch gets one more default deadline for each so many records.
constexpr size_t kRecordsPerDeadline = 1024;

// A script without a timeout of its own waits this long for memory, like any other write
// (server/memory/admission.h). Its deadline begins afterwards.
constexpr int kDeadlinesAtGateMax = 5;

Error TooManyQueued() {
  return {Code::kBusy, "nothing done: too many commands wait on this node; slow down"};
}

Error WaitedInLineTooLong() {
  return {Code::kTimeout,
          "nothing done: earlier commands on its keys took until its deadline; try again"};
}

Error HeldTooLong() {
  return {Code::kTimeout,
          "a transaction holds the key, and too few replicas of its record are reachable to learn "
          "its outcome; try again"};
}

// Each key of a linearizable bucket has an order of its own, and another node may take over one of
// two at any time.
Error WaitsForSeveralVoted() {
  return {
      Code::kUnsupported,
      "in a linearizable bucket a command waits for one key; give each key a client of its own, "
      "or use one key"};
}

// Of a read that has shared a run with writes. It has no outcome that could be unknown.
Error ErrorOfRead(Error error) {
  if (error.code != Code::kUnknownOutcome) return error;
  if (error.reason == Reason::kSuperseded) return LeaderOfLogIsChanging();
  return {Code::kTimeout, "the writes before this read were not confirmed in time; try again"};
}

// What a script adds beyond its own bytes and those of the records that it has read.
size_t UnexpectedBytes(const Run& run, const std::vector<RecordChange>& changes) {
  if (run.kind != Run::Kind::kProgram) return 0;
  size_t expected = 1024;
  for (const Run::Request& request : run.requests) expected += request.edit.words.size();
  size_t added = 0;
  for (const RecordChange& change : changes) {
    expected += change.base.record.size();
    for (const types::ChunkEdit::Added& each : change.edit.added) added += each.value.size();
  }
  return added - std::min(added, expected);
}

// Programs that undo each other, such as a push and a pop, leave no batch to carry their receipts.
// If this node died after answering the pop, the push would be resent and take effect again.
bool LosesReceipts(Run& group) {
  const auto may_be_resent = [](const Run::Request& request) {
    return static_cast<bool>(request.edit.coordination.origin.command);
  };
  const auto is_edited = [](Run::Key& key) {
    return key.large != nullptr && !key.large->chunked->Edits().empty();
  };
  return group.outcome.grows && group.outcome.changes.empty() &&
         std::ranges::any_of(group.requests, may_be_resent) &&
         std::ranges::none_of(group.keys(), is_edited);
}

}  // namespace

Executor::Executor(const Services& services, WaitingRoom* room)
    : node_(services),
      room_(*room),
      runs_(services.options.operations_max, static_cast<uint32_t>(services.random.Next()),
            kRunIds),
      reader_(services),
      writer_(services),
      chunks_(services, &reader_),
      collections_(services, &runs_, &queue_, &chunks_),
      program_queues_(services, &runs_),
      programs_(services, room, &chunks_),
      blocking_(services, room) {}

// --- Queue and read

void Executor::Queue(OpContext& context, EditQueue::Edit&& edit) {
  if (queue_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return edit.Answer(context, {.error = TooManyQueued()});
  }
  if (JoinsEarlierTry(context, edit)) return;
  order_.Enter(&edit);
  const auto [read, check] = queue_.Add(std::move(edit));
  if (read != nullptr) reader_.Read(context, *read);
  const uint64_t op = check == nullptr ? 0 : reader_.Check(context, *check);
  if (op != 0) queue_.BeganCheck(check->key, op);
}

bool Executor::JoinsEarlierTry(OpContext& context, const EditQueue::Edit& edit) const {
  const Origin& origin = edit.coordination.origin;
  if (!origin.answers_retries || !queue_.HasEarlierTry(edit)) return false;
  context.recent.AddRetry(origin);
  return true;
}

void Executor::BeginProgram(OpContext& context, Coordination&& coordination, std::string program,
                            std::vector<std::string> keys) {
  Run::Request request{
      .edit = {.coordination = std::move(coordination), .words = std::move(program)},
      .random = node_.random.Next(),
      .keys = std::move(keys)};
  const auto refuse = [&](Error error) {
    request.edit.Answer(context, {.error = std::move(error)});
  };
  if (programs_.runner() == nullptr) {
    return refuse({Code::kUnsupported, "nothing done: this node runs no transactions or scripts"});
  }
  if (request.keys.empty())
    return refuse({Code::kInvalidArgument, "nothing done: it names no key"});
  if (runs_.full() || queue_.size() + request.keys.size() > node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return refuse(TooManyQueued());
  }
  if (request.edit.coordination.one_order && request.keys.size() > 1) {
    if (request.may_wait()) return refuse(WaitsForSeveralVoted());
    return spread_.push_back({.edit = std::move(request.edit), .keys = std::move(request.keys)});
  }
  auto run = RunFor(request);
  if (!run) return refuse(run.error());
  if (request.may_wait() && !blocking_.Enter(context, *run)) return;
  node_.operations.recent().Begin(request.id(), run->id(), {}, true);
  run->requests.push_back(std::move(request));
  Run& inserted = runs_.Insert(*std::move(run));
  // A vote records the reply to one request, so linearizable buckets form no groups.
  inserted.coordination().one_order ? OpenKeys(context, inserted) : program_queues_.Enter(inserted);
}

Result<Run> Executor::RunFor(const Run::Request& program) const {
  Coordination coordination = program.edit.coordination;
  coordination.op = runs_.NextId();
  Run run(Run::Kind::kProgram, std::move(coordination));
  run.wants_small_keys = program.HasSmallKeysMark();
  run.declared_keys = program.keys.size();
  run.record_bytes_max = node_.options.program_record_bytes_max;
  for (const std::string& key : program.keys) {
    if (Status ok = run.AddKey(key); !ok) return std::unexpected(ok.error());
  }
  return run;
}

void Executor::BeginUngrouped(OpContext& context) {
  for (Run::Request& request : std::exchange(ungrouped_, {})) {
    node_.operations.recent().Forget(request.id());
    auto run = runs_.full() ? std::unexpected(TooManyQueued()) : RunFor(request);
    if (!run) {
      if (request.may_wait()) room_.Leave(request.id(), false);
      request.edit.Answer(context, {.error = run.error()});
      continue;
    }
    node_.operations.recent().Begin(request.id(), run->id(), {}, true);
    run->requests.push_back(std::move(request));
    OpenKeys(context, runs_.Insert(*std::move(run)));
  }
}

void Executor::BeginGroups(OpContext& context) {
  for (const uint64_t run : program_queues_.TakeDue()) OpenKeys(context, *runs_.Find(run));
}

// The run enters the queues of all its keys at once, so runs meet in the same order everywhere and
// cannot deadlock.
void Executor::OpenKeys(OpContext& context, Run& run) {
  if (run.coordination().logged) HoldFreeKeys(run);
  if (queue_.size() + run.keys_awaited() > node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return Refuse(context, run, TooManyQueued());
  }
  for (const Run::Key& key : run.keys()) {
    if (key.held) continue;
    EditQueue::Edit turn{.coordination = run.For(key), .words = {}, .program = run.id()};
    turn.coordination.origin.read_bytes_max = run.key_bytes_max();
    const Coordination* const read = queue_.Add(std::move(turn)).read;
    if (read != nullptr) paced_reads_.Read(context, run, *read);
  }
  paced_reads_.ReadBatch(context, run);
}

void Executor::HoldFreeKeys(Run& run) {
  const auto tier = run.is_long ? storage::Tier::kDisk : storage::Tier::kCache;
  for (const Run::Key& key : run.keys()) {
    // The last key goes through the inbox, which lets the run proceed.
    if (run.keys_awaited() == 1) return;
    if (key.held || !queue_.IsFree(key.key)) continue;
    if (std::optional<OpenedKey> opened = node_.logs.ReadHere(key.key, tier)) {
      queue_.Hold(key.key);
      run.Opened(*std::move(opened));
    }
  }
}

void Executor::Take(OpContext& context, OpenedKey&& opened) {
  if (opened.program != 0) {
    Run* const run = runs_.Find(opened.program);
    if (run != nullptr && chunks_.Take(context, *run, std::move(opened))) Proceed(context, *run);
    return;
  }
  if (opened.is_check) {
    const auto edits = queue_.Checked(&opened);
    if (edits.empty()) return;
    // Commands on a large key see only the record that they are given, and this one is behind.
    opened.unread = opened.unread || chunks_.IsLarge(opened.record, edits);
  }
  if (opened.term != 0 && !node_.logs.IsCurrent(opened.key, opened.term)) opened.unread = true;
  if (opened.unread) return reader_.ReadAlone(context, *queue_.Next(opened.key));
  EditQueue::Turn turn = queue_.Take(opened);
  if (turn.program == 0) return ServeEdits(context, std::move(opened), std::move(turn));
  Run& run = *runs_.Find(turn.program);
  if (WaitsForHolder(context, &opened, run)) return;
  // Whoever waits for the read to end waits for what is made of it.
  node_.fences.Succeed(opened.op, run.id());
  if (run.Opened(std::move(opened))) return Proceed(context, run);
  if (run.keys_awaited() == run.unread.size()) paced_reads_.ReadBatch(context, run);
}

void Executor::Take(OpContext& context, ChunkPage&& page) {
  Run* const run = runs_.Find(page.program);
  if (run != nullptr && chunks_.Take(context, *run, std::move(page))) Proceed(context, *run);
}

bool Executor::NeedRun(const OpenedKey& opened, std::span<const EditQueue::Edit> edits) const {
  if (opened.error || edits.empty()) return false;
  if (opened.round) return voted_.NeedsRun(opened, edits);
  return edits.front().work == EditQueue::ChunkWork::kNone && chunks_.IsLarge(opened.record, edits);
}

void Executor::ServeEdits(OpContext& context, OpenedKey&& opened, EditQueue::Turn&& turn) {
  if (turn.edits.empty()) return;
  const bool settles = turn.edits.front().intent == EditQueue::Intent::kSettle;
  std::vector<EditQueue::Edit> early;
  if (opened.term != 0) {
    if (!opened.error) early = order_.TakeEarly(&turn.edits);
    log_writer_.Screen(context, opened, turn.edits);
    for (EditQueue::Edit& edit : turn.edits) {
      if (edit.is_answered) order_.Leave(context, &edit);
    }
    std::erase_if(turn.edits, [](const EditQueue::Edit& edit) { return edit.is_answered; });
  }
  if (NeedRun(opened, turn.edits)) {
    if (!runs_.full()) {
      queue_.Hold(opened.key);
      if (opened.round) queue_.PutBack(opened.key, VotedChunks::SplitOff(&turn.edits));
      if (!early.empty()) queue_.PutBack(opened.key, std::move(early));
      Run& run = collections_.Begin(std::move(turn.edits));
      node_.fences.Succeed(opened.op, run.id());
      run.Opened(std::move(opened));
      if (run.coordination().one_order) {
        chunks_.Open(context, run, &run.keys().front());
        voted_.Admit(context, run);
      }
      return RunCommands(context, run);
    }
    opened.error = TooManyOperations();
  }
  for (EditQueue::Edit& edit : turn.edits) {
    order_.Leave(context, &edit);
    if (WaitsForHolder(context, opened, &edit)) continue;
    if (opened.error || node_.operations.full()) {
      edit.Answer(context, {.error = NothingWritten(opened.error.value_or(TooManyOperations()))});
    } else if (edit.coordination.logged) {
      if (edit.work == EditQueue::ChunkWork::kJoin) {
        chunks_.InvalidateIndex(storage::KeyWithoutChunk(opened.key));
      }
      log_writer_.Run(context, std::move(edit), &opened);
    } else {
      writer_.Run(context, std::move(edit), &opened);
    }
  }
  if (!early.empty()) return order_.Postpone(context, std::move(opened), std::move(early));
  const Coordination* const next = turn.last ? nullptr : queue_.Next(opened.key);
  if (next != nullptr) reader_.Read(context, *next);
  if (settles) Resume(context, opened.key);
}

bool Executor::WaitsForHolder(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit) {
  const std::string_view holder = storage::HolderIn(opened.record);
  if (holder.empty() || edit->intent == EditQueue::Intent::kSettle) return false;
  const bool holds = edit->intent == EditQueue::Intent::kHold;
  if (holds && edit->transaction == holder) return false;
  // A transaction waits only for one that began later, so no two wait for each other.
  if (holds && edit->transaction > holder) {
    wire::ClientReply reply;
    types::ReplyWriter(&reply.result).Bulk(holder);
    edit->Answer(context, std::move(reply));
  } else if (context.now.monotonic >= edit->coordination.deadline) {
    edit->Answer(context, {.error = NothingWritten(HeldTooLong())});
  } else {
    held_.push_back({opened.key, std::string(holder)});
    // A handover must not wait for it, because the transaction may be waiting for that handover.
    context.router.leadership().End(edit->coordination.origin.ticket);
    queue_.SetAside(opened.key, std::move(*edit));
  }
  return true;
}

bool Executor::WaitsForHolder(OpContext& context, OpenedKey* opened, const Run& run) {
  const std::string_view holder = storage::HolderIn(opened->record);
  if (holder.empty()) return false;
  if (context.now.monotonic >= run.coordination().deadline) {
    opened->error = HeldTooLong();
    return false;
  }
  context.router.leadership().End(run.coordination().origin.ticket);
  // In a linearizable bucket a run has one key.
  queue_.SetAside(opened->key,
                  {.coordination = run.For(run.keys().front()), .words = {}, .program = run.id()});
  held_.push_back({opened->key, std::string(holder)});
  if (const Coordination* const next = queue_.Release(opened->key)) reader_.Read(context, *next);
  return true;
}

void Executor::Resume(OpContext& context, const std::string& key) {
  for (EditQueue::Edit& edit : queue_.TakeBack(key)) {
    if (JoinsEarlierTry(context, edit)) continue;
    if (const Coordination* const read = queue_.Add(std::move(edit)).read) {
      reader_.Read(context, *read);
    }
  }
}

void Executor::Take(OpContext& context, LargeRequest&& request) {
  if (Run* const look = collections_.BeginLook(context, request))
    return RunCommands(context, *look);
  if (RouteLargeRequest(context, node_, &request)) return;
  Queue(context, {.coordination = std::move(request.coordination),
                  .words = {},
                  .look = std::move(request.look)});
}

// --- Run

void Executor::Proceed(OpContext& context, Run& run) {
  const bool is_program = run.kind == Run::Kind::kProgram;
  // A program has its keys and its chunks confirmed side by side.
  if (is_program && (run.keys_awaited() > 0 || run.reads.awaited > 0)) return;
  if (run.reads.error) return Refuse(context, run, *run.reads.error);
  if (run.stage == Run::Stage::kClearing) return Write(context, run);
  if (chunks_.Fetch(context, run)) return;
  if (!is_program) return RunCommands(context, run);
  if (growth_.Pass(run.id())) RunPrograms(context, run);
}

void Executor::ResumeGated(OpContext& context) {
  while (const auto id = growth_.Next()) {
    Run* const found = runs_.Find(*id);
    if (found == nullptr) continue;
    Run& run = *found;
    const Coordination& asked = run.coordination();
    const Duration waited = context.now.monotonic - asked.origin.since;
    const Duration usual = node_.options.deadline_default;
    const bool is_patient = std::ranges::all_of(run.requests, [](const Run::Request& request) {
      return request.edit.coordination.origin.patient;
    });
    if (is_patient && waited < kDeadlinesAtGateMax * usual) {
      run.MoveDeadline(context.now.monotonic + usual);
    } else if (3 * context.Left(asked.deadline) < waited) {
      // A write that begins with little time left would end with an unknown outcome.
      End(context, run, {.error = TooManyQueued()});
      continue;
    }
    RunPrograms(context, run);
  }
}

void Executor::RunPrograms(OpContext& context, Run& run) {
  if (blocking_.DismissLeaving(context, run)) run.outcome.is_guess = false;
  if (run.requests.empty()) return End(context, run, {});
  if (run.error()) return Refuse(context, run, NothingWritten(*run.error()));
  if (run.coordination().logged && !ScreenLogged(context, run)) return;
  auto recorded = run.RecordedReply(context.now.wall);
  if (!recorded) return End(context, run, {.error = recorded.error()});
  if (*recorded) {
    Run::Key& key = run.keys().front();
    if (storage::HasVotedChunks(key.opened.record)) chunks_.Open(context, run, &key);
    run.outcome = {};
    run.requests.front().was_done = true;
    run.requests.front().output = {.reply = **std::move(recorded)};
    return Conclude(context, run);
  }
  if (run.IsGuessRight()) return Conclude(context, run);
  auto lacking = programs_.Evaluate(context, run, &ungrouped_);
  if (!lacking) return Refuse(context, run, lacking.error());
  if (run.is_long && run.outcome.taken_back) {
    // Its reply is an error, which is not worth reading all those keys for.
    run.requests.front().reply = {.result = std::move(run.requests.front().output.reply)};
    return End(context, run, {});
  }
  if (long_scripts_.Pause(context, run, &*lacking)) return;
  if (!lacking->empty()) return AddKeys(context, run, *lacking);
  if (!chunks_.Fetch(context, run)) Conclude(context, run);
}

bool Executor::ScreenLogged(OpContext& context, Run& run) {
  if (!node_.logs.IsCurrent(run.coordination().key, run.term())) {
    if (!run.BeginRound()) {
      Refuse(context, run, NothingWritten(LeaderOfLogIsChanging()));
      return false;
    }
    Release(context, run, false);
    OpenKeys(context, run);
    return false;
  }
  if (log_writer_.Screen(context, run)) run.outcome.is_guess = false;
  if (!run.requests.empty()) return true;
  End(context, run, {});
  return false;
}

void Executor::AddKeys(OpContext& context, Run& run,
                       std::span<const ProgramEvaluator::GuessedKey> keys) {
  const auto fail = [&](Error error) { Refuse(context, run, NothingWritten(std::move(error))); };
  if (run.coordination().one_order) {
    Run::Request& request = run.requests.front();
    if (request.may_wait()) return fail(WaitsForSeveralVoted());
    Release(context, run, true);
    node_.operations.recent().Forget(request.id());
    spread_.push_back({run.id(), std::move(request.edit), {run.keys()[0].client_key}});
    for (const auto& key : keys) spread_.back().keys.push_back(key.client_key);
    return Erase(run);
  }
  bool are_free = true;
  run.ReserveKeys(keys.size());
  for (const auto& [key, digest] : keys) {
    if (Status ok = run.AddKey(key); !ok) return fail(ok.error());
    run.keys().back().guessed = digest;
    are_free &= queue_.IsFree(run.keys().back().key);
  }
  if (!run.BeginRound()) {
    return fail({Code::kBusy, "it needs other keys each time that it is run; try again"});
  }
  // Waiting for a key while holding others could deadlock.
  if (!are_free) Release(context, run, true);
  chunks_.Fetch(context, run);
  OpenKeys(context, run);
}

void Executor::Conclude(OpContext& context, Run& run) {
  // A full disk accepts some programs and refuses others.
  if (run.is_group() && (log_writer_.IsFull(context, run.coordination()) ||
                         (!run.coordination().logged && LosesReceipts(run)))) {
    return Ungroup(context, run);
  }
  blocking_.PutToSleep(context, run);
  if (run.requests.empty()) {
    Release(context, run, true);
    return Erase(run);
  }
  for (Run::Request& request : run.requests) {
    request.reply = {.result = std::move(request.output.reply)};
  }
  if (const Run::Request& only = run.requests.front();
      !run.is_group() && only.output.reserves_for > Duration{}) {
    // Nothing rests on what it has seen, so it needs no vote.
    room_.LeaveToTake(only.id(), context.now.monotonic + only.output.reserves_for);
    return End(context, run, {});
  }
  if (run.coordination().one_order && run.outcome.changes.empty()) {
    // What it has read may be a change that came to nothing, or not the last one. A vote tells.
    run.outcome.changes.emplace_back(run.keys().front().client_key, types::ChunkEdit());
  }
  Write(context, run);
}

void Executor::Refuse(OpContext& context, Run& run, Error error) {
  const bool may_ungroup =
      run.stage == Run::Stage::kReading && context.now.monotonic < run.coordination().deadline;
  if (run.is_group() && may_ungroup) return Ungroup(context, run);
  End(context, run, {.error = std::move(error)});
}

void Executor::Ungroup(OpContext& context, Run& run) {
  std::ranges::move(run.requests, std::back_inserter(ungrouped_));
  Release(context, run, true);
  Erase(run);
}

void Executor::RunCommands(OpContext& context, Run& run) {
  if (collections_.Advance(context, run)) Write(context, run);
}

// --- Write, release and answer

void Executor::Write(OpContext& context, Run& run) {
  run.stage = Run::Stage::kClearing;
  if (VotedChunks::Serves(run)) {
    if (chunks_.ReadCleared(context, run)) return;
    run.stage = Run::Stage::kWriting;
    voted_.Write(context, run);
    return blocking_.NoteTaken(run);
  }
  std::vector<RecordChange> changes;
  // If the disk is going to refuse the run, nothing may be removed beforehand.
  const bool is_refused = node_.no_room && run.outcome.grows &&
                          !node_.buckets.Find(run.coordination().bucket).is_cache();
  if (!is_refused && run.reads.cleared_bytes > kClearedBytesMax) {
    chunks_.AppendTombstones(run, &changes);
    return Store(context, run, std::move(changes));
  }
  if (!is_refused && chunks_.ReadCleared(context, run)) return;

  run.stage = Run::Stage::kWriting;
  BlockingRuns::MarkDrained(run);
  changes.reserve(run.outcome.changes.size());
  for (auto& [name, edit] : run.outcome.changes) {
    Run::Key& key = run.KeyNamed(name);
    changes.push_back({key.key, std::move(edit), std::move(key.opened)});
  }
  const bool has_large =
      std::ranges::any_of(run.keys(), [](const Run::Key& key) { return key.large != nullptr; });
  chunks_.AppendChanges(run, &changes);
  if (run.coordination().logged) {
    // Even a run that has only read waits for a vote. The next one finds its changes in the log.
    Store(context, run, std::move(changes));
    blocking_.NoteTaken(run);
    for (const Run::Key& key : run.keys()) {
      if (!key.is_drained && !run.OnlyLooks()) room_.Change(key.key);
    }
    collections_.PutBack(context, run);
    for (Run::Request& request : run.requests) order_.Leave(context, &request.edit);
    if (run.kind == Run::Kind::kProgram) program_queues_.Leave(run);
    return Release(context, run, false);
  }
  if (changes.empty()) {
    if (run.kind == Run::Kind::kProgram) Release(context, run, true);
    return End(context, run, {});
  }
  Store(context, run, std::move(changes));
  // A read need not wait for what this node notes in the key's own record.
  if (run.OnlyLooks()) return End(context, run, {});
  blocking_.NoteTaken(run);
  // The next read of a small key includes this node's store. Chunks may be read without it, so a
  // large key stays held until the write is acknowledged.
  if (!has_large) Release(context, run, false);
}

void Executor::Store(OpContext& context, Run& run, std::vector<RecordChange> changes) {
  Coordination write = run.For(run.keys().front());
  if (run.keys().front().large || changes.size() > run.keys().size()) {
    // Reading a collection may have taken most of the request's time.
    const Duration usual = node_.options.deadline_default;
    write.deadline = std::max(write.deadline, context.now.monotonic + usual) +
                     usual * (changes.size() / kRecordsPerDeadline);
    write.origin.since = context.now.monotonic;
  }
  if (const size_t bytes = UnexpectedBytes(run, changes)) growth_.Began(run.id(), bytes);
  if (write.logged) return log_writer_.Store(context, run, write, std::move(changes));
  node_.fences.Succeed(run.id(), node_.operations.NextId());
  writer_.Store(context, std::move(write), std::move(changes), run.outcome.grows,
                run.RepliesToRecord());
}

void Executor::Take(OpContext& context, EndedPart&& part) {
  growth_.Ended(part.program);
  Run* const run = runs_.Find(part.program);
  if (run == nullptr) return;
  if (VotedChunks::Serves(*run) && voted_.Continue(context, *run, part.reply)) return;
  const std::optional<Error>& error = part.reply.error;
  // A write that is stored here and not acknowledged in time is as the index has it. To count a
  // large key again for that would cost the most when the nodes are slow already.
  const bool is_logged = run->coordination().logged;
  const bool is_stored = !error || error->code == Code::kUnknownOutcome;
  if (run->stage == Run::Stage::kClearing) {
    run->outcome.partly_written |= is_stored;
    return error ? End(context, *run, part.reply) : Write(context, *run);
  }
  for (const Run::Key& key : run->keys()) {
    if (error || (!key.is_drained && !is_logged)) room_.Change(key.key);
    if (is_logged ? error.has_value() : !is_stored) chunks_.InvalidateIndex(key.key);
  }
  for (Run::Request& request : run->requests) {
    if (is_logged ? error.has_value() : !is_stored) request.output.published.clear();
  }
  End(context, *run, part.reply);
}

void Executor::Release(OpContext& context, Run& run, bool unchanged) {
  chunks_.Close(context.now.monotonic, run);
  for (Run::Key& key : run.keys()) {
    if (!key.held) continue;
    if (unchanged && !key.opened.error && queue_.PassOn(key.key)) {
      key.opened.op = run.id();
      key.opened.is_check = false;
      key.opened.agreed = {};
      context.inbox.opened.push_back(std::move(key.opened));
    } else if (const Coordination* const next = queue_.Release(key.key)) {
      reader_.Read(context, *next);
    }
  }
  run.LetGo();
}

void Executor::End(OpContext& context, Run& run, const wire::ClientReply& written) {
  std::optional<Error> error = written.error;
  if (error && run.outcome.partly_written) {
    error = {Code::kUnknownOutcome, "a part of the key's elements may be removed: " + error->text};
    for (const Run::Key& key : run.keys()) chunks_.InvalidateIndex(key.key);
  }
  if (run.stage != Run::Stage::kReading) collections_.PutBack(context, run);
  // While the queue is full, a later run on the key begins the flush.
  if (auto flush = voted_.FlushAfter(context, run);
      flush && queue_.size() < node_.options.operations_max) {
    queue_.PutBack(run.keys().front().key, {*std::move(flush)});
  }
  Release(context, run, false);
  for (Run::Request& request : run.requests) {
    if (run.stage == Run::Stage::kWriting) {
      std::ranges::move(request.output.published, std::back_inserter(context.effects.published));
    }
    if (request.may_wait()) room_.Leave(request.id(), false);
    EditQueue::Edit& edit = request.edit;
    order_.Leave(context, &edit);
    wire::ClientReply reply = std::move(request.reply).value_or(wire::ClientReply());
    // A command that was refused has no part in what the others have come to. But the key's type
    // may be the work of a change that has failed.
    if (error && reply.error && reply.error->reason == Reason::kWrongType) reply.error.reset();
    if (!reply.error) {
      if (error) reply = {.error = edit.look ? ErrorOfRead(*error) : *error};
      const bool has_written = error || written.needed > 0;
      reply.needed = has_written ? written.needed : edit.coordination.quorum.r;
      reply.answered = has_written ? written.answered : edit.coordination.quorum.r;
      reply.primaries = written.primaries;
    }
    node_.operations.recent().End(edit.coordination.origin.request, run.id(), reply);
    edit.Answer(context, std::move(reply));
  }
  Erase(run);
}

void Executor::Erase(const Run& run) {
  if (run.kind == Run::Kind::kProgram) program_queues_.Leave(run);
  runs_.Erase(run.id());
}

void Executor::Tick(OpContext& context) {
  for (const LongScripts::Paused& paused : long_scripts_.TakeDue(context.now.monotonic)) {
    Run& run = *runs_.Find(paused.run);
    paused.keys.empty() ? RunPrograms(context, run) : AddKeys(context, run, paused.keys);
  }
  for (const uint64_t run : program_queues_.TakeLate(context.now.monotonic)) {
    End(context, *runs_.Find(run), {.error = WaitedInLineTooLong()});
  }
  std::vector<std::string> late;
  for (const auto& [key, edits] : queue_.aside()) {
    const auto is_over = [&](const EditQueue::Edit& edit) {
      return context.now.monotonic >= edit.coordination.deadline;
    };
    if (std::ranges::any_of(edits, is_over)) late.push_back(key);
  }
  for (const std::string& key : late) Resume(context, key);
}

bool Executor::AnyPlacedBefore(uint64_t epoch) const {
  const auto is_older = [&](uint64_t run) { return runs_.Find(run)->coordination().epoch < epoch; };
  return queue_.AnyPlacedBefore(epoch) || std::ranges::any_of(runs_.Ids(), is_older);
}

size_t Executor::CountScripts() {
  size_t scripts = 0;
  for (const uint64_t id : runs_.Ids()) {
    const Run& run = *runs_.Find(id);
    if (run.kind != Run::Kind::kProgram) continue;
    for (const Run::Request& request : run.requests) scripts += request.may_wait() ? 0U : 1U;
  }
  return scripts;
}

}  // namespace eddy::node

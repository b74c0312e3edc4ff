#include "node/features/commands/executor.h"

#include <algorithm>
#include <iterator>

#include "model/types/command.h"
#include "model/types/string_notes.h"
#include "node/features/commands/chunks/large_request.h"
#include "node/features/commands/delete_needs_primary.h"
#include "node/features/leaders/hang_detector.h"
#include "node/features/log/database_logs.h"
#include "node/time_limit.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

Error TooManyQueued() {
  return {Code::kBusy, "nothing done: too many commands wait on this node; slow down"};
}

Error WaitedInLineTooLong() {
  return {Code::kTimeout,
          "nothing done: earlier commands on its keys took until its deadline; try again"};
}

Error NoRoomForReply() {
  return {Code::kBusy,
          "nothing done: its large reply waited too long for memory; try again with less at once, "
          "or raise memory_limit"};
}

// The chunks of a large collection cannot be read then.
Error LargeKeyNeedsPrimary() {
  return {Code::kUnavailable,
          "none of the key's primary replicas answered, and the fallback nodes have only a part of "
          "it; start its replicas, or try again",
          Reason::kNoPrimary};
}

bool IsPlainDelete(const EditQueue::Edit& edit) {
  return !edit.look && !edit.coordination.linearizable() && edit.words.unpacked().front() == "DEL";
}

// Like any delete without a context, DEL removes what max(r, w) replicas hold.
void AlsoReadWriteQuorum(EditQueue::Edit* edit) {
  edit->alone = true;
  edit->coordination.quorum.r = edit->coordination.quorum.w;
  for (Placement::WriteSet& set : edit->coordination.placement.write_sets) {
    set.r = std::max(set.r, set.w);
    set.machines.r = std::max(set.machines.r, set.machines.w);
  }
}

// Whether it is DEL, or another command that would remove the string in `record`.
bool DeletesKey(const EditQueue::Edit& edit, std::string_view record, WallTime now) {
  if (edit.look || IsPlainDelete(edit)) return !edit.look;
  if (types::MannerOf(edit.words.unpacked().front()) == types::Manner::kUnknown) return false;
  auto after = storage::DecodeRecord(record);
  if (!after || types::WinningString(*after) == nullptr) return false;
  types::EditTerms terms = types::kScratchTerms;
  terms.now = now;
  types::Edit(edit.words.unpacked(), terms, &*after);
  return after->siblings().empty();
}

// Marks the additions among the commands of a partial read as blind. They go to the key's own
// record and need no run, so the other commands on a large key are refused. True: there is one.
bool MarkBlindAdditions(OpenedKey* opened, Commit::Edits* edits) {
  bool has_blind = false;
  bool needs_run = storage::HasChunks(opened->record);
  for (EditQueue::Edit& edit : *edits) {
    edit.is_blind = !edit.look && types::IsAddition(edit.words.unpacked());
    has_blind |= edit.is_blind;
    needs_run |= edit.look.has_value() || edit.tends;
  }
  if (has_blind && needs_run && !opened->error) opened->error = LargeKeyNeedsPrimary();
  return has_blind;
}

void RefuseDeletes(OpContext& context, const OpenedKey& opened, ConnectionOrder* order,
                   Commit::Edits* edits) {
  for (EditQueue::Edit& edit : std::exchange(*edits, {})) {
    if (DeletesKey(edit, opened.record, context.now.wall)) {
      order->Leave(context, &edit);
      edit.Answer(context, {.error = DeleteNeedsPrimary()});
    } else {
      edits->push_back(std::move(edit));
    }
  }
}

// Of a read that has shared a run with writes. It has no outcome that could be unknown.
Error ErrorOfRead(Error error) {
  if (error.code != Code::kUnknownOutcome) return error;
  if (error.reason == Reason::kSuperseded) return LeaderOfLogIsChanging();
  return {Code::kTimeout, "the writes before this read were not confirmed in time; try again"};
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
      blocking_(services, room),
      collections_(services, &runs_, &queue_, &chunks_, &commits_),
      program_queues_(services, &runs_),
      programs_(services, room, &chunks_) {}

// --- Queue and read

void Executor::Queue(OpContext& context, EditQueue::Edit&& edit) {
  if (queue_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return edit.Answer(context, {.error = TooManyQueued()});
  }
  if (JoinsEarlierTry(context, edit)) return;
  const Quorum& quorum = edit.coordination.quorum;
  edit.coordination.serves_delete = !edit.grows && IsPlainDelete(edit);
  if (quorum.w > quorum.r && edit.coordination.serves_delete) AlsoReadWriteQuorum(&edit);
  order_.Enter(&edit);
  const auto [read, check] = queue_.Add(std::move(edit));
  if (read != nullptr) reader_.Read(context, *read);
  const uint64_t op = check == nullptr ? 0 : reader_.Check(context, *check);
  if (op != 0) queue_.BeganCheck(check->key, op);
}

bool Executor::JoinsEarlierTry(OpContext& context, const EditQueue::Edit& edit) const {
  const Origin& origin = edit.coordination.origin;
  if (!origin.answers_retries || !queue_.HasEarlierTry(edit)) return false;
  context.recent.AddRetry({origin, edit.coordination.deadline});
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
  const auto route = commits_.For(request.edit.coordination).RouteOf(request, request.keys.size());
  if (!route) return refuse(route.error());
  if (*route == Commit::Route::kTwoPhase) {
    return spread_.push_back({.edit = std::move(request.edit), .keys = std::move(request.keys)});
  }
  auto run = RunFor(request);
  if (!run) return refuse(run.error());
  if (request.may_wait() && !blocking_.Enter(context, *run)) return;
  node_.operations.recent().Begin(request.id(), run->id(), {}, true);
  run->requests.push_back(std::move(request));
  Run& inserted = runs_.Insert(*std::move(run));
  *route == Commit::Route::kAlone ? OpenKeys(context, inserted) : program_queues_.Enter(inserted);
}

Result<Run> Executor::RunFor(const Run::Request& program) {
  Coordination coordination = program.edit.coordination;
  coordination.op = runs_.NextId();
  Run run(Run::Kind::kProgram, std::move(coordination), &commits_.For(program.edit.coordination));
  run.record_bytes_max = node_.options.program_record_bytes_max;
  run.ReserveKeys(program.keys.size());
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
    std::string().swap(request.output.reply);
    run->requests.push_back(std::move(request));
    OpenKeys(context, runs_.Insert(*std::move(run)));
  }
}

void Executor::BeginGroups(OpContext& context) {
  hot_.ReleaseDue(context);
  for (const uint64_t run : program_queues_.TakeDue()) OpenKeys(context, *runs_.Find(run));
}

// The run enters the queues of all its keys at once, so runs meet in the same order everywhere and
// cannot deadlock.
void Executor::OpenKeys(OpContext& context, Run& run) {
  run.commit().HoldFreeKeys(run);
  if (queue_.size() + run.keys_awaited() > node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return Refuse(context, run, TooManyQueued());
  }
  for (const Run::Key& key : run.keys()) {
    if (key.held) continue;
    EditQueue::Edit turn{.coordination = run.For(key), .words = {}, .program = run.id()};
    const Coordination* const read = queue_.Add(std::move(turn)).read;
    if (read != nullptr) paced_reads_.Read(context, run, *read);
    hot_.Release(context, key.key);
  }
  paced_reads_.ReadBatch(context, run);
}

void Executor::Take(OpContext& context, OpenedKey&& opened) {
  if (opened.term != 0) node_.logs.ApplyClearings(opened.key, &opened.record);
  if (opened.program != 0) {
    Run* const run = runs_.Find(opened.program);
    if (run == nullptr) return;
    const bool is_last = run->snapshot == Run::Snapshot::kUnconfirmed
                             ? snapshot_.Confirm(*run, opened)
                             : chunks_.Take(context, *run, std::move(opened));
    if (is_last) Proceed(context, *run);
    return;
  }
  if (opened.is_check) {
    const auto edits = queue_.Checked(&opened);
    if (edits.empty()) return;
    // Commands on a large key see only the record that they are given, and this one is behind.
    opened.unread = opened.unread || chunks_.IsLarge(opened.record, edits);
  }
  if (reader_.IsStale(opened) || opened.unread) {
    return reader_.ReadAlone(context, *queue_.Next(opened.key));
  }
  EditQueue::Turn turn = queue_.Take(opened);
  if (turn.program == 0) return ServeEdits(context, std::move(opened), std::move(turn));
  Run& run = *runs_.Find(turn.program);
  if (locks_.WaitsForHolder(context, &opened, run)) return;
  // Whoever waits for the read to end waits for what is made of it.
  node_.fences.Succeed(opened.op, run.id());
  if (run.Opened(std::move(opened))) return Proceed(context, run);
  if (run.keys_awaited() == run.unread.size()) paced_reads_.ReadBatch(context, run);
}

void Executor::Take(OpContext& context, ChunkPage&& page) {
  Run* const run = runs_.Find(page.program);
  if (run != nullptr && chunks_.Take(context, *run, std::move(page))) Proceed(context, *run);
}

void Executor::ServeEdits(OpContext& context, OpenedKey&& opened, EditQueue::Turn&& turn) {
  if (turn.edits.empty()) return;
  const bool settles = turn.edits.front().intent == EditQueue::Intent::kSettle;
  Commit& commit = commits_.For(opened);
  Commit::Edits later = commit.ScreenCommands(context, opened, &turn.edits);
  const bool has_blind = opened.is_partial &&

                         MarkBlindAdditions(&opened, &turn.edits);
  if (opened.is_partial && !opened.error) RefuseDeletes(context, opened, &order_, &turn.edits);
  const size_t in_run =
      opened.error || has_blind || turn.edits.empty() ? 0 : commit.CountForRun(opened, turn.edits);
  if (in_run > 0) {
    if (!runs_.full()) {
      const auto rest = turn.edits.begin() + static_cast<std::ptrdiff_t>(in_run);
      later.insert(later.begin(), std::move_iterator(rest), std::move_iterator(turn.edits.end()));
      turn.edits.erase(rest, turn.edits.end());
      return BeginCommands(context, std::move(opened), std::move(turn.edits), std::move(later));
    }
    opened.error = TooManyOperations();
  }
  for (EditQueue::Edit& edit : turn.edits) {
    order_.Leave(context, &edit);
    if (locks_.WaitsForHolder(context, opened, &edit)) continue;
    if ((opened.error && !edit.is_blind) || node_.operations.full()) {
      edit.Answer(context, {.error = NothingWritten(opened.error.value_or(TooManyOperations()))});
    } else {
      Commit& own = commits_.For(edit.coordination);
      own.Apply(context, std::move(edit), &opened);
    }
  }
  if (!later.empty()) return order_.Postpone(context, std::move(opened), std::move(later));
  const Coordination* const next = turn.last ? nullptr : queue_.Next(opened.key);
  if (next != nullptr) reader_.Read(context, *next);
  if (settles) Resume(context, opened.key);
}

void Executor::BeginCommands(OpContext& context, OpenedKey&& opened, Commit::Edits edits,
                             Commit::Edits later) {
  queue_.Hold(opened.key);
  if (!later.empty()) queue_.PutBack(opened.key, std::move(later));
  Run& run = collections_.Begin(std::move(edits));
  node_.fences.Succeed(opened.op, run.id());
  run.Opened(std::move(opened));
  run.commit().Admit(context, run);
  RunCommands(context, run);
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
  if (std::exchange(run.reads.orders, false) && order_builds_.YieldsAfterSlice(context, run)) {
    return Yield(context, run);
  }
  if (sliced_.PauseAfterReads(context, run)) return;
  if (run.stage == Run::Stage::kClearing) return Write(context, run);
  if (chunks_.Fetch(context, run)) return;
  if (!is_program) return RunCommands(context, run);
  if (growth_.Pass(context, run)) RunPrograms(context, run);
}

void Executor::Yield(OpContext& context, Run& run) {
  if (run.kind == Run::Kind::kProgram) {
    Release(context, run, false);
    return OpenKeys(context, run);
  }
  collections_.PutBack(context, run);
  order_builds_.LetOthersPass(run.keys().front().key);
  // A new chunk index is kept only if the key's record names it.
  Write(context, run);
}

void Executor::ResumeGated(OpContext& context) {
  while (const auto id = growth_.Next()) {
    Run* const run = runs_.Find(*id);
    if (run == nullptr) continue;
    if (GrowthGate::AllowTimeToWrite(context, *run)) {
      RunPrograms(context, *run);
    } else {
      End(context, *run, {.error = TooManyQueued()});
    }
  }
}

void Executor::RunPrograms(OpContext& context, Run& run) {
  if (blocking_.DismissLeaving(context, run)) run.outcome.is_guess = false;
  if (run.requests.empty()) return End(context, run, {});
  if (run.error()) return Refuse(context, run, NothingWritten(*run.error()));
  const auto screened = run.commit().ScreenPrograms(context, run);
  if (!screened) return Refuse(context, run, screened.error());
  switch (*screened) {
    case Commit::Screened::kRun:
      return Evaluate(context, run);
    case Commit::Screened::kRecorded:
      return Conclude(context, run);
    case Commit::Screened::kAnswered:
      return End(context, run, {});
    case Commit::Screened::kStale:
      Release(context, run, false);
      return OpenKeys(context, run);
  }
}

void Executor::Evaluate(OpContext& context, Run& run) {
  // Reading its keys has used up a part of the time that was announced.
  if (run.is_long) context.hangs.AnnounceBusy(context, node_.topology.others());
  if (run.IsGuessRight()) return Conclude(context, run);
  if (snapshot_.Take(context, run)) return;
  auto lacking = programs_.Evaluate(context, run, &ungrouped_);
  if (!lacking) return Refuse(context, run, lacking.error());
  const bool needs_reads = !lacking->empty() || !run.outcome.is_guess;
  if ((run.is_long && run.outcome.taken_back) || (run.outcome.timed_out && needs_reads)) {
    // Its reply is an error, which is not worth more reads or another run.
    run.requests.front().reply = {.result = std::move(run.requests.front().output.reply)};
    return End(context, run, {});
  }
  if (long_scripts_.Pause(context, run, &*lacking)) return;
  if (!lacking->empty()) return AddKeys(context, run, *lacking);
  if (!chunks_.Fetch(context, run)) Conclude(context, run);
}

void Executor::AddKeys(OpContext& context, Run& run,
                       std::span<const ProgramEvaluator::GuessedKey> keys) {
  const auto fail = [&](Error error) { Refuse(context, run, NothingWritten(std::move(error))); };
  Run::Request& request = run.requests.front();
  const auto route = run.commit().RouteOf(request, run.keys().size() + keys.size());
  if (!route) return fail(route.error());
  if (*route == Commit::Route::kTwoPhase) {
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
    hot_.Release(context, run.keys().back().key);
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
  if (run.is_group() && !run.commit().MayShareWrite(context, run)) return Ungroup(context, run);
  if (!reply_gate_.Pass(context, run)) {
    if (run.is_group()) return Ungroup(context, run);
    reply_gate_.Hold(context, run);
    program_queues_.Leave(run);
    return Release(context, run, true);
  }
  blocking_.PutToSleep(context, run);
  if (run.requests.empty()) {
    Release(context, run, true);
    return Erase(run);
  }
  for (Run::Request& request : run.requests) {
    request.reply = {.result = std::move(request.output.reply)};
    request.reply->error = request.output.error;
    if (request.output.waits_as) {
      request.reply = {.waiting = wire::Waiting::kOver};
      request.output.on_done = nullptr;
    }
  }
  if (const Run::Request& only = run.requests.front();
      !run.is_group() && only.output.reserves_for > Duration{}) {
    // Nothing rests on what it has seen, so it needs no vote.
    room_.LeaveToTake(only.id(), context.now.monotonic + only.output.reserves_for);
    return End(context, run, {});
  }
  Write(context, run);
}

void Executor::Refuse(OpContext& context, Run& run, Error error) {
  const bool may_ungroup = run.stage == Run::Stage::kReading && !context.IsLate(run.coordination());
  if (run.is_group() && may_ungroup) return Ungroup(context, run);
  End(context, run, {.error = std::move(error)});
}

void Executor::Ungroup(OpContext& context, Run& run) {
  std::ranges::move(run.requests, std::back_inserter(ungrouped_));
  Release(context, run, true);
  Erase(run);
}

void Executor::RunCommands(OpContext& context, Run& run) {
  if (collections_.Advance(context, run, &sliced_)) Write(context, run);
}

// --- Write, release and answer

void Executor::Write(OpContext& context, Run& run) {
  if (sliced_.PauseAfterSlice(context, run, SlicedRuns::Step::kChange)) return;
  switch (run.commit().Write(context, run)) {
    case Commit::Next::kHoldKeys:
      return;
    case Commit::Next::kPause:
      return sliced_.Pause(context, run, SlicedRuns::Step::kChange);
    case Commit::Next::kReleaseKeys:
      return Release(context, run, false);
    case Commit::Next::kReleaseAll:
      collections_.PutBack(context, run);
      for (Run::Request& request : run.requests) order_.Leave(context, &request.edit);
      if (run.kind == Run::Kind::kProgram) program_queues_.Leave(run);
      Release(context, run, false);
      if (run.kind == Run::Kind::kCommands) hot_.Hold(context.now.monotonic, run.keys()[0].key);
      return;
    case Commit::Next::kEnd:
      return End(context, run, {});
    case Commit::Next::kEndUnchanged:
      Release(context, run, true);
      return End(context, run, {});
  }
}

void Executor::Take(OpContext& context, EndedPart&& part) {
  growth_.Ended(part.program);
  Run* const run = runs_.Find(part.program);
  if (run == nullptr) return;
  if (run->stage == Run::Stage::kClearing) {
    const std::optional<Error>& error = part.reply.error;
    run->outcome.partly_written |= !error || error->code == Code::kUnknownOutcome;
    return error ? End(context, *run, part.reply) : Write(context, *run);
  }
  if (run->commit().Finish(context, *run, part.reply)) End(context, *run, part.reply);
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
  run.commit().QueueFollowUp(context, run);
  if (!error) ChunkReader::ContinueSweeps(context, run);
  Release(context, run, false);
  for (Run::Request& request : run.requests) {
    if (run.stage == Run::Stage::kWriting) {
      std::ranges::move(request.output.published, std::back_inserter(context.effects.published));
    }
    if (request.may_wait()) room_.Leave(request.id(), false);
    if (!error && request.reply && request.output.on_done) request.output.on_done();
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
  reply_gate_.Ended(run.id());
  runs_.Erase(run.id());
}

void Executor::Tick(OpContext& context) {
  hot_.ReleaseDue(context);
  for (const SlicedRuns::Paused& paused : sliced_.TakeDue()) {
    Run& run = *runs_.Find(paused.run);
    paused.step == SlicedRuns::Step::kRead ? Proceed(context, run) : Write(context, run);
  }
  for (const LongScripts::Paused& paused : long_scripts_.TakeDue(context.now.monotonic)) {
    Run& run = *runs_.Find(paused.run);
    paused.keys.empty() ? RunPrograms(context, run) : AddKeys(context, run, paused.keys);
  }
  for (const auto& [id, is_late] : reply_gate_.TakeDue(context)) {
    Run& run = *runs_.Find(id);
    run.MoveDeadline(context.now.monotonic + TimeLimit::Patience(node_.options.deadline_default));
    is_late ? End(context, run, {.error = NoRoomForReply()}) : OpenKeys(context, run);
  }
  for (const uint64_t run : program_queues_.TakeLate(context)) {
    End(context, *runs_.Find(run), {.error = WaitedInLineTooLong()});
  }
  for (const std::string& key : locks_.LateKeys(context)) Resume(context, key);
}

bool Executor::AnyPlacedBefore(uint64_t epoch) const {
  const auto is_older = [&](uint64_t run) { return runs_.Find(run)->coordination().epoch < epoch; };
  return queue_.AnyPlacedBefore(epoch) || std::ranges::any_of(runs_.Ids(), is_older);
}

}  // namespace eddy::node

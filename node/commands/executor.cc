#include "node/commands/executor.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/limits.h"
#include "base/words.h"
#include "model/types/command.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "node/commands/large_command.h"
#include "node/empty_key.h"
#include "node/requests/write_router.h"
#include "ring/token.h"
#include "storage/intent.h"
#include "storage/key.h"
#include "storage/record_codec.h"

namespace eddy::node {

namespace {

// A read that names elements of more chunks takes a turn at the leader, who knows their sizes.
constexpr size_t kChunksWithoutBook = 64;
// Emptying more of a collection in one batch would stall every replica for too long.
constexpr size_t kClearedBytesMax = size_t{8} << 20;
// In so many rounds a program's guesses come from memory only.
constexpr uint32_t kRoundsFromMemory = 2;
// A batch gets one more default deadline for each so many records.
constexpr size_t kRecordsPerDeadline = 1024;

Error TooManyQueued() {
  return {Code::kBusy, "nothing done: too many commands wait on this node; slow down"};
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

// Node::LimitReads, for a read of a large collection that needs `bytes`.
bool HandBackIfOversized(OpContext& context, Run::Request* request, size_t bytes) {
  // A few elements may lie in many chunks, and a second turn costs more than they do.
  constexpr size_t kAllowedBytesMin = 1024 * 1024;
  Origin& origin = request->edit.coordination.origin;
  const bool is_limited = request->edit.look && origin.read_bytes_max > 0 && origin.program == 0;
  if (!is_limited || bytes <= std::max<size_t>(origin.read_bytes_max, kAllowedBytesMin)) {
    return false;
  }
  HandBackRead(context, request->edit.coordination, *request->edit.look, bytes);
  origin = {.since = origin.since, .program = kNobodyAsks};
  request->reply = wire::ClientReply();
  return true;
}

// What a script adds beyond its own bytes and those of the records that it has read.
size_t UnexpectedBytes(const Run& run, const std::vector<RecordChange>& changes) {
  if (run.kind != Run::Kind::kProgram) return 0;
  size_t expected = run.requests.front().edit.words.size() + 1024;
  size_t added = 0;
  for (const RecordChange& change : changes) {
    expected += change.base.record.size();
    for (const types::ChunkEdit::Added& each : change.edit.added) added += each.value.size();
  }
  return added - std::min(added, expected);
}

}  // namespace

Executor::Executor(const Services& services, WaitingRoom* room)
    : node_(services),
      room_(*room),
      runs_(services.options.operations_max, static_cast<uint32_t>(services.random.Next()),
            kRunIds),
      reader_(services),
      writer_(services),
      chunks_(services, &reader_) {}

std::string Executor::Guess(std::string_view bucket, std::string_view client_key,
                            storage::Tier tier) const {
  if (!read_local_ || !CheckKey(bucket, client_key)) return {};
  const ring::Token token = ring::TokenOf(bucket, client_key);
  return read_local_(storage::EncodeKey({token.value, bucket, client_key}), tier);
}

// --- Queue and read

void Executor::Queue(OpContext& context, EditQueue::Edit&& edit) {
  if (queue_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return edit.Answer(context, {.error = TooManyQueued()});
  }
  const auto [read, check] = queue_.Add(std::move(edit));
  if (read != nullptr) reader_.Read(context, *read);
  const uint64_t op = check == nullptr ? 0 : reader_.Check(context, *check);
  if (op != 0) queue_.BeganCheck(check->key, op);
}

void Executor::BeginProgram(OpContext& context, Coordination&& coordination, std::string program,
                            std::vector<std::string> keys) {
  EditQueue::Edit edit{.coordination = coordination, .words = std::move(program)};
  const auto refuse = [&](Error error) { edit.Answer(context, {.error = std::move(error)}); };
  if (run_program_ == nullptr) {
    return refuse({Code::kUnsupported, "nothing done: this node runs no transactions or scripts"});
  }
  if (keys.empty()) return refuse({Code::kInvalidArgument, "nothing done: it names no key"});
  if (runs_.full() || queue_.size() + keys.size() > node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    return refuse(TooManyQueued());
  }
  if (coordination.one_order && keys.size() > 1) {
    if (coordination.origin.waits_since) return refuse(WaitsForSeveralVoted());
    return spread_.push_back({.edit = std::move(edit), .keys = std::move(keys)});
  }
  coordination.op = runs_.NextId();
  Run run(Run::Kind::kProgram, std::move(coordination));
  for (const std::string& key : keys) {
    if (Status ok = run.AddKey(key); !ok) return refuse(ok.error());
    if (Status ok = CheckEmptyKey(node_.view, key); !ok) return refuse(ok.error());
  }
  if (run.may_wait() && !EnterRoom(context, run)) return;
  node_.operations.recent().Begin(edit.coordination.origin.request, run.id(), {}, true);
  run.requests.push_back({.edit = std::move(edit), .random = node_.random.Next()});
  OpenKeys(context, runs_.Insert(std::move(run)));
}

bool Executor::AddOrigin(uint64_t run, const Origin& origin) {
  Run* const found = runs_.Find(run);
  if (found == nullptr) return false;
  for (Run::Request& request : found->requests) {
    if (request.edit.coordination.origin.request != origin.request) continue;
    request.edit.more.push_back(origin);
  }
  return true;
}

// The run enters the queues of all its keys at once, so runs meet in the same order everywhere and
// cannot deadlock.
void Executor::OpenKeys(OpContext& context, const Run& run) {
  for (const Run::Key& key : run.keys()) {
    if (key.held) continue;
    const Coordination* const read =
        queue_.Add({.coordination = run.For(key), .words = {}, .program = run.id()}).read;
    if (read != nullptr) reader_.Read(context, *read);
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
  if (opened.unread) return reader_.ReadAlone(context, *queue_.Next(opened.key));
  EditQueue::Turn turn = queue_.Take(opened);
  if (turn.program == 0) return ServeEdits(context, std::move(opened), std::move(turn));
  Run& run = *runs_.Find(turn.program);
  if (HoldUp(context, &opened, run)) return;
  // Whoever waits for the read to end waits for what is made of it.
  node_.fences.Succeed(opened.op, run.id());
  if (run.Opened(std::move(opened))) Proceed(context, run);
}

void Executor::Take(OpContext& context, ChunkPage&& page) {
  Run* const run = runs_.Find(page.program);
  if (run != nullptr && chunks_.Take(context, *run, std::move(page))) Proceed(context, *run);
}

void Executor::ServeEdits(OpContext& context, OpenedKey&& opened, EditQueue::Turn&& turn) {
  if (turn.edits.empty()) return;
  // A key of a linearizable bucket has no chunks.
  if (!opened.error && !opened.round && chunks_.IsLarge(opened.record, turn.edits)) {
    if (!runs_.full()) {
      queue_.Hold(opened.key);
      Run& run = BeginCommands(std::move(turn.edits));
      node_.fences.Succeed(opened.op, run.id());
      run.Opened(std::move(opened));
      return RunCommands(context, run);
    }
    opened.error = TooManyOperations();
  }
  const bool settles = turn.edits.front().intent == EditQueue::Intent::kSettle;
  for (EditQueue::Edit& edit : turn.edits) {
    if (HoldUp(context, opened, &edit)) continue;
    if (opened.error || node_.operations.full()) {
      edit.Answer(context, {.error = NothingWritten(opened.error.value_or(TooManyOperations()))});
    } else {
      writer_.Run(context, std::move(edit), &opened);
    }
  }
  const Coordination* const next = turn.last ? nullptr : queue_.Next(opened.key);
  if (next != nullptr) reader_.Read(context, *next);
  if (settles) Resume(context, opened.key);
}

bool Executor::HoldUp(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit) {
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

bool Executor::HoldUp(OpContext& context, OpenedKey* opened, const Run& run) {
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
    if (const Coordination* const read = queue_.Add(std::move(edit)).read) {
      reader_.Read(context, *read);
    }
  }
}

void Executor::Take(OpContext& context, LargeRequest&& request) {
  Operations& operations = node_.operations;
  Coordination& coordination = request.coordination;
  Origin origin = coordination.origin;
  const bool looks = request.words.empty();
  if (looks && !request.record.empty() && LookByNames(context, request)) return;
  const auto leader = looks ? node_.router.LeaderOf(coordination.placement) : std::nullopt;
  // A replica that has sent it here takes this node for the leader; others ask whoever is quick.
  const bool is_meant = origin.forwarder && coordination.placement.IsReplica(*origin.forwarder);
  if (looks && (!leader || *leader == kSelf || is_meant || operations.full())) {
    return Queue(
        context,
        {.coordination = std::move(coordination), .words = {}, .look = std::move(request.look)});
  }
  const auto key = storage::DecodeKey(coordination.key);
  wire::ClientRequest again{
      .id = origin.request, .bucket = std::string(key->bucket), .key = std::string(key->key)};
  const bool has_client = coordination.quorum.n > 0;
  if (has_client) {
    again.quorum = coordination.asked;
    again.deadline = context.Left(coordination.deadline);
  }
  if (looks) {
    again.action = std::move(request.look);
    const uint64_t op = operations.NextId();
    auto& made =
        operations.Make<ForwardOp>(op, origin, std::move(again), coordination.deadline,
                                   coordination.placement, coordination.quorum.sloppy, *leader);
    return operations.Settle(op, made, made.Begin(context));
  }
  again.action = wire::EditAction{.words = std::move(request.words)};
  // The request comes again as a command, which must not be taken for a retry.
  operations.recent().Forget(origin.request);
  if (!has_client) origin = {.since = context.now.monotonic, .program = kNobodyAsks};
  node_.router.Coordinate(context.now, origin, std::move(again));
}

Run& Executor::BeginCommands(std::vector<EditQueue::Edit>&& edits) {
  Coordination coordination = edits.front().coordination;
  coordination.op = runs_.NextId();
  Run& run = runs_.Insert(Run(Run::Kind::kCommands, std::move(coordination)));
  CHECK(run.AddKey(run.coordination().client_key).has_value());
  run.requests.reserve(edits.size());
  for (EditQueue::Edit& edit : edits) {
    const RequestId id = edit.coordination.origin.request;
    if (!edit.look) node_.operations.recent().Begin(id, run.id(), {}, true);
    run.requests.push_back({.edit = std::move(edit), .random = node_.random.Next()});
  }
  return run;
}

bool Executor::LookByNames(OpContext& context, const LargeRequest& request) {
  if (request.look.words.empty() || runs_.full()) return false;
  const auto words = UnpackWords(request.look.words);
  if (types::MannerOf(*words) != types::Manner::kLooks) return false;
  std::vector<EditQueue::Edit> look(1);
  look.front() = {.coordination = request.coordination, .words = {}, .look = request.look};
  Run& run = BeginCommands(std::move(look));
  Run::Key& key = run.keys().front();
  key.opened.record = request.record;
  chunks_.Open(context, run, &key);
  Run::Request& own = run.requests.front();
  own.reply = RunOnLargeKey(context.now.wall, key, own);
  const types::ChunkedKey::Lacking& lacking = key.large->chunked->lacking();
  if (!own.reply && (!lacking.any() || lacking.chunks.size() > kChunksWithoutBook)) {
    runs_.Erase(run.id());
    return false;
  }
  RunCommands(context, run);
  return true;
}

// --- Run

void Executor::Proceed(OpContext& context, Run& run) {
  if (run.reads.error) return End(context, run, {.error = run.reads.error});
  if (run.stage == Run::Stage::kClearing) return Write(context, run);
  if (chunks_.Fetch(context, run)) return;
  if (run.kind != Run::Kind::kProgram) return RunCommands(context, run);
  if (growth_.Pass(run.id())) RunProgram(context, run);
}

void Executor::ResumeGated(OpContext& context) {
  while (const auto id = growth_.Next()) {
    Run* const found = runs_.Find(*id);
    if (found == nullptr) continue;
    Run& run = *found;
    // A write that begins with little time left would end with an unknown outcome.
    const Coordination& asked = run.coordination();
    if (3 * context.Left(asked.deadline) < context.now.monotonic - asked.origin.since) {
      End(context, run, {.error = TooManyQueued()});
    } else {
      RunProgram(context, run);
    }
  }
}

void Executor::RunProgram(OpContext& context, Run& run) {
  Run::Request& request = run.requests.front();
  const WaitingRoom::Waiter* const waiter =
      run.may_wait() ? room_.Find(run.coordination().origin.request) : nullptr;
  if (waiter != nullptr && waiter->leaves) {
    request.reply = {.waiting = wire::Waiting::kOver};
    return End(context, run, {});
  }
  if (run.error()) return End(context, run, {.error = NothingWritten(*run.error())});
  if (run.IsGuessRight()) return Conclude(context, run);

  const bool linearizable = run.coordination().one_order;
  types::Overlay::Records records;
  for (Run::Key& key : run.keys()) {
    key.guessed.reset();
    if (key.large || (!linearizable && chunks_.IsLarge(key.opened.record))) {
      chunks_.Open(context, run, &key);
      continue;
    }
    auto record = storage::DecodeRecord(key.opened.record);
    if (!record) return End(context, run, {.error = NothingWritten(record.error())});
    records.emplace(key.client_key, *std::move(record));
  }
  const BucketProperties& bucket = node_.buckets.Find(run.coordination().bucket);
  const types::EditTerms terms{.timestamp = context.clock.Tick(context.now.wall),
                               .now = context.now.wall,
                               .ttl = bucket.ttl,
                               .last_writer_wins = bucket.conflict == Conflict::kLastWriter};
  types::Overlay overlay(std::move(records), terms, request.random);
  for (const Run::Key& key : run.keys()) {
    if (key.large) overlay.Add(key.client_key, &*key.large->chunked);
  }
  std::vector<Digest> guesses;
  bool guesses_suffice = true;
  size_t guessed_bytes = 0;
  overlay.GuessWith([&](std::string_view key) {
    // Waiting for the disk stalls the node, so it is only for programs that keep finding keys.
    const auto tier =
        run.rounds() < kRoundsFromMemory ? storage::Tier::kCache : storage::Tier::kDisk;
    const bool has_room =
        guesses.size() < Run::kKeysMax && guessed_bytes < node_.options.chunks.reach_bytes;
    const std::string record = has_room ? Guess(run.coordination().bucket, key, tier) : "";
    guessed_bytes += record.size();
    guesses.push_back(storage::RecordDigest(record));
    guesses_suffice &= !storage::HasChunks(record);
    return storage::DecodeRecord(record).value_or(lattice::Record());
  });
  ProgramOutput output = run_program_({.program = request.edit.words,
                                       .keys = &overlay,
                                       .now = context.now.wall,
                                       .may_wait = waiter != nullptr,
                                       .has_waited = waiter != nullptr && waiter->has_slept});

  const std::vector<std::string> outgrown =
      linearizable ? std::vector<std::string>() : overlay.Outgrown(node_.options.chunks);
  run.outcome = {
      .output = std::move(output), .grows = overlay.grows(), .taken_back = overlay.taken_back()};
  for (auto& [key, edit] : overlay.Changes())
    run.outcome.changes.emplace_back(key, std::move(edit));
  bool lacks_chunks = false;
  for (const Run::Key& key : run.keys()) {
    if (!key.large) continue;
    lacks_chunks |= key.large->chunked->lacking().any();
    run.reads.reached.chunks += key.large->chunked->reached().chunks;
    run.reads.reached.bytes += key.large->chunked->reached().bytes;
  }
  if (auto error = chunks_.WhyTooFar(run.reads.reached)) {
    return End(context, run, {.error = std::move(error)});
  }
  if (!overlay.lacking().empty()) {
    run.outcome.is_guess = guesses_suffice && outgrown.empty() && !lacks_chunks;
    return AddKeys(context, run, overlay.lacking(), guesses);
  }
  for (const std::string& key : outgrown) chunks_.Open(context, run, &run.KeyNamed(key));
  if (!outgrown.empty()) return RunProgram(context, run);
  if (!chunks_.Fetch(context, run)) Conclude(context, run);
}

void Executor::AddKeys(OpContext& context, Run& run, const std::vector<std::string>& keys,
                       const std::vector<Digest>& guesses) {
  const auto fail = [&](Error error) {
    End(context, run, {.error = NothingWritten(std::move(error))});
  };
  if (run.coordination().one_order) {
    if (run.may_wait()) return fail(WaitsForSeveralVoted());
    Release(context, run, true);
    node_.operations.recent().Forget(run.coordination().origin.request);
    spread_.push_back({run.id(), std::move(run.requests.front().edit), {run.keys()[0].client_key}});
    std::ranges::copy(keys, std::back_inserter(spread_.back().keys));
    return runs_.Erase(run.id());
  }
  bool are_free = true;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (Status ok = run.AddKey(keys[i]); !ok) return fail(ok.error());
    if (Status ok = CheckEmptyKey(node_.view, keys[i]); !ok) return fail(ok.error());
    run.keys().back().guessed = guesses[i];
    are_free &= queue_.IsFree(run.keys().back().key);
  }
  if (!run.BeginRound()) {
    return fail({Code::kBusy, "it needs other keys each time that it is run; try again"});
  }
  if (queue_.size() + run.keys().size() > node_.options.operations_max) {
    return fail(TooManyOperations());
  }
  // Waiting for a key while holding others could deadlock.
  if (!are_free) Release(context, run, true);
  OpenKeys(context, run);
}

void Executor::Conclude(OpContext& context, Run& run) {
  ProgramOutput& output = run.outcome.output;
  if (output.waits_as) return Sleep(context, run);
  run.requests.front().reply = {.result = std::move(output.reply)};
  if (output.reserves_for > Duration{}) {
    // Nothing rests on what it has seen, so it needs no vote.
    room_.LeaveToTake(run.coordination().origin.request,
                      context.now.monotonic + output.reserves_for);
    return End(context, run, {});
  }
  if (run.coordination().one_order && run.outcome.changes.empty()) {
    // What it has read may be a change that came to nothing, or not the last one. A vote tells.
    run.outcome.changes.emplace_back(run.keys().front().client_key, types::ChunkEdit());
  }
  Write(context, run);
}

void Executor::RunCommands(OpContext& context, Run& run) {
  Run::Key& key = run.keys().front();
  if (!key.large) chunks_.Open(context, run, &key);
  types::ChunkedKey& chunked = *key.large->chunked;
  for (Run::Request& request : run.requests) {
    if (!request.reply) {
      const size_t reached = chunked.reached().bytes;
      request.reply = RunOnLargeKey(context.now.wall, key, request);
      const bool lacks = !request.reply;
      const size_t bytes = lacks ? chunked.reached().bytes - reached : request.reply->result.size();
      // The run ends then, so that the chunks which that read lacks are not fetched.
      if (HandBackIfOversized(context, &request, bytes) && lacks) break;
    }
    if (request.reply) {
      run.outcome.grows |= !request.edit.look && request.edit.grows;
      continue;
    }
    if (!chunked.lacking().any()) {
      // A read by names that cannot be served after all takes its turn.
      context.inbox.large.push_back(
          {.coordination = request.edit.coordination, .look = *request.edit.look});
      return runs_.Erase(run.id());
    }
    // The run is full. The rest waits for the next one, unless it is too much by itself.
    const bool is_first = &request == &run.requests.front();
    if (!is_first && chunked.reached().bytes > node_.options.chunks.reach_bytes) break;
    if (auto error = chunks_.WhyTooFar(chunked.reached()); error && is_first) {
      request.reply = wire::ClientReply{.error = *std::move(error)};
      break;
    }
    for (const Run::Request& later : run.requests) {
      if (later.reply || later.edit.words.empty()) continue;
      chunked.Foresee(*UnpackWords(later.edit.words));
    }
    chunks_.Fetch(context, run);
    return;
  }
  Write(context, run);
}

bool Executor::EnterRoom(OpContext& context, const Run& run) {
  const Origin& origin = run.coordination().origin;
  if (room_.Find(origin.request) != nullptr) {
    if (room_.Return(origin, run.id())) return true;
    // Its node has not heard that it waits here.
    Answer(context, origin, {.waiting = wire::Waiting::kBegun});
    return false;
  }
  if (room_.closed() || room_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    AnswerError(
        context, origin,
        {Code::kBusy, "nothing done: the key leader has as many blocked clients as it takes"}, 0,
        0);
    return false;
  }
  WaitingRoom::Waiter waiter{.origin = origin, .run = run.id()};
  for (const Run::Key& key : run.keys()) waiter.keys.push_back(key.key);
  room_.Enter(std::move(waiter));
  return true;
}

void Executor::Sleep(OpContext& context, Run& run) {
  ProgramOutput output = std::move(run.outcome.output);
  const RequestId name = run.coordination().origin.request;
  EditQueue::Edit& edit = run.requests.front().edit;
  std::vector<std::string> keys;
  std::vector<std::string_view> again = {kProgramCommand, *output.waits_as};
  for (const Run::Key& key : run.keys()) {
    keys.push_back(key.key);
    again.push_back(key.client_key);
  }
  // The reply carries the request to ask next time, if that is another one.
  edit.Answer(context, {.result = *output.waits_as == edit.words ? "" : PackWords(again),
                        .waiting = wire::Waiting::kBegun});
  Release(context, run, true);
  runs_.Erase(run.id());
  node_.operations.recent().Forget(name);
  room_.Sleep(name, std::move(keys), std::move(output.rivals));
}

// --- Write, release and answer

void Executor::Write(OpContext& context, Run& run) {
  run.stage = Run::Stage::kClearing;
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
  for (auto& [name, edit] : run.outcome.changes) {
    Run::Key& key = run.KeyNamed(name);
    changes.push_back({key.key, std::move(edit), std::move(key.opened)});
  }
  const bool has_large =
      std::ranges::any_of(run.keys(), [](const Run::Key& key) { return key.large != nullptr; });
  chunks_.AppendChanges(run, &changes);
  if (changes.empty()) {
    if (run.kind == Run::Kind::kProgram) Release(context, run, true);
    return End(context, run, {});
  }
  Store(context, run, std::move(changes));
  // A read need not wait for what this node notes in the key's own record.
  if (run.OnlyLooks()) return End(context, run, {});
  if (run.may_wait()) room_.Leave(run.coordination().origin.request, true);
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
  node_.fences.Succeed(run.id(), node_.operations.NextId());
  writer_.Store(context, std::move(write), std::move(changes), run.outcome.grows);
}

void Executor::Take(OpContext& context, EndedPart&& part) {
  growth_.Ended(part.program);
  Run* const run = runs_.Find(part.program);
  if (run == nullptr) return;
  const std::optional<Error>& error = part.reply.error;
  // A write that is stored here and not acknowledged in time is as the index has it. To count a
  // large key again for that would cost the most when the nodes are slow already.
  const bool is_stored = !error || error->code == Code::kUnknownOutcome;
  if (run->stage == Run::Stage::kClearing) {
    run->outcome.partly_written |= is_stored;
    return error ? End(context, *run, part.reply) : Write(context, *run);
  }
  for (const Run::Key& key : run->keys()) {
    room_.Change(key.key);
    if (!is_stored) chunks_.Doubt(key.key);
  }
  if (!is_stored) run->outcome.output.published.clear();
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

void Executor::PutBack(OpContext& context, Run& run) {
  std::vector<EditQueue::Edit> edits;
  for (Run::Request& request : run.requests) {
    if (request.reply) continue;
    const Coordination& coordination = request.edit.coordination;
    // Its client has gone on without it, and a late write would pass for the latest.
    if (coordination.deadline <= context.now.monotonic) {
      request.reply = wire::ClientReply{
          .error = Error{Code::kTimeout,
                         "nothing done: the commands before it on this large collection took "
                         "until its deadline; send fewer at a time"}};
      continue;
    }
    if (!request.edit.look) node_.operations.recent().Forget(coordination.origin.request);
    edits.push_back(std::move(request.edit));
  }
  std::erase_if(run.requests, [](const Run::Request& request) { return !request.reply; });
  if (!edits.empty()) queue_.PutBack(run.keys().front().key, std::move(edits));
}

void Executor::End(OpContext& context, Run& run, const wire::ClientReply& written) {
  std::optional<Error> error = written.error;
  if (error && run.outcome.partly_written) {
    error = {Code::kUnknownOutcome, "a part of the key's elements may be removed: " + error->text};
    for (const Run::Key& key : run.keys()) chunks_.Doubt(key.key);
  }
  if (run.stage != Run::Stage::kReading) PutBack(context, run);
  if (run.stage == Run::Stage::kWriting) {
    std::ranges::move(run.outcome.output.published, std::back_inserter(context.effects.published));
  }
  Release(context, run, false);
  if (run.may_wait()) room_.Leave(run.coordination().origin.request, false);
  for (Run::Request& request : run.requests) {
    EditQueue::Edit& edit = request.edit;
    wire::ClientReply reply = std::move(request.reply).value_or(wire::ClientReply());
    // A command that was refused has no part in what the others have come to.
    if (!reply.error) {
      if (error) reply = {.error = error};
      const bool has_written = error || written.needed > 0;
      reply.needed = has_written ? written.needed : edit.coordination.quorum.r;
      reply.answered = has_written ? written.answered : edit.coordination.quorum.r;
      reply.primaries = written.primaries;
    }
    node_.operations.recent().End(edit.coordination.origin.request, run.id(), reply);
    edit.Answer(context, std::move(reply));
  }
  runs_.Erase(run.id());
}

void Executor::Tick(OpContext& context) {
  std::vector<std::string> late;
  for (const auto& [key, edits] : queue_.aside()) {
    const auto is_over = [&](const EditQueue::Edit& edit) {
      return context.now.monotonic >= edit.coordination.deadline;
    };
    if (std::ranges::any_of(edits, is_over)) late.push_back(key);
  }
  for (const std::string& key : late) Resume(context, key);
}

void Executor::SendReads(const Peers& peers, Effects* effects) {
  reader_.Send(peers, effects);
  queue_.NoteSent();
}

size_t Executor::CountScripts() {
  return static_cast<size_t>(std::ranges::count_if(runs_.Ids(), [&](uint64_t id) {
    const Run& run = *runs_.Find(id);
    return run.kind == Run::Kind::kProgram && !run.may_wait();
  }));
}

}  // namespace eddy::node

// Programs on several keys (node/program.h): their way from the first key that is asked for to the
// last that is written.
#include <algorithm>
#include <map>
#include <utility>

#include "base/words.h"
#include "model/types/command.h"
#include "model/types/overlay.h"
#include "node/core.h"
#include "storage/record_codec.h"

namespace eddy::node {

namespace {

// Each key of a linearizable bucket has an order of its own, and another node may take over one of
// two at any time.
Error SeveralVoted() {
  return {
      Code::kUnsupported,
      "in a linearizable bucket a command waits for one key; give each key a client of its own, "
      "or use one key"};
}

}  // namespace

void Node::Core::CoordinateProgram(OpContext& context, Coordination&& coordination,
                                   std::span<const std::string_view> words) {
  const Origin origin = coordination.origin;
  const auto refuse = [&](Error error) { AnswerError(context, origin, std::move(error), 0, 0); };
  if (run_program == nullptr) {
    return refuse({Code::kUnsupported, "nothing done: this node runs no transactions or scripts"});
  }
  if (words.size() < 3) return refuse({Code::kInvalidArgument, "nothing done: it names no key"});
  if (edits_.size() + words.size() - 2 > options_.operations_max) {
    counters.Add(Count::kRefusedBusy);
    return refuse({Code::kBusy, "nothing done: too many commands wait on this node; slow down"});
  }
  if (coordination.one_order && words.size() > 3) {
    if (coordination.origin.waits_since) return refuse(SeveralVoted());
    std::vector<Origin> origins = {coordination.origin};
    return CoordinateTransaction(context, std::move(coordination), std::move(origins),
                                 std::string(words[1]), {words.begin() + 2, words.end()}, false);
  }
  const uint64_t id = coordination.op = operations_.NextId();
  ProgramOp program(std::move(coordination), std::string(words[1]));
  program.set_random(random_.Next());
  for (const std::string_view key : words.subspan(2)) {
    if (Status ok = program.AddKey(key); !ok) return refuse(ok.error());
  }
  if (origin.waits_since && !EnterRoom(context, program)) return;
  Make<ProgramOp>(std::move(program));
  recent_.Begin(origin.request, id, {}, true);
  OpenKeys(context, id);
}

void Node::Core::OpenKeys(OpContext& context, uint64_t id) {
  std::vector<Coordination> reads;
  const ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  for (const ProgramOp::Key& key : program.keys()) {
    const Coordination* const read =
        edits_.Add({.coordination = program.For(key), .words = {}, .program = id}).read;
    if (read != nullptr) reads.push_back(*read);
  }
  for (const Coordination& read : reads) ReadForEdits(context, read);
}

void Node::Core::LetGo(OpContext& context, uint64_t id) {
  std::vector<Coordination> reads;
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  ReturnBooks(context, program);
  for (const ProgramOp::Key& key : program.keys()) {
    if (!key.held) continue;
    if (const Coordination* next = edits_.Release(key.key)) reads.push_back(*next);
  }
  program.LetGo();
  for (const Coordination& read : reads) ReadForEdits(context, read);
}

void Node::Core::RunProgram(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  const auto fail = [&](Error error) {
    error.text = "nothing written: " + error.text;
    EndProgram(context, id, {.error = std::move(error)});
  };
  const Origin& origin = program.coordination().origin;
  const WaitingRoom::Waiter* const waiter =
      origin.waits_since ? room_.Find(origin.request) : nullptr;
  if (waiter != nullptr && waiter->leaves) {
    return EndProgram(context, id, {.waiting = wire::Waiting::kOver});
  }
  if (program.error()) return fail(*program.error());
  types::Overlay::Records records;
  const bool one_order = program.coordination().one_order;
  for (ProgramOp::Key& key : program.keys()) {
    if (key.large || (!one_order && IsLarge(key.opened.record, {}))) {
      OpenLarge(context, program, &key);
      continue;
    }
    auto record = storage::DecodeRecord(key.opened.record);
    if (!record) return fail(record.error());
    records.emplace(key.client_key, *std::move(record));
  }
  const types::EditTerms terms{.timestamp = clock_.Tick(context.now.wall),
                               .now = context.now.wall,
                               .ttl = buckets.Find(program.coordination().bucket).ttl};
  types::Overlay overlay(std::move(records), terms, program.random());
  for (const ProgramOp::Key& key : program.keys()) {
    if (key.large) overlay.Add(key.client_key, &*key.large->chunked);
  }
  ProgramOutput output = run_program({.program = program.program(),
                                      .keys = &overlay,
                                      .now = context.now.wall,
                                      .may_wait = waiter != nullptr,
                                      .has_waited = waiter != nullptr && waiter->told});
  if (!overlay.lacking().empty() && one_order) {
    if (waiter != nullptr) return fail(SeveralVoted());
    return MakeTransaction(context, id, overlay.lacking());
  }
  if (!overlay.lacking().empty()) {
    for (const std::string& key : overlay.lacking()) {
      if (Status ok = program.AddKey(key); !ok) return fail(ok.error());
    }
    if (!program.BeginRound()) {
      return fail({Code::kBusy, "it needs other keys each time that it is run; try again"});
    }
    LetGo(context, id);
    return OpenKeys(context, id);
  }
  // Some keys have become too large for one record.
  const std::vector<std::string> outgrown =
      one_order ? std::vector<std::string>() : overlay.Outgrown(options_.chunks);
  for (const std::string& key : outgrown) OpenLarge(context, program, program.Find(key));
  if (!outgrown.empty()) return RunProgram(context, id);
  if (auto error = WhyTooFar(program.NoteReached(), options_.chunks)) {
    return EndProgram(context, id, {.error = std::move(error)});
  }
  if (FetchChunks(context, id)) return;
  if (output.waits_as) return SleepProgram(context, id, std::move(output));
  if (output.reserves_for > Duration{}) {
    // Nothing rests on what it has seen, so it needs no vote.
    room_.LeaveToTake(origin.request, context.now.monotonic + output.reserves_for);
    return EndProgram(context, id, {.result = std::move(output.reply)});
  }
  program.outcome() = {overlay.edits(), std::move(output), overlay.taken_back()};
  if (!ClearChunks(context, id)) WriteProgram(context, id);
}

void Node::Core::WriteProgram(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  const std::vector<types::Overlay::Edit> edits = std::move(program.outcome().edits);
  ProgramOutput output = std::move(program.outcome().output);
  std::map<std::string_view, std::vector<const types::Overlay::Edit*>> by_key;
  for (const types::Overlay::Edit& edit : edits) by_key[edit.key].push_back(&edit);
  std::vector<Part> parts;
  uint64_t dots = 0;
  for (const ProgramOp::Key& key : program.keys()) {
    const auto changed = by_key.find(key.client_key);
    if (changed == by_key.end()) continue;
    parts.push_back(
        {.edit = {.coordination = program.For(key), .words = types::PackEdits(changed->second)},
         .opened = key.opened});
  }
  if (parts.empty() && program.coordination().one_order) {
    // What it has read may be a change that came to nothing, or not the last one: a vote tells.
    const ProgramOp::Key& key = program.keys().front();
    parts.push_back(
        {.edit = {.coordination = program.For(key), .words = PackWords({&types::kSeveral, 1})},
         .opened = key.opened});
  }
  AddLargeParts(context, program, &parts);
  for (Part& part : parts) {
    part.edit.dots = types::DotsFor(*UnpackWords(part.edit.words));
    dots += part.edit.dots;
  }
  const auto refuse = [&](const char* why) {
    EndProgram(context, id, {.error = Error{Code::kBusy, why}});
  };
  if (!lease.Holds(dots)) {
    return refuse("nothing written: this node is leasing counters; try again");
  }
  if (operations_.size() + parts.size() > options_.operations_max) {
    counters.Add(Count::kRefusedBusy);
    return refuse("nothing written: too many operations are in flight on this node; slow down");
  }
  for (wire::Publication& publication : output.published) {
    context.effects.published.push_back(std::move(publication));
  }
  bool has_large = false;
  for (ProgramOp::Key& key : program.keys()) {
    if (!key.large) continue;
    key.large->written = true;
    has_large = true;
  }
  // Who only looks need not wait for what this node notes of the key.
  const bool waits = !parts.empty() && program.Changes();
  if (waits) program.Began(parts.size(), std::move(output.reply));
  if (waits && program.coordination().origin.waits_since) {
    room_.Leave(program.coordination().origin.request, true);
  }
  for (Part& part : parts) {
    part.edit.coordination.op = operations_.NextId();
    const std::string chunk(storage::ChunkIn(part.edit.coordination.key));
    const auto terms = BeginEdit(context, std::move(part.edit), &part.opened);
    if (terms && part.large != nullptr) part.large->Minted(chunk, *terms);
  }
  if (!waits) return EndProgram(context, id, {.result = std::move(output.reply)});
  // The store joins what it has to what an edit builds on. Of a large key the next command sees
  // only what was read, which may be without this until it is acknowledged.
  if (!has_large) LetGo(context, id);
}

void Node::Core::EndPart(OpContext& context, EndedPart&& part) {
  if (part.program == 0) return EndBlocked(context, std::move(part.reply));
  if (AnsweredAsk(context, &part)) return;
  Operation* const operation = operations_.Find(part.program);
  if (operation == nullptr) return;
  ProgramOp& program = std::get<ProgramOp>(*operation);
  // What is stored here and not acknowledged in time is as it was booked: to count a large key anew
  // for it would cost the most when the nodes are slow already.
  if (part.reply.error && part.reply.error->code != Code::kUnknownOutcome) {
    for (const ProgramOp::Key& key : program.keys()) books_.Doubt(key.key);
  }
  if (LargeWork& work = program.large(); work.clears) {
    if (part.reply.error) work.error = part.reply.error;
    if (--work.awaited == 0) GoOnLarge(context, part.program);
    return;
  }
  wire::ClientReply reply;
  if (program.Ended(part.reply, &reply)) EndProgram(context, part.program, std::move(reply));
}

void Node::Core::EndProgram(OpContext& context, uint64_t id, wire::ClientReply&& reply) {
  PutBackCommands(context, std::get<ProgramOp>(*operations_.Find(id)));
  LetGo(context, id);
  if (!std::get<ProgramOp>(*operations_.Find(id)).commands().empty()) {
    return EndCommands(context, id, std::move(reply));
  }
  const std::vector<Origin> origins = std::get<ProgramOp>(*operations_.Find(id)).origins();
  operations_.Erase(id);
  AnswerProgram(context, id, origins, std::move(reply));
}

void Node::Core::AnswerProgram(OpContext& context, uint64_t id, const std::vector<Origin>& origins,
                               wire::ClientReply&& reply) {
  const RequestId request = origins.front().request;
  if (origins.front().waits_since) room_.Leave(request, false);
  if (RecentWrite* recent = recent_.Find(request); recent != nullptr && recent->op == id) {
    if (!reply.error && reply.waiting == wire::Waiting::kNo) {
      *recent = {.state = RecentWrite::State::kDone,
                 .op = id,
                 .needed = reply.needed,
                 .answered = reply.answered,
                 .primaries = reply.primaries,
                 .context = reply.result,
                 .is_edit = true};
    } else if (reply.error && reply.error->code == Code::kUnknownOutcome) {
      recent->state = RecentWrite::State::kUnknown;
    } else {
      recent_.Forget(request);
    }
  }
  for (const Origin& origin : origins) {
    if (reply.error) {
      AnswerError(context, origin, *reply.error, reply.needed, reply.answered);
    } else {
      Answer(context, origin, wire::ClientReply(reply));
    }
  }
}

}  // namespace eddy::node

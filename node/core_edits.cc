// Commands that depend on what a key holds (docs/internals/decisions/key-leader.md): where they
// run, and on what.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/text.h"
#include "base/words.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/key_steps.h"
#include "model/types/number.h"
#include "node/core.h"
#include "storage/intent.h"
#include "storage/key.h"
#include "wire/expiry.h"

namespace eddy::node {

namespace {

// Changes nothing, in a new round: no vote in an older one can end what some owner has promised.
constexpr std::string_view kNewRound = "EDDY.ROUND";

// Whether a turn is one edit that ends the hold of a transaction on its key.
bool LetsGo(const std::vector<EditQueue::Edit>& edits) {
  if (edits.size() != 1 || !edits.front().alone) return false;
  const auto words = UnpackWords(edits.front().words);
  return words && storage::SettleIn(*words);
}

Error UnsettledTooLong(const Unsettled& read) {
  return {Code::kTimeout, read.holder.empty()
                              ? "the deadline passed before a majority of the replicas agreed on "
                                "the key's value; try again, or run 'eddyctl status'"
                              : "the deadline passed while a transaction held the key; try again"};
}

}  // namespace

std::optional<PeerIndex> Node::Core::FirstOwner(const Placement& placement) const {
  for (size_t place = 0; place < placement.readers; ++place) {
    const PeerIndex owner = placement.replicas[place];
    // Not who is only slow: nodes do not agree on that, and two of them would act at once.
    if (peers.Reachable(owner)) return owner;
  }
  return std::nullopt;
}

void Node::Core::CoordinateEdit(OpContext& context, Coordination&& coordination,
                                wire::EditAction&& action) {
  const auto words = UnpackWords(action.words);
  const bool of_several =
      words && (words->front() == types::kStepsCommand || words->front() == kProgramCommand);
  if (coordination.repeats_since && (of_several || !coordination.one_order)) {
    return AnswerError(context, coordination.origin,
                       {Code::kUnknownOutcome,
                        "another node may have run the command; read the key before you repeat it"},
                       0, 0);
  }
  if (of_several && !coordination.origin.waits_since) ++transactions_begun_;
  if (words && words->front() == types::kStepsCommand) {
    return CoordinateSteps(context, std::move(coordination), std::move(action.words));
  }
  if (words && words->front() == kProgramCommand) {
    return CoordinateProgram(context, std::move(coordination), *words);
  }
  if (words && words->front() == kNewRound && coordination.one_order) {
    if (edits_.size() < options_.operations_max) {
      uint64_t& promised = contested_[coordination.key];
      const auto said = static_cast<uint64_t>(types::ParseInteger(words->back()).value_or(0));
      promised = std::max(promised, said);
    }
    action.words = PackWords(std::vector<std::string_view>{types::kSeveral});
    return Queue(context, {std::move(coordination), std::move(action.words)});
  }
  if (words && coordination.one_order && (storage::HoldIn(*words) || storage::SettleIn(*words))) {
    return Queue(
        context,
        {.coordination = std::move(coordination), .words = std::move(action.words), .alone = true});
  }
  if (words && words->front() == kRestoredCommand) {
    books_.Doubt(coordination.key);
    return Answer(context, coordination.origin, {});
  }
  const bool tends = words && words->front() == types::kTend;
  const bool is_own = words && words->front() == types::kChunkEdit;
  const types::Manner manner = tends              ? types::Manner::kShrinks
                               : words && !is_own ? types::MannerOf(*words)
                                                  : types::Manner::kUnknown;
  if (manner == types::Manner::kUnknown || manner == types::Manner::kLooks) {
    return AnswerError(
        context, coordination.origin,
        {Code::kUnsupported, "nothing done: this node does not know the command; upgrade it"}, 0,
        0);
  }
  const bool locks = coordination.one_order && WordIs(words->front(), types::kLock);
  coordination.new_round = locks;
  const uint64_t dots = types::DotsFor(*words);
  Queue(context, {.coordination = std::move(coordination),
                  .words = std::move(action.words),
                  .alone = locks,
                  .dots = dots});
}

void Node::Core::Queue(OpContext& context, EditQueue::Edit&& edit) {
  if (edits_.size() >= options_.operations_max) {
    counters.Add(Count::kRefusedBusy);
    return AnswerError(
        context, edit.coordination.origin,
        {Code::kBusy, "nothing done: too many commands wait on this node; slow down"}, 0, 0);
  }
  const auto [read, check] = edits_.Add(std::move(edit));
  if (read != nullptr) ReadForEdits(context, *read);
  if (check != nullptr) CheckForEdits(context, *check);
}

void Node::Core::CoordinateVoted(OpContext& context, Coordination&& coordination,
                                 wire::ClientRequest&& request) {
  const auto refuse = [&](Error error) {
    AnswerError(context, coordination.origin, std::move(error), 0, 0);
  };
  std::string_view seen;
  std::string words;
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    if (put->value.size() > options_.value_bytes_max) return refuse(ValueTooLarge(*put));
    seen = put->context;
    // EDDY.LOAD, since no option of SET says "for ever" where the bucket's values expire.
    const bool for_ever = put->expires_at == wire::kForEver;
    const std::string expires =
        std::to_string(for_ever ? -1 : put->expires_at.time_since_epoch().count());
    const bool as_the_bucket = put->expires_at == lattice::Sibling::kNever;
    words =
        as_the_bucket
            ? PackWords(std::vector<std::string_view>{"SET", put->value})
            : PackWords(std::vector<std::string_view>{"EDDY.LOAD", "string", expires, put->value});
  } else if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    if (const auto error = CannotRestore(restore->record)) return refuse(*error);
    words = PackWords(std::vector<std::string_view>{storage::kJoinCommand, restore->record});
  } else {
    seen = std::get<wire::DeleteAction>(request.action).context;
    words = PackWords(std::vector<std::string_view>{"DEL"});
  }
  EditQueue::Edit edit{.coordination = {}, .words = std::move(words)};
  if (!seen.empty()) {
    auto decoded = DecodeSeen(coordination, seen);
    if (!decoded) return refuse(decoded.error());
    edit.seen = std::move(*decoded);
  }
  coordination.shows_context = true;
  edit.coordination = std::move(coordination);
  Queue(context, std::move(edit));
}

void Node::Core::Level(OpContext& context, std::string_view key, uint64_t promised) {
  const auto named = storage::DecodeKey(key);
  if (!named || !buckets.Find(named->bucket).one_order()) return;
  if (2 * operations_.size() > options_.operations_max) return;
  const std::string greater_than = std::to_string(promised);
  const std::vector<std::string_view> nothing = {kNewRound, greater_than};
  wire::ClientRequest request;
  request.bucket = named->bucket;
  request.key = named->key;
  request.action = wire::EditAction{.words = PackWords(nothing)};
  Coordinate(context.now, {.since = context.now.monotonic, .program = kNobodyAsks},
             std::move(request));
}

void Node::Core::LevelDue(OpContext& context) {
  // Each change that is refused finds a difference anew, and a change is the answer to each.
  constexpr Duration kPause = std::chrono::milliseconds(100);
  std::vector<Unsettled> reads = std::exchange(unsettled_, {});
  for (const Unsettled& read : reads) {
    if (read.holder.empty()) {
      Differs(read.key, read.promised);
    } else {
      Meet(context, read.key, read.holder);
    }
  }
  std::erase_if(differing_, [&](const auto& pair) {
    return !pair.second.due && context.now.monotonic >= pair.second.at;
  });
  for (auto& [key, difference] : differing_) {
    if (!difference.due || context.now.monotonic < difference.at) continue;
    difference.due = false;
    difference.at = context.now.monotonic + kPause;
    Level(context, key, difference.promised);
  }
  for (Unsettled& read : reads) {
    if (context.now.monotonic >= read.deadline) {
      AnswerError(context, read.origin, UnsettledTooLong(read), 0, 0);
    } else if (context.now.monotonic < read.again_at) {
      unsettled_.push_back(std::move(read));
    } else {
      read.request.deadline = context.Left(read.deadline);
      Coordinate(context.now, read.origin, std::move(read.request));
    }
  }
}

void Node::Core::BeginOpened(OpContext& context) {
  for (const OpenedKey& opened : opened_) {
    if (opened.program == 0) edits_.Expect(opened.key);
  }
  while (HasEnded()) {
    for (EndedPart& part : std::exchange(parts_, {})) EndPart(context, std::move(part));
    for (LargeRequest& large : std::exchange(large_, {})) TakeLarge(context, std::move(large));
    for (ChunkPage& page : std::exchange(pages_, {})) TakePage(context, std::move(page));
    if (room_.HasChanged()) WakeWaiting(context);
    if (opened_.empty()) continue;
    OpenedKey opened = std::move(opened_.back());
    opened_.pop_back();
    if (opened.program != 0) {
      TakeChunk(context, std::move(opened));
      continue;
    }
    if (opened.is_check) {
      const std::vector<EditQueue::Edit>* const edits = edits_.Checked(&opened);
      if (edits == nullptr) continue;
      // Commands on a large key see only the record that they are given, and this one is behind.
      opened.unread = opened.unread || IsLarge(opened.record, *edits);
    }
    if (opened.unread) {
      ReadAlone(context, *edits_.Next(opened.key), 0);
      continue;
    }
    EditQueue::Turn turn = edits_.Take(opened);
    if (turn.program != 0) {
      if (HoldUpProgram(context, &opened, turn.program)) continue;
      // Whoever waits for the read to end waits for what is made of it.
      fences_.Succeed(opened.op, turn.program);
      ProgramOp& program = std::get<ProgramOp>(*operations_.Find(turn.program));
      if (program.Opened(std::move(opened))) RunProgram(context, turn.program);
      continue;
    }
    // Where keys have one order, each lies in one record.
    if (!opened.error && !opened.round && !operations_.full() && !turn.edits.empty() &&
        IsLarge(opened.record, turn.edits)) {
      BeginCommands(context, std::move(opened), std::move(turn.edits));
      continue;
    }
    const bool lets_go = LetsGo(turn.edits);
    for (EditQueue::Edit& edit : turn.edits) {
      if (HoldUp(context, opened, &edit)) continue;
      std::optional<Error> error = opened.error;
      if (!error && operations_.full()) error = TooManyOperations();
      if (error) {
        error->text = "nothing written: " + error->text;
        edit.more.push_back(edit.coordination.origin);
        for (const Origin& origin : edit.more) AnswerError(context, origin, *error, 0, 0);
        continue;
      }
      const uint64_t op = edit.coordination.op = operations_.NextId();
      fences_.Succeed(opened.op, op);
      BeginEdit(context, std::move(edit), &opened);
    }
    const Coordination* const next = turn.last ? nullptr : edits_.Next(opened.key);
    if (next != nullptr) ReadForEdits(context, *next);
    if (lets_go) LetOn(context, opened.key);
  }
}

std::optional<storage::EditVerb::Request> Node::Core::RequestOf(
    Now now, const Coordination& coordination) const {
  const Origin& origin = coordination.origin;
  if (origin.request.IsNone()) return std::nullopt;
  const Duration ago = now.monotonic - coordination.repeats_since.value_or(origin.since);
  // A client that has heard nothing for so long may have sent it to another node as well.
  const bool repeated = coordination.repeats_since || ago >= wire::kRepeatedAfter;
  return storage::EditVerb::Request{
      .id = origin.request,
      .sent_at = now.wall - std::chrono::ceil<WallTime::duration>(ago),
      .done_below = coordination.done_below,
      .repeated = repeated,
      .shows_key = coordination.shows_context,
      .begins_list = view_.all_read_outcomes};
}

std::optional<types::EditTerms> Node::Core::BeginEdit(OpContext& context, EditQueue::Edit&& edit,
                                                      OpenedKey* opened) {
  const uint64_t dots = edit.dots > 0 ? edit.dots : storage::DotsForEdit(*UnpackWords(edit.words));
  const auto first = lease.Mint(dots);
  if (!first) {
    edit.more.push_back(edit.coordination.origin);
    for (const Origin& origin : edit.more) {
      AnswerError(context, origin,
                  {Code::kBusy, "nothing written: this node is leasing counters; try again"}, 0, 0);
    }
    return std::nullopt;
  }
  const BucketProperties& bucket = buckets.Find(edit.coordination.bucket);
  const types::EditTerms terms{.author = {lease.actor(), lease.history()},
                               .first_counter = *first,
                               .dots = dots,
                               .timestamp = clock_.Tick(context.now.wall),
                               .now = context.now.wall,
                               .ttl = bucket.ttl,
                               .random = random_.Next(),
                               .last_writer_wins = bucket.conflict == Conflict::kLastWriter};
  storage::EditVerb verb{.words = std::move(edit.words),
                         .terms = terms,
                         .patch_bytes_min = options_.patch_bytes_min,
                         .round = opened->round,
                         .remembered_since = opened->remembered_since,
                         .seen = std::move(edit.seen)};
  if (std::string news = opened->TakeNews(); !news.empty()) verb.others.push_back(std::move(news));
  if (edit.coordination.one_order) verb.request = RequestOf(context.now, edit.coordination);
  recent_.Begin(edit.coordination.origin.request, edit.coordination.op,
                {lease.actor(), *first + dots - 1}, true);
  auto& made = Make<PutOp>(std::move(edit.coordination));
  for (const Origin& origin : edit.more) made.AddOrigin(origin);
  Settle(made.id(), made, made.BeginEdit(context, std::move(verb)));
  return terms;
}

}  // namespace eddy::node

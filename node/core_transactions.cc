// Transactions on keys that may lie anywhere (node/requests/transaction_op.h), and what becomes of
// keys that one of them holds.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include <fmt/core.h>

#include "base/words.h"
#include "model/types/command.h"
#include "model/types/key_steps.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "node/core.h"
#include "ring/token.h"
#include "storage/intent.h"
#include "storage/key.h"
#include "storage/record_codec.h"

namespace eddy::node {

namespace {

// So long a key is held before another owner than its first one looks after it: most are let go by
// then, and the others are met by whoever needs them.
constexpr Duration kRestsFor = std::chrono::seconds(2);
constexpr size_t kRestingMax = 64 * 1024;

// The part of a key that says in which slot it lies, if it can say so of another key, too.
std::string_view TagOf(std::string_view bucket, std::string_view key) {
  constexpr size_t kTagBytesMax = 128;
  if (bucket.starts_with(ring::kTogetherPrefix)) return bucket;
  const size_t begin = key.find('{');
  const size_t end = begin == std::string_view::npos ? begin : key.find('}', begin);
  if (end != std::string_view::npos && end > begin + 1)
    key = key.substr(begin + 1, end - begin - 1);
  const bool can = key.size() <= kTagBytesMax && key.find('}') == std::string_view::npos;
  return can ? key : std::string_view();
}

// Whether some step does.
bool Writes(std::string_view steps) {
  const auto all = types::UnpackSteps(steps);
  return all && std::ranges::any_of(*all, [](const types::KeyStep& step) {
           return types::MannerOf(step.words.front()) != types::Manner::kLooks;
         });
}

Error HeldTooLong() {
  return {Code::kTimeout,
          "nothing written: a transaction holds the key, and too few replicas of its record are "
          "reachable to learn its outcome; try again"};
}

}  // namespace

// --- The coordinator

void Node::Core::CoordinateTransaction(OpContext& context, Coordination&& coordination,
                                       std::vector<Origin> origins, std::string program,
                                       const std::vector<std::string>& keys, bool across_buckets) {
  const uint64_t id = coordination.op = operations_.NextId();
  TransactionOp transaction(std::move(coordination), std::move(origins), std::move(program),
                            across_buckets);
  for (const std::string& key : keys) {
    if (Status ok = AddKey(&transaction, key); !ok) {
      for (const Origin& origin : transaction.origins()) {
        AnswerError(context, origin, ok.error(), 0, 0);
      }
      return;
    }
  }
  transaction.ExpectWrites(!across_buckets || Writes(transaction.program()));
  recent_.Begin(transaction.origins().front().request, id, {}, true);
  Make<TransactionOp>(std::move(transaction));
  transactions_.insert(id);
  BeginTransaction(context, id);
}

void Node::Core::CoordinateSteps(OpContext& context, Coordination&& coordination,
                                 std::string&& words) {
  const auto steps = types::UnpackSteps(words);
  if (!steps) return AnswerError(context, coordination.origin, steps.error(), 0, 0);
  std::vector<std::string> keys;
  keys.reserve(steps->size());
  for (const types::KeyStep& step : *steps) {
    keys.push_back(types::NameOfKey(step.bucket, step.key));
  }
  std::vector<Origin> origins = {coordination.origin};
  CoordinateTransaction(context, std::move(coordination), std::move(origins), std::move(words),
                        keys, true);
}

void Node::Core::MakeTransaction(OpContext& context, uint64_t id,
                                 const std::vector<std::string>& more) {
  LetGo(context, id);
  const ProgramOp program = std::move(std::get<ProgramOp>(*operations_.Find(id)));
  operations_.Erase(id);
  recent_.Forget(program.origins().front().request);
  std::vector<std::string> keys;
  for (const ProgramOp::Key& key : program.keys()) keys.push_back(key.client_key);
  keys.insert(keys.end(), more.begin(), more.end());
  fences_.Succeed(id, operations_.NextId());
  CoordinateTransaction(context, Coordination(program.coordination()), program.origins(),
                        program.program(), keys, false);
}

Status Node::Core::AddKey(TransactionOp* transaction, std::string_view name) {
  if (Status ok = transaction->AddKey(name); !ok) return ok;
  const std::string& bucket = transaction->keys().back().bucket;
  if (buckets.Find(bucket).one_order()) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing done: a transaction needs linearizable buckets, and {} is none: "
                          "'eddyctl bucket create NAME consistency=linearizable' makes one",
                          bucket));
}

void Node::Core::BeginTransaction(OpContext& context, uint64_t id) {
  TransactionOp& transaction = std::get<TransactionOp>(*operations_.Find(id));
  constexpr size_t kTimeDigits = 16;
  // Each try keeps the time of the first, so who has tried for long has to wait for few.
  const std::string time = transaction.record().empty()
                               ? fmt::format("{:016x}", clock_.Tick(context.now.wall).value)
                               : transaction.record().substr(0, kTimeDigits);
  const Coordination& coordination = transaction.coordination();
  const std::string_view tag = TagOf(coordination.bucket, coordination.client_key);
  transaction.Begin(fmt::format("{}-{:016x}-{:x}{{{}}}", time, lease.lease().boot, ++asked_, tag),
                    context.now.wall);
  GoOnWithTransaction(context, id);
}

void Node::Core::GoOnWithTransaction(OpContext& context, uint64_t id) {
  for (;;) {
    TransactionOp& transaction = std::get<TransactionOp>(*operations_.Find(id));
    SendAsks(context, id, transaction.TakeAsks(context.now.monotonic),
             context.Left(transaction.coordination().deadline));
    const auto phase = std::get<TransactionOp>(*operations_.Find(id)).phase();
    if (phase == TransactionOp::Phase::kEnded) return EndTransaction(context, id);
    if (phase != TransactionOp::Phase::kRunning) return;
    RunTransaction(context, id);
  }
}

void Node::Core::RunTransaction(OpContext& context, uint64_t id) {
  TransactionOp& transaction = std::get<TransactionOp>(*operations_.Find(id));
  types::Overlay::Records records;
  for (const TransactionOp::Key& key : transaction.keys()) {
    auto record = storage::DecodeRecord(key.record);
    if (!record) return transaction.Refuse(record.error());
    records.emplace(key.name, *std::move(record));
  }
  const types::EditTerms terms{.timestamp = clock_.Tick(context.now.wall),
                               .now = transaction.now(),
                               .ttl = buckets.Find(transaction.coordination().bucket).ttl};
  // Each run of a try draws the same, or it might name other keys each time.
  types::Overlay overlay(std::move(records), terms, Hash64(transaction.record()));
  ProgramOutput output;
  if (transaction.across_buckets()) {
    output.reply = types::RunSteps(*types::UnpackSteps(transaction.program()), &overlay);
  } else {
    output =
        run_program({.program = transaction.program(), .keys = &overlay, .now = transaction.now()});
  }
  if (!overlay.lacking().empty()) {
    for (const std::string& key : overlay.lacking()) {
      if (Status ok = AddKey(&transaction, key); !ok) return transaction.Refuse(ok.error());
    }
    return transaction.LookOn();
  }
  std::map<std::string, std::vector<const types::Overlay::Edit*>> by_key;
  for (const types::Overlay::Edit& edit : overlay.edits()) by_key[edit.key].push_back(&edit);
  std::map<std::string, std::string> words;
  for (const auto& [key, edits] : by_key) words.emplace(key, types::PackEdits(edits));
  transaction.Ran(words, std::move(output));
}

void Node::Core::EndTransaction(OpContext& context, uint64_t id) {
  const TransactionOp& transaction = std::get<TransactionOp>(*operations_.Find(id));
  if (transaction.has_record()) {
    Finish(context, transaction.record(), transaction.committed(), transaction.HeldKeys());
  }
  // That may have moved it.
  TransactionOp& ended = std::get<TransactionOp>(*operations_.Find(id));
  if (!ended.reply()) {
    // Two that pause alike would meet again.
    constexpr uint32_t kDoublings = 6;
    const uint64_t most = uint64_t{1'000} << std::min(ended.tries(), kDoublings);
    return ended.PauseUntil(context.now.monotonic + Duration(random_.Below(most)));
  }
  for (wire::Publication& publication : ended.output().published) {
    if (ended.committed()) context.effects.published.push_back(std::move(publication));
  }
  wire::ClientReply reply = *ended.reply();
  const std::vector<Origin> origins = ended.origins();
  transactions_.erase(id);
  operations_.Erase(id);
  AnswerProgram(context, id, origins, std::move(reply));
}

// --- What operations ask

void Node::Core::SendAsks(OpContext& context, uint64_t id, std::vector<Ask>&& asks, Duration left) {
  for (Ask& ask : asks) {
    const RequestId name{~lease.lease().boot, ++asked_};
    asks_.emplace(asked_, std::pair(ask.about, ask.tries));
    ask.request.id = name;
    // None would be the node's default.
    ask.request.deadline = std::max(left, Duration(1));
    Coordinate(context.now, {.request = name, .since = context.now.monotonic, .program = id},
               std::move(ask.request));
  }
}

bool Node::Core::AnsweredAsk(OpContext& context, EndedPart* part) {
  const auto asked = asks_.extract(part->reply.id.sequence);
  if (asked.empty()) return false;
  Operation* const operation = operations_.Find(part->program);
  if (operation == nullptr) return true;
  const Ask ask{.about = asked.mapped().first, .tries = asked.mapped().second};
  if (auto* const finish = std::get_if<FinishOp>(operation)) {
    finish->Answered(context.now.monotonic, ask, part->reply);
    GoOnToFinish(context, part->program);
  } else if (auto* const transaction = std::get_if<TransactionOp>(operation)) {
    transaction->Answered(context.now.monotonic, ask, std::move(part->reply));
    const bool pauses = transaction->again_at().has_value();
    for (const auto& [key, holder] : transaction->TakeMet()) Meet(context, key, holder);
    if (!pauses) GoOnWithTransaction(context, part->program);
  }
  return true;
}

// --- Keys that are held

void Node::Core::Finish(OpContext& context, std::string record, bool committed,
                        std::vector<std::string> keys) {
  const MonotonicTime now = context.now.monotonic;
  const auto known = finishing_.find(record);
  if (known == finishing_.end()) {
    return Finish(context, FinishOp(now, std::move(record), committed, std::move(keys)));
  }
  std::get<FinishOp>(*operations_.Find(known->second)).Conclude(now, committed, std::move(keys));
  GoOnToFinish(context, known->second);
}

void Node::Core::Finish(OpContext& context, FinishOp&& finish) {
  // Whoever meets one of its keys sees to it.
  if (operations_.full()) return;
  const uint64_t id = operations_.NextId();
  ++transactions_begun_;
  finishing_.emplace(finish.record(), id);
  Make<FinishOp>(std::move(finish));
  GoOnToFinish(context, id);
}

void Node::Core::GoOnToFinish(OpContext& context, uint64_t id) {
  FinishOp& finish = std::get<FinishOp>(*operations_.Find(id));
  SendAsks(context, id, finish.TakeAsks(context.now.monotonic), FinishOp::kTime);
  const FinishOp& now = std::get<FinishOp>(*operations_.Find(id));
  if (!now.ended()) return;
  const std::vector<std::string> keys = now.keys();
  finishing_.erase(now.record());
  operations_.Erase(id);
  for (const std::string& key : keys) LetOn(context, key);
}

void Node::Core::Meet(OpContext& context, const std::string& key, std::string_view holder) {
  const auto known = finishing_.find(holder);
  if (known != finishing_.end()) {
    return std::get<FinishOp>(*operations_.Find(known->second)).Meet(key);
  }
  Finish(context, FinishOp(context.now.monotonic, std::string(holder), key));
}

bool Node::Core::HoldUp(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit) {
  const std::string_view holder = storage::HolderIn(opened.record);
  if (holder.empty()) return false;
  const auto words = UnpackWords(edit->words);
  if (words && storage::SettleIn(*words)) return false;
  const auto hold = words ? storage::HoldIn(*words) : std::nullopt;
  if (hold && hold->transaction == holder) return false;
  const auto answer = [&](const wire::ClientReply& reply) {
    edit->more.push_back(edit->coordination.origin);
    for (const Origin& origin : edit->more) Answer(context, origin, wire::ClientReply(reply));
    return true;
  };
  if (hold && hold->transaction > holder) {
    wire::ClientReply reply;
    types::ReplyWriter(&reply.result).Bulk(holder);
    return answer(reply);
  }
  if (edit->program == 0 && context.now.monotonic >= edit->coordination.deadline) {
    return answer({.error = HeldTooLong()});
  }
  Meet(context, opened.key, holder);
  edits_.SetAside(opened.key, std::move(*edit));
  return true;
}

bool Node::Core::HoldUpProgram(OpContext& context, OpenedKey* opened, uint64_t id) {
  const std::string_view holder = storage::HolderIn(opened->record);
  if (holder.empty()) return false;
  const ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  if (context.now.monotonic >= program.coordination().deadline) {
    opened->error = HeldTooLong();
    return false;
  }
  // There it has no other key.
  edits_.SetAside(
      opened->key,
      {.coordination = program.For(program.keys().front()), .words = {}, .program = id});
  Meet(context, opened->key, holder);
  const Coordination* const next = edits_.Release(opened->key);
  if (next != nullptr) ReadForEdits(context, *next);
  return true;
}

void Node::Core::LetOn(OpContext& context, const std::string& key) {
  for (EditQueue::Edit& edit : edits_.TakeBack(key)) {
    Coordination read = edit.coordination;
    if (edits_.Add(std::move(edit)).read != nullptr) ReadForEdits(context, read);
  }
}

void Node::Core::NoteHeld(MonotonicTime now, const wire::WriteRequest& request) {
  if (storage::HolderIn(request.record).empty()) {
    if (!resting_.empty()) resting_.erase(request.key);
  } else if (resting_.size() < kRestingMax) {
    // Not all owners at once.
    const auto more = Duration(random_.Below(static_cast<uint64_t>(kRestsFor.count())));
    resting_.emplace(request.key, now + kRestsFor + more);
  }
}

PauseState Node::Core::PauseStateAt(MonotonicTime now) {
  PauseState state{.paused = pause.Lasts(now),
                   .running = transactions_.size() + finishing_.size(),
                   .activity = lease.lease().boot + transactions_begun_};
  for (const uint64_t id : operations_.Ids()) {
    const auto* const program = std::get_if<ProgramOp>(operations_.Find(id));
    const bool waits = program != nullptr && program->coordination().origin.waits_since;
    if (program != nullptr && !program->program().empty() && !waits) ++state.running;
  }
  return state;
}

void Node::Core::ResumeTransactions(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (stops_) pause.Begin(now, {});
  for (TransactionPause::Waiting& waiting : pause.TakeDue(now)) {
    if (now >= waiting.refuse_at) {
      AnswerError(context, waiting.origin,
                  {Code::kBusy, "nothing done: transactions are paused for a backup; try again"}, 0,
                  0);
      continue;
    }
    if (waiting.request.sent_ago > Duration{}) waiting.request.sent_ago += now - waiting.since;
    waiting.request.deadline = context.Left(waiting.deadline);
    Coordinate(context.now, waiting.origin, std::move(waiting.request));
  }
}

void Node::Core::TickTransactions(OpContext& context) {
  ResumeTransactions(context);
  const MonotonicTime now = context.now.monotonic;
  for (const uint64_t id : std::vector<uint64_t>(transactions_.begin(), transactions_.end())) {
    const TransactionOp& transaction = std::get<TransactionOp>(*operations_.Find(id));
    if (!transaction.again_at()) {
      GoOnWithTransaction(context, id);
    } else if (now >= *transaction.again_at()) {
      BeginTransaction(context, id);
    }
  }
  std::vector<uint64_t> finishing;
  for (const auto& [record, id] : finishing_) finishing.push_back(id);
  for (const uint64_t id : finishing) {
    if (operations_.Find(id) != nullptr) GoOnToFinish(context, id);
  }
  std::vector<std::string> late;
  for (const auto& [key, edits] : edits_.aside()) {
    const bool over = std::ranges::any_of(
        edits, [&](const EditQueue::Edit& edit) { return now >= edit.coordination.deadline; });
    if (over) late.push_back(key);
  }
  for (const std::string& key : late) LetOn(context, key);
  std::vector<std::string> due;
  std::erase_if(resting_, [&](const auto& held) {
    if (now < held.second) return false;
    due.push_back(held.first);
    return true;
  });
  for (const std::string& key : due) {
    const auto named = storage::DecodeKey(key);
    // Nobody hears of it: whoever reads the key lets it go.
    Coordinate(context.now, {.since = now, .program = kNobodyAsks},
               LookAt(named->bucket, named->key, false));
  }
}

}  // namespace eddy::node

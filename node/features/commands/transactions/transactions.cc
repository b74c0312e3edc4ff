#include "node/features/commands/transactions/transactions.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/tables/item_command.h"
#include "model/types/command.h"
#include "model/types/key_steps.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "node/features/leaders/write_router.h"
#include "ring/token.h"
#include "storage/features/voted/intent.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::node {

namespace {

// So long a key is held before another owner than its first one looks after it: most are let go by
// then, and the others are met by whoever needs them.
constexpr Duration kRestsFor = std::chrono::seconds(2);
// Of the name of a record, which begins with a time and its coordinator's life.
constexpr size_t kTimeDigits = 16;
// Leaves time to a coordinator that lives, and only has no link to this node.
constexpr Duration kOrphanPatience = FinishOp::kPatience / 10;
constexpr size_t kRestingMax = 64 * 1024;
// Of one group. Its programs may run several times, and the node does nothing else meanwhile.
constexpr size_t kFollowersMax = 63;
constexpr Duration kFollowersTimeMax = std::chrono::milliseconds(20);
constexpr size_t kFollowersReplyBytesMax = size_t{4} << 20;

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

bool StepWrites(const types::KeyStep& step) {
  return types::MannerOf(step.words.front()) != types::Manner::kLooks;
}

bool StepWritesItem(const types::KeyStep& step) {
  return step.words.front() == tables::kItemCommand ||
         step.words.front() == tables::kItemShrinkCommand;
}

bool StepBringsEntries(const types::KeyStep& step) {
  if (!StepWritesItem(step)) return false;
  const auto command = tables::ItemCommand::DecodeBody(step.words.back());
  return command && !command->entries.empty();
}

// Whether the steps have failed only for lack of index entries (model/tables/item_command.h).
bool LacksOnlyEntries(std::string_view reply) {
  const auto words = UnpackWords(reply);
  if (!words || words->empty() || words->front() != "failed") return false;
  return std::ranges::all_of(std::span(*words).subspan(1), [](std::string_view of_step) {
    const auto value = types::ReplyReader(of_step).Next();
    if (!value || value->kind != types::ReplyKind::kError) return true;
    const auto item = tables::ItemReply::Decode(value->text);
    return item.has_value() && !item->needed.empty();
  });
}

// Small keys that the program makes large get chunks, on which commands draw differently. True: the
// program has to run again for that.
bool BeginTrialsOfOutgrown(types::Overlay* overlay, const types::ChunkLimits& limits,
                           TransactionOp* transaction) {
  std::vector<std::string> keys = overlay->Outgrown(limits);
  std::erase_if(keys, [&](const std::string& key) { return transaction->TrialOf(key) != nullptr; });
  for (const std::string& key : keys) transaction->BeginTrial(key);
  return !keys.empty();
}

// What the program does to its keys, packed, by their names.
std::map<std::string, std::string> WritesOf(const types::Overlay& overlay,
                                            TransactionOp* transaction) {
  std::map<std::string, std::vector<const types::Overlay::Edit*>> by_key;
  for (const types::Overlay::Edit& edit : overlay.edits()) by_key[edit.key].push_back(&edit);
  std::map<std::string, std::string> words;
  for (const auto& [key, edits] : by_key) {
    const KeyTrial* const trial = transaction->TrialOf(key);
    words.emplace(key, trial == nullptr ? types::PackEdits(edits) : trial->PackWrites());
  }
  return words;
}

}  // namespace

Transactions::Transactions(const Services& services, Executor* executor)
    : node_(services),
      executor_(*executor),
      running_(services.options.operations_max, static_cast<uint32_t>(services.random.Next()),
               kTransactionIds),
      finishing_(services.options.operations_max, static_cast<uint32_t>(services.random.Next()),
                 kFinishIds) {}

// --- The coordinator

void Transactions::Begin(OpContext& context, Executor::Spread&& program) {
  node_.fences.Succeed(program.run, running_.NextId());
  Begin(context, std::move(program.edit), program.keys, {});
}

void Transactions::BeginSteps(OpContext& context, EditQueue::Edit&& edit) {
  const auto steps = types::UnpackSteps(edit.words);
  if (!steps) return edit.Answer(context, {.error = steps.error()});
  std::vector<std::string> keys;
  keys.reserve(steps->size());
  for (const types::KeyStep& step : *steps) keys.push_back(types::NameOfKey(step.bucket, step.key));
  Begin(context, std::move(edit), keys, *steps);
}

void Transactions::Begin(OpContext& context, EditQueue::Edit&& edit,
                         const std::vector<std::string>& keys,
                         std::span<const types::KeyStep> steps) {
  const bool across_buckets = !steps.empty();
  if (running_.full()) {
    context.counters.Add(Count::kRefusedBusy);
    return edit.Answer(context, {.error = NothingWritten(TooManyOperations())});
  }
  // A handover must not wait for it, because its steps may be waiting for that handover.
  context.router.leadership().End(edit.coordination.origin.ticket);
  edit.coordination.op = running_.NextId();
  TransactionOp transaction(edit.coordination, std::string(edit.words), across_buckets);
  for (const std::string& key : keys) {
    if (Status ok = AddKey(transaction, key); !ok)
      return edit.Answer(context, {.error = ok.error()});
  }
  transaction.ExpectWrites(!across_buckets || std::ranges::any_of(steps, StepWrites));
  node_.operations.recent().Begin(edit.coordination.origin.request, transaction.id(), {}, true);
  TransactionOp& inserted = running_.Insert(std::move(transaction));
  const std::string& key = edit.coordination.key;
  const bool takes_turns = !across_buckets || std::ranges::any_of(steps, StepWritesItem);
  if (!takes_turns ||
      (std::ranges::any_of(steps, StepBringsEntries) && queues_.Resume(key, inserted.id())) ||
      queues_.Enter(context.now.monotonic, key, inserted.id())) {
    Try(context, inserted);
  }
}

void Transactions::BeginIfWaiting(OpContext& context, uint64_t id) {
  TransactionOp* const transaction = running_.Find(id);
  if (transaction == nullptr || transaction->tries() > 0 || transaction->follows()) return;
  for (const uint64_t behind : queues_.Behind(id, kFollowersMax)) {
    if (TransactionOp* const follower = running_.Find(behind)) transaction->Lead(follower);
  }
  Try(context, *transaction);
}

void Transactions::ReviewWaiting(OpContext& context, TransactionOp& transaction) {
  using Advice = TransactionQueues::Advice;
  const uint64_t id = transaction.id();
  const Coordination& asked = transaction.coordination();
  const Advice advice =
      queues_.Advise(context.now.monotonic, id, context.DeadlineOf(asked.origin, asked.deadline));
  if (advice == Advice::kWait) return;
  if (advice == Advice::kBegin) return BeginIfWaiting(context, id);
  context.counters.Add(Count::kRefusedBusy);
  const Error busy{Code::kBusy,
                   "nothing written: too many transactions wait for its first key; try again",
                   Reason::kContended};
  Answer(context, transaction, {.error = busy}, false);
  running_.Erase(id);
  BeginIfWaiting(context, queues_.Leave(id));
}

Status Transactions::AddKey(TransactionOp& transaction, std::string_view name) const {
  if (Status ok = transaction.AddKey(name); !ok) return ok;
  const std::string& bucket = transaction.keys().back().bucket;
  const BucketProperties& properties = node_.buckets.Find(bucket);
  if (properties.log) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("nothing done: {0} has a replicated log, so its transactions are MULTI and "
                    "scripts on a Redis port: use those, or a "
                    "database made by 'eddyctl bucket create NAME consistency=linearizable'",
                    bucket));
  }
  if (properties.one_order()) {
    const std::string& first = transaction.coordination().bucket;
    if (properties.regions == node_.buckets.Find(first).regions) return {};
    return Fail(
        Code::kInvalidArgument,
        fmt::format(
            "nothing done: a transaction needs buckets with the same regions, and {} and {} "
            "differ: change one with 'eddyctl bucket set NAME regions=LIST'",
            first, bucket));
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing done: a transaction needs linearizable buckets, and {} is not "
                          "one: 'eddyctl bucket create NAME consistency=linearizable' makes one",
                          bucket));
}

void Transactions::Try(OpContext& context, TransactionOp& transaction) {
  // Each try keeps the time of the first, so one that has tried for long waits for few others.
  const std::string time = transaction.record().empty()
                               ? fmt::format("{:016x}", context.clock.Tick(context.now.wall).value)
                               : transaction.record().substr(0, kTimeDigits);
  const Coordination& coordination = transaction.coordination();
  const std::string_view tag = TagOf(coordination.bucket, coordination.client_key);
  transaction.Begin(fmt::format("{}-{:016x}-{:x}{{{}}}{}", time, node_.lease.lease().boot, ++asked_,
                                tag, node_.buckets.TransactionSuffix(coordination.bucket)),
                    context.now.wall);
  Advance(context, transaction);
}

void Transactions::Advance(OpContext& context, TransactionOp& transaction) {
  for (;;) {
    const Coordination& asked = transaction.coordination();
    Send(context, transaction.id(), transaction.TakeAsks(context.now.monotonic),
         context.DeadlineOf(asked.origin, asked.deadline) - context.now.monotonic,
         asked.origin.HasTimeout());
    if (transaction.phase() == TransactionOp::Phase::kEnded) return End(context, transaction);
    if (transaction.phase() != TransactionOp::Phase::kRunning) return;
    RunProgram(context, transaction);
    // Transactions that only read their common key can run side by side.
    if (!transaction.across_buckets() && transaction.has_run() &&
        transaction.keys().front().words.empty()) {
      for (const uint64_t id : queues_.Dissolve(transaction.id())) BeginIfWaiting(context, id);
    }
  }
}

void Transactions::RunProgram(OpContext& context, TransactionOp& transaction) {
  types::Overlay::Records records;
  for (const TransactionOp::Key& key : transaction.keys()) {
    // The client's node has checked only the keys that a script declares.
    if (const RestoreLocks& locks = node_.buckets.restore_locks();
        !locks.empty() && !locks.CheckKeys(transaction.coordination().bucket, {key.name})) {
      return transaction.Refuse(KeyIsBeingRestored());
    }
    auto record = storage::DecodeRecord(key.record);
    if (!record) return transaction.Refuse(record.error());
    if (KeyTrial* const trial = transaction.TrialOf(key.name)) trial->Rewind();
    records.emplace(key.name, *std::move(record));
  }
  const types::EditTerms terms{.timestamp = context.clock.Tick(context.now.wall),
                               .now = transaction.now(),
                               .ttl = node_.buckets.Find(transaction.coordination().bucket).ttl};
  // Each run of a try draws the same, or it might name other keys each time.
  types::Overlay overlay(std::move(records), terms, Hash64(transaction.record()));
  overlay.LimitGrowth(node_.options.chunks.bytes_in_memory_max());
  overlay.ReviewWith([&](std::string_view key, std::string_view words, std::string reply) {
    KeyTrial* const trial = transaction.TrialOf(key);
    return trial == nullptr ? std::move(reply) : trial->Run(words, std::move(reply));
  });
  const auto is_guessed = [](const auto& key) { return key.trial && !key.trial->IsExact(); };
  ProgramOutput output;
  if (transaction.across_buckets()) {
    output.reply = types::RunSteps(*types::UnpackSteps(transaction.program()), &overlay);
  } else {
    // Keys that this node holds are found in one run. They are read from their leaders anyway.
    overlay.GuessWith([&](std::string_view key) {
      const std::string& bucket = transaction.coordination().bucket;
      return storage::DecodeRecord(executor_.programs().Guess(bucket, key, storage::Tier::kCache))
          .value_or(lattice::Record());
    });
    if (!transaction.MayRunAgain(node_.options.deadline_default))
      return transaction.Refuse(SlowScriptRanTooOften());
    Duration script_time{};
    const auto may_continue = [&](Duration used) {
      script_time = used;
      return used < kTrialRunTimeMax || (transaction.followers().empty() &&
                                         std::ranges::none_of(transaction.keys(), is_guessed));
    };
    output = executor_.programs().runner()({.program = transaction.program(),
                                            .keys = &overlay,
                                            .now = transaction.now(),
                                            .may_continue = std::cref(may_continue)});
    transaction.NoteScriptTime(script_time);
    if (!RunFollowers(transaction, output, &overlay)) {
      return transaction.Refuse({Code::kBusy, "the node is busy; try again"});
    }
  }
  if (!overlay.lacking().empty()) {
    for (const std::string& key : overlay.lacking()) {
      if (Status ok = AddKey(transaction, key); !ok) return transaction.Refuse(ok.error());
    }
    return transaction.LookOn();
  }
  if (BeginTrialsOfOutgrown(&overlay, node_.options.chunks, &transaction)) return;
  if (std::ranges::none_of(transaction.keys(), is_guessed)) {
    return transaction.Ran(WritesOf(overlay, &transaction), std::move(output));
  }
  if (context.now.monotonic < transaction.coordination().deadline) return transaction.TryOn();
  transaction.Refuse({Code::kTimeout,
                      "its commands on large collections took until its deadline; run fewer of "
                      "them in one transaction or script"});
}

bool Transactions::RunFollowers(TransactionOp& transaction, const ProgramOutput& own,
                                types::Overlay* overlay) {
  Duration took = own.took;
  size_t reply_bytes = own.reply.size();
  size_t ran = 0;
  for (TransactionOp::Follower& follower : transaction.followers()) {
    // The rest form the next group. A busy machine makes even short programs take long, and
    // a commit for each of them would make it busier.
    if (took > kFollowersTimeMax || reply_bytes > kFollowersReplyBytesMax) break;
    ++ran;
    overlay->set_seed(Hash64(transaction.record(), follower.id));
    follower.output = executor_.programs().runner()(
        {.program = running_.Find(follower.id)->program(),
         .keys = overlay,
         .now = transaction.now(),
         .may_continue = [](Duration used) { return used < kTrialRunTimeMax; }});
    // That has undone the others too.
    if (overlay->taken_back()) return false;
    took += follower.output.took;
    reply_bytes += follower.output.reply.size();
  }
  for (const TransactionOp::Follower& follower : transaction.DropFollowersAfter(ran)) {
    running_.Find(follower.id)->StopFollowing(/*may_regroup=*/true);
  }
  return true;
}

void Transactions::End(OpContext& context, TransactionOp& transaction) {
  const MonotonicTime now = context.now.monotonic;
  if (const auto known = finishers_.find(transaction.record()); known != finishers_.end()) {
    finishing_.Find(known->second)->Conclude(now, transaction.committed(), transaction.HeldKeys());
    AdvanceFinish(context, known->second);
  } else if (transaction.has_record()) {
    Finish(context,
           FinishOp(now, transaction.record(), transaction.committed(), transaction.HeldKeys()));
  }
  const std::optional<wire::ClientReply>& reply = transaction.reply();
  const bool has_failed = !reply || (reply->error && reply->error->code != Code::kUnknownOutcome);
  const bool is_group = !transaction.followers().empty();
  // Each program would meet that conflict alone too. Against a busy rival, such as a leader that
  // has returned, the line would then advance by one program with each try that it wins.
  const bool splits = has_failed && is_group && (reply || !transaction.has_common_conflict());
  if (is_group || !has_failed) queues_.NoteProgress(now, transaction.id());
  if (splits) {
    // An error may be due to only one of the programs, so each gets a try of its own. After a mere
    // conflict only the first goes alone, or the line could not catch up.
    for (const TransactionOp::Follower& follower : transaction.DropFollowers()) {
      running_.Find(follower.id)->StopFollowing(/*may_regroup=*/!reply);
    }
  }
  if (!reply || splits) {
    // Two that pause alike would meet again.
    constexpr uint32_t kDoublings = 6;
    const uint64_t most = uint64_t{1'000} << std::min(transaction.tries(), kDoublings);
    return transaction.PauseUntil(now + Duration(node_.random.Below(most)));
  }
  Answer(context, transaction, *reply, transaction.committed());
  for (auto& [id, command, output] : transaction.followers()) {
    TransactionOp& follower = *running_.Find(id);
    follower.output() = std::move(output);
    wire::ClientReply its{.error = reply->error,
                          .needed = reply->needed,
                          .answered = reply->answered,
                          .primaries = reply->primaries};
    if (!its.error) its.result = std::move(follower.output().reply);
    Answer(context, follower, its, transaction.committed());
    queues_.Leave(id);
    running_.Erase(id);
  }
  const uint64_t id = transaction.id();
  const auto finisher = finishers_.find(transaction.record());
  const bool holds_keys = finisher != finishers_.end() && !transaction.HeldKeys().empty();
  // Another transaction would outdate the entries that the sender is about to write.
  const bool keeps_turn = transaction.across_buckets() && !holds_keys &&
                          LacksOnlyEntries(reply->result) &&
                          queues_.Reserve(id, now + node_.options.deadline_default / 8);
  running_.Erase(id);
  if (keeps_turn) return;
  holds_keys ? queues_.Replace(id, finisher->second) : BeginIfWaiting(context, queues_.Leave(id));
}

void Transactions::Answer(OpContext& context, TransactionOp& transaction,
                          const wire::ClientReply& reply, bool committed) {
  if (committed && transaction.output().on_done) transaction.output().on_done();
  for (wire::Publication& publication : transaction.output().published) {
    if (committed) context.effects.published.push_back(std::move(publication));
  }
  const Origin& origin = transaction.coordination().origin;
  if (wire::IsShared(origin.command.id) && !reply.error) {
    // Its first key has the reply, which may be too large to be kept here.
    node_.operations.recent().Forget(origin.request);
  } else {
    node_.operations.recent().End(origin.request, transaction.id(), reply);
  }
  AnswerAndCount(context, origin, wire::ClientReply(reply));
}

// --- Requests to the keys and the record

void Transactions::Send(OpContext& context, uint64_t id, std::vector<Ask>&& asks, Duration left,
                        bool is_timeout) {
  for (Ask& ask : asks) {
    const RequestId name{~node_.lease.lease().boot, ++asked_};
    asks_.emplace(asked_, Ask{.about = ask.about, .tries = ask.tries});
    ask.request.id = name;
    // Otherwise the key would keep the outcome of each step, and send them all with every vote.
    ask.request.done_below = asks_.begin()->first;
    // Zero would be the node's default.
    ask.request.deadline = std::max(left, Duration(1));
    node_.router.Coordinate(context.now,
                            {.to = ToRun{id},
                             .request = name,
                             .since = context.now.monotonic,
                             .inherits_timeout = is_timeout},
                            std::move(ask.request));
  }
}

bool Transactions::Take(OpContext& context, EndedPart* part) {
  const auto asked = asks_.extract(part->reply.id.sequence);
  if (asked.empty()) return false;
  if (FinishOp* const finish = finishing_.Find(part->program)) {
    finish->Answered(context.now.monotonic, asked.mapped(), part->reply);
    AdvanceFinish(context, part->program);
  } else if (TransactionOp* const transaction = running_.Find(part->program)) {
    transaction->Answered(context.now.monotonic, asked.mapped(), std::move(part->reply));
    for (const auto& [key, holder] : transaction->TakeMet()) NoteBlocker(context, key, holder);
    if (!transaction->again_at()) Advance(context, *transaction);
  }
  return true;
}

// --- Locked keys

void Transactions::Finish(OpContext& context, FinishOp&& finish) {
  // Whoever meets one of its keys next sees to it.
  if (finishing_.full()) return;
  const uint64_t id = finishing_.NextId();
  finishers_.emplace(finish.record(), id);
  finishing_.Insert(std::move(finish));
  AdvanceFinish(context, id);
}

void Transactions::AdvanceFinish(OpContext& context, uint64_t id) {
  FinishOp& finish = *finishing_.Find(id);
  Send(context, id, finish.TakeAsks(context.now.monotonic), FinishOp::kTime, /*is_timeout=*/false);
  if (finish.has_settled()) BeginIfWaiting(context, queues_.Leave(id));
  if (!finish.ended()) return;
  for (const std::string& key : finish.keys()) executor_.Resume(context, key);
  finishers_.erase(finish.record());
  blocked_at_.erase(id);
  finishing_.Erase(id);
}

void Transactions::NoteBlocker(OpContext& context, const std::string& key,
                               std::string_view holder) {
  const auto known = finishers_.find(holder);
  if (known != finishers_.end()) return finishing_.Find(known->second)->Meet(key);
  Finish(context, FinishOp(context.now.monotonic, std::string(holder), key));
  if (const auto begun = finishers_.find(holder); begun != finishers_.end()) {
    blocked_at_.emplace(begun->second, context.now.monotonic);
  }
}

bool Transactions::IsOrphan(const OpContext& context, std::string_view record) const {
  const auto may_have_begun = [&](uint64_t life) {
    return life == 0 || record.substr(std::min(kTimeDigits, record.size()))
                            .starts_with(fmt::format("-{:016x}-", life));
  };
  return !may_have_begun(node_.lease.lease().boot) &&
         std::ranges::none_of(node_.topology.others(), [&](PeerIndex peer) {
           return (context.peers.Reachable(peer) || context.peers.ConnectedButLeft(peer)) &&
                  may_have_begun(context.router.leadership().LifeOf(peer));
         });
}

// Waiting for a dead coordinator as for a slow one would take half of the deadline of every command
// that needs its keys. An abort is always safe, because the record decides between it and a commit.
void Transactions::AbortOrphans(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  for (const auto& [id, met_at] : blocked_at_) {
    FinishOp& finish = *finishing_.Find(id);
    if (now >= met_at + kOrphanPatience && IsOrphan(context, finish.record())) {
      finish.Conclude(now, /*committed=*/false, {});
    }
  }
}

void Transactions::NoteWrite(MonotonicTime now, const wire::WriteRequest& request) {
  if (storage::HolderIn(request.record).empty()) {
    if (!resting_.empty()) resting_.erase(request.key);
  } else if (resting_.size() < kRestingMax) {
    // Not all replicas at once.
    const auto more = Duration(node_.random.Below(static_cast<uint64_t>(kRestsFor.count())));
    resting_.emplace(request.key, now + kRestsFor + more);
  }
}

void Transactions::Tick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  for (const uint64_t id : running_.Ids()) {
    TransactionOp* const transaction = running_.Find(id);
    if (transaction == nullptr || transaction->follows()) continue;
    if (transaction->tries() == 0) {
      ReviewWaiting(context, *transaction);
    } else if (!transaction->again_at()) {
      Advance(context, *transaction);
    } else if (now >= *transaction->again_at()) {
      Try(context, *transaction);
    }
  }
  for (const uint64_t id : queues_.Lapsed(now)) BeginIfWaiting(context, queues_.Leave(id));
  AbortOrphans(context);
  for (const uint64_t id : finishing_.Ids()) AdvanceFinish(context, id);
  std::erase_if(resting_, [&](const auto& held) {
    if (now < held.second) return false;
    const auto named = storage::DecodeKey(held.first);
    // Nobody hears the answer: reading the key is enough to get it released.
    node_.router.Coordinate(context.now, {.to = ToNobody{}, .since = now},
                            LookAt(named->bucket, named->key, false));
    return true;
  });
}

std::vector<uint64_t> Transactions::Ids() const {
  std::vector<uint64_t> ids = running_.Ids();
  for (const uint64_t id : finishing_.Ids()) ids.push_back(id);
  return ids;
}

}  // namespace eddy::node

#include "node/features/commands/transactions/transaction_op.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/hash.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "node/features/commands/transactions/finish_op.h"
#include "ring/token.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/outcomes.h"
#include "storage/records/key.h"
#include "wire/bodies/shared_request_id.h"

namespace eddy::node {

namespace {

// When what one who began later holds is looked at again.
constexpr Duration kLookAgainAfter = std::chrono::milliseconds(3);
constexpr Duration kAskAgainAfter = std::chrono::milliseconds(20);
// A script whose commands depend on earlier replies needs a trial for each. After so many, it is
// quicker to read the whole collection, on which all guesses are right.
constexpr size_t kTrialsBeforeCopy = 16;
// Of a group. They keep it far below the limits of a single transaction.
constexpr size_t kSharedKeysMax = 1024;
constexpr size_t kFollowersBytesMax = size_t{1} << 20;

std::string EncodedKeyOf(const TransactionOp::Key& key) {
  return storage::EncodeKey(
      {ring::TokenOf(key.bucket, key.client_key).value, key.bucket, key.client_key});
}

// What a hold has answered about an earlier try of the command (storage::HoldWords).
wire::ClientReply RecordedIn(const wire::ClientReply& hold) {
  types::ReplyReader reader(hold.result);
  reader.Next();
  const auto reply = reader.Next();
  if (!reply) {
    return {
        .error = Error{
            Code::kUnknownOutcome,
            "the previous key leader may have committed the transaction; read one of its keys"}};
  }
  return {.needed = hold.needed,
          .answered = hold.answered,
          .primaries = hold.primaries,
          .result = std::string(reply->text)};
}

}  // namespace

Status TransactionOp::AddKey(std::string_view name) {
  if (places_.contains(name)) return {};
  if (keys_.size() >= kKeysMax) {
    return Fail(Code::kTooLarge, fmt::format("a transaction has {} keys at most", kKeysMax));
  }
  Key key{
      .bucket = coordination_.bucket, .client_key = std::string(name), .name = std::string(name)};
  if (across_buckets_) {
    const auto parts = UnpackWords(name);
    if (!parts || parts->size() != 2) return Fail(Code::kInvalidArgument, "a key without a bucket");
    key.bucket = parts->front();
    key.client_key = parts->back();
  }
  if (Status ok = CheckKey(key.bucket, key.client_key); !ok) return ok;
  places_.emplace(key.name, keys_.size());
  keys_.push_back(std::move(key));
  return {};
}

bool TransactionOp::MayGroup() const {
  // Keys of other buckets have different replicas, so one that is unavailable would hold up
  // programs that do not need it.
  return grouping_ == Grouping::kOpen && tries_ == 0 && !across_buckets_ &&
         coordination_.bucket.starts_with(ring::kTogetherPrefix);
}

bool TransactionOp::Lead(TransactionOp* follower) {
  const size_t bytes = followers_bytes_ + follower->program_.size();
  if (!MayGroup() || !follower->MayGroup() || bytes > kFollowersBytesMax ||
      keys_.size() + follower->keys_.size() > kSharedKeysMax ||
      follower->coordination_.deadline < coordination_.deadline) {
    return false;
  }
  // A resend looks for its outcome in its own first key, and must come after its first try.
  const wire::CommandId& command = follower->coordination_.origin.command;
  const auto is_same = [&](const Follower& other) { return other.command.id == command.id; };
  if (command &&
      (follower->keys_.front().name != keys_.front().name ||
       coordination_.origin.command.id == command.id || std::ranges::any_of(followers_, is_same))) {
    return false;
  }
  if (followers_.empty()) own_keys_ = keys_.size();
  followers_.push_back({.id = follower->id(), .command = command});
  followers_bytes_ = bytes;
  follower->grouping_ = Grouping::kFollows;
  for (const Key& key : follower->keys_) {
    const auto [place, is_new] = places_.try_emplace(key.name, keys_.size());
    if (is_new) {
      keys_.push_back(key);
    } else {
      ++keys_[place->second].programs;
    }
  }
  return true;
}

std::vector<TransactionOp::Follower> TransactionOp::DropFollowers() {
  for (; keys_.size() > own_keys_; keys_.pop_back()) places_.erase(keys_.back().name);
  return std::exchange(followers_, {});
}

std::vector<TransactionOp::Follower> TransactionOp::DropFollowersAfter(size_t count) {
  const auto first = followers_.begin() + static_cast<std::ptrdiff_t>(count);
  std::vector<Follower> dropped(first, followers_.end());
  followers_.erase(first, followers_.end());
  return dropped;
}

std::vector<storage::HoldWords::Command> TransactionOp::Commands() const {
  std::vector<storage::HoldWords::Command> commands;
  const auto add = [&](const wire::CommandId& command, std::string_view reply) {
    if (!command) return;
    commands.push_back(
        {.id = command.id,
         .done_below = command.done_below,
         .repeated = command.repeated,
         .reply = reply.size() <= storage::Outcomes::kCommandReplyBytesMax ? reply : ""});
  };
  add(coordination_.origin.command, output_.reply);
  for (const Follower& follower : followers_) add(follower.command, follower.output.reply);
  return commands;
}

void TransactionOp::Begin(std::string record, WallTime now) {
  record_ = std::move(record);
  now_ = now;
  ++tries_;
  script_time_of_earlier_tries_ = script_time_;
  for (Key& key : keys_) {
    key.seen = false;
    key.record.clear();
    key.words.clear();
    key.trial.reset();
    key.is_copied = false;
  }
  seen_bytes_ = 0;
  made_ = asked_verdict_ = Step::kIdle;
  beats_ = 0;
  beat_open_ = conflict_ = common_conflict_ = may_be_committed_ = false;
  refused_.reset();
  reply_.reset();
  again_at_.reset();
  ask_at_ = {};
  open_ = 0;
  Enter(Phase::kLooking);
}

void TransactionOp::Enter(Phase phase) {
  phase_ = phase;
  steps_.assign(keys_.size(), Step::kIdle);
  next_ = 0;
}

bool TransactionOp::IsOfPhase(const Key& key) const {
  if (phase_ == Phase::kLooking) return !key.seen;
  if (phase_ == Phase::kTrying) return key.trial && !key.trial->IsExact();
  if (phase_ == Phase::kCopying) {
    return key.trial && key.trial->rounds() >= kTrialsBeforeCopy && !key.is_copied;
  }
  if (phase_ == Phase::kHolding) return !key.words.empty();
  return phase_ == Phase::kLookingAgain && key.words.empty();
}

void TransactionOp::BeginTrial(std::string_view name) {
  keys_[places_.find(name)->second].trial.emplace(Hash64(record_));
}

KeyTrial* TransactionOp::TrialOf(std::string_view name) {
  const auto place = places_.find(name);
  if (place == places_.end() || !keys_[place->second].trial) return nullptr;
  return &*keys_[place->second].trial;
}

void TransactionOp::Ran(const std::map<std::string, std::string>& words, ProgramOutput output) {
  output_ = std::move(output);
  for (const auto& [name, of_key] : words) keys_[places_.at(name)].words = of_key;
  // The first key records the outcome of a command. One that may have been resent needs that even
  // if it writes nothing now, because its first try may have.
  const auto commands = Commands();
  expects_writes_ = !words.empty() || std::ranges::any_of(commands, [](const auto& command) {
    return command.repeated || wire::IsShared(command.id);
  });
  if (!expects_writes_) return Enter(Phase::kLookingAgain);
  if (!commands.empty() && keys_.front().words.empty()) keys_.front().words = types::PackEdits({});
  Enter(made_ == Step::kDone ? Phase::kHolding : Phase::kMaking);
}

void TransactionOp::Refuse(Error error) {
  // Of what was only begun it is known that nothing comes.
  if (error.code == Code::kUnknownOutcome) {
    error = {Code::kUnavailable,
             "too few replicas confirmed a step of the transaction in time; try again, or run "
             "'eddyctl status'"};
  }
  refused_ = NothingWritten(std::move(error));
  if (phase_ == Phase::kRunning) Enter(Phase::kLooking);
}

Ask TransactionOp::AskOf(size_t place) const {
  const Key& key = keys_[place];
  using Mode = storage::HoldWords::Mode;
  if (phase_ == Phase::kTrying) {
    const std::string commands = key.trial->PackCommands();
    const storage::HoldWords trial{record_, key.version, now_, commands, Mode::kTrial};
    return {place, EditOf(key.bucket, key.client_key, storage::PackHold(trial)), tries_};
  }
  if (phase_ == Phase::kCopying) {
    wire::ClientRequest copy = LookAt(key.bucket, key.client_key, false);
    copy.action = wire::GetAction{.record = true};
    return {place, std::move(copy), tries_};
  }
  if (phase_ != Phase::kHolding) {
    return {place, LookAt(key.bucket, key.client_key, phase_ == Phase::kLookingAgain), tries_};
  }
  storage::HoldWords hold{.transaction = record_,
                          .version = key.version,
                          .now = now_,
                          .words = key.words,
                          .mode = key.trial ? Mode::kChunks : Mode::kRecord};
  if (place == 0) hold.commands = Commands();
  return {place, EditOf(key.bucket, key.client_key, storage::PackHold(hold)), tries_};
}

void TransactionOp::AskRecord(MonotonicTime now, std::vector<Ask>* asks) {
  const bool is_time = phase_ == Phase::kMaking || (phase_ == Phase::kLooking && expects_writes_);
  if (is_time && made_ == Step::kIdle) {
    made_ = Step::kAsked;
    ++open_;
    beat_at_ = now + FinishOp::kBeatEvery;
    asks->push_back({Ask::kRecord, EditOfRecord(record_, "EDDY.BEGIN", "0"), tries_});
  } else if (phase_ == Phase::kDeciding && asked_verdict_ == Step::kIdle) {
    asked_verdict_ = Step::kAsked;
    ++open_;
    const std::vector<std::string> held = HeldKeys();
    const std::vector<std::string_view> keys(held.begin(), held.end());
    asks->push_back({Ask::kRecord, EditOfRecord(record_, "EDDY.COMMIT", PackWords(keys)), tries_});
  } else if (made_ == Step::kDone && !beat_open_ && now >= beat_at_ && phase_ != Phase::kDeciding) {
    beat_open_ = true;
    beat_at_ = now + FinishOp::kBeatEvery;
    asks->push_back(
        {Ask::kBeat, EditOfRecord(record_, "EDDY.BEGIN", std::to_string(++beats_)), tries_});
  }
}

std::vector<Ask> TransactionOp::TakeAsks(MonotonicTime now) {
  std::vector<Ask> asks;
  const bool fails = conflict_ || refused_;
  for (;;) {
    if (phase_ == Phase::kEnded || phase_ == Phase::kRunning) return asks;
    if (fails && open_ == 0) {
      End(recorded_ || !refused_ ? recorded_ : wire::ClientReply{.error = refused_});
      return asks;
    }
    if (fails || now < ask_at_) return asks;
    AskRecord(now, &asks);
    for (; next_ < keys_.size() && open_ < kAsksMax; ++next_) {
      if (!IsOfPhase(keys_[next_]) || steps_[next_] != Step::kIdle) continue;
      steps_[next_] = Step::kAsked;
      ++open_;
      asks.push_back(AskOf(next_));
    }
    if (open_ > 0 || next_ < keys_.size()) return asks;
    EndPhase();
  }
}

void TransactionOp::EndPhase() {
  switch (phase_) {
    case Phase::kLooking:
      // The run that found more keys may have guessed replies too. Trying those now saves a run.
      Enter(Phase::kTrying);
      break;
    case Phase::kCopying:
      phase_ = Phase::kRunning;
      break;
    case Phase::kTrying:
      Enter(Phase::kCopying);
      break;
    case Phase::kMaking:
      Enter(Phase::kHolding);
      break;
    case Phase::kHolding:
      Enter(Phase::kLookingAgain);
      break;
    case Phase::kLookingAgain:
      // Who only reads has seen all at one moment.
      if (HeldKeys().empty()) return End(wire::ClientReply{.result = std::move(output_.reply)});
      Enter(Phase::kDeciding);
      break;
    default:
      break;
  }
}

void TransactionOp::Answered(MonotonicTime now, const Ask& ask, wire::ClientReply&& reply) {
  if (ask.tries != tries_ || phase_ == Phase::kEnded) return;
  if (ask.about == Ask::kBeat) {
    beat_open_ = false;
    return;
  }
  --open_;
  if (ask.about == Ask::kRecord) {
    AnsweredByRecord(now, std::move(reply));
  } else {
    const bool had_conflict = std::exchange(conflict_, false);
    AnsweredByKey(now, ask.about, std::move(reply));
    common_conflict_ |= conflict_ && keys_[ask.about].programs > followers_.size();
    conflict_ |= had_conflict;
  }
}

void TransactionOp::AnsweredByRecord(MonotonicTime now, wire::ClientReply&& reply) {
  const auto value = types::ReplyReader(reply.result).Next();
  const bool says = !reply.error && value && value->kind != types::ReplyKind::kNull;
  if (phase_ != Phase::kDeciding) {
    made_ = Step::kDone;
    // If the record's leader has failed, the next try finds its successor.
    const bool may_retry =
        reply.error && reply.error->code == Code::kUnknownOutcome && now < coordination_.deadline;
    if (reply.error && !may_retry) return Refuse(*std::move(reply.error));
    conflict_ |= !says;
    return;
  }
  if (!reply.error) {
    if (!says) {
      // Aborted: somebody has waited for it too long. Or committed, finished and forgotten, if the
      // answer was lost before: then it must not run again.
      if (may_be_committed_) return EndUnknown("its record is gone");
      conflict_ = true;
      return;
    }
    committed_ = true;
    return End(wire::ClientReply{.needed = reply.needed,
                                 .answered = reply.answered,
                                 .primaries = reply.primaries,
                                 .result = std::move(output_.reply)});
  }
  may_be_committed_ |= reply.error->code == Code::kUnknownOutcome;
  if (now + kAskAgainAfter < coordination_.deadline) {
    asked_verdict_ = Step::kIdle;
    ask_at_ = now + kAskAgainAfter;
    return;
  }
  if (!may_be_committed_) return Refuse(*std::move(reply.error));
  EndUnknown(reply.error->text);
}

void TransactionOp::EndUnknown(std::string_view why) {
  End(wire::ClientReply{
      .error = Error{Code::kUnknownOutcome,
                     fmt::format("the transaction may be committed, as a whole or not at all: read "
                                 "one of its keys ({})",
                                 why)}});
}

void TransactionOp::AnsweredByKey(MonotonicTime now, size_t place, wire::ClientReply&& reply) {
  Key& key = keys_[place];
  steps_[place] = Step::kDone;
  const auto value = types::ReplyReader(reply.result).Next();
  if (phase_ == Phase::kCopying) {
    // It only improves the guesses, so the transaction can do without it.
    key.is_copied = true;
    if (reply.error || seen_bytes_ + reply.result.size() > kSeenBytesMax) return;
    NoteSeen(reply.result.size());
    key.record = std::move(reply.result);
  } else if (reply.error) {
    const Code code = reply.error->code;
    const bool hopeless = phase_ == Phase::kLooking || code == Code::kTooLarge ||
                          code == Code::kInvalidArgument || code == Code::kUnsupported ||
                          now >= coordination_.deadline;
    if (hopeless) return Refuse(*std::move(reply.error));
    conflict_ = true;
  } else if (!value) {
    Refuse({Code::kUnsupported, "a replica of one of the keys runs an older version; upgrade it"});
  } else if (phase_ == Phase::kLooking) {
    key.record = value->text;
    key.seen = true;
    key.version = storage::VersionAt(key.record);
    if (storage::HasVotedChunks(key.record)) BeginTrial(key.name);
    NoteSeen(key.record.size());
  } else if (phase_ == Phase::kTrying) {
    // Any other answer says that the key has changed, or is locked.
    conflict_ |= !key.trial->Learn(reply.result);
  } else if (phase_ == Phase::kHolding) {
    conflict_ |= value->kind != types::ReplyKind::kStatus;
    if (value->kind != types::ReplyKind::kInteger) return;
    // The answer does not say which command of a group it is about, so each has to ask alone.
    if (!followers_.empty()) return Refuse({Code::kBusy, "a command was resent; try again"});
    recorded_ = RecordedIn(reply);
  } else if (value->kind != types::ReplyKind::kStatus) {
    conflict_ |= storage::VersionAt(value->text) != key.version;
  } else if (value->text > record_) {
    // Whoever began later does not wait for this one.
    met_.emplace_back(EncodedKeyOf(key), value->text);
    steps_[place] = Step::kIdle;
    next_ = std::min(next_, place);
    ask_at_ = now + kLookAgainAfter;
  } else {
    conflict_ = true;
  }
}

void TransactionOp::NoteSeen(size_t bytes) {
  seen_bytes_ += bytes;
  if (seen_bytes_ <= kSeenBytesMax) return;
  Refuse({Code::kTooLarge, fmt::format("its keys hold more than {} bytes together, which is the "
                                       "most for a transaction; use fewer of them at once",
                                       kSeenBytesMax)});
}

void TransactionOp::End(std::optional<wire::ClientReply> reply) {
  if (!reply && tries_ >= kTriesMax) {
    reply = wire::ClientReply{
        .error =
            Error{Code::kBusy, "nothing written: other clients kept changing its keys; try again",
                  Reason::kContended}};
  }
  reply_ = std::move(reply);
  phase_ = Phase::kEnded;
}

std::vector<std::string> TransactionOp::HeldKeys() const {
  std::vector<std::string> held;
  for (const Key& key : keys_) {
    if (!key.words.empty()) held.push_back(EncodedKeyOf(key));
  }
  return held;
}

}  // namespace eddy::node

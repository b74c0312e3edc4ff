#include "node/features/commands/transactions/finish_op.h"

#include <utility>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/verdict.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/intent.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

// Most are ended by their coordinators before that.
constexpr Duration kLookAfter = std::chrono::milliseconds(20);
constexpr Duration kLookEvery = std::chrono::milliseconds(100);

}  // namespace

FinishOp::FinishOp(MonotonicTime now, std::string record, bool committed,
                   std::vector<std::string> keys)
    : record_(std::move(record)),
      until_(now + kTime),
      keys_(std::move(keys)),
      known_(keys_.begin(), keys_.end()),
      phase_(committed ? Phase::kSettling : Phase::kAborting),
      committed_(committed) {}

FinishOp::FinishOp(MonotonicTime now, std::string record, std::string key)
    : record_(std::move(record)),
      until_(now + kTime),
      keys_{std::move(key)},
      known_(keys_.begin(), keys_.end()),
      phase_(Phase::kLooking),
      ask_at_(now + kLookAfter),
      said_since_(now) {}

void FinishOp::Meet(std::string key) {
  if (phase_ != Phase::kEnded && known_.insert(key).second) keys_.push_back(std::move(key));
}

void FinishOp::Conclude(MonotonicTime now, bool committed, std::vector<std::string> keys) {
  for (std::string& key : keys) Meet(std::move(key));
  if (phase_ != Phase::kLooking) return;
  phase_ = committed ? Phase::kSettling : Phase::kAborting;
  committed_ = committed;
  ++questions_;
  asked_ = false;
  ask_at_ = now;
}

std::vector<Ask> FinishOp::TakeAsks(MonotonicTime now) {
  std::vector<Ask> asks;
  if (phase_ != Phase::kEnded && now >= until_) phase_ = Phase::kEnded;
  if (phase_ == Phase::kSettling) {
    for (; next_ < keys_.size() && open_ < kAsksMax; ++next_) {
      const auto key = storage::DecodeKey(keys_[next_]);
      if (!key) continue;
      ++open_;
      asks.push_back(
          {.about = next_,
           .request = EditOf(key->bucket, key->key, storage::PackSettle({record_, committed_}))});
    }
    if (open_ == 0) Settled();
  }
  if (phase_ == Phase::kSettling || phase_ == Phase::kEnded || asked_ || now < ask_at_) return asks;
  asked_ = true;
  Ask ask{.about = Ask::kRecord, .tries = ++questions_};
  if (phase_ == Phase::kLooking) {
    ask.request = {
        .bucket = storage::BucketOfTransaction(record_),
        .key = record_,
        .action = wire::GetAction{.words = PackWords(std::vector<std::string_view>{"GET"})}};
  } else {
    ask.request = EditOfRecord(record_, phase_ == Phase::kAborting ? "EDDY.ABORT" : "EDDY.FORGET");
  }
  asks.push_back(std::move(ask));
  return asks;
}

void FinishOp::Answered(MonotonicTime now, const Ask& ask, const wire::ClientReply& reply) {
  if (phase_ == Phase::kEnded) return;
  if (ask.about == Ask::kRecord) {
    if (ask.tries == questions_) AnsweredByRecord(now, reply);
    return;
  }
  --open_;
  failed_ |= reply.error.has_value();
}

void FinishOp::AnsweredByRecord(MonotonicTime now, const wire::ClientReply& reply) {
  asked_ = false;
  if (phase_ == Phase::kForgetting) {
    phase_ = Phase::kEnded;
    return;
  }
  ask_at_ = now + kLookEvery;
  if (reply.error) return;
  const auto value = types::ReplyReader(reply.result).Next();
  const std::string text(value ? value->text : std::string_view());
  const types::Verdict verdict = types::VerdictIn(text);
  if (verdict.committed()) {
    if (const auto keys = UnpackWords(verdict.keys)) {
      for (const std::string_view key : *keys) Meet(std::string(key));
    }
    return Settle(true);
  }
  if (phase_ == Phase::kAborting) return Settle(false);
  if (text != std::exchange(said_, text)) said_since_ = now;
  // What has expired by one clock may be there by another one: only a change makes sure.
  if (!verdict.pending() || now >= said_since_ + kPatience) {
    phase_ = Phase::kAborting;
    ask_at_ = now;
  }
}

void FinishOp::Settle(bool committed) {
  phase_ = Phase::kSettling;
  committed_ = committed;
}

void FinishOp::Settled() {
  // It is kept as long as one of its keys may be held.
  phase_ = committed_ && !failed_ ? Phase::kForgetting : Phase::kEnded;
  ask_at_ = {};
}

}  // namespace eddy::node

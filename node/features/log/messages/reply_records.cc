#include "node/features/log/messages/reply_records.h"

#include <chrono>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// Each key is written once, so all can have the same dot.
constexpr lattice::Dot kReplyDot{.actor = {.high = 0x7265706c79000000, .low = 0}, .counter = 1};
// A leader may die between dropping an outcome and deleting its record.
constexpr std::chrono::hours kReplyExpiresAfter{1};

std::string EncodeReplyRecord(std::vector<lattice::Sibling> siblings) {
  lattice::CausalContext context;
  context.Add({kReplyDot.actor, 0, kReplyDot.counter});
  return storage::EncodeRecord(
      *lattice::Record::FromParts(std::move(context), std::move(siblings)));
}

wire::ClientReply ReplyIsUnreadable(const Error& cause) {
  return {.error = Error{Code::kUnknownOutcome,
                         fmt::format("it was done, but its reply cannot be read ({}); read the key "
                                     "before you repeat it",
                                     cause.text)}};
}

}  // namespace

std::string ReplyRecords::KeyOf(RequestId request) const {
  const std::string bucket = storage::NameOfLog(database_).first;
  const std::string key =
      fmt::format("{{{}}}reply-{:x}-{:x}", database_, request.client, request.sequence);
  return storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
}

void ReplyRecords::Write(RequestId request, std::string_view reply, WallTime now,
                         LogEntry* entry) const {
  std::vector<lattice::Sibling> one(1, {.dot = kReplyDot});
  one.front().value = reply;
  one.front().expires_at = now + kReplyExpiresAfter;
  entry->Add(KeyOf(request), {}, EncodeReplyRecord(std::move(one)));
}

void ReplyRecords::Delete(RequestId request, LogEntry* entry) const {
  entry->Add(KeyOf(request), {}, EncodeReplyRecord({}));
}

wire::ClientReply ReplyRecords::ReplyIn(std::string_view record) {
  if (const auto reply = storage::OnlyValueIn(record)) return {.result = std::string(*reply)};
  return {.error = Error{Code::kUnknownOutcome, std::string(kLostReply), Reason::kReplyLost}};
}

void ReplyRecords::AnswerFromQuorum(OpContext& context, RequestId request,
                                    const Coordination& resent) {
  Operations& operations = node_.operations;
  if (operations.full()) {
    return AnswerAndCount(context, resent.origin, ReplyIsUnreadable(TooManyOperations()));
  }
  Coordination read = resent;
  const uint64_t op = read.op = operations.NextId();
  read.origin = {.to = ToEditQueue{}, .since = context.now.monotonic};
  read.key = KeyOf(request);
  readers_.emplace(read.key, resent.origin);
  auto& made = operations.Make<GetOp>(std::move(read), wire::GetAction{.all_siblings = true});
  operations.Settle(op, made, made.Begin(context));
}

bool ReplyRecords::Take(OpContext& context, const OpenedKey& opened) {
  const auto reader = readers_.extract(opened.key);
  if (reader.empty()) return false;
  AnswerAndCount(context, reader.mapped(),
                 opened.error ? ReplyIsUnreadable(*opened.error) : ReplyIn(opened.record));
  return true;
}

}  // namespace eddy::node

#include "server/api/http/data/batch_run.h"

#include <utility>

#include "node/features/commands/write_size.h"
#include "server/api/http/data/shown_key.h"

namespace eddy::server {

BatchRun::BatchRun(Front* front, std::weak_ptr<BatchTurn> turn, BatchCalls calls,
                   std::optional<wire::SessionToken> session, bool has_frames, Done done)
    : front_(front),
      turn_(std::move(turn)),
      calls_(std::move(calls)),
      session_(std::move(session)),
      done_(std::move(done)),
      document_(has_frames),
      results_(calls_.size()) {}

void BatchRun::Begin(std::unique_ptr<ReplyMemory::Charge> charge) {
  charge_ = std::move(charge);
  SubmitMore();
}

bool BatchRun::MaySubmitNext() {
  constexpr size_t kOperationBytes = 64;
  // Enough to share a sync.
  constexpr size_t kInFlightMax = 128;
  const size_t in_flight = submitted_ - answered_;
  if (submitted_ == calls_.size() || in_flight == kInFlightMax) return false;
  const std::shared_ptr<BatchTurn> turn = turn_.lock();
  const Result<KvCall>& next = calls_[submitted_];
  if (!turn || !next) return true;
  // An operation costs at least twice as much as a pipelined Redis command.
  const ClientTurns::Command work{.bytes = node::ValueBytesOf(next->request),
                                  .queued = 1,
                                  .unanswered = in_flight,
                                  .bytes_behind = kOperationBytes * (calls_.size() - submitted_)};
  if (turn->connection().MayRun(front_->now().monotonic, work)) return true;
  if (in_flight == 0) turn->Await([self = shared_from_this()] { self->SubmitMore(); });
  return false;
}

void BatchRun::SubmitMore() {
  while (MaySubmitNext()) {
    const size_t place = submitted_++;
    if (!calls_[place]) {
      Take(place, {.error = calls_[place].error()});
      continue;
    }
    wire::ClientRequest& request = calls_[place]->request;
    if (session_) {
      request.seen = session_->SeenOf(request.bucket, request.key);
      calls_[place]->reply.session = KvSession{{}, request.bucket, request.key};
    }
    const bool is_retry = request.sent_ago != Duration();
    front_->Submit(std::move(request), [self = shared_from_this(), place,
                                        is_retry](wire::ClientReply&& reply) {
      // The error of a retry says nothing about the first attempt, which may even have caused it.
      if (is_retry && reply.error && reply.error->code != Code::kUnknownOutcome) {
        self->Take(place, {.error = Error{Code::kUnknownOutcome,
                                          "an earlier attempt may be stored; this one: " +
                                              reply.error->text}});
      } else {
        self->Take(place, std::move(reply));
      }
      self->SubmitMore();
    });
  }
  if (answered_ < calls_.size()) return;
  if (const auto turn = turn_.lock()) {
    turn->connection().NoteReplies(calls_.size(), value_bytes_);
    turn->connection().EndTurn(front_->moment());
  }
  JsonWriter json;
  json.BeginObject().Name("results").BeginArray();
  for (std::string& result : results_) json.Raw(std::exchange(result, {}));
  HttpReply answer = document_.Finish(200, json.EndArray().EndObject().Take());
  if (session_) answer.headers.emplace_back(kSessionHeader, session_->ToText());
  done_(answer);
}

void BatchRun::Take(size_t place, wire::ClientReply&& reply) {
  const size_t bytes = value_bytes_ + ShownBytesOf(reply);
  const bool fits = value_bytes_ == 0
                        ? bytes <= kRecordBytesMax
                        : bytes <= kValueBytesMax && (!charge_ || charge_->TryGrowTo(bytes));
  if (fits) value_bytes_ = bytes;
  if (fits && charge_) charge_->GrowTo(bytes);
  KvReplyForm form = calls_[place] ? std::move(calls_[place]->reply) : KvReplyForm();
  if (const auto seen = std::exchange(form.session, std::nullopt)) {
    session_->Note(seen->bucket, seen->key, reply.seen, reply.primaries);
  }
  results_[place] =
      BatchResult(std::move(reply), std::move(form), fits, front_->now().wall, &document_);
  ++answered_;
}

}  // namespace eddy::server

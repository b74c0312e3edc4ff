// The part of RespPipeline that sends what its RespSendQueue releases.
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "server/resp/resp_clients.h"
#include "server/resp/resp_pipeline.h"

namespace eddy::server {

RespSendQueue& RespPipeline::SendQueue() {
  if (queue_ == nullptr) {
    queue_ = std::make_unique<RespSendQueue>(batching_ != nullptr ? *batching_ : RespBatchLimits());
  }
  return *queue_;
}

void RespPipeline::RunInOrder(RespQueuedProgram program, bool writes) {
  const size_t bytes = program.part.size() + program.keys.size() * RespBatchLimits::kBytesOfKey;
  Place& place = PushPlace();
  place.open = 1;
  place.held_bytes = 2 * bytes;  // its steps have a copy
  held_bytes_ += place.held_bytes;
  ++queued_programs_;
  SendQueue().PushBack({.place = end_place_ - 1,
                        .database = client_->database,
                        .bytes = bytes,
                        .writes = writes,
                        .may_batch = true,
                        .program = std::make_unique<RespQueuedProgram>(std::move(program))});
}

void RespPipeline::SendQueued() {
  using enum RespSendQueue::Next;
  while (!closed_ && !running_program_ && ready_.first == kNone) {
    switch (queue_->Plan()) {
      case kNothing:
        return;
      case kRefusal:
        AnswerQueued(queue_->Pop(), queue_->refusal());
        if (Flush()) outlet_->Wake();
        break;
      case kRequest: {
        const RespSendQueue::Entry& next = queue_->front();
        const Access access = AccessOf(next.request, next.has_log);
        if (!IsLaneOpen(next.request.key, access)) return;
        RespSendQueue::Entry entry = queue_->Pop();
        BeginOperation(entry.place, entry.part, access, std::move(entry.request));
        break;
      }
      case kProgram:
        if (operations_open_ == 0) RunQueuedProgram(queue_->Pop());
        return;
      case kBatch:
        if (operations_open_ > 0 || !outlet_->MayStart(0)) return;
        SendBatch();
        break;
    }
  }
}

void RespPipeline::RunQueuedProgram(RespSendQueue::Entry entry) {
  running_program_ = entry.place;
  const InputAge::Scope scope(input_age_, PlaceAt(entry.place).arrival);
  entry.program->alone([anchor = anchor_, number = entry.place](const Write& write) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr) return;
    pipeline->running_program_.reset();
    --pipeline->queued_programs_;
    pipeline->Fill(number, write);
    pipeline->SubmitReady();
  });
}

void RespPipeline::SendBatch() {
  std::string name;
  AppendBigEndian64(&name, client_->id);
  AppendBigEndian64(&name, ++batches_sent_);
  // The time tells it from those of an earlier process, which numbered its clients alike.
  const auto time = static_cast<uint64_t>(front_->now().wall.time_since_epoch().count());
  const uint64_t id = Hash64(name, time) | 1;
  const InputAge::Scope scope(input_age_, PlaceAt(queue_->front().place).arrival);
  front_->Submit(queue_->TakeBatch(id), [anchor = anchor_, id](const wire::ClientReply& reply) {
    if (RespPipeline* const pipeline = *anchor) pipeline->OnBatchReply(id, reply);
  });
}

void RespPipeline::OnBatchReply(uint64_t id, const wire::ClientReply& reply) {
  if (closed_) return;
  for (auto& [entry, own] : queue_->EndBatch(id, reply)) {
    if (entry.writes && own.error) queue_->NoteFailure(entry.place, *own.error);
    AnswerQueued(entry, std::move(own));
  }
  Continue();
}

void RespPipeline::AnswerQueued(const RespSendQueue::Entry& entry, wire::ClientReply&& reply) {
  Place& place = PlaceAt(entry.place);
  place.render = nullptr;  // in a batch, GET and SET answer like any other command
  if (entry.program != nullptr) {
    --queued_programs_;
    place.held_bytes += reply.result.size();
    held_bytes_ += reply.result.size();
    place.bytes = std::exchange(reply.result, {});
  }
  TakeReply(&place, entry.part, entry.writes, std::move(reply));
}

void RespPipeline::Handle::NoteWrite(const wire::ClientReply& reply) const {
  RespPipeline* const pipeline = anchor_ == nullptr ? nullptr : *anchor_;
  if (pipeline == nullptr) return;
  pipeline->last_answered_ = reply.answered;
  if (reply.error && pipeline->running_program_) {
    pipeline->queue_->NoteFailure(*pipeline->running_program_, *reply.error);
  }
}

}  // namespace eddy::server

#include "server/api/redis/connection/resp_lanes.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/prefetch.h"
#include "node/features/commands/reads/read_run.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

size_t RespBytesOfReply(const wire::ClientReply& reply) {
  size_t bytes = reply.context.size() + reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  return bytes;
}

uint32_t RespLanes::NewOperation() {
  ++open_;
  if (free_ == kNone) {
    operations_.emplace_back();
    return static_cast<uint32_t>(operations_.size() - 1);
  }
  return std::exchange(free_, operations_[free_].next);
}

void RespLanes::FreeOperations() {
  std::vector<Operation>().swap(operations_);
  free_ = kNone;
}

void RespLanes::FreeMemory() {
  FreeOperations();
  lanes_.reset();
}

void RespLanes::Append(Queue* queue, uint32_t index) {
  operations_[index].next = kNone;
  if (queue->first == kNone) {
    queue->first = index;
  } else {
    operations_[queue->last].next = index;
  }
  queue->last = index;
}

uint32_t RespLanes::PopFirst(Queue* queue) {
  return std::exchange(queue->first, operations_[queue->first].next);
}

// --- Lanes

RespLanes::Access RespLanes::AccessOf(const wire::ClientRequest& request) {
  if (!request.IsWrite()) return Access::kRead;
  return std::holds_alternative<wire::EditAction>(request.action) ? Access::kEdit : Access::kWrite;
}

bool RespLanes::Lane::Enter(Access wanted) {
  if (entered > 0 && access != wanted) return false;
  ++entered;
  access = wanted;
  return true;
}

void RespLanes::Add(Part part, wire::ClientRequest&& request, bool may_join_run) {
  if (lanes_ == nullptr) lanes_ = std::make_unique<Lanes>();
  const uint32_t index = NewOperation();
  Operation& added = operations_[index];
  added.place = part.place;
  added.part = part.number;
  added.key_hash = Hash64(request.key);
  if (free_ != kNone) PrefetchObject(operations_[free_]);
  added.access = AccessOf(request);
  added.may_join_run = may_join_run && pacer_.KeysMax(part.place) > 1;

  Lane& lane = (*lanes_)[added.lane()];
  const bool has_entered = lane.waiting.first == kNone && lane.Enter(added.access);
  if (has_entered && MayLeaveAtOnce(added)) return Submit(index, std::move(request));
  added.request = std::move(request);
  Append(has_entered ? &ready_ : &lane.waiting, index);
}

void RespLanes::Leave(Lane* lane) {
  --lane->entered;
  while (lane->waiting.first != kNone && lane->Enter(operations_[lane->waiting.first].access)) {
    const uint32_t index = PopFirst(&lane->waiting);
    if (MayLeaveAtOnce(operations_[index])) {
      Submit(index, std::move(operations_[index].request));
    } else {
      Append(&ready_, index);
    }
  }
}

void RespLanes::RefuseWaiting(Lane* lane, uint64_t key_hash, const Error& cause) {
  for (Queue waiting = std::exchange(lane->waiting, {}); waiting.first != kNone;) {
    const uint32_t index = PopFirst(&waiting);
    Operation& operation = operations_[index];
    if (operation.key_hash != key_hash) {
      Append(&lane->waiting, index);
      continue;
    }
    operation.request = {};
    host_.SettlePart(
        {operation.place, operation.part},
        {.error =
             Error{Code::kBusy,
                   "nothing done, because an earlier command on this key failed: " + cause.text}},
        SentAs::kRead);
    operation.next = std::exchange(free_, index);
    --open_;
  }
}

// --- Requests

bool RespLanes::HasRoomFor(const Operation& operation) {
  return submitted_ < limits_.submitted_max &&
         host_.MaySubmit(operation.access == Access::kRead ? reads_submitted_ : 0);
}

bool RespLanes::MayLeaveAtOnce(const Operation& operation) {
  return ready_.first == kNone && !operation.may_join_run && HasRoomFor(operation);
}

bool RespLanes::SubmitNext() {
  if (ready_.first == kNone || !HasRoomFor(operations_[ready_.first])) return false;
  if (SubmitRun()) return true;
  const uint32_t index = PopFirst(&ready_);
  Submit(index, std::move(operations_[index].request));
  return true;
}

void RespLanes::Submit(uint32_t index, wire::ClientRequest&& request) {
  ++submitted_;
  if (operations_[index].access == Access::kRead) ++reads_submitted_;
  host_.Submit(operations_[index].place, std::move(request), {index, index});
}

bool RespLanes::SubmitRun() {
  const Operation& first = operations_[ready_.first];
  const auto joins = [&](uint32_t index) {
    return index != kNone && operations_[index].may_join_run &&
           operations_[index].request.bucket == first.request.bucket;
  };
  if (!first.may_join_run || !joins(first.next)) return false;
  size_t room = std::min(pacer_.KeysMax(first.place), limits_.submitted_max - submitted_);
  if (room < 2) return false;
  Queue run;
  node::ReadRunBuilder reads;
  for (; room > 0 && joins(ready_.first); --room) {
    reads.Add(operations_[ready_.first].request);
    Append(&run, PopFirst(&ready_));
    ++submitted_;
    ++reads_submitted_;
  }
  host_.Submit(first.place, std::move(reads).Finish(first.request.bucket), run);
  return true;
}

// --- Replies

void RespLanes::OnReply(Queue sent, wire::ClientReply&& reply) {
  // A run has at least two reads.
  if (sent.first != sent.last) return EndRun(sent, reply);
  const Operation& operation = operations_[sent.first];
  __builtin_prefetch(&(*lanes_)[operation.lane()]);
  --submitted_;
  if (operation.access != Access::kRead) return End(sent.first, std::move(reply), SentAs::kWrite);
  --reads_submitted_;
  pacer_.NoteReply(RespBytesOfReply(reply));
  End(sent.first, std::move(reply), SentAs::kRead);
}

void RespLanes::EndRun(Queue run, const wire::ClientReply& reply) {
  const uint64_t last_place = operations_[run.last].place;
  Queue unread;
  size_t keys = 0;
  size_t read = 0;
  for (ByteReader results(reply.result); run.first != kNone; ++keys) {
    const uint32_t index = PopFirst(&run);
    --submitted_;
    --reads_submitted_;
    // An error may concern only one key, so each gets its own.
    const std::string_view result = results.Bytes();
    if (reply.error || result.empty()) {
      operations_[index].may_join_run = false;
      Append(&unread, index);
      continue;
    }
    ++read;
    pacer_.NoteReply(result.size());
    End(index, {.result = std::string(result)}, SentAs::kPartOfRun);
  }
  4 * read >= 3 * keys ? pacer_.NoteSuccess() : pacer_.NoteFailure(last_place);
  // They go first, because the replies of later reads would pile up behind them.
  if (unread.first != kNone) {
    operations_[unread.last].next = ready_.first;
    ready_ = {unread.first, ready_.first == kNone ? unread.last : ready_.last};
  }
}

void RespLanes::End(uint32_t index, wire::ClientReply&& reply, SentAs sent_as) {
  Operation& operation = operations_[index];
  if (reply.error && RespIsTemporary(*reply.error)) {
    RefuseWaiting(&(*lanes_)[operation.lane()], operation.key_hash, *reply.error);
  }
  host_.SettlePart({operation.place, operation.part}, std::move(reply), sent_as);
  operation.next = std::exchange(free_, index);
  --open_;
  Leave(&(*lanes_)[operation.lane()]);
  if (open_ == 0 && operations_.size() > limits_.kept_max) FreeOperations();
}

}  // namespace eddy::server

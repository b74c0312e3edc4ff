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
#include "server/api/redis/connection/slot_batch.h"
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

void RespLanes::FreeMemory() {
  std::vector<Operation>().swap(operations_);
  free_ = kNone;
  lanes_ = {};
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

bool RespLanes::Lane::Enter(const Operation& operation) {
  if (entered == 0) {
    access = operation.access;
    key_hash = operation.key_hash;
    place = operation.place;
  }
  const bool has_key = key_hash == operation.key_hash;
  const bool has_command = place == operation.place;
  if (access != operation.access || !(has_command || (has_key && access != Access::kRead))) {
    return false;
  }
  if (!has_key) key_hash = kSeveral;
  if (!has_command) place = kSeveral;
  ++entered;
  return true;
}

void RespLanes::Add(Part part, RespSlot slot, wire::ClientRequest&& request,
                    const Company& company) {
  const uint32_t index = NewOperation();
  Operation& added = operations_[index];
  added.place = part.place;
  added.part = part.number;
  added.slot = slot;
  added.key_hash = Hash64(request.key);
  if (free_ != kNone) PrefetchObject(operations_[free_]);
  added.access = AccessOf(request);
  added.company = company;
  added.company.may_join_run &= pacer_.KeysMax(part.place) > 1;

  Lane& lane = lanes_[std::to_underlying(slot)];
  const bool has_entered = lane.waiting.first == kNone && lane.Enter(added);
  const bool expects_company =
      added.company.may_join_run ||
      (company.batch != nullptr && (RespIsColocated(slot) || request.key.contains('{')));
  if (has_entered && !expects_company && ready_.first == kNone && HasRoomFor(added)) {
    return Submit(index, std::move(request));
  }
  added.request = std::move(request);
  Append(has_entered ? &ready_ : &lane.waiting, index);
}

void RespLanes::Advance(RespSlot slot, Lane* lane) {
  while (lane->waiting.first != kNone && lane->Enter(operations_[lane->waiting.first])) {
    Append(&ready_, PopFirst(&lane->waiting));
  }
  if (lane->entered == 0) lanes_.Erase(std::to_underlying(slot));
}

// --- Requests

bool RespLanes::HasRoomFor(const Operation& operation) {
  return submitted_ < limits_.submitted_max &&
         host_.MaySubmit(operation.access == Access::kRead ? reads_submitted_ : 0);
}

bool RespLanes::SubmitNext() {
  if (ready_.first == kNone || !HasRoomFor(operations_[ready_.first])) return false;
  Lane* const lane = lanes_.Find(std::to_underlying(operations_[ready_.first].slot));
  const bool may_lead_group = lane->entered == 1 && lane->waiting.first != kNone;
  if (may_lead_group && (SubmitRunInSlot(lane) || SubmitBatch(lane))) return true;
  if (SubmitRunOfSlots()) return true;
  const uint32_t index = PopFirst(&ready_);
  Submit(index, std::move(operations_[index].request));
  return true;
}

void RespLanes::Submit(uint32_t index, wire::ClientRequest&& request) {
  ++submitted_;
  if (operations_[index].access == Access::kRead) ++reads_submitted_;
  operations_[index].leads = Group::kNone;
  host_.Submit(operations_[index].place, std::move(request), {index, index});
}

bool RespLanes::SubmitRunOfSlots() {
  Operation& first = operations_[ready_.first];
  const auto joins = [&](uint32_t index) {
    return index != kNone && operations_[index].company.may_join_run &&
           operations_[index].request.bucket == first.request.bucket;
  };
  if (!first.company.may_join_run || !joins(first.next)) return false;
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
  first.leads = Group::kRunOfSlots;
  host_.Submit(first.place, std::move(reads).Finish(first.request.bucket), run);
  return true;
}

bool RespLanes::SubmitRunInSlot(Lane* lane) {
  const Operation& first = operations_[ready_.first];
  if (!first.company.may_join_run) return false;
  const size_t room = pacer_.KeysMax(first.place);
  node::ReadRunBuilder reads;
  reads.Add(first.request);
  size_t count = 1;
  uint32_t index = lane->waiting.first;
  for (; index != kNone && count < room && operations_[index].company.may_join_run; ++count) {
    reads.Add(operations_[index].request);
    index = operations_[index].next;
  }
  // A few reads before a write are better off in its batch.
  if (count < (index == kNone ? 2 : SlotBatch::kPartsMin)) return false;
  SubmitGroup(lane, Group::kRunInSlot, count, std::move(reads).Finish(first.request.bucket));
  return true;
}

bool RespLanes::SubmitBatch(Lane* lane) {
  const Operation& first = operations_[ready_.first];
  if (first.company.batch == nullptr) return false;
  SlotBatch batch(first.company.database, first.company.batch);
  if (!batch.Add(first.request)) return false;
  for (uint32_t index = lane->waiting.first; index != kNone; index = operations_[index].next) {
    const Operation& next = operations_[index];
    if (next.company.batch == nullptr || !batch.Add(next.request)) break;
  }
  if (batch.size() < std::min(SlotBatch::kPartsMin, first.company.batch->parts_max)) return false;
  SubmitGroup(lane, Group::kBatch, batch.size(), batch.Request());
  return true;
}

// A group counts as one request, since its reply is bounded like that of a single read.
void RespLanes::SubmitGroup(Lane* lane, Group kind, size_t count, wire::ClientRequest&& request) {
  Queue group;
  Append(&group, PopFirst(&ready_));
  for (; lane->entered < count; ++lane->entered) Append(&group, PopFirst(&lane->waiting));
  lane->key_hash = lane->place = kSeveral;
  ++submitted_;
  ++reads_submitted_;
  operations_[group.first].leads = kind;
  host_.Submit(operations_[group.first].place, std::move(request), group);
}

// --- Replies

void RespLanes::OnReply(Queue sent, wire::ClientReply&& reply) {
  const Operation& first = operations_[sent.first];
  const bool is_read = first.access == Access::kRead;
  if (first.leads == Group::kRunOfSlots) {
    EndRunOfSlots(sent, reply);
  } else if (first.leads != Group::kNone) {
    --submitted_;
    --reads_submitted_;
    first.leads == Group::kBatch ? EndBatch(sent, reply) : EndRunInSlot(sent, reply);
  } else {
    --submitted_;
    if (is_read) {
      --reads_submitted_;
      pacer_.NoteReply(RespBytesOfReply(reply));
    }
    End(sent.first, std::move(reply), is_read ? SentAs::kRead : SentAs::kWrite);
  }
  if (open_ == 0 && operations_.size() > limits_.kept_max) FreeMemory();
}

void RespLanes::EndRunOfSlots(Queue run, const wire::ClientReply& reply) {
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
      operations_[index].company.may_join_run = false;
      Append(&unread, index);
      continue;
    }
    ++read;
    pacer_.NoteReply(result.size());
    End(index, {.result = std::string(result)}, SentAs::kReadInGroup);
  }
  4 * read >= 3 * keys ? pacer_.NoteSuccess() : pacer_.NoteFailure(last_place);
  // They go first, because the replies of later reads would pile up behind them.
  if (unread.first != kNone) {
    operations_[unread.last].next = ready_.first;
    ready_ = {unread.first, ready_.first == kNone ? unread.last : ready_.last};
  }
}

// The results behind the first unread key are dropped, because they would be older than its own.
void RespLanes::EndRunInSlot(Queue run, const wire::ClientReply& reply) {
  std::vector<std::string_view> results;
  ByteReader reader(reply.result);
  uint32_t index = run.first;
  for (; index != kNone && !reply.error; index = operations_[index].next) {
    const std::string_view result = reader.Bytes();
    if (result.empty()) break;
    results.push_back(result);
  }
  index == kNone ? pacer_.NoteSuccess() : pacer_.NoteFailure(operations_[run.last].place);
  for (; index != kNone; index = operations_[index].next) {
    operations_[index].company.may_join_run = false;
  }
  EndGroup(run, results, 0);
}

void RespLanes::EndBatch(Queue batch, const wire::ClientReply& reply) {
  const std::vector<std::string_view> results = RespRepliesInBatch(reply.result);
  if (!reply.error && !results.empty()) return EndGroup(batch, results, reply.answered);
  // One by one they need less: a SET and an addition need no primary replica.
  bool writes = false;
  for (uint32_t index = batch.first; index != kNone; index = operations_[index].next) {
    operations_[index].company.batch = nullptr;
    writes |= operations_[index].access != Access::kRead;
  }
  const bool is_unknown = writes && reply.error && reply.error->code == Code::kUnknownOutcome;
  if (!is_unknown) return EndGroup(batch, {}, 0);
  // Its reads too, because "nothing done" would promise that the writes behind them have not run.
  while (batch.first != kNone) End(PopFirst(&batch), {.error = reply.error}, SentAs::kWrite);
}

void RespLanes::EndGroup(Queue group, const std::vector<std::string_view>& results,
                         uint8_t copies) {
  const RespSlot slot = operations_[group.first].slot;
  for (size_t done = 0; done < results.size() && group.first != kNone; ++done) {
    const uint32_t index = PopFirst(&group);
    const bool is_read = operations_[index].access == Access::kRead;
    if (is_read) pacer_.NoteReply(results[done].size());
    operations_[index].request = {};
    Settle(index, {.answered = copies, .result = std::string(results[done])},
           is_read ? SentAs::kReadInGroup : SentAs::kWriteInGroup);
  }
  Lane* const lane = lanes_.Find(std::to_underlying(slot));
  lane->entered = 0;
  if (group.first != kNone) {
    operations_[group.last].next = lane->waiting.first;
    lane->waiting = {group.first, lane->waiting.first == kNone ? group.last : lane->waiting.last};
  }
  Advance(slot, lane);
}

void RespLanes::End(uint32_t index, wire::ClientReply&& reply, SentAs sent_as) {
  const RespSlot slot = operations_[index].slot;
  Lane* const lane = lanes_.Find(std::to_underlying(slot));
  if (reply.error && RespIsTemporary(*reply.error)) {
    host_.NoteFailure(slot, operations_[index].place, *reply.error);
    while (lane->waiting.first != kNone) {
      Settle(PopFirst(&lane->waiting), {.error = RespRefusalBehind(reply.error->text)},
             SentAs::kRead);
    }
  }
  Settle(index, std::move(reply), sent_as);
  --lane->entered;
  Advance(slot, lane);
}

void RespLanes::Settle(uint32_t index, wire::ClientReply&& reply, SentAs sent_as) {
  Operation& operation = operations_[index];
  if (reply.error) operation.request = {};
  host_.SettlePart({operation.place, operation.part}, std::move(reply), sent_as);
  operation.next = std::exchange(free_, index);
  --open_;
}

}  // namespace eddy::server

#include "server/resp/resp_send_queue.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string_view>
#include <variant>

#include "server/resp/programs/resp_program.h"

namespace eddy::server {

namespace {

// Whether nothing was done, for a reason that may soon pass.
bool InvitesRetry(const Error& error) {
  if (error.reason == Reason::kDiskFull || error.reason == Reason::kOverLimit) return false;
  return error.code == Code::kBusy || error.code == Code::kTimeout ||
         error.code == Code::kUnavailable;
}

// False: nothing was done, and the cause may be one of the parts, or their number.
bool FailsEveryPart(const Error& error, size_t parts) {
  return error.code == Code::kUnknownOutcome ||
         (InvitesRetry(error) && (error.code != Code::kBusy || parts == 1));
}

}  // namespace

size_t RespSendQueue::CountForBatch() const {
  size_t count = 0;
  size_t bytes = 0;
  for (const Entry& entry : waiting_) {
    if (!entry.may_batch || entry.is_refused || entry.database != front().database) break;
    bytes += entry.bytes;
    if (++count == parts_max_ || bytes >= limits_.bytes_max) break;
  }
  return count;
}

// Programs share a vote only in batches, and a batch decodes and stores each key once. Other
// requests share votes anyway, and cost less by themselves.
bool RespSendQueue::IsWorthABatch(size_t count) const {
  if (count == 1) return front().program != nullptr && front().writes;
  std::set<std::string_view> edited;
  for (size_t i = 0; i < count; ++i) {
    const Entry& entry = waiting_[i];
    if (entry.program != nullptr) return true;
    const bool edits = std::holds_alternative<wire::EditAction>(entry.request.action);
    if (edits && !edited.insert(entry.request.key).second) return true;
  }
  return false;
}

RespSendQueue::Next RespSendQueue::Plan() {
  // The leader does not record a batch of reads, so it could run again behind a successor.
  const auto has_no_successor = [](const Batch& batch) {
    return batch.is_answered || !batch.writes;
  };
  if (waiting_.empty() || batches_.size() >= limits_.in_flight_max ||
      std::ranges::any_of(batches_, has_no_successor)) {
    return Next::kNothing;
  }
  if (front().is_refused) return Next::kRefusal;
  const size_t count = CountForBatch();
  if (IsWorthABatch(count)) return Next::kBatch;
  if (!batches_.empty()) return Next::kNothing;
  for (size_t i = 0; i < count; ++i) waiting_[i].may_batch = false;
  return front().program != nullptr ? Next::kProgram : Next::kRequest;
}

RespSendQueue::Entry RespSendQueue::Pop() {
  Entry entry = std::move(waiting_.front());
  waiting_.pop_front();
  return entry;
}

wire::ClientRequest RespSendQueue::TakeBatch(uint64_t id) {
  RespProgram program;
  program.database = front().database;
  std::vector<std::string> keys;
  if (!batches_.empty()) {
    program.after = batches_.back().id;
    // At the leader, programs with the same first key wait in one queue.
    keys.push_back(batches_.back().first_key);
  }
  Batch batch{.id = id, .first_key = {}};
  const size_t count = CountForBatch();
  batch.entries.reserve(count);
  while (batch.entries.size() < count) {
    const Entry& entry = batch.entries.emplace_back(Pop());
    batch.writes |= entry.writes;
    if (entry.program != nullptr) {
      program.parts.push_back(entry.program->part);
      keys.insert(keys.end(), entry.program->keys.begin(), entry.program->keys.end());
    } else {
      program.parts.push_back(RespBatchPartOf(entry.request));
      keys.push_back(entry.request.key);
    }
  }
  std::sort(keys.begin() + 1, keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  batch.first_key = keys.front();
  if (batch.writes) program.id = id;
  batches_.push_back(std::move(batch));
  return RespRequestOf(program, keys);
}

RespSendQueue::Answers RespSendQueue::Settle(Batch* batch, const wire::ClientReply& reply) {
  std::vector<Entry>& entries = batch->entries;
  Answers answers;
  answers.reserve(entries.size());
  if (reply.error && FailsEveryPart(*reply.error, entries.size())) {
    for (Entry& entry : entries) {
      wire::ClientReply own = reply;
      if (!entry.writes && reply.error->code == Code::kUnknownOutcome) {
        own.error = Error{Code::kTimeout, "the read was not confirmed in time; try again"};
      }
      answers.emplace_back(std::move(entry), std::move(own));
    }
  } else if (!reply.error) {
    const std::vector<std::string_view> results = RespRepliesInBatch(reply.result);
    for (size_t i = 0; i < std::min(results.size(), entries.size()); ++i) {
      wire::ClientReply own{.result = std::string(results[i])};
      own.answered = reply.answered;
      answers.emplace_back(std::move(entries[i]), std::move(own));
    }
  }
  entries.erase(entries.begin(), entries.begin() + std::ssize(answers));
  if (!answers.empty()) {
    parts_max_ = std::min(2 * (entries.empty() ? parts_max_ : answers.size()), limits_.parts_max);
  } else if (reply.result != kRespTooEarly) {
    for (Entry& entry : entries) entry.may_batch = false;
  }
  return answers;
}

RespSendQueue::Answers RespSendQueue::EndBatch(uint64_t id, const wire::ClientReply& reply) {
  const auto batch = std::ranges::find(batches_, id, &Batch::id);
  Answers answers = Settle(&*batch, reply);
  batch->is_answered = true;
  if (batch->entries.empty()) batches_.erase(batch);
  if (!std::ranges::all_of(batches_, &Batch::is_answered)) return answers;
  for (; !batches_.empty(); batches_.pop_back()) {
    std::vector<Entry>& rest = batches_.back().entries;
    std::move(rest.rbegin(), rest.rend(), std::front_inserter(waiting_));
  }
  return answers;
}

void RespSendQueue::NoteFailure(uint64_t place, const Error& error) {
  if (!InvitesRetry(error)) return;
  refusal_ = error;
  const auto refuse_later = [place](auto& entries) {
    for (auto entry = entries.rbegin(); entry != entries.rend() && entry->place > place; ++entry) {
      entry->is_refused = entry->has_log;
    }
  };
  refuse_later(waiting_);
  for (Batch& batch : batches_) refuse_later(batch.entries);
}

}  // namespace eddy::server

#include "node/features/log/log_entry.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

void AnswerUndecided(OpContext& context, const LogReply& waiting, Error cause, bool may_be_stored) {
  if (waiting.effect == LogReply::Effect::kInEarlierEntry ||
      (waiting.effect == LogReply::Effect::kInThisEntry && may_be_stored)) {
    cause = {Code::kUnknownOutcome,
             fmt::format("the write may be stored: {} ({})", kReadOrRetry, cause.text),
             cause.reason == Reason::kSuperseded ? cause.reason : Reason{}};
  } else {
    cause.text.insert(0, "nothing done: ");
  }
  AnswerError(context, waiting.origin, std::move(cause), 0, 0);
}

}  // namespace

const std::string& LogEntry::Add(std::string key, std::string before, std::string after) {
  std::string& record = changes.Add(std::move(key), std::move(before)).record;
  bytes += after.size();
  bytes -= std::exchange(record, std::move(after)).size();
  return record;
}

void LogEntry::Seal(size_t patch_bytes_min) {
  for (auto& [key, change] : changes.All()) {
    storage::RecordDifference difference;
    if (change.record.size() >= patch_bytes_min) {
      difference = storage::DifferenceBetween(change.other, change.record);
    }
    change.other = std::move(difference.record);
    change.patch = std::move(difference.patch);
    const size_t change_bytes = (change.other.empty() ? change.record : change.other).size();
    largest_change = std::max(largest_change, change_bytes);
    // Smaller values cost less to send again than to find in the row.
    if (change_bytes > 4 * patch_bytes_min) large_changes_bytes += change_bytes;
  }
}

void LogEntry::AppendTo(storage::LogRow* row) const {
  for (const auto& [key, change] : changes.All()) {
    row->changes.push_back({key, change.other.empty() ? change.record : change.other});
  }
}

void LogEntry::Answer(OpContext& context, const AppendResult& result) {
  for (LogReply& waiting : std::exchange(replies, {})) {
    if (result.error) {
      AnswerUndecided(context, waiting, *result.error, result.may_be_stored);
      continue;
    }
    waiting.reply.needed = result.needed;
    waiting.reply.answered = waiting.reply.primaries = result.answered;
    // A run answers from the inbox, and a connection's reads have to be answered in the order in
    // which they ran (server/api/redis/connection/resp_order.h).
    if (!context.inbox.parts.empty() && waiting.effect == LogReply::Effect::kNone &&
        waiting.origin.has_client() && waiting.origin.position.lane != 0) {
      context.inbox.parts.push_back({.reply = std::move(waiting.reply), .reader = waiting.origin});
    } else {
      AnswerAndCount(context, waiting.origin, std::move(waiting.reply));
    }
  }
}

void LogEntry::AnswerLate(OpContext& context) {
  std::erase_if(replies, [&](const LogReply& waiting) {
    if (!context.IsLate(waiting)) return false;
    AnswerUndecided(context, waiting,
                    {Code::kTimeout, "too few replicas have answered before the deadline"}, true);
    return true;
  });
}

}  // namespace eddy::node

// One entry of a replicated log (node/features/log/database_log.h): the records that some commands
// have changed, and the replies that may leave once a majority has stored those changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "node/features/log/changed_records.h"
#include "node/inbox.h"
#include "node/operation.h"
#include "storage/features/log/log_row.h"

namespace eddy::node {

struct LogReply {
  // What the request has done, which decides its error if the entry fails.
  enum class Effect : uint8_t { kNone, kInThisEntry, kInEarlierEntry };

  Origin origin;
  wire::ClientReply reply;
  MonotonicTime deadline;
  Effect effect = Effect::kNone;
};

struct LogEntry {
  // Keeps the first `before` of a key. Returns `after`.
  const std::string& Add(std::string key, std::string before, std::string after);
  // No more changes follow. Records with fewer bytes than this are logged whole.
  void Seal(size_t patch_bytes_min);
  // Requires Seal. The row borrows from this entry.
  void AppendTo(storage::LogRow* row) const;

  // Sends the replies, or errors in their place.
  void Answer(OpContext& context, const AppendResult& result);
  // Answers those whose deadline has passed. The entry itself may still be decided.
  void AnswerLate(OpContext& context);

  uint64_t number = 0;
  ChangedRecords changes = {};
  size_t bytes = 0;                // of the records and messages
  size_t largest_change = 0;       // its bytes in the row; set by Seal
  size_t large_changes_bytes = 0;  // likewise, of all changes that are costly to repeat
  std::vector<LogReply> replies = {};
  bool has_outcomes = false;  // or anything else in the row that has to be durable
  bool grows = false;         // it needs room on the disk
  bool awaits_apply = false;  // a reply says that all earlier entries are applied
};

}  // namespace eddy::node

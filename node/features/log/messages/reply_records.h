// The replies of a replicated log that are too long for its row, which every vote carries. Each is
// a hidden record in the log's slot. It is written in the entry of its command, read only if the
// command is resent, and deleted with its outcome (storage/features/log/log_outcomes.h). Part of
// the node, on its thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "node/features/log/log_entry.h"
#include "node/services.h"

namespace eddy::node {

// The text of Reason::kReplyLost. Nodes of version 0.6 recognise that error by it.
inline constexpr std::string_view kLostReply =
    "it was done, and the record of its reply is gone; read the key before you repeat it";

class ReplyRecords {
 public:
  ReplyRecords(const Services& services, std::string_view database)
      : node_(services), database_(database) {}

  std::string KeyOf(RequestId request) const;  // encoded
  void Write(RequestId request, std::string_view reply, WallTime now, LogEntry* entry) const;
  void Delete(RequestId request, LogEntry* entry) const;

  // The reply in an encoded record, or an error with Reason::kReplyLost.
  static wire::ClientReply ReplyIn(std::string_view record);
  // Reads the record from a quorum, and answers `resent`. Requires that its entry is applied.
  void AnswerFromQuorum(OpContext& context, RequestId request, const Coordination& resent);
  // False: it is not the result of such a read.
  bool Take(OpContext& context, const OpenedKey& opened);

 private:
  const Services node_;
  const std::string database_;
  std::multimap<std::string, Origin> readers_;  // by key; each has an operation
};

}  // namespace eddy::node

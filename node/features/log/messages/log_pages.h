// Keeps the row of a replicated log small, because every vote writes and sends all of it. Replies
// and messages normally leave the row after two or three votes, when they are confirmed. Those of
// a slow or dead node move into pages, which are hidden records that only the next leader reads
// (node/features/log/messages/page_reads.h). The leader itself keeps everything in memory.
//
//   page = outcomes(bytes) messages(bytes)            as in the row, of consecutive entries
//
// A page is written or deleted by the entry whose row first shows that, so both are decided
// together. Pages are appended until most of their content is confirmed, and then begin again with
// the first. That reuses their keys, so tombstones do not pile up. Of one term. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "node/features/log/log_entry.h"
#include "node/features/log/messages/log_messages.h"
#include "storage/features/log/log_outcomes.h"
#include "storage/features/log/log_row.h"

namespace eddy::node {

std::string KeyOfLogPage(std::string_view database, uint64_t index);  // encoded
// Requires an encoded key of a bucket that holds transactions.
bool IsLogPageKey(std::string_view encoded);

// Adds the content of a row's pages, given as encoded records, to what was decoded from the row.
// False: they are not the pages that the row names, so a resent request may have an unknown
// outcome, and members that lack a message disconnect their subscribers.
[[nodiscard]] bool RecoverLogPages(const storage::LogRow::Pages& named,
                                   std::span<const std::string> records,
                                   storage::LogOutcomes* outcomes, LogMessages::Decoded* messages);

class LogPages {
 public:
  // A page costs three writes, so it is not worth making before a reply has been in so many votes.
  static constexpr size_t kVotesInRow = 4;

  // Borrows all four.
  LogPages(const std::string* database, const NodeOptions* options,
           const storage::LogOutcomes* outcomes, const LogMessages* messages)
      : database_(*database), options_(*options), outcomes_(*outcomes), messages_(*messages) {}

  // Requires that the content of those pages has been recovered. The first Update replaces them.
  void BeginTerm(const storage::LogRow::Pages& found);
  // A vote carries the entries up to this one.
  void NoteVote(uint64_t last_entry);

  bool NeedsUpdate() const { return AreMostlyConfirmed() || IsOverBudget(); }
  bool AreMostlyConfirmed() const;
  // Writes and deletes pages in the entry of the next vote. Requires a version above all earlier
  // ones of the database. True: it has written one.
  bool Update(uint64_t version, LogEntry* entry);

  // The replies and messages of earlier entries are in pages.
  uint64_t first_entry_in_row() const { return first_in_row_; }
  storage::LogRow::Pages ForRow() const;

 private:
  size_t BytesOf(storage::EntryRange entries) const;
  bool IsOverBudget() const;
  // Whether a member is so far behind that new messages would only wait in the row for their page.
  bool HasSlowMember() const;

  const std::string& database_;
  const NodeOptions& options_;
  const storage::LogOutcomes& outcomes_;
  const LogMessages& messages_;

  uint64_t count_ = 0;
  uint64_t version_sum_ = 0;
  size_t written_bytes_ = 0;  // of the replies and messages in those pages
  uint64_t first_in_row_ = 0;
  std::array<uint64_t, kVotesInRow> last_entries_{};  // of the last votes, oldest first
};

}  // namespace eddy::node

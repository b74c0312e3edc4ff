// What node/features/commands/key_writer.h is for other buckets, for a database with a replicated
// log. It applies edits to the records that the executor has read, and gives the results and the
// replies to the log (node/features/log/database_log.h). It answers at once only what it refuses.
// Part of the node, on its thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/commands/blocking/waiting_room.h"
#include "node/features/commands/key_writer.h"
#include "node/features/commands/run.h"
#include "node/features/log/database_log.h"
#include "node/features/log/log_expiry.h"
#include "node/services.h"

namespace eddy::node {

class LogWriter {
 public:
  // Borrows the writer and the room.
  LogWriter(const Services& services, KeyWriter* writer, WaitingRoom* room)
      : node_(services), writer_(*writer), room_(*room) {}

  // Both answer the requests that must not run: those that have taken effect before or would
  // overtake an earlier one, and writes whose condition fails. They require keys that were read in
  // the current term. The first sets Edit::is_answered.
  void Screen(OpContext& context, const OpenedKey& opened, std::span<EditQueue::Edit> edits);
  // Removes them. True: there was one.
  bool Screen(OpContext& context, Run& run);

  // A read or a command on one small key, which leaves its result in `opened`.
  void Run(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened);
  // The record that a change leaves, for RecordChange::made. It takes the values out of
  // `change->edit`, so a change can be made only once, and it may replace `change->base.record`
  // with the log's version. Until Store the run has to hold the key, and no clearing may cover it,
  // because a sweep could change the record.
  Result<std::string> Make(OpContext& context, const Coordination& write, RecordChange* change);
  // Logs the changes of a run, which may be none, takes its messages, and answers `write.origin`.
  void Store(OpContext& context, node::Run& run, const Coordination& write,
             std::vector<RecordChange> changes, LogExpiry::Found found);
  const LogExpiry& expiry() const { return expiry_; }

  // Whether commands that need room on the disk are refused.
  bool IsFull(const OpContext& context, const Coordination& coordination) const;

 private:
  using Request = storage::EditVerb::Request;
  struct Done {
    std::string_view reply;
    bool has_effect = false;
    bool publishes = false;     // it must not run again, but needs no sync
    bool is_pipelined = false;  // later commands of its connection may be under way
    bool is_program = false;
  };

  // Nullopt: its outcome is not recorded.
  std::optional<Request> RequestOf(const OpContext& context, const EditQueue::Edit& edit,
                                   bool is_program) const;
  // Adds the reply to the log's outcomes, unless the request may just as well run again (false).
  bool Record(OpContext& context, const EditQueue::Edit& edit, const Done& done, LogEntry* entry);
  // The keyspace events of a command on one key. True: it has some.
  bool AddEvents(const OpContext& context, const EditQueue::Edit& edit, std::string_view reply,
                 LogEntry* entry);
  // Those, or what a program has published.
  bool AddMessages(const OpContext& context, node::Run& run, LogEntry* entry);
  // True from both: the edit is answered. `resent`: those about to run with it that are later
  // tries, the latest first.
  bool AnswerIfDone(OpContext& context, const EditQueue::Edit& edit, bool is_program,
                    std::span<const EditQueue::Edit* const> resent);
  bool AnswerIfChanged(OpContext& context, const EditQueue::Edit& edit, const OpenedKey& opened);
  // For wire::kRestoreReplaces.
  bool MayReplace(const EditQueue::Edit& edit, const OpenedKey& opened, WallTime now) const;
  std::optional<Error> WhyRefused(OpContext& context, const Coordination& coordination,
                                  uint64_t term, bool grows);
  void Look(OpContext& context, DatabaseLog& log, const EditQueue::Edit& edit,
            const OpenedKey& opened);

  const Services node_;
  const LogExpiry expiry_{node_};
  KeyWriter& writer_;
  WaitingRoom& room_;
};

}  // namespace eddy::node

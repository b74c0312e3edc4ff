// The replicated logs of the databases that this node leads or has led
// (node/features/log/database_log.h), and what it does for them in the background: it copies the
// other replicas' records after an election, and has a leader elected for a log whose last entry
// nobody has applied. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/short_less.h"
#include "node/features/commands/programs/program.h"
#include "node/features/leaders/leadership.h"
#include "node/features/log/database_log.h"
#include "node/features/log/messages/key_events.h"
#include "node/routing/internal_commands.h"
#include "node/services.h"

namespace eddy::node {

class Background;

class DatabaseLogs {
 public:
  using AfterApply = std::move_only_function<void(OpContext&, wire::ClientReply)>;

  // Borrows `background`.
  DatabaseLogs(const Services& services, Background* background)
      : node_(services), background_(*background) {}

  void SetReader(ReplicaReader reader) { read_replica_ = std::move(reader); }
  // As ReplicaReader, for an encoded key of any bucket.
  std::optional<std::string> ReadReplica(std::string_view key, storage::Tier tier) const {
    return read_replica_ ? read_replica_(key, tier) : std::nullopt;
  }
  void set_key_events(KeyEvents* events) { key_events_ = events; }
  // Null: entries hold no keyspace events.
  KeyEvents* key_events() const { return key_events_; }
  LoggedEvents LoggedEventsOf(std::string_view bucket) const;

  DatabaseLog& Of(std::string_view database);
  // The time at which a command of any bucket runs.
  WallTime TimeFor(const OpContext& context, const Coordination& command) {
    return command.logged ? Of(command.bucket).TimeAt(context.now.wall) : context.now.wall;
  }
  std::map<std::string, DatabaseLog, ShortLess>& all() { return logs_; }
  // storage::Clearings::Apply, for an encoded key of any bucket.
  void ApplyClearings(std::string_view key, std::string* record) const;
  // Whether this node's replica shows an open clearing. False if its row is not in memory.
  bool IsBeingSwept(std::string_view bucket);
  // As in DatabaseLog, for an encoded key of any bucket.
  const std::string* Unapplied(std::string_view key) const;
  // Whether what was read of the encoded key in that term is still valid.
  bool IsCurrent(std::string_view key, uint64_t term);
  // Reads a key of such a database into Inbox::opened, now or after an election. Otherwise it has
  // to be read from a disk or a quorum, and the result is the term of that read.
  std::optional<uint64_t> Read(OpContext& context, const Coordination& read, uint64_t run);
  // Reads an encoded key without asking another node. Nullopt: that is not possible.
  std::optional<OpenedKey> ReadHere(const std::string& key, storage::Tier tier);

  // For listings and counts, which read the replicas' records: `then` is called once a majority of
  // those have every change that is acknowledged by now. A deadline of zero is the default.
  void AwaitApply(OpContext& context, std::string_view database, Duration deadline, AfterApply then,
                  const wire::ListAction& list = {});
  void List(OpContext& context, const Origin& origin, wire::ClientRequest&& request);
  // At the leader, for a kAwaitApplyCommand.
  void AnswerAfterApply(OpContext& context, const Coordination& read,
                        std::span<const std::string_view> words);

  // The node is about to use these properties. If a database gets its log or gives it up, the
  // commands that this node has begun end by the old rules, and its later requests wait for that,
  // so that none overtakes them.
  void BeginConversions(MonotonicTime now, const BucketTable& next, const Leadership& leadership);
  bool IsConverting(std::string_view database) const {
    return !conversions_.empty() && conversions_.contains(database);
  }
  void EndConversions(const Leadership& leadership);
  // Whether the leader of a database that gives up its log has said ListingReply::may_lose_log.
  bool MayLoseLog(std::string_view database) const { return dispensable_.contains(database); }

  // Another node asks this one for a promise on the encoded key.
  void NotePromise(std::string_view key);

  void Receive(OpContext& context, PeerIndex from, const wire::Publication& notice);

  // False from both: it is for somebody else.
  bool Take(OpContext& context, const OpenedKey& opened);
  bool Take(OpContext& context, EndedPart* part);
  void Take(OpContext& context, const AppendResult& result);

  bool has_due_votes() const;
  void Vote(OpContext& context);
  void Tick(OpContext& context);

  // The logs that have work left, and the calls of AwaitApply that wait.
  size_t size() const;
  size_t row_bytes() const;               // of the largest
  Duration SweepAge(WallTime now) const;  // of the oldest clearing

 private:
  void AskToApply(OpContext& context, const Origin& origin, std::string_view database,
                  Duration deadline, const wire::ListAction& list = {});
  void AskWhetherDispensable(OpContext& context, const std::string& database);
  void ReviewRows(OpContext& context);

  const Services node_;
  Background& background_;
  ReplicaReader read_replica_;
  KeyEvents* key_events_ = nullptr;
  std::map<std::string, DatabaseLog, ShortLess> logs_;  // by database
  // By database, the ticket of the first later command (node/features/leaders/leadership.h).
  std::map<std::string, uint64_t, std::less<>> conversions_;
  std::set<std::string, std::less<>> dispensable_;  // see MayLoseLog
  std::map<uint64_t, AfterApply> waits_;
  uint64_t waits_begun_ = 0;
  // By database, of the rows that held changes when they were last reviewed.
  std::map<std::string, lattice::Ballot> unfinished_;
  MonotonicTime reviews_at_;
};

}  // namespace eddy::node

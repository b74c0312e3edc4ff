// The cluster's tables as this node knows them, and changes to them. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "model/tables/attempt.h"
#include "node/cluster/settings.h"
#include "server/api/dynamodb/tables/invocation.h"
#include "server/api/dynamodb/tables/table_context.h"
#include "server/api/dynamodb/tables/turnstiles.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::server {

// A request keeps the definition with which it began.
using TableRef = std::shared_ptr<const insight::Table>;
using StreamRef = std::shared_ptr<const insight::Stream>;

class Catalogue {
 public:
  // Gets the table as it is, or nullopt, and makes of it what it is to be; nullopt deletes it. The
  // catalogue gives ids to a table without one, and to each index that has neither an id nor a
  // building_id, or whose building_id is kNewId. An edit runs again if another node was quicker.
  //
  // An edit enables a stream by setting `stream` to one with the id 0, and disables it by resetting
  // or replacing that, or by deleting the table. A new table's stream is enabled at once. Change
  // refuses a stream of a global table with kInvalidArgument.
  using Edit = std::function<Status(std::optional<insight::Table>* table)>;
  static constexpr uint64_t kNewId = UINT64_MAX;

  explicit Catalogue(TableContext* context) : context_(*context) {}

  void Follow(const cluster::Settings& settings);
  uint64_t version() const { return version_; }

  // Null: there is no such table.
  TableRef Find(std::string_view name) const;
  const std::map<std::string, TableRef, std::less<>>& tables() const { return tables_; }
  // Whether it is linearizable; otherwise it is a global table.
  bool IsLinearizable(const insight::Table& table) const;

  // Whether an operator has set undo_hours, which tables then cannot raise.
  bool HasFixedUndoHours() const;

  // By id, which is greater for newer ones: also the disabled ones, and those of deleted tables.
  const std::map<uint64_t, StreamRef>& streams() const { return streams_; }
  // Null: there is no such stream.
  StreamRef FindStream(uint64_t id) const;
  // The newest one that the table has or has had. Null: none is left.
  StreamRef LatestStreamOf(const insight::Table& table) const;
  // The table from whose items the stream takes its events. While the stream is draining, that is a
  // definition without indexes. Null: the items are gone.
  TableRef TableOf(const insight::Stream& stream) const;
  // Likewise, by the id of the table.
  TableRef TableWithId(uint64_t id) const;
  insight::Stream::State StateOf(const insight::Stream& stream) const;
  // Replaces the setting of a stream, or removes it with nullopt. kConflict: it is no longer `was`.
  Task<Status> ChangeStream(StreamRef was, std::optional<insight::Stream> wanted);

  // Ends when this node knows of every change that was answered before the call, so that it may say
  // that a table does not exist. kUnavailable without a majority.
  Task<Status> Sync();

  // Ends when every reachable member knows the result. Returns the edit's error as it is; kTooLarge
  // beyond insight::kTablesMax; kInvalidArgument for a parent that cannot have tables;
  // kUnavailable or kUnknownOutcome without a majority. `by`: for the history of the settings.
  // The retry of an invocation that has made its change succeeds without running the edit.
  Task<Status> Change(std::string name, Edit edit, std::string by, Invocation invocation = {});

  // After a request failed with Reason::kTableChanged: waits a moment for this node or the other
  // one to catch up, and returns the table as it is then. kConflict: it has been deleted.
  Task<Result<TableRef>> Refresh(TableRef table);
  // kInvalidArgument unless one transaction can use both.
  [[nodiscard]] Status CheckTransaction(const insight::Table& first,
                                        const insight::Table& other) const;
  // Of the settings in which the table has last changed.
  uint64_t VersionOf(std::string_view name) const;
  uint64_t VersionOf(const insight::Stream& stream) const {
    return VersionOfSetting(stream.SettingName());
  }

 private:
  // The changes to the settings that the edit comes to; none if it changes nothing.
  Result<std::vector<cluster::SettingsChange>> ChangesFor(const std::string& name,
                                                          const Edit& edit) const;
  // Completes the table's new stream, and adds the changes that create it.
  [[nodiscard]] Status AddStream(insight::Table* table, bool is_new_table,
                                 std::vector<cluster::SettingsChange>* changes) const;
  // Adds what has to outlast the table.
  void AddDeletion(const insight::Table& table,
                   std::vector<cluster::SettingsChange>* changes) const;
  void FollowStreams(const cluster::Settings& settings,
                     std::map<std::string, uint64_t, std::less<>>* versions);
  uint64_t VersionOfSetting(std::string_view setting) const;
  tables::AttemptKind KindOf(const Invocation& invocation) const;
  Task<bool> AwaitMembers();

  TableContext& context_;
  uint64_t version_ = 0;  // of the settings
  std::map<std::string, TableRef, std::less<>> tables_;
  std::map<uint64_t, StreamRef> streams_;
  std::map<uint64_t, TableRef> draining_;                  // deleted tables, by id
  std::map<std::string, uint64_t, std::less<>> versions_;  // in which each setting last changed
  std::vector<std::string> authors_;  // of the changes in the history of the settings, oldest first
  uint64_t next_id_ = 1;
  Turnstiles changes_{&context_};  // take turns, because they would all conflict on the next id
};

}  // namespace eddy::server

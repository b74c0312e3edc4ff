#include "server/api/dynamodb/tables/catalogue.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ranges>
#include <utility>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "server/insight/settings/table_definition.h"
#include "server/insight/settings/undo_default.h"
#include "storage/features/undo/undo_policy.h"

namespace eddy::server {

namespace {

static_assert(insight::kTableIdsSetting == cluster::Settings::kTableIdsName);

std::string SettingOfTable(std::string_view name) {
  return fmt::format("{}{}", insight::kTableSettingPrefix, name);
}

// The history of the settings records an invocation with its author, followed by the attempt. That
// takes no other vote, and outlasts the table.
std::string LabelOfInvocation(const Invocation& invocation) {
  return fmt::format(", request {:016x}, attempt ", invocation.id.client);
}

void GiveIds(insight::Table* table, uint64_t* next_id) {
  const auto take = [&] { return table->newest_id = (*next_id)++; };
  const bool is_new = table->id == 0;
  if (is_new) table->id = take();
  for (insight::TableIndex& index : table->indexes) {
    if (is_new) {
      // An empty table needs no backfill.
      index.id = take();
      index.building_id = index.retired_id = 0;
    } else if (index.building_id == Catalogue::kNewId ||
               (index.id == 0 && index.building_id == 0)) {
      index.building_id = take();
    }
  }
  if (table->stream && table->stream->id == 0) table->stream->id = take();
}

}  // namespace

void Catalogue::Follow(const cluster::Settings& settings) {
  std::map<std::string, TableRef, std::less<>> tables;
  std::map<std::string, uint64_t, std::less<>> versions;
  for (const auto& [setting, value] : settings.values()) {
    if (setting == insight::kTableIdsSetting || setting == insight::kDefaultUndoHoursSetting ||
        setting == insight::kUndoHoursSetting) {
      versions.emplace(setting, value.version);
    }
    if (!setting.starts_with(insight::kTableSettingPrefix)) continue;
    versions.emplace(setting, value.version);
    const std::string name = setting.substr(insight::kTableSettingPrefix.size());
    if (VersionOfSetting(setting) == value.version && tables_.contains(name)) {
      tables.insert(tables_.extract(name));
    } else if (auto table = insight::Table::Decode(name, value.text)) {
      tables.emplace(name, std::make_shared<const insight::Table>(*std::move(table)));
    }
  }
  FollowStreams(settings, &versions);
  tables_ = std::move(tables);
  versions_ = std::move(versions);
  authors_.clear();
  for (const cluster::Settings::Made& made : settings.made()) authors_.push_back(made.order.by);
  version_ = settings.version();
  next_id_ = context_.host().buckets().dropped_tables().next_id;
}

void Catalogue::FollowStreams(const cluster::Settings& settings,
                              std::map<std::string, uint64_t, std::less<>>* versions) {
  std::map<std::string, StreamRef, std::less<>> known;
  for (auto& [id, stream] : std::exchange(streams_, {}))
    known.emplace(stream->SettingName(), stream);
  for (const auto& [setting, value] : settings.values()) {
    if (!setting.starts_with(insight::kStreamSettingPrefix)) continue;
    versions->emplace(setting, value.version);
    if (const auto same = known.find(setting);
        same != known.end() && VersionOfSetting(setting) == value.version) {
      streams_.emplace(same->second->id, same->second);
    } else if (const auto stream = insight::Stream::Decode(setting, value.text)) {
      streams_.emplace(stream->id, std::make_shared<const insight::Stream>(*stream));
    }
  }
  draining_.clear();
  for (const auto& [id, stream] : streams_) {
    if (!stream->is_draining()) continue;
    insight::Table table{.name = stream->table,
                         .id = stream->table_id,
                         .parent = stream->parent,
                         .keys = stream->keys,
                         .newest_id = insight::Stream::kDrainingId};
    draining_.emplace(stream->table_id, std::make_shared<const insight::Table>(std::move(table)));
  }
}

bool Catalogue::HasFixedUndoHours() const {
  return VersionOfSetting(insight::kUndoHoursSetting) != 0;
}

StreamRef Catalogue::FindStream(uint64_t id) const {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : found->second;
}

StreamRef Catalogue::LatestStreamOf(const insight::Table& table) const {
  for (const auto& [id, stream] : std::views::reverse(streams_)) {
    if (stream->table_id == table.id) return stream;
  }
  return nullptr;
}

TableRef Catalogue::TableOf(const insight::Stream& stream) const {
  TableRef table = Find(stream.table);
  return table != nullptr && table->id == stream.table_id ? table : TableWithId(stream.table_id);
}

TableRef Catalogue::TableWithId(uint64_t id) const {
  if (const auto deleted = draining_.find(id); deleted != draining_.end()) return deleted->second;
  for (const auto& [name, table] : tables_) {
    if (table->id == id) return table;
  }
  return nullptr;
}

insight::Stream::State Catalogue::StateOf(const insight::Stream& stream) const {
  return stream.StateWith(Find(stream.table).get());
}

Task<Status> Catalogue::ChangeStream(StreamRef was, std::optional<insight::Stream> wanted) {
  if (FindStream(was->id) != was) co_return Fail(Code::kConflict, "the stream has changed");
  std::vector<cluster::SettingsChange> changes(1);
  changes[0].name = was->SettingName();
  changes[0].seen = VersionOfSetting(changes[0].name);
  if (wanted) changes[0].value = wanted->Encode();
  const Future<Status> decided;
  context_.host().ChangeSettings(std::move(changes), "a stream", decided.Callback());
  co_return co_await decided;
}

Status Catalogue::AddStream(insight::Table* table, bool is_new_table,
                            std::vector<cluster::SettingsChange>* changes) const {
  if (!IsLinearizable(*table)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("A stream needs a linearizable table, and {} is a global table, "
                            "because its bucket {} is eventual",
                            table->name, table->parent));
  }
  if (table->stream->shards == 0) {
    const size_t members = context_.host().front().layout().members().size();
    table->stream->shards =
        std::clamp(static_cast<uint32_t>(members / 3), 1U, insight::kStreamShardsMax);
  }
  insight::Stream stream{*table->stream};
  stream.table = table->name;
  stream.table_id = table->id;
  stream.parent = table->parent;
  stream.keys = table->keys;
  stream.created_at = context_.now().wall;
  stream.is_complete = is_new_table;
  StreamRef first_closed;
  for (const auto& [id, other] : streams_) {
    if (other->table == table->name) {
      stream.created_at =
          std::max(stream.created_at, other->created_at + std::chrono::milliseconds(1));
    }
    if (other->closed_at && (!first_closed || other->closed_at < first_closed->closed_at)) {
      first_closed = other;
    }
  }
  if (streams_.size() >= insight::kStreamsMax && first_closed != nullptr) {
    const std::string name = first_closed->SettingName();
    changes->push_back({.name = name, .value = {}, .seen = VersionOfSetting(name)});
  }
  changes->push_back({.name = stream.SettingName(), .value = stream.Encode(), .seen = 0});
  return {};
}

void Catalogue::AddDeletion(const insight::Table& table,
                            std::vector<cluster::SettingsChange>* changes) const {
  const auto set = [&](const std::string& name, std::string value) {
    changes->push_back({.name = name, .value = std::move(value), .seen = VersionOfSetting(name)});
  };
  const node::BucketTable& buckets = context_.host().buckets();
  if (buckets.undo_hours() > storage::kUndoHoursDefault && buckets.KeepsHistory(table.Bucket())) {
    set(std::string(insight::kDefaultUndoHoursSetting),
        std::to_string(buckets.undo_hours().count()));
  }
  for (const auto& [id, stream] : streams_) {
    if (stream->table_id != table.id || stream->closed_at) continue;
    insight::Stream draining = *stream;
    draining.table_deleted_at = context_.now().wall;
    set(draining.SettingName(), draining.Encode());
  }
}

TableRef Catalogue::Find(std::string_view name) const {
  const auto found = tables_.find(name);
  return found == tables_.end() ? nullptr : found->second;
}

bool Catalogue::IsLinearizable(const insight::Table& table) const {
  return table.parent.empty() || context_.host().buckets().Find(table.parent).one_order();
}

uint64_t Catalogue::VersionOfSetting(std::string_view setting) const {
  const auto found = versions_.find(setting);
  return found == versions_.end() ? 0 : found->second;
}

uint64_t Catalogue::VersionOf(std::string_view name) const {
  return VersionOfSetting(SettingOfTable(name));
}

Status Catalogue::CheckTransaction(const insight::Table& first, const insight::Table& other) const {
  if (!IsLinearizable(other)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("Transactions need linearizable tables, and {} is a global table, "
                            "because its bucket {} is eventual",
                            other.name, other.parent));
  }
  const node::BucketTable& buckets = context_.host().buckets();
  if (first.parent == other.parent ||
      buckets.Find(first.Bucket()).regions == buckets.Find(other.Bucket()).regions) {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("A transaction needs tables in the same regions, and {} and {} differ",
                          first.name, other.name));
}

Task<Result<TableRef>> Catalogue::Refresh(TableRef table) {
  if (Find(table->name) == table) {
    const Future<bool> pause = context_.Pause(std::chrono::milliseconds(10));
    co_await pause;
  }
  TableRef now = Find(table->name);
  if (now != nullptr && now->id == table->id) co_return now;
  co_return Fail(Code::kConflict, fmt::format("table {} has been deleted", table->name));
}

Result<std::vector<cluster::SettingsChange>> Catalogue::ChangesFor(const std::string& name,
                                                                   const Edit& edit) const {
  std::optional<insight::Table> before;
  if (const TableRef known = Find(name)) before = *known;
  std::optional<insight::Table> after = before;
  if (Status ok = edit(&after); !ok) return std::unexpected(ok.error());
  std::vector<cluster::SettingsChange> changes;
  if (after == before) return changes;
  changes.push_back({.name = SettingOfTable(name), .value = {}, .seen = VersionOf(name)});
  if (!after) {
    AddDeletion(*before, &changes);
    return changes;
  }
  if (after->parent.size() > OrderedBucket::kParentBytesMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the name of a table's bucket has at most {} bytes",
                            OrderedBucket::kParentBytesMax));
  }
  uint64_t next_id = next_id_;
  const bool is_new = after->id == 0;
  const bool has_new_stream = after->stream && after->stream->id == 0;
  GiveIds(&*after, &next_id);
  if (has_new_stream) {
    if (Status ok = AddStream(&*after, is_new, &changes); !ok) return std::unexpected(ok.error());
  }
  changes.front().value = after->Encode();
  if (next_id != next_id_) {
    changes.push_back({.name = std::string(insight::kTableIdsSetting),
                       .value = std::to_string(next_id),
                       .seen = VersionOfSetting(insight::kTableIdsSetting)});
  }
  return changes;
}

Task<Status> Catalogue::Sync() {
  const Future<Status> answered;
  context_.host().front().SyncSettings(answered.Callback());
  const Status synced = co_await answered;
  if (synced) co_return synced;
  co_return Fail(Code::kUnavailable,
                 "Cannot tell which tables exist, because " + synced.error().text);
}

tables::AttemptKind Catalogue::KindOf(const Invocation& invocation) const {
  const std::string label = LabelOfInvocation(invocation);
  for (const std::string& author : std::views::reverse(authors_)) {
    const size_t at = author.find(label);
    if (at == std::string::npos || invocation.id.IsNone()) continue;
    uint32_t recorded = 1;
    std::from_chars(author.data() + at + label.size(), author.data() + author.size(), recorded);
    return tables::KindOfAttempt(invocation.attempt, recorded);
  }
  return tables::AttemptKind::kNewRequest;
}

Task<Status> Catalogue::Change(std::string name, Edit edit, std::string by, Invocation invocation) {
  if (!invocation.id.IsNone())
    by += LabelOfInvocation(invocation) + std::to_string(invocation.attempt);
  constexpr std::chrono::seconds kTriesFor{10};
  const MonotonicTime until = context_.now().monotonic + kTriesFor;
  const uint64_t stalls = context_.Stalls();
  const Task<Status> syncing = Sync();
  const Status synced = co_await syncing;
  if (!synced) co_return synced;
  const TableRef meant = Find(name);
  Future<Turnstiles::Turn> entered = changes_.Enter("");
  std::optional<Turnstiles::Turn> turn;
  turn.emplace(co_await entered);
  for (;;) {
    const tables::AttemptKind kind = KindOf(invocation);
    if (kind == tables::AttemptKind::kRetry) break;
    if (kind == tables::AttemptKind::kOvertaken)
      co_return Fail(Code::kUnknownOutcome, tables::kOvertakenAttempt);
    if (Status ok = context_.CheckNoStallSince(stalls); !ok) co_return ok;
    if (context_.now().monotonic >= until) {
      co_return Fail(Code::kBusy, "nothing was changed: other clients kept changing tables");
    }
    if (const TableRef found = Find(name); meant && found && found->id != meant->id) {
      co_return Fail(
          Code::kUnavailable,
          "nothing was changed: the table was deleted and created again during the request");
    }
    const auto changes = ChangesFor(name, edit);
    if (!changes) co_return std::unexpected(changes.error());
    if (changes->empty()) co_return Status();
    const Future<Status> decided;
    context_.host().ChangeSettings(*changes, by, decided.Callback());
    const Status changed = co_await decided;
    const TableRef now = Find(name);
    const auto is_overtaken = [&](const cluster::SettingsChange& change) {
      return VersionOfSetting(change.name) != change.seen;
    };
    // A change that was overtaken can never be made, and one that was made shows.
    const bool is_open = !changed && changed.error().code == Code::kUnknownOutcome;
    const auto& wanted = changes->front().value;
    if (changed || (is_open && wanted == (now ? std::optional(now->Encode()) : std::nullopt)))
      break;
    const bool has_lost = is_open ? std::ranges::any_of(*changes, is_overtaken)
                                  : changed.error().code == Code::kConflict;
    if (!has_lost) co_return changed;
    const Future<bool> pause = context_.Pause(Duration(context_.random().Below(20'000)));
    co_await pause;
  }
  turn.reset();
  const Task<bool> known = AwaitMembers();
  co_await known;
  co_return Status();
}

Task<bool> Catalogue::AwaitMembers() {
  // The change is made in any case, so a member that hangs does not hold up its client for long.
  const MonotonicTime until = context_.now().monotonic + context_.deadline();
  const uint64_t version = version_;
  while (std::ranges::any_of(context_.host().MembersWithoutSettings(version),
                             &TableHost::Member::is_reachable)) {
    if (context_.now().monotonic >= until) co_return false;
    const Future<bool> pause = context_.Pause(std::chrono::milliseconds(1));
    co_await pause;
  }
  co_return true;
}

}  // namespace eddy::server

#include "server/tables/catalogue.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ranges>
#include <utility>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "server/insight/table_definition.h"
#include "server/insight/undo_default.h"
#include "storage/undo/undo_policy.h"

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
}

}  // namespace

void Catalogue::Follow(const cluster::Settings& settings) {
  std::map<std::string, TableRef, std::less<>> tables;
  std::map<std::string, uint64_t, std::less<>> versions;
  for (const auto& [setting, value] : settings.values()) {
    if (setting == insight::kTableIdsSetting || setting == insight::kDefaultUndoHoursSetting) {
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
  tables_ = std::move(tables);
  versions_ = std::move(versions);
  authors_.clear();
  for (const cluster::Settings::Made& made : settings.made()) authors_.push_back(made.order.by);
  version_ = settings.version();
  next_id_ = context_.host().buckets().dropped_tables().next_id;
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
    const node::BucketTable& buckets = context_.host().buckets();
    if (buckets.undo_hours() > storage::kUndoHoursDefault &&
        buckets.KeepsHistory(before->Bucket())) {
      changes.push_back({.name = std::string(insight::kDefaultUndoHoursSetting),
                         .value = std::to_string(buckets.undo_hours().count()),
                         .seen = VersionOfSetting(insight::kDefaultUndoHoursSetting)});
    }
    return changes;
  }
  if (after->parent.size() > OrderedBucket::kParentBytesMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("the name of a table's bucket has at most {} bytes",
                            OrderedBucket::kParentBytesMax));
  }
  uint64_t next_id = next_id_;
  GiveIds(&*after, &next_id);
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

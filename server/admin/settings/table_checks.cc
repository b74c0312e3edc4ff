#include "server/admin/settings/table_checks.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/text/text.h"
#include "server/config/cluster_buckets.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::server {

namespace {

// `former`: the setting before the change; null: there was none.
Status CheckChangedTable(const insight::Table& table, const cluster::Settings::Value* former) {
  const auto is_plain = [](char c) {
    return (ToLower(c) >= 'a' && ToLower(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  };
  if (!std::ranges::all_of(table.name, is_plain)) {
    return Fail(Code::kInvalidArgument,
                "the name of a table has only letters, digits, '_', '-' and '.'");
  }
  const auto was = insight::Table::Decode(table.name, former == nullptr ? "" : former->text);
  if (!was || was->id != table.id) return {};
  if (was->keys == table.keys && was->parent == table.parent && was->newest_id <= table.newest_id) {
    return {};
  }
  return Fail(
      Code::kInvalidArgument,
      fmt::format("the keys and the parent bucket of table {} cannot be changed: export it, "
                  "and import it into another table",
                  table.name));
}

bool PlacesTables(const node::BucketTable& buckets) {
  return buckets.Find(kBuiltInParent).holds_tables;
}

Status CheckBuiltInParent(const ProcessSubject& process, const node::BucketTable& after) {
  if (PlacesTables(process.buckets) == PlacesTables(after)) return {};
  if (!PlacesTables(after)) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("bucket '{0}' holds the tables that name no bucket, and cannot be removed. To "
                    "restore its defaults: eddyctl bucket set '{0}' n= regions=",
                    kBuiltInParent));
  }
  // The tables must not take part in a move of an ordinary bucket with that name.
  return process.buckets.Find(kBuiltInParent).n_before ? process.cluster.MayMoveData() : Status();
}

// The restore would continue in another table of that name, as if that had its earlier items.
Status CheckRestoredTablesStay(const cluster::Settings& before, const cluster::Settings& next) {
  for (const insight::RestoreRecord& restore : RestoresOf(next)) {
    for (const std::string& table : restore.targets.tables) {
      const std::string name = std::string(insight::kTableSettingPrefix) + table;
      if (!restore.LocksTable(table) || before.Find(name) == nullptr || next.Find(name) != nullptr)
        continue;
      return Fail(Code::kInvalidArgument,
                  fmt::format("table {} is being restored from a backup: wait for that, or end it "
                              "with 'eddyctl backup abandon {}'",
                              table, restore.id));
    }
  }
  return {};
}

// Requires that the table names a stream.
Status CheckStreamOf(const insight::Table& table, const cluster::Settings& next,
                     const node::BucketTable& buckets) {
  const std::string name = insight::Stream{*table.stream}.SettingName();
  const cluster::Settings::Value* const value = next.Find(name);
  const auto stream = insight::Stream::Decode(name, value == nullptr ? "" : value->text);
  if (stream && static_cast<const insight::TableStream&>(*stream) == *table.stream &&
      stream->table == table.name && stream->table_id == table.id && !stream->closed_at &&
      stream->parent == table.parent && buckets.Find(table.Bucket()).one_order()) {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("table {} and its setting {} do not match: change streams through "
                          "DynamoDB's API",
                          table.name, name));
}

Status CheckStreams(const cluster::Settings& next, std::set<std::string>* unused) {
  size_t count = 0;
  for (const auto& [name, value] : next.values()) {
    if (!name.starts_with(insight::kStreamSettingPrefix)) continue;
    if (++count > insight::kStreamsMax) {
      return Fail(Code::kTooLarge,
                  fmt::format("a cluster has at most {} streams that are not yet disabled: wait "
                              "until one is",
                              insight::kStreamsMax));
    }
    const std::string parent = insight::Stream::Decode(name, value.text)->parent;
    if (!parent.empty()) unused->erase(parent);
  }
  return {};
}

}  // namespace

Status CheckTables(const ProcessSubject& process, const cluster::Settings& next,
                   const node::BucketTable& buckets, std::set<std::string>* unused) {
  const DroppedTables& before = process.buckets.dropped_tables();
  const DroppedTables& after = buckets.dropped_tables();
  const auto was_dropped = [&](uint64_t id) { return before.Contains(id); };
  if (after.next_id < before.next_id || std::ranges::any_of(after.live, was_dropped)) {
    return Fail(Code::kInvalidArgument, "the id of a deleted table or index cannot be used again");
  }
  if (Status ok = CheckBuiltInParent(process, buckets); !ok) return ok;
  if (PlacesTables(buckets) && process.buckets.uses_built_in_parent()) {
    unused->erase(std::string(kBuiltInParent));
  }
  if (Status ok = CheckRestoredTablesStay(process.cluster.settings(), next); !ok) return ok;
  if (Status ok = CheckStreams(next, unused); !ok) return ok;
  size_t count = 0;
  for (const auto& [name, value] : next.values()) {
    if (!name.starts_with(insight::kTableSettingPrefix)) continue;
    const insight::Table table =
        *insight::Table::Decode(name.substr(insight::kTableSettingPrefix.size()), value.text);
    if (++count > insight::kTablesMax) {
      return Fail(Code::kTooLarge, fmt::format("a cluster has at most {} tables: delete one first",
                                               insight::kTablesMax));
    }
    if (value.version == next.version()) {
      if (Status ok = CheckChangedTable(table, process.cluster.settings().Find(name)); !ok)
        return ok;
    }
    if (Status ok = table.stream ? CheckStreamOf(table, next, buckets) : Status(); !ok) return ok;
    if (table.parent.empty()) continue;
    if (table.parent == kBuiltInParent && PlacesTables(buckets)) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("table {} names the bucket '{}', which is for the tables that name "
                              "none: create the table without the tag eddy:bucket",
                              table.name, kBuiltInParent));
    }
    const bool is_new = table.id >= before.next_id;
    if (next.Find(std::string(kBucketPrefixName) + table.parent) == nullptr) {
      return Fail(Code::kInvalidArgument,
                  is_new
                      ? fmt::format("there is no bucket {0} for table {1}: create it first, with "
                                    "'eddyctl bucket create {0}'",
                                    table.parent, table.name)
                      : fmt::format("bucket {} holds table {}: delete the table first",
                                    table.parent, table.name));
    }
    if (!is_new &&
        process.buckets.Find(table.parent).one_order() != buckets.Find(table.parent).one_order()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("the consistency of bucket {} cannot be changed, because it holds "
                              "table {}: delete the table first",
                              table.parent, table.name));
    }
    unused->erase(table.parent);
  }
  return {};
}

}  // namespace eddy::server

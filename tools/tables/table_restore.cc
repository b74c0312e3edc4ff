#include "tools/tables/table_restore.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"
#include "base/text/figures.h"
#include "tools/ctl/data/lost_bucket_calls.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

// A restore by an earlier release gave a new table this tag until it had added the indexes. A
// repeated restore tells by it that nobody has dropped them on purpose.
constexpr const char* kIndexesFollowTag = "eddy:restore";

// Removes the tag, and returns whether it was there.
bool TakeIndexesFollowTag(insight::Table* table) {
  auto details = ParseNodeAnswer(table->details);
  auto& tags = details["tags"];
  if (!tags.is_object()) tags = nlohmann::ordered_json::object();
  const bool was_marked = tags.erase(kIndexesFollowTag) > 0;
  if (tags.empty()) details.erase("tags");
  table->details = details.dump();
  return was_marked;
}

bool HasOpenStream(const SettingValues& cluster, const insight::Table& table) {
  return std::ranges::any_of(cluster, [&](const auto& setting) {
    if (!setting.first.starts_with(insight::kStreamSettingPrefix)) return false;
    const auto stream = insight::Stream::Decode(setting.first, setting.second);
    return stream && stream->table_id == table.id && !stream->closed_at;
  });
}

std::unexpected<Error> TableWasChanged(const std::string& name) {
  return Fail(Code::kUnavailable,
              fmt::format("table {} was deleted or changed during the restore: run the restore "
                          "again from its beginning",
                          name));
}

}  // namespace

std::string WrongWithTableName(const std::string& name) {
  constexpr size_t kBytesMin = 3;
  constexpr size_t kBytesMax = 255;
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  };
  const bool fits = name.size() >= kBytesMin && name.size() <= kBytesMax;
  return fits && std::ranges::all_of(name, is_allowed)
             ? ""
             : "a table's name has 3 to 255 letters, digits, '_', '-' or '.'";
}

Result<TableRestore> TableRestore::Choose(const GlobalOptions& global, const SettingValues& backup,
                                          const TableScope& scope) {
  TableRestore restore(global);
  restore.id_min_ = NextTableIdIn(backup);
  std::vector<std::string> names;
  for (auto& [name, table] : TablesIn(backup)) {
    names.push_back(name);
    if (!scope.table.empty() && name != scope.table) continue;
    if (!scope.bucket.empty() && ListedParent(table.parent) != scope.bucket) continue;
    restore.chosen_.insert(table.Bucket());
    restore.tables_.emplace(scope.as.empty() ? name : scope.as, std::move(table));
  }
  if (scope.table.empty() || !restore.tables_.empty()) return restore;
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing was restored: the backup has no table {}; it has {}",
                          Quoted(scope.table), names.empty() ? "none" : Listed(names)));
}

void TableRestore::Plan(const SettingValues& cluster, const SettingsPlan& settings) {
  const TablesByName present = TablesIn(cluster);
  std::erase_if(tables_, [&](const auto& named) {
    const auto& [name, saved] = named;
    const auto there = present.find(name);
    if (settings.Withholds(ListedParent(saved.parent))) {
      refused_.push_back({saved.name, "its bucket is restricted to other regions"});
      return true;
    }
    if (there == present.end()) {
      const std::string parent = "bucket/" + saved.parent;
      if (saved.parent.empty() || cluster.contains(parent) || settings.before_keys.contains(parent))
        return false;
      refused_.push_back(
          {saved.name,
           fmt::format("this cluster lacks its bucket {}. Create that, and restore again",
                       Quoted(saved.parent))});
      return true;
    }
    if (there->second.keys != saved.keys) {
      refused_.push_back({.table = saved.name,
                          .why = fmt::format("this cluster's table {} has other keys", name),
                          .needs_other_name = true});
      return true;
    }
    if (HasOpenStream(cluster, there->second) || !there->second.indexes.empty()) {
      imported_.insert(there->second.Bucket());
    }
    buckets_[saved.Bucket()] = there->second.Bucket();
    return false;
  });
  const insight::LostBuckets lost = LostBucketsIn(cluster);
  for (const auto& [name, saved] : tables_) {
    const bool is_present = present.contains(name);
    NoteDifferences(name, is_present ? &present.at(name) : nullptr);
    if (!is_present) missing_.insert(name);
    insight::Table table = is_present ? present.at(name) : saved;
    if (TakeIndexesFollowTag(&table) || (is_present && lost.Contains(ListedParent(table.parent)))) {
      rebuilt_.push_back(name);
    }
  }
}

void TableRestore::NoteDifferences(const std::string& name, const insight::Table* there) {
  const insight::Table& saved = tables_.at(name);
  const bool has_ttl = there != nullptr ? !there->ttl_attribute.empty()
                                        : name == saved.name && !saved.ttl_attribute.empty();
  if (has_ttl) {
    warnings_.push_back(
        fmt::format("Table {} has TTL on, so it deletes restored items that have expired. To keep "
                    "them, restore it under a new name with --table and --as.",
                    name));
  } else if (!saved.ttl_attribute.empty()) {
    warnings_.push_back(
        fmt::format("Table {} has TTL off, so it keeps items that have expired. To turn it on as "
                    "in the backup, call UpdateTimeToLive with attribute {}.",
                    name, Quoted(saved.ttl_attribute)));
  }
  if (saved.stream && (there == nullptr || !there->stream)) {
    warnings_.push_back(fmt::format(
        "Table {0} has its stream off. To begin a new one after the restore: eddyctl table set {0} "
        "stream={1}",
        name, insight::NameOfStreamView(saved.stream->view)));
  }
  if (there == nullptr) return;
  if (insight::Table copy = *there; TakeIndexesFollowTag(&copy)) return;
  for (const insight::TableIndex& index : saved.indexes) {
    const insight::TableIndex* const found = there->FindIndex(index.name);
    if (found != nullptr && found->keys == index.keys && found->projection == index.projection &&
        found->included == index.included) {
      continue;
    }
    warnings_.push_back(
        fmt::format("Table {} {} the backup's index {}. To get it, {}restore the table under a new "
                    "name with --table and --as.",
                    name, found == nullptr ? "lacks" : "has another definition of", index.name,
                    found == nullptr && !index.is_local ? "call UpdateTable, or " : ""));
  }
}

void TableRestore::RefuseAll(const std::string& why) {
  for (const auto& [name, saved] : std::exchange(tables_, {}))
    refused_.push_back({saved.name, why});
}

std::vector<std::string> TableRestore::Names() const {
  std::vector<std::string> names;
  names.reserve(tables_.size());
  for (const auto& [name, saved] : tables_) names.push_back(name);
  return names;
}

Status TableRestore::CreateMissing() {
  const auto create = [&](const std::string& name, std::optional<insight::Table>* table,
                          uint64_t* next_id) -> Status {
    const insight::Table& saved = tables_.at(name);
    insight::Table made = table->value_or(saved);
    if (!*table) {
      made.name = name;
      made.newest_id = made.id = (*next_id)++;
      // No member can know the table without its indexes, so they need no backfill.
      for (insight::TableIndex& index : made.indexes) {
        made.newest_id = index.id = (*next_id)++;
        index.building_id = index.retired_id = 0;
      }
      made.stream.reset();
      // A copy is often made to get back what TTL has deleted.
      if (name != saved.name) made.ttl_attribute.clear();
      // Like the copy of a bucket, it spends no disk space on a history.
      made.point_in_time = made.point_in_time && name == saved.name;
      TakeIndexesFollowTag(&made);
    }
    if (made.keys != saved.keys) return TableWasChanged(name);
    if (made.stream || !made.indexes.empty()) imported_.insert(made.Bucket());
    buckets_[saved.Bucket()] = made.Bucket();
    *table = std::move(made);
    return {};
  };
  return ChangeTables(*global_, Names(), id_min_, create);
}

const std::string* TableRestore::BucketFor(std::string_view saved) const {
  const auto found = buckets_.find(saved);
  return found == buckets_.end() ? nullptr : &found->second;
}

Status TableRestore::BeginRebuilds() {
  const auto renew = [&](const std::string& name, std::optional<insight::Table>* edited,
                         uint64_t* next_id) -> Status {
    const insight::Table& saved = tables_.at(name);
    if (!*edited || (*edited)->Bucket() != buckets_.at(saved.Bucket())) {
      return TableWasChanged(name);
    }
    insight::Table& table = **edited;
    const bool indexes_follow = TakeIndexesFollowTag(&table);
    for (insight::TableIndex index : saved.indexes) {
      index.id = index.retired_id = 0;
      if (indexes_follow && table.FindIndex(index.name) == nullptr) {
        table.indexes.push_back(std::move(index));
      }
    }
    RenewIndexes(&table, next_id);
    return {};
  };
  return ChangeTables(*global_, rebuilt_, id_min_, renew);
}

Status TableRestore::AwaitRebuilds() const {
  if (rebuilt_.empty()) return {};
  const auto lost = AskLostBuckets(*global_);
  if (!lost) return std::unexpected(lost.error());
  for (const auto& [name, saved] : tables_) {
    if (saved.indexes.empty() || !lost->Of(ListedParent(saved.parent)).refuses) continue;
    return Fail(Code::kUnavailable,
                fmt::format("the indexes of table {} are rebuilt when its bucket, which has lost "
                            "data, is reopened: 'eddyctl doctor' says how",
                            name));
  }
  return WaitForIndexes(*global_, rebuilt_);
}

}  // namespace eddy::tools

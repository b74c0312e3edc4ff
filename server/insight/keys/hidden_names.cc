#include "server/insight/keys/hidden_names.h"

#include <fmt/format.h>

#include "base/ordered_bucket.h"
#include "base/text/text.h"
#include "model/tables/number.h"

namespace eddy::insight {

HiddenNames::HiddenNames(const std::map<std::string, Table>& defined) {
  for (const auto& [name, table] : defined) {
    buckets_[table.id] = {"table " + name, table.keys};
    if (table.stream) buckets_[table.stream->id] = {"stream of " + name, {}};
    for (const TableIndex& index : table.indexes) {
      for (const uint64_t id : {index.id, index.building_id, index.retired_id}) {
        if (id == 0) continue;
        buckets_[id] = {fmt::format("index {} of {}", index.name, name), index.keys};
      }
    }
  }
}

std::string HiddenNames::Bucket(std::string_view bucket) const {
  const auto hidden = OrderedBucket::Parse(bucket);
  if (!hidden) return Quoted(bucket);
  if (const auto found = buckets_.find(hidden->id); found != buckets_.end())
    return found->second.name;
  if (hidden->id == OrderedBucket::kSystemId) return "bookkeeping of tables";
  if (IsStreamBucket(bucket)) return fmt::format("stream #{}", hidden->id);
  return fmt::format("{} #{}", IsIndexBucket(bucket) ? "index" : "table", hidden->id);
}

std::optional<std::string> HiddenNames::Key(std::string_view bucket, std::string_view key) const {
  const auto hidden = OrderedBucket::Parse(bucket);
  const auto found = hidden ? buckets_.find(hidden->id) : buckets_.end();
  if (found == buckets_.end() || IsStreamBucket(bucket)) return std::nullopt;
  if (IsIndexBucket(bucket))
    key = tables::EntryKey::Decode(key).value_or(tables::EntryKey()).index_key;
  const tables::KeySchema& keys = found->second.keys;
  const std::string attributes = tables::AttributesOf(keys, key);
  if (attributes.empty()) return std::nullopt;
  const auto shown = [&](const tables::KeyAttribute& attribute) {
    const std::string_view payload = tables::Value(attributes).Find(attribute.name).payload();
    return attribute.type == tables::Type::kNumber ? tables::FormatNumber(payload)
                                                   : Quoted(payload);
  };
  return shown(keys.partition) + (keys.sort ? ", " + shown(*keys.sort) : "");
}

}  // namespace eddy::insight

#include "server/insight/settings/table_definition.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/ordered_bucket.h"

namespace eddy::insight {

namespace {

using TableJson = nlohmann::ordered_json;

constexpr std::array<std::string_view, 3> kProjectionNames = {"all", "keys_only", "include"};
constexpr std::array<std::string_view, 4> kStreamViewNames = {"keys_only", "new_image", "old_image",
                                                              "new_and_old_images"};

TableJson StreamJson(const TableStream& stream) {
  return {{"id", stream.id},
          {"view", kStreamViewNames[static_cast<size_t>(stream.view)]},
          {"shards", stream.shards},
          {"retention_s", stream.retention.count()}};
}

TableJson KeysJson(const tables::KeySchema& keys) {
  TableJson json = TableJson::array();
  const auto add = [&](const tables::KeyAttribute& attribute) {
    json.push_back({{"name", attribute.name}, {"type", tables::NameOf(attribute.type)}});
  };
  add(keys.partition);
  if (keys.sort) add(*keys.sort);
  return json;
}

// Reads the members of an object, and remembers whether one was missing or of a wrong type.
class DefinitionReader {
 public:
  bool ok() const { return ok_; }
  void Require(bool holds) { ok_ &= holds; }

  const TableJson& Member(const TableJson& object, const char* name, TableJson::value_t type) {
    const auto found = object.find(name);
    Require(found != object.end() && found->type() == type);
    return ok_ ? *found : none_;
  }
  std::string Text(const TableJson& object, const char* name) {
    const TableJson& text = Member(object, name, TableJson::value_t::string);
    return ok_ ? text.get<std::string>() : "";
  }
  uint64_t Number(const TableJson& object, const char* name) {
    const TableJson& number = Member(object, name, TableJson::value_t::number_unsigned);
    return ok_ ? number.get<uint64_t>() : 0;
  }
  std::string Details(const TableJson& object) {
    return Member(object, "details", TableJson::value_t::object).dump();
  }

  tables::KeySchema Keys(const TableJson& object) {
    std::vector<tables::KeyAttribute> attributes;
    for (const TableJson& each : Member(object, "keys", TableJson::value_t::array)) {
      const tables::Type type = tables::TypeNamed(Text(each, "type"));
      Require(type >= tables::Type::kString && type <= tables::Type::kBinary);
      attributes.push_back({Text(each, "name"), type});
    }
    Require(attributes.size() == 1 || attributes.size() == 2);
    if (!ok_) return {};
    return {attributes[0], attributes.size() == 2 ? std::optional(attributes[1]) : std::nullopt};
  }

  TableIndex Index(const TableJson& object) {
    TableIndex index{.name = Text(object, "name"),
                     .keys = Keys(object),
                     .is_local = Member(object, "local", TableJson::value_t::boolean) == true,
                     .id = Number(object, "id"),
                     .building_id = Number(object, "building_id"),
                     .details = Details(object),
                     .retired_id = Number(object, "retired_id")};
    const auto* const projection = std::ranges::find(kProjectionNames, Text(object, "projection"));
    Require(projection != kProjectionNames.end() && (index.id != 0 || index.building_id != 0));
    index.projection = static_cast<TableIndex::Projection>(projection - kProjectionNames.begin());
    for (const TableJson& name : Member(object, "included", TableJson::value_t::array)) {
      Require(name.is_string());
      if (ok_) index.included.push_back(name.get<std::string>());
    }
    return index;
  }

  TableStream StreamIn(const TableJson& object) {
    constexpr uint64_t kRetentionSecondsMax = uint64_t{366} * 24 * 3600;
    const auto* const view = std::ranges::find(kStreamViewNames, Text(object, "view"));
    const uint64_t id = Number(object, "id");
    const uint64_t shards = Number(object, "shards");
    const uint64_t seconds = Number(object, "retention_s");
    Require(id != 0 && view != kStreamViewNames.end() && shards >= 1 &&
            shards <= kStreamShardsMax && seconds >= 1 && seconds <= kRetentionSecondsMax);
    if (!ok_) return {};
    return {id, static_cast<tables::StreamView>(view - kStreamViewNames.begin()),
            static_cast<uint32_t>(shards), std::chrono::seconds(seconds)};
  }

 private:
  const TableJson none_;
  bool ok_ = true;
};

}  // namespace

std::string_view NameOfStreamView(tables::StreamView view) {
  return kStreamViewNames[static_cast<size_t>(view)];
}

std::string Table::Bucket() const {
  return OrderedBucket{OrderedBucket::Kind::kItems, id, parent}.Name();
}

std::string Table::BucketOfIndex(uint64_t index_id) const {
  return OrderedBucket{OrderedBucket::Kind::kIndex, index_id, parent}.Name();
}

std::string Table::SystemBucket() const {
  return OrderedBucket{OrderedBucket::Kind::kItems, OrderedBucket::kSystemId, parent}.Name();
}

std::vector<uint64_t> Table::Ids() const {
  std::vector<uint64_t> ids = {id};
  for (const TableIndex& index : indexes) {
    for (const uint64_t each : {index.id, index.building_id, index.retired_id}) {
      if (each != 0) ids.push_back(each);
    }
  }
  return ids;
}

const TableIndex* Table::FindIndex(std::string_view index_name) const {
  const auto found = std::ranges::find(indexes, index_name, &TableIndex::name);
  return found == indexes.end() ? nullptr : &*found;
}

std::string Table::Encode() const {
  TableJson all = TableJson::array();
  for (const TableIndex& index : indexes) {
    all.push_back({{"name", index.name},
                   {"keys", KeysJson(index.keys)},
                   {"local", index.is_local},
                   {"projection", kProjectionNames[static_cast<size_t>(index.projection)]},
                   {"included", index.included},
                   {"id", index.id},
                   {"building_id", index.building_id},
                   {"retired_id", index.retired_id},
                   {"details", TableJson::parse(index.details, nullptr, false)}});
  }
  TableJson json = {{"id", id},
                    {"parent", parent},
                    {"keys", KeysJson(keys)},
                    {"indexes", std::move(all)},
                    {"newest_id", newest_id},
                    {"ttl_attribute", ttl_attribute},
                    {"created_ms", created_at.time_since_epoch().count()},
                    {"details", TableJson::parse(details, nullptr, false)}};
  if (point_in_time) json["point_in_time"] = true;
  if (stream) json["stream"] = StreamJson(*stream);
  return json.dump(-1, ' ', false, TableJson::error_handler_t::replace);
}

Result<Table> Table::Decode(std::string_view name, std::string_view json) {
  const TableJson object = TableJson::parse(json, nullptr, false);
  DefinitionReader reader;
  Table table{
      .name = std::string(name),
      .id = reader.Number(object, "id"),
      .parent = reader.Text(object, "parent"),
      .keys = reader.Keys(object),
      .newest_id = reader.Number(object, "newest_id"),
      .ttl_attribute = reader.Text(object, "ttl_attribute"),
      .created_at = WallTime(std::chrono::milliseconds(reader.Number(object, "created_ms"))),
      .details = reader.Details(object)};
  table.point_in_time = object.contains("point_in_time") && object.at("point_in_time") == true;
  if (object.contains("stream")) {
    table.stream = reader.StreamIn(object.at("stream"));
    reader.Require(table.stream->id <= table.newest_id);
  }
  for (const TableJson& each : reader.Member(object, "indexes", TableJson::value_t::array)) {
    TableIndex index = reader.Index(each);
    reader.Require(table.FindIndex(index.name) == nullptr);
    table.indexes.push_back(std::move(index));
  }
  reader.Require(!name.empty() && table.id != 0 &&
                 table.newest_id >= std::ranges::max(table.Ids()) &&
                 table.parent.size() <= OrderedBucket::kParentBytesMax);
  if (reader.ok()) return table;
  return Fail(Code::kInvalidArgument,
              fmt::format("{}{} is not the definition of a table: change tables through DynamoDB's "
                          "API",
                          kTableSettingPrefix, name));
}

std::string Stream::Bucket() const {
  return OrderedBucket{OrderedBucket::Kind::kStream, id, parent}.Name();
}

std::string Stream::BucketOfTable() const {
  return OrderedBucket{OrderedBucket::Kind::kItems, table_id, parent}.Name();
}

std::string Stream::SettingName() const { return fmt::format("{}{}", kStreamSettingPrefix, id); }

Stream::State Stream::StateWith(const Table* named) const {
  if (closed_at) return State::kDisabled;
  if (named == nullptr || !named->stream || named->stream->id != id) return State::kDisabling;
  return is_complete ? State::kEnabled : State::kEnabling;
}

std::string Stream::Encode() const {
  TableJson json = StreamJson(*this);
  json["table"] = table;
  json["table_id"] = table_id;
  json["parent"] = parent;
  json["keys"] = KeysJson(keys);
  json["created_ms"] = created_at.time_since_epoch().count();
  json["complete"] = is_complete;
  if (table_deleted_at) json["table_deleted_ms"] = table_deleted_at->time_since_epoch().count();
  if (closed_at) json["closed_ms"] = closed_at->time_since_epoch().count();
  return json.dump(-1, ' ', false, TableJson::error_handler_t::replace);
}

Result<Stream> Stream::Decode(std::string_view setting_name, std::string_view json) {
  const TableJson object = TableJson::parse(json, nullptr, false);
  DefinitionReader reader;
  const auto time = [&](const char* name) {
    const uint64_t ms = reader.Number(object, name);
    reader.Require(ms < uint64_t{1} << 48);
    return WallTime(std::chrono::milliseconds(ms));
  };
  Stream stream{reader.StreamIn(object)};
  stream.table = reader.Text(object, "table");
  stream.table_id = reader.Number(object, "table_id");
  stream.parent = reader.Text(object, "parent");
  stream.keys = reader.Keys(object);
  stream.created_at = time("created_ms");
  stream.is_complete = reader.Member(object, "complete", TableJson::value_t::boolean) == true;
  if (object.contains("table_deleted_ms")) stream.table_deleted_at = time("table_deleted_ms");
  if (object.contains("closed_ms")) stream.closed_at = time("closed_ms");
  reader.Require(setting_name == stream.SettingName() && stream.table_id != 0 &&
                 stream.parent.size() <= OrderedBucket::kParentBytesMax);
  if (reader.ok()) return stream;
  return Fail(Code::kInvalidArgument,
              fmt::format("{} is not the definition of a stream: change streams through DynamoDB's "
                          "API",
                          setting_name));
}

}  // namespace eddy::insight

#include "tools/migrate/riak_data_types.h"

#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/text.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using FieldsOfMap = std::map<std::string, std::string>;

std::string TextOfRiakValue(const nlohmann::ordered_json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

Status AddMapField(const std::string& path, std::string value, FieldsOfMap* fields) {
  if (fields->emplace(path, std::move(value)).second) return {};
  return Fail(Code::kUnsupported,
              fmt::format("two fields of the map would both be called {}: rename one in Riak",
                          Quoted(path)));
}

// Riak appends a field's type to its name, as in "visits_counter".
Status FlattenRiakMap(const nlohmann::ordered_json& map, const std::string& prefix,
                      FieldsOfMap* fields) {
  for (const auto& [name, value] : map.items()) {
    const std::string path = prefix + name.substr(0, name.rfind('_'));
    Status added;
    if (value.is_object()) {
      added = FlattenRiakMap(value, path + '.', fields);
    } else if (value.is_array()) {
      for (const auto& member : value) {
        if (added) added = AddMapField(path + '.' + TextOfRiakValue(member), "true", fields);
      }
    } else {
      added = AddMapField(path, TextOfRiakValue(value), fields);
    }
    if (!added) return added;
  }
  return {};
}

}  // namespace

bool IsImportedDataType(std::string_view type) {
  return type == "riak_counter" || type == "riak_set" || type == "riak_gset" || type == "riak_map";
}

Result<std::vector<Entry::Value>> ValuesOfDataType(std::string_view body) {
  const auto json = ParseJsonInput(body, CollectionJsonLimits(kRecordBytesMax));
  if (!json) return std::unexpected(json.error());
  const nlohmann::ordered_json& value = json->contains("value") ? json->at("value") : *json;
  if (value.is_number_integer()) return std::vector<Entry::Value>{{.bytes = value.dump()}};
  types::Collection collection{.type = value.is_array() ? types::Type::kSet : types::Type::kHash};
  if (!json->contains("value") || !value.is_structured()) {
    return Fail(Code::kUnsupported, "Riak answers no counter of 64 bits, set or map");
  }
  FieldsOfMap fields;
  if (value.is_array()) {
    for (const auto& member : value) fields.emplace(TextOfRiakValue(member), "");
  } else if (const Status flat = FlattenRiakMap(value, "", &fields); !flat) {
    return std::unexpected(flat.error());
  }
  for (auto& [name, text] : fields)
    collection.elements.push_back({.name = name, .value = std::move(text)});
  if (fields.empty()) return std::vector<Entry::Value>();
  return std::vector<Entry::Value>{{.bytes = {}, .collection = std::move(collection)}};
}

}  // namespace eddy::tools

#include "server/api/dynamodb/requests/table_requests.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/api/dynamodb/requests/key_checks.h"
#include "server/api/dynamodb/requests/shape.h"
#include "server/api/dynamodb/requests/stream_names.h"
#include "server/api/dynamodb/requests/table_options.h"

namespace eddy::dynamodb {

using insight::Table;
using insight::TableIndex;
using tables::KeyAttribute;
using tables::KeySchema;

namespace {

using Tags = std::map<std::string, std::string>;

constexpr size_t kLocalIndexesMax = 5;
constexpr size_t kGlobalIndexesMax = 20;
constexpr size_t kProjectedMax = 100;
constexpr size_t kTagsMax = 50;
// More than the keys of a table and all its indexes can use.
constexpr size_t kDefinitionsMax = 100;

std::vector<KeyAttribute> ReadDefinitions(Json request, Validation* validation) {
  std::vector<KeyAttribute> definitions;
  for (const Json each : request["AttributeDefinitions"].elements()) {
    const std::string_view name = each["AttributeName"].text();
    if (!each) validation->RefuseParameter("An AttributeDefinition is null");
    if (std::ranges::count(definitions, name, &KeyAttribute::name) > 0) {
      validation->RefuseParameter("Duplicate AttributeName in AttributeDefinitions: {}", name);
    }
    if (definitions.size() == kDefinitionsMax) {
      validation->RefuseParameter("Some AttributeDefinitions are not used");
    }
    if (!validation->ok()) break;
    definitions.push_back({std::string(name), tables::TypeNamed(each["AttributeType"].text())});
  }
  return definitions;
}

std::string NamesOfAttributes(std::span<const KeyAttribute> attributes) {
  std::vector<std::string_view> names;
  for (const KeyAttribute& attribute : attributes) names.push_back(attribute.name);
  return Bracketed(names);
}

KeySchema ReadKeySchema(Json elements, std::span<const KeyAttribute> definitions,
                        Validation* validation) {
  std::vector<KeyAttribute> keys;
  std::vector<std::string_view> roles;
  for (const Json element : elements.elements()) {
    const std::string_view name = element["AttributeName"].text();
    const auto defined = std::ranges::find(definitions, name, &KeyAttribute::name);
    keys.push_back(
        {std::string(name), defined == definitions.end() ? tables::Type::kNone : defined->type});
    roles.push_back(element["KeyType"].text());
  }
  if (keys.empty() || std::ranges::count(keys, tables::Type::kNone, &KeyAttribute::type) > 0) {
    validation->RefuseParameter(
        "Some index key attributes are not defined in AttributeDefinitions. Keys: {}, "
        "AttributeDefinitions: {}",
        NamesOfAttributes(keys), NamesOfAttributes(definitions));
    return {};
  }
  if (keys.size() == 2 && keys[0].name == keys[1].name) {
    validation->Refuse(
        "Both the Hash Key and the Range Key element in the KeySchema have the same name");
  }
  if (roles[0] != "HASH") {
    validation->Refuse("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
  }
  if (keys.size() == 1) return {keys[0]};
  if (roles[1] != "RANGE") {
    validation->Refuse("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
  }
  return {keys[0], keys[1]};
}

void ReadProjection(Json projection, TableIndex* index, Validation* validation) {
  const std::string_view type = projection["ProjectionType"].text();
  if (type.empty()) validation->RefuseParameter("Unknown ProjectionType: null");
  if (type == "KEYS_ONLY") index->projection = TableIndex::Projection::kKeysOnly;
  if (type == "INCLUDE") index->projection = TableIndex::Projection::kInclude;
  for (const Json name : projection["NonKeyAttributes"].elements()) {
    if (!name || std::ranges::count(index->included, name.text()) > 0) {
      validation->RefuseParameter("Duplicate or null element in NonKeyAttributes: {}", name.text());
    }
    index->included.emplace_back(name.text());
  }
  if ((type == "INCLUDE") == index->included.empty()) {
    validation->RefuseParameter("ProjectionType is {}, but NonKeyAttributes is {}specified", type,
                                index->included.empty() ? "not " : "");
  }
}

TableIndex ReadLocalIndex(Json json, const Table& table, std::span<const KeyAttribute> definitions,
                          Validation* validation) {
  TableIndex index{.name = std::string(json["IndexName"].text()),
                   .keys = ReadKeySchema(json["KeySchema"], definitions, validation),
                   .is_local = true};
  if (!index.keys.sort) {
    validation->RefuseParameter("Index KeySchema does not have a range key for index: {}",
                                index.name);
  }
  if (index.keys.partition != table.keys.partition) {
    validation->RefuseParameter(
        "Index KeySchema does not have the same leading hash key as table KeySchema for index: {}. "
        "index hash key: {}, table hash key: {}",
        index.name, index.keys.partition.name, table.keys.partition.name);
  }
  ReadProjection(json["Projection"], &index, validation);
  return index;
}

TableIndex ReadGlobalIndex(Json json, std::span<const KeyAttribute> definitions,
                           Validation* validation) {
  size_t partition_attributes = 0;
  for (const Json element : json["KeySchema"].elements()) {
    partition_attributes += element["KeyType"].text() == "HASH" ? 1U : 0U;
  }
  if (partition_attributes > 1 || json["KeySchema"].size() > 2) {
    validation->Refuse(
        "Eddy does not support a partition or sort key of several attributes, as in index {}: "
        "join their values in one attribute",
        json["IndexName"].text());
  }
  TableIndex index{.name = std::string(json["IndexName"].text()),
                   .keys = ReadKeySchema(json["KeySchema"], definitions, validation)};
  ReadProjection(json["Projection"], &index, validation);
  Details details;
  SetThroughput(ReadThroughput(json, validation), 0, &details);
  index.details = details.Encode();
  return index;
}

void AddIndex(TableIndex index, Table* table, Validation* validation) {
  if (table->FindIndex(index.name) != nullptr) {
    validation->RefuseParameter("Duplicate index name: {}", index.name);
  }
  const auto alike = static_cast<size_t>(
      std::ranges::count(table->indexes, index.is_local, &TableIndex::is_local));
  if (index.is_local && alike == kLocalIndexesMax) {
    validation->RefuseParameter("Number of LocalSecondaryIndexes exceeds per-table limit of {}",
                                kLocalIndexesMax);
  } else if (alike == kGlobalIndexesMax) {
    validation->RefuseParameter("GlobalSecondaryIndex count exceeds the per-table limit of {}",
                                kGlobalIndexesMax);
  }
  size_t projected = index.included.size();
  for (const TableIndex& other : table->indexes) projected += other.included.size();
  if (projected > kProjectedMax) {
    validation->RefuseParameter(
        "Number of projected attributes in all indexes exceeds limit of {}, number of projected "
        "attributes: {}",
        kProjectedMax, projected);
  }
  if (validation->ok()) table->indexes.push_back(std::move(index));
}

void ReadIndexes(Json request, std::span<const KeyAttribute> definitions, Table* table,
                 Validation* validation) {
  const Json locals = request["LocalSecondaryIndexes"];
  const Json globals = request["GlobalSecondaryIndexes"];
  if (!locals && !globals && definitions.size() != request["KeySchema"].size()) {
    validation->RefuseParameter(
        "Number of attributes in KeySchema does not exactly match number of attributes defined in "
        "AttributeDefinitions");
  }
  if (locals && locals.size() == 0) {
    validation->RefuseParameter("List of LocalSecondaryIndexes is empty");
  }
  if (locals && !table->keys.sort) {
    validation->RefuseParameter(
        "Table KeySchema does not have a range key, which is required when specifying a "
        "LocalSecondaryIndex");
  }
  for (const Json json : locals.elements()) {
    if (!validation->ok()) return;
    AddIndex(ReadLocalIndex(json, *table, definitions, validation), table, validation);
  }
  if (globals && globals.size() == 0) {
    validation->RefuseParameter("List of GlobalSecondaryIndexes is empty");
  }
  for (const Json json : globals.elements()) {
    if (!validation->ok()) return;
    AddIndex(ReadGlobalIndex(json, definitions, validation), table, validation);
  }
  // Of two indexes with the same key attribute, DynamoDB's messages name the global one.
  std::ranges::rotate(table->indexes,
                      std::ranges::find(table->indexes, false, &TableIndex::is_local));
}

// Global indexes are billed as their table is.
void CheckIndexBilling(const Table& table, Validation* validation) {
  const bool on_demand = !Details::Decode(table.details).provisioned;
  for (const TableIndex& index : table.indexes) {
    if (index.is_local || on_demand == !Details::Decode(index.details).provisioned) continue;
    if (on_demand) {
      validation->RefuseParameter(
          "ProvisionedThroughput should not be specified for index: {} when BillingMode is "
          "PAY_PER_REQUEST",
          index.name);
    }
    validation->RefuseParameter("ProvisionedThroughput must be specified for index: {}",
                                index.name);
  }
}

// Beyond ASCII, DynamoDB takes only letters, digits and spaces, and this takes everything.
bool IsTagText(std::string_view text) {
  return std::ranges::all_of(text, [](char c) {
    return static_cast<unsigned char>(c) >= 0x80 || HasOnlyNameCharacters({&c, 1}) ||
           std::string_view(" +=:/@").contains(c);
  });
}

uint32_t ShardsInTag(std::string_view value, Validation* validation) {
  uint32_t shards = 0;
  const char* const end = value.data() + value.size();
  if (std::from_chars(value.data(), end, shards).ptr != end || shards == 0 ||
      shards > insight::kStreamShardsMax) {
    validation->RefuseParameter("The tag {} takes a number from 1 to {}, not '{}'", kShardsTag,
                                insight::kStreamShardsMax, value);
  }
  return shards;
}

Tags ReadTags(Json list, Validation* validation) {
  Tags tags;
  for (const Json tag : list.elements()) {
    const std::string_view key = tag["Key"].text();
    if (!tag) validation->RefuseParameter("A Tag is null");
    if (!IsTagText(key) || (key != kParentTag && !IsTagText(tag["Value"].text()))) {
      validation->RefuseParameter(
          "The Tag {} has characters other than letters, digits, spaces and + - = . _ : / @", key);
    }
    if (key.starts_with("aws:")) {
      validation->RefuseParameter("Tag keys that begin with aws: are reserved: {}", key);
    }
    if (key == kShardsTag) ShardsInTag(tag["Value"].text(), validation);
    if (!tags.emplace(key, tag["Value"].text()).second) {
      validation->RefuseParameter(
          "Duplicate Tag Keys provided as input: Duplicate Tag Key found {}", key);
    }
    // One more is enough for AddTags to refuse them, and one may name the parent.
    if (!validation->ok() || tags.size() > kTagsMax + 1) break;
  }
  return tags;
}

void RefuseNewParent(Validation* validation) {
  validation->Refuse("The tag {} is set when a table is created, and cannot change", kParentTag);
}

void AddTags(const Tags& tags, Table* table, Validation* validation) {
  Details details = Details::Decode(table->details);
  for (const auto& [key, value] : tags) {
    if (key != kParentTag) {
      details.tags[key] = value;
    } else if (value != table->parent) {
      RefuseNewParent(validation);
    }
  }
  if (details.tags.size() > kTagsMax) {
    validation->RefuseParameter("A table can have at most {} tags", kTagsMax);
  }
  table->details = details.Encode();
}

// nullopt: there is to be no stream. Unlike DynamoDB, Eddy lets a request disable a stream with a
// view type, or disable none, because programs for version 0.3 do so.
std::optional<tables::StreamView> ReadStreamView(Json specification, Validation* validation) {
  const bool is_enabled = specification["StreamEnabled"].is_true();
  const Json view = specification["StreamViewType"];
  if (is_enabled && view) return ViewNamed(view.text());
  if (is_enabled) {
    validation->RefuseParameter(
        "If stream is being enabled, then UpdateViewType must be specified");
  }
  return std::nullopt;
}

void SwitchStream(std::optional<tables::StreamView> view, Table* table, Validation* validation) {
  if (!view) return table->stream.reset();
  if (table->stream) {
    return validation->Refuse("Table already has an enabled stream: TableName: {}", table->name);
  }
  table->stream = insight::TableStream{.view = *view};
  const Tags tags = Details::Decode(table->details).tags;
  if (const auto shards = tags.find(std::string(kShardsTag)); shards != tags.end()) {
    table->stream->shards = ShardsInTag(shards->second, validation);
  }
}

struct TableUpdate {
  void operator()(Table* table, Validation* validation) const {
    Details details = Details::Decode(table->details);
    const Units before = details.provisioned;
    if (before && before == options.throughput.provisioned && only_sets_throughput) {
      validation->Refuse(
          "The provisioned throughput for the table will not change. The requested value equals "
          "the current value. Current ReadCapacityUnits provisioned for the table: {0}. Requested "
          "ReadCapacityUnits: {0}. Current WriteCapacityUnits provisioned for the table: {1}. "
          "Requested WriteCapacityUnits: {1}. Refer to the Amazon DynamoDB Developer Guide for "
          "current limits and how to request higher limits.",
          before.read, before.write);
    }
    options.ApplyTo(now_ms, &details, validation);
    table->details = details.Encode();
    for (const auto& [name, throughput] : named_indexes) {
      const TableIndex* const index = table->FindIndex(name);
      if (index == nullptr) {
        validation->Refuse(NoSuchIndex(table->name, name));
      } else if (index->is_local) {
        validation->RefuseParameter("Index {} is not a global secondary index", name);
      }
    }
    std::erase_if(table->indexes, [&](const TableIndex& index) { return index.name == deleted; });
    for (TableIndex& index : table->indexes) {
      Details of_index = Details::Decode(index.details);
      (details.provisioned ? of_index.on_demand_max : of_index.provisioned) = {};
      const auto named = named_indexes.find(index.name);
      if (named != named_indexes.end()) SetThroughput(named->second, now_ms, &of_index);
      index.details = of_index.Encode();
    }
    if (created) Create(table, validation);
    if (switches_stream) SwitchStream(stream_view, table, validation);
    CheckIndexBilling(*table, validation);
  }

  void Create(Table* table, Validation* validation) const {
    if (table->FindIndex(created->name) != nullptr) {
      validation->Refuse("Attempting to create an index which already exists");
    }
    for (const KeyAttribute& defined : KeyAttributesOf(*table)) {
      ForEachKey(created->keys, [&](const KeyAttribute& attribute, size_t /*bytes_max*/) {
        if (attribute.name != defined.name || attribute.type == defined.type) return;
        validation->RefuseParameter(
            "Attributes cannot be redefined. Please check that your attribute has the same type as "
            "previously defined. Existing schema: {0}:{1} New schema: {0}:{2}",
            defined.name, tables::NameOf(defined.type), tables::NameOf(attribute.type));
      });
    }
    AddIndex(*created, table, validation);
  }

  int64_t now_ms = 0;
  TableOptions options;
  bool only_sets_throughput = false;
  std::map<std::string, Throughput> named_indexes = {};  // updated or deleted
  std::string deleted = {};
  std::optional<TableIndex> created = {};
  bool switches_stream = false;
  std::optional<tables::StreamView> stream_view = {};
};

void ReadIndexUpdates(Json request, TableUpdate* update, Validation* validation) {
  const std::vector<KeyAttribute> definitions = ReadDefinitions(request, validation);
  std::set<std::string_view> names;
  size_t online_changes = 0;
  for (const Json entry : request["GlobalSecondaryIndexUpdates"].elements()) {
    const int actions =
        (entry["Update"] ? 1 : 0) + (entry["Create"] ? 1 : 0) + (entry["Delete"] ? 1 : 0);
    if (actions > 1) {
      validation->RefuseParameter("Only one action is allowed in each GlobalSecondaryIndexUpdate");
    } else if (actions == 0) {
      validation->RefuseParameter(
          "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, "
          "GlobalSecondaryIndexUpdate.Delete must not be null");
    }
    for (const std::string_view kind : {"Update", "Create", "Delete"}) {
      const Json action = entry[kind];
      if (!action) continue;
      const std::string_view name = action["IndexName"].text();
      if (!names.insert(name).second) {
        validation->RefuseParameter(
            "Only one global secondary index update per index is allowed simultaneously. Index: {}",
            name);
      }
      if (kind != "Update") ++online_changes;
      if (kind == "Delete") update->deleted = name;
      if (kind == "Create") {
        update->created = ReadGlobalIndex(action, definitions, validation);
      } else {
        update->named_indexes.emplace(name, ReadThroughput(action, validation));
      }
    }
    if (online_changes > 1 || names.size() > kGlobalIndexesMax + 1) {
      validation->Refuse({ErrorType::kLimitExceeded,
                          "Subscriber limit exceeded: Only 1 online index can be created or "
                          "deleted simultaneously per table"});
    }
    if (!validation->ok()) return;
  }
}

}  // namespace

Checked<Table> DecodeCreateTable(Json request, WallTime now) {
  Validation validation;
  Table table{.name = std::string(TableNameIn(request["TableName"].text())), .created_at = now};
  TableOptions options = ReadTableOptions(request, &validation);
  if (options.billing.empty()) options.billing = "PROVISIONED";
  Details details;
  options.ApplyTo(now.time_since_epoch().count(), &details, &validation);
  table.details = details.Encode();

  const std::vector<KeyAttribute> definitions = ReadDefinitions(request, &validation);
  if (request["KeySchema"].size() > definitions.size()) {
    validation.Refuse("Invalid KeySchema: Some index key attribute have no definition");
  }
  table.keys = ReadKeySchema(request["KeySchema"], definitions, &validation);
  ReadIndexes(request, definitions, &table, &validation);
  if (const auto used = KeyAttributesOf(table); used.size() != definitions.size()) {
    validation.RefuseParameter(
        "Some AttributeDefinitions are not used. AttributeDefinitions: {}, keys used: {}",
        NamesOfAttributes(definitions), NamesOfAttributes(used));
  }
  if (options.billing == "PROVISIONED" && !options.throughput.provisioned) {
    validation.RefuseParameter(
        "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is "
        "PROVISIONED");
  }
  CheckIndexBilling(table, &validation);

  const Tags tags = ReadTags(request["Tags"], &validation);
  if (const auto parent = tags.find(std::string(kParentTag)); parent != tags.end()) {
    table.parent = parent->second;
  }
  AddTags(tags, &table, &validation);
  if (const auto view = ReadStreamView(request["StreamSpecification"], &validation)) {
    SwitchStream(view, &table, &validation);
  }
  if (!validation.ok()) return validation.error();
  return table;
}

Checked<TableChange> DecodeUpdateTable(Json request, WallTime now) {
  Validation validation;
  TableUpdate update{.now_ms = now.time_since_epoch().count(),
                     .options = ReadTableOptions(request, &validation)};
  const TableOptions& options = update.options;
  update.switches_stream = static_cast<bool>(request["StreamSpecification"]);
  update.stream_view = ReadStreamView(request["StreamSpecification"], &validation);
  update.only_sets_throughput = request["GlobalSecondaryIndexUpdates"].size() == 0 &&
                                !update.switches_stream && options.table_class.empty() &&
                                !options.is_protected && !options.kms_key &&
                                options.billing != "PAY_PER_REQUEST" && !options.throughput.warm;
  if (update.only_sets_throughput && !options.throughput && options.billing.empty()) {
    validation.Refuse(
        "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, "
        "GlobalSecondaryIndexUpdates or SSESpecification or ReplicaUpdates is required");
  }
  if (options.billing == "PROVISIONED" && !options.throughput.provisioned) {
    validation.RefuseParameter(
        "ProvisionedThroughput must be specified when BillingMode is PROVISIONED");
  }
  ReadIndexUpdates(request, &update, &validation);
  if (!validation.ok()) return validation.error();
  return TableChange(std::move(update));
}

Checked<TableChange> DecodeUpdateTimeToLive(Json request) {
  const Json wanted = request["TimeToLiveSpecification"];
  return
      [enables = wanted["Enabled"].is_true(), name = std::string(wanted["AttributeName"].text())](
          Table* table, Validation* validation) {
        const bool is_enabled = !table->ttl_attribute.empty();
        if (is_enabled && table->ttl_attribute != name) {
          validation->Refuse(
              "TimeToLive is active on a different AttributeName: current AttributeName is {}",
              table->ttl_attribute);
        }
        if (enables == is_enabled) {
          validation->Refuse("TimeToLive is already {}", enables ? "enabled" : "disabled");
        }
        table->ttl_attribute = enables ? name : "";
      };
}

Checked<TableChange> DecodeTagResource(Json request) {
  Validation validation;
  Tags tags = ReadTags(request["Tags"], &validation);
  if (tags.empty()) validation.Refuse("Atleast one Tag needs to be provided as Input.");
  if (!validation.ok()) return validation.error();
  return std::bind_front(AddTags, std::move(tags));
}

Checked<TableChange> DecodeUntagResource(Json request) {
  std::vector<std::string> keys;
  for (const Json key : request["TagKeys"].elements()) keys.emplace_back(key.text());
  if (keys.empty()) {
    return Refusal(ErrorType::kValidation, "Atleast one Tag Key needs to be provided as Input.");
  }
  return [keys = std::move(keys)](Table* table, Validation* validation) {
    Details details = Details::Decode(table->details);
    for (const std::string& key : keys) {
      if (key == kParentTag && !table->parent.empty()) RefuseNewParent(validation);
      details.tags.erase(key);
    }
    table->details = details.Encode();
  };
}

Checked<TableChange> DecodeRebuildIndex(Json request) {
  return [name = std::string(request["IndexName"].text())](Table* table, Validation* validation) {
    if (!name.empty() && table->FindIndex(name) == nullptr) {
      validation->Refuse(NoSuchIndex(table->name, name));
    }
    for (TableIndex& index : table->indexes) {
      if (name.empty() || index.name == name) index.building_id = server::Catalogue::kNewId;
    }
  };
}

ApiError NoSuchIndex(std::string_view table, std::string_view index) {
  return {ErrorType::kResourceNotFound,
          fmt::format("{}: Index {} for table {}", kNoSuchResource, index, table)};
}

}  // namespace eddy::dynamodb

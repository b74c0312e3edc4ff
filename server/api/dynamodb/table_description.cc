#include "server/api/dynamodb/table_description.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/hash.h"
#include "base/ids.h"
#include "server/api/dynamodb/requests/key_checks.h"
#include "server/api/dynamodb/requests/table_details.h"
#include "server/api/dynamodb/stream_description.h"

namespace eddy::dynamodb {

using insight::Table;
using insight::TableIndex;

namespace {

// What DynamoDB reports for a new table that is billed by request.
constexpr Units kWarmOnDemand{.read = 12'000, .write = 4'000};

std::string UuidOf(const Table& table) {
  const Digest digest = Hash128(
      fmt::format("{} {} {}", table.name, table.id, table.created_at.time_since_epoch().count()));
  const std::string hex = IdToHex(digest.high, digest.low);
  return fmt::format("{}-{}-4{}-8{}-{}", hex.substr(0, 8), hex.substr(8, 4), hex.substr(13, 3),
                     hex.substr(17, 3), hex.substr(20));
}

void WriteThroughput(JsonWriter* out, const Details& details) {
  out->Name("ProvisionedThroughput").BeginObject();
  WriteTime(out, "LastIncreaseDateTime", details.increased_at_ms);
  WriteTime(out, "LastDecreaseDateTime", details.decreased_at_ms);
  out->Name("NumberOfDecreasesToday").Integer(details.decreases);
  out->Name("ReadCapacityUnits").Integer(details.provisioned.read);
  out->Name("WriteCapacityUnits").Integer(details.provisioned.write).EndObject();
  if (const Units& most = details.on_demand_max) {
    out->Name("OnDemandThroughput").BeginObject();
    out->Name("MaxReadRequestUnits").Integer(most.read > 0 ? most.read : -1);
    out->Name("MaxWriteRequestUnits").Integer(most.write > 0 ? most.write : -1).EndObject();
  }
  // Terraform waits for this status.
  const Units& least = details.provisioned ? details.provisioned : kWarmOnDemand;
  out->Name("WarmThroughput").BeginObject().Name("Status").String("ACTIVE");
  out->Name("ReadUnitsPerSecond").Integer(std::max(details.warm.read, least.read));
  out->Name("WriteUnitsPerSecond").Integer(std::max(details.warm.write, least.write)).EndObject();
}

void WriteIndexProjection(JsonWriter* out, const TableIndex& index) {
  out->Name("Projection").BeginObject().Name("ProjectionType");
  if (index.projection == TableIndex::Projection::kInclude) {
    out->String("INCLUDE").Name("NonKeyAttributes").BeginArray();
    for (const std::string& name : index.included) out->String(name);
    out->EndArray();
  } else {
    out->String(index.projection == TableIndex::Projection::kAll ? "ALL" : "KEYS_ONLY");
  }
  out->EndObject();
}

void WriteBackfill(JsonWriter* out, const server::BackfillProgress& progress) {
  out->Name("EddyBackfill").BeginObject().Name("Percent").Integer(progress.percent);
  out->Name("Items").Raw(std::to_string(progress.items)).Name("WaitsFor").BeginArray();
  for (const std::string& member : progress.waits_for) out->String(member);
  out->EndArray().EndObject();
}

void WriteIndexes(JsonWriter* out, const Table& table, const TableState& state, bool local) {
  if (std::ranges::count(table.indexes, local, &TableIndex::is_local) == 0) return;
  out->Name(local ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes").BeginArray();
  for (size_t i = 0; i < table.indexes.size(); ++i) {
    const TableIndex& index = table.indexes[i];
    if (index.is_local != local) continue;
    out->BeginObject().Name("IndexName").String(index.name);
    out->Name("IndexArn")
        .String(fmt::format("{}/index/{}", ArnOfTable(table.name, state.region), index.name));
    WriteKeySchema(out, index.keys);
    WriteIndexProjection(out, index);
    // An index holds no copies, so its size is that of its entries.
    out->Name("IndexSizeBytes").Raw(std::to_string(state.indexes[i].size.bytes));
    out->Name("ItemCount").Raw(std::to_string(state.indexes[i].size.items));
    if (!local) {
      const std::string_view status = state.status == "UPDATING" ? "ACTIVE" : state.status;
      out->Name("IndexStatus").String(index.id == 0 ? "CREATING" : status);
      if (index.id == 0) out->Name("Backfilling").Boolean(true);
      WriteThroughput(out, Details::Decode(index.details));
    }
    if (index.building_id != 0) WriteBackfill(out, state.indexes[i].progress);
    out->EndObject();
  }
  out->EndArray();
}

void WriteDetails(JsonWriter* out, const Details& details) {
  WriteThroughput(out, details);
  if (!details.provisioned || details.on_demand_since_ms != 0) {
    out->Name("BillingModeSummary").BeginObject();
    out->Name("BillingMode").String(details.provisioned ? "PROVISIONED" : "PAY_PER_REQUEST");
    WriteTime(out, "LastUpdateToPayPerRequestDateTime", details.on_demand_since_ms);
    out->EndObject();
  }
  if (!details.table_class.empty()) {
    out->Name("TableClassSummary")
        .BeginObject()
        .Name("TableClass")
        .String(details.table_class)
        .EndObject();
  }
  // A request for encryption is accepted, so that templates work, but nothing is encrypted.
  if (!details.kms_key.empty()) out->Name("SSEDescription").Raw(R"({"Status":"DISABLED"})");
  out->Name("DeletionProtectionEnabled").Boolean(details.is_protected);
}

void WriteStream(JsonWriter* out, const Table& table, const TableState& state) {
  if (table.stream) {
    out->Name("StreamSpecification").BeginObject().Name("StreamEnabled").Boolean(true);
    out->Name("StreamViewType").String(NameOfView(table.stream->view)).EndObject();
  }
  if (state.stream == nullptr) return;
  const StreamName name = StreamName::Of(*state.stream);
  out->Name("LatestStreamLabel").String(name.label);
  out->Name("LatestStreamArn").String(ArnOfStream(name, state.region));
  out->Name("EddyStream").BeginObject();
  out->Name("Status").String(NameOfStreamState(state.stream->StateWith(&table)));
  out->Name("Shards").Integer(state.stream->shards);
  if (state.stream_progress) WriteBackfill(out, *state.stream_progress);
  out->EndObject();
}

}  // namespace

std::string ArnOfTable(std::string_view name, std::string_view region) {
  return fmt::format("arn:aws:dynamodb:{}:{}:table/{}", region, kAccount, name);
}

void WriteTime(JsonWriter* out, std::string_view name, int64_t ms) {
  if (ms > 0) out->Name(name).Raw(fmt::format("{}.{:03}", ms / 1000, ms % 1000));
}

void WriteKeySchema(JsonWriter* out, const tables::KeySchema& keys) {
  out->Name("KeySchema").BeginArray();
  ForEachKey(keys, [&](const tables::KeyAttribute& attribute, size_t /*bytes_max*/) {
    out->BeginObject().Name("AttributeName").String(attribute.name);
    out->Name("KeyType").String(&attribute == &keys.partition ? "HASH" : "RANGE").EndObject();
  });
  out->EndArray();
}

void WriteDescription(JsonWriter* out, const Table& table, const TableState& state) {
  out->BeginObject().Name("TableName").String(table.name);
  out->Name("TableArn")
      .String(ArnOfTable(table.name, state.region))
      .Name("TableId")
      .String(UuidOf(table));
  out->Name("TableStatus").String(state.status);
  WriteTime(out, "CreationDateTime", table.created_at.time_since_epoch().count());
  out->Name("AttributeDefinitions").BeginArray();
  for (const auto& [name, type] : KeyAttributesOf(table)) {
    out->BeginObject().Name("AttributeName").String(name);
    out->Name("AttributeType").String(tables::NameOf(type)).EndObject();
  }
  out->EndArray();
  WriteKeySchema(out, table.keys);
  out->Name("TableSizeBytes").Raw(std::to_string(state.size.bytes));
  out->Name("ItemCount").Raw(std::to_string(state.size.items));
  WriteIndexes(out, table, state, /*local=*/true);
  WriteIndexes(out, table, state, /*local=*/false);
  WriteStream(out, table, state);
  WriteDetails(out, Details::Decode(table.details));
  out->Name("EddyConsistency").String(state.is_linearizable ? "linearizable" : "eventual");
  out->EndObject();
}

}  // namespace eddy::dynamodb

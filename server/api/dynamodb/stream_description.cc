#include "server/api/dynamodb/stream_description.h"

#include <array>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/hash.h"
#include "base/ids.h"
#include "server/api/dynamodb/requests/attribute_values.h"
#include "server/api/dynamodb/table_description.h"

namespace eddy::dynamodb {

using tables::StreamRecord;

namespace {

constexpr size_t kRecordPageBytesMax = size_t{1} << 20;
// In the order of their enumerations.
constexpr auto kEventNames = std::to_array<std::string_view>({"INSERT", "MODIFY", "REMOVE"});
constexpr auto kStreamStateNames =
    std::to_array<std::string_view>({"ENABLING", "ENABLED", "DISABLING", "DISABLED"});

using RecordItems = std::array<std::pair<std::string_view, std::string_view>, 3>;

size_t SizeOfItems(const RecordItems& items) {
  size_t bytes = 0;
  for (const auto& [name, item] : items) {
    if (!item.empty()) bytes += tables::Value(item).StoredBytes();
  }
  return bytes;
}

void WriteEvent(JsonWriter* out, const insight::Stream& stream, const StreamRecord& record,
                std::string_view region) {
  out->Name("eventID").String(IdToHex(record.id, Hash64(record.key, stream.id)));
  out->Name("eventName").String(kEventNames[static_cast<size_t>(record.kind)]);
  out->Name("eventVersion").String("1.1").Name("eventSource").String("aws:dynamodb");
  out->Name("awsRegion").String(region);
  if (record.is_expiry) {
    out->Name("userIdentity").Raw(R"({"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"})");
  }
}

}  // namespace

std::string ArnOfStream(const StreamName& name, std::string_view region) {
  return fmt::format("{}/stream/{}", ArnOfTable(name.table, region), name.label);
}

std::string_view NameOfStreamState(insight::Stream::State state) {
  return kStreamStateNames[static_cast<size_t>(state)];
}

void WriteStreamName(JsonWriter* out, const StreamName& name, std::string_view region) {
  out->Name("StreamArn").String(ArnOfStream(name, region));
  out->Name("TableName").String(name.table).Name("StreamLabel").String(name.label);
}

void WriteStreamDescription(JsonWriter* out, const insight::Stream& stream,
                            const StreamState& state) {
  WriteStreamName(&out->BeginObject(), StreamName::Of(stream), state.region);
  out->Name("StreamStatus").String(NameOfStreamState(state.state));
  out->Name("StreamViewType").String(NameOfView(stream.view));
  WriteTime(out, "CreationRequestDateTime", stream.created_at.time_since_epoch().count());
  WriteKeySchema(out, stream.keys);
  out->Name("Shards").BeginArray();
  for (const auto& [shard, first, end] : state.shards) {
    out->BeginObject().Name("ShardId").String(ShardIdOf(stream, shard));
    out->Name("SequenceNumberRange").BeginObject();
    out->Name("StartingSequenceNumber").String(SequenceNumberOf(stream, shard, first));
    if (end) out->Name("EndingSequenceNumber").String(SequenceNumberOf(stream, shard, *end));
    out->EndObject().EndObject();
  }
  out->EndArray();
  if (state.has_more_shards) {
    out->Name("LastEvaluatedShardId").String(ShardIdOf(stream, state.shards.back().shard));
  }
  out->EndObject();
}

size_t WriteRecords(JsonWriter* out, const insight::Stream& stream, uint32_t shard,
                    std::span<const StreamRecord> records, std::string_view region) {
  size_t count = 0;
  size_t page_bytes = 0;
  out->BeginArray();
  for (const StreamRecord& record : records) {
    const std::string keys = tables::AttributesOf(stream.keys, record.key);
    const RecordItems items = {
        {{"Keys", keys}, {"NewImage", record.new_image}, {"OldImage", record.old_image}}};
    const size_t bytes = SizeOfItems(items);
    page_bytes += bytes;
    if (count > 0 && page_bytes > kRecordPageBytesMax) break;
    WriteEvent(&out->BeginObject(), stream, record, region);
    out->Name("dynamodb").BeginObject().Name("ApproximateCreationDateTime");
    out->Integer(record.at.time_since_epoch() / std::chrono::seconds(1));
    for (const auto& [name, item] : items) {
      if (!item.empty()) WriteAttributes(&out->Name(name), item);
    }
    out->Name("SequenceNumber").String(SequenceNumberOf(stream, shard, record.position));
    out->Name("SizeBytes").Integer(static_cast<int64_t>(bytes));
    out->Name("StreamViewType").String(NameOfView(stream.view)).EndObject().EndObject();
    ++count;
  }
  out->EndArray();
  return count;
}

}  // namespace eddy::dynamodb

// A stream and its records, as DynamoDB Streams shows them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/tables/stream_record.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/api/dynamodb/requests/stream_names.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

struct ShardRange {
  uint32_t shard = 0;
  tables::StreamPosition first = {};
  std::optional<tables::StreamPosition> end = {};  // of a closed shard
};

struct StreamState {
  std::string_view region;
  insight::Stream::State state = insight::Stream::State::kEnabled;
  std::vector<ShardRange> shards = {};  // of one page
  bool has_more_shards = false;         // only after some
};

std::string ArnOfStream(const StreamName& name, std::string_view region);
std::string_view NameOfStreamState(insight::Stream::State state);

// As members of an open object.
void WriteStreamName(JsonWriter* out, const StreamName& name, std::string_view region);
void WriteStreamDescription(JsonWriter* out, const insight::Stream& stream,
                            const StreamState& state);
// An array of as many of the first records as fit into DynamoDB's 1 MB. Returns their number.
size_t WriteRecords(JsonWriter* out, const insight::Stream& stream, uint32_t shard,
                    std::span<const tables::StreamRecord> records, std::string_view region);

}  // namespace eddy::dynamodb

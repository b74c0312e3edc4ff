// A table as DescribeTable shows it. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/dynamodb/requests/json.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

// In the ARNs of every cluster.
inline constexpr std::string_view kAccount = "000000000001";

struct IndexState {
  server::TableSize size = {};
  server::BackfillProgress progress = {};  // with a building_id
};

struct TableState {
  std::string_view region;
  // A change is complete when it is answered, but its reply has the status that DynamoDB's has.
  std::string_view status = "ACTIVE";
  bool is_linearizable = true;
  server::TableSize size = {};
  std::vector<IndexState> indexes = {};                          // one for each of the table's
  server::StreamRef stream = nullptr;                            // the latest one
  std::optional<server::BackfillProgress> stream_progress = {};  // while it is being enabled
};

std::string ArnOfTable(std::string_view name, std::string_view region);
// As members of an open object. The time 0 is left out.
void WriteTime(JsonWriter* out, std::string_view name, int64_t ms);
void WriteKeySchema(JsonWriter* out, const tables::KeySchema& keys);

void WriteDescription(JsonWriter* out, const insight::Table& table, const TableState& state);

}  // namespace eddy::dynamodb

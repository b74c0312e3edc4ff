// A table as DescribeTable shows it. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/dynamodb/requests/json.h"
#include "server/insight/table_definition.h"
#include "server/tables/table_service.h"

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
  std::vector<IndexState> indexes = {};  // one for each of the table's
};

void WriteDescription(JsonWriter* out, const insight::Table& table, const TableState& state);

}  // namespace eddy::dynamodb

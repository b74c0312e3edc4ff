// The requests that create and change tables. Each function requires a request that has its shape
// (shape.h). Pure.
#pragma once

#include <functional>
#include <string_view>

#include "base/time.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::dynamodb {

// The tag that stands for insight::Table::parent.
inline constexpr std::string_view kParentTag = "eddy:bucket";
// The tag that gives the number of shards to the streams that are enabled from then on.
inline constexpr std::string_view kShardsTag = "eddy:shards";

// The table and its indexes have no ids yet.
Checked<insight::Table> DecodeCreateTable(Json request, WallTime now);

// Makes a change, or refuses it for that table. It borrows nothing from the request, and may run
// several times.
using TableChange = std::function<void(insight::Table*, Validation*)>;

Checked<TableChange> DecodeUpdateTable(Json request, WallTime now);
Checked<TableChange> DecodeUpdateTimeToLive(Json request);
Checked<TableChange> DecodeTagResource(Json request);
Checked<TableChange> DecodeUntagResource(Json request);
Checked<TableChange> DecodeRebuildIndex(Json request);

ApiError NoSuchIndex(std::string_view table, std::string_view index);

}  // namespace eddy::dynamodb

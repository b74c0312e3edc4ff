// The steps of Query and Scan, for the PartiQL statements that become these. Loop thread only.
#pragma once

#include <string_view>

#include "server/api/dynamodb/capacity.h"
#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/requests/page_requests.h"

namespace eddy::dynamodb {

// `partition`: the value of a query's partition key. Without one, the user needs all keys.
Checked<void> AuthorizePage(const Call& call, const PageQuery& query, tables::Value partition);
// What to ask the reader for.
server::PageRequest ProjectedPage(const PageQuery& query);
// Whether the item passes the filter. If so, it is written to `out`, unless that is null.
bool ShowItem(const PageQuery& query, std::string_view item, JsonWriter* out);
void ChargePage(const PageQuery& query, const server::ItemPage& page, Capacity* capacity);

}  // namespace eddy::dynamodb

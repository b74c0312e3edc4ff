// Query and Scan, as plain values. Both functions require a request that has its shape (shape.h).
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/api/dynamodb/requests/item_requests.h"
#include "server/api/dynamodb/tables/item_reader.h"

namespace eddy::dynamodb {

struct PageQuery {
  server::PageRequest page;
  std::optional<tables::Expression> filter = {};
  std::optional<tables::Expression> projection = {};
  bool shows_columns = false;  // the projection is that of a SELECT
  bool only_counts = false;
  // It needs attributes that its local index does not project.
  bool fetches = false;
  // Without a projection, the reply shows only what the index projects.
  bool shows_index = false;
  bool is_consistent = false;
  CapacityReport capacity = CapacityReport::kNone;

  // Of a query.
  std::string partition = {};  // encoded
  tables::KeyRange range = {};
  bool reverse = false;
  // Of a scan. The caller checks that the start lies in it.
  server::ScanSegment segment = {};

  const tables::KeySchema& keys() const {
    return page.index != nullptr ? page.index->keys : page.table->keys;
  }
};

Checked<PageQuery> DecodeQuery(Json request, const TableMap& known);
Checked<PageQuery> DecodeScan(Json request, const TableMap& known);

// The steps of those functions that do not depend on how a request is written.

// UINT32_MAX if the request has no Limit.
uint32_t LimitOf(Json request);
// nullopt: the operator gives no range of sort keys.
std::optional<tables::SortCondition::Kind> SortKindOf(tables::Operator op);
// Sets `fetches` and `shows_index`. `wants_all`: also what the index does not project.
void ChooseAttributes(bool wants_all, PageQuery* query, Validation* validation);
// A query of a global index can filter only by what that projects.
void CheckFilterIsProjected(const PageQuery& query, Validation* validation);
// That the start has the keys of the table and the index, and nothing else.
void CheckStart(const PageQuery& query, Validation* validation);

}  // namespace eddy::dynamodb

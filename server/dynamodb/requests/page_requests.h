// Query and Scan, as plain values. Both functions require a request that has its shape (shape.h).
// Pure.
#pragma once

#include <optional>
#include <string>

#include "server/dynamodb/requests/item_requests.h"
#include "server/tables/item_reader.h"

namespace eddy::dynamodb {

struct PageQuery {
  server::PageRequest page;
  std::optional<tables::Expression> filter = {};
  std::optional<tables::Expression> projection = {};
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

}  // namespace eddy::dynamodb

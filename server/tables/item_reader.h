// Reads items: one, several at one moment, or a page of a query or scan. In a linearizable table
// each item, or its absence, is read linearizably at some moment during the call. Items are encoded
// (model/tables/value.h), and whole; an empty one is absent. Errors are those of the node, and
// kConflict if the table or index has been deleted. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "model/tables/item_key.h"
#include "server/tables/catalogue.h"

namespace eddy::server {

struct ItemName {
  TableRef table;
  std::string key;  // tables::KeyOf
};

struct PageRequest {
  TableRef table;
  const insight::TableIndex* index = nullptr;  // of `table`, with an id; null: the table itself
  // The page begins after the item with these attributes: valid keys of the table and of the index.
  std::string start = {};
  uint32_t limit = UINT32_MAX;  // of the items
};

struct ItemPage {
  static constexpr size_t kBytesMax = 1024 * 1024;  // the item that reaches it is the last

  std::vector<std::string> items;
  std::string last_key = {};  // the `start` of the next page; empty: the end was reached
};

struct ScanSegment {
  uint32_t segment = 0;
  uint32_t total = 1;

  // Whether a key of the table's or index's bucket lies in it.
  bool Contains(std::string_view bucket, std::string_view key) const;
};

struct TableSize {
  uint64_t items = 0;
  uint64_t bytes = 0;
};

class ItemReader {
 public:
  ItemReader(TableContext* context, Catalogue* catalogue);

  Task<Result<std::string>> Get(ItemName item);
  // kInvalidArgument unless the tables are linearizable and in the same regions.
  Task<Result<std::vector<std::string>>> GetAtomically(std::vector<ItemName> items);
  // `range`: tables::RangeOf.
  Task<Result<ItemPage>> Query(PageRequest request, tables::KeyRange range, bool reverse);
  Task<Result<ItemPage>> Scan(PageRequest request, ScanSegment segment);
  // Of a table's or an index's bucket. It lags by a second, and is zero while nodes cannot tell.
  Task<TableSize> Measure(std::string bucket);
};

}  // namespace eddy::server

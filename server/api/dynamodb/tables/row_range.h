// Rows of a table's or an index's bucket, between two bounds (storage/records/key.h). A value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "model/tables/item_key.h"
#include "ring/partition.h"
#include "wire/client_message.h"

namespace eddy::server {

struct RowRange {
  // The rows with these tokens, both included.
  static RowRange OfTokens(std::string bucket, ring::TokenRange tokens);
  // Of one partition key.
  static RowRange OfKeys(std::string bucket, const tables::KeyRange& keys, bool descends);

  bool empty() const { return from >= end; }
  // Leaves out, in its direction, all up to the rows whose keys begin with these bytes, and those.
  void SkipKey(std::string_view prefix);
  // Likewise, of a row as a listing names it.
  void SkipRow(std::string_view record_key);
  // The rows that SkipKey would leave out.
  RowRange RestOfKey(std::string_view prefix) const;
  // Splits off what lies in the first partition. Requires that it is not empty.
  RowRange TakePartition(unsigned partition_bits);
  // Requires one partition. The result is a node::ItemList.
  wire::ClientRequest ListRequest(uint32_t rows_max) const;

  std::string bucket;
  std::string from;
  std::string end;
  bool descends = false;
};

}  // namespace eddy::server

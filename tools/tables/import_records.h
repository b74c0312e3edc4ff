// What the JSON objects of an imported file say about items. Pure.
//
//   {"Item": ITEM}                                a full export, or `aws dynamodb get-item`
//   {"Keys": KEY, "NewImage": ITEM}               an incremental export; without an image, a delete
//   {"Items": [ITEM]}                             `aws dynamodb scan` or `query`
//   {"TABLE": [{"PutRequest": {"Item": ITEM}}]}   `batch-write-item`, also within "RequestItems"
//   ITEM
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace eddy::tools {

// Borrows from the object.
struct ImportRecord {
  std::string_view item = {};   // empty: the item is to be deleted
  std::string_view key = {};    // only of a change, which replaces what the table has
  uint64_t changed_at_us = 0;   // 0: unknown
  std::string_view table = {};  // only of a request in a batch, as a JSON string
};

struct ImportRecords {
  std::vector<Result<ImportRecord>> records;
  std::vector<std::string_view> tables;  // that a batch names, even without requests
  bool has_next_page = false;            // the object is a page of a scan, and not its last
};

// `partition_key`: its name, as a JSON string.
ImportRecords ImportRecordsIn(std::string_view object, std::string_view partition_key);

}  // namespace eddy::tools

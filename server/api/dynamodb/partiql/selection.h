// A SELECT that reads pages: a Scan, or a Query for each of its ranges of keys. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/dynamodb/partiql/statement.h"
#include "server/api/dynamodb/requests/page_requests.h"

namespace eddy::dynamodb::partiql {

struct Selection {
  // The NextToken that resumes in that range, after `last_key` if there is one.
  std::string TokenAt(size_t range, std::string_view last_key) const;
  // Sets `first_range` and the start of the page. A token holds no secret, so a client can forge
  // one, but only a position inside the ranges is accepted.
  void ResumeAt(std::string_view token, Validation* validation);
  // A scan counts as one.
  size_t range_count() const { return scans ? 1 : ranges.size(); }

  PageQuery query;  // without its own partition and range
  bool scans = false;
  std::vector<std::string> partitions = {};   // the encoded keys of `ranges`
  std::vector<tables::KeyRange> ranges = {};  // in the order in which they are read
  size_t first_range = 0;
  uint64_t fingerprint = 0;  // of the statement and its parameters
};

// `query` has the table and the request's options.
Selection PlanSelection(Statement select, PageQuery query, Validation* validation);
// For a statement on one table's whole key, where the order changes nothing.
void CheckOrder(const Statement& select, const tables::KeySchema& keys, Validation* validation);

}  // namespace eddy::dynamodb::partiql

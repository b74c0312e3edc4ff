// A page of the rows or index entries of one owner (base/rows/row_key.h), as a RangePage lists
// them. It stays within its node. Pure.
//
// A row that all answering replicas hold alike is shown as a read would show it, so it may have no
// siblings. Any other row has to be read by itself. A page that is not the last has a `next`, and
// ends with the row of that sort key.
#pragma once

#include <string>

#include "node/features/listing/range_page.h"
#include "node/operation.h"
#include "wire/client_message.h"

namespace eddy::node {

// Requires a wire::RangeAction that lists.
RangePage::Range RangeOfRows(const wire::ClientRequest& request);

// An encoded wire::RowPage.
Result<std::string> RowListOf(OpContext& context, Coordination coordination,
                              const RangePage::Range& range, RangePage::Listing listing);

}  // namespace eddy::node

// Stores and reads the archives of an item's receipts (model/tables/receipts.h). Each is an
// expiring key of the table's system bucket. Loop thread only; the part outlives the task.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "model/tables/item_command.h"
#include "server/api/dynamodb/tables/item_part.h"
#include "server/api/dynamodb/tables/table_context.h"

namespace eddy::server {

// Stores what the reply demands, and returns the `archive` for the header of the next try.
Task<uint64_t> StoreReceiptArchive(TableContext* context, const ItemPart* part,
                                   tables::ItemReply demand);
// What the first attempt of the part's write has returned. Any error is kUnknownOutcome.
Task<Result<tables::ItemResult>> ReplayFromArchive(TableContext* context, const ItemPart* part,
                                                   uint64_t archive);

}  // namespace eddy::server

// Writes items, alone or in transactions, and keeps their indexes exact
// (docs/internals/decisions/tables.md). Loop thread only.
//
// The errors of both calls are those of the node, and: kConflict if the table has been deleted;
// kBusy with nothing written; kUnknownOutcome if the write may have been done.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/status.h"
#include "model/tables/item_write.h"
#include "server/tables/catalogue.h"

namespace eddy::server {

// Names a request of an SDK through all its attempts, so that it takes effect once.
struct Invocation {
  RequestId id;  // none: the client does not say
  uint32_t attempt = 1;
};

// Requires that `write.item` has the attributes of the table's key.
struct TableWrite {
  TableRef table;
  tables::ItemWrite write;
};

struct IdempotencyToken {
  std::string name;  // empty: there is none
  Digest request;    // of all else that the request says
};

struct TransactionResult {
  enum class Outcome : uint8_t {
    kCommitted,
    kCommittedBefore,  // by the same token; there are no results
    kCanceled,         // some result is not kDone
    kTokenMismatch,    // the token was used for another request
  };
  Outcome outcome = Outcome::kCommitted;
  std::vector<tables::ItemResult> results = {};  // one for each write
};

class ItemWriter {
 public:
  ItemWriter(TableContext* context, Catalogue* catalogue);

  Task<Result<tables::ItemResult>> Write(TableWrite write, Invocation invocation);
  // Requires distinct items. kInvalidArgument unless the tables are linearizable and in the same
  // regions.
  Task<Result<TransactionResult>> Transact(std::vector<TableWrite> writes, IdempotencyToken token,
                                           Invocation invocation);
};

}  // namespace eddy::server

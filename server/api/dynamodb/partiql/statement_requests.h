// The requests of ExecuteStatement, BatchExecuteStatement and ExecuteTransaction, as the requests
// of the operations that their statements become. Each function requires a request that has its
// shape (requests/shape.h), and makes all the checks that need no item. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "server/api/dynamodb/partiql/selection.h"
#include "server/api/dynamodb/partiql/statement.h"
#include "server/api/dynamodb/requests/item_requests.h"

namespace eddy::dynamodb::partiql {

// A ReadRequest has one key, and a WriteRequest one write.
using StatementRequest = std::variant<ReadRequest, WriteRequest, Selection>;
Checked<StatementRequest> DecodeStatement(Json request, const TableMap& known);

using TransactionRequest = std::variant<ReadRequest, WriteRequest>;
Checked<TransactionRequest> DecodeTransaction(Json request, const TableMap& known);

// A statement, and what the request says besides its text.
struct GivenStatement : Statement {
  bool is_consistent = false;
  bool returns_old_on_failure = false;
  uint64_t fingerprint = 0;  // of the text and the parameters
};

// A batch is decoded in two steps, so that the caller can ask for unknown tables in between. Each
// statement fails on its own, and the errors of the functions are those of the whole batch.
struct ParsedBatch {
  std::vector<Checked<GivenStatement>> statements;
  bool writes = false;
  CapacityReport capacity = CapacityReport::kNone;
};
Checked<ParsedBatch> ParseBatch(Json request);

struct BatchPart {
  std::string table;  // empty: the statement names none that exists
  Checked<std::variant<TableRead, server::TableWrite>> action;
};
Checked<std::vector<BatchPart>> PlanBatch(ParsedBatch batch, const TableMap& known);

}  // namespace eddy::dynamodb::partiql

// The requests that read and write items by their keys, as plain values. Each function requires a
// request that has its shape (shape.h), and makes all the checks that need no item. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/dynamodb/requests/api_error.h"
#include "server/dynamodb/requests/json.h"
#include "server/dynamodb/requests/key_checks.h"
#include "server/tables/item_writer.h"

namespace eddy::dynamodb {

// Of what a transaction writes, or reads.
inline constexpr size_t kTransactionBytesMax = 4 * 1024 * 1024;

// ReturnConsumedCapacity.
enum class CapacityReport : uint8_t { kNone, kTotal, kIndexes };
CapacityReport CapacityReportOf(Json request);

struct TableRead {
  server::TableRef table;
  std::vector<std::string> keys;  // the attributes of each
  std::optional<tables::Expression> projection = {};
  bool is_consistent = false;
  // Of a batch, for its reply: the table's name or ARN, and the members other than Keys, as JSON.
  std::string given_name = {};
  std::string given_members = {};
};

struct ReadRequest {
  std::vector<TableRead> reads;  // outside a batch each has one key
  CapacityReport capacity = CapacityReport::kNone;
};

Checked<ReadRequest> DecodeGetItem(Json request, const TableMap& known);
Checked<ReadRequest> DecodeBatchGet(Json request, const TableMap& known);
Checked<ReadRequest> DecodeTransactGet(Json request, const TableMap& known);

struct WriteRequest {
  std::vector<server::TableWrite> writes;
  std::vector<std::string> given_names = {};  // of a batch: the name or ARN of each write's table
  CapacityReport capacity = CapacityReport::kNone;
  bool reports_collections = false;
  server::IdempotencyToken token = {};
};

Checked<WriteRequest> DecodeWrite(tables::ItemWrite::Kind kind, Json request,
                                  const TableMap& known);
Checked<WriteRequest> DecodeBatchWrite(Json request, const TableMap& known);
Checked<WriteRequest> DecodeTransactWrite(Json request, const TableMap& known);

struct CancellationReason {
  std::string_view code = "None";
  std::string message = {};
  std::string item = {};  // encoded
};
// The TransactionCanceledException with one reason for each action.
ApiError Cancellation(std::span<const CancellationReason> reasons);

}  // namespace eddy::dynamodb

// The requests that read and write items by their keys, as plain values. Each function requires a
// request that has its shape (shape.h), and makes all the checks that need no item. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/api/dynamodb/requests/key_checks.h"
#include "server/api/dynamodb/tables/item_writer.h"

namespace eddy::dynamodb {

// Of what a transaction writes, or reads.
inline constexpr size_t kTransactionBytesMax = 4 * 1024 * 1024;
inline constexpr std::string_view kDuplicateKeys = "Provided list of item keys contains duplicates";

// ReturnConsumedCapacity.
enum class CapacityReport : uint8_t { kNone, kTotal, kIndexes };
CapacityReport CapacityReportOf(Json request);

struct TableRead {
  server::TableRef table;
  std::vector<std::string> keys;  // the attributes of each
  std::optional<tables::Expression> projection = {};
  // Of a SELECT: its conditions besides the key, and that the projection lists columns.
  std::optional<tables::Expression> filter = {};
  bool shows_columns = false;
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
  bool is_of_statements = false;  // of PartiQL, where each put is an INSERT
};

Checked<WriteRequest> DecodeWrite(tables::ItemWrite::Kind kind, Json request,
                                  const TableMap& known);
Checked<WriteRequest> DecodeBatchWrite(Json request, const TableMap& known);
Checked<WriteRequest> DecodeTransactWrite(Json request, const TableMap& known);

// The steps of those functions that do not depend on how a request is written.

// The items that a request has named so far.
class NamedItems {
 public:
  // False if it was named before. A key that is not valid names nothing.
  bool Add(const insight::Table& table, std::string_view attributes);

 private:
  std::set<std::pair<uint64_t, std::string>> keys_;
};

// Of a write outside a transaction.
void CheckWrite(const insight::Table& table, const tables::ItemWrite& write,
                Validation* validation);
// Makes the write return what the report needs.
void PrepareForReport(CapacityReport report, server::TableWrite* write);
// Adds to `bytes`, and refuses more than kTransactionBytesMax.
void CountTransactionBytes(const tables::ItemWrite& write, size_t* bytes, Validation* validation);
// They give each action the table of its name, and check it against that and the other actions.
Checked<ReadRequest> BindTransactGet(ReadRequest decoded, std::span<const std::string_view> names,
                                     const TableMap& known);
Checked<WriteRequest> BindTransactWrite(WriteRequest decoded,
                                        std::span<const std::string_view> names, Json request,
                                        const TableMap& known);

struct CancellationReason {
  std::string_view code = "None";
  std::string message = {};
  std::string item = {};  // encoded
};
// The TransactionCanceledException with one reason for each action.
ApiError Cancellation(std::span<const CancellationReason> reasons);

}  // namespace eddy::dynamodb

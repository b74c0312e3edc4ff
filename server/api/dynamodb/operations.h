// The operations of DynamoDB's API. Each gets a request that has its shape, from a user who may run
// it, and gives the body of the reply. The request's JSON is valid only until the operation first
// waits, so each decodes it first. Loop thread only.
#pragma once

#include <string>
#include <string_view>

#include "model/tables/value.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/api/dynamodb/requests/json.h"
#include "server/api/dynamodb/requests/key_checks.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/auth/acl/request.h"
#include "server/auth/authority.h"
#include "server/runtime/task.h"

namespace eddy::dynamodb {

using Answer = Checked<std::string>;

// The operations on one item, as ACL rules know them. Batches and transactions consist of these.
inline constexpr uint32_t kReadsItem = access::kRead | access::kFast;
inline constexpr uint32_t kWritesItem = access::kWrite | access::kFast;
inline constexpr access::Command kGetAction{"dynamodb|getitem", kReadsItem};
inline constexpr access::Command kPutAction{"dynamodb|putitem", kWritesItem};
inline constexpr access::Command kUpdateAction{"dynamodb|updateitem", kWritesItem};
inline constexpr access::Command kDeleteAction{"dynamodb|deleteitem", kWritesItem};
// What else a PartiQL statement can become.
inline constexpr access::Command kQueryCommand{"dynamodb|query", access::kRead | access::kSlow};
inline constexpr access::Command kScanCommand{"dynamodb|scan", access::kRead | access::kSlow};
inline constexpr access::Command kTransactGetCommand{
    "dynamodb|transactgetitems", access::kRead | access::kSlow | access::kTransaction};
inline constexpr access::Command kTransactWriteCommand{
    "dynamodb|transactwriteitems", access::kWrite | access::kSlow | access::kTransaction};
// Marks the operations that run statements. ACL rules name what a statement becomes instead.
inline constexpr uint32_t kRunsStatements = access::kRead | access::kWrite;

// Who asks, and what serves the request.
struct Call {
  // For ACL rules a table is the bucket "table:NAME", and its keys are the partition keys. Without
  // `partition`, the user needs all of them.
  struct Use {
    std::string_view table;
    access::Touch touch = access::Touch::kReads;
    tables::Value partition = {};
    const access::Command* action = nullptr;  // on one item; null: only the operation counts
  };
  bool is_unlimited() const { return authority == nullptr || authority->IsUnlimited({user, from}); }
  // Whether the user may run the operation on anything. As with IAM, the right to an action is
  // enough for a transaction, whereas a batch needs its own.
  bool MayBegin() const;
  // The error for a user who may not. `table`: empty if it is not known.
  ApiError Deny(std::string_view table) const;
  Checked<void> Authorize(const Use& use) const;

  // The reply for an error of the node.
  ApiError ErrorOf(const Error& error) const;
  const TableMap& known_tables() const { return service->catalogue().tables(); }

  server::TableService* service = nullptr;
  server::Authority* authority = nullptr;  // null: everybody may do everything
  access::Command command;
  std::string user;
  std::string from;
  std::string region;                  // for ARNs
  std::string_view host = {};          // valid as long as the request's JSON
  server::Invocation invocation = {};  // only of a write
};

using Operation = server::Task<Answer>(Call call, Json request);

// item_operations.cc
Operation GetItem, BatchGetItem, TransactGetItems;
Operation PutItem, UpdateItem, DeleteItem, BatchWriteItem, TransactWriteItems;

// page_operations.cc
Operation Query, Scan;

// statement_operations.cc
Operation ExecuteStatement, BatchExecuteStatement, ExecuteTransaction;

// table_operations.cc
Operation CreateTable, UpdateTable, DeleteTable, DescribeTable, ListTables, RebuildIndex;
Operation UpdateTimeToLive, DescribeTimeToLive;
Operation TagResource, UntagResource, ListTagsOfResource;
Operation DescribeLimits, DescribeEndpoints, DescribeContinuousBackups, UpdateContinuousBackups;
Operation RestoreTableToPointInTime;
Operation DescribeKinesisStreamingDestination, DescribeContributorInsights, GetResourcePolicy;

}  // namespace eddy::dynamodb

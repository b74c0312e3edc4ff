// The operations of DynamoDB's API. Each gets a request that has its shape, from a user who may run
// it, and gives the body of the reply. The request's JSON is valid only until the operation first
// waits, so each decodes it first. Loop thread only.
#pragma once

#include <string>
#include <string_view>

#include "model/tables/value.h"
#include "server/auth/acl/request.h"
#include "server/auth/authority.h"
#include "server/dynamodb/requests/api_error.h"
#include "server/dynamodb/requests/json.h"
#include "server/dynamodb/requests/key_checks.h"
#include "server/tables/table_service.h"
#include "server/tables/task.h"

namespace eddy::dynamodb {

using Answer = Checked<std::string>;

// Who asks, and what serves the request.
struct Call {
  // For ACL rules a table is the bucket "table:NAME", and its keys are the partition keys. Without
  // `partition`, the user needs all of them.
  struct Use {
    std::string_view table;
    access::Touch touch = access::Touch::kReads;
    tables::Value partition = {};
  };
  bool is_unlimited() const { return authority == nullptr || authority->IsUnlimited({user, from}); }
  // One selector of the user must allow all of them.
  Checked<void> Authorize(std::span<const Use> uses) const;
  Checked<void> Authorize(const Use& use) const { return Authorize({&use, 1}); }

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

// table_operations.cc
Operation CreateTable, UpdateTable, DeleteTable, DescribeTable, ListTables, RebuildIndex;
Operation UpdateTimeToLive, DescribeTimeToLive;
Operation TagResource, UntagResource, ListTagsOfResource;
Operation DescribeLimits, DescribeEndpoints, DescribeContinuousBackups;
Operation DescribeKinesisStreamingDestination, DescribeContributorInsights, GetResourcePolicy;

}  // namespace eddy::dynamodb

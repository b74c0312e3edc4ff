// The steps of the operations on items, for the PartiQL statements that become such operations.
// Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/dynamodb/capacity.h"
#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/requests/item_requests.h"

namespace eddy::dynamodb {

inline constexpr std::string_view kDuplicateItem = "Duplicate primary key exists in table";

// The operation on one item that the write is. A ConditionCheck counts as a read.
const access::Command& CommandOfWrite(const tables::ItemWrite& write);
Checked<void> AuthorizeRead(const Call& call, const TableRead& read);
Checked<void> AuthorizeWrite(const Call& call, const server::TableWrite& write);

server::ItemName NameOfItem(const TableRead& read, std::string_view attributes);
void ChargeRead(const TableRead& read, std::string_view item, Capacity* capacity);
// Empty: the item is absent, or does not pass the filter.
std::string Shown(const TableRead& read, std::string item);

// nullopt: the write was done.
std::optional<ApiError> FailureOf(const Call& call, const Result<tables::ItemResult>& result);
// Of one write of a batch.
server::Invocation InvocationOfPart(server::Invocation whole, size_t position);

// Whole transactions, from the check of the user's rights to the reply.
server::Task<Answer> ReadAtomically(Call call, Checked<ReadRequest> request);
server::Task<Answer> WriteAtomically(Call call, Checked<WriteRequest> request);

}  // namespace eddy::dynamodb

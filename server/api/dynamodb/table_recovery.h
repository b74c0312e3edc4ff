// Point-in-time recovery of tables, in the terms of DynamoDB's API. Loop thread only.
#pragma once

#include <string>

#include "server/api/dynamodb/operations.h"
#include "server/api/dynamodb/requests/table_requests.h"

namespace eddy::dynamodb {

ApiError NoTableToRecover(const std::string& name);

// Of UpdateContinuousBackups. A long period raises the default of undo_hours. If the operator has
// set less, it is refused.
TableChange DecodeRecoveryChange(server::TableService* service, Json request);

// Asks all members for their windows, and names no times if too few of them have one.
server::Task<Answer> DescribeTableRecovery(server::TableService* service, std::string name);

// The eddyctl commands that do what RestoreTableToPointInTime asks for.
std::string SayHowToRestore(Json request);

}  // namespace eddy::dynamodb

// The operations of DynamoDB's API for features that Eddy lacks. Those that only list things return
// an empty list, because tools call them before they show anything. The others are refused.
#pragma once

#include <string>
#include <string_view>

#include "server/api/dynamodb/operations.h"

namespace eddy::dynamodb {

Operation ListBackups, ListContributorInsights, ListExports, ListGlobalTables, ListImports;

// The error text for an X-Amz-Target that Eddy lacks. It says what to use instead, if there is
// something.
std::string SayOperationIsLeftOut(std::string_view target);

}  // namespace eddy::dynamodb

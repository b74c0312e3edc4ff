// The operations of DynamoDB Streams (docs/develop/table-streams.md), as in operations.h. Listing
// and describing need only the command; iterators and records need the permission to read all keys
// of the table. Loop thread only.
#pragma once

#include "server/api/dynamodb/operations.h"

namespace eddy::dynamodb {

Operation ListStreams, DescribeStream, GetShardIterator, GetRecords;

}  // namespace eddy::dynamodb

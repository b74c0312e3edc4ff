// What one node knows of a stream without asking another. A value.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

struct StreamReport {
  StreamRef stream;
  // The age of the oldest event that waits in an item of this node; zero: none waits. The stream's
  // delay is the greatest over all members.
  Duration delay = {};
  // The items of this node in which events wait. Each replica counts an item.
  uint64_t waiting_items = 0;
  // Of the shards that this node tends, without replication. The stream's size is the sum over all
  // members.
  uint64_t stored_records = 0;
  uint64_t stored_bytes = 0;
};

}  // namespace eddy::server

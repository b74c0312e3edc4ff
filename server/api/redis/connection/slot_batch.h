// Joins consecutive commands of one connection in one hash slot into a batch
// (server/api/redis/programs/resp_batch.h), which the slot's leader runs in order. In the spread
// database, any replica may run a batch of plain SETs and GETs, which need no leader. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/api/redis/programs/resp_batch.h"
#include "wire/client_message.h"

namespace eddy::server {

class SlotBatch {
 public:
  // Most batches need the leader, and a single SET or read does not. So keys of a pipeline that
  // share a slot by chance only wait for each other.
  static constexpr size_t kPartsMin = 4;

  // Borrows the limits.
  SlotBatch(uint32_t database, const RespBatchLimits* limits)
      : database_(database), limits_(*limits) {}

  // Borrows the request. False: it does not fit, and was not added.
  bool Add(const wire::ClientRequest& request);
  size_t size() const { return requests_.size(); }
  // Requires a part.
  wire::ClientRequest Request() const;

 private:
  uint32_t database_;
  const RespBatchLimits& limits_;
  std::vector<const wire::ClientRequest*> requests_;
  size_t bytes_ = 0;
};

}  // namespace eddy::server

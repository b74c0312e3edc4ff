#include "server/api/redis/resp_call.h"

#include <algorithm>

#include <fmt/format.h>

#include "node/routing/bucket.h"

namespace eddy::server {

void RespCall::WrongArity() const {
  Error(fmt::format("ERR wrong number of arguments for '{}' command", command.LowerName()));
}

wire::ClientRequest RespCall::Request(std::string_view key) const {
  wire::ClientRequest request;
  request.bucket = node::BucketTable::RedisBucket(client.database);
  request.key = key;
  return request;
}

}  // namespace eddy::server

#include "server/resp/resp_call.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/glob.h"
#include "node/bucket.h"

namespace eddy::server {

void RespCall::WrongArity() const {
  Error(fmt::format("ERR wrong number of arguments for '{}' command", command.LowerName()));
}

bool RespCall::CheckPatterns(std::span<const std::string_view> patterns) const {
  return std::ranges::all_of(patterns, [&](std::string_view pattern) {
    const Status checked = CheckGlob(pattern);
    if (!checked) Error("ERR " + checked.error().text);
    return checked.has_value();
  });
}

wire::ClientRequest RespCall::Request(std::string_view key) const {
  wire::ClientRequest request;
  request.bucket = node::BucketTable::RedisBucket(client.database);
  request.key = key;
  return request;
}

}  // namespace eddy::server

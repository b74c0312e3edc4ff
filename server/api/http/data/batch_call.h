// The body of POST /batch as calls for single keys, and their results (docs/develop/http.md). Each
// operation has the options and the rules of a single request. Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/http_kv.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

inline constexpr size_t kBatchOperationsMax = 1000;

// An operation that is wrong by itself has an error in its place. A mistake in the form of the
// document refuses the whole batch.
using BatchCalls = std::vector<Result<KvCall>>;
std::expected<BatchCalls, HttpReply> ReadBatch(const HttpRequest& request, WallTime now,
                                               const TraitsOf& traits_of);

// A JSON object. `with_values`: false if a get's values do not fit into the reply.
std::string BatchResult(wire::ClientReply&& reply, KvReplyForm form, bool with_values, WallTime now,
                        ReplyDocument* document);

}  // namespace eddy::server

// POST /kv/BUCKET/KEY, which runs a command on a counter, set, map or other data type: from an HTTP
// request to a client's request, and from the reply back to HTTP. Pure.
#pragma once

#include <expected>
#include <string_view>

#include "server/api/http/http_message.h"
#include "wire/client_message.h"

namespace eddy::server {

// `user`: whose request ids these are.
std::expected<wire::ClientRequest, HttpReply> ReadCommandCall(const HttpRequest& request,
                                                              std::string_view user);

HttpReply CommandReply(const wire::ClientReply& reply);

}  // namespace eddy::server

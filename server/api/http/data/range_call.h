// GET and DELETE /rows/BUCKET/KEY, and GET /index/BUCKET/INDEX: from an HTTP request to a client's
// request, and from its page back to HTTP (docs/develop/rows.md). Pure.
#pragma once

#include <expected>
#include <string_view>

#include "base/time.h"
#include "server/api/http/http_message.h"
#include "wire/client_message.h"

namespace eddy::server {

bool IsRangePath(std::string_view path);

std::expected<wire::ClientRequest, HttpReply> ReadRangeCall(HttpRequest request);

HttpReply RangeReply(const wire::ClientReply& reply, wire::RangeAction::Kind kind, bool has_frames,
                     WallTime now);

}  // namespace eddy::server

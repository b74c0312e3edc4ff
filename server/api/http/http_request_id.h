// The header X-Eddy-Request-Id, by which a repeated write takes effect once (docs/develop/http.md):
//
//   NAME [";" "seq=" NUMBER [";" "done=" NUMBER]] [";" "age=" MILLISECONDS]
//
// Without `seq`, NAME stands for one write. With it, NAME stands for a client, which numbers its
// writes and repeats none below `done`. `age` marks a retry. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "server/api/http/http_message.h"
#include "wire/client_message.h"

namespace eddy::server {

// In a reply: every member of the cluster recognises repeated writes by their ids.
inline constexpr std::string_view kRequestIdsHeader = "X-Eddy-Request-Ids";

class HttpRequestId {
 public:
  // The id is empty for a read, and without the header. Each user has ids of its own.
  // kInvalidArgument: the header is malformed.
  static Result<HttpRequestId> Of(const HttpRequest& request, std::string_view user);

  // The same as NAME and `age`, for a body that has them. `content`: what the request writes.
  static HttpRequestId Named(std::string_view name, std::string_view user, std::string_view content,
                             std::optional<uint64_t> age_ms);

  // Each key gets an id of its own, so that a reused name never gets another key's answer.
  void AddTo(wire::ClientRequest* request) const;

 private:
  RequestId id_;
  uint64_t done_below_ = 0;
  Duration sent_ago_{};
};

}  // namespace eddy::server

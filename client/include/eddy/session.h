// Requests that follow each other, and read their own writes with any quorum and through any node.
// Where r + w > n, as by default, all requests do.
//
//   eddy::Session session(client, cookie);
//   eddy::Reply cart = session.Do(eddy::Get{.bucket = "carts", .key = "ann"});
//   cookie = session.token();
//
// One thread at a time. The client outlives it.
#pragma once

#include <string>
#include <utility>

#include "eddy/client.h"

namespace eddy {

class Session {
 public:
  explicit Session(Client& client, std::string token = {})
      : client_(client.handle()), token_(std::move(token)) {}

  template <class Request>
  Reply Do(const Request& request) {
    eddy_request* const made = internal::ToRequest(request);
    eddy_request_set_session(made, ToText(token_));
    Reply reply(eddy_execute(client_, made));
    if (const eddy_text next = eddy_reply_session(reply.handle()); next.size > 0)
      token_ = ToView(next);
    return reply;
  }

  // By which another process goes on, also over HTTP.
  const std::string& token() const { return token_; }

 private:
  eddy_client* client_;
  std::string token_;
};

}  // namespace eddy

// POST /txn, a transaction on keys of any linearizable buckets: from an HTTP request to a client's
// request, and from the reply back to HTTP (docs/develop/http.md#transactions). Pure functions.
#pragma once

#include <expected>
#include <string_view>
#include <vector>

#include "model/types/key_steps.h"
#include "server/api/http/http_message.h"
#include "wire/client_message.h"

namespace eddy::server {

inline constexpr std::string_view kTransactionPath = "/txn";

struct TransactionCall {
  std::vector<types::KeyStep> steps;
  wire::ClientRequest request;
};
// The call, or the refusal of what is wrong with it.
std::expected<TransactionCall, HttpReply> ReadTransaction(const HttpRequest& request);

HttpReply TransactionReply(const std::vector<types::KeyStep>& steps,
                           const wire::ClientReply& reply);

}  // namespace eddy::server

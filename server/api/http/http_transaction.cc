#include "server/api/http/http_transaction.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "server/api/http/http_json.h"
#include "server/api/json_input.h"
#include "server/insight/keys/transaction_json.h"

namespace eddy::server {

namespace {

// No object of a transaction has ten members, and each one more is compared with all the others.
constexpr JsonLimits kTransactionLimits{.members_max = 32};

std::unexpected<HttpReply> RefuseTransaction(const Error& error) {
  return std::unexpected(RefuseInJson(HttpStatusOf(error.code), error.text, error.code));
}

}  // namespace

std::expected<TransactionCall, HttpReply> ReadTransaction(const HttpRequest& request) {
  if (request.method != HTTP_POST) {
    HttpReply reply = RefuseInJson(405, "a transaction takes POST");
    reply.headers.emplace_back("Allow", "POST");
    return std::unexpected(std::move(reply));
  }
  // A web page can send anything else here without being asked.
  const std::string* const type = request.Header("content-type");
  if (type == nullptr || WithoutParameters(*type) != kJsonType) {
    return std::unexpected(RefuseInJson(
        415, "a transaction is a JSON object: send the header 'Content-Type: application/json'"));
  }
  const auto json = ParseJsonInput(request.body, kTransactionLimits);
  if (!json) return RefuseTransaction({json.error().code, "nothing done: " + json.error().text});
  auto steps = insight::StepsFromJson(*json);
  if (!steps) return RefuseTransaction(steps.error());
  TransactionCall call{.steps = *std::move(steps), .request = {}};
  call.request = insight::RequestOfSteps(call.steps);
  if (const Status ok = wire::CheckRequest(call.request); !ok) return RefuseTransaction(ok.error());
  return call;
}

HttpReply TransactionReply(const std::vector<types::KeyStep>& steps,
                           const wire::ClientReply& reply) {
  nlohmann::ordered_json json;
  const insight::TransactionResult result = insight::ResultOfSteps(steps, reply, &json);
  if (!result.error) return JsonReply(result.refused ? 412 : 200, json);
  HttpReply answer =
      RefuseInJson(HttpStatusOf(result.error->code), result.error->text, result.error->code);
  if (answer.status == 503) answer.headers.emplace_back("Retry-After", "1");
  return answer;
}

}  // namespace eddy::server

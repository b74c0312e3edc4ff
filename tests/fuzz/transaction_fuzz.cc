// The JSON body of POST /txn, from its text to the JSON of the reply.
//
// The steps reach the node unchanged, and the reply to them can be written as JSON.
#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/text/json_limits.h"
#include "model/types/key_steps.h"
#include "model/types/overlay.h"
#include "server/insight/keys/transaction_json.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/typed_key.h"

namespace eddy::fuzz {

namespace {

auto StepFields(const types::KeyStep& step) { return std::tie(step.bucket, step.key, step.words); }

bool RunTransaction(std::string_view input) {
  if (!CheckJsonLimits(input)) return false;
  const auto json = nlohmann::ordered_json::parse(input, nullptr, false);
  if (json.is_discarded()) return false;
  const auto steps = insight::StepsFromJson(json);
  if (!steps) return false;
  const wire::ClientRequest request = insight::RequestOfSteps(*steps);
  if (!wire::CheckRequest(request)) return false;
  const auto received = types::UnpackSteps(std::get<wire::EditAction>(request.action).words);
  if (!received) {
    CHECK(received.error().code == Code::kUnsupported);
    return false;
  }
  CHECK(std::ranges::equal(*received, *steps, {}, StepFields, StepFields));

  types::Overlay keys({}, {.now = TypedKey::kNow}, 1);
  wire::ClientReply reply;
  reply.result = types::RunSteps(*received, &keys);
  nlohmann::ordered_json shown;
  const insight::TransactionResult result = insight::ResultOfSteps(*steps, reply, &shown);
  CHECK(!result.error || result.error->code == Code::kInvalidArgument);
  CHECK(nlohmann::ordered_json::accept(shown.dump()));
  return true;
}

Inputs TransactionSeeds() {
  return {
      R"({"bucket": "bank", "checks": [{"key": "a", "exists": false}], "reads": [{"key": "a"}],
          "writes": [{"key": "a", "value": "1", "ttl_ms": 5000}, {"key": "b", "delete": true}]})",
      R"({"checks": [{"bucket": "b", "key": "a", "version": "0f"}]})",
      R"({"bucket_base64": "/w==", "checks": [{"key_base64": "gA==", "value_base64": "AP8="}]})",
      R"({"bucket": "b", "writes": [{"key": "h", "command": ["HSET", "f", "\u00e9"]},
          {"key": "h", "command": ["HGETALL"]}, {"key": "h", "command": ["DUMP"]},
          {"key": "z", "command": ["ZINCRBY", "1.5", "m"]}, {"key": "s", "value": "v"},
          {"key": "s", "command": ["EDDY.SHOW"]}, {"key": "z", "command": ["LPOP"]}]})",
      R"({"bucket": "b", "writes": [{"key": "x", "command": ["XADD", "x", "*", "f", "v"]},
          {"key": "x", "command": ["XRANGE", "x", "-", "+"]}]})"};
}

}  // namespace

Target TransactionTarget() {
  return {.name = "transaction", .run = RunTransaction, .seeds = TransactionSeeds};
}

}  // namespace eddy::fuzz

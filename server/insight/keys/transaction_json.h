// Transactions as JSON (docs/develop/http.md#transactions): what people write, and what has come of
// it. For eddyctl and the HTTP door. Pure.
#pragma once

#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "model/types/key_steps.h"
#include "wire/client_message.h"

namespace eddy::insight {

// The steps of {"bucket": .., "checks": [..], "reads": [..], "writes": [..]}, in this order.
// kInvalidArgument says what is wrong with it.
Result<std::vector<types::KeyStep>> StepsFromJson(const nlohmann::ordered_json& json);

// What asks for them. Requires some.
wire::ClientRequest RequestOfSteps(const std::vector<types::KeyStep>& steps);

struct TransactionResult {
  // Whether a check was in the way; or the error of a command, or of the reply.
  bool refused = false;
  std::optional<Error> error;
};
// `json`: an object that says what was read, and what commands have answered; or where it has
// failed.
TransactionResult ResultOfSteps(const std::vector<types::KeyStep>& steps,
                                const wire::ClientReply& reply, nlohmann::ordered_json* json);

}  // namespace eddy::insight

// A command on one key of any bucket, such as HINCRBY, for HTTP and eddyctl. Pure.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "model/types/reply.h"
#include "wire/client_message.h"

namespace eddy::insight {

// A list whose words are strings, numbers or {"base64": "..."}.
Result<std::vector<std::string>> WordsFromJson(const nlohmann::ordered_json& command);

// Gives the request its action. `words`: a Redis command without its key.
[[nodiscard]] Status SetCommand(std::vector<std::string> words, wire::ClientRequest* request);

// {"answer": ...}, or the command's own error. A blind addition has {"blind": true} instead,
// because its answer would count only what the fallback nodes hold. Requires a reply without an
// error.
Result<nlohmann::ordered_json> AnswerOfCommand(const wire::ClientReply& reply);

// The next value of a command's reply.
nlohmann::ordered_json AnswerJson(types::ReplyReader* reader);

}  // namespace eddy::insight

#include "server/insight/keys/key_command.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "model/types/commands/key_request.h"
#include "server/insight/keys/collection_json.h"

namespace eddy::insight {

Result<std::vector<std::string>> WordsFromJson(const nlohmann::ordered_json& command) {
  if (!command.is_array() || command.empty()) {
    return Fail(
        Code::kInvalidArgument,
        R"(a "command" is a list of words without the key, such as ["HINCRBY", "logins", "1"])");
  }
  std::vector<std::string> words;
  for (const auto& word : command) {
    std::optional<std::string> bytes;
    if (word.is_string()) bytes = word.get<std::string>();
    if (word.is_number()) bytes = word.dump();
    if (word.is_object() && word.size() == 1 && word.contains("base64") &&
        word.front().is_string()) {
      bytes = DecodeBase64(word.front().get<std::string>(), Base64::kStandard);
    }
    if (!bytes) {
      return Fail(Code::kInvalidArgument,
                  R"(a word of a command is a string, a number or {"base64": "..."})");
    }
    words.push_back(*std::move(bytes));
  }
  return words;
}

Status SetCommand(std::vector<std::string> words, wire::ClientRequest* request) {
  auto command = types::PackKeyCommand(std::move(words));
  if (!command) return std::unexpected(command.error());
  if (command->only_reads) {
    request->action = wire::GetAction{.words = std::move(command->words)};
  } else {
    request->action = wire::EditAction{.words = std::move(command->words)};
  }
  return wire::CheckRequest(*request);
}

Result<nlohmann::ordered_json> AnswerOfCommand(const wire::ClientReply& reply) {
  if (Status ok = types::ErrorOfKeyCommand(reply.result); !ok) return std::unexpected(ok.error());
  if (reply.is_blind) return nlohmann::ordered_json{{"blind", true}};
  types::ReplyReader reader(reply.result);
  return nlohmann::ordered_json{{"answer", AnswerJson(&reader)}};
}

nlohmann::ordered_json AnswerJson(types::ReplyReader* reader) {
  using enum types::ReplyKind;
  const auto value = reader->Next();
  if (!value) return nullptr;
  switch (value->kind) {
    case kInteger:
      return value->number;
    case kDouble:
    case kLongDouble:
      return value->real;
    case kBulk:
    case kStatus:
    case kError:
      if (IsText(value->text)) return std::string(value->text);
      return {{"base64", EncodeBase64(value->text, Base64::kStandard)}};
    case kArray:
    case kSet:
    case kMap:
    case kPairs: {
      const bool pairs = value->kind == kMap || value->kind == kPairs;
      auto list = nlohmann::ordered_json::array();
      for (int64_t left = value->number * (pairs ? 2 : 1); left > 0; --left) {
        list.push_back(AnswerJson(reader));
      }
      return list;
    }
    default:
      return nullptr;
  }
}

}  // namespace eddy::insight

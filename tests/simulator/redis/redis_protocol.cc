#include "tests/simulator/redis/redis_protocol.h"

#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "server/api/redis/programs/resp_program.h"

namespace eddy::sim {

int64_t RedisValue::number() const { return types::ParseInteger(text).value_or(0); }

std::vector<std::string> RedisValue::Texts() const {
  if (kind == Kind::kInteger || kind == Kind::kBulk) return {text};
  std::vector<std::string> texts;
  for (const RedisValue& item : items) {
    for (std::string& each : item.Texts()) texts.push_back(std::move(each));
  }
  return texts;
}

std::string EncodeRedisCommand(const RedisCommand& command) {
  std::string bytes = fmt::format("*{}\r\n", command.size());
  for (const std::string& word : command) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

std::optional<RedisValue> TakeRedisValue(std::string_view* input) {
  using Kind = RedisValue::Kind;
  const size_t end = input->find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  const char type = input->front();
  RedisValue value{.text = std::string(input->substr(1, end - 1))};
  std::string_view rest = input->substr(end + 2);
  if (type != '$' && type != '*') {
    CHECK(type == '+' || type == '-' || type == ':');
    value.kind = type == '+' ? Kind::kStatus : type == '-' ? Kind::kError : Kind::kInteger;
  } else if (const int64_t length = value.number(); length < 0) {
    value = {};
  } else if (const auto size = static_cast<size_t>(length); type == '$') {
    if (rest.size() < size + 2) return std::nullopt;
    value = {.kind = Kind::kBulk, .text = std::string(rest.substr(0, size))};
    rest.remove_prefix(size + 2);
  } else {
    value = {.kind = Kind::kArray};
    while (value.items.size() < size) {
      auto item = TakeRedisValue(&rest);
      if (!item) return std::nullopt;
      value.items.push_back(*std::move(item));
    }
  }
  *input = rest;
  return value;
}

std::string Describe(const RedisValue& value) {
  if (value.kind != RedisValue::Kind::kArray) return value.null() ? "nil" : value.text;
  std::string items;
  for (const RedisValue& item : value.items) items += (items.empty() ? "" : " ") + Describe(item);
  return "[" + items + "]";
}

wire::EditAction ExecAction(const std::vector<RedisCommand>& commands,
                            const std::vector<std::string>& keys, uint32_t database) {
  server::RespProgram program;
  program.database = database;
  program.is_transaction = true;
  for (const RedisCommand& command : commands) {
    program.commands.push_back(
        PackWords(std::vector<std::string_view>(command.begin(), command.end())));
  }
  return std::get<wire::EditAction>(server::RespRequestOf(program, keys).action);
}

}  // namespace eddy::sim

// The client's side of RESP2, for the simulated Redis clients. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/client_message.h"

namespace eddy::sim {

using RedisCommand = std::vector<std::string>;

struct RedisValue {
  enum class Kind : uint8_t { kNull, kStatus, kError, kInteger, kBulk, kArray };
  Kind kind = Kind::kNull;
  std::string text = {};  // of an integer, its digits
  std::vector<RedisValue> items = {};

  bool null() const { return kind == Kind::kNull; }
  // Zero unless the text is a number.
  int64_t number() const;
  // The integers and bulk strings in it, at any depth.
  std::vector<std::string> Texts() const;
};

std::string EncodeRedisCommand(const RedisCommand& command);
// Removes the first value from `input`. nullopt, with `input` unchanged: it has not arrived whole.
std::optional<RedisValue> TakeRedisValue(std::string_view* input);
std::string Describe(const RedisValue& value);

// The request that EXEC sends for these commands, so that a native client can run it in any bucket,
// with a request id. The request's key must be the first of `keys`, and its result is EXEC's reply.
wire::EditAction ExecAction(const std::vector<RedisCommand>& commands,
                            const std::vector<std::string>& keys, uint32_t database = 0);

}  // namespace eddy::sim

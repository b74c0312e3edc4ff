#include "tools/migrate/redis_client.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "model/types/number.h"

namespace eddy::tools {

void RedisClient::Send(std::initializer_list<std::string_view> words) {
  out_ += fmt::format("*{}\r\n", words.size());
  for (const std::string_view word : words) {
    out_ += fmt::format("${}\r\n", word.size());
    out_.append(word).append("\r\n");
  }
}

Result<RedisReply> RedisClient::Ask(std::initializer_list<std::string_view> words) {
  Send(words);
  return Take();
}

Result<RedisReply> RedisClient::Take() {
  if (!out_.empty()) {
    const Status sent = socket_->Send(std::exchange(out_, {}));
    if (!sent) return std::unexpected(sent.error());
  }
  return TakeReply(0);
}

Result<RedisReply> RedisClient::TakeReply(int depth) {
  constexpr int kDepthMax = 4;
  const Result<std::string> line = socket_->Line();
  if (!line) return std::unexpected(line.error());
  const char kind = line->empty() ? '\0' : line->front();
  const std::string_view rest = std::string_view(*line).substr(line->empty() ? 0 : 1);
  const auto strange = [&] {
    return Fail(Code::kUnsupported, fmt::format("{} does not speak the Redis protocol", name()));
  };
  if (kind == '+') {
    return RedisReply{
        .kind = RedisReply::Kind::kText, .text = std::string(rest), .bytes = rest.size()};
  }
  if (kind == '-') {
    const bool denied =
        rest.starts_with("NOAUTH") || rest.starts_with("WRONGPASS") || rest.starts_with("NOPERM");
    return Fail(denied ? Code::kDenied : Code::kInvalidArgument,
                fmt::format("{}: {}", name(), rest));
  }
  const auto number = types::ParseInteger(rest);
  if (!number) return strange();
  if (kind == ':') return RedisReply{.kind = RedisReply::Kind::kNumber, .number = *number};
  if ((kind != '$' && kind != '*') || depth > kDepthMax) return strange();
  if (*number < 0) return RedisReply{};
  const auto size = static_cast<uint64_t>(*number);
  if (kind == '*') {
    RedisReply reply{.kind = RedisReply::Kind::kArray};
    for (uint64_t left = size; left > 0; --left) {
      Result<RedisReply> element = TakeReply(depth + 1);
      if (!element) return element;
      reply.elements.push_back(*std::move(element));
    }
    return reply;
  }
  RedisReply reply{.kind = RedisReply::Kind::kText, .bytes = size};
  if (size > kTextBytesMax) {
    if (const Status skipped = socket_->Skip(size); !skipped) {
      return std::unexpected(skipped.error());
    }
  } else {
    Result<std::string> text = socket_->Take(size);
    if (!text) return std::unexpected(text.error());
    reply.text = *std::move(text);
  }
  if (const Status end = socket_->Skip(2); !end) return std::unexpected(end.error());
  return reply;
}

}  // namespace eddy::tools

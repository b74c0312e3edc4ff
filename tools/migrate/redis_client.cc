#include "tools/migrate/redis_client.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "model/types/structures/number.h"

namespace eddy::tools {

namespace {

Result<std::unique_ptr<Socket>> ConnectToRedis(const client::Address& address,
                                               const RedisAccess& access,
                                               const std::string& tls_name) {
  auto socket = Socket::Connect(address, access.wait);
  if (socket && !access.preamble.empty()) {
    const Status switched = (*socket)->SwitchPort(access.preamble);
    if (!switched) return std::unexpected(switched.error());
  }
  if (!socket || access.tls == nullptr) return socket;
  const Status secured = (*socket)->StartTls(*access.tls, tls_name);
  if (!secured) return std::unexpected(secured.error());
  return socket;
}

}  // namespace

std::vector<std::string> LibrariesInFunctionList(const RedisReply& reply) {
  std::vector<std::string> libraries;
  for (const RedisReply& library : reply.elements) {
    const std::vector<RedisReply>& fields = library.elements;
    for (size_t i = 0; i + 1 < fields.size(); i += 2) {
      if (fields[i].text == "library_code") libraries.push_back(fields[i + 1].text);
    }
  }
  return libraries;
}

Result<std::shared_ptr<RedisClient>> RedisClient::Open(const client::Address& address,
                                                       const RedisAccess& access) {
  auto socket = ConnectToRedis(address, access, address.certified_host());
  if (!socket && socket.error().code == Code::kDenied && !access.tls_name.empty() &&
      access.tls_name != address.host) {
    socket = ConnectToRedis(address, access, access.tls_name);
  }
  if (!socket) return std::unexpected(socket.error());
  auto opened = std::make_shared<RedisClient>(address, *std::move(socket));
  if (const Status known = opened->LogIn(access.logins); !known) {
    return std::unexpected(known.error());
  }
  return opened;
}

Status RedisClient::LogIn(const std::vector<RedisLogin>& logins) {
  Status outcome;
  for (const RedisLogin& login : logins) {
    if (login.user.empty()) {
      Send({"AUTH", login.password});
    } else {
      Send({"AUTH", login.user, login.password});
    }
    auto reply = TakeAny();
    if (!reply) return std::unexpected(reply.error());
    if (reply->kind != RedisReply::Kind::kError) return {};
    // A server on which AUTH is renamed repeats its arguments.
    reply->text.resize(std::min(reply->text.find(", with args"), reply->text.size()));
    outcome = std::unexpected(ErrorOf(*reply));
  }
  return outcome;
}

Status RedisClient::Select(uint64_t database) {
  if (database_ == database) return {};
  const auto selected = Ask({"SELECT", std::to_string(database)});
  if (!selected) return std::unexpected(selected.error());
  database_ = database;
  return {};
}

Error RedisClient::ErrorOf(const RedisReply& refusal) const {
  const std::string& text = refusal.text;
  const bool denied =
      text.starts_with("NOAUTH") || text.starts_with("WRONGPASS") || text.starts_with("NOPERM");
  return {denied ? Code::kDenied : Code::kInvalidArgument, fmt::format("{}: {}", name(), text)};
}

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
  auto reply = TakeAny();
  if (reply && reply->kind == RedisReply::Kind::kError) return std::unexpected(ErrorOf(*reply));
  return reply;
}

Result<RedisReply> RedisClient::TakeAny() {
  if (!out_.empty()) {
    const Status sent = socket_->Send(std::exchange(out_, {}));
    if (!sent) return std::unexpected(sent.error());
  }
  return TakeReply(0);
}

Result<RedisReply> RedisClient::TakeReply(int depth) {
  constexpr int kReplyDepthMax = 8;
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
  if (kind == '-') return RedisReply{.kind = RedisReply::Kind::kError, .text = std::string(rest)};
  const auto number = types::ParseInteger(rest);
  if (!number) return strange();
  if (kind == ':') return RedisReply{.kind = RedisReply::Kind::kNumber, .number = *number};
  if ((kind != '$' && kind != '*') || depth > kReplyDepthMax) return strange();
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

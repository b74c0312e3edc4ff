#include "tools/migrate/http_client.h"

#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/text.h"

namespace eddy::tools {

namespace {

std::optional<size_t> NumberIn(std::string_view text, int base) {
  size_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, base);
  return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

}  // namespace

bool TakeHeader(std::string_view line, std::map<std::string, std::string>* headers) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos) return false;
  std::string_view value = line.substr(colon + 1);
  while (value.starts_with(' ')) value.remove_prefix(1);
  while (value.ends_with(' ')) value.remove_suffix(1);
  (*headers)[LowerCase(line.substr(0, colon))] = value;
  return true;
}

Status HttpClient::Send(std::string_view path, std::string_view accept) {
  if (socket_ == nullptr) {
    auto socket = Socket::Connect(address_, nullptr, wait_);
    if (!socket) return std::unexpected(socket.error());
    socket_ = *std::move(socket);
  }
  return socket_->Send(fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\nAccept: {}\r\n\r\n", path,
                                   client::ToString(address_), accept));
}

std::unexpected<Error> HttpClient::Strange() const {
  return Fail(Code::kUnsupported,
              fmt::format("{} did not answer with HTTP", client::ToString(address_)));
}

Result<HttpAnswer> HttpClient::Take() {
  const auto first = socket_->Line();
  if (!first) return std::unexpected(first.error());
  // "HTTP/1.1 200 OK"
  constexpr size_t kStatusAt = 9;
  constexpr size_t kStatusDigits = 3;
  const auto status = first->starts_with("HTTP/1.") && first->size() >= kStatusAt + kStatusDigits
                          ? NumberIn(first->substr(kStatusAt, kStatusDigits), 10)
                          : std::nullopt;
  if (!status) return Strange();
  HttpAnswer answer{.status = static_cast<int>(*status)};
  for (;;) {
    const auto line = socket_->Line();
    if (!line) return std::unexpected(line.error());
    if (line->empty()) break;
    if (!TakeHeader(*line, &answer.headers)) return Strange();
  }
  if (WordIs(answer.headers["transfer-encoding"], "chunked")) {
    auto body = TakeChunks();
    if (!body) return std::unexpected(body.error());
    answer.body = *std::move(body);
  } else if (const auto size = NumberIn(answer.headers["content-length"], 10)) {
    if (*size > kBodyBytesMax) return Strange();
    auto body = socket_->Take(*size);
    if (!body) return std::unexpected(body.error());
    answer.body = *std::move(body);
  }
  if (WordIs(answer.headers["connection"], "close")) socket_.reset();
  return answer;
}

Result<std::string> HttpClient::TakeChunks() {
  std::string body;
  for (;;) {
    const auto line = socket_->Line();
    if (!line) return std::unexpected(line.error());
    const auto size = NumberIn(std::string_view(*line).substr(0, line->find_first_of("; ")), 16);
    if (!size || *size > kBodyBytesMax - body.size()) return Strange();
    if (*size > 0) {
      const auto chunk = socket_->Take(*size);
      if (!chunk) return std::unexpected(chunk.error());
      body += *chunk;
    }
    // Behind a chunk, and behind the last one, which is empty.
    const auto end = socket_->Line();
    if (!end) return std::unexpected(end.error());
    if (*size == 0) return body;
  }
}

}  // namespace eddy::tools

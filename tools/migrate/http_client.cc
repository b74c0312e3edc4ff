#include "tools/migrate/http_client.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/figures.h"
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
  if (socket_ == nullptr || !socket_->IsUsable()) {
    auto socket = Socket::Connect(address_, wait_);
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

Result<HttpAnswer> HttpClient::Take() { return TakeAnswer(nullptr); }

Result<HttpAnswer> HttpClient::Stream(const BodySink& sink) {
  socket_->SetPatience({});
  return TakeAnswer(sink);
}

Result<HttpAnswer> HttpClient::TakeAnswer(const BodySink& sink) {
  constexpr int kOk = 200;
  auto answer = TakeHead();
  const BodySink keep = [&answer](std::string_view piece) -> Status {
    answer->body += piece;
    if (answer->body.size() <= kBodyBytesMax) return {};
    return Fail(Code::kTooLarge,
                fmt::format("the answer has more than {}", FormatBytes(kBodyBytesMax)));
  };
  if (answer) {
    const BodySink& into = sink != nullptr && answer->status == kOk ? sink : keep;
    Status taken = Strange();  // a body without a length cannot be told from a truncated one
    if (WordIs(answer->headers["transfer-encoding"], "chunked")) {
      taken = TakeChunks(into);
    } else if (const auto size = NumberIn(answer->headers["content-length"], 10)) {
      taken = TakeBytes(*size, into);
    }
    if (!taken) answer = std::unexpected(taken.error());
  }
  if (!answer || WordIs(answer->headers["connection"], "close")) socket_.reset();
  return answer;
}

Result<HttpAnswer> HttpClient::TakeHead() {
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
  return answer;
}

Status HttpClient::TakeChunks(const BodySink& sink) {
  for (;;) {
    const auto line = socket_->Line();
    if (!line) return std::unexpected(line.error());
    const auto size = NumberIn(std::string_view(*line).substr(0, line->find_first_of("; ")), 16);
    if (!size) return Strange();
    if (Status taken = TakeBytes(*size, sink); !taken) return taken;
    // Behind a chunk, and behind the last one, which is empty.
    const auto end = socket_->Line();
    if (!end) return std::unexpected(end.error());
    if (*size == 0) return {};
  }
}

Status HttpClient::TakeBytes(size_t bytes, const BodySink& sink) {
  constexpr size_t kPieceBytes = 64 * 1024;
  while (bytes > 0) {
    const auto piece = socket_->Take(std::min(bytes, kPieceBytes));
    if (!piece) return std::unexpected(piece.error());
    if (Status taken = sink(*piece); !taken) return taken;
    bytes -= piece->size();
  }
  return {};
}

}  // namespace eddy::tools

#include "server/api/http/http_message.h"

#include <algorithm>
#include <charconv>
#include <chrono>

#include <fmt/chrono.h>
#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/text/nearest.h"
#include "base/text/text.h"
#include "server/api/dynamodb/request.h"

namespace eddy::server {

namespace {

std::string_view ReasonOf(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 204:
      return "No Content";
    case 304:
      return "Not Modified";
    case 400:
      return "Bad Request";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 409:
      return "Conflict";
    case 412:
      return "Precondition Failed";
    case 413:
      return "Content Too Large";
    case 415:
      return "Unsupported Media Type";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 417:
      return "Expectation Failed";
    case 421:
      return "Misdirected Request";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 504:
      return "Gateway Timeout";
    default:
      return "Service Unavailable";
  }
}

std::string_view Trim(std::string_view text) {
  const size_t begin = text.find_first_not_of(" \t");
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(" \t") - begin + 1);
}

// Of "http://n1:7480/livez" the host and the rest; a target of the usual form is only a rest.
void SplitTarget(HttpRequest* request) {
  const std::string lower = LowerCase(std::string_view(request->target).substr(0, 8));
  const size_t scheme = lower.starts_with("http://") ? 7 : lower.starts_with("https://") ? 8 : 0;
  if (scheme == 0) {
    if (const std::string* host = request->Header("host")) request->host = *host;
    return;
  }
  const size_t end = std::min(request->target.find_first_of("/?", scheme), request->target.size());
  request->host = request->target.substr(scheme, end - scheme);
  request->host.erase(0, request->host.rfind('@') + 1);
  request->target.erase(0, end);
  if (!request->target.starts_with('/')) request->target.insert(0, "/");
}

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

}  // namespace

std::string_view HttpRequest::path() const {
  return std::string_view(target).substr(0, target.find('?'));
}

std::string_view HttpRequest::query() const {
  const size_t at = target.find('?');
  return at == std::string::npos ? std::string_view() : std::string_view(target).substr(at + 1);
}

const std::string* HttpRequest::Header(std::string_view name) const {
  const auto found = std::ranges::find(headers, name, &std::pair<std::string, std::string>::first);
  return found == headers.end() ? nullptr : &found->second;
}

std::string WithoutParameters(std::string_view value) {
  return LowerCase(Trim(value.substr(0, value.find(';'))));
}

std::string HttpDate(WallTime at) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(at.time_since_epoch()).count();
  return fmt::format("{:%a, %d %b %Y %H:%M:%S} GMT", fmt::gmtime(static_cast<time_t>(seconds)));
}

std::string FormatHttp(const HttpReply& reply, bool keep_alive, bool head_only,
                       std::string_view date) {
  // Without fmt, which would take a sixth of the instructions of a GET.
  constexpr size_t kUsualHeadBytes = 512;
  std::string text;
  text.reserve(kUsualHeadBytes + (head_only ? 0 : reply.body.size()));
  const auto add_header = [&text](std::string_view name, std::string_view value) {
    text.append(name).append(": ").append(value).append("\r\n");
  };
  text.append("HTTP/1.1 ").append(std::to_string(reply.status)).append(" ");
  text.append(ReasonOf(reply.status)).append("\r\n");
  if (!reply.type.empty()) {
    add_header("Content-Type", reply.type);
    add_header("Content-Length", std::to_string(reply.body.size()));
  }
  if (!date.empty()) add_header("Date", date);
  for (const auto& [name, value] : reply.headers) add_header(name, value);
  for (const auto& [name, value] : reply.user_headers) add_header(name, value);
  // So that a client can tell it from the reply of a proxy.
  add_header("X-Eddy-Reply", "node");
  add_header("Connection", keep_alive ? "keep-alive" : "close");
  text.append("\r\n");
  if (!head_only) text += reply.body;
  return text;
}

std::optional<std::string> DecodePercent(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    if (text.size() - i < 3) return std::nullopt;
    const int high = HexDigit(text[i + 1]);
    const int low = HexDigit(text[i + 2]);
    if (high < 0 || low < 0) return std::nullopt;
    bytes += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return bytes;
}

std::optional<std::string> DecodeQueryValue(std::string_view name, std::string_view text) {
  std::string value(text);
  if (name == "bucket" || name == "key" || name == "prefix" || name == "sort" || name == "index") {
    std::ranges::replace(value, '+', ' ');
  }
  return DecodePercent(value);
}

Result<std::vector<std::pair<std::string, std::string>>> ReadQueryPairs(
    const HttpRequest& request, const std::vector<std::string>& known) {
  std::vector<std::pair<std::string, std::string>> pairs;
  std::string_view query = request.query();
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
    const size_t equals = std::min(pair.find('='), pair.size());
    auto name = DecodePercent(pair.substr(0, equals));
    auto text = DecodeQueryValue(name.value_or(""), pair.substr(std::min(equals + 1, pair.size())));
    if (!name || !text) {
      return Fail(Code::kInvalidArgument, "the query string has a '%' without two hex digits");
    }
    if (std::ranges::find(known, *name) == known.end()) {
      const auto nearest = Nearest(std::string_view(*name).substr(0, 60), known);
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} does not take the parameter {}{}: it takes {}",
                              HttpMethodName(request.method), Quoted(*name),
                              nearest ? fmt::format(" (did you mean {}?)", *nearest) : "",
                              fmt::join(known, ", ")));
    }
    if (*name != "index" &&
        std::ranges::find(pairs, *name, &std::pair<std::string, std::string>::first) !=
            pairs.end()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("the parameter {} is given twice", Quoted(*name)));
    }
    pairs.emplace_back(*std::move(name), *std::move(text));
  }
  return pairs;
}

HttpReader::HttpReader(size_t value_bytes_max, size_t arguments_bytes_max)
    : value_bytes_max_(value_bytes_max), arguments_bytes_max_(arguments_bytes_max) {
  settings_.on_url = [](HttpParser* parser, const char* at, size_t size) {
    Self(parser)->request_.target.append(at, size);
    return 0;
  };
  settings_.on_header_field = [](HttpParser* parser, const char* at, size_t size) {
    return Self(parser)->OnHeaderName(at, size);
  };
  settings_.on_header_value = [](HttpParser* parser, const char* at, size_t size) {
    return Self(parser)->OnHeaderValue(at, size);
  };
  settings_.on_headers_complete = [](HttpParser* parser) {
    return Self(parser)->OnHeadersComplete();
  };
  settings_.on_body = [](HttpParser* parser, const char* at, size_t size) {
    return Self(parser)->OnBody(at, size);
  };
  settings_.on_message_complete = [](HttpParser* parser) {
    HttpReader* self = Self(parser);
    self->name_.clear();
    self->value_.clear();
    self->in_value_ = self->in_trailer_ = false;
    self->whole_ = true;
    self->request_.keep_alive = HttpKeepsAlive(parser);
    return StopHttpParser(parser);
  };
  StartParser();
}

void HttpReader::StartParser() {
  StartHttpParser(&parser_, &settings_);
  parser_.data = this;
}

HttpReader::Step HttpReader::Read(std::string_view input) {
  // The parser is never given nothing, which to it would be the end of the stream.
  while (!refusal_ && seen_ < input.size()) {
    const bool in_head = !in_trailer_;
    if (in_head && seen_ == kHttpHeadBytesMax) {
      Refuse(431, fmt::format("the request's line and headers are over {} KiB",
                              kHttpHeadBytesMax / 1024));
      break;
    }
    const std::string_view fresh =
        input.substr(seen_, in_head ? kHttpHeadBytesMax - seen_ : input.size());
    const HttpParsed parsed = RunHttpParser(&parser_, &settings_, fresh);
    seen_ += parsed.bytes;
    if (std::exchange(whole_, false)) {
      expects_ = false;
      StartParser();
      return {.state = State::kWhole, .size = std::exchange(seen_, 0)};
    }
    if (parsed.error != nullptr && !refusal_) {
      Refuse(400, fmt::format("this is not an HTTP request: {}", parsed.error));
    }
  }
  if (!refusal_) return {};
  return {.state = State::kBroken, .refusal = *refusal_};
}

size_t HttpReader::MessageBytes() const {
  // The parser counts the length down as the body arrives.
  return in_trailer_ && !refusal_ && HttpHasLength(parser_) ? seen_ + parser_.content_length : 0;
}

int HttpReader::OnHeaderName(const char* at, size_t size) {
  if (in_value_ && EndHeader() != 0) return -1;
  if (!in_trailer_) name_.append(at, size);
  return 0;
}

int HttpReader::OnHeaderValue(const char* at, size_t size) {
  in_value_ = true;
  if (!in_trailer_) value_.append(at, size);
  return 0;
}

int HttpReader::EndHeader() {
  in_value_ = false;
  std::string name = LowerCase(std::exchange(name_, {}));
  std::string value = std::exchange(value_, {});
  if (in_trailer_) return 0;
  if (request_.headers.size() == kHttpHeadersMax) {
    return Refuse(431, fmt::format("more than {} headers", kHttpHeadersMax));
  }
  request_.headers.emplace_back(std::move(name), std::move(value));
  return 0;
}

int HttpReader::OnHeadersComplete() {
  if (in_value_ && EndHeader() != 0) return -1;
  in_trailer_ = true;
  request_.method = static_cast<HttpMethod>(parser_.method);
  SplitTarget(&request_);
  if (CheckTransferCodings() != 0) return -1;
  const bool sized = HttpHasLength(parser_);
  std::string_view what;
  if (const size_t most = BodyBytesMax(&what); sized && parser_.content_length > most) {
    return OnBody(nullptr, most + 1);
  }
  if (const std::string* expected = request_.Header("expect")) {
    if (LowerCase(*expected) != "100-continue") {
      return Refuse(417, "the only supported expectation is 100-continue");
    }
    expects_ = parser_.http_major == 1 && parser_.http_minor >= 1;
  }
  return 0;
}

// The parser undoes chunks alone; of any other coding it would give the coded bytes for the body.
int HttpReader::CheckTransferCodings() {
  bool chunked = false;
  for (const auto& [name, value] : request_.headers) {
    if (name != "transfer-encoding") continue;
    for (std::string_view rest = value; !rest.empty();) {
      const std::string_view coding = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(rest.size(), coding.size() + 1));
      if (Trim(coding).empty()) continue;
      if (LowerCase(Trim(coding)) != "chunked" || std::exchange(chunked, true)) {
        return Refuse(501, "the only supported transfer coding is chunked, given once");
      }
    }
  }
  return 0;
}

int HttpReader::OnBody(const char* at, size_t size) {
  std::string_view what;
  if (const size_t most = BodyBytesMax(&what); request_.body.size() + size > most) {
    const std::string text = fmt::format("the body is over {} bytes, the limit of {}", most, what);
    if (request_.Header(dynamodb::kTargetHeader) == nullptr) return Refuse(413, text);
    refusal_ = HttpReply{
        .status = 413,
        .type = dynamodb::kContentType,
        .body = fmt::format(
            R"({{"__type":"com.amazon.coral.validate#ValidationException","message":"{}"}})",
            text)};
    return -1;
  }
  // The announced length is trusted only in part, because a client may never send the rest.
  if (const size_t needed = request_.body.size() + size; needed > request_.body.capacity()) {
    const std::string* const header = request_.Header("content-length");
    size_t announced = 0;
    if (header != nullptr)
      std::from_chars(header->data(), header->data() + header->size(), announced);
    request_.body.reserve(std::max(needed, std::min(announced, 64 * needed)));
  }
  request_.body.append(at, size);
  return 0;
}

size_t HttpReader::BodyBytesMax(std::string_view* what) const {
  if (request_.method == HTTP_PUT) {
    *what = "a value (value_bytes_max in [limits])";
    return value_bytes_max_;
  }
  if (request_.method == HTTP_POST && request_.Header(dynamodb::kTargetHeader) != nullptr) {
    *what = "a request to DynamoDB's API";
    return dynamodb::kRequestBytesMax;
  }
  if (request_.method == HTTP_POST && request_.path() == "/txn") {
    *what = "a transaction (value_bytes_max in [limits])";
    return value_bytes_max_;
  }
  if (request_.method == HTTP_POST && request_.path().starts_with("/kv/")) {
    *what = "a command (value_bytes_max in [limits])";
    return value_bytes_max_;
  }
  if (request_.method == HTTP_POST && request_.path() == "/batch") {
    *what = "a batch";
    return kBatchBodyBytesMax;
  }
  if (request_.method == HTTP_POST) {
    *what = "the arguments of a call";
    return arguments_bytes_max_;
  }
  *what = "a request that takes no body";
  return kHttpIdleBodyBytesMax;
}

int HttpReader::Refuse(int status, std::string text) {
  refusal_ = HttpReply{.status = status, .type = "text/plain; charset=utf-8", .body = text + "\n"};
  return -1;
}

}  // namespace eddy::server

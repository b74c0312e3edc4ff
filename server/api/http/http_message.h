// HTTP messages as values, and a reader that makes requests of bytes (http_grammar.h has the
// grammar). A request is read whole before anything is done with it, and its bytes stay with the
// caller until then, so the caller's limits on unfinished input hold. Loop thread only.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "server/api/http/http_grammar.h"

namespace eddy::server {

// Of a request's line and headers together: room for the largest causal context that there is.
inline constexpr size_t kHttpHeadBytesMax = 256 * 1024;
inline constexpr size_t kHttpHeadersMax = 100;
// Of the body of a request that is neither a value nor the arguments of a call.
inline constexpr size_t kHttpIdleBodyBytesMax = 16 * 1024;

// Room for the largest value, and for the description of many operations.
inline constexpr size_t kBatchBodyBytesMax = size_t{17} << 20;

struct HttpRequest {
  HttpMethod method = HTTP_GET;
  std::string target;  // without scheme and host, which proxies and their clients send as well
  std::string host;    // whom it is for, with the port if there is one; empty: not said
  std::vector<std::pair<std::string, std::string>> headers;  // names in lower case
  std::string body;
  bool keep_alive = false;

  // What stands before the '?', and behind it.
  std::string_view path() const;
  std::string_view query() const;
  // The first of that name (in lower case); null where there is none.
  const std::string* Header(std::string_view name) const;
};

struct HttpReply {
  int status = 200;
  std::string_view type;  // of the body; empty: there is none
  std::string body;
  std::vector<std::pair<std::string_view, std::string>> headers;
  std::vector<std::pair<std::string, std::string>> user_headers = {};  // with names of their own
};

// `date`: as HttpDate has it; empty: it is left out.
std::string FormatHttp(const HttpReply& reply, bool keep_alive, bool head_only,
                       std::string_view date);
std::string HttpDate(WallTime at);

// What a header says without its parameters, in lower case: "application/json" of
// "Application/JSON ; charset=utf-8".
std::string WithoutParameters(std::string_view value);

// Percent-decodes; nothing where a '%' is not followed by two hex digits. '+' is itself.
std::optional<std::string> DecodePercent(std::string_view text);
// The same for the value of the query parameter `name`. In a bucket, key, prefix, sort key or term,
// '+' is a space, as HTTP libraries encode it. Other values keep it, because they may be in Base64.
std::optional<std::string> DecodeQueryValue(std::string_view name, std::string_view text);

// What stands behind the '?', decoded and in its order. kInvalidArgument: one is not `known`, is
// given twice (except for `index`), or cannot be decoded.
Result<std::vector<std::pair<std::string, std::string>>> ReadQueryPairs(
    const HttpRequest& request, const std::vector<std::string>& known);

class HttpReader {
 public:
  // `value_bytes_max`: of the body of a PUT; `arguments_bytes_max`: of a POST.
  HttpReader(size_t value_bytes_max, size_t arguments_bytes_max);
  HttpReader(const HttpReader&) = delete;
  HttpReader& operator=(const HttpReader&) = delete;

  enum class State {
    kMore,    // the message is not whole
    kWhole,   // `size` bytes of the input are a request
    kBroken,  // this is no request, or over a limit: reply `refusal` and close
  };
  struct Step {
    State state = State::kMore;
    size_t size = 0;
    HttpReply refusal{};
  };
  // `input` begins where a message does; what has been seen of it in an earlier call is not read
  // again.
  Step Read(std::string_view input);
  // Of the message that has begun; zero unless its head has announced that.
  size_t MessageBytes() const;
  // After kWhole, once.
  HttpRequest Take() { return std::exchange(request_, {}); }
  // Whether the client waits for a word (100 Continue) before it sends the body; true once.
  bool TakeExpectation() { return std::exchange(expects_, false); }

 private:
  static HttpReader* Self(HttpParser* parser) { return static_cast<HttpReader*>(parser->data); }
  void StartParser();
  int OnHeaderName(const char* at, size_t size);
  int OnHeaderValue(const char* at, size_t size);
  int EndHeader();
  int OnHeadersComplete();
  int CheckTransferCodings();
  int OnBody(const char* at, size_t size);
  size_t BodyBytesMax(std::string_view* what) const;
  int Refuse(int status, std::string text);

  const size_t value_bytes_max_;
  const size_t arguments_bytes_max_;
  HttpParser parser_{};
  HttpCallbacks settings_{};
  HttpRequest request_;
  std::string name_;
  std::string value_;
  bool in_value_ = false;
  bool in_trailer_ = false;  // of a chunked body: its fields are not looked at
  bool whole_ = false;
  bool expects_ = false;
  size_t seen_ = 0;  // of the message that has begun
  std::optional<HttpReply> refusal_;
};

}  // namespace eddy::server

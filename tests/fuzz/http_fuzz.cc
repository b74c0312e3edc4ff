// HTTP requests: headers, chunked bodies, paths, queries and conditions.
//
// The requests do not depend on how the stream is cut into reads, and none is over a limit.
#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include <fmt/core.h>

#include "base/check.h"
#include "server/api/http/http_conditions.h"
#include "server/api/http/http_message.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

using server::HttpReader;
using server::HttpRequest;

constexpr size_t kHttpValueBytesMax = 200;
constexpr size_t kHttpArgumentsBytesMax = 100;

// Up to the first request that is refused, or that closes the connection.
std::vector<HttpRequest> ReadHttp(std::string_view input, size_t read_bytes) {
  HttpReader reader(kHttpValueBytesMax, kHttpArgumentsBytesMax);
  std::vector<HttpRequest> requests;
  size_t begin = 0;
  for (size_t end = 0; end < input.size();) {
    end = std::min(end + read_bytes, input.size());
    while (true) {
      const HttpReader::Step step = reader.Read(input.substr(begin, end - begin));
      if (step.state == HttpReader::State::kMore) break;
      if (step.state == HttpReader::State::kBroken) {
        CHECK(step.refusal.status >= 400 && !step.refusal.body.empty());
        return requests;
      }
      CHECK(step.size > 0 && step.size <= end - begin);
      begin += step.size;
      requests.push_back(reader.Take());
      if (!requests.back().keep_alive) return requests;
    }
  }
  return requests;
}

auto HttpFields(const HttpRequest& request) {
  return std::tie(request.method, request.target, request.host, request.headers, request.body,
                  request.keep_alive);
}

void InterpretHttp(const HttpRequest& request) {
  CHECK(request.headers.size() <= server::kHttpHeadersMax);
  CHECK(request.method != HTTP_PUT || request.body.size() <= kHttpValueBytesMax);

  std::string escaped;
  for (const char byte : request.body)
    escaped += fmt::format("%{:02x}", static_cast<uint8_t>(byte));
  CHECK(server::DecodePercent(escaped) == request.body);
  if (const auto path = server::DecodePercent(request.path())) {
    CHECK(path->size() <= request.path().size());
  }
  const std::vector<std::string> known = {"r", "w", "ttl", "prefix"};
  if (const auto pairs = server::ReadQueryPairs(request, known)) {
    CHECK(pairs->size() <= known.size());
  }
  if (const std::string* type = request.Header("content-type")) {
    CHECK(!server::WithoutParameters(*type).contains(';'));
  }
  if (const auto conditions = server::HttpConditions::Of(request)) {
    CHECK(conditions->empty() == conditions->Words().empty());
    CHECK(!conditions->empty() || !conditions->Judge("abc"));
  }
}

bool RunHttp(std::string_view input) {
  const std::vector<HttpRequest> requests = ReadHttp(input, input.size());
  CHECK(std::ranges::equal(ReadHttp(input, 1), requests, {}, HttpFields, HttpFields));
  for (const HttpRequest& request : requests) InterpretHttp(request);
  return !requests.empty();
}

Inputs HttpSeeds() {
  return {
      "GET /kv/b/a%20key?r=2&prefix=%41 HTTP/1.1\r\nHost: n1:7480\r\n"
      "If-None-Match: \"abc\", W/\"d\"\r\n\r\nHEAD /livez HTTP/1.0\r\n\r\n",
      "PUT /kv/b/k?ttl=5s HTTP/1.1\r\nContent-Length: 5\r\nExpect: 100-continue\r\n"
      "If-Match: *\r\n\r\nhello",
      "POST /txn HTTP/1.1\r\nContent-Type: Application/JSON ; charset=utf-8\r\n"
      "Transfer-Encoding: chunked\r\n\r\n1;x=y\r\n{\r\n1\r\n}\r\n0\r\nTrailer: t\r\n\r\n",
      "POST /admin/v1/status HTTP/1.1\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}",
      "DELETE http://user@n1:7480/kv/b/k?w=3 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
      "GET / HTTP/1.1\r\nConnection: upgrade\r\nUpgrade: h2c\r\nEmpty:\r\n\r\n"};
}

}  // namespace

Target HttpTarget() { return {.name = "http", .run = RunHttp, .seeds = HttpSeeds}; }

}  // namespace eddy::fuzz

// What must be the same with llhttp and with http_parser.
#include <algorithm>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "server/api/http/http_message.h"

namespace eddy::server {
namespace {

// One line for each request, and the status of a refusal, when `input` arrives in pieces of `step`.
std::string ReadInPieces(std::string_view input, size_t step) {
  HttpReader reader(100, 100);
  std::string lines;
  for (size_t begin = 0, end = 0; begin < input.size();) {
    const HttpReader::Step read = reader.Read(input.substr(begin, end - begin));
    if (read.state == HttpReader::State::kBroken)
      return lines + std::to_string(read.refusal.status);
    if (read.state == HttpReader::State::kMore) {
      if (end == input.size()) return lines + "more";
      end = std::min(input.size(), end + step);
      continue;
    }
    begin += read.size;
    const HttpRequest request = reader.Take();
    lines += std::string(HttpMethodName(request.method)) + " " + request.target;
    for (const auto& [name, value] : request.headers) {
      if (name.starts_with("x-")) lines.append(" ").append(name).append("=").append(value);
    }
    lines += " [" + request.body + (request.keep_alive ? "]\n" : "] close\n");
  }
  return lines;
}

void ExpectHttpRead(std::string_view input, std::string_view lines) {
  for (const size_t step : {size_t{1}, size_t{7}, input.size()}) {
    EXPECT_EQ(ReadInPieces(input, step), lines) << "in pieces of " << step;
  }
}

TEST(HttpGrammar, KnowsTheSizeOfAMessageFromItsHead) {
  const std::string head = "PUT /a HTTP/1.1\r\nContent-Length: 10\r\n\r\n";
  const std::string message = head + "0123456789";
  HttpReader reader(100, 100);
  for (size_t size = 1; size <= message.size(); ++size) {
    reader.Read(std::string_view(message).substr(0, size));
    const bool is_in_body = size >= head.size() && size < message.size();
    EXPECT_EQ(reader.MessageBytes(), is_in_body ? message.size() : 0) << size;
  }
  reader.Take();
  reader.Read("PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n01");
  EXPECT_EQ(reader.MessageBytes(), 0U);
}

TEST(HttpGrammar, ReadsPipelinedRequestsOneAtATime) {
  ExpectHttpRead(
      "GET /a HTTP/1.1\r\nX-Empty:\r\nX-Full: 1\r\n\r\n"
      "PUT /b HTTP/1.1\r\nContent-Length: 2\r\n\r\nhi"
      "PUT /c HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\nX-T: t\r\n\r\n"
      "\r\nDELETE /d HTTP/1.0\r\n\r\n",
      "GET /a x-empty= x-full=1 []\nPUT /b [hi]\nPUT /c [ab]\nDELETE /d [] close\n");
}

TEST(HttpGrammar, IgnoresAnOfferToUpgrade) {
  ExpectHttpRead(
      "GET /a HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n"
      "PUT /b HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\nhi",
      "GET /a []\nPUT /b [hi]\n");
}

TEST(HttpGrammar, RefusesWhatIsMalformedOrTooLarge) {
  ExpectHttpRead("SET key value\r\n", "400");
  ExpectHttpRead("PUT / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", "400");
  ExpectHttpRead("PUT / HTTP/1.1\r\nContent-Length: 101\r\n\r\n", "413");
  const auto with_head_of = [](size_t bytes) {
    const std::string start = "PUT / HTTP/1.1\r\nContent-Length: 2\r\nA: ";
    return start + std::string(bytes - start.size() - 4, 'a') + "\r\n\r\nhi";
  };
  ExpectHttpRead(with_head_of(kHttpHeadBytesMax), "PUT / [hi]\n");
  ExpectHttpRead(with_head_of(kHttpHeadBytesMax + 1), "431");
}

}  // namespace
}  // namespace eddy::server

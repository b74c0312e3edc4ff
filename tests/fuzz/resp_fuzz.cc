// RESP: arrays of bulk strings and inline commands.
//
// The result does not depend on how the stream is cut into reads, and every command that was parsed
// is parsed the same when it is written as an array.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "base/check.h"
#include "server/api/redis/connection/resp_parser.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {

namespace {

using RespWords = std::vector<std::string>;

struct RespStream {
  std::vector<RespWords> commands;
  std::string error;

  friend bool operator==(const RespStream&, const RespStream&) = default;
};

RespStream ParseResp(std::string_view input, size_t read_bytes,
                     const server::RespParserLimits& limits) {
  server::RespParser parser(limits);
  RespStream stream;
  size_t begin = 0;
  for (size_t end = 0; end < input.size();) {
    end = std::min(end + read_bytes, input.size());
    while (true) {
      const Result<size_t> taken = parser.Next(input.substr(begin, end - begin));
      if (!taken) {
        stream.error = taken.error().text;
        return stream;
      }
      if (*taken == 0) break;
      CHECK(*taken <= end - begin);
      stream.commands.emplace_back(parser.arguments().begin(), parser.arguments().end());
      begin += *taken;
    }
    CHECK(parser.known_bytes() <= limits.command_bytes_max);
  }
  return stream;
}

std::string RespArray(const RespWords& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

bool RunResp(std::string_view input) {
  constexpr server::RespParserLimits kSmall = {
      .arguments_max = 5, .bulk_bytes_max = 40, .inline_bytes_max = 50, .command_bytes_max = 120};
  CHECK(ParseResp(input, 1, kSmall) == ParseResp(input, input.size(), kSmall));
  const RespStream stream = ParseResp(input, input.size(), {});
  CHECK(ParseResp(input, 3, {}) == stream);

  std::string written;
  for (const RespWords& words : stream.commands) written += RespArray(words);
  CHECK(ParseResp(written, written.size(), {}).commands == stream.commands);
  return stream.error.empty() && !stream.commands.empty();
}

Inputs RespSeeds() {
  return {RespArray({"SET", "key", std::string("a\0\r\nb", 5)}) + RespArray({"GET", "key"}),
          RespArray({"RPUSH", "", "1", "2", "3", std::string(41, 'x')}),
          "*0\r\n*-1\r\n\r\nPING\r\n", "set \"a b\\x41\\n\" 'it\\'s'\t c\n"};
}

}  // namespace

Target RespTarget() { return {.name = "resp", .run = RunResp, .seeds = RespSeeds}; }

}  // namespace eddy::fuzz

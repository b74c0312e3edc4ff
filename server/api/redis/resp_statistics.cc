#include "server/api/redis/resp_statistics.h"

#include <algorithm>
#include <charconv>
#include <chrono>

namespace eddy::server {

namespace {

constexpr size_t kErrorCodeBytesMax = 32;

bool FoundNothing(std::string_view reply) {
  switch (reply.front()) {
    case '_':
      return true;
    case '$':
      return reply[1] == '-';
    case '+':
      return reply.starts_with("+none");
    case ':':
      return reply[1] == '0' || reply.starts_with(":-2\r");  // -2: the TTL of no key
    case '*':
    case '%':
    case '~':
      return reply[1] == '0' || reply[1] == '-';
    default:
      return false;
  }
}

// Removes an array's header, a nil or a bulk string from the front.
void SkipFlatValue(std::string_view* reply) {
  size_t bytes = 0;
  if (reply->front() == '$' && (*reply)[1] != '-') {
    std::from_chars(reply->data() + 1, reply->data() + reply->size(), bytes);
    bytes += 2;
  }
  reply->remove_prefix(std::min(reply->size(), reply->find('\n') + 1 + bytes));
}

}  // namespace

void RespStatistics::CountRead(const RespCommand& command, std::string_view reply) {
  if (reply.front() == '*' && command.name == "MGET") {
    for (SkipFlatValue(&reply); !reply.empty(); SkipFlatValue(&reply)) {
      ++(FoundNothing(reply) ? misses_ : hits_);
    }
  } else if (reply.front() != '+' || !reply.starts_with("+QUEUED")) {
    ++(FoundNothing(reply) ? misses_ : hits_);
  }
}

void RespStatistics::CountError(const RespCommand* command, std::string_view reply) {
  ++errors_total_;
  if (command != nullptr) ++failures_[command].errors;
  std::string_view code = reply.substr(1, reply.find_first_of(" \r") - 1);
  // The code becomes the name of an INFO field.
  const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
  if (code.empty() || code.size() > kErrorCodeBytesMax || !std::ranges::all_of(code, is_capital)) {
    code = "ERR";
  }
  if (const auto known = by_code_.find(code); known != by_code_.end()) {
    ++known->second;
  } else if (by_code_.size() < kErrorCodesMax) {
    by_code_.emplace(code, 1);
  }
}

RespStatistics::Failures RespStatistics::FailuresOf(const RespCommand& command) const {
  const auto found = failures_.find(&command);
  return found == failures_.end() ? Failures() : found->second;
}

void RespStatistics::Sample(MonotonicTime now, uint64_t commands_total) {
  const int64_t ms = (now - sampled_at_) / std::chrono::milliseconds(1);
  if (ms < 1000) return;
  commands_per_second_ = (commands_total - sampled_commands_) * 1000 / static_cast<uint64_t>(ms);
  sampled_at_ = now;
  sampled_commands_ = commands_total;
}

}  // namespace eddy::server

#include "model/types/edit_series.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "model/types/command.h"

namespace eddy::types {

namespace {

// Those that see and change elements alone, and so cannot tell what the record holds from what is
// about to be written.
bool SharesView(std::string_view name) {
  static constexpr auto kCommands = std::to_array<std::string_view>(
      {"HDEL",       "HEXISTS", "HGET",   "HGETALL", "HINCRBY", "HINCRBYFLOAT", "HKEYS",
       "HLEN",       "HMGET",   "HMSET",  "HSET",    "HSETNX",  "HSTRLEN",      "HVALS",
       "LINDEX",     "LLEN",    "LPOP",   "LPUSH",   "LPUSHX",  "LRANGE",       "LSET",
       "RPOP",       "RPUSH",   "RPUSHX", "SADD",    "SCARD",   "SISMEMBER",    "SMEMBERS",
       "SMISMEMBER", "SREM",    "XADD",   "XLEN",    "ZADD",    "ZCARD",        "ZINCRBY",
       "ZMSCORE",    "ZREM",    "ZSCORE"});
  return std::ranges::any_of(kCommands, [&](std::string_view each) { return WordIs(name, each); });
}

}  // namespace

std::string EditSeries::Run(std::span<const std::string_view> words, uint64_t random) {
  const bool shares = SharesView(words.front());
  if (changed_ && !shares) Finish();
  if (!view_) view_.emplace(*record_, terms_);
  if (MannerOf(words) == Manner::kLooks) return RunOn(words, &*view_, random);
  terms_.dots += DotsFor(words);
  terms_.random = random;
  std::string reply = RunOn(words, &*view_, random);
  changed_ = true;
  // A key that has ended begins anew.
  if (!shares || view_->size() == 0) Finish();
  return reply;
}

void EditSeries::Finish() {
  if (changed_) view_->Finish(record_);
  view_.reset();
  changed_ = false;
  terms_.first_counter += terms_.dots;
  terms_.dots = 0;
}

}  // namespace eddy::types

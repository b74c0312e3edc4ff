// The cost of the commands on collections that the port splits into steps, such as those on several
// keys. tests/model/types/chunks/chunked_key_test.cc has the commands on one key.
#include <algorithm>
#include <array>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <variant>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/reach.h"
#include "model/types/run.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_command.h"
#include "tests/server/api/redis/resp_fakes.h"

namespace eddy::server {
namespace {

// The keys that begin with "big" grow.
constexpr auto kSamplesOfFixedCost = std::to_array<std::string_view>({
    "BLMOVE biglist {biglist}to LEFT LEFT 1",
    "BLMPOP 1 1 biglist LEFT",
    "BLPOP biglist 1",
    "BRPOP biglist 1",
    "BRPOPLPUSH biglist {biglist}to 1",
    "BZMPOP 1 1 bigzset MIN",
    "BZPOPMAX bigzset 1",
    "BZPOPMIN bigzset 1",
    "DEL bigset few",
    "EXISTS bigset few",
    "GEORADIUS bigzset 5 40 1 km",
    "GEORADIUSBYMEMBER bigzset shop 1 km",
    "GEOSEARCHSTORE to bigzset FROMMEMBER shop BYRADIUS 1 km",
    "LMOVE biglist to LEFT LEFT",
    "LMPOP 2 none biglist LEFT",
    "RENAMENX few bigset",
    "RPOPLPUSH biglist to",
    "SDIFF few bigset",
    "SDIFFSTORE to few bigset",
    "SINTER bigset few",
    "SINTERCARD 2 bigset few",
    "SINTERCARD 2 bigset bigset LIMIT 1",
    "SINTERSTORE to bigset few",
    "SMOVE bigset few 3",
    "TOUCH bigset few",
    "UNLINK bigset few",
    "XREAD COUNT 1 STREAMS bigstream 0",
    "XREADGROUP GROUP g c COUNT 1 STREAMS bigstream >",
    "ZDIFF 2 few bigzset",
    "ZDIFFSTORE to 2 few bigzset",
    "ZINTER 2 bigzset few",
    "ZINTERCARD 2 bigzset few",
    "ZINTERCARD 2 bigzset bigzset LIMIT 1",
    "ZINTERSTORE to 2 bigzset few",
    "ZMPOP 2 none bigzset MIN",
    "ZRANGESTORE to bigzset 0 1",
});
// tools/reference_commands.toml must say "whole collection" for these.
constexpr auto kSamplesOfWholeCost = std::to_array<std::string_view>({
    "COPY bigset to",
    "MOVE bigset 2",
    "RENAME bigset to",
    "RENAMENX bigset to",
    "SORT biglist",
    "SORT_RO biglist",
    "SUNION bigset few",
    "SUNIONSTORE to bigset few",
    "ZUNION 2 bigzset few",
    "ZUNIONSTORE to 2 bigzset few",
});

// Counts the words of a command's steps, and the elements of the keys that they read whole.
class StepCostMeter {
 public:
  StepCostMeter(size_t size, bool has_log) : size_(size), has_log_(has_log) {
    clients_.eventual_databases = {0, 2};
    clients_.logged_databases.set(1);
    if (has_log) Send("SELECT 1");
  }

  size_t Measure(std::string_view sample) {
    const bool needs_one_slot =
        sample.contains("STORE") || sample.starts_with("RENAME") || sample.starts_with("SMOVE");
    if (needs_one_slot && !has_log_) Send("SELECT 2");
    Fill(sample);
    const size_t first = front_.requests().size();
    const size_t first_step = front_.steps().size();
    Send(std::string(sample));
    size_t work = 0;
    for (size_t i = first; i < front_.requests().size(); ++i) work += WorkOf(front_.requests()[i]);
    for (const auto& [ticket, blocked] : front_.blocked()) work += WorkOf(blocked.request);
    for (size_t i = first_step; i < front_.steps().size(); ++i) {
      work += WorkOf(front_.steps()[i].first, front_.steps()[i].second);
    }
    return work;
  }

 private:
  void Send(const std::string& line) {
    connection_.Receive(line + "\r\n");
    connection_.Turn();
    while (front_.Step()) connection_.Turn();
    const std::string reply = connection_.TakeSent();
    EXPECT_FALSE(reply.starts_with('-')) << reply;
  }

  void Fill(std::string_view sample) {
    std::string members;
    std::string scored;
    for (size_t i = 0; i < size_; ++i) {
      members.append(" ").append(std::to_string(i));
      scored.append(" 1 ").append(std::to_string(i));
      if (sample.contains("bigstream")) Send("XADD bigstream * f v");
    }
    Send("SADD few 7");
    Send("SADD bigset" + members);
    Send("RPUSH biglist" + members);
    Send("ZADD bigzset" + scored);
    Send("GEOADD bigzset 5 40 shop");
    Send("XGROUP CREATE bigstream g 0 MKSTREAM");
  }

  size_t WorkOf(const wire::ClientRequest& request) const {
    std::string_view packed;
    if (const auto* get = std::get_if<wire::GetAction>(&request.action)) packed = get->words;
    if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) packed = edit->words;
    return packed.empty() ? 1 : WorkOf(request.key, packed);
  }

  size_t WorkOf(std::string_view key, std::string_view packed) const {
    const auto words = *UnpackWords(packed);
    const bool is_whole = key.starts_with("big") && types::FindCommand(words[0]) != nullptr &&
                          types::ReachOf(words, size_).kind == types::Reach::Kind::kAll;
    return words.size() + (is_whole ? size_ : 0);
  }

  const size_t size_;
  const bool has_log_;
  FakeFront front_{1};
  RespClients clients_;
  FakeConnection connection_{&front_, {.clients = &clients_}};
};

bool CostGrowsWithKeys(std::string_view sample, bool has_log) {
  SCOPED_TRACE(std::string(sample));
  const size_t few = StepCostMeter(10, has_log).Measure(sample);
  EXPECT_GT(few, 0U);
  return StepCostMeter(1000, has_log).Measure(sample) > 2 * few;
}

TEST(RespCost, OnlyCommandsThatDeclareItCostMoreOnAHundredTimesTheElements) {
  for (const bool has_log : {false, true}) {
    SCOPED_TRACE(has_log ? "logged" : "spread");
    for (const auto sample : kSamplesOfFixedCost) {
      EXPECT_FALSE(CostGrowsWithKeys(sample, has_log)) << sample;
    }
    for (const auto sample : kSamplesOfWholeCost) {
      EXPECT_TRUE(CostGrowsWithKeys(sample, has_log)) << sample;
    }
  }
}

TEST(RespCost, EveryCommandOnCollectionsDeclaresItsCost) {
  const std::set<std::string_view> without_collections = {"bitmap",    "eddy",   "hyperloglog",
                                                          "scripting", "string", "transactions"};
  for (const RespCommand& command : RespCommands()) {
    const bool has_keys =
        command.first_key != 0 || command.keys_counted_at != 0 || command.NamesStreams();
    if (!has_keys || without_collections.contains(command.group)) continue;
    const types::Command* const on_one_key = types::FindCommand(command.name);
    if (on_one_key != nullptr && (on_one_key->flags & RespCommand::kStep) == 0) continue;
    const auto is_its = [&](std::string_view sample) {
      return sample.substr(0, sample.find(' ')) == command.name;
    };
    EXPECT_TRUE(std::ranges::any_of(kSamplesOfFixedCost, is_its) ||
                std::ranges::any_of(kSamplesOfWholeCost, is_its))
        << "add a sample of " << command.name << " to this file";
  }
}

}  // namespace
}  // namespace eddy::server

// A large collection in a linearizable bucket, on a node that is its only replica.
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

TEST(VotedChunksTest, ARetryThatAnotherOneHasOvertakenDoesNotRun) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.consistency = Consistency::kLinearizable, .n = 1}));
  // It forgets its requests at once, like a leader that has just taken the key over.
  Bench bench(1, {.recent_requests_max = 1}, buckets);
  const auto push = [&](uint64_t sequence, size_t elements, Duration sent_ago = {}) {
    std::vector<std::string_view> words(1 + elements, "an element of the list");
    words[0] = "RPUSH";
    wire::ClientRequest request{.id = {1, sequence},
                                .bucket = "b",
                                .key = "list",
                                .action = wire::EditAction{PackWords(words)}};
    request.done_below = sequence;
    request.sent_ago = sent_ago;
    const uint64_t ticket = bench.Submit(std::move(request));
    for (int step = 0; step < 10; ++step) bench.Sync();
    const wire::ClientReply& reply = *bench.Reply(ticket);
    return reply.error ? -1 : types::ReplyReader(reply.result).Next()->number;
  };
  const auto push_elsewhere = [&] {
    wire::ClientRequest other = PutOf("other", "value");
    other.id = {2, static_cast<uint64_t>(bench.now().monotonic.time_since_epoch().count())};
    bench.Submit(std::move(other));
    for (int step = 0; step < 10; ++step) bench.Sync();
    bench.Advance(std::chrono::milliseconds(5));
  };
  constexpr Duration kAgo = std::chrono::seconds(1);
  bench.Sync();
  ASSERT_EQ(push(1, 1000), 1000);
  EXPECT_EQ(push(2, 1), 1001);
  push_elsewhere();
  EXPECT_EQ(push(2, 1, kAgo), 1001);
  EXPECT_EQ(push(3, 1), 1002);
  push_elsewhere();
  push(2, 1, kAgo);
  EXPECT_EQ(push(4, 1), 1003);
}

}  // namespace
}  // namespace eddy::node

#include "node/quorum/write_context.h"

#include <array>
#include <string>

#include "base/random.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

TEST(WriteContext, StaysSmallForTwoClientsThatPassOnTheirOwn) {
  Bench bench(1);
  std::array<std::string, 2> contexts;
  for (size_t i = 0; i < 400; ++i) {
    std::string& context = contexts[i % 2];
    const uint64_t ticket = bench.Submit(PutOf("k", std::to_string(i), context));
    bench.Sync();
    ASSERT_FALSE(bench.Reply(ticket)->error);
    context = bench.Reply(ticket)->context;
    ASSERT_LE(context.size(), 100U) << i;
    ASSERT_EQ(bench.Stored(RecordKeyOf("k")).siblings().size(), i == 0 ? 1U : 2U);
  }
}

// Three replicas that miss writes, and three clients that never read. Every client's first write
// must stay covered, and nothing that another client wrote and has not replaced.
TEST(WriteContext, CoversAllEarlierWritesOfItsClientAndNoLiveWriteOfAnother) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    std::array<lattice::Record, 3> replicas;
    std::array<uint64_t, 3> counters{};
    std::array<lattice::CausalContext, 3> contexts;
    std::array<lattice::CausalContext, 3> written;
    std::array<lattice::Dot, 3> latest{};
    for (int step = 0; step < 300; ++step) {
      const uint64_t client = random.Below(3);
      const uint64_t node = random.Below(3);
      counters[node] += random.Between(1, 4);
      const lattice::Dot dot{{1, node + 1}, counters[node]};
      replicas[node].Put(contexts[client], {.dot = dot, .value = "v"}, {});
      for (auto* context : {&contexts[client], &written[client]}) {
        context->Add({dot.actor, dot.counter - 1, dot.counter});
      }
      contexts[client] = CompactWriteContext(contexts[client], replicas[node]);
      latest[client] = dot;
      ASSERT_TRUE(contexts[client].Covers(written[client])) << seed;
      for (size_t other = 0; other < 3; ++other) {
        ASSERT_EQ(contexts[client].Covers(latest[other]), other == client) << seed;
      }
      replicas[(node + random.Between(1, 2)) % 3].Join(replicas[node]);
    }
  }
}

// As for a key that expires and is removed between the writes, so that no gap can be closed.
TEST(WriteContext, KeepsTheNewestIntervalsAndThePut) {
  for (const bool one_actor : {true, false}) {
    lattice::CausalContext context;
    for (uint64_t i = 1; i <= 100; ++i) {
      const lattice::Dot dot{{1, one_actor ? 1 : i}, i << 28};
      lattice::Record record;
      record.Put(context, {.dot = dot, .value = "v"}, {dot.counter});
      context.Add({dot.actor, dot.counter - 1, dot.counter});
      context = CompactWriteContext(context, record);
      ASSERT_EQ(context.intervals().size(), std::min<size_t>(i, kWriteContextIntervalsMax));
      ASSERT_TRUE(context.Covers(dot));
      if (one_actor && i > 1) {
        ASSERT_TRUE(context.Covers(lattice::Dot{dot.actor, (i - 1) << 28}));
      }
    }
    EXPECT_LT(wire::ContextTokenToText(wire::EncodeContextToken(context, "b", "k")).size(), 1000U);
  }
}

}  // namespace
}  // namespace eddy::node

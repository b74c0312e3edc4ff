#include "node/quorum/recent_requests.h"

#include <deque>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::node {
namespace {

TEST(RecentRequests, RemembersTheNewestAndNoOthers) {
  for (const size_t requests_max : {1, 7, 1000}) {
    Random random(requests_max);
    RecentRequests recent(requests_max);
    std::deque<std::pair<RequestId, uint64_t>> in_order;
    std::map<RequestId, uint64_t> known;  // and their operations
    for (uint64_t op = 1; op <= 20'000; ++op) {
      // Clients that number their requests, retry old ones, and forget some.
      const RequestId id{.client = 1 + random.Below(5),
                         .sequence = 1 + op - random.Below(op) % 2000};
      const RecentWrite* write = recent.Find(id);
      ASSERT_EQ(write != nullptr, known.contains(id));
      if (write != nullptr) {
        ASSERT_EQ(write->op, known[id]);
        if (random.Below(4) > 0) continue;
        recent.Forget(id);
        known.erase(id);
        ASSERT_EQ(recent.Find(id), nullptr);
        continue;
      }
      recent.Begin(id, op, {});
      if (in_order.size() == requests_max) {
        const auto [oldest, its_op] = in_order.front();
        if (const auto found = known.find(oldest);
            found != known.end() && found->second == its_op) {
          known.erase(found);
        }
        in_order.pop_front();
      }
      in_order.emplace_back(id, op);
      known[id] = op;
      ASSERT_EQ(recent.size(), in_order.size());
    }
  }
}

TEST(RecentRequests, KnowsNothingOfRequestsWithoutAnId) {
  RecentRequests recent(10);
  recent.Begin({}, 1, {});
  EXPECT_EQ(recent.Find({}), nullptr);
  EXPECT_EQ(recent.size(), 0u);
}

TEST(RecentRequests, KnowsWhoWasHandedAWriteUnlessItWasBegunHere) {
  RecentRequests recent(10);
  recent.HandedOn({1, 1}, PeerIndex{2});
  recent.HandedOn({1, 1}, PeerIndex{3});
  ASSERT_NE(recent.Find({1, 1}), nullptr);
  EXPECT_EQ(recent.Find({1, 1})->state, RecentWrite::State::kHandedOn);
  EXPECT_EQ(recent.Find({1, 1})->to, PeerIndex{3});
  recent.Begin({1, 2}, 7, {});
  recent.HandedOn({1, 2}, PeerIndex{3});
  EXPECT_EQ(recent.Find({1, 2})->state, RecentWrite::State::kUnderWay);
  EXPECT_EQ(recent.Find({1, 2})->op, 7u);
}

}  // namespace
}  // namespace eddy::node

// A node that has just started holds the requests of a bucket with a home region until the other
// region has said whether it has taken over. Here it never does.
#include "node/features/regions/home_reports.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;

class RequestsHeldForAHome : public ::testing::Test {
 protected:
  RequestsHeldForAHome() { bench_.GrantLeases(); }

  static ring::Layout TwoRegions() {
    const ring::Layout layout = LayoutOf(2);
    ring::PlanRequest request;
    for (const ring::Member& member : layout.members()) request.members.push_back(member);
    request.members[0].region = "eu";
    request.members[1].region = "us";
    return ring::PlanLayout(request)->layout;
  }
  static BucketTable Buckets() {
    BucketTable buckets;
    EXPECT_TRUE(buckets.Set("b", {.n = 1, .r = 1, .w = 1, .home = "eu"}).has_value());
    return buckets;
  }
  uint64_t Put(const std::string& value, Duration deadline) {
    wire::ClientRequest request = PutOf("k", value);
    request.deadline = deadline;
    return bench_.Submit(std::move(request));
  }

  Bench bench_{TwoRegions(), {}, Buckets()};
};

TEST_F(RequestsHeldForAHome, AreRefusedByTheirDeadline) {
  const uint64_t put = Put("v", milliseconds(200));
  bench_.Advance(milliseconds(100));
  EXPECT_EQ(bench_.Reply(put), nullptr);
  bench_.Advance(milliseconds(100));
  ASSERT_NE(bench_.Reply(put), nullptr);
  EXPECT_EQ(bench_.Reply(put)->error->code, Code::kBusy);
  EXPECT_TRUE(bench_.Stored(RecordKeyOf("k")).empty());
}

TEST_F(RequestsHeldForAHome, RunWhenTheHomeIsKnown) {
  const uint64_t put = Put("v", {});
  for (int tick = 0; tick <= HomeReports::kKeptFor / milliseconds(100); ++tick) {
    bench_.Advance(milliseconds(100));
    bench_.Sync();
  }
  ASSERT_NE(bench_.Reply(put), nullptr);
  EXPECT_FALSE(bench_.Reply(put)->error) << bench_.Reply(put)->error->text;
}

}  // namespace
}  // namespace eddy::node

// A node remembers over a restart which members run 0.2.
#include "node/cluster/upgraded_peers.h"

#include <cstdint>

#include "tests/node/bench.h"

namespace eddy::cluster {
namespace {

class UpgradedPeersOfANode : public ::testing::Test {
 protected:
  void Hear(uint64_t peer, bool is_upgraded) {
    bench_.Receive(node::Bench::Peer(peer),
                   wire::LayoutNews{.history = bench_.cluster().layouts()->Encode(),
                                    .settings_next = 1,
                                    .counts_machines = is_upgraded});
  }

  // Before it has heard from any peer.
  View ViewAfterRestart() {
    bench_.Sync();
    bench_.Sync();  // the second change has waited for the write of the first
    Random random(1);
    auto identity = storage::OpenIdentity(
        &bench_.engine(), {.cluster = "test", .node = node::Bench::Self()}, &random);
    identity->layouts = bench_.cluster().layouts()->Encode();
    return Cluster({.cluster = "test"}, *bench_.layout().Find(node::Bench::Self()), *identity,
                   random)
        .View();
  }

  node::Bench bench_{3};
};

TEST_F(UpgradedPeersOfANode, AreKnownAfterARestart) {
  Hear(2, true);
  EXPECT_FALSE(ViewAfterRestart().all_upgraded);
  Hear(3, true);
  EXPECT_TRUE(ViewAfterRestart().all_upgraded);
  EXPECT_TRUE(ViewAfterRestart().all_read_outcomes);
}

TEST_F(UpgradedPeersOfANode, LoseAPeerThatReturnsToTheOlderVersion) {
  Hear(2, true);
  Hear(3, true);
  Hear(3, false);
  EXPECT_FALSE(bench_.cluster().View().all_upgraded);
  EXPECT_FALSE(ViewAfterRestart().all_upgraded);
}

}  // namespace
}  // namespace eddy::cluster

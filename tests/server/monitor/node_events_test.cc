#include "server/monitor/node_events.h"

#include <initializer_list>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/test_context.h"

namespace eddy::server {
namespace {

class NodeEventsTest : public testing::Test {
 protected:
  using Kind = gossip::EventKind;

  void See(const std::string& member, std::initializer_list<Kind> kinds) {
    for (const Kind kind : kinds) {
      gossip::Event sighting{};
      sighting.kind = kind;
      process_.events.NoteSighting(member, sighting);
    }
  }

  TestContext process_;
};

TEST_F(NodeEventsTest, AnOutageMakesTwoEvents) {
  See("n2", {Kind::kAlive, Kind::kSuspect, Kind::kDead, Kind::kDead, Kind::kAlive, Kind::kAlive});
  See("n3", {Kind::kLeft, Kind::kDead, Kind::kAlive});
  EXPECT_THAT(process_.EventKinds(),
              testing::ElementsAre("n2 dead", "n2 back", "n3 stopped", "n3 back"));
}

TEST_F(NodeEventsTest, GossipAboutThisNodeMakesNone) {
  See("n1", {Kind::kDead, Kind::kAlive});
  EXPECT_THAT(process_.EventKinds(), testing::IsEmpty());
}

}  // namespace
}  // namespace eddy::server

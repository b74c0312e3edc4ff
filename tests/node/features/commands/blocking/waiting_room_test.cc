#include "node/features/commands/blocking/waiting_room.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/features/commands/blocking/blocked_clients.h"

namespace eddy::node {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

RequestId Named(uint64_t number) { return {.client = 1, .sequence = number}; }

class WaitingRoomTest : public testing::Test {
 protected:
  // Has waited since that second.
  void Enter(uint64_t number, int since, std::vector<std::string> keys = {"key"}) {
    room_.Enter({.origin = {.to = ToBlockedClient{},
                            .request = Named(number),
                            .waits_since = MonotonicTime(seconds(since))},
                 .keys = std::move(keys),
                 .run = number});
  }
  void Sleep(uint64_t number, const std::string& rivals, std::vector<std::string> keys = {"key"}) {
    room_.Sleep(Named(number), std::move(keys), rivals);
  }
  void EnterAndSleep(uint64_t number, int since, const std::string& rivals = "takers") {
    Enter(number, since);
    Sleep(number, rivals);
  }
  std::vector<RequestId> Change(const std::string& key) {
    room_.Change(key);
    return room_.Wake(MonotonicTime::max());
  }

  WaitingRoom room_;
};

TEST_F(WaitingRoomTest, WakesWhoeverHasWaitedLongest) {
  EnterAndSleep(1, 20);
  EnterAndSleep(2, 10);
  EXPECT_THAT(Change("other"), IsEmpty());
  EXPECT_THAT(Change("key"), ElementsAre(Named(2)));
  room_.Leave(Named(2), true);
  EXPECT_FALSE(room_.HasChanged()) << "what it took away is a change that will be told";
  EXPECT_THAT(Change("key"), ElementsAre(Named(1)));
}

TEST_F(WaitingRoomTest, WhoGoesToTakeSomethingHasItsTimeForThat) {
  EnterAndSleep(1, 1);
  EnterAndSleep(2, 2);
  EXPECT_THAT(Change("key"), ElementsAre(Named(1)));
  room_.LeaveToTake(Named(1), MonotonicTime(seconds(5)));
  room_.Tick(MonotonicTime(seconds(4)));
  EXPECT_FALSE(room_.HasChanged());
  room_.Tick(MonotonicTime(seconds(5)));
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), ElementsAre(Named(2)));
  room_.Tick(MonotonicTime(seconds(6)));
  EXPECT_FALSE(room_.HasChanged());
}

TEST_F(WaitingRoomTest, WhoLeavesEmptyHandedWakesTheNext) {
  EnterAndSleep(1, 1);
  EnterAndSleep(2, 2);
  EXPECT_THAT(Change("key"), ElementsAre(Named(1)));
  room_.Leave(Named(1), false);
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), ElementsAre(Named(2)));
}

TEST_F(WaitingRoomTest, AChangeThatCameMeanwhileIsNotMissed) {
  Enter(1, 1);
  EXPECT_THAT(Change("key"), IsEmpty()) << "it looks already";
  Sleep(1, "takers");
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), ElementsAre(Named(1)));
  Sleep(1, "takers");
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), IsEmpty());
}

TEST_F(WaitingRoomTest, WhoeverLooksFirstHearsOfAChangeAsWellAsTheFirstInLine) {
  EnterAndSleep(1, 1);
  Enter(2, 2);
  EXPECT_THAT(Change("key"), ElementsAre(Named(1)));
  Sleep(2, "takers");
  Sleep(1, "takers");
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), ElementsAre(Named(1)));
}

TEST_F(WaitingRoomTest, WhoTakesNothingAwayLooksBesides) {
  EnterAndSleep(1, 1, "");
  EnterAndSleep(2, 2, "");
  EnterAndSleep(3, 3, "group a");
  EnterAndSleep(4, 4, "group a");
  EnterAndSleep(5, 5, "group b");
  EXPECT_THAT(Change("key"), UnorderedElementsAre(Named(1), Named(2), Named(3), Named(5)));
}

TEST_F(WaitingRoomTest, ThoseWhoMissedAChangeDoNotWakeEachOtherForEver) {
  Enter(1, 1);
  Enter(2, 2);
  EXPECT_THAT(Change("key"), IsEmpty());
  for (const size_t woken : {1U, 0U}) {
    for (const uint64_t number : {1U, 2U}) {
      Sleep(number, "");
      EXPECT_EQ(room_.Wake(MonotonicTime::max()).size(), woken);
    }
  }
}

TEST_F(WaitingRoomTest, OneLookIsEnoughForTheChangesOfTwoKeys) {
  Enter(1, 1, {"a", "b"});
  Sleep(1, "takers", {"a", "b"});
  room_.Change("a");
  EXPECT_THAT(Change("b"), ElementsAre(Named(1)));
  Sleep(1, "takers", {"a", "b"});
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), IsEmpty());
}

TEST_F(WaitingRoomTest, WhoLeavesBeforeItHasCaughtUpWakesTheNext) {
  EnterAndSleep(1, 1);
  EnterAndSleep(2, 2);
  Change("key");
  Change("key");
  Sleep(1, "takers");
  room_.Leave(Named(1), false);
  EXPECT_THAT(room_.Wake(MonotonicTime::max()), ElementsAre(Named(2)));
}

TEST_F(WaitingRoomTest, NobodyLooksForANodeThatIsGone) {
  Enter(1, 1);
  room_.Find(Named(1))->origin.to = ToForwarder{PeerIndex{3}};
  EnterAndSleep(2, 2);
  room_.LeaveFrom(PeerIndex{3});
  ASSERT_NE(room_.Find(Named(1)), nullptr) << "its program has to end first";
  EXPECT_TRUE(room_.Find(Named(1))->leaves);
  Sleep(1, "takers");
  room_.LeaveFrom(PeerIndex{3});
  EXPECT_EQ(room_.Find(Named(1)), nullptr);
  EXPECT_EQ(room_.size(), 1u);
}

TEST(BlockedClients, TheirTimesEndInOrderAndOnce) {
  BlockedClients clients;
  clients.Add(1, {.request = {}, .since = {}, .until = MonotonicTime(seconds(9))});
  clients.Add(2, {.request = {}, .since = {}, .until = MonotonicTime(seconds(5))});
  clients.Add(3, {.request = {}, .since = {}});
  EXPECT_EQ(clients.next_end(), MonotonicTime(seconds(5)));
  EXPECT_THAT(clients.TakeExpired(MonotonicTime(seconds(5))), ElementsAre(2));
  clients.Remove(2);
  EXPECT_THAT(clients.TakeExpired(MonotonicTime(seconds(9))), ElementsAre(1));
  EXPECT_THAT(clients.TakeExpired(MonotonicTime(seconds(99))), IsEmpty());
  EXPECT_EQ(clients.next_end(), MonotonicTime::max()) << "the third waits for ever";
}

TEST(BlockedClients, WhoeverMayHearNothingIsLookedAfterInTurn) {
  BlockedClients clients;
  for (uint64_t ticket = 1; ticket <= 4; ++ticket)
    clients.Add(ticket, {.request = {}, .since = {}});
  clients.Become(1, BlockedClients::Stage::kLost);
  clients.Become(2, BlockedClients::Stage::kWaits);
  clients.Become(3, BlockedClients::Stage::kLeaves);
  clients.Become(4, BlockedClients::Stage::kLost);
  EXPECT_THAT(clients.NextUnsettled(2), ElementsAre(1, 3));
  EXPECT_THAT(clients.NextUnsettled(2), ElementsAre(4, 1));
  EXPECT_THAT(clients.NextUnsettled(9), ElementsAre(3, 4, 1));
}

}  // namespace
}  // namespace eddy::node

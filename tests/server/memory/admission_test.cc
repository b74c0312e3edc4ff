// What begins, what waits and what is refused, by what requests hold.
#include "server/memory/admission.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/write_size.h"
#include "ring/token.h"
#include "server/memory/forwarded_writes.h"
#include "storage/records/key.h"

namespace eddy::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kMax = 2'000'000;    // a million under way
constexpr size_t kFilling = 500'000;  // a value that takes all of that, and is not large

class AdmissionTest : public testing::Test {
 protected:
  Admission::Request Put(std::string key, size_t bytes, Duration within = seconds(2)) {
    wire::ClientRequest request{.bucket = "b", .key = std::move(key)};
    request.action = wire::PutAction{.value = std::string(bytes, 'v')};
    return {std::move(request), [](wire::ClientReply) {}, {now_, now_ + within}};
  }
  Admission::Request Get() {
    return {{.bucket = "b", .key = "k", .action = wire::GetAction{}},
            [](wire::ClientReply) {},
            {now_, now_ + seconds(2)}};
  }

  MonotonicTime now_{seconds(1000)};
  // The request back where it may begin now.
  std::optional<Admission::Request> Admit(Admission::Request request) {
    return admission_.Admit(&request) ? std::optional(std::move(request)) : std::nullopt;
  }

  Admission::Charge Begin(Admission::Request request) {
    return admission_.Began(Admit(std::move(request)).value());
  }
  Admission::Request Edit(std::string key, const std::vector<std::string_view>& words) {
    Admission::Request edit = Put(std::move(key), 0);
    edit.request.action = wire::EditAction{PackWords(words)};
    return edit;
  }
  void Store(std::string_view key, size_t bytes) {
    sizes_.Note(storage::EncodeKey({ring::TokenOf("b", key).value, "b", key}), bytes);
  }

  storage::RecordSizes sizes_{4096};
  Admission admission_{kMax, milliseconds(500), &sizes_};
};

TEST_F(AdmissionTest, BeginsUntilMemoryIsShortAndThenInOrderAsOthersEnd) {
  std::vector<Admission::Charge> held;
  size_t begun = 0;
  for (int i = 0; i < 10; ++i) {
    const auto now = Admit(Put("k" + std::to_string(i), 100'000));
    if (!now) continue;
    EXPECT_EQ(admission_.waiting(), 0u);
    held.push_back(admission_.Began(*now));
    ++begun;
  }
  EXPECT_EQ(begun, 4u) << "three copies of each";
  EXPECT_EQ(admission_.waiting(), 6u);
  EXPECT_EQ(admission_.memory().parked, 6u);
  EXPECT_TRUE(admission_.memory().crowded());
  EXPECT_FALSE(admission_.Next(now_).has_value());

  for (int i = 4; i < 10; ++i) {
    admission_.Ended(held.back());
    held.pop_back();
    auto next = admission_.Next(now_);
    ASSERT_TRUE(next.has_value());
    EXPECT_EQ(next->request.key, "k" + std::to_string(i));
    held.push_back(admission_.Began(*next));
    EXPECT_FALSE(admission_.HasNext());
  }
  for (const auto charge : held) admission_.Ended(charge);
  EXPECT_EQ(admission_.memory().taken.bytes() + admission_.memory().under_way.bytes(), 0u);
  EXPECT_FALSE(admission_.memory().crowded());
}

TEST_F(AdmissionTest, NobodyOvertakesThoseWhoWait) {
  const auto large = Admit(Put("filling", kFilling));
  ASSERT_TRUE(large.has_value()) << "one of any size goes through";
  const auto held = admission_.Began(*large);
  EXPECT_FALSE(Admit(Put("first", 1)).has_value());
  admission_.Ended(held);
  EXPECT_FALSE(Admit(Put("second", 1)).has_value());
  EXPECT_EQ(admission_.Next(now_)->request.key, "first");
  EXPECT_EQ(admission_.Next(now_)->request.key, "second");
}

TEST_F(AdmissionTest, GivesBackWhoHasWaitedTooLong) {
  const auto held = Begin(Put("filling", kFilling));
  EXPECT_FALSE(Admit(Put("patient", 10, seconds(5))).has_value());
  EXPECT_FALSE(Admit(Put("hasty", 10, seconds(1))).has_value());
  EXPECT_TRUE(admission_.TakeExpired(now_ + seconds(1) - Duration(1)).empty());
  const auto expired = admission_.TakeExpired(now_ + seconds(1));
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0].request.key, "hasty");
  EXPECT_EQ(admission_.waiting(), 1u);
  admission_.Ended(held);
  EXPECT_EQ(admission_.Next(now_)->request.key, "patient");
  EXPECT_EQ(admission_.memory().taken.bytes(), 0u);
}

TEST_F(AdmissionTest, ReckonsAGetAtWhatOthersFound) {
  const auto now_usual = [this] {
    const auto held = Begin(Get());
    admission_.Ended(held);
    return held.bytes;
  };
  EXPECT_GT(now_usual(), 1'000'000u) << "large, while nobody knows";
  for (int i = 0; i < 500; ++i) admission_.Found(100);
  EXPECT_LT(now_usual(), 2'000u);
  admission_.Found(50'000);
  EXPECT_GT(now_usual(), 100'000u) << "one large one tells";
}

TEST_F(AdmissionTest, ReadsDoNotWaitForWrites) {
  const auto held = Begin(Put("filling", kFilling));
  EXPECT_FALSE(Admit(Put("next", 1)).has_value());
  EXPECT_TRUE(Admit(Get()).has_value());
  admission_.Ended(held);
}

TEST_F(AdmissionTest, FewerWritesRunWhileTheyAreSlow) {
  // Runs as many as may begin, all of which take so long.
  const auto round = [this](Duration took) {
    std::vector<Admission::Charge> running;
    while (const auto begun = Admit(Edit("k", {"SET", std::string(9'300, 'v')}))) {
      running.push_back(admission_.Began(*begun));
    }
    for (const auto charge : running) {
      admission_.Ended(charge);
      admission_.Wrote(charge, now_, now_ + took);
    }
    now_ += took;
    EXPECT_TRUE(admission_.Next(now_).has_value());
    return running.size();
  };
  EXPECT_EQ(round(seconds(1)), 33u);
  EXPECT_EQ(round(seconds(1)), 17u) << "halved once, however many were slow";
  EXPECT_EQ(round(seconds(1)), 9u);
  EXPECT_EQ(round(milliseconds(1)), 9u) << "the least";
  for (int i = 0; i < 6; ++i) round(milliseconds(1));
  EXPECT_EQ(round(milliseconds(1)), 33u);
}

TEST_F(AdmissionTest, APatientRequestWaitsLongerOnlyWhileItsQueueMoves) {
  auto held = Begin(Put("filling", kFilling));
  for (int i = 0; i < 20; ++i) {
    Admission::Request request = Put("k", kFilling);
    request.limit.patient = true;
    EXPECT_FALSE(Admit(std::move(request)).has_value());
  }
  // More of them would count as load.
  for (int second = 1; second < 3; ++second) {
    now_ += seconds(1);
    EXPECT_TRUE(admission_.TakeExpired(now_).empty());
    admission_.Ended(held);
    const auto next = admission_.Next(now_);
    EXPECT_GT(next->limit.until, now_);
    held = admission_.Began(*next);
  }
  now_ += seconds(2);
  admission_.Ended(held);
  EXPECT_LE(admission_.Next(now_)->limit.until, now_) << "as after a pause of the process";
  EXPECT_EQ(admission_.TakeExpired(now_).size(), 17u);
}

TEST_F(AdmissionTest, WritesWaitWhileTheStoreIsBehind) {
  admission_.HoldWrites(true, now_);
  Admission::Request write = Put("k", 10);
  write.limit.patient = true;
  EXPECT_FALSE(Admit(std::move(write)).has_value());
  EXPECT_TRUE(Admit(Get()).has_value());
  now_ += seconds(7);
  EXPECT_TRUE(admission_.TakeExpired(now_).empty());
  EXPECT_FALSE(admission_.HasNext());
  admission_.HoldWrites(false, now_);
  EXPECT_GT(admission_.Next(now_).value().limit.until, now_);
}

TEST_F(AdmissionTest, AQueueThatStandsStillWaitsLongerOnlyUnderLoad) {
  const auto write = [this](size_t count, Duration every) {
    for (; count > 0; --count, now_ += every) admission_.Ended(Begin(Put("k", kFilling)));
  };
  write(100, seconds(1));
  EXPECT_FALSE(admission_.IsLoaded(now_));
  write(6, milliseconds(10));
  EXPECT_TRUE(admission_.IsLoaded(now_)) << "early in a burst";
  write(94, milliseconds(10));
  const auto running = Begin(Put("filling", kFilling));
  Admission::Request next = Put("k", 10);
  next.limit.patient = true;
  EXPECT_FALSE(Admit(std::move(next)).has_value());
  EXPECT_TRUE(admission_.TakeExpired(now_ + seconds(9)).empty());
  EXPECT_EQ(admission_.TakeExpired(now_ + seconds(10)).size(), 1u);
  EXPECT_FALSE(admission_.IsLoaded(now_ + seconds(10)));
  admission_.Ended(running);
}

TEST_F(AdmissionTest, ASmallWriteIsChargedForTheRecordsThatItMakes) {
  Store("large", 5'000'000);
  const auto charged = [this](Admission::Request request) {
    const auto charge = Begin(std::move(request));
    admission_.Ended(charge);
    return charge.bytes;
  };
  EXPECT_LT(charged(Edit("small", {"INCR"})), 5'000u);
  EXPECT_GT(charged(Edit("large", {"EXPIRE", "1"})), 20'000'000u);
  EXPECT_GT(charged(Put("large", 1)), 20'000'000u) << "it may become a sibling";
  EXPECT_GT(charged(Edit("small", {node::kProgramCommand, "script", "small", "large"})),
            20'000'000u);
  EXPECT_GT(charged(Edit("new", {"SETRANGE", "5000000", "x"})), 20'000'000u);
  EXPECT_GT(charged(Edit("new", {"SETBIT", "40000000", "1"})), 20'000'000u);
  EXPECT_GT(charged(Edit("new", {"BITFIELD", "GET", "u8", "0", "SET", "i64", "#625000", "1"})),
            20'000'000u);
}

TEST_F(AdmissionTest, AnAppendIsChargedForThoseThatRunBeforeIt) {
  const std::string piece(10'000, 'v');
  size_t begun = 0;
  for (; const auto append = Admit(Edit("log", {"APPEND", piece})); ++begun) {
    static_cast<void>(admission_.Began(*append));
  }
  EXPECT_EQ(begun, 7u);
}

TEST_F(AdmissionTest, LargeWritesWaitForEachOtherAndHoldUpOnlyTheirKeys) {
  Store("first", 5'000'000);
  const auto running = Begin(Edit("first", {"APPEND", "x"}));
  EXPECT_FALSE(Admit(Put("second", 2'000'000)).has_value());
  EXPECT_FALSE(Admit(Put("second", 1)).has_value()) << "it would overtake the other one";
  EXPECT_TRUE(Admit(Put("third", 1)).has_value());
  EXPECT_TRUE(Admit(Get()).has_value());
  EXPECT_FALSE(admission_.HasNext());
  admission_.Ended(running);
  EXPECT_EQ(node::ValueBytesOf(admission_.Next(now_)->request), 2'000'000u);
  EXPECT_EQ(node::ValueBytesOf(admission_.Next(now_)->request), 1u);
  EXPECT_EQ(admission_.waiting(), 0u);
}

TEST_F(AdmissionTest, ALargeWriteDoesNotOvertakeASmallOneToItsKey) {
  const auto running = Begin(Put("filling", kFilling));
  EXPECT_FALSE(Admit(Put("k", 1)).has_value());
  EXPECT_FALSE(Admit(Put("k", 2'000'000)).has_value());
  EXPECT_FALSE(admission_.HasNext());
  admission_.Ended(running);
  EXPECT_EQ(node::ValueBytesOf(admission_.Next(now_)->request), 1u);
  EXPECT_EQ(admission_.Next(now_)->charge.line, Admission::Line::kLargeWrites);
}

TEST_F(AdmissionTest, WritesWaitForSpaceInOrderWhileEvictionsPass) {
  admission_.WaitForSpace(node::MayGrow, now_);
  for (const bool deletes : {false, true}) {
    Admission::Request write = deletes ? Edit("k", {"DEL"}) : Put("k", 1);
    write.request.connection = 7;
    write.limit.patient = true;
    EXPECT_FALSE(Admit(std::move(write)).has_value());
  }
  EXPECT_TRUE(Admit(Edit("k", {"DEL"})).has_value());
  now_ += seconds(40);
  EXPECT_TRUE(admission_.TakeExpired(now_).empty());
  admission_.WaitForSpace(nullptr, now_);
  const auto first = admission_.Next(now_);
  EXPECT_TRUE(node::MayGrow(first->request));
  EXPECT_GT(first->limit.until, now_);
  EXPECT_FALSE(node::MayGrow(admission_.Next(now_)->request));
}

TEST_F(AdmissionTest, ForwardedWritesToALargeKeyRunOneAtATime) {
  Store("large", 5'000'000);
  ForwardedWrites forwarded(kMax, seconds(10), &sizes_);
  const NodeId peer{.high = 1, .low = 1};
  const auto admit = [&](uint64_t op, std::string key, const std::vector<std::string_view>& words) {
    wire::ForwardRequest write{
        .op = op, .request = Edit(std::move(key), words).request, .round = 9};
    write.request.deadline = seconds(4);
    return forwarded.Admit(peer, &write, now_);
  };
  EXPECT_TRUE(admit(1, "large", {"APPEND", "x"}));
  for (const uint64_t op : {2u, 3u}) EXPECT_FALSE(admit(op, "large", {"APPEND", "x"}));
  EXPECT_TRUE(admit(4, "small", {"INCR"}));
  EXPECT_TRUE(admit(5, "large", {"EDDY.SETTLE", "transaction", "1"}))
      << "the first may wait for it";
  forwarded.Ended({peer, 1});
  const auto second = forwarded.Next(now_ + seconds(1));
  ASSERT_TRUE(second.has_value());
  EXPECT_EQ(second->message.op, 2u);
  EXPECT_EQ(second->message.round, 9u);
  EXPECT_EQ(second->message.request.deadline, seconds(3));
  EXPECT_EQ(forwarded.TakeExpired(now_ + seconds(3)).size(), 1u) << "before its sender gives up";
  EXPECT_FALSE(admit(6, "large", {"APPEND", "x"}));
  forwarded.PeerDown(peer);
  EXPECT_EQ(forwarded.waiting(), 0u);
  EXPECT_TRUE(forwarded.TakeExpired(now_ + seconds(4)).empty());
  EXPECT_TRUE(admit(7, "large", {"APPEND", "x"})) << "the second was never answered";
}

class AdmissionInOrderTest : public AdmissionTest {
 protected:
  // Whether it may begin now.
  bool AdmitInOrder(Admission::Request request, uint64_t order, bool patient = true) {
    request.order = order;
    request.limit.patient = patient;
    return admission_.Admit(&request);
  }
};

TEST_F(AdmissionInOrderTest, SmallWritesAndReadsFollowALargeWriteOfTheirConnection) {
  admission_.AllowLargeWrites(false);
  EXPECT_FALSE(AdmitInOrder(Put("payload", 2'000'000), 7));
  EXPECT_FALSE(AdmitInOrder(Put("queue", 1), 7));
  EXPECT_FALSE(AdmitInOrder(Get(), 7));
  EXPECT_TRUE(AdmitInOrder(Put("other", 1), 8));
  EXPECT_FALSE(admission_.HasNext());
  admission_.AllowLargeWrites(true);
  for (const std::string_view key : {"payload", "queue", "k"}) {
    EXPECT_EQ(admission_.Next(now_).value().request.key, key);
  }
  EXPECT_EQ(admission_.waiting(), 0u);
  EXPECT_TRUE(AdmitInOrder(Get(), 7));
}

TEST_F(AdmissionInOrderTest, AFollowersWaitStartsAgainWhenALargeWriteIsRefused) {
  admission_.AllowLargeWrites(false);
  EXPECT_FALSE(AdmitInOrder(Put("payload", 2'000'000), 7));
  EXPECT_FALSE(AdmitInOrder(Get(), 7));
  now_ += seconds(12);
  EXPECT_EQ(admission_.TakeExpired(now_).size(), 1u);
  EXPECT_GT(admission_.Next(now_).value().limit.until, now_);
}

TEST_F(AdmissionInOrderTest, ASmallWriteAmongLargeOnesWaitsNoLongerThanAnyOther) {
  admission_.AllowLargeWrites(false);
  for (const uint64_t order : {1U, 2U}) EXPECT_FALSE(AdmitInOrder(Put("k", 2'000'000), order));
  EXPECT_FALSE(AdmitInOrder(Put("k", 1), 3));
  admission_.HoldWrites(true, now_);
  admission_.HoldWrites(false, now_ + seconds(9));
  const std::vector<Admission::Request> expired = admission_.TakeExpired(now_ + seconds(10));
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0].order, 3u);
}

TEST_F(AdmissionInOrderTest, AReadStaysBetweenWritesThatWaitForTheDisk) {
  admission_.HoldWrites(true, now_);
  EXPECT_FALSE(AdmitInOrder(Put("first", 1), 7));
  EXPECT_FALSE(AdmitInOrder(Get(), 7));
  EXPECT_FALSE(AdmitInOrder(Put("last", 1), 7));
  admission_.HoldWrites(false, now_);
  for (const std::string_view key : {"first", "k", "last"}) {
    EXPECT_EQ(admission_.Next(now_).value().request.key, key);
  }
}

TEST_F(AdmissionInOrderTest, OnlyARequestWithATimeoutExpiresBehindOneThatMayWaitLonger) {
  admission_.WaitForSpace(node::MayGrow, now_);
  EXPECT_FALSE(AdmitInOrder(Put("first", 1), 7));
  EXPECT_FALSE(AdmitInOrder(Edit("hurried", {"DEL"}), 7, /*patient=*/false));
  EXPECT_FALSE(AdmitInOrder(Get(), 7));
  now_ += seconds(40);
  const std::vector<Admission::Request> expired = admission_.TakeExpired(now_);
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0].request.key, "hurried");
  admission_.WaitForSpace(nullptr, now_);
  EXPECT_EQ(admission_.Next(now_).value().request.key, "first");
  EXPECT_GT(admission_.Next(now_).value().limit.until, now_);
}

TEST_F(AdmissionInOrderTest, TheNextRequestGoesOnWhenTheFirstHasExpired) {
  admission_.AllowLargeWrites(false);
  EXPECT_FALSE(AdmitInOrder(Put("payload", 2'000'000, seconds(1)), 7, /*patient=*/false));
  EXPECT_FALSE(AdmitInOrder(Put("queue", 1), 7));
  EXPECT_EQ(admission_.TakeExpired(now_ + seconds(1)).size(), 1u);
  EXPECT_EQ(admission_.Next(now_ + seconds(1)).value().request.key, "queue");
  EXPECT_FALSE(admission_.HasWaiting(7));
}

TEST_F(AdmissionInOrderTest, ForwardedRequestsFollowTheirRoundUntilTheirSenderIsDown) {
  ForwardedWrites forwarded(kMax, seconds(10), &sizes_);
  forwarded.AllowLargeWrites(false);
  const NodeId peer{.high = 1, .low = 1};
  const auto admit = [&](Admission::Request asked, uint64_t round) {
    wire::ForwardRequest message{.request = std::move(asked.request), .round = round};
    message.request.deadline = seconds(4);
    return forwarded.Admit(peer, &message, now_, /*has_log=*/true);
  };
  EXPECT_FALSE(admit(Put("payload", 2'000'000), 9));
  EXPECT_FALSE(admit(Put("queue", 1), 9));
  EXPECT_TRUE(admit(Put("other", 1), 10));
  EXPECT_TRUE(forwarded.FollowsWaiting(peer, {.round = 9}));
  EXPECT_FALSE(forwarded.FollowsWaiting({.high = 2, .low = 2}, {.round = 9}));
  forwarded.PeerDown(peer);
  EXPECT_EQ(forwarded.waiting(), 0u);
  EXPECT_TRUE(admit(Put("queue", 1), 9));
}

}  // namespace
}  // namespace eddy::server

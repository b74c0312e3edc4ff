// What begins, what waits and what is refused, by what requests hold.
#include "server/admission.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kMax = 2'000'000;  // a million under way

class AdmissionTest : public testing::Test {
 protected:
  Admission::Request Put(std::string key, size_t bytes, Duration within = seconds(2)) {
    wire::ClientRequest request{.bucket = "b", .key = std::move(key)};
    request.action = wire::PutAction{.value = std::string(bytes, 'v')};
    return {std::move(request), [](wire::ClientReply) {}, now_, now_ + within};
  }
  Admission::Request Get() {
    return {{.bucket = "b", .key = "k", .action = wire::GetAction{}},
            [](wire::ClientReply) {},
            now_,
            now_ + seconds(2)};
  }

  MonotonicTime now_{seconds(1000)};
  // The request back where it may begin now.
  std::optional<Admission::Request> Admit(Admission::Request request) {
    return admission_.Admit(&request) ? std::optional(std::move(request)) : std::nullopt;
  }

  Admission admission_{kMax, milliseconds(500)};
};

TEST_F(AdmissionTest, BeginsUntilMemoryIsShortAndThenInOrderAsOthersEnd) {
  std::vector<Admission::Charge> held;
  size_t begun = 0;
  for (int i = 0; i < 10; ++i) {
    const auto now = Admit(Put("k" + std::to_string(i), 100'000));
    if (!now) continue;
    EXPECT_EQ(admission_.waiting(), 0u);
    held.push_back(admission_.Began(now->request));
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
    held.push_back(admission_.Began(next->request));
    EXPECT_FALSE(admission_.HasNext());
  }
  for (const auto charge : held) admission_.Ended(charge);
  EXPECT_EQ(admission_.memory().taken.bytes() + admission_.memory().under_way.bytes(), 0u);
  EXPECT_FALSE(admission_.memory().crowded());
}

TEST_F(AdmissionTest, NobodyOvertakesThoseWhoWait) {
  const auto large = Admit(Put("large", kMax));
  ASSERT_TRUE(large.has_value()) << "one of any size goes through";
  const auto held = admission_.Began(large->request);
  EXPECT_FALSE(Admit(Put("first", 1)).has_value());
  admission_.Ended(held);
  EXPECT_FALSE(Admit(Put("second", 1)).has_value());
  EXPECT_EQ(admission_.Next(now_)->request.key, "first");
  EXPECT_EQ(admission_.Next(now_)->request.key, "second");
}

TEST_F(AdmissionTest, GivesBackWhoHasWaitedTooLong) {
  const auto held = admission_.Began(Put("large", kMax).request);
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
    const auto held = admission_.Began(Get().request);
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
  const auto held = admission_.Began(Put("large", kMax).request);
  EXPECT_FALSE(Admit(Put("next", 1)).has_value());
  EXPECT_TRUE(Admit(Get()).has_value());
  admission_.Ended(held);
}

TEST_F(AdmissionTest, FewerWritesRunWhileTheyAreSlow) {
  // Runs as many as may begin, all of which take so long.
  const auto round = [this](Duration took) {
    std::vector<Admission::Charge> running;
    while (const auto begun = Admit(Put("k", 10'000))) {
      running.push_back(admission_.Began(begun->request));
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
  auto held = admission_.Began(Put("large", kMax).request);
  for (int i = 0; i < 20; ++i) {
    Admission::Request request = Put("k", kMax);
    request.patient = true;
    EXPECT_FALSE(Admit(std::move(request)).has_value());
  }
  for (int second = 1; second < 5; ++second) {
    now_ += seconds(1);
    EXPECT_TRUE(admission_.TakeExpired(now_).empty());
    admission_.Ended(held);
    const auto next = admission_.Next(now_);
    EXPECT_GT(next->until, now_);
    held = admission_.Began(next->request);
  }
  now_ += seconds(2);
  admission_.Ended(held);
  EXPECT_LE(admission_.Next(now_)->until, now_) << "as after a pause of the process";
  EXPECT_EQ(admission_.TakeExpired(now_).size(), 15u);
}

}  // namespace
}  // namespace eddy::server

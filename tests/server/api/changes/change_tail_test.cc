// Followers against members that keep logs of their own, lose them, cannot be reached, and get
// changes late: whatever happens, the last version of each key is told.
#include "server/api/changes/change_tail.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/reply.h"
#include "storage/records/key.h"

namespace eddy::server {
namespace {

using storage::ChangeLog;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr size_t kMembers = 5;
constexpr size_t kOwners = 3;
constexpr size_t kMajority = 2;
constexpr size_t kKeys = 40;
const storage::ChangesWanted kBucket{.bucket = "b"};

NodeId MemberId(size_t member) { return {.high = 7, .low = member}; }
std::string NumberedKey(size_t key) { return "key" + std::to_string(key); }

class FollowedCluster {
 public:
  explicit FollowedCluster(uint64_t seed) : random_(seed) {
    for (size_t i = 0; i < kMembers; ++i) Restart(i);
  }

  // A change that some owners take now, and the others later.
  void Write(size_t key) {
    const uint64_t version = ++last_version_;
    const size_t first = random_.Below(kOwners);
    const size_t count = 1 + random_.Below(kOwners);
    for (size_t i = 0; i < count; ++i) TakeVersion(key, (first + i) % kOwners, version);
    latest_[key] = version;
  }
  void Spread(size_t key) { TakeVersion(key, random_.Below(kOwners), latest_[key]); }
  // `known`: and the members have found that out.
  void SpreadAll(bool known = true) {
    for (const auto& [key, version] : latest_) {
      for (size_t owner = 0; owner < kOwners; ++owner) TakeVersion(key, owner, version);
    }
    for (Member& member : members_) {
      if (known) member.equal_since = now_;
    }
  }
  void Restart(size_t member) {
    members_[member].log.emplace(ChangeLog::Options{.bytes_max = 2000}, random_.Next());
    members_[member].equal_since.reset();
  }
  void SetReachable(size_t member, bool reachable) { members_[member].reachable = reachable; }

  // Goes on from where the last one was, as after the death of the node that was asked.
  void FollowAgain() { tail_.emplace(kBucket, position_); }

  void Step() {
    // In the end members are asked again whose answers were lost.
    now_ += std::chrono::milliseconds(is_calm_ ? 50 : 7);
    ChangeTail::Terms terms{.members = {}, .majority = kMajority};
    for (size_t i = 0; i < kMembers; ++i)
      terms.members.push_back({MemberId(i), members_[i].reachable});
    for (const ChangeTail::Question& each : tail_->Ask(terms, now_)) {
      const auto page = members_[each.to.low].log->After(kBucket, each.question.after, now_);
      // An answer may be lost with its connection.
      if (!is_calm_ && random_.Chance(1, 20)) continue;
      ChangeAnswer answer{.page = *page};
      if (const auto since = members_[each.to.low].equal_since) {
        answer.equal_ago = std::chrono::ceil<std::chrono::milliseconds>(now_ - *since);
      }
      tail_->Take(each.to, each.number, answer, now_);
    }
    if (const auto list = tail_->List(now_)) tail_->TakeListed(AnswerList(*list), now_);
    if (!tail_->begun()) return;
    auto page = tail_->Next(now_);
    if (!page) {
      position_ = tail_->position();
      return;
    }
    listings_ += page->listing_begins ? 1 : 0;
    bool all_read = true;
    for (const std::string& key : page->keys) all_read = Read(key) && all_read;
    // Whoever cannot read a key goes on from before it.
    if (all_read) {
      position_ = page->behind;
    } else {
      FollowAgain();
    }
  }
  void Calm() {
    is_calm_ = true;
    for (Member& member : members_) member.reachable = true;
  }

  Random& random() { return random_; }
  size_t listings() const { return listings_; }
  const std::map<size_t, uint64_t>& latest() const { return latest_; }
  const std::map<size_t, uint64_t>& told() const { return told_; }

 private:
  struct Member {
    std::optional<ChangeLog> log;
    std::map<size_t, uint64_t> versions;
    bool reachable = true;
    std::optional<MonotonicTime> equal_since;
  };

  Member& OwnerOf(size_t key, size_t owner) { return members_[(key + owner) % kMembers]; }
  void TakeVersion(size_t key, size_t owner, uint64_t version) {
    Member& member = OwnerOf(key, owner);
    uint64_t& held = member.versions[key];
    if (held >= version) return;
    held = version;
    member.log->Note(storage::EncodeKey({.token = 1, .bucket = "b", .key = NumberedKey(key)}));
  }
  // What a majority of the owners have, whichever it is; nullopt: too few can be reached.
  std::optional<uint64_t> VersionOf(size_t key) {
    const size_t first = random_.Below(kOwners);
    size_t answered = 0;
    uint64_t version = 0;
    for (size_t i = 0; i < kOwners && answered < kMajority; ++i) {
      Member& owner = OwnerOf(key, (first + i) % kOwners);
      if (!owner.reachable) continue;
      ++answered;
      version = std::max(version, owner.versions[key]);
    }
    return answered == kMajority ? std::optional(version) : std::nullopt;
  }
  bool Read(const std::string& key) {
    const size_t number = std::stoul(key.substr(3));
    const auto version = VersionOf(number);
    if (version) told_[number] = std::max(told_[number], *version);
    return version.has_value();
  }
  wire::ClientReply AnswerList(const wire::ClientRequest& request) {
    const size_t from = std::get<wire::ListAction>(request.action).cursor;
    const size_t end = std::min(kKeys, from + 10);
    std::vector<std::string> keys;
    wire::ClientReply reply;
    for (size_t key = from; key < end; ++key) {
      const auto version = VersionOf(key);
      if (!version) reply.error = Error{Code::kUnavailable, "too few owners"};
      if (version.value_or(0) > 0) keys.push_back(NumberedKey(key));
    }
    types::ReplyWriter writer(&reply.result);
    writer.Array(keys.size() + 1);
    writer.Integer(end == kKeys ? 0 : static_cast<int64_t>(end));
    for (const std::string& key : keys) writer.Bulk(key);
    return reply;
  }

  Random random_;
  MonotonicTime now_{std::chrono::seconds(1)};
  std::vector<Member> members_ = std::vector<Member>(kMembers);
  uint64_t last_version_ = 0;
  std::map<size_t, uint64_t> latest_;
  std::map<size_t, uint64_t> told_;
  std::optional<ChangePosition> position_;
  std::optional<ChangeTail> tail_{std::in_place, kBucket, std::nullopt};
  bool is_calm_ = false;
  size_t listings_ = 0;
};

TEST(ChangeTail, TheLastVersionOfEachKeyIsToldWhateverFails) {
  size_t listings = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    FollowedCluster cluster(seed);
    Random& random = cluster.random();
    for (int i = 0; i < 5; ++i) cluster.Step();
    for (int i = 0; i < 400; ++i) {
      if (random.Chance(1, 2)) cluster.Write(random.Below(kKeys));
      if (random.Chance(1, 3)) cluster.Spread(random.Below(kKeys));
      if (random.Chance(1, 100)) cluster.SpreadAll();
      if (random.Chance(1, 60)) cluster.Restart(random.Below(kMembers));
      if (random.Chance(1, 30)) {
        cluster.SetReachable(random.Below(kMembers), random.Chance(2, 3));
      }
      if (random.Chance(1, 25)) cluster.FollowAgain();
      if (random.Chance(2, 3)) cluster.Step();
    }
    cluster.Calm();
    cluster.SpreadAll();
    for (int i = 0; i < 400; ++i) cluster.Step();
    for (const auto& [key, version] : cluster.latest()) {
      ASSERT_EQ(cluster.told().contains(key) ? cluster.told().at(key) : 0, version)
          << "key " << key << ", seed " << seed;
    }
    listings += cluster.listings();
  }
  EXPECT_GT(listings, 0u);
}

TEST(ChangeTail, OneMemberThatStartsAnewHasNothingListedAgain) {
  FollowedCluster cluster(1);
  cluster.Calm();
  for (int i = 0; i < 5; ++i) cluster.Step();
  for (size_t key = 0; key < kKeys; ++key) cluster.Write(key);
  cluster.Restart(2);
  cluster.SpreadAll(false);
  for (int i = 0; i < 100; ++i) cluster.Step();
  EXPECT_EQ(cluster.told(), cluster.latest());
  EXPECT_EQ(cluster.listings(), 0u);
  cluster.Restart(3);
  for (int i = 0; i < 100; ++i) cluster.Step();
  EXPECT_EQ(cluster.listings(), 1u) << "both may have forgotten the same";

  cluster.Restart(1);
  for (int i = 0; i < 10; ++i) cluster.Step();
  cluster.SpreadAll();
  for (int i = 0; i < 100; ++i) cluster.Step();
  cluster.Restart(2);
  for (int i = 0; i < 100; ++i) cluster.Step();
  EXPECT_EQ(cluster.listings(), 1u) << "what the first had forgotten was told by others";
}

// One member, whose answers the test gives.
class OneMember : public testing::Test {
 protected:
  ChangeTail::Question Ask(ChangeTail* tail) {
    now_ += std::chrono::seconds(1);
    const auto asked = tail->Ask({.members = {{MemberId(1), true}}, .majority = 1}, now_);
    EXPECT_EQ(asked.size(), 1u);
    return asked.empty() ? ChangeTail::Question{} : asked.front();
  }
  static ChangeAnswer Says(std::vector<std::string> keys, storage::ChangePlace next,
                           bool lost = false) {
    return {.page = {.keys = std::move(keys), .next = next, .lost = lost}};
  }
  std::vector<std::string> Keys(ChangeTail* tail) {
    const auto page = tail->Next(now_ + ChangeTail::kGather);
    return page ? page->keys : std::vector<std::string>{};
  }

  MonotonicTime now_{std::chrono::seconds(1)};
};

TEST_F(OneMember, AOneKeyFollowerReadsItAgainInsteadOfListing) {
  ChangeTail tail({.bucket = "b", .key = "cart"}, std::nullopt);
  const auto first = Ask(&tail);
  EXPECT_FALSE(first.question.after);
  tail.Take(first.to, first.number, Says({}, {1, 5}), now_);
  const auto second = Ask(&tail);
  EXPECT_EQ(second.question.after, (storage::ChangePlace{1, 5}));
  EXPECT_THAT(Keys(&tail), IsEmpty());
  tail.Take(second.to, second.number, Says({}, {2, 0}, true), now_);
  EXPECT_THAT(Keys(&tail), ElementsAre("cart"));
  Ask(&tail);
  EXPECT_FALSE(tail.List(now_));
}

TEST_F(OneMember, AnAnswerThatComesTooLateCountsNoMore) {
  ChangeTail tail(kBucket, std::nullopt, std::chrono::milliseconds(0));
  const auto first = Ask(&tail);
  now_ += std::chrono::seconds(10);
  const auto again = Ask(&tail);
  tail.Take(first.to, first.number, Says({"late"}, {1, 9}), now_);
  EXPECT_TRUE(tail.position().members.empty());
  tail.Take(again.to, again.number, Says({}, {1, 5}), now_);
  EXPECT_EQ(tail.position().members.at(MemberId(1)).place.number, 5u);
}

TEST(ChangePositionText, ComesBackAndIsOfItsBucketAlone) {
  const ChangePosition position{.members = {{MemberId(1), {.place = {~uint64_t{0}, 77}}},
                                            {MemberId(2), {.place = {5, 0}, .forgot = true}}},
                                .listed = 12};
  const std::string text = ChangePositionToText(position, "b");
  EXPECT_EQ(ChangePositionFromText(text, "b"), position);
  EXPECT_EQ(ChangePositionFromText("0", "b"), (ChangePosition{.members = {}, .listed = 0}));
  EXPECT_FALSE(ChangePositionFromText(text, "other"));
  for (const std::string& wrong : {std::string(), std::string("1"), std::string("?"), text + "A",
                                   text.substr(1), text.substr(0, text.size() - 4)}) {
    EXPECT_FALSE(ChangePositionFromText(wrong, "b")) << wrong;
  }
}

TEST(ChangeQuestion, TravelsAsAnAdminCall) {
  const std::string odd("\xff\0\"", 3);
  const ChangeQuestion question{.wanted = {.bucket = odd, .prefix = odd},
                                .after = storage::ChangePlace{~uint64_t{0}, 7},
                                .wait = std::chrono::seconds(3)};
  EXPECT_EQ(ChangeQuestionFromAdmin(ChangeQuestionToAdmin(question)), question);
  const ChangeQuestion first{.wanted = {.bucket = "b", .key = "k"}, .after = {}, .wait = {}};
  EXPECT_EQ(ChangeQuestionFromAdmin(ChangeQuestionToAdmin(first)), first);
  const auto answer = ChangeAnswerFromAdmin(ChangeAnswerToAdmin(
      {.page = {.keys = {odd, "", "k"}, .next = {9, 3}, .lost = true, .more = true},
       .equal_ago = std::chrono::milliseconds(5)}));
  ASSERT_TRUE(answer);
  EXPECT_THAT(answer->page.keys, ElementsAre(odd, "", "k"));
  EXPECT_EQ(answer->page.next, (storage::ChangePlace{9, 3}));
  EXPECT_TRUE(answer->page.lost && answer->page.more);
  EXPECT_EQ(answer->equal_ago, std::chrono::milliseconds(5));
}

TEST(ChangeTailMachines, ALostMachineCountsForTheReplicasThatItCanHold) {
  const auto is_level = [](size_t replicas_per_machine) {
    ChangeTail::Terms terms{
        .members = {}, .majority = kMajority, .replicas_per_machine = replicas_per_machine};
    for (size_t i = 0; i < 6; ++i)
      terms.members.push_back({MemberId(i), i >= 2, "n" + std::to_string(i / 2)});
    ChangeLog log({.bytes_max = 2000}, 1);
    ChangeTail tail(kBucket, std::nullopt);
    for (int step = 1; step <= 3; ++step) {
      const MonotonicTime now = MonotonicTime() + std::chrono::seconds(step);
      for (const ChangeTail::Question& each : tail.Ask(terms, now)) {
        tail.Take(each.to, each.number,
                  ChangeAnswer{.page = *log.After(kBucket, each.question.after, now)}, now);
      }
    }
    return tail.IsLevel(kMajority);
  };
  EXPECT_TRUE(is_level(1));
  EXPECT_FALSE(is_level(2));
}

}  // namespace
}  // namespace eddy::server

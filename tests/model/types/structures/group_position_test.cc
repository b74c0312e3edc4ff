// Consumer groups of a stream whose replicas diverge, and whose records arrive in any order.
#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/reply.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

ChunkedReplica StreamLeader(uint64_t number, const ChunkLimits& limits = kFew) {
  ChunkedReplica leader(number, limits);
  leader.tenure = number;
  return leader;
}

// The values of the field "job" in a reply.
Words JobsIn(const std::string& reply) {
  Words jobs;
  ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    EXPECT_NE(value->kind, ReplyKind::kError) << value->text;
    if (value->text == "job") jobs.emplace_back(reader.Next()->text);
  }
  return jobs;
}

void AddJob(ChunkedReplica* leader, uint64_t id, const std::string& job = {}) {
  leader->Run({"XADD", "s", std::to_string(id), "job", job.empty() ? std::to_string(id) : job});
}

Words TakeJobs(ChunkedReplica* leader, uint64_t count = 0) {
  return JobsIn(leader->Run({"XREADGROUP", "s", "g", "ann", ">", std::to_string(count), "NOACK"}));
}

size_t BytesOfGroups(ChunkedReplica* leader) {
  size_t bytes = 0;
  for (const lattice::Sibling& sibling : leader->rows[""].siblings()) {
    if (sibling.field.starts_with("xg") || sibling.field == "xi") bytes += sibling.value.size();
  }
  return bytes;
}

class GroupPositionTest : public testing::Test {
 protected:
  GroupPositionTest() {
    a_.Run({"XGROUP|CREATE", "s", "g", "0", "MKSTREAM"});
    Heal();
  }
  void Heal() {
    a_.Join(b_, nullptr);
    b_.Join(a_, nullptr);
  }
  // The group has read 2 and 4, and the other side's 1 and 3 have arrived since.
  void MakeLateEntries() {
    for (uint64_t id = 1; id <= 4; ++id) AddJob(id % 2 == 0 ? &a_ : &b_, id);
    EXPECT_THAT(TakeJobs(&a_), ElementsAre("2", "4"));
    Heal();
  }

  ChunkedReplica a_ = StreamLeader(1);
  ChunkedReplica b_ = StreamLeader(2);
};

TEST_F(GroupPositionTest, DeliversLateEntriesOnceAndFirst) {
  MakeLateEntries();
  AddJob(&a_, 5);
  EXPECT_THAT(TakeJobs(&a_, 1), ElementsAre("1"));
  EXPECT_THAT(TakeJobs(&a_), ElementsAre("3", "5"));
  Heal();
  EXPECT_THAT(TakeJobs(&b_), IsEmpty());
}

TEST_F(GroupPositionTest, ReportsAnIdThatSkipsNothingAndNoLagWhileEntriesAreLate) {
  const auto progress = [&] {
    const std::string info = a_.Run({"XINFO|GROUPS", "s"});
    Words shown;
    const std::string rest = info.substr(info.find("last-delivered-id") + 17);
    ReplyReader reader(rest);
    while (const auto value = reader.Next()) {
      const bool is_number = value->kind == ReplyKind::kInteger;
      shown.push_back(is_number ? std::to_string(value->number) : std::string(value->text));
    }
    return shown;
  };
  MakeLateEntries();
  EXPECT_THAT(progress(), ElementsAre("0-18446744073709551615", "entries-read", "", "lag", ""));
  TakeJobs(&a_);
  EXPECT_THAT(progress(), ElementsAre("4-0", "entries-read", testing::_, "lag", "0"));
}

TEST_F(GroupPositionTest, DeletesNoLateEntryAsAcknowledged) {
  MakeLateEntries();
  a_.Run({"XDELEX", "s", "ACKED", "IDS", "2", "1", "2"});
  a_.Run({"XTRIM", "s", "MAXLEN", "0", "ACKED"});
  EXPECT_THAT(JobsIn(a_.Run({"XRANGE", "s", "-", "+"})), ElementsAre("1", "3"));
}

TEST_F(GroupPositionTest, DeliversAndClaimsBothEntriesOfOneId) {
  AddJob(&a_, 1, "a");
  AddJob(&b_, 1, "b");
  Heal();
  const Words read = {"XREADGROUP", "s", "g", "ann", ">", "1", "ACK"};
  const Words first = JobsIn(a_.Run(read));
  const Words second = JobsIn(a_.Run(read));
  const auto both = testing::UnorderedElementsAre("a", "b");
  EXPECT_THAT((Words{first.at(0), second.at(0)}), both);
  EXPECT_THAT(JobsIn(a_.Run({"XREADGROUP", "s", "g", "ann", "0", "0", "ACK"})), both);
  EXPECT_THAT(JobsIn(a_.Run({"XAUTOCLAIM", "s", "g", "bob", "0", "0"})), both);
}

TEST_F(GroupPositionTest, SetIdWinsOverAConcurrentRead) {
  for (uint64_t id = 1; id <= 3; ++id) AddJob(&a_, id);
  TakeJobs(&a_, 2);
  Heal();
  a_.Run({"XGROUP|SETID", "s", "g", "1"});
  TakeJobs(&b_);
  Heal();
  EXPECT_THAT(TakeJobs(&b_), ElementsAre("2", "3"));
}

TEST_F(GroupPositionTest, AGroupThatBothSidesCreateStartsAtTheEarlierId) {
  a_.Run({"XGROUP|DESTROY", "s", "g"});
  Heal();
  a_.Run({"XGROUP|CREATE", "s", "g", "$"});
  AddJob(&a_, 1);
  AddJob(&b_, 2);
  b_.Run({"XGROUP|CREATE", "s", "g", "$"});
  Heal();
  EXPECT_THAT(TakeJobs(&b_), ElementsAre("1", "2"));
}

TEST_F(GroupPositionTest, StaysSmallWhenEntriesAreDeletedBeforeTheirDelivery) {
  for (uint64_t id = 1; id <= 800; ++id) AddJob(&a_, id);
  for (uint64_t id = 2; id <= 800; id += 2) a_.Run({"XDEL", "s", std::to_string(id)});
  ++a_.tenure;
  EXPECT_EQ(TakeJobs(&a_).size(), 400U);
  EXPECT_LT(BytesOfGroups(&a_), 150U);
}

TEST_F(GroupPositionTest, StaysBoundedAndCheapWhenNobodyKnowsWhetherEntriesAreMissing) {
  for (uint64_t id = 1; id <= 800; ++id) AddJob(&a_, id);
  Heal();
  for (uint64_t id = 2; id <= 800; id += 2) {
    (id % 4 == 0 ? a_ : b_).Run({"XDEL", "s", std::to_string(id)});
  }
  Heal();
  size_t taken = 0;
  for (int call = 0; call < 50; ++call) taken += TakeJobs(&b_, 10).size();
  EXPECT_EQ(taken, 400U);
  EXPECT_LT(BytesOfGroups(&b_), 600U);
  b_.reads = 0;
  EXPECT_THAT(TakeJobs(&b_), IsEmpty());
  EXPECT_LE(b_.reads, 2U);
}

TEST_F(GroupPositionTest, ForgetsTheWritersOfTrimmedEntries) {
  for (uint64_t id = 1; id <= 300; ++id) {
    a_.tenure = id;
    a_.Run({"XADD", "s", "MAXLEN", "3", std::to_string(id), "job", "x"});
    ASSERT_EQ(TakeJobs(&a_).size(), 1U);
  }
  EXPECT_LT(BytesOfGroups(&a_), 300U);
}

TEST_F(GroupPositionTest, FindsLateEntriesWithoutReadingTheDeliveredOnes) {
  for (uint64_t id = 1; id <= 2000; ++id) AddJob(id % 200 == 0 ? &b_ : &a_, id);
  while (!TakeJobs(&a_).empty()) continue;
  Heal();
  a_.reads = 0;
  EXPECT_EQ(TakeJobs(&a_).size(), 10U);
  EXPECT_THAT(TakeJobs(&a_), IsEmpty());
  EXPECT_LE(a_.reads, 12U);
}

TEST_F(GroupPositionTest, ReadsFewChunksWhereThoseOfTwoSidesOverlap) {
  for (uint64_t id = 1; id <= 2000; ++id) AddJob(id % 2 == 0 ? &b_ : &a_, id);
  Heal();
  a_.reads = 0;
  EXPECT_EQ(TakeJobs(&a_, 20).size(), 20U);
  EXPECT_EQ(JobsIn(a_.Run({"XREVRANGE", "s", "1000", "-", "COUNT", "20"})).size(), 20U);
  EXPECT_LE(a_.reads, 30U);
}

// Three replicas: one forgets a writer whose chunks it lacks, and another has its earlier state.
TEST_F(GroupPositionTest, FindsEntriesBeyondAnOutdatedStateOfTheirWriter) {
  ChunkedReplica c = StreamLeader(3);
  for (uint64_t id = 1; id <= 5; ++id) AddJob(&a_, id);
  c.Join(a_, nullptr);
  for (uint64_t id = 6; id <= 9; ++id) AddJob(&a_, id);
  b_.rows[""] = a_.rows[""];
  AddJob(&b_, 20);
  b_.Run({"XTRIM", "s", "MAXLEN", "0"});
  AddJob(&c, 30);
  TakeJobs(&c);
  c.Join(b_, nullptr);
  c.Join(a_, nullptr);

  // The writer's next entry must not cover those that are still on their way.
  ChunkedReplica d = StreamLeader(4);
  d.Join(c, nullptr);
  a_.Join(c, nullptr);
  EXPECT_THAT(TakeJobs(&c), ElementsAre("6", "7", "8", "9"));
  AddJob(&a_, 40);
  d.Join(a_, nullptr);
  d.rows.erase(ChunkFrom(kEntrySeries, {6, 0}));
  EXPECT_THAT(TakeJobs(&d), ElementsAre("40"));
  d.Join(a_, nullptr);
  EXPECT_THAT(TakeJobs(&d), ElementsAre("6", "7", "8", "9"));
}

// One side has delivered the jobs 1 to 20, and the other has deleted a later entry of its own.
class LatePendingTest : public GroupPositionTest {
 protected:
  LatePendingTest() {
    for (uint64_t id = 1; id <= 20; ++id) AddJob(&a_, id);
    a_.Run({"XREADGROUP", "s", "g", "ann", ">", "0", "ACK"});
    for (uint64_t id = 31; id <= 40; ++id) AddJob(&b_, id);
    b_.Run({"XDEL", "s", "31"});
  }

  void BringPendingChunks() {
    for (const auto& [chunk, record] : a_.rows) {
      if (IsOfPending(chunk)) b_.rows[chunk].Join(record);
    }
    b_.ForgetBook();
  }
  std::string ClaimAll() { return b_.Run({"XAUTOCLAIM", "s", "g", "bob", "0", "0"}); }
  int64_t CountPending() {
    const std::string summary = b_.Run({"XPENDING", "s", "g"});
    ReplyReader reader(summary);
    reader.Next();
    return reader.Next().value_or(ReplyValue()).number;
  }
};

TEST_F(LatePendingTest, SurvivesClaimsUntilItsEntryArrives) {
  BringPendingChunks();
  for (const bool has_own_record : {false, true}) {
    if (has_own_record) b_.rows[""].Join(a_.rows[""]);
    const int64_t pending = CountPending();
    b_.Run({"XCLAIM", "s", "g", "bob", "0", "15"});
    ClaimAll();
    EXPECT_EQ(CountPending(), pending) << has_own_record;
  }
  Heal();
  EXPECT_EQ(JobsIn(ClaimAll()).size(), 20U);
}

TEST_F(LatePendingTest, IsNotShownAsDeletedInTheHistory) {
  BringPendingChunks();
  const std::string history = b_.Run({"XREADGROUP", "s", "g", "ann", "0", "0", "ACK"});
  EXPECT_EQ(ReplyReader(history).Next().value_or(ReplyValue()).number, 0);
}

TEST_F(LatePendingTest, GoesWithAClaimOnceItsEntryIsDeleted) {
  Heal();
  for (uint64_t id = 1; id <= 20; ++id) b_.Run({"XDEL", "s", std::to_string(id)});
  EXPECT_THAT(JobsIn(ClaimAll()), IsEmpty());
  EXPECT_EQ(CountPending(), 0);
}

TEST_F(LatePendingTest, GoesWithAClaimAfterBothSidesHaveTrimmed) {
  Heal();
  a_.Run({"XTRIM", "s", "MINID", "6"});
  b_.Run({"XDEL", "s", "20"});
  b_.Run({"XTRIM", "s", "MINID", "4"});
  Heal();
  b_.Run({"XACK", "s", "g", "20"});
  EXPECT_EQ(JobsIn(ClaimAll()).size(), 14U);
  EXPECT_EQ(CountPending(), 14);
}

TEST(GroupPosition, ContinuesAGroupThatHasOnlyALastId) {
  ChunkedReplica a(1);
  for (uint64_t id = 1; id <= 10; ++id) AddJob(&a, id);
  a.Run({"XGROUP|CREATE", "s", "g", "0"});
  TakeJobs(&a, 9);
  ChunkedReplica b = StreamLeader(2);
  b.Join(a, nullptr);
  a.tenure = 1;
  AddJob(&b, 11);
  AddJob(&a, 12);
  EXPECT_THAT(TakeJobs(&a), ElementsAre("10", "12"));
  a.Join(b, nullptr);
  EXPECT_THAT(TakeJobs(&a), ElementsAre("11"));
}

Words RandomJobCommand(Random* random, uint64_t step) {
  const std::string id = std::to_string(random->Below(step + 1));
  const std::string few = std::to_string(1 + random->Below(6));
  if (random->Chance(1, 2)) {
    return {"XADD", "s", std::to_string(step), "job", std::to_string(step)};
  }
  if (random->Chance(1, 20)) return {"XTRIM", "s", "MAXLEN", "40"};
  if (random->Chance(1, 3)) return {"XDEL", "s", id, std::to_string(step - random->Below(step))};
  return {"XREADGROUP", "s", "g", "ann", ">", few, random->Chance(1, 2) ? "ACK" : "NOACK"};
}

TEST(GroupPosition, ChangesNoReplyWhileReplicasAgree) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Random random(seed);
    ChunkedReplica tracked = StreamLeader(1, {.elements = seed % 2 == 0 ? 4U : 0U});
    ChunkedReplica plain(1, {.elements = 0});
    for (uint64_t step = 1; step < 300; ++step) {
      const std::string id = std::to_string(random.Below(step + 9));
      const std::vector<Words> others = {{"XGROUP|CREATE", "s", "g", id},
                                         {"XGROUP|SETID", "s", "g", id},
                                         {"XCLAIM", "s", "g", "bob", "0", id, "LASTID", id},
                                         {"XAUTOCLAIM", "s", "g", "bob", "0", "0", "COUNT", "5"},
                                         {"XREADGROUP", "s", "g", "ann", "0", "9", "ACK"},
                                         {"XTRIM", "s", "MAXLEN", "0"},
                                         {"XTRIM", "s", "MAXLEN", "5", "ACKED"},
                                         {"XSETID", "s", id},
                                         {"XADD", "s", id, "job", id},
                                         {"XINFO|GROUPS", "s"}};
      const Words words = random.Chance(1, 4) ? others[random.Below(others.size())]
                                              : RandomJobCommand(&random, step);
      if (random.Chance(1, 30)) ++tracked.tenure;
      ASSERT_EQ(tracked.Run(words), plain.Run(words))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(words);
    }
  }
}

TEST(GroupPosition, SkipsNoEntryWhateverOrderRecordsArriveIn) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    std::array leaders = {StreamLeader(1), StreamLeader(2), StreamLeader(3)};
    for (ChunkedReplica& leader : leaders) leader.Run({"XGROUP|CREATE", "s", "g", "0", "MKSTREAM"});
    std::set<std::string> delivered;
    for (uint64_t step = 1; step < 250; ++step) {
      ChunkedReplica& leader = leaders[random.Below(3)];
      const ChunkedReplica& other = leaders[random.Below(3)];
      if (random.Chance(1, 8) && &other != &leader) leader.Join(other, &random);
      if (random.Chance(1, 30)) leader.tenure += 3;
      const Words words = RandomJobCommand(&random, step);
      for (const std::string& job : JobsIn(leader.Run(words))) delivered.insert(job);
    }
    leaders[0].Join(leaders[1], nullptr);
    leaders[0].Join(leaders[2], nullptr);
    for (int call = 0; call < 50; ++call) {
      for (const std::string& job : TakeJobs(leaders.data(), 3)) delivered.insert(job);
    }
    ASSERT_THAT(TakeJobs(leaders.data()), IsEmpty()) << "seed " << seed;
    Words skipped = JobsIn(leaders[0].Run({"XRANGE", "s", "-", "+"}));
    std::erase_if(skipped, [&](const std::string& job) { return delivered.contains(job); });
    EXPECT_THAT(skipped, IsEmpty()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace eddy::types

// Writes that depend on a key's value or version: as Redis and Valkey define them, and as HTTP
// does.
#include <string>
#include <string_view>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/record/round.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/version.h"

namespace eddy::types {
namespace {

constexpr WallTime kConditionalTime{std::chrono::milliseconds(1'000'000)};

class Conditional : public ::testing::Test {
 protected:
  // The reply's kind and text, or number.
  std::string Run(const std::vector<std::string_view>& words) {
    std::string reply;
    if (MannerOf(words) == Manner::kLooks) {
      reply = Look(words, record_, kConditionalTime, 0);
    } else {
      const EditTerms terms{.author = {ActorId{.high = 0, .low = 1}, {1}},
                            .first_counter = counter_ + 1,
                            .dots = DotsFor(words),
                            .timestamp = {uint64_t{1'000'000} << 16},
                            .now = kConditionalTime,
                            .last_writer_wins = last_writer_wins_,
                            .new_round = new_round_};
      counter_ += terms.dots;
      reply = Edit(words, terms, &record_);
    }
    const auto value = ReplyReader(reply).Next();
    if (!value) return "nothing";
    const bool is_number = value->kind == ReplyKind::kInteger;
    return static_cast<char>(value->kind) +
           (is_number ? std::to_string(value->number) : std::string(value->text));
  }
  std::string Version() const { return VersionOf(record_, kConditionalTime, last_writer_wins_); }
  // A write that has seen nothing, by another node.
  void WriteElsewhere(const std::string& value, uint64_t counter) {
    lattice::Record other;
    other.Put({},
              {.dot = {ActorId{.high = 0, .low = 2}, counter},
               .timestamp = {(uint64_t{1'000'000} << 16) + counter},
               .value = value},
              {});
    record_.Join(other);
  }

  lattice::Record record_;
  uint64_t counter_ = 0;
  bool last_writer_wins_ = true;
  uint64_t new_round_ = 0;
};

TEST_F(Conditional, SetComparesTheValue) {
  EXPECT_EQ(Run({"SET", "v", "IFEQ", "v"}), "_") << "there is none";
  EXPECT_EQ(Run({"SET", "a", "IFNE", "v"}), "+OK") << "there is none";
  EXPECT_EQ(Run({"SET", "b", "IFNE", "a"}), "_");
  EXPECT_EQ(Run({"SET", "b", "IFEQ", "a", "GET"}), "$a");
  EXPECT_EQ(Run({"SET", "c", "GET", "IFEQ", "a"}), "$b") << "and nothing was set";
  EXPECT_EQ(Run({"GET"}), "$b");
  EXPECT_EQ(Run({"SET", "c", "NX", "IFEQ", "b"}), "!ERR syntax error");
  EXPECT_EQ(Run({"SET", "c", "IFEQ", "b", "IFNE", "a"}), "!ERR syntax error");
  EXPECT_EQ(Run({"SET", "c", "IFEQ"}), "!ERR syntax error");
}

TEST_F(Conditional, DigestsAreThoseOfRedis) {
  EXPECT_EQ(Run({"DIGEST"}), "_");
  EXPECT_EQ(Run({"SET", "Hello world"}), "+OK");
  // As its manual has it.
  EXPECT_EQ(Run({"DIGEST"}), "$b6acb9d84a38ff74");
  EXPECT_EQ(Run({"SET", "b", "IFDEQ", "b6acb9d84a38ff75"}), "_");
  EXPECT_EQ(Run({"SET", "b", "IFDNE", "B6ACB9D84A38FF74"}), "_") << "in capitals as well";
  EXPECT_EQ(Run({"SET", "b", "IFDEQ", "b6ac"}), "!ERR must be exactly 16 hexadecimal characters");
  EXPECT_EQ(Run({"SET", "b", "IFDEQ", "b6acb9d84a38ff74"}), "+OK");
}

TEST_F(Conditional, DeletesWhatIsAsItMustBe) {
  EXPECT_EQ(Run({"DELEX", "IFNE", "a"}), ":0") << "there is none";
  Run({"SET", "a"});
  EXPECT_EQ(Run({"DELEX", "IFEQ", "b"}), ":0");
  EXPECT_EQ(Run({"DELIFEQ", "b"}), ":0");
  EXPECT_EQ(Run({"DELIFEQ", "a"}), ":1");
  Run({"SET", "a"});
  EXPECT_EQ(Run({"DELEX", "IFNE", "b"}), ":1");
  Run({"SADD", "a"});
  EXPECT_EQ(Run({"DELEX", "IFEQ", "a"}).substr(0, 10), "!WRONGTYPE");
  EXPECT_EQ(Run({"SET", "b", "IFNE", "a"}).substr(0, 10), "!WRONGTYPE");
  EXPECT_EQ(Run({"DELEX"}), ":1") << "without a condition any type goes";
}

TEST_F(Conditional, AWriteMayDependOnTheVersion) {
  EXPECT_EQ(Version(), "");
  EXPECT_EQ(Run({"EDDY.PUTIF", "a", "", "=*"}), "$") << "there is none";
  const std::string first = Run({"EDDY.PUTIF", "a", "", "!*"});
  EXPECT_EQ(first, "+" + Version());
  EXPECT_EQ(Version().size(), 16u);
  EXPECT_EQ(Run({"EDDY.PUTIF", "b", "", "!*"}), "$" + Version());
  const std::string among = "=0123456789abcdef," + Version();
  const std::string second = Run({"EDDY.PUTIF", "b", "2000000", among});
  EXPECT_EQ(second, "+" + Version());
  EXPECT_NE(second, first);
  EXPECT_EQ(Run({"GET"}), "$b");
  EXPECT_EQ(Run({"PEXPIRETIME"}), ":2000000");
  EXPECT_EQ(Run({"EDDY.DELIF", among}), "$" + Version());
  EXPECT_EQ(Run({"EDDY.DELIF", "=" + Version()}), "+");
  EXPECT_EQ(Run({"GET"}), "_");
}

TEST_F(Conditional, ALockIsTakenOnceARound) {
  EXPECT_THAT(Run({"EDDY.LOCK", "1000"}), testing::HasSubstr("linearizable")) << "no new round";
  new_round_ = 5 * lattice::Round::kStep;
  EXPECT_EQ(Run({"EDDY.LOCK", "1000"}), ":5");
  EXPECT_EQ(Run({"GET"}), "$5");
  EXPECT_EQ(Run({"PTTL"}), ":1000");
  new_round_ = 6 * lattice::Round::kStep;
  EXPECT_EQ(Run({"EDDY.LOCK", "1000"}), "_");
  EXPECT_EQ(Run({"DELIFEQ", "5"}), ":1");
  EXPECT_EQ(Run({"EDDY.LOCK", "1000"}), ":6");
  EXPECT_THAT(Run({"EDDY.LOCK", "0"}), testing::HasSubstr("invalid expire"));
}

TEST_F(Conditional, TheRecordOfATransactionEndsOnce) {
  EXPECT_EQ(Run({"EDDY.COMMIT", "keys"}), "_") << "there is none";
  EXPECT_EQ(Run({"EDDY.BEGIN", "1"}), "_") << "nor is its coordinator";
  EXPECT_EQ(Run({"EDDY.BEGIN", "0"}), "+OK");
  EXPECT_EQ(Run({"EDDY.BEGIN", "1"}), "+OK");
  EXPECT_EQ(Run({"EDDY.COMMIT", "keys"}), "$committed keys");
  EXPECT_EQ(Run({"EDDY.COMMIT", "keys"}), "$committed keys") << "its answer was lost";
  EXPECT_EQ(Run({"EDDY.ABORT"}), "$committed keys") << "too late";
  EXPECT_EQ(Run({"EDDY.BEGIN", "2"}), "_");
  EXPECT_EQ(Run({"EDDY.FORGET"}), "$committed keys");
  EXPECT_EQ(Run({"PTTL"}), ":120000");
  record_ = {};
  EXPECT_EQ(Run({"EDDY.BEGIN", "0"}), "+OK");
  EXPECT_EQ(Run({"EDDY.ABORT"}), "_");
  EXPECT_EQ(Run({"EDDY.COMMIT", "keys"}), "_");
  EXPECT_EQ(Run({"EDDY.BEGIN", "0"}), "_") << "a late request does not make it anew";
}

TEST_F(Conditional, ATransactionChecksWhatItWasShown) {
  EXPECT_EQ(Run({"EDDY.CHECK", "!*"}), "+OK");
  Run({"SET", "a"});
  EXPECT_EQ(Run({"EDDY.CHECK", "!*"}), "$" + Version());
  EXPECT_EQ(Run({"EDDY.CHECK", "=" + Version(), "$a"}), "+OK");
  EXPECT_EQ(Run({"EDDY.CHECK", "$b"}), "$" + Version());
  EXPECT_EQ(Run({"EDDY.SHOW"}), "*");
  Run({"DEL"});
  Run({"SADD", "a"});
  EXPECT_EQ(Run({"EDDY.SHOW"}).substr(0, 10), "!WRONGTYPE");
}

TEST_F(Conditional, EveryChangeOfACollectionIsAnotherVersion) {
  Run({"HSET", "a", "1", "b", "2"});
  const std::string both = Version();
  Run({"HDEL", "b"});
  const std::string one = Version();
  EXPECT_NE(one, both) << "though a removal adds nothing";
  EXPECT_EQ(Run({"EDDY.PUTIF", "v", "", "=" + both}), "$" + one);
}

TEST_F(Conditional, TheVersionIsThatOfWhatReadersAreShown) {
  Run({"SET", "a"});
  const std::string alone = Version();
  WriteElsewhere("later", 7);
  const std::string later = Version();
  EXPECT_NE(later, alone);
  WriteElsewhere("before that", 3);
  EXPECT_EQ(Version(), later) << "the last writer is the same";
  last_writer_wins_ = false;
  EXPECT_NE(Version(), later) << "and there is one value more";
  const std::string settled = Run({"EDDY.PUTIF", "settled", "", "=" + Version()});
  EXPECT_EQ(settled, "+" + Version());
  EXPECT_EQ(record_.siblings().size(), 1u);
}

}  // namespace
}  // namespace eddy::types

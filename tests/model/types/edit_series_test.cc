// A series comes to what its commands do one by one.
#include "model/types/edit_series.h"

#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::types {
namespace {

constexpr WallTime kSeriesTime{std::chrono::milliseconds(1'000'000)};

// Hashes and sets show their elements in any order.
std::string InOrder(std::string_view reply) {
  const auto first = ReplyReader(reply).Next();
  if (!first || (first->kind != ReplyKind::kMap && first->kind != ReplyKind::kSet)) {
    return std::string(reply);
  }
  ReplyReader reader(reply);
  reader.Next();
  std::vector<std::string> elements;
  while (const auto element = reader.Next()) {
    elements.emplace_back(element->text);
    if (first->kind == ReplyKind::kMap) elements.back().append(" ").append(reader.Next()->text);
  }
  std::ranges::sort(elements);
  std::string all;
  for (const std::string& element : elements) all += element + "\n";
  return all;
}

class EditSeriesTest : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  Words Draw() {
    const std::string name(1, static_cast<char>('a' + random_.Below(4)));
    const std::string number = std::to_string(random_.Below(9));
    switch (random_.Below(32)) {
      case 0:
        return {"HSET", name, number};
      case 1:
        return {"HINCRBY", name, number};
      case 2:
        return {"HINCRBYFLOAT", name, "0.5"};
      case 3:
        return {"HDEL", name};
      case 4:
        return {"HGETALL"};
      case 5:
        return {"SADD", name, "x"};
      case 6:
        return {"SREM", name, "x"};
      case 7:
        return {"SMEMBERS"};
      case 8:
        return {"ZADD", number, name};
      case 9:
        return {"ZINCRBY", number, name};
      case 10:
        return {"ZADD", "GT", "CH", number, name};
      case 11:
        return {"ZREM", name};
      case 12:
        return {"ZRANGE", "0", "-1", "WITHSCORES"};
      case 13:
        return {"RPUSH", name, number};
      case 14:
        return {"LPUSH", name};
      case 15:
        return {"LPOP"};
      case 16:
        return {"RPOP", "2"};
      case 17:
        return {"LRANGE", "0", "-1"};
      case 18:
        return {"DEL"};
      case 19:
        return {"PEXPIRE", "5000"};
      case 20:
        return {"TYPE"};
      case 21:
        return {"SET", number};
      case 22:
        return {"INCRBY", number};
      case 23:
        return {"HGET", name};
      case 24:
        return {"ZSCORE", name};
      case 25:
        return {"EXISTS"};
      case 26:
        return {"SETBIT", number + "00", "1"};
      case 27:
        return {"APPEND", number};
      case 28:
        return {"SETRANGE", number, name};
      case 29:
        return {"BITFIELD", "GET", "u8", "0", "SET", "u2", number, number, "GET", "u8", "0"};
      case 30:
        return {"GET"};
      default:
        return {"PTTL"};
    }
  }

  EditTerms TermsFrom(uint64_t counter) {
    return {.author = {ActorId{.high = 0, .low = 1}, {1}},
            .first_counter = counter,
            .timestamp = {uint64_t{1'000'000} << 16},
            .now = kSeriesTime};
  }

  Random random_{1};
};

TEST_F(EditSeriesTest, ChangesABitmapWithoutCopyingIt) {
  using Views = std::vector<std::string_view>;
  lattice::Record record;
  EditSeries series(&record, TermsFrom(1));
  series.Run(Views{"SETBIT", "10000", "1"}, 0);
  const void* const bytes = record.siblings().at(0).value.data();
  for (const Views& words : {Views{"SETBIT", "7", "1"}, Views{"SETRANGE", "1", "x"},
                             Views{"BITFIELD", "SET", "u8", "16", "121"}}) {
    series.Run(words, 0);
    EXPECT_EQ(record.siblings().at(0).value.data(), bytes) << words[0];
  }
  EXPECT_TRUE(record.siblings().at(0).value.starts_with("\1xy"));
}

TEST_F(EditSeriesTest, KeepsTheEndsOfAListThatGrowsAndShrinksInOneView) {
  using Views = std::vector<std::string_view>;
  lattice::Record record;
  EditSeries series(&record, TermsFrom(1));
  std::deque<std::string> expected;
  for (int step = 0; step < 4000; ++step) {
    const std::string value = std::to_string(step);
    const bool left = random_.Chance(1, 2);
    if (expected.empty() || random_.Chance(step < 2000 ? 3 : 1, 4)) {
      series.Run(Views{left ? "LPUSH" : "RPUSH", value}, 0);
      expected.insert(left ? expected.begin() : expected.end(), value);
    } else if (random_.Chance(1, 10)) {
      const size_t index = random_.Below(expected.size());
      series.Run(Views{"LSET", std::to_string(index), value}, 0);
      expected[index] = value;
    } else {
      const std::string reply = series.Run(Views{left ? "LPOP" : "RPOP"}, 0);
      ASSERT_EQ(ReplyReader(reply).Next()->text, left ? expected.front() : expected.back()) << step;
      expected.erase(left ? expected.begin() : expected.end() - 1);
    }
  }
}

TEST_F(EditSeriesTest, CountsAHyperLogLogAgainAfterEachChange) {
  using Views = std::vector<std::string_view>;
  lattice::Record record;
  EditSeries series(&record, TermsFrom(1));
  for (int64_t added = 0; added < 5; ++added) {
    for (int time = 0; time < 2; ++time) {
      const std::string reply = series.Run(Views{"PFCOUNT"}, 0);
      EXPECT_EQ(ReplyReader(reply).Next()->number, added);
    }
    series.Run(Views{"PFADD", std::to_string(added)}, 0);
  }
}

TEST_F(EditSeriesTest, CountsAndFindsBitsOnBothSidesOfEachWord) {
  using Views = std::vector<std::string_view>;
  for (int64_t bit = 0; bit < 200; ++bit) {
    for (const bool is_set : {true, false}) {
      lattice::Record record;
      EditSeries series(&record, TermsFrom(1));
      const auto number_of = [&](const Views& words) {
        const std::string reply = series.Run(words, 0);
        return ReplyReader(reply).Next()->number;
      };
      const std::string_view wanted = is_set ? "1" : "0";
      series.Run(Views{"SET", std::string(25, is_set ? '\0' : '\xff')}, 0);
      series.Run(Views{"SETBIT", std::to_string(bit), wanted}, 0);
      const bool is_within = bit >= 3 && bit <= 134;
      const int64_t others = is_within ? 1 : 0;
      EXPECT_EQ(number_of({"BITPOS", wanted}), bit);
      EXPECT_EQ(number_of({"BITPOS", wanted, "3", "134", "BIT"}), is_within ? bit : -1);
      EXPECT_EQ(number_of({"BITCOUNT", "3", "134", "BIT"}), is_set ? others : 132 - others);
    }
  }
}

TEST_F(EditSeriesTest, AnswersAndLeavesWhatTheCommandsDoAlone) {
  constexpr int kCommands = 40;
  for (int round = 0; round < 3'000; ++round) {
    lattice::Record together;
    lattice::Record one_by_one;
    uint64_t counter = 1;
    EditSeries series(&together, TermsFrom(counter));
    std::string asked;
    for (int i = 0; i < kCommands; ++i) {
      const Words drawn = Draw();
      const std::vector<std::string_view> words(drawn.begin(), drawn.end());
      for (const std::string& word : drawn) asked += word + " ";
      asked += "; ";
      std::string expected;
      if (MannerOf(words) == Manner::kLooks) {
        expected = Look(words, one_by_one, kSeriesTime, 7);
      } else {
        EditTerms terms = TermsFrom(counter);
        terms.dots = DotsFor(words);
        terms.random = 7;
        counter += terms.dots;
        expected = Edit(words, terms, &one_by_one);
      }
      ASSERT_EQ(InOrder(series.Run(words, 7)), InOrder(expected)) << asked;
    }
    series.Finish();
    // A dump lists members in the order of their last addition, which means nothing.
    const Type type = Elements(together, kSeriesTime).type();
    std::vector<std::string_view> contents = {type == Type::kSet ? "SMEMBERS" : "EDDY.DUMP"};
    if (type == Type::kSortedSet) contents = {"ZRANGE", "0", "-1", "WITHSCORES"};
    for (const std::vector<std::string_view>& words : {contents, {"PTTL"}, {"TYPE"}}) {
      ASSERT_EQ(InOrder(Look(words, together, kSeriesTime, 0)),
                InOrder(Look(words, one_by_one, kSeriesTime, 0)))
          << asked;
    }
  }
}

}  // namespace
}  // namespace eddy::types

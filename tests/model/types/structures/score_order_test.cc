// The packed score order, against a map of each chunk's members.
#include "model/types/structures/score_order.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"

namespace eddy::types {
namespace {

using ScoresByName = std::map<std::string, double>;

std::vector<Ranked> InScoreOrder(const ScoresByName& scores) {
  std::vector<Ranked> members;
  for (const auto& [name, score] : scores) members.push_back({score, name});
  std::ranges::sort(members);
  return members;
}

// Makes each random change in the order and in the model.
class ModelledOrder {
 public:
  explicit ModelledOrder(uint64_t seed)
      : random_(seed), distinct_scores_(uint64_t{1} << (seed % 4 * 6)) {
    for (uint64_t number = 0; number < kChunks; ++number) {
      const std::string chunk = std::to_string(number);
      AddMembers(&now_.chunks[chunk]);
      const std::vector<Ranked> members = InScoreOrder(now_.chunks[chunk]);
      order_.Defer(chunk, members.size(), {members.front().score, members.back().score});
      now_.deferred.insert(chunk);
    }
    kept_ = now_;
  }

  void Step(bool grows) {
    const std::string chunk = std::to_string(random_.Below(kChunks));
    if (random_.Chance(1, 5)) {
      order_.Keep();
      kept_ = now_;
    } else if (random_.Chance(1, 15)) {
      order_.TakeBack();
      now_ = kept_;
    } else if (random_.Chance(1, 300)) {
      order_.RemoveAll();
      now_ = {};
    } else if (now_.deferred.contains(chunk) && random_.Chance(1, 2)) {
      order_.Fill(chunk, InScoreOrder(now_.chunks[chunk]));
      now_.deferred.erase(chunk);
      kept_.deferred.erase(chunk);
    } else {
      Change(chunk, grows);
    }
  }

  bool Agrees() const {
    std::vector<Ranked> all;
    for (const auto& [chunk, scores] : now_.chunks) {
      const bool is_deferred = now_.deferred.contains(chunk);
      if (order_.IsDeferred(chunk) != is_deferred) return false;
      if (order_.Holds(chunk) != (!is_deferred && !scores.empty())) return false;
      for (const auto& [name, score] : scores) all.push_back({score, name});
    }
    std::ranges::sort(all);
    const AtEnds known = order_.Known();
    bool agrees =
        order_.size() == all.size() && (!now_.deferred.empty() || known.low == all.size());
    for (size_t i = 0; agrees && i < known.low; ++i) agrees = order_.FromLow(i) == all[i];
    std::ranges::reverse(all);
    for (size_t i = 0; agrees && i < known.high; ++i) agrees = order_.FromHigh(i) == all[i];
    return agrees;
  }

 private:
  static constexpr uint64_t kChunks = 12;

  struct Model {
    std::map<std::string, ScoresByName> chunks;
    std::set<std::string> deferred;
  };

  // Chunks share names. Some names are empty, and some longer than a page.
  void AddMembers(ScoresByName* scores) {
    for (uint64_t left = random_.Between(1, 150); left > 0; --left) {
      const std::string name = random_.Chance(1, 30)
                                   ? std::string((size_t{1} << random_.Below(12)) - 1, 'x')
                                   : std::to_string(random_.Below(1000));
      (*scores)[name] = static_cast<double>(random_.Below(distinct_scores_)) - 5;
    }
  }

  void Change(const std::string& chunk, bool grows) {
    ScoresByName& scores = now_.chunks[chunk];
    const ScoresByName before = scores;
    std::erase_if(scores, [&](const auto&) { return random_.Chance(1, grows ? 20 : 2); });
    if (grows) AddMembers(&scores);
    if (now_.deferred.erase(chunk) > 0 || random_.Chance(1, 2)) {
      order_.Set(chunk, InScoreOrder(scores));
    } else {
      order_.Replace(chunk, InScoreOrder(before), InScoreOrder(scores));
    }
  }

  Random random_;
  uint64_t distinct_scores_;
  ScoreOrder order_;
  Model now_;
  Model kept_;
};

TEST(ScoreOrder, AgreesWithAModelWhileItGrowsAndShrinks) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    ModelledOrder order(seed);
    for (int step = 0; step < 400; ++step) {
      order.Step(/*grows=*/step < 150 || step > 370);
      ASSERT_TRUE(step % 7 != 0 || order.Agrees()) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(ScoreOrder, RemovesAMemberWhoseScoreWasRoundedDifferently) {
  ScoreOrder order;
  order.Set("chunk", {Ranked{1, "a"}, Ranked{2, "b"}});
  order.Keep();
  order.Replace("chunk", {Ranked{std::nextafter(1.0, 2.0), "a"}}, {});
  EXPECT_EQ(order.FromLow(0), (Ranked{2, "b"}));
  order.TakeBack();
  EXPECT_EQ(order.FromLow(0), (Ranked{1, "a"}));
}

TEST(ScoreOrder, TakesNoMoreThanItsLimitAssumesAndFreesWhatIsRemoved) {
  constexpr size_t kMembers = 50'000;
  constexpr size_t kChunks = 500;
  const auto name_of = [](size_t number) { return "player:" + std::to_string(100'000 + number); };
  for (const bool ascends : {false, true}) {
    Random random(1);
    ScoreOrder order;
    for (size_t i = 0; i < kMembers; ++i) {
      const auto score = static_cast<double>(ascends ? i : random.Below(kMembers));
      order.Replace(std::to_string(i % kChunks), {}, {Ranked{score, name_of(i)}});
      order.Keep();
    }
    const size_t full_bytes = order.bytes();
    EXPECT_LE(full_bytes, kMembers * (ScoreOrder::kBytesPerMember + name_of(0).size()));
    for (size_t i = 0; i < kChunks; ++i) order.Set(std::to_string(i), {Ranked{0, name_of(i)}});
    EXPECT_LT(order.bytes(), full_bytes / 10);
  }
}

}  // namespace
}  // namespace eddy::types

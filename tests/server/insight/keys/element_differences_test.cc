#include "server/insight/keys/element_differences.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

lattice::Sibling At(uint64_t actor, uint64_t counter, std::string field) {
  return {.dot = {{0, actor}, counter}, .timestamp = {}, .value = {}, .field = std::move(field)};
}

const std::map<std::string, std::string> kNames = {{"a", "apples"}, {"p", "pears"}, {"f", "figs"}};

TEST(ElementDifferences, SayWhoLacksWhatAndWhoStillHasWhatWasRemoved) {
  lattice::Record common;
  common.Put({}, At(1, 1, "a"), {});
  common.Put({}, At(1, 2, "f"), {});
  lattice::Record left = common;
  lattice::Record right = common;
  EXPECT_THAT(DifferencesOf({{"n1", left}, {"n2", right}}, kNames), IsEmpty());
  // On the left, pears come and figs go; on the right the apples change.
  left.Put({}, At(1, 3, "p"), {});
  left.Edit({.actor = {0, 1}, .history = {}}, std::vector<size_t>{1}, {});
  right.Edit({.actor = {0, 2}, .history = {}}, std::vector<size_t>{0}, {At(2, 1, "a")});
  EXPECT_THAT(DifferencesOf({{"n1", left}, {"n2", right}}, kNames),
              ElementsAre("n1 lacks the latest change of apples.", "n2 lacks pears.",
                          "n2 still has figs, which was removed elsewhere."));
}

TEST(ElementDifferences, NamesTheFirstAndCountsTheRest) {
  lattice::Record all;
  std::map<std::string, std::string> names;
  for (uint64_t i = 1; i <= 9; ++i) {
    const std::string field = std::to_string(i);
    all.Put({}, At(1, i, field), {});
    names[field] = "e" + field;
  }
  lattice::Record one;
  one.Put({}, At(1, 1, "1"), {});
  EXPECT_THAT(DifferencesOf({{"n1", all}, {"n2", one}}, names),
              ElementsAre("n2 lacks e2, e3, e4, e5, e6 and 3 more elements."));
  EXPECT_THAT(DifferencesOf({{"n1", all}, {"n2", one}}, {}), ElementsAre("n2 lacks 8 elements."));
}

}  // namespace
}  // namespace eddy::insight

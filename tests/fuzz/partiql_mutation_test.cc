// Runs the PartiQL target, without libFuzzer, on seeded mutations of its seeds.
#include <ranges>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/fuzz/target.h"

namespace eddy::fuzz {
namespace {

Inputs WordsOfSeed(const std::string& seed) {
  Inputs words;
  for (const auto word : std::views::split(seed, ' ')) words.emplace_back(word.begin(), word.end());
  return words;
}

// Mostly of whole words, because those get past the grammar more often than bytes do.
void MutateWords(Inputs* words, const Inputs& other, Random* random) {
  const size_t at = random->Below(words->size());
  const auto place = words->begin() + static_cast<std::ptrdiff_t>(at);
  const size_t from = random->Below(other.size());
  const uint64_t choice = random->Below(5);
  if (choice == 0 && words->size() > 1) {
    words->erase(place);
  } else if (choice == 1 && !place->empty()) {
    (*place)[random->Below(place->size())] = static_cast<char>(random->Below(128));
  } else if (choice == 2) {
    *place = other[from];
  } else {
    const auto run = other | std::views::drop(from) | std::views::take(random->Between(1, 8));
    words->insert(place, run.begin(), run.end());
  }
}

TEST(PartiqlFuzz, MutatedStatementsKeepTheTargetsProperties) {
  constexpr size_t kInputs = 20'000;
  const Target target = PartiqlTarget();
  std::vector<Inputs> accepted;
  for (const std::string& seed : target.seeds()) accepted.push_back(WordsOfSeed(seed));
  Random random(1 + static_cast<uint64_t>(GTEST_FLAG_GET(random_seed)));
  for (size_t i = 0; i < kInputs; ++i) {
    Inputs words = accepted[random.Below(accepted.size())];
    do {
      MutateWords(&words, accepted[random.Below(accepted.size())], &random);
    } while (random.Chance(1, 4));
    std::string input;
    for (const std::string& word : words) input.append(input.empty() ? "" : " ").append(word);
    if (target.run(input)) accepted.push_back(std::move(words));
  }
  EXPECT_GT(accepted.size(), kInputs / 50) << "too few mutations get past the grammar";
}

}  // namespace
}  // namespace eddy::fuzz

#include "tools/backup/export/load_commands.h"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/command.h"

namespace eddy::tools {
namespace {

using types::Collection;
using types::Type;

constexpr WallTime kLoadTime{std::chrono::seconds(1'700'000'000)};

Collection LargeCollection(Type type, int elements) {
  Collection collection{.type = type};
  for (int i = 0; i < elements; ++i) {
    Collection::Element& element = collection.elements.emplace_back();
    if (type != Type::kList) element.name = fmt::format("element {}", i);
    if (type == Type::kHash || type == Type::kList) element.value = fmt::format("value {}", i % 7);
    if (type == Type::kSortedSet) element.score = i == 0 ? INFINITY : i % 11 / 3.0;
    if (type == Type::kHash && i % 3 == 0) {
      element.expires_at = kLoadTime + std::chrono::hours(1 + i % 2);
    }
  }
  return collection;
}

// What is there after all commands.
lattice::Record Loaded(const std::vector<std::string>& commands) {
  lattice::Record record;
  uint64_t counter = 1;
  for (const std::string& command : commands) {
    const auto words = UnpackWords(command);
    const types::EditTerms terms{.author = {.actor = {.high = 0, .low = 1}, .history = {}},
                                 .first_counter = counter,
                                 .dots = types::DotsFor(*words),
                                 .timestamp = {counter},
                                 .now = kLoadTime};
    types::Edit(*words, terms, &record);
    counter += terms.dots;
  }
  return record;
}

TEST(LoadCommands, MakeTheCollectionInSeveralSteps) {
  for (const Type type : {Type::kHash, Type::kSet, Type::kSortedSet, Type::kList}) {
    const Collection collection = LargeCollection(type, 12'000);
    ASSERT_TRUE(IsMadeByCommands(collection));
    const auto commands = LoadCommands(collection, kLoadTime + std::chrono::days(1));
    EXPECT_GE(commands.size(), 3U);
    const lattice::Record record = Loaded(commands);
    const types::Elements key(record, kLoadTime);
    EXPECT_EQ(key.expires_at(), kLoadTime + std::chrono::days(1));
    const auto sorted = [&](Collection whole) {
      if (type != Type::kList) std::ranges::sort(whole.elements, {}, &Collection::Element::name);
      return whole;
    };
    EXPECT_TRUE(sorted(types::CollectionOf(key)) == sorted(collection)) << types::NameOf(type);
  }
}

TEST(LoadCommands, LeaveSmallOnesAndStreamsAlone) {
  EXPECT_FALSE(IsMadeByCommands(LargeCollection(Type::kSet, 1000)));
  EXPECT_FALSE(IsMadeByCommands(LargeCollection(Type::kStream, 12'000)));
  EXPECT_FALSE(IsMadeByCommands({}));
}

TEST(LoadCommands, ComeToEachChunkAboutOnce) {
  const auto commands = LoadCommands(LargeCollection(Type::kSet, 50'000), lattice::Sibling::kNever);
  size_t chunks = 0;
  for (const std::string& command : commands) {
    std::set<std::string> named;
    const auto words = UnpackWords(command);
    for (const auto word : *words) named.insert(types::ChunkOf(word, types::kChunkLevelsMax));
    chunks += named.size();
  }
  EXPECT_LT(chunks, 8192 + 2 * commands.size());
}

TEST(LoadCommands, TakeALargeElementAtATime) {
  Collection collection = LargeCollection(Type::kList, 2000);
  for (size_t i = 0; i < 3; ++i) collection.elements[i].value.assign(8'000'000, 'x');
  for (const std::string& command : LoadCommands(collection, lattice::Sibling::kNever)) {
    EXPECT_LT(command.size(), 10'000'000U);
  }
}

}  // namespace
}  // namespace eddy::tools

// Streams made of elements that no command on streams writes: an import takes what a file says.
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/command.h"
#include "model/types/reply.h"

namespace eddy::types {
namespace {

constexpr WallTime kStreamTime{std::chrono::milliseconds(1'000'000)};

TEST(Stream, PassesOverElementsThatSayNothing) {
  for (const std::string_view name : {"", "?", "e", "g", "c", "p", "i"}) {
    const std::vector<std::string_view> load = {"EDDY.LOAD", "stream", "-1", name, ""};
    lattice::Record record;
    Edit(load,
         {.author = {ActorId{.high = 0, .low = 1}, {1}},
          .first_counter = 1,
          .dots = DotsFor(load),
          .timestamp = {uint64_t{1'000'000} << 16},
          .now = kStreamTime},
         &record);
    for (const std::string_view command : {"XLEN", "XINFO|STREAM", "XINFO|GROUPS"}) {
      const std::string reply =
          Look(std::vector<std::string_view>{command, "k"}, record, kStreamTime, 0);
      const auto first = ReplyReader(reply).Next();
      ASSERT_TRUE(first.has_value()) << command << " of '" << name << "'";
      EXPECT_NE(first->kind, ReplyKind::kError) << command << " of '" << name << "'";
    }
  }
}

// The integers of the reply to a command on a stream with these elements.
std::vector<int64_t> IntegersOnStream(const std::vector<std::string>& elements,
                                      const std::vector<std::string_view>& command) {
  std::vector<std::string_view> load = {"EDDY.LOAD", "stream", "-1"};
  load.insert(load.end(), elements.begin(), elements.end());
  lattice::Record record;
  Edit(load,
       {.author = {ActorId{.high = 0, .low = 1}, {1}},
        .first_counter = 1,
        .dots = DotsFor(load),
        .timestamp = {1},
        .now = kStreamTime},
       &record);
  const std::string reply = Look(command, record, kStreamTime, 0);
  std::vector<int64_t> integers;
  ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    if (value->kind == ReplyKind::kInteger) integers.push_back(value->number);
  }
  return integers;
}

TEST(Stream, ATimeThatIsOutOfRangeCountsAsTheFuture) {
  const std::string huge(8, '\x80');
  const std::vector<std::string> elements = {
      "g\1g", "", "c\1gc", huge + huge, "p\1g" + std::string(16, '\1'), "\1c" + huge + huge};
  // pending, idle, inactive
  EXPECT_EQ(IntegersOnStream(elements, {"XINFO|CONSUMERS", "k", "g"}),
            (std::vector<int64_t>{1, 0, 0}));
  EXPECT_TRUE(
      IntegersOnStream(elements, {"XPENDING", "k", "g", "IDLE", "1", "-", "+", "9"}).empty());
}

}  // namespace
}  // namespace eddy::types

// Settings that the members decide together: one order makes one version, two that have not seen
// each other do not both count, and what was decided is what the bytes say.
#include "node/cluster/settings.h"

#include <string>

#include <gmock/gmock.h>

#include "base/random.h"
#include "node/cluster/settings_book.h"
#include "ring/planner.h"

namespace eddy::cluster {
namespace {

using ::testing::HasSubstr;

SettingsOrder OrderOf(const std::string& id, std::vector<SettingsChange> changes) {
  return {
      .id = id, .by = "ann", .at = WallTime(std::chrono::hours(1)), .changes = std::move(changes)};
}

TEST(Settings, EachOrderMakesAVersionThatSaysWhoAndWhen) {
  const auto first = Settings().With(OrderOf("1", {{"a", "x"}, {"b", "y"}}));
  ASSERT_TRUE(first.has_value());
  const auto second = first->With(OrderOf("2", {{"a", std::nullopt, 1}, {"b", "z", 1}}));
  ASSERT_TRUE(second.has_value());
  EXPECT_EQ(second->version(), 2u);
  EXPECT_EQ(second->Find("a"), nullptr);
  EXPECT_EQ(*second->Find("b"), (Settings::Value{"z", 2}));
  EXPECT_EQ(second->made().back().order.by, "ann");
  EXPECT_TRUE(second->HasMade("1") && !second->HasMade("3"));
}

TEST(Settings, OfTwoWhoHaveNotSeenEachOtherOneIsTold) {
  const auto first = Settings().With(OrderOf("1", {{"a", "x"}}));
  for (const SettingsChange& late : {SettingsChange{"a", "y", 0}, {"a", std::nullopt, 0}}) {
    const auto refused = first->With(OrderOf("2", {{"b", "good"}, late}));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Code::kConflict);
    EXPECT_THAT(refused.error().text, HasSubstr("'a'"));
  }
}

TEST(Settings, AreWhatTheirBytesSay) {
  Random random(7);
  Settings settings;
  for (int i = 0; i < 300; ++i) {
    SettingsChange change{.name = "s" + std::to_string(random.Below(20))};
    if (const auto* now = settings.Find(change.name)) change.seen = now->version;
    if (!random.Chance(1, 4)) change.value = std::string(random.Below(3000), 'v');
    settings = *settings.With(OrderOf(std::to_string(i), {change}));
    const std::string bytes = settings.Encode();
    ASSERT_EQ(*Settings::Decode(bytes), settings);
    ASSERT_LE(settings.made().size(), Settings::kMadeMax);
    // Nothing else has this meaning, and whatever is cut off has none.
    ASSERT_FALSE(Settings::Decode(bytes + '\0').has_value());
    ASSERT_FALSE(Settings::Decode(bytes.substr(0, random.Below(bytes.size()))).has_value());
  }
  ring::PlanRequest request{.members = {{.id = NodeId{1, 1}, .name = "n1"}}, .partition_bits = 0};
  const std::string layout = ring::PlanLayout(request)->layout.Encode();
  EXPECT_TRUE(Settings::AreMeantBy(settings.Encode()));
  EXPECT_FALSE(Settings::AreMeantBy(layout) || Settings::AreMeantBy(""));
}

TEST(Settings, HaveALimitThatIsNamed) {
  const auto refused =
      Settings().With(OrderOf("1", {{"a", std::string(Settings::kBytesMax, 'x')}}));
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Code::kTooLarge);
  EXPECT_THAT(refused.error().text, HasSubstr("4194304"));
}

TEST(Settings, AreWrittenAsOlderVersionsReadThemWhereThoseCould) {
  const std::string most(Settings::kFirstBytesMax - 100, 'x');
  Settings settings = *Settings().With(OrderOf("1", {{"a", most}}));
  // The order that is remembered has the value, too.
  EXPECT_EQ(settings.format(), Settings::kFormat);
  EXPECT_EQ(*Settings::Decode(settings.Encode()), settings);
  settings = *settings.With(OrderOf("2", {{"b", "y"}}));
  EXPECT_EQ(settings.format(), Settings::kFormatFirst);
  EXPECT_EQ(*Settings::Decode(settings.Encode()), settings);
  std::string otherwise = settings.Encode();
  otherwise[1] = Settings::kFormat;
  EXPECT_FALSE(Settings::Decode(otherwise).has_value());
  otherwise[1] = Settings::kFormat + 1;
  EXPECT_THAT(Settings::Decode(otherwise).error().text, HasSubstr("upgrade this node"));
}

TEST(SettingsBook, AnOrderWaitsForAMajorityAndNotForEver) {
  SettingsBook book;
  const MonotonicTime begun(std::chrono::seconds(1));
  ASSERT_TRUE(book.Order(begun, OrderOf("1", {{"a", "x"}})).has_value());
  ASSERT_TRUE(book.Order(begun, OrderOf("2", {{"a", "y"}})).has_value());
  book.Review(begun);
  EXPECT_TRUE(book.Waits("1") && book.Waits("2"));
  book.Learn(*Settings::Decode(book.Next(1, false)));
  book.Review(begun);
  EXPECT_FALSE(book.Waits("1")) << "it was made";
  EXPECT_FALSE(book.Waits("2")) << "and has overtaken the other";
  ASSERT_TRUE(book.Order(begun, OrderOf("3", {{"b", "z"}})).has_value());
  book.Review(begun + SettingsBook::kOrderMax);
  EXPECT_FALSE(book.has_orders());
  EXPECT_EQ(book.Next(1, false), "");
}

TEST(SettingsBook, WhatMovesDataComesWithTheNextLayoutAndWaitsWhileOthersDoNot) {
  SettingsBook book;
  const std::string before(Settings::kReplicasBeforeName);
  ASSERT_TRUE(book.Order(MonotonicTime(), OrderOf("1", {{before, "3"}})).has_value());
  EXPECT_EQ(book.Next(7, true), "");
  ASSERT_TRUE(book.Order(MonotonicTime(), OrderOf("2", {{"a", "x"}})).has_value());
  EXPECT_TRUE(Settings::Decode(book.Next(7, true))->HasMade("2"));
  const auto moves = Settings::Decode(book.Next(7, false));
  EXPECT_TRUE(moves->HasMade("1"));
  EXPECT_EQ(moves->replicas_since(), 8u);
  EXPECT_EQ(moves->format(), Settings::kFormat) << "who cannot read it must not go by half of it";
  EXPECT_EQ(moves->With(OrderOf("3", {{"a", "y"}}), 9)->replicas_since(), 8u);
}

TEST(SettingsBook, ItsRowBringsBackWhatWasKnownTogether) {
  ring::PlanRequest request{.members = {{.id = NodeId{1, 1}, .name = "n1"}}, .partition_bits = 0};
  const ring::LayoutHistory layouts(ring::PlanLayout(request)->layout);
  SettingsBook book;
  EXPECT_FALSE(book.NextRow(layouts).has_value()) << "nothing was decided";
  book.Learn(*Settings().With(OrderOf("1", {{"a", "x"}})));
  EXPECT_FALSE(book.durable());
  const auto row = book.NextRow(layouts);
  ASSERT_TRUE(row.has_value());
  EXPECT_FALSE(book.NextRow(layouts).has_value()) << "it is on its way";
  book.RowWritten(false);
  ASSERT_TRUE(book.NextRow(layouts).has_value());
  book.RowWritten(true);
  EXPECT_TRUE(book.durable());
  SettingsBook again;
  std::optional<ring::LayoutHistory> known;
  again.Restore(*row, &known);
  EXPECT_EQ(again.now(), book.now());
  EXPECT_EQ(known, layouts);
}

}  // namespace
}  // namespace eddy::cluster

// What a user may do follows from the words of Redis's ACL, the later ones first.
#include "server/auth/acl/user.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "base/random.h"

namespace eddy::access {
namespace {

using ::testing::HasSubstr;

constexpr Command kGet{"get", kRead | kString | kFast};
constexpr Command kSet{"set", kWrite | kString | kSlow};
constexpr Command kClientList{"client|list", kAdmin | kDangerous | kConnection};

User Of(const std::string& rules) {
  auto user = User::Parse(rules);
  EXPECT_TRUE(user.has_value()) << rules << ": " << user.error().text;
  return *user;
}

TEST(User, BeginsWithNothing) {
  const User user = Of("");
  EXPECT_FALSE(user.on() || user.no_password() || user.unlimited());
  EXPECT_FALSE(user.MayRun(kGet) || user.MayUse({"redis", "k", Touch::kReads}));
}

TEST(User, OfCommandsTheLastWordCounts) {
  EXPECT_TRUE(Of("+@read").MayRun(kGet));
  EXPECT_FALSE(Of("+@read -get").MayRun(kGet));
  EXPECT_TRUE(Of("-get +@read").MayRun(kGet));
  EXPECT_FALSE(Of("+@all -@dangerous").MayRun(kClientList));
  EXPECT_TRUE(Of("+@all -@dangerous").MayRun(kSet));
  EXPECT_TRUE(Of("+client").MayRun(kClientList));
  EXPECT_FALSE(Of("+client|id").MayRun(kClientList));
  EXPECT_TRUE(Of("+GET").MayRun(kGet));
  EXPECT_FALSE(Of("+@all nocommands +set").MayRun(kGet));
}

TEST(User, KeysAreOfTheRedisBucketUnlessTheySayOtherwise) {
  const User user = Of("~cart:* %R~price:* ~@shop/* ~@log-*/today");
  EXPECT_TRUE(user.MayUse({"redis", "cart:7", Touch::kBoth}));
  EXPECT_FALSE(user.MayUse({"shop2", "cart:7", Touch::kReads}));
  for (const char* database : {"redis:0", "redis:15"}) {
    EXPECT_TRUE(user.MayUse({database, "cart:7", Touch::kBoth})) << database;
  }
  for (const char* bucket : {"redis:archive", "redis:", "redis:16", "redis:01", "redis:1x"}) {
    EXPECT_FALSE(user.MayUse({bucket, "cart:7", Touch::kReads})) << bucket;
  }
  EXPECT_TRUE(user.MayUse({"redis", "price:7", Touch::kReads}));
  EXPECT_FALSE(user.MayUse({"redis", "price:7", Touch::kBoth}));
  EXPECT_TRUE(user.MayUse({"shop", "anything", Touch::kWrites}));
  EXPECT_TRUE(user.MayUse({"log-a", "today", Touch::kReads}));
  EXPECT_FALSE(user.MayUse({"log-a", "yesterday", Touch::kReads}));
  EXPECT_TRUE(user.MayUse({"shop", "", Touch::kReads, true}));
  EXPECT_FALSE(user.MayUse({"redis", "", Touch::kReads, true}));
  EXPECT_FALSE(user.MayUse({"", "", Touch::kReads, true}));
  EXPECT_TRUE(Of("%R~a %W~a").MayUse({"redis", "a", Touch::kBoth})) << "one pattern twice";
  EXPECT_FALSE(Of("%R~a* %W~ab*").MayUse({"redis", "ab", Touch::kBoth})) << "two patterns";
  EXPECT_TRUE(Of("%W~a").MayUse({"redis", "a", Touch::kMetadata}));
  EXPECT_FALSE(Of("%W~a").MayUse({"redis", "b", Touch::kMetadata}));
  EXPECT_TRUE(Of("%R~*").MayUse({"", "", Touch::kReads, true}));
  EXPECT_FALSE(Of("%R~*").MayUse({"", "", Touch::kWrites, true}));
}

TEST(User, ItsRulesSayTheSame) {
  const std::vector<std::string> words = {"on",
                                          "off",
                                          "nopass",
                                          "resetpass",
                                          "+get",
                                          "-get",
                                          "+@read",
                                          "-@read",
                                          "+@all",
                                          "nocommands",
                                          "~a*",
                                          "%R~b*",
                                          "%W~b*",
                                          "allkeys",
                                          "~@s/*",
                                          "resetkeys",
                                          "+client",
                                          "+client|id",
                                          "reset",
                                          "allchannels",
                                          "%RW~c",
                                          "-@string",
                                          "$x",
                                          "#" + std::string(64, 'a'),
                                          "&a",
                                          "resetchannels",
                                          "(+get ~d)",
                                          "(~a* +set)",
                                          "clearselectors",
                                          "-@json",
                                          "+select|0"};
  Random random(3);
  for (int i = 0; i < 2000; ++i) {
    std::string rules;
    for (uint64_t left = random.Below(9); left > 0; --left) {
      rules += words[random.Below(words.size())] + " ";
    }
    const User user = Of(rules);
    const User again = Of(user.Rules());
    ASSERT_EQ(again.Rules(), user.Rules()) << rules;
    ASSERT_EQ(Of(user.Stored()), user) << rules;
    for (const Command& command : {kGet, kSet, kClientList}) {
      ASSERT_EQ(again.MayRun(command), user.MayRun(command)) << rules << command.name;
    }
    for (const char* key : {"a1", "b1", "c", "d"}) {
      for (const Touch touch : {Touch::kReads, Touch::kWrites, Touch::kBoth}) {
        ASSERT_EQ(again.MayUse({"redis", key, touch}), user.MayUse({"redis", key, touch})) << rules;
      }
    }
    ASSERT_EQ(again.passwords(), user.passwords());
  }
}

TEST(User, OneSelectorMustAllowTheWholeRequest) {
  const User user = Of("+get ~a* (+set ~b*) (+get ~c*)");
  const auto check = [&](const Command& command, const std::vector<KeyUse>& keys) {
    return user.Check({.command = command, .keys = keys});
  };
  EXPECT_FALSE(check(kGet, {{"redis", "a1"}}));
  EXPECT_FALSE(check(kGet, {{"redis", "c1"}}));
  EXPECT_FALSE(check(kSet, {{"redis", "b1", Touch::kWrites}}));
  EXPECT_EQ(check(kGet, {{"redis", "b1"}}), (Refusal{Refusal::Part::kKey, 0}));
  EXPECT_EQ(check(kGet, {{"redis", "a1"}, {"redis", "c1"}}), (Refusal{Refusal::Part::kKey, 1}));
  EXPECT_EQ(check(kClientList, {}), (Refusal{Refusal::Part::kCommand, 0}));
}

TEST(User, ANewUserHasNoChannelsButOneStoredWithoutARuleKeepsAll) {
  const std::vector<std::string_view> channels = {"news"};
  const Request subscribe{.command = {"subscribe", kPubSub}, .channels = channels};
  EXPECT_FALSE(Of("on ~* +@all").Check(subscribe));
  User fresh;
  ASSERT_TRUE(fresh.Apply("+@all"));
  EXPECT_TRUE(fresh.Check(subscribe));
  EXPECT_TRUE(Of(fresh.Stored()).Check(subscribe));
}

// Version 0.1 refuses selectors and unknown categories, and takes any word after a minus sign.
TEST(User, IsStoredInWordsThatVersionZeroPointOneReads) {
  EXPECT_THAT(Of("on sanitize-payload +get +@json (~A +set)").Stored(),
              testing::MatchesRegex("on &\\* -@all \\+get -\\?[0-9a-f]+ -\\?[0-9a-f]+"));
}

TEST(User, ARuleCannotHideAnotherBehindASpace) {
  for (const char* rule : {"~a nopass", "&a on", "+get +set", "$x nopass"}) {
    EXPECT_FALSE(User().Apply(rule)) << rule;
  }
}

TEST(User, WhatMakesNoSenseIsNamed) {
  const std::vector<std::pair<std::string, std::string>> wrong = {
      {"onn", "'onn' is not a rule"},
      {"+@reed", "no category @reed"},
      {"#abc", "64 lower-case"},
      {"~@shop", "names a bucket"},
      {"(+get ~a", "closing parenthesis"},
      {"(+get >secret)", "a selector takes only"},
      {"secret", "may be a password"},
      {"<secret", "hashed"},
      {"#secret", "64 lower-case"},
      {"%X~a", "%R~PATTERN"},
      {">secret", "hashed"},
      {"!" + std::string(64, 'b'), "no such password"},
      {"+", "which command"},
  };
  for (const auto& [word, expected] : wrong) {
    const auto user = User::Parse("on " + word);
    ASSERT_FALSE(user.has_value()) << word;
    EXPECT_THAT(user.error().text, HasSubstr(expected));
    EXPECT_EQ(user.error().text.find("secret"), std::string::npos);
  }
}

}  // namespace
}  // namespace eddy::access

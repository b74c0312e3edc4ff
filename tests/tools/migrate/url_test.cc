#include "tools/migrate/url.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "base/text/encodings.h"
#include "tools/migrate/redis_source.h"

namespace eddy::tools {
namespace {

using Logins = std::vector<RedisLogin>;

TEST(Url, HasItsParts) {
  const auto url = ParseUrl("redis://ann:a%40b@[::1]:7000/3", 6379);
  ASSERT_TRUE(url.has_value()) << url.error().text;
  EXPECT_EQ(url->user, "ann");
  EXPECT_EQ(url->password, "a@b");
  EXPECT_EQ(url->address, (client::Address{"::1", 7000}));
  EXPECT_EQ(url->path, "3");
  EXPECT_EQ(ParseUrl("riak://old", 8098)->address, (client::Address{"old", 8098}));
  EXPECT_FALSE(ParseUrl("riak://old/a%zz", 8098));
  EXPECT_EQ(SchemeOf("dump.rdb"), "");
}

TEST(Url, OfRedisMayLackAlmostAll) {
  const auto plain = ParseRedisUrl("redis://old");
  ASSERT_TRUE(plain.has_value());
  EXPECT_FALSE(plain->database);
  EXPECT_FALSE(plain->with_tls);
  const auto secret = ParseRedisUrl("rediss://sesame@old/0");
  EXPECT_EQ(secret->logins, (Logins{{"", "sesame"}}));
  EXPECT_EQ(secret->database, 0U);
  EXPECT_TRUE(secret->with_tls);
  EXPECT_FALSE(ParseRedisUrl("redis://old/first"));
}

TEST(Url, APasswordMayHoldSlashesAndAtSigns) {
  const auto url = ParseRedisUrl("redis://:Kq7/x@4+T=@old:7000/2");
  ASSERT_TRUE(url.has_value()) << url.error().text;
  EXPECT_EQ(url->logins, (Logins{{"", "Kq7/x@4+T="}}));
  EXPECT_EQ(url->address, (client::Address{"old", 7000}));
  EXPECT_EQ(url->database, 2U);
  EXPECT_EQ(ParseUrl("riak://old/a@b", 8098)->path, "a@b");
}

TEST(Url, AnAmbiguousLoginIsReadInEachWay) {
  EXPECT_EQ(ParseRedisUrl("redis://old")->logins, Logins());
  EXPECT_EQ(ParseRedisUrl("redis://old", "env")->logins, (Logins{{"", "env"}}));
  EXPECT_EQ(ParseRedisUrl("redis://ann:pw@old", "env")->logins, (Logins{{"ann", "pw"}}));
  EXPECT_EQ(ParseRedisUrl("redis://ann@old", "env")->logins, (Logins{{"", "ann"}, {"ann", "env"}}));
  EXPECT_EQ(ParseRedisUrl("redis://ann:@old")->logins, (Logins{{"", "ann"}, {"ann", ""}}));
  EXPECT_EQ(ParseRedisUrl("redis://:a%2Fb@old")->logins, (Logins{{"", "a/b"}, {"", "a%2Fb"}}));
  EXPECT_EQ(ParseRedisUrl("valkey://:100%?#/@old")->logins, (Logins{{"", "100%?#/"}}));
}

TEST(Url, NoErrorShowsAPassword) {
  for (const char* url :
       {"redis://:sesame", "redis://ann:sesame", "redis://ann:12/sesame", "redis://:sesame@old/%",
        "redis://old?password=sesame", "redis://old/0?password=sesame", "redis://:sesame@"}) {
    EXPECT_FALSE(ParseRedisUrl(url).error().text.contains("sesame")) << url;
  }
  EXPECT_EQ(WithoutPassword("redis://ann:a/b@c@old/0"), "redis://***@old/0");
  EXPECT_EQ(WithoutPassword("redis:/:sesame@old"), "redis:***@old");
  EXPECT_EQ(WithoutPassword(">sesame"), ">***");
  EXPECT_EQ(WithoutPassword("ann@example.org:7"), "ann@example.org:7");
}

RC_GTEST_PROP(Url, GivesBackWhatWasEscaped, (const std::string& bytes)) {
  RC_ASSERT(Unescaped(EncodePercent(bytes)) == bytes);
}

}  // namespace
}  // namespace eddy::tools

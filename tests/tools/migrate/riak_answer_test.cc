#include "tools/migrate/riak_answer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

Result<std::vector<Entry::Value>> RiakValuesOf(HttpAnswer answer) {
  RiakOmissions omitted;
  return ValuesOf(std::move(answer), &omitted);
}

using ::testing::ElementsAre;
using ::testing::IsEmpty;

const std::string kSiblings =
    "\r\n--x\r\nLast-Modified: Wed, 10 Mar 2010 18:01:06 GMT\r\n\r\nlater"
    "\r\n--x\r\nX-Riak-Deleted: true\r\n\r\n"
    "\r\n--x\r\nLast-Modified: Wed, 10 Mar 2010 18:00:58 GMT\r\n\r\n--earlier\r\n"
    "\r\n--x--\r\n";

HttpAnswer Several(std::string body) {
  return {.status = 300,
          .headers = {{"content-type", "multipart/mixed; boundary=x"}},
          .body = std::move(body)};
}

TEST(RiakAnswer, HasSiblingsInTheOrderOfTheirWrites) {
  const auto values = RiakValuesOf(Several(kSiblings));
  ASSERT_TRUE(values.has_value()) << values.error().text;
  ASSERT_EQ(values->size(), 2U);
  EXPECT_EQ((*values)[0].bytes, "--earlier\r\n");
  EXPECT_EQ((*values)[1].bytes, "later");
}

TEST(RiakAnswer, ThatIsCutOffIsAnError) {
  // The last two bytes are only the end of the line.
  for (size_t size = 0; size + 2 < kSiblings.size(); ++size) {
    EXPECT_FALSE(RiakValuesOf(Several(kSiblings.substr(0, size)))) << size;
  }
}

TEST(RiakAnswer, OfAnAbsentObjectHasNoValue) {
  EXPECT_THAT(*RiakValuesOf({.status = 404, .headers = {{"x-riak-vclock", "a85h"}}, .body = ""}),
              IsEmpty());
  // Without a tombstone the key may be on nodes that are down.
  EXPECT_EQ(RiakValuesOf({.status = 404, .headers = {}, .body = ""}).error().code,
            Code::kUnavailable);
  EXPECT_EQ(RiakValuesOf({.status = 503, .headers = {}, .body = "timeout\n"}).error().code,
            Code::kUnavailable);
}

TEST(RiakAnswer, WithADataTypeAmongItsSiblingsIsRefused) {
  const auto values = RiakValuesOf(
      Several("\r\n--x\r\nContent-Type: text/plain\r\n\r\nplain"
              "\r\n--x\r\nContent-Type: application/riak_counter\r\n\r\nstate\r\n--x--\r\n"));
  EXPECT_THAT(values.error().text, ::testing::HasSubstr("riak_counter"));
}

TEST(RiakAnswer, OfAListingIsReadAsFarAsItHasArrived) {
  EXPECT_EQ(FirstObjectBytes(R"({"keys":["}"]}{"keys":[)"), 14U);
  EXPECT_EQ(FirstObjectBytes(R"({"keys":["}")"), 0U);
}

TEST(RiakAnswer, ListsNamesInAsManyObjectsAsItLikes) {
  const auto names = NamesIn(R"({"keys":["a","}{"]}{"keys":[]})"
                             "\n"
                             R"({"props":{},"keys":["\"c\\"]})",
                             "keys");
  ASSERT_TRUE(names.has_value()) << names.error().text;
  EXPECT_THAT(*names, ElementsAre("a", "}{", "\"c\\"));
  EXPECT_FALSE(NamesIn(R"({"keys":["a")", "keys"));
  EXPECT_FALSE(NamesIn("<html>", "keys"));
  EXPECT_EQ(NamesIn(R"({"error":"timeout"})", "keys").error().code, Code::kUnavailable);
}

}  // namespace
}  // namespace eddy::tools

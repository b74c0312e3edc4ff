#include "model/types/reply.h"

#include <gtest/gtest.h>

#include "base/words.h"

namespace eddy::types {
namespace {

TEST(Reply, ComesBackAsItWasWritten) {
  std::string bytes;
  ReplyWriter writer(&bytes);
  writer.Map(1);
  writer.Bulk(std::string_view("a\0b", 3));
  writer.Integer(-5);
  writer.Double(2.5);
  writer.Null();
  writer.Error("ERR no");
  ReplyReader reader(bytes);
  EXPECT_EQ(reader.Next()->number, 1);
  EXPECT_EQ(reader.Next()->text, std::string_view("a\0b", 3));
  EXPECT_EQ(reader.Next()->number, -5);
  EXPECT_EQ(reader.Next()->real, 2.5);
  EXPECT_EQ(reader.Next()->kind, ReplyKind::kNull);
  EXPECT_EQ(reader.Next()->text, "ERR no");
  EXPECT_FALSE(reader.Next().has_value());
  // What is cut short ends early, and never beyond the end.
  for (size_t size = 0; size < bytes.size(); ++size) {
    ReplyReader cut(std::string_view(bytes).substr(0, size));
    while (cut.Next()) {
    }
  }
}

TEST(Words, ArePackedAndUnpacked) {
  const std::vector<std::string_view> words = {"SET", "", "a b", std::string_view("\0", 1)};
  EXPECT_EQ(UnpackWords(PackWords(words)), words);
  EXPECT_FALSE(UnpackWords("").has_value());
  EXPECT_FALSE(UnpackWords("\x05"
                           "abc")
                   .has_value());
}

}  // namespace
}  // namespace eddy::types

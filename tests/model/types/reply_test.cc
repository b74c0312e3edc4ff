#include "model/types/reply.h"

#include <gtest/gtest.h>

#include "base/text/words.h"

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

TEST(Reply, IsNotCopiedOnceItHasHalfOfItsLimit) {
  constexpr size_t kBytesMax = 1 << 16;
  for (size_t value_bytes = 500; value_bytes < 2100; value_bytes += 97) {
    std::string bytes;
    ReplyWriter writer(&bytes, kBytesMax);
    const std::string value(value_bytes, 'x');
    while (bytes.size() < kBytesMax / 2) writer.Bulk(value);
    const size_t capacity = bytes.capacity();
    while (!writer.has_overflowed()) writer.Bulk(value);
    EXPECT_EQ(bytes.capacity(), capacity) << value_bytes;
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

// Each JSON input of eddyctl refuses a text beyond its limits, and says which limit.
#include "tools/json_input.h"

#include <string>

#include <gmock/gmock.h>
#include <nlohmann/json.hpp>

#include "tools/backup/backup_manifest.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/export/json_lines.h"
#include "tools/migrate/riak_answer.h"

namespace eddy::tools {
namespace {

std::string DeeplyNested() { return std::string(200'000, '[') + std::string(200'000, ']'); }

std::string ManyMembers() {
  std::string members = R"("m":"v")";
  for (int i = 0; i < 40'000; ++i) members += R"(,"m)" + std::to_string(i) + R"(":"v")";
  return members;
}

TEST(JsonInput, DeepNestingIsRefusedEverywhere) {
  const auto names_depth = ::testing::HasSubstr("16 levels of nesting");
  const std::string deep = DeeplyNested();
  const std::string line = R"({"key":"k","type":)" + deep + "}";
  EXPECT_THAT(ParseJsonLine(line, "b").error().text, names_depth);
  EXPECT_THAT(ParseKeyLine(line, "b").error().text, names_depth);
  EXPECT_FALSE(NamesBucket(line));
  EXPECT_THAT(DecodeManifest(R"({"eddy_backup":1,"checksum":"","x":)" + deep + "}").error().text,
              names_depth);
  EXPECT_THAT(
      BucketSettings::Decode(R"({"eddy_buckets":1,"checksum":"","x":)" + deep + "}").error().text,
      names_depth);
  EXPECT_THAT(NamesIn(R"({"error":)" + deep + "}", "keys").error().text, names_depth);
  EXPECT_TRUE(ParseNodeAnswer(deep).is_null());
}

TEST(JsonInput, OnlyACollectionMayHaveManyMembers) {
  const std::string wide = "{" + ManyMembers() + "}";
  EXPECT_THAT(DecodeManifest(wide).error().text, ::testing::HasSubstr("64 members"));
  const auto entry = ParseJsonLine(R"({"key":"k","type":"hash","value":)" + wide + "}", "b");
  ASSERT_TRUE(entry.has_value()) << entry.error().text;
  EXPECT_EQ(entry->values.at(0).collection.elements.size(), 40'001U);
}

TEST(JsonInput, ASyntaxErrorDoesNotRepeatALongLine) {
  EXPECT_LT(ParseJsonLine(R"({"key":")" + std::string(100'000, 'x'), "b").error().text.size(),
            500U);
}

}  // namespace
}  // namespace eddy::tools

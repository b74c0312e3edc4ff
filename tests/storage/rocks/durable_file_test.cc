#include "storage/rocks/durable_file.h"

#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

TEST(DurableFile, ReplacesAFileWithoutChangingItsOldContents) {
  const TempDir dir;
  const std::string path = dir / "marker";
  ASSERT_TRUE(WriteFileDurably(path, "old"));
  std::ifstream before(path);
  std::ofstream(path + ".half") << "left by a crash";
  ASSERT_TRUE(WriteFileDurably(path, "new"));
  std::string text;
  before >> text;
  EXPECT_EQ(text, "old");
  std::ifstream(path) >> text;
  EXPECT_EQ(text, "new");
  EXPECT_FALSE(std::filesystem::exists(path + ".half"));
}

TEST(DurableFile, NamesThePathThatFailed) {
  const TempDir dir;
  const std::string path = dir / "absent/marker";
  for (const Status& status : {WriteFileDurably(path, "x"), SyncPath(path)}) {
    ASSERT_FALSE(status);
    EXPECT_TRUE(status.error().text.contains(path + ": No such file")) << status.error().text;
  }
}

}  // namespace
}  // namespace eddy::storage

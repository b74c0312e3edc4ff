#include "storage/rocks/rocks_read_ahead.h"

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include "base/check.h"
#include "base/ordered_bucket.h"
#include "storage/records/key.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/rocks_families.h"
#include "storage/rocks/rocks_options.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

// One file, in which a small table has a row in every other slot, and a large one five in each.
class ReadAhead : public testing::Test {
 protected:
  static constexpr uint64_t kSlots = 200;

  ReadAhead() {
    WriteFile();
    const auto families = Families::Open(path_, MakeRocksOptions(RocksEngine::kMemoryLimitBytesMin),
                                         Families::Access::kRead);
    CHECK(families.has_value());
    rocksdb::TablePropertiesCollection files;
    CHECK((*families)->db()->GetPropertiesOfAllTables((*families)->Of(Space::kData), &files).ok());
    CHECK(files.size() == 1);
    file_ = *files.begin()->second;
  }

  static uint64_t TokenOfSlot(uint64_t slot) { return slot << 50; }
  static std::string ItemOf(uint64_t slot) { return fmt::format("<{:-^500}>", slot); }

  void WriteFile() const {
    WriteBatch rows;
    const auto add = [&](const std::string& bucket, uint64_t token, const std::string& value) {
      rows.push_back(
          {.key = EncodeKey({token | SlotShareOf(bucket).first, bucket, "k"}), .value = value});
    };
    for (uint64_t slot = 0; slot < kSlots; ++slot) {
      if (slot % 2 == 0) add(small_, TokenOfSlot(slot), ItemOf(slot));
      for (uint64_t i = 0; i < 5; ++i) add(large_, TokenOfSlot(slot) + i, std::string(3000, 'x'));
    }
    const auto engine = RocksEngine::Open({.path = path_});
    CHECK(engine && (*engine)->Write(rows, Logging::kLogged) && (*engine)->Flush());
  }

  // A flushed file is not compressed.
  std::string BytesAt(const FileExtent& extent) const {
    std::string bytes(extent.bytes, '\0');
    std::ifstream(fmt::format("{}/{:06}.sst", path_, file_.orig_file_number), std::ios::binary)
        .seekg(static_cast<std::streamoff>(extent.offset))
        .read(bytes.data(), std::ssize(bytes));
    return bytes;
  }

  const TempDir directory_;
  const std::string path_ = directory_.path() / "data";
  const std::string small_ = OrderedBucket{.id = 1}.Name();
  const std::string large_ = OrderedBucket{.id = 2}.Name();
  rocksdb::TableProperties file_;
};

TEST_F(ReadAhead, CoversTheWantedRowsOfAScatteredTableAndLittleElse) {
  const std::vector<FileExtent> extents =
      ExtentsOfRuns(file_, {small_, TokenOfSlot(64), TokenOfSlot(128) - 1});
  ASSERT_EQ(extents.size(), 32U);
  for (size_t i = 0; i < extents.size(); ++i) {
    EXPECT_TRUE(BytesAt(extents[i]).contains(ItemOf(64 + 2 * i))) << i;
    EXPECT_LE(extents[i].bytes, 8192U);
  }
}

TEST_F(ReadAhead, IsBoundedForALongRange) {
  EXPECT_EQ(ExtentsOfRuns(file_, {small_, 0, UINT64_MAX}).size(), 64U);
}

TEST_F(ReadAhead, LeavesOutATableThatFillsItsFileAndTheFilesOfOlderVersions) {
  EXPECT_TRUE(ExtentsOfRuns(file_, {large_, 0, UINT64_MAX}).empty());
  EXPECT_TRUE(ExtentsOfRuns({}, {small_, 0, UINT64_MAX}).empty());
}

}  // namespace
}  // namespace eddy::storage

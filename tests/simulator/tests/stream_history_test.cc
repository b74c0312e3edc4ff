#include "tests/simulator/tables/stream_history.h"

#include <chrono>
#include <utility>

#include <gtest/gtest.h>

#include "tests/simulator/tables/table_items.h"

namespace eddy::sim {
namespace {

// Three puts, all while the stream is enabled, and their records.
class StreamHistory : public testing::Test {
 protected:
  StreamHistory() {
    std::string image;
    for (uint64_t number = 1; number <= 3; ++number) {
      const VirtualTime at{std::chrono::seconds(number)};
      history_.push_back(
          {.kind = ItemOperation::Kind::kPut, .number = number, .began = at, .ended = at});
      tables::StreamRecord& record = stream_.records.emplace_back();
      if (number > 1) record.kind = tables::StreamRecord::Kind::kModify;
      record.new_image = WriteOf(0, history_.back()).item;
      record.old_image = std::exchange(image, record.new_image);
    }
    stream_.complete_from = VirtualTime();
    stream_.snapshot.emplace();
    stream_.now = image;
  }

  std::string BrokenRule() const {
    const std::string wrong = CheckItemInStream(stream_, history_);
    return wrong.substr(0, wrong.find(':'));
  }

  std::vector<ItemOperation> history_;
  ItemInStream stream_;
};

TEST_F(StreamHistory, AcceptsEachChangeOnceAndInOrder) { EXPECT_EQ(BrokenRule(), ""); }

TEST_F(StreamHistory, FindsARepeatedRecord) {
  stream_.records.push_back(stream_.records.back());
  EXPECT_EQ(BrokenRule(), "exact");
}

TEST_F(StreamHistory, FindsSwappedRecords) {
  std::swap(stream_.records[0], stream_.records[1]);
  EXPECT_EQ(BrokenRule(), "replay");
}

TEST_F(StreamHistory, FindsTheRecordOfARefusedWrite) {
  history_.pop_back();
  EXPECT_EQ(BrokenRule(), "no-ghost");
}

TEST_F(StreamHistory, FindsAMissingRecordEvenOfAWriteWithoutAnAnswer) {
  stream_.records.erase(stream_.records.begin());
  EXPECT_EQ(BrokenRule(), "exact");
  history_.front().outcome = ItemOperation::Outcome::kUnknown;
  EXPECT_EQ(BrokenRule(), "replay");
  stream_.snapshot = stream_.records.front().old_image;
  EXPECT_EQ(BrokenRule(), "");
}

}  // namespace
}  // namespace eddy::sim

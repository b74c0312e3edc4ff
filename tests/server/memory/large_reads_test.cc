#include "server/memory/large_reads.h"

#include <chrono>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class LargeReadsTest : public testing::Test {
 protected:
  static constexpr NodeId kPeer{0, 7};
  static constexpr MonotonicTime kDeadline{std::chrono::seconds(10)};

  void Add(uint64_t id, size_t bytes, NodeId forwarder = {}) {
    reads_.Add(
        {.requester = {forwarder, id}, .request = {}, .deadline = kDeadline, .bytes = bytes});
  }
  // The id of the read that begins; 0: none.
  uint64_t Next() {
    const auto read =
        reads_.Next([&](NodeId forwarder) { return forwarder.IsNone() || peer_reads_; });
    return read ? read->requester.id : 0;
  }

  LargeReads reads_{1000};
  bool peer_reads_ = true;
};

TEST_F(LargeReadsTest, ReadsOfAnySizeRunInOrderAsMemoryAllows) {
  Add(1, 100);
  Add(2, 1'000'000);
  Add(3, 100);
  EXPECT_EQ(Next(), 1u);
  EXPECT_EQ(Next(), 2u);
  EXPECT_EQ(Next(), 0u);
  reads_.Ended({{}, 2});
  EXPECT_EQ(Next(), 3u);
}

TEST_F(LargeReadsTest, AReadThatIsHandedBackAgainDoesNotWaitForItself) {
  Add(1, 1000);
  EXPECT_EQ(Next(), 1u);
  Add(1, 5000);
  EXPECT_EQ(Next(), 1u);
}

TEST_F(LargeReadsTest, APeerThatReadsNothingDelaysOnlyItsOwnReads) {
  peer_reads_ = false;
  Add(1, 1000, kPeer);
  Add(2, 1);
  EXPECT_EQ(Next(), 2u);
  EXPECT_EQ(Next(), 0u);
  EXPECT_TRUE(reads_.TakeExpired(kDeadline - Duration(1)).empty());
  EXPECT_EQ(reads_.TakeExpired(kDeadline).size(), 1u);
  EXPECT_EQ(reads_.waiting(), 0u);
}

TEST_F(LargeReadsTest, AForwardedReadThatIsNeverAnsweredFreesItsMemory) {
  Add(1, 1000, kPeer);
  EXPECT_EQ(Next(), 1u);
  EXPECT_TRUE(reads_.TakeExpired(kDeadline).empty());
  EXPECT_FALSE(reads_.any_running());
}

}  // namespace
}  // namespace eddy::server

// When a node replaces expired values by tombstones early (Reaper::ReleaseExpired), and what must
// keep it from doing so.
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

// Four members, of which this node and two others own the key.
class ReleaseExpiredTest : public testing::Test {
 protected:
  static NodeOptions WithoutBackground() {
    NodeOptions options;
    options.anti_entropy_period = options.reap_after = options.scrub_period = Duration{};
    return options;
  }

  ReleaseExpiredTest() {
    bench_.GrantLeases();
    record_.Put({},
                {.dot = {ActorId{9, 6}, 8},
                 .timestamp = {1000},
                 .expires_at = bench_.now().wall + std::chrono::seconds(1),
                 .value = "large"},
                {});
    const ring::Layout& layout = bench_.node().layout();
    for (int i = 0; key_.empty(); ++i) {
      const std::string key = RecordKeyOf(std::to_string(i));
      const auto members = layout.PreferenceList(layout.PartitionOf({storage::TokenOfKey(key)}), 4);
      fallback_ = layout.member(members[3]).id;
      if (fallback_ == Bench::Self()) continue;
      key_ = key;
      for (size_t place = 0; place < 3; ++place) {
        const NodeId owner = layout.member(members[place]).id;
        if (owner != Bench::Self()) owners_.push_back(owner);
      }
    }
    bench_.Receive(owners_[0], wire::WriteRequest{.op = 0,
                                                  .key = key_,
                                                  .record = storage::EncodeRecord(record_),
                                                  .budget = std::chrono::seconds(1)});
    bench_.Sync();
  }

  void Wait(int seconds) {
    for (int i = 0; i < 4 * seconds; ++i) {
      bench_.Advance(std::chrono::milliseconds(250));
      bench_.Sync();
    }
  }
  void ReleaseAfter(int seconds) {
    Wait(seconds);
    bench_.node().ReleaseExpired();
    Wait(5);
  }
  void Answer(NodeId member, const lattice::Record& held) {
    const auto reads = bench_.Sent<wire::ReadRequest>(member);
    ASSERT_EQ(reads.size(), 1U);
    EXPECT_EQ(reads[0].as_owner, member != fallback_);
    const bool same = held == record_;
    bench_.Receive(member, wire::ReadReply{.op = reads[0].op,
                                           .error = {},
                                           .same = same,
                                           .record = same ? "" : storage::EncodeRecord(held)});
    bench_.Sync();
  }
  void ExpectValueKept() {
    Wait(1);
    EXPECT_FALSE(bench_.node().releases_expired());
    EXPECT_EQ(bench_.Stored(key_), record_);
    for (const NodeId owner : owners_) EXPECT_TRUE(bench_.Sent<wire::WriteRequest>(owner).empty());
  }

  Bench bench_{4, WithoutBackground()};
  lattice::Record record_;
  std::string key_;
  std::vector<NodeId> owners_;
  NodeId fallback_;
};

TEST_F(ReleaseExpiredTest, AllOwnersGetTheTombstoneOfWhatTheyAllHold) {
  ReleaseAfter(12);
  EXPECT_TRUE(bench_.node().releases_expired());
  EXPECT_TRUE(bench_.Sent<wire::ReadRequest>(owners_[0]).empty());
  Answer(fallback_, {});
  for (const NodeId owner : owners_) Answer(owner, record_);
  Wait(1);
  EXPECT_FALSE(bench_.node().releases_expired());
  record_.Delete(record_.context());
  EXPECT_EQ(bench_.Stored(key_), record_);
  for (const NodeId owner : owners_) {
    const auto writes = bench_.Sent<wire::WriteRequest>(owner);
    ASSERT_EQ(writes.size(), 1U);
    EXPECT_EQ(writes[0].record, storage::EncodeRecord(record_));
  }
}

TEST_F(ReleaseExpiredTest, AValueThatHasOnlyJustExpiredStays) {
  ReleaseAfter(2);
  EXPECT_TRUE(bench_.Sent<wire::ReadRequest>(fallback_).empty());
  ExpectValueKept();
}

TEST_F(ReleaseExpiredTest, AValueStaysWhileItHidesAWriteInAHint) {
  ReleaseAfter(12);
  Answer(fallback_, RecordOf(5, 7, "older"));
  for (const NodeId owner : owners_) Answer(owner, record_);
  ExpectValueKept();
}

TEST_F(ReleaseExpiredTest, AValueStaysWhileTheOwnersDiffer) {
  ReleaseAfter(12);
  Answer(fallback_, {});
  Answer(owners_[0], record_);
  Answer(owners_[1], RecordOf(5, 7, "older"));
  ExpectValueKept();
}

}  // namespace
}  // namespace eddy::node

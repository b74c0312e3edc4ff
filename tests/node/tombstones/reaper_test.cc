// How a tombstone goes, message by message, and everything that must hold it back
// (node/tombstones/reaper.h); the simulator has whole clusters that reap under faults.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "storage/hints/hint_key.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

using std::chrono::seconds;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr Duration kAfter = seconds(30);

NodeOptions Options() {
  NodeOptions options;
  options.reap_after = kAfter;
  options.anti_entropy_period = {};
  return options;
}

// The keys that a request of the reaper names.
std::vector<std::string> KeysIn(const wire::SweepRequest& request) {
  std::vector<std::string> keys;
  for (ByteReader entries(request.entries); !entries.AtEnd(); entries.Raw(sizeof(Digest))) {
    keys.emplace_back(entries.Bytes());
  }
  return keys;
}

// A key of which the bench's node is the first owner, and so reaps first.
std::string KeyLedHere(const std::string& name, std::string_view bucket = "b") {
  static const ring::Layout kLayout = LayoutOf(3);
  for (int i = 0;; ++i) {
    const std::string key = name + "-" + std::to_string(i);
    const ring::Token token = ring::TokenOf(bucket, key);
    if (kLayout.member(kLayout.PreferenceList(kLayout.PartitionOf(token), 1)[0]).id ==
        Bench::Self()) {
      return storage::EncodeKey({token.value, bucket, key});
    }
  }
}

class ReaperTest : public ::testing::Test {
 protected:
  explicit ReaperTest(const NodeOptions& options = Options()) : bench_(3, options) {
    bench_.GrantLeases();
    Pass(seconds(2));
    const std::string tombstone = storage::EncodeRecord(Tombstone());
    for (const uint64_t peer : {2, 3}) bench_.Sent<wire::WriteRequest>(Bench::Peer(peer));
    bench_.Receive(
        Bench::Peer(2),
        wire::WriteRequest{.op = 0, .key = key_, .record = tombstone, .budget = seconds(1)});
    bench_.Sync();
  }

  static lattice::Record Tombstone() {
    lattice::Record record = RecordOf(5, 7, "gone");
    record.Delete(record.context());
    return record;
  }
  bool Holds() { return bench_.Stored(key_).IsTombstone(); }
  void Pass(Duration time) {
    for (Duration passed{}; passed < time; passed += std::chrono::milliseconds(500)) {
      bench_.Advance(std::chrono::milliseconds(500));
      bench_.Sync();
    }
  }

  // Until the others are asked whether they hold the tombstone.
  void UntilLevelling() {
    Pass(kAfter + seconds(5));
    bench_.Sync();
  }
  // The others say whether they hold what they are asked about. Returns those keys.
  std::vector<std::string> Confirm(bool held) {
    std::vector<std::string> keys;
    for (const uint64_t peer : {2, 3}) {
      for (const auto& request : bench_.Sent<wire::SweepRequest>(Bench::Peer(peer))) {
        const std::vector<std::string> named = KeysIn(request);
        if (peer == 2) keys.insert(keys.end(), named.begin(), named.end());
        bench_.Receive(
            Bench::Peer(peer),
            wire::SweepReply{.op = request.op, .held = std::string(named.size(), held ? 1 : 0)});
      }
    }
    bench_.Sync();
    return keys;
  }
  // The others lack it. They join it and say that they hold just that; or the first says that it
  // does not.
  void Level(bool same = true) {
    Confirm(false);
    for (const uint64_t peer : {2, 3}) {
      const auto writes = bench_.Sent<wire::WriteRequest>(Bench::Peer(peer));
      ASSERT_THAT(writes, SizeIs(1)) << peer;
      EXPECT_EQ(*storage::DecodeRecord(writes[0].record), Tombstone());
      EXPECT_EQ(writes[0].durability, static_cast<uint8_t>(storage::Durability::kSync));
      bench_.Receive(Bench::Peer(peer), wire::WriteReply{.op = writes[0].op});
      const auto reads = bench_.Sent<wire::ReadRequest>(Bench::Peer(peer));
      ASSERT_THAT(reads, SizeIs(1)) << peer;
      EXPECT_TRUE(reads[0].as_owner);
      wire::ReadReply reply{.op = reads[0].op, .error = {}, .same = same, .record = {}};
      if (!same) reply.record = storage::EncodeRecord(RecordOf(6, 1, "new"));
      bench_.Receive(Bench::Peer(peer), reply);
      if (!same) break;
    }
    bench_.Sync();
    bench_.Advance(std::chrono::milliseconds(5));
  }
  std::vector<wire::QuietRequest> Asked(uint64_t peer) {
    return bench_.Sent<wire::QuietRequest>(Bench::Peer(peer));
  }
  static wire::QuietReply QuietSince(const wire::QuietRequest& asked, uint64_t epoch) {
    return {.op = asked.op, .epochs = std::vector(asked.partitions.size(), epoch)};
  }
  // All say that they are quiet, since then.
  void Answer(bool fence, uint64_t epoch_of_3 = 9) {
    for (const uint64_t peer : {2, 3}) {
      const auto asked = Asked(peer);
      ASSERT_THAT(asked, SizeIs(1)) << peer;
      EXPECT_EQ(asked[0].fence, fence);
      if (fence) PassFence(peer, asked[0].op);
      bench_.Receive(Bench::Peer(peer), QuietSince(asked[0], peer == 3 ? epoch_of_3 : 4));
    }
    Step();
  }
  // Far enough for the syncs of a fence.
  void Step() {
    for (int i = 0; i < 4; ++i) {
      bench_.Advance(std::chrono::milliseconds(5));
      bench_.Sync();
    }
  }
  uint32_t PartitionOf(const std::string& key) {
    return bench_.layout().PartitionOf({storage::TokenOfKey(key)}).value;
  }
  void PassFence(uint64_t peer, uint64_t id) {
    bench_.Receive(Bench::Peer(peer), wire::FencePassed{.op = id, .asker = Bench::Self()});
  }
  size_t Reaped(uint64_t peer) {
    size_t keys = 0;
    for (const auto& request : bench_.Sent<wire::SweepRequest>(Bench::Peer(peer))) {
      if (request.remove) keys += KeysIn(request).size();
    }
    return keys;
  }
  // Nothing was removed, here or there.
  void ExpectKept() {
    bench_.Advance(std::chrono::milliseconds(5));
    bench_.Sync();
    EXPECT_EQ(Reaped(2) + Reaped(3), 0u);
    EXPECT_TRUE(Holds());
  }

  // Gives the node a record, as another coordinator would.
  void Hold(const std::string& key, const lattice::Record& record, NodeId hint_for = {}) {
    bench_.Receive(Bench::Peer(3), wire::WriteRequest{.op = 1,
                                                      .key = key,
                                                      .record = storage::EncodeRecord(record),
                                                      .budget = seconds(1),
                                                      .hint_for = hint_for});
    bench_.Sync();
  }
  // So that no round for the fixture's tombstone is in the way.
  void DropTombstone() {
    const Digest digest = storage::RecordDigest(storage::EncodeRecord(Tombstone()));
    wire::SweepRequest sweep{.op = 1, .entries = {}, .remove = true};
    AppendBytes(&sweep.entries, key_);
    AppendU64(&sweep.entries, digest.high);
    AppendU64(&sweep.entries, digest.low);
    bench_.Receive(Bench::Peer(3), sweep);
    bench_.Sync();
  }
  // Adds a value that expires in a second.
  void PutExpiring(lattice::Record* record) {
    record->Put({},
                {.dot = {ActorId{9, 6}, 8},
                 .timestamp = {1},
                 .expires_at = bench_.now().wall + seconds(1),
                 .value = "v"},
                {});
  }
  // What the node answers who asks whether it is quiet.
  bool SaysQuiet(uint64_t version = 1) {
    bench_.Receive(
        Bench::Peer(3),
        wire::QuietRequest{.op = ++asked_, .version = version, .partitions = {PartitionOf(key_)}});
    const auto replies = bench_.Sent<wire::QuietReply>(Bench::Peer(3));
    EXPECT_THAT(replies, SizeIs(1));
    return !replies.empty() && !replies[0].epochs.empty() && replies[0].epochs[0] != 0;
  }

  const std::string key_ = KeyLedHere("k");
  Bench bench_;
  uint64_t asked_ = 0;
};

TEST_F(ReaperTest, WhatAllHoldAndNobodyCanUndoIsForgotten) {
  UntilLevelling();
  Level();
  Answer(false);
  Answer(true);
  EXPECT_EQ(Reaped(2), 1u);
  EXPECT_EQ(Reaped(3), 1u);
  bench_.Sync();
  EXPECT_TRUE(bench_.Stored(key_).empty());
}

TEST_F(ReaperTest, AReplicaThatHasMissedALaterWriteTakesIt) {
  UntilLevelling();
  Confirm(false);
  const std::string later = storage::EncodeRecord(RecordOf(6, 1, "new"));
  for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
    bench_.Receive(peer, wire::WriteReply{.op = bench_.Sent<wire::WriteRequest>(peer).at(0).op});
    bench_.Receive(peer, wire::ReadReply{.op = bench_.Sent<wire::ReadRequest>(peer).at(0).op,
                                         .record = later});
  }
  Pass(seconds(1));
  EXPECT_THAT(bench_.Stored(key_).siblings(), SizeIs(1));
  EXPECT_THAT(Asked(2), SizeIs(0));
}

TEST_F(ReaperTest, APassTellsHowFarItIs) {
  Pass(seconds(5));  // the first one, of nearly nothing
  EXPECT_EQ(bench_.node().Describe().scrubbing, std::nullopt);
  for (int i = 0; i < 200; ++i) {
    Hold(RecordKeyOf("large" + std::to_string(i)),
         RecordOf(6, static_cast<uint64_t>(i) + 1, std::string(1'000'000, 'v')));
  }
  bench_.Advance(NodeOptions().scrub_period);
  std::vector<uint32_t> seen;
  for (int i = 0; i < 1000 && (seen.empty() || bench_.node().Describe().scrubbing); ++i) {
    bench_.Advance(std::chrono::milliseconds(100));
    if (const auto at = bench_.node().Describe().scrubbing) seen.push_back(*at);
  }
  EXPECT_EQ(bench_.node().Describe().scrubbing, std::nullopt);
  EXPECT_THAT(seen, testing::Not(testing::IsEmpty()));
  EXPECT_TRUE(std::ranges::is_sorted(seen));
  EXPECT_TRUE(std::ranges::any_of(seen, [](uint32_t at) { return at > 0 && at < 256; }));
}

TEST_F(ReaperTest, WhatHasJustDiedIsLeftForAWhile) {
  Pass(kAfter - std::chrono::milliseconds(500));
  EXPECT_THAT(bench_.Sent<wire::SweepRequest>(Bench::Peer(2)), IsEmpty());
  ExpectKept();
}

TEST_F(ReaperTest, TombstonesThatAllHoldGoInBatchesWithoutBeingSent) {
  constexpr size_t kKeys = 300;
  for (size_t i = 1; i < kKeys; ++i) Hold(KeyLedHere("k" + std::to_string(i)), Tombstone());
  UntilLevelling();
  EXPECT_THAT(Confirm(true), SizeIs(kKeys));
  bench_.Advance(std::chrono::milliseconds(5));
  Answer(false);
  Answer(true);
  EXPECT_THAT(bench_.Sent<wire::WriteRequest>(Bench::Peer(2)), IsEmpty());
  EXPECT_THAT(bench_.Sent<wire::SweepRequest>(Bench::Peer(2)), SizeIs(3));
  EXPECT_EQ(Reaped(3), kKeys);
  bench_.Sync();
  EXPECT_EQ(bench_.engine().Estimate().data_keys, 0U);
}

// The other replicas would copy it back.
TEST_F(ReaperTest, ARemovalThatABusyStoreRefusesIsRepeated) {
  bench_.FailStore({Code::kBusy, "too many writes"});
  DropTombstone();
  EXPECT_TRUE(Holds());
  bench_.RepairStore();
  Pass(seconds(1));
  EXPECT_FALSE(Holds());
}

TEST_F(ReaperTest, LiveRecordsAreNotRead) {
  for (uint64_t i = 0; i < 2000; ++i)
    Hold(RecordKeyOf("live" + std::to_string(i)), RecordOf(6, i + 1, "v"));
  std::vector<storage::TokenSpan> read;
  for (Duration passed{}; passed < kAfter + seconds(5); passed += seconds(1)) {
    bench_.HoldStore();
    bench_.Advance(seconds(1));
    while (!bench_.held().empty()) {
      for (const storage::StoreVerb& verb : bench_.held()) {
        const auto* scan = std::get_if<storage::ScanVerb>(&verb.action);
        if (scan == nullptr) continue;
        ASSERT_THAT(scan->spans, testing::Not(IsEmpty()));
        read.insert(read.end(), scan->spans.begin(), scan->spans.end());
      }
      bench_.ExecuteHeld();
    }
  }
  const uint64_t token = storage::TokenOfKey(key_);
  EXPECT_EQ(read, std::vector({storage::TokenSpan{token, token}}));
}

TEST_F(ReaperTest, AnExpiredValueIsReleasedWhileAMemberIsDown) {
  const std::string key = KeyLedHere("short");
  lattice::Record record;
  PutExpiring(&record);
  Hold(key, record);
  Hold(key, record, Bench::Peer(3));
  bench_.PeerDown(Bench::Peer(3));
  UntilLevelling();
  const auto reads = bench_.Sent<wire::ReadRequest>(Bench::Peer(2));
  ASSERT_THAT(reads, SizeIs(1));
  bench_.Receive(Bench::Peer(2), wire::ReadReply{.op = reads[0].op, .same = true});
  bench_.Sync();
  EXPECT_TRUE(bench_.Stored(key).IsTombstone());
  std::string hint;
  const std::string hint_key = storage::EncodeHintKey(Bench::Peer(3), key);
  ASSERT_TRUE(bench_.engine().Get(storage::Space::kHints, hint_key, storage::Tier::kDisk, &hint));
  ASSERT_TRUE(storage::UnsealRecord(hint_key, &hint));
  EXPECT_TRUE(storage::DecodeRecord(hint)->IsTombstone());
  EXPECT_TRUE(Holds());
}

TEST_F(ReaperTest, AnExpiredValueStaysWhileAWriteQuorumIsDown) {
  const std::string key = KeyLedHere("short");
  lattice::Record record;
  PutExpiring(&record);
  Hold(key, record);
  for (const uint64_t peer : {2, 3}) bench_.PeerDown(Bench::Peer(peer));
  Pass(3 * kAfter);
  EXPECT_EQ(bench_.Stored(key), record);
}

TEST_F(ReaperTest, WhatLivesAtOneOwnerIsKept) {
  UntilLevelling();
  Level(false);
  EXPECT_THAT(Asked(2), IsEmpty());
  ExpectKept();
}

TEST_F(ReaperTest, WhoKeepsSomethingForOthersHoldsItBack) {
  UntilLevelling();
  Level();
  const auto asked = Asked(3);
  ASSERT_THAT(asked, SizeIs(1));
  bench_.Receive(Bench::Peer(3), wire::QuietReply{.op = asked[0].op});
  Asked(2);
  bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_THAT(Asked(2), IsEmpty()) << "no fence";
  ExpectKept();
}

TEST_F(ReaperTest, AHintElsewhereHoldsBackOnlyItsPartition) {
  const std::string other = KeyLedHere("other");
  ASSERT_NE(PartitionOf(other), PartitionOf(key_));
  Hold(other, Tombstone());
  UntilLevelling();
  Confirm(true);
  Step();
  for (const bool fence : {false, true}) {
    for (const uint64_t peer : {2, 3}) {
      const wire::QuietRequest asked = Asked(peer).at(0);
      ASSERT_THAT(asked.partitions, SizeIs(2));
      wire::QuietReply reply{.op = asked.op};
      for (const uint32_t partition : asked.partitions) {
        reply.epochs.push_back(peer == 3 && partition == PartitionOf(key_) ? 0 : 7);
      }
      if (fence) PassFence(peer, asked.op);
      bench_.Receive(Bench::Peer(peer), reply);
    }
    Step();
  }
  EXPECT_TRUE(bench_.Stored(other).empty());
  EXPECT_TRUE(Holds());
}

TEST_F(ReaperTest, AnAbsentMemberHoldsUpTheSpaceOfOverdueTombstones) {
  bench_.PeerDown(Bench::Peer(3));
  Pass(kAfter / 2);
  EXPECT_EQ(bench_.node().Describe().held_up_tombstone_bytes, 0U);
  Pass(kAfter);
  EXPECT_EQ(bench_.node().Describe().held_up_tombstone_bytes,
            key_.size() + storage::EncodeRecord(Tombstone()).size());
}

TEST_F(ReaperTest, WhoWasNotQuietMeanwhileHoldsItBack) {
  UntilLevelling();
  Level();
  Answer(false);
  Answer(true, 10);
  ExpectKept();
}

TEST_F(ReaperTest, AFenceThatOneHasNotPassedHoldsItBack) {
  UntilLevelling();
  Level();
  Answer(false);
  for (const uint64_t peer : {2, 3}) {
    const auto asked = Asked(peer);
    ASSERT_THAT(asked, SizeIs(1));
    if (peer == 2) PassFence(peer, asked[0].op);
    bench_.Receive(Bench::Peer(peer), QuietSince(asked[0], peer == 3 ? 9 : 4));
  }
  bench_.Advance(std::chrono::milliseconds(5));
  ExpectKept();
}

// As with an index or a cache, whose tombstones are visited more often than a slow round ends.
class EagerReaperTest : public ReaperTest {
 protected:
  EagerReaperTest() : ReaperTest(Eager()) {}

  static NodeOptions Eager() {
    NodeOptions options = Options();
    options.reap_after = seconds(1);
    return options;
  }
};

TEST_F(EagerReaperTest, AKeyThatIsFoundAgainDuringItsRoundGetsNoOther) {
  Pass(seconds(8));
  EXPECT_THAT(Confirm(true), SizeIs(1));
  bench_.Advance(std::chrono::milliseconds(5));
  Answer(false);
  Answer(true);
  Pass(seconds(3));
  const auto requests = bench_.Sent<wire::SweepRequest>(Bench::Peer(2));
  ASSERT_THAT(requests, SizeIs(1));
  EXPECT_TRUE(requests[0].remove);
}

TEST_F(ReaperTest, AMemberThatIsAwayHoldsItBack) {
  bench_.PeerDown(Bench::Peer(3));
  Pass(3 * kAfter);
  EXPECT_THAT(Asked(2), IsEmpty());
  ExpectKept();
}

TEST_F(ReaperTest, AYearAwayIsNoLongerThanAMinute) {
  bench_.PeerDown(Bench::Peer(3));
  for (int day = 0; day < 365; ++day) {
    bench_.Advance(std::chrono::hours(24));
    bench_.Sync();
  }
  EXPECT_THAT(Asked(2), IsEmpty());
  ExpectKept();
  bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
  bench_.PeerUp(Bench::Peer(3));
  for (Duration passed{}; !bench_.HasSent<wire::SweepRequest>(Bench::Peer(2));
       passed += seconds(1)) {
    ASSERT_LT(passed, 3 * kAfter);
    Pass(seconds(1));
  }
  Level();  // with the one that was away, too
  Answer(false);
  Answer(true);
  EXPECT_EQ(Reaped(2), 1u);
  EXPECT_EQ(Reaped(3), 1u);
  bench_.Sync();
  EXPECT_TRUE(bench_.Stored(key_).empty());
}

TEST_F(ReaperTest, AMemberThatGoesMeanwhileHoldsItBack) {
  UntilLevelling();
  Level();
  Answer(false);
  const auto asked = Asked(2);
  ASSERT_THAT(asked, SizeIs(1));
  bench_.PeerDown(Bench::Peer(3));
  bench_.PeerUp(Bench::Peer(3));
  for (const uint64_t peer : {2, 3}) {
    PassFence(peer, asked[0].op);
    bench_.Receive(Bench::Peer(peer), QuietSince(asked[0], peer == 3 ? 9 : 4));
  }
  ExpectKept();
}

TEST_F(ReaperTest, AnExpiredValueGoesLikeADeletedOne) {
  DropTombstone();
  const std::string key = KeyLedHere("short");
  lattice::Record record;
  PutExpiring(&record);
  Hold(key, record);
  Pass(kAfter);
  EXPECT_EQ(bench_.Stored(key).siblings().size(), 1u) << "clocks differ";
  bench_.Sent<wire::WriteRequest>(Bench::Peer(3));
  Pass(seconds(5));
  EXPECT_THAT(Confirm(true), testing::Contains(key)) << "to be reaped as it is";
  EXPECT_EQ(bench_.Stored(key), record);
}

TEST_F(ReaperTest, ACollectionThatHasExpiredIsEmptiedFirst) {
  DropTombstone();
  const std::string key = KeyLedHere("set");
  lattice::Record record;
  record.Edit({{9, 6}, {}}, {},
              {{.dot = {{9, 6}, 1}, .timestamp = {1}, .value = "", .field = "sx"},
               {.dot = {{9, 6}, 2},
                .timestamp = {1},
                .expires_at = bench_.now().wall + seconds(1),
                .value = "",
                .field = "e"}});
  Hold(key, record);
  // The others hold whatever is brought to them.
  std::vector<wire::WriteRequest> emptied;
  for (int passes = 0; passes < 20 && !bench_.Stored(key).IsTombstone(); ++passes) {
    Pass(seconds(5));
    Confirm(true);
    for (const uint64_t peer : {2, 3}) {
      for (const auto& write : bench_.Sent<wire::WriteRequest>(Bench::Peer(peer))) {
        bench_.Receive(Bench::Peer(peer), wire::WriteReply{.op = write.op});
      }
      for (const auto& read : bench_.Sent<wire::ReadRequest>(Bench::Peer(peer))) {
        bench_.Receive(Bench::Peer(peer), wire::ReadReply{.op = read.op, .same = true});
      }
    }
    bench_.Sync();
  }
  EXPECT_TRUE(bench_.Stored(key).IsTombstone());
  for (const auto& write : bench_.Sent<wire::WriteRequest>(Bench::Peer(2))) {
    if (write.key == key) emptied.push_back(write);
  }
  ASSERT_THAT(emptied, SizeIs(1));
  EXPECT_TRUE(storage::DecodeRecord(emptied[0].record)->IsTombstone());
}

TEST_F(ReaperTest, AValueThatExpiresAmongOthersStays) {
  const std::string key = KeyLedHere("short");
  lattice::Record record = RecordOf(5, 9, "stays");
  PutExpiring(&record);
  Hold(key, record);
  Pass(4 * kAfter);
  EXPECT_EQ(bench_.Stored(key), record);
}

TEST_F(ReaperTest, ABucketMayKeepItsTombstonesLonger) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.reap_age = std::chrono::minutes(2)}).has_value());
  Bench bench(3, Options(), buckets);
  bench.GrantLeases();
  for (const std::string& key : {key_, KeyLedHere("k", "x")}) {
    bench.Receive(Bench::Peer(2), wire::WriteRequest{.op = 0,
                                                     .key = key,
                                                     .record = storage::EncodeRecord(Tombstone()),
                                                     .budget = seconds(1)});
  }
  bench.Sync();
  // When each is brought to the others.
  std::map<std::string, Duration> levelled;
  for (Duration passed{}; levelled.size() < 2; passed += std::chrono::milliseconds(500)) {
    ASSERT_LT(passed, 10 * kAfter);
    bench.Advance(std::chrono::milliseconds(500));
    bench.Sync();
    for (const auto& request : bench.Sent<wire::SweepRequest>(Bench::Peer(2))) {
      for (const std::string& key : KeysIn(request)) levelled.try_emplace(key, passed);
    }
  }
  EXPECT_LT(levelled.at(KeyLedHere("k", "x")), 2 * kAfter);
  EXPECT_GE(levelled.at(key_) + std::chrono::milliseconds(500), std::chrono::minutes(2));
}

TEST_F(ReaperTest, TheTombstoneOfAnItemWaitsTenMinutesInsteadOfAnHour) {
  const std::string table = OrderedBucket{.id = 1, .parent = "b"}.Name();
  NodeOptions options = Options();
  options.reap_after = std::chrono::hours(1);
  BucketTable buckets;
  buckets.SetTables({{1, 1}}, 2);
  Bench bench(3, options, buckets);
  bench.GrantLeases();
  // The length of a partition key that includes the digit which KeyLedHere appends.
  const std::string item = KeyLedHere("\x06item", table);
  for (const std::string& key : {key_, item}) {
    bench.Receive(Bench::Peer(2), wire::WriteRequest{.op = 0,
                                                     .key = key,
                                                     .record = storage::EncodeRecord(Tombstone()),
                                                     .budget = seconds(1)});
  }
  std::vector<wire::SweepRequest> asked;
  Duration passed{};
  for (; asked.empty() && passed < std::chrono::minutes(11); passed += seconds(1)) {
    bench.Sync();
    bench.Advance(seconds(1));
    asked = bench.Sent<wire::SweepRequest>(Bench::Peer(2));
  }
  ASSERT_THAT(asked, SizeIs(1));
  EXPECT_EQ(KeysIn(asked[0]), std::vector{item});
  EXPECT_GE(passed, std::chrono::minutes(10) - seconds(5));
}

// --- What a node answers

TEST_F(ReaperTest, PassesAFenceWhenWhatWasUnderWayHasEnded) {
  bench_.Submit(PutOf("other", "v"));
  const auto writes = bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
  ASSERT_THAT(writes, SizeIs(1));
  bench_.Receive(Bench::Peer(3),
                 wire::QuietRequest{.op = 77, .version = 1, .fence = true, .partitions = {0}});
  bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_THAT(bench_.Sent<wire::FencePassed>(Bench::Peer(2)), IsEmpty());

  for (const uint64_t peer : {2, 3}) {
    bench_.Receive(Bench::Peer(peer), wire::WriteReply{.op = writes[0].op});
  }
  bench_.Sync();
  bench_.Advance(std::chrono::milliseconds(5));
  for (const uint64_t peer : {2, 3}) {
    const auto passed = bench_.Sent<wire::FencePassed>(Bench::Peer(peer));
    ASSERT_THAT(passed, SizeIs(1));
    EXPECT_EQ(passed[0].asker, Bench::Peer(3));
  }
  EXPECT_THAT(bench_.Sent<wire::QuietReply>(Bench::Peer(3)), IsEmpty()) << "others have not passed";
  for (const uint64_t peer : {2, 3}) {
    bench_.Receive(Bench::Peer(peer), wire::FencePassed{.op = 77, .asker = Bench::Peer(3)});
  }
  bench_.Advance(std::chrono::milliseconds(5));
  const auto replies = bench_.Sent<wire::QuietReply>(Bench::Peer(3));
  ASSERT_THAT(replies, SizeIs(1));
  EXPECT_THAT(replies[0].epochs, testing::ElementsAre(testing::Gt(0U)));
}

TEST_F(ReaperTest, AskersShareOneMessageOnceTheirRoundIsOnDisk) {
  const auto ask = [&](uint64_t peer, uint64_t id) {
    bench_.Receive(Bench::Peer(peer),
                   wire::QuietRequest{.op = id, .version = 1, .fence = true, .removal_round = 5});
  };
  ask(2, 70);
  bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_THAT(bench_.Sent<wire::FencePassed>(Bench::Peer(2)), IsEmpty()) << "not synced";
  Step();
  EXPECT_THAT(bench_.Sent<wire::FencePassed>(Bench::Peer(2)), SizeIs(1));
  for (const uint64_t peer : {2, 3}) {
    ask(peer, 77);
    Step();
  }
  Pass(seconds(1));
  const auto passed = bench_.Sent<wire::FencePassed>(Bench::Peer(2));
  ASSERT_THAT(passed, SizeIs(1));
  EXPECT_THAT(passed[0].more, SizeIs(1));
}

TEST_F(ReaperTest, AHintChangesTheEpochOfItsPartitionAlone) {
  const std::vector<uint32_t> partitions = {PartitionOf(key_), PartitionOf(key_) ^ 1};
  const auto epochs = [&] {
    bench_.Receive(Bench::Peer(3), wire::QuietRequest{.version = 1, .partitions = partitions});
    return bench_.Sent<wire::QuietReply>(Bench::Peer(3)).at(0).epochs;
  };
  const std::vector<uint64_t> before = epochs();
  ASSERT_THAT(before, testing::ElementsAre(testing::Gt(0U), testing::Gt(0U)));
  Hold(key_, RecordOf(6, 1, "v"), Bench::Peer(2));
  EXPECT_THAT(epochs(), testing::ElementsAre(0U, before[1]));
  Step();
  const auto sent = bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
  bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = sent.at(0).op});
  Step();
  EXPECT_THAT(epochs(), testing::ElementsAre(testing::Gt(before[0]), before[1]));
}

TEST_F(ReaperTest, NoRecordIsTakenFromAMemberWithAnOldDisk) {
  const auto tell = [&](uint64_t peer, RemovalMarks marks) {
    bench_.Receive(Bench::Peer(peer), wire::RemovalNotice{.marks = marks});
  };
  bench_.Receive(Bench::Peer(2),
                 wire::QuietRequest{.op = 70, .version = 1, .fence = true, .removal_round = 5});
  Step();
  for (const uint64_t peer : {2U, 3U}) {
    bench_.Receive(Bench::Peer(peer), wire::FencePassed{.op = 70, .asker = Bench::Peer(2)});
  }
  Step();
  const std::string key = KeyLedHere("deleted");
  tell(3, {.member_since = 1, .confirmed = 4});
  Hold(key, RecordOf(6, 1, "v"));
  EXPECT_TRUE(bench_.Stored(key).empty());
  tell(3, {.member_since = 1, .confirmed = 5});
  Hold(key, RecordOf(6, 1, "v"));
  EXPECT_FALSE(bench_.Stored(key).empty());
}

TEST_F(ReaperTest, WithAHintOrAnotherLayoutItIsNotQuiet) {
  EXPECT_TRUE(SaysQuiet());
  EXPECT_FALSE(SaysQuiet(2));
  Hold(key_, RecordOf(6, 1, "v"), Bench::Peer(2));
  EXPECT_FALSE(SaysQuiet());
}

// A hint that came back after a power loss would be news of what was forgotten meanwhile.
TEST_F(ReaperTest, AHintIsGoneOnceItsRemovalIsOnDisk) {
  bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
  Hold(key_, RecordOf(6, 1, "v"), Bench::Peer(2));
  bench_.Advance(std::chrono::milliseconds(5));
  const auto sent = bench_.Sent<wire::WriteRequest>(Bench::Peer(2));
  ASSERT_THAT(sent, SizeIs(1));
  bench_.Receive(Bench::Peer(2), wire::WriteReply{.op = sent[0].op});
  bench_.Sync(std::unexpected(Error{Code::kIo, "not synced"}));
  bench_.Advance(std::chrono::milliseconds(5));
  EXPECT_FALSE(SaysQuiet());
  Pass(seconds(1));
  EXPECT_TRUE(SaysQuiet());
}

// The schedule has only ranges, so live records are read too, and the budget allows hardly any.
class ThrottledReaperTest : public ReaperTest {
 protected:
  static constexpr size_t kKeys = 500;

  ThrottledReaperTest() : ReaperTest(Throttled()) {}

  static NodeOptions Throttled() {
    NodeOptions options = Options();
    options.garbage_entries_max = 4;
    options.background.bytes_per_second = 100;
    return options;
  }
  // How many tombstones the first round has, if each lies beside a live value of this size.
  size_t FoundBeside(size_t value_bytes) {
    const auto write = [&](const std::string& name, const lattice::Record& record) {
      bench_.Receive(Bench::Peer(2), wire::WriteRequest{.op = 0,
                                                        .key = KeyLedHere(name),
                                                        .record = storage::EncodeRecord(record),
                                                        .budget = seconds(1)});
      bench_.Sync();
    };
    for (size_t i = 0; i < kKeys; ++i) {
      write("dead" + std::to_string(i), Tombstone());
      write("live" + std::to_string(i), RecordOf(5, 7, std::string(value_bytes, 'v')));
    }
    UntilLevelling();
    return Confirm(true).size();
  }
};

TEST_F(ThrottledReaperTest, GarbagePaysForReadingTheLiveRecordsAroundIt) {
  EXPECT_GE(FoundBeside(50), kKeys);
}

TEST_F(ThrottledReaperTest, ASearchThatFindsLittleGarbageKeepsToTheBudget) {
  const size_t found = FoundBeside(5000);
  EXPECT_GT(found, 0u);
  EXPECT_LT(found, kKeys / 2);
}

}  // namespace
}  // namespace eddy::node

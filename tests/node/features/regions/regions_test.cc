// What replication between regions reads and writes. The protocol is tested by the simulator
// (tests/simulator/regions/region_world.h).
#include <algorithm>
#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/text/words.h"
#include "model/types/chunks/deleted_dots.h"
#include "node/background/parcel.h"
#include "node/features/regions/home_reports.h"
#include "node/features/regions/link_window.h"
#include "node/features/regions/outbox.h"
#include "node/features/regions/vote_lease.h"
#include "node/routing/bucket_regions.h"
#include "ring/planner.h"
#include "storage/features/outbox_rows.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

TEST(RegionShares, AreReadAsPeopleTypeThem) {
  const RegionShares expected = {{"eu", 3}, {"", 0}};
  for (const char* text : {"eu:3,default", " eu : 3 , default "})
    EXPECT_EQ(ParseRegionShares(text), expected) << text;
  EXPECT_EQ(FormatRegionShares(expected), "eu:3,default");
  EXPECT_EQ(ParseRegionShares(""), RegionShares());
  for (const char* text : {"eu,eu", "eu:0", "eu:17", "eu:", ":3", "eu;us", "eu us", "eu:3:3"}) {
    EXPECT_EQ(ParseRegionShares(text), std::nullopt) << text;
  }
}

TEST(Parcel, HoldsItsRecordsAndSurvivesDamage) {
  std::vector<wire::KeyedRecord> records;
  for (uint64_t i = 0; i < 100; ++i) {
    records.push_back(
        {storage::EncodeKey({i, "bucket", std::to_string(i)}), std::string(100, 'v')});
  }
  ParcelCodec codec;
  const std::string packed = codec.Pack(records);
  EXPECT_LT(packed.size(), 2000U);
  EXPECT_EQ(codec.Unpack(packed), records);
  for (size_t size = 0; size < packed.size(); ++size)
    EXPECT_EQ(codec.Unpack(packed.substr(0, size)), std::nullopt);
  records.back().key = "no key";
  EXPECT_EQ(codec.Unpack(codec.Pack(records)), std::nullopt);
}

TEST(RegionVoters, AllCountWhileTheirRegionIsBeingRemoved) {
  std::vector<ring::Member> members;
  for (uint64_t i = 1; i <= 5; ++i) {
    members.push_back(
        {.id = Bench::Peer(i), .name = std::to_string(i), .region = i <= 3 ? "eu" : "us"});
  }
  ring::LayoutHistory history(
      ring::PlanLayout({.members = members, .first_region = "eu"}).value().layout);
  members.resize(3);
  ASSERT_TRUE(history.Add(
      ring::PlanLayout({.members = members, .previous = &history.newest()}).value().layout));
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set(
      "locks", {.consistency = Consistency::kLinearizable, .regions = {{"eu", 3}, {"us", 2}}}));
  Peers peers(Bench::Self());
  Topology topology(LayoutOf(1), &peers);
  topology.Follow(history);
  topology.Follow(buckets);

  const Placement placement =
      topology.Place(ring::TokenOf("locks", "k"), buckets.Find("locks"), {}).value().placement;
  EXPECT_FALSE(placement.IsWriteQuorum(PlaceBit(0) | PlaceBit(1)))
      << "the other three were a majority";
  EXPECT_TRUE(placement.IsWriteQuorum(PlaceBit(0) | PlaceBit(1) | PlaceBit(3)));
}

// This node and its neighbours 2 and 3, which have both reported.
class NeighbourReports : public ::testing::Test {
 protected:
  NeighbourReports() {
    topology_.Follow(ring::LayoutHistory(LayoutOf(3)));
    for (const PeerIndex peer : topology_.neighbours()) {
      peers_.Up(peer, now_);
      Report(peer, kLongAgo);
    }
  }

  static constexpr MonotonicTime kLongAgo{std::chrono::seconds(1)};
  PeerIndex second() const { return *peers_.Find(Bench::Peer(2)); }
  PeerIndex third() const { return *peers_.Find(Bench::Peer(3)); }
  void Report(PeerIndex from, MonotonicTime active_until) {
    now_ += std::chrono::milliseconds(100);
    reports_.Receive(now_, now_, from,
                     {.homes = HomeSummary::OfMissing(now_, active_until).ToReport(now_)});
  }
  HomeSummary Summary() {
    reports_.ForgetLostNeighbours(peers_);
    return reports_.OfNeighbours(now_, peers_);
  }

  Peers peers_{Bench::Self()};
  Topology topology_{LayoutOf(1), &peers_};
  HomeReports reports_{&topology_};
  MonotonicTime now_{std::chrono::seconds(10)};
};

TEST_F(NeighbourReports, AMissingNodeCountsWhileAnotherOneAnswersIt) {
  EXPECT_TRUE(Summary().is_complete());
  peers_.Down(third(), /*closed=*/true);
  EXPECT_FALSE(Summary().is_complete());
  EXPECT_EQ(reports_.missing(), std::vector<NodeId>{Bench::Peer(3)});

  const MonotonicTime active_until = now_ + std::chrono::seconds(1);
  Report(second(), active_until);
  EXPECT_FALSE(Summary().is_complete());
  now_ = active_until;
  Report(second(), active_until);
  EXPECT_TRUE(Summary().is_complete());
  EXPECT_EQ(Summary().silent_regions, 0);
  now_ += VoteLease::kSilenceTime;
  Report(second(), active_until);
  EXPECT_NE(Summary().silent_regions, 0);
}

TEST_F(NeighbourReports, AMissingMajorityNeedsNobodysAnswers) {
  peers_.Down(second(), /*closed=*/true);
  peers_.Down(third(), /*closed=*/true);
  EXPECT_FALSE(Summary().is_complete());
  now_ += std::chrono::hours(1);
  EXPECT_FALSE(Summary().is_complete());
}

TEST_F(NeighbourReports, ANodeMayHaveJoinedARunThatEndedAfterItsReport) {
  Report(third(), now_);
  EXPECT_FALSE(Summary().is_complete());
  Report(second(), kLongAgo);
  EXPECT_TRUE(Summary().is_complete());
}

// This node is in eu, the first region. The last member is the region us.
ring::Layout EuAndUs(size_t members) {
  ring::PlanRequest request{.members = LayoutOf(members).members(), .first_region = "eu"};
  request.partition_bits = 4;
  for (ring::Member& member : request.members) member.region = "eu";
  request.members.back().region = "us";
  return ring::PlanLayout(request)->layout;
}

// Its neighbours may have handed its buckets to another region meanwhile.
TEST(VoteLease, EndsWithAStallAlthoughTheFirstRegionNeedsNoVote) {
  const ring::Layout layout = EuAndUs(2);
  Peers peers(Bench::Self());
  Topology topology(LayoutOf(1), &peers);
  topology.Follow(ring::LayoutHistory(layout));
  VoteLease lease(&topology);
  const MonotonicTime start(std::chrono::seconds(10));
  lease.Tick(start, MonotonicTime::max());
  EXPECT_TRUE(lease.IsHeldSince(start + VoteLease::kStallMax, start));

  const MonotonicTime resumed = start + 2 * VoteLease::kStallMax;
  EXPECT_FALSE(lease.IsHeldSince(resumed, start));
  lease.Tick(resumed, MonotonicTime::max());
  EXPECT_FALSE(lease.IsHeldSince(resumed, start));
  EXPECT_TRUE(lease.IsHeldSince(resumed, resumed));
}

// The failure detector may take much longer to notice the cut than the other side does.
TEST(RegionVote, EndsSoonAfterMostOfTheRegionHasFallenSilent) {
  Bench bench(EuAndUs(4), {.partition_bits = 4}, {});
  bench.GrantLeases();
  const auto gives_vote_after = [&](int ticks, bool neighbour_answers) {
    for (int tick = 0; tick < ticks; ++tick) {
      bench.Advance(std::chrono::milliseconds(50));
      for (const auto& asked : bench.Sent<wire::LagRequest>(Bench::Peer(2))) {
        if (neighbour_answers) bench.Receive(Bench::Peer(2), wire::LagReply{.op = asked.op});
      }
    }
    bench.Receive(Bench::Peer(4), wire::LagRequest{.wants_vote = true});
    return bench.Sent<wire::LagReply>(Bench::Peer(4)).at(0).homes.value().gives_vote;
  };
  EXPECT_TRUE(gives_vote_after(10, /*neighbour_answers=*/true));
  EXPECT_FALSE(gives_vote_after(25, /*neighbour_answers=*/false));
}

// A round between regions is slow. If the next one had always begun, no read would end.
TEST(FarReader, AsksForRoundsLessOftenWhileTheyDoNotSettleItsKey) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set(
      "b", {.consistency = Consistency::kLinearizable, .regions = {{"us", 1}, {"eu", 2}}}));
  Bench bench(EuAndUs(3), {.partition_bits = 4}, buckets);
  bench.GrantLeases();
  uint64_t rounds = 0;
  for (int tick = 0; tick < 300; ++tick) {
    if (tick % 50 == 0) bench.Submit(GetOf("k"));
    bench.Advance(std::chrono::milliseconds(10));
    bench.Sync();
    storage::Voted begun;
    begun.promised.number = 1 + rounds;
    for (const NodeId peer : {Bench::Peer(2), Bench::Peer(3)}) {
      for (const auto& read : bench.Sent<wire::ReadRequest>(peer)) {
        bench.Receive(peer, wire::ReadReply{.op = read.op, .record = storage::EncodeVoted(begun)});
      }
      for (const auto& round : bench.Sent<wire::ForwardRequest>(peer)) {
        ++rounds;
        bench.Receive(peer, wire::ForwardReply{.op = round.op});
      }
    }
  }
  EXPECT_GE(rounds, 3U);
  EXPECT_LE(rounds, 6U);
}

// The wall clock may have been set back since, by any amount.
TEST(Outbox, KnowsNoAgeOfAPageFromBeforeTheRestart) {
  const Outbox outbox(/*boot=*/2, {});
  const Now written{MonotonicTime(std::chrono::seconds(7)), WallTime(std::chrono::seconds(9))};
  EXPECT_EQ(outbox.TimeOf({.boot = 2, .at = written}), written.monotonic);
  EXPECT_EQ(outbox.TimeOf({.boot = 1, .at = written}), std::nullopt);
}

// A sender with an endless backlog, on a link with that rate and a round trip of 450 ms.
struct WindowUse {
  double share_of_rate = 0;
  Duration longest_queue{};
};
WindowUse UseLink(int64_t bytes_per_ms, Duration length) {
  constexpr Duration kRoundTrip = std::chrono::milliseconds(450);
  struct Sent {
    MonotonicTime at;
    MonotonicTime answered_at;
    size_t bytes;
  };
  LinkWindow window(size_t{32} << 20);
  window.NoteFull(true);
  const MonotonicTime start(std::chrono::seconds(1));
  MonotonicTime free_at = start;
  std::deque<Sent> in_flight;
  size_t bytes_in_flight = 0;
  size_t answered = 0;
  WindowUse use;
  for (MonotonicTime now = start; now < start + length; in_flight.pop_front()) {
    while (bytes_in_flight < window.bytes()) {
      const size_t bytes = window.parcel_bytes();
      free_at =
          std::max(free_at, now) + Duration(static_cast<int64_t>(bytes) * 1000 / bytes_per_ms);
      use.longest_queue = std::max(use.longest_queue, free_at - now);
      in_flight.push_back({now, free_at + kRoundTrip, bytes});
      bytes_in_flight += bytes;
    }
    const Sent& sent = in_flight.front();
    now = sent.answered_at;
    window.Answered(now, sent.at, sent.bytes, bytes_in_flight);
    bytes_in_flight -= sent.bytes;
    answered += sent.bytes;
  }
  use.share_of_rate =
      static_cast<double>(answered * 1000) / static_cast<double>(bytes_per_ms * length.count());
  return use;
}

TEST(LinkWindow, FillsALongLinkSoonAndKeepsItsQueueShorterThanTheLease) {
  for (const int64_t bytes_per_ms : {1'250, 12'500, 50'000}) {
    const WindowUse use = UseLink(bytes_per_ms, std::chrono::seconds(5));
    EXPECT_GT(use.share_of_rate, 0.7) << bytes_per_ms;
    EXPECT_LT(use.longest_queue, std::chrono::seconds(1)) << bytes_per_ms;
  }
}

// This node is the region eu, and peer 2 is the region us, which answers no parcel.
class ParcelsTest : public testing::Test {
 protected:
  static ring::Layout TwoRegions() {
    ring::PlanRequest request{.members = LayoutOf(2).members(), .first_region = "eu"};
    request.members[0].region = "eu";
    request.members[1].region = "us";
    return ring::PlanLayout(request)->layout;
  }
  static BucketTable Buckets() {
    BucketTable buckets;
    BucketProperties properties;
    properties.n = 1;
    EXPECT_TRUE(buckets.Set("b", properties).has_value());
    BucketProperties at_home = properties;
    at_home.home = "eu";
    EXPECT_TRUE(buckets.Set("queues", at_home).has_value());
    properties.w_regions = 2;
    EXPECT_TRUE(buckets.Set("orders", properties).has_value());
    return buckets;
  }

  void Put(const std::string& bucket, int keys, size_t value_bytes) {
    for (int each = 0; each < keys; ++each) {
      wire::ClientRequest request = PutOf(std::to_string(++key_), std::string(value_bytes, 'v'));
      request.bucket = bucket;
      bench_.Submit(std::move(request));
    }
  }
  size_t RecordsSent() {
    bench_.Sync();
    for (int tick = 0; tick < 4; ++tick) bench_.Advance(std::chrono::milliseconds(25));
    size_t records = 0;
    for (const wire::Parcel& parcel : bench_.Sent<wire::Parcel>(Bench::Peer(2))) {
      records += ParcelCodec().Unpack(parcel.compressed)->size();
    }
    return records;
  }

  void SetUp() override { bench_.GrantLeases(); }

  static constexpr size_t kWindowBytes = size_t{256} << 10;  // of a new link
  static constexpr size_t kLarge = 4000;
  Bench bench_{TwoRegions(), {}, Buckets()};
  int key_ = 0;
};

TEST_F(ParcelsTest, TheFirstBacklogStaysWithinTheWindow) {
  bench_.PeerDown(Bench::Peer(2));
  EXPECT_EQ(RecordsSent(), 0U);
  Put("b", 500, kLarge);
  EXPECT_EQ(RecordsSent(), 0U);
  bench_.PeerUp(Bench::Peer(2));
  const size_t bytes = RecordsSent() * kLarge;
  EXPECT_GT(bytes, kWindowBytes / 2);
  EXPECT_LT(bytes, kWindowBytes * 3 / 2);
}

TEST_F(ParcelsTest, WritesThatClientsAwaitHaveHalfAWindowBesideAnOverfilledOne) {
  Put("b", 300, 1);
  ASSERT_EQ(RecordsSent(), 300U);
  // The sender now expects small records.
  Put("b", 500, kLarge);
  ASSERT_GT(RecordsSent() * kLarge, 2 * kWindowBytes);

  Put("orders", 1, kLarge);
  EXPECT_EQ(RecordsSent(), 1U);
  Put("orders", 100, kLarge);
  EXPECT_LE(RecordsSent() * kLarge, kWindowBytes / 2);
}

class LargeDeleteParcelsTest : public ParcelsTest {
 protected:
  // Deletes a large set while the other region is away. That then refuses each parcel so often that
  // every record also travels by itself.
  void ExpectNoChunkWithoutNote(const std::string& bucket, bool reads_first) {
    bench_.Receive(Bench::Peer(2),
                   wire::LayoutNews{.history = ring::LayoutHistory(bench_.layout()).Encode(),
                                    .stage = {},
                                    .settings = {},
                                    .disk_format = storage::kFormatVersion,
                                    .common_format = storage::kFormatVersion});
    bench_.PeerDown(Bench::Peer(2));
    std::vector<std::string> add = {"SADD"};
    for (int i = 0; i < 150; ++i) add.push_back("a rather long member " + std::to_string(i));
    Await(Run(bucket, {add.begin(), add.end()}));
    bench_.HoldStore();
    // The next commands wait behind this one, and share a run.
    Run(bucket, {"SADD", "last"});
    if (reads_first) Run(bucket, {"SMEMBERS"});
    const uint64_t ticket = Run(bucket, {"DEL"});
    bench_.ReleaseStore();
    Await(ticket);

    bench_.PeerUp(Bench::Peer(2));
    size_t parcels_with_chunks = 0;
    for (int attempt = 0; attempt < 6; ++attempt) {
      for (const auto& records : RefuseParcels()) {
        if (storage::ChunkIn(records.back().key).empty()) continue;
        ++parcels_with_chunks;
        ASSERT_EQ(records.front().key, storage::KeyWithoutChunk(records.back().key));
        const auto own = storage::DecodeRecord(records.front().record);
        ASSERT_TRUE(own.has_value());
        EXPECT_FALSE(types::DeletedDots::NotedIn(own->context()).empty());
      }
    }
    EXPECT_GT(parcels_with_chunks, 20U);
  }

 private:
  uint64_t Run(const std::string& bucket, const std::vector<std::string_view>& words) {
    wire::ClientRequest request = PutOf("members", "");
    request.bucket = bucket;
    request.deadline = std::chrono::seconds(10);
    request.action = wire::EditAction{.words = PackWords(words)};
    return bench_.Submit(std::move(request));
  }
  void Await(uint64_t ticket) {
    for (int tick = 0; tick < 400 && bench_.Reply(ticket) == nullptr; ++tick) {
      bench_.Sync();
      bench_.Advance(std::chrono::milliseconds(25));
    }
    ASSERT_NE(bench_.Reply(ticket), nullptr);
    const wire::ClientReply& reply = *bench_.Reply(ticket);
    EXPECT_EQ(reply.error.value_or(Error()).text, "");
  }
  std::vector<std::vector<wire::KeyedRecord>> RefuseParcels() {
    const auto refusal = static_cast<char>(wire::ParcelReply::Outcome::kTryAgain);
    for (int tick = 0; tick < 4; ++tick) {
      bench_.Sync();
      bench_.Advance(std::chrono::milliseconds(25));
    }
    std::vector<std::vector<wire::KeyedRecord>> parcels;
    for (const wire::Parcel& parcel : bench_.Sent<wire::Parcel>(Bench::Peer(2))) {
      const size_t records = parcels.emplace_back(*ParcelCodec().Unpack(parcel.compressed)).size();
      bench_.Receive(Bench::Peer(2),
                     wire::ParcelReply{.op = parcel.op, .outcomes = std::string(records, refusal)});
    }
    return parcels;
  }
};

TEST_F(LargeDeleteParcelsTest, NoChunkArrivesBeforeTheNote) {
  ExpectNoChunkWithoutNote("b", false);
}

TEST_F(LargeDeleteParcelsTest, AlsoIfItsRunHasReadAllChunks) {
  ExpectNoChunkWithoutNote("b", true);
}

TEST_F(LargeDeleteParcelsTest, AlsoInABucketWithAHome) {
  ExpectNoChunkWithoutNote("queues", false);
}

TEST(OutboxSizes, AreKnownToWithinAPercentOfTheWhole) {
  constexpr uint64_t kPages = 20'000;
  Random random(1);
  storage::OutboxSizes sizes;
  std::vector<uint64_t> before = {0};
  for (uint64_t page = 0; page < kPages; ++page) {
    const uint64_t bytes = random.Between(50, 500);
    sizes.Add(page, bytes);
    before.push_back(before.back() + bytes);
  }
  for (uint64_t page = 0; page < kPages; ++page) {
    const uint64_t exact = before.back() - before[page];
    ASSERT_GE(sizes.BytesFrom(page), exact);
    ASSERT_LE(sizes.BytesFrom(page), exact + before.back() / 100);
  }
  EXPECT_EQ(sizes.BytesFrom(kPages), 0U);
}

}  // namespace
}  // namespace eddy::node

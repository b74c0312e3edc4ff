// Transports of several nodes in one loop, over real loopback sockets: who connects with whom, who
// is refused and told why, and what becomes of messages when a peer is slow, silent or gone.
#include "server/peers/peer_transport.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/loop.h"
#include "tests/server/members.h"
#include "tests/server/native_frames.h"

namespace eddy::server {
namespace {

using testing::HasSubstr;

class TransportLog final : public LogSink {
 public:
  void Log(LogLevel, std::string_view text) override { all += std::string(text) + '\n'; }
  std::string all;
};

// A node as far as its transport can tell.
class Peer final : public PeerHandler {
 public:
  Peer(TestLoop* loop, const MonotonicTime* time, std::string cluster, std::vector<Seed> seeds,
       size_t self, PeerOptions options = {})
      : time_(time) {
    id = IdOf(seeds[self].name);
    options.hello = {
        .cluster = cluster,
        .software = options.hello.software.empty() ? "eddyd test" : options.hello.software,
        .node = id,
        .node_name = seeds[self].name,
        .doors = {.host = seeds[self].host, .native = 1234, .peer = seeds[self].peer_port}};
    options.seeds.assign(seeds.begin() + static_cast<std::ptrdiff_t>(self) + 1, seeds.end());
    options.seeds_dialled = options.seeds.size();
    options.seeds.insert(options.seeds.end(), seeds.begin(),
                         seeds.begin() + static_cast<std::ptrdiff_t>(self));
    options.host = seeds[self].host;
    options.port = seeds[self].peer_port;
    transport = std::make_unique<PeerTransport>(loop->get(), options, this, &log, Random(self));
  }

  void OnPeerUp(NodeId peer) override { ++up[peer]; }
  void OnPeerDown(NodeId peer, bool closed) override {
    ++down[peer];
    if (closed) ++ended[peer];
  }
  void OnPeerMessage(NodeId from, wire::PeerMessage&& message) override {
    received.emplace_back(from, std::move(message));
  }
  void OnPeerTick(uint64_t tick) override { ticks.emplace_back(tick, received.size()); }
  void OnPeerTransfers(NodeId peer) override { ++transfers[peer]; }
  MonotonicTime clock() override { return *time_; }

  bool Connected(const Peer& other) { return up[other.id] > down[other.id]; }
  ring::Doors DoorsOf(const Peer& other) { return *transport->DoorsOf(other.id); }

  NodeId id;
  TransportLog log;
  std::map<NodeId, int> up;
  std::map<NodeId, int> down;
  std::map<NodeId, int> ended;
  std::map<NodeId, int> transfers;
  std::vector<std::pair<NodeId, wire::PeerMessage>> received;
  std::vector<std::pair<uint64_t, size_t>> ticks;  // each with the number of earlier messages
  storage::HistoryClock history{7, {}};
  std::unique_ptr<PeerTransport> transport;

 private:
  const MonotonicTime* const time_;
};

class PeerTransportTest : public testing::Test {
 protected:
  void SetUp() override {
    seeds_ = {{"a", "127.0.0.1", FreePeerPort(), ""}, {"b", "127.0.0.1", FreePeerPort(), ""}};
    loop_.turn = [this] {
      for (const auto& peer : peers_) {
        peer->transport->Tick(time_);
        peer->transport->Flush();
      }
      if (time_runs_) time_ += std::chrono::milliseconds(10);
    };
  }
  void TearDown() override {
    while (!peers_.empty()) Stop(peers_.back().get());
    for (const int fd : reserved_) ::close(fd);
  }

  // A port that nobody listens on. It stays bound, or the system could give it to another socket.
  uint16_t FreePeerPort() {
    const int fd = reserved_.emplace_back(::socket(AF_INET, SOCK_STREAM, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    CHECK(::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0);
    const int on = 1;
    CHECK(::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0);
    socklen_t size = sizeof(address);
    CHECK(::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
    return ntohs(address.sin_port);
  }

  Peer* Start(size_t self, std::string cluster, std::vector<Seed> seeds, PeerOptions options = {}) {
    peers_.push_back(std::make_unique<Peer>(&loop_, &time_, std::move(cluster), std::move(seeds),
                                            self, options));
    EXPECT_TRUE(peers_.back()->transport->Listen().has_value());
    return peers_.back().get();
  }
  Peer* Start(size_t self, PeerOptions options = {}) {
    return Start(self, "test", seeds_, options);
  }
  void Stop(Peer* peer) {
    peer->transport->Close();
    ASSERT_TRUE(loop_.Until([&] { return peer->transport->empty(); }));
    std::erase_if(peers_, [peer](const auto& each) { return each.get() == peer; });
  }
  bool Connect(Peer* a, Peer* b) {
    return loop_.Until([&] { return a->Connected(*b) && b->Connected(*a); });
  }
  // Whether a message arrives before the connection breaks. Time passes only with the bytes, by
  // `step` for each iteration that reads some. If every iteration counted, a TCP pause of a few
  // milliseconds would look like a silence of seconds.
  bool ArrivesSlowly(Peer* from, Peer* to, Duration step) {
    time_runs_ = false;
    uint64_t bytes = 0;
    const bool has_ended = loop_.Until([&] {
      const uint64_t before = std::exchange(bytes, to->transport->bytes_read());
      if (bytes > before) time_ += step;
      return !to->received.empty() || from->down[to->id] + to->down[from->id] > 0;
    });
    time_runs_ = true;
    return has_ended && to->received.size() == 1;
  }

  MonotonicTime time_{std::chrono::hours(1)};
  bool time_runs_ = true;
  TestLoop loop_;
  std::vector<int> reserved_;
  std::vector<Seed> seeds_;
  std::vector<std::unique_ptr<Peer>> peers_;
};

TEST_F(PeerTransportTest, ConnectsEachPairOnceAndLearnsDoors) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  for (int i = 0; i < 100; ++i) loop_.Step();
  EXPECT_EQ(a->transport->counters().connections_made, 1u);
  EXPECT_EQ(b->transport->counters().connections_made, 1u);
  EXPECT_EQ(a->DoorsOf(*b).native, 1234);
  EXPECT_EQ(b->DoorsOf(*a).native, 1234);
}

TEST_F(PeerTransportTest, ANewTickPrecedesTheNextMessageOfEachConnection) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  a->transport->SendTicksOf(&a->history);
  ASSERT_TRUE(Connect(a, b));
  const auto send = [&] {
    const size_t before = b->received.size();
    wire::ReadReply reply;
    reply.op = 1;
    a->transport->Send(b->id, reply);
    EXPECT_TRUE(loop_.Until([&] { return b->received.size() > before; }));
  };
  send();
  send();
  a->history.Advance(WallTime(std::chrono::seconds(8)));
  send();
  EXPECT_EQ(b->ticks, (std::vector<std::pair<uint64_t, size_t>>{{7, 0}, {8, 2}}));
  Stop(b);
  b = Start(1);
  ASSERT_TRUE(loop_.Until([&] { return a->up[b->id] == 2 && b->Connected(*a); }));
  send();
  EXPECT_EQ(b->ticks.size(), 1u);
}

TEST_F(PeerTransportTest, OfTwoCopiesOfANodeTheLaterOneIsRefused) {
  const auto start = [&](size_t self, const std::vector<Seed>& seeds, int second) {
    Peer* const peer = Start(self, "test", seeds);
    peer->transport->SetStart(WallTime(std::chrono::seconds(second)));
    peer->transport->SetCluster(Digest{1, 1}, {MemberOf(seeds_[0]), MemberOf(seeds_[1])});
    return peer;
  };
  Peer* a = start(0, seeds_, 1);
  Peer* b = start(1, seeds_, 1);
  ASSERT_TRUE(Connect(a, b));
  std::vector<Seed> elsewhere = seeds_;
  elsewhere[1].peer_port = FreePeerPort();
  Peer* copy = start(1, elsewhere, 2);

  ASSERT_TRUE(loop_.Until([&] { return copy->transport->is_second_copy(); }));
  ASSERT_TRUE(Connect(a, b));
  EXPECT_FALSE(b->transport->is_second_copy());
  EXPECT_TRUE(a->transport->SecondCopies(time_).contains("b"));
  const PeerTransport::Counters before = a->transport->counters();
  ASSERT_TRUE(loop_.Until([&] { return a->transport->counters().refusals > before.refusals; }));
  EXPECT_EQ(a->transport->counters().connections_made, before.connections_made);
}

TEST(SecondCopyDetector, AProcessAtAnotherAddressReplacesOnlyASilentOne) {
  const MonotonicTime start(std::chrono::hours(1));
  SecondCopyDetector silent;
  silent.NoteConnected(1);
  EXPECT_TRUE(silent.Defer(start, 2));
  silent.NoteHeard(start);
  SecondCopyDetector alive = silent;
  EXPECT_FALSE(silent.IsCopy(2));
  EXPECT_FALSE(silent.Defer(start + SecondCopyDetector::kWaitMax, 2));
  alive.NoteHeard(start + SecondCopyDetector::kAliveAfter);
  EXPECT_TRUE(alive.IsCopy(2));
}

TEST(SecondCopyDetector, ARestartIsNoCopyEvenIfAnOldHelloArrivesLate) {
  SecondCopyDetector processes;
  processes.NoteConnected(1);
  EXPECT_FALSE(processes.IsCopy(2));
  processes.NoteConnected(2);
  processes.NoteConnected(1);
  processes.NoteClosed();
  EXPECT_FALSE(processes.IsCopy(2));
}

// A connection that replaces another one fails the requests that are under way.
TEST_F(PeerTransportTest, AMemberThatIsAlsoASeedIsConnectedOnce) {
  const std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  for (int order = 0; order < 2; ++order) {
    std::swap(seeds_[0], seeds_[1]);
    Peer* a = Start(0);
    Peer* b = Start(1);
    for (Peer* peer : {a, b}) peer->transport->SetCluster(Digest{1, 1}, members);
    ASSERT_TRUE(Connect(a, b));
    for (int i = 0; i < 500; ++i) loop_.Step();
    for (Peer* peer : {a, b}) EXPECT_EQ(peer->transport->counters().connections_made, 1u);
    for (Peer* peer : {a, b}) Stop(peer);
  }
}

TEST_F(PeerTransportTest, MembersThatDialEachOtherAreConnectedOnce) {
  const std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  for (int lead = -4; lead <= 4; ++lead) {
    SCOPED_TRACE(lead);
    Peer* first = Start(0, "test", {seeds_[lead < 0 ? 0 : 1]}, {.dial_out_of_turn_after = {}});
    Peer* second = Start(0, "test", {seeds_[lead < 0 ? 1 : 0]}, {.dial_out_of_turn_after = {}});
    first->transport->SetCluster(Digest{1, 1}, members);
    for (int i = 0; i < std::abs(lead); ++i) loop_.Step();
    second->transport->SetCluster(Digest{1, 1}, members);
    ASSERT_TRUE(Connect(first, second));
    for (int i = 0; i < 500; ++i) loop_.Step();
    for (const Peer* peer : {first, second}) {
      EXPECT_EQ(peer->transport->counters().connections_made, 1u);
      EXPECT_THAT(peer->log.all, testing::Not(HasSubstr("cannot reach")));
    }
    for (Peer* peer : {first, second}) Stop(peer);
  }
}

TEST_F(PeerTransportTest, AnAddressThatAcceptsAndNeverAnswersKeepsNoMemberOut) {
  if (IdOf(seeds_[1].name) < IdOf(seeds_[0].name)) std::swap(seeds_[0], seeds_[1]);
  std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  members[1].doors.peer = FreePeerPort();
  ASSERT_EQ(::listen(reserved_.back(), 64), 0);
  Peer* smaller = Start(0, "test", {seeds_[0]});
  Peer* moved = Start(0, "test", {seeds_[1]});
  for (Peer* peer : {smaller, moved}) peer->transport->SetCluster(Digest{1, 1}, members);
  EXPECT_TRUE(Connect(smaller, moved));
}

TEST_F(PeerTransportTest, FindsAMemberAtTheAddressOfItsSeed) {
  std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  for (ring::Member& member : members) member.doors.peer = FreePeerPort();
  Peer* a = Start(0);
  Peer* b = Start(1);
  for (Peer* peer : {a, b}) peer->transport->SetCluster(Digest{1, 1}, members);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, KeepsALearntAddressUntilTheLayoutHasAnother) {
  std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  PeerTransport& transport = *Start(0)->transport;
  transport.SetCluster(Digest{1, 1}, members);
  transport.Learn(members[1].id, "127.0.0.2", members[1].doors.peer);
  transport.SetCluster(Digest{1, 1}, members);
  EXPECT_EQ(transport.DoorsOf(members[1].id)->host, "127.0.0.2");
  members[1].doors.host = "127.0.0.3";
  transport.SetCluster(Digest{1, 1}, members);
  EXPECT_EQ(transport.DoorsOf(members[1].id)->host, "127.0.0.3");
}

TEST_F(PeerTransportTest, DeliversMessagesInOrderBothWays) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  for (uint64_t i = 0; i < 1000; ++i) {
    a->transport->Send(b->id, wire::ReadRequest{.op = i, .key = std::string(i + 1, 'k')});
    b->transport->Send(a->id, wire::WriteReply{.op = i});
  }
  ASSERT_TRUE(
      loop_.Until([&] { return a->received.size() == 1000 && b->received.size() == 1000; }));
  for (uint64_t i = 0; i < 1000; ++i) {
    EXPECT_EQ(b->received[i].first, a->id);
    EXPECT_EQ(std::get<wire::ReadRequest>(b->received[i].second).op, i);
    EXPECT_EQ(std::get<wire::WriteReply>(a->received[i].second).op, i);
  }
}

TEST_F(PeerTransportTest, OneMessageGoesToSeveralWhoeverOfThemCanBeReached) {
  seeds_.push_back({"c", "127.0.0.1", FreePeerPort(), ""});
  Peer* a = Start(0);
  Peer* b = Start(1);
  Peer* c = Start(2);
  ASSERT_TRUE(Connect(a, b));
  ASSERT_TRUE(Connect(a, c));
  // Small and large ones lie in different buffers.
  for (const size_t bytes : {10u, 1'000'000u, 100u}) {
    const wire::WriteRequest write{.op = bytes, .key = "k", .record = std::string(bytes, 'r')};
    a->transport->Send(IdOf("stranger"), write, std::vector{b->id, c->id});
    a->transport->Send(c->id, write, std::vector{IdOf("stranger"), b->id});
  }
  for (const Peer* peer : {b, c}) {
    ASSERT_TRUE(loop_.Until([&] { return peer->received.size() == 6; }));
    for (size_t i = 0; i < 6; ++i) {
      const auto& write = std::get<wire::WriteRequest>(peer->received[i].second);
      EXPECT_EQ(write.op, std::vector({10u, 1'000'000u, 100u})[i / 2]);
      EXPECT_EQ(write.record, std::string(write.op, 'r'));
    }
  }
  EXPECT_EQ(a->transport->counters().messages_dropped, 6u);
}

TEST_F(PeerTransportTest, LargeMessagesAndSmallOnesOfOneTurnArriveInTheirOrder) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  for (uint64_t i = 1; i <= 40; ++i) {
    const std::string record(i % 3 == 0 ? 10 : 300'000 * (i % 5), static_cast<char>('a' + i % 26));
    a->transport->Send(b->id, wire::WriteRequest{.op = i, .key = "k", .record = record});
    if (i % 7 == 0) loop_.Step();
  }
  ASSERT_TRUE(loop_.Until([&] { return b->received.size() == 40; }));
  for (uint64_t i = 1; i <= 40; ++i) {
    const auto& write = std::get<wire::WriteRequest>(b->received[i - 1].second);
    ASSERT_EQ(write.op, i);
    EXPECT_EQ(write.record.size(), i % 3 == 0 ? 10 : 300'000 * (i % 5));
    EXPECT_EQ(write.record.find_first_not_of(static_cast<char>('a' + i % 26)), std::string::npos);
  }
  EXPECT_EQ(a->transport->unsent_bytes(), 0u);
}

TEST_F(PeerTransportTest, CarriesTheLargestRecordOverASlowLink) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  const wire::PeerMessage message =
      wire::WriteRequest{.op = 1, .key = "k", .record = std::string(kRecordBytesMax, 'r')};
  // b waits for an answer while the record is on its way.
  a->transport->Send(b->id, message);
  b->transport->Send(a->id, wire::ReadRequest{.op = 2, .key = "k"});
  ASSERT_TRUE(ArrivesSlowly(a, b, std::chrono::milliseconds(500))) << a->log.all << b->log.all;
  EXPECT_TRUE(b->received[0].second == message);
  EXPECT_GT(a->transfers[b->id], 0);
  EXPECT_GT(b->transfers[a->id], 0);
}

TEST_F(PeerTransportTest, ReportsNoProgressOfAMessageThatArrivesQuickly) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  time_runs_ = false;
  a->transport->Send(b->id, wire::WriteRequest{.key = "k", .record = std::string(8 << 20, 'r')});
  ASSERT_TRUE(loop_.Until([&] { return !b->received.empty(); }));
  EXPECT_TRUE(a->transfers.empty() && b->transfers.empty());
}

TEST_F(PeerTransportTest, LetsAMessageArriveForMinutes) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  a->transport->Send(b->id,
                     wire::WriteRequest{.key = "k", .record = std::string(kRecordBytesMax, 'r')});
  EXPECT_TRUE(ArrivesSlowly(a, b, std::chrono::seconds(5))) << b->log.all;
}

TEST_F(PeerTransportTest, GivesUpAPeerThatIsSilentAfterALargeMessage) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  // b gets the record and never answers, so only its reports on the way keep the connection.
  a->transport->Send(
      b->id, wire::WriteRequest{.op = 1, .key = "k", .record = std::string(kRecordBytesMax, 'r')});
  ASSERT_TRUE(ArrivesSlowly(a, b, std::chrono::milliseconds(500))) << a->log.all;
  ASSERT_TRUE(loop_.Until([&] { return a->down[b->id] == 1; }));
  EXPECT_THAT(a->log.all, HasSubstr("asked and has not answered"));
}

TEST_F(PeerTransportTest, DropsAndCountsWhatHasNoWay) {
  Peer* a = Start(0);
  a->transport->Send(IdOf("b"), wire::WriteReply{.op = 1});
  a->transport->Send(IdOf("stranger"), wire::WriteReply{.op = 2});
  EXPECT_EQ(a->transport->counters().messages_dropped, 2u);
}

TEST_F(PeerTransportTest, DropsWhatAPeerIsTooSlowToTake) {
  Peer* a = Start(0, {.queues_bytes_max = 1'000'000});
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  // Nothing moves while the loop stands still.
  const wire::WriteRequest message{.op = 1, .key = "k", .record = std::string(100'000, 'r')};
  for (int i = 0; i < 100; ++i) a->transport->Send(b->id, message);
  EXPECT_EQ(a->transport->counters().messages_sent, 11u);
  EXPECT_EQ(a->transport->counters().messages_dropped, 89u);
  a->transport->Send(b->id, wire::ForwardRequest{.op = 2, .request = {.bucket = "b", .key = "k"}});
  EXPECT_EQ(a->transport->counters().messages_dropped, 89u) << "no hint would replace a forward";
  EXPECT_TRUE(loop_.Until([&] { return b->received.size() == 12; }));
}

TEST_F(PeerTransportTest, SendsAllPartsOfAWriteThatIsLargerThanTheQueue) {
  Peer* a = Start(0, {.queues_bytes_max = 100'000});
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  const std::string record(200'000, 'r');
  for (const uint64_t op : {1U, 2U}) {
    for (const char* key : {"a", "b", "c", "d"}) {
      a->transport->Send(b->id, wire::WriteRequest{.op = op, .key = key, .record = record});
    }
  }
  EXPECT_EQ(a->transport->counters().messages_dropped, 4u) << "all of the second write";
  EXPECT_TRUE(loop_.Until([&] { return b->received.size() == 4; }));
}

TEST_F(PeerTransportTest, HasRoomForOthersBehindALargeMessageWhileThatWaits) {
  Peer* a = Start(0, {.queues_bytes_max = 1'000'000});
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  const auto send = [&](size_t bytes, int times) {
    const wire::WriteRequest message{.op = 1, .key = "k", .record = std::string(bytes, 'r')};
    for (int i = 0; i < times; ++i) a->transport->Send(b->id, message);
  };
  send(5'000'000, 1);
  send(100'000, 20);
  EXPECT_EQ(a->transport->counters().messages_sent, 11u);
  ASSERT_TRUE(loop_.Until([&] { return b->received.size() == 11; }));
  ASSERT_TRUE(loop_.Until([&] { return a->transport->unsent_bytes() == 0; }));
  send(100'000, 100);
  EXPECT_EQ(a->transport->counters().messages_sent, 22u);
}

TEST_F(PeerTransportTest, ConnectsAgainAfterAPeerWasGone) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  const NodeId id = b->id;
  Stop(b);
  ASSERT_TRUE(loop_.Until([&] { return a->down[id] == 1; }));
  EXPECT_THAT(a->log.all, HasSubstr("lost the connection with b"));
  b = Start(1);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, DialsOftenAtFirstAndThenLess) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  Peer* dialler = a;
  Stop(b);
  const MonotonicTime begin = time_;
  ASSERT_TRUE(loop_.Until([&] { return time_ - begin > std::chrono::seconds(30); }));
  EXPECT_THAT(dialler->log.all, HasSubstr("connection refused; retrying"));
  // At the slowest every half second, so the log would have some 60 lines and has one in ten
  // seconds.
  EXPECT_LE(std::count(dialler->log.all.begin(), dialler->log.all.end(), '\n'), 5);
}

TEST_F(PeerTransportTest, RefusesANodeOfAnotherClusterAndBothSidesSayWhy) {
  Peer* a = Start(0);
  Peer* foreign = Start(1, "other", seeds_);
  ASSERT_TRUE(loop_.Until([&] {
    return a->transport->counters().refusals > 0 && foreign->transport->counters().refusals > 0;
  }));
  for (const std::string& log : {a->log.all, foreign->log.all}) {
    EXPECT_THAT(log, HasSubstr("'test'"));
    EXPECT_THAT(log, HasSubstr("'other'"));
  }
  EXPECT_TRUE(a->up.empty());
  EXPECT_TRUE(foreign->up.empty());
}

TEST_F(PeerTransportTest, RefusesAPeerThatIsTooOldAndNamesTheWayForward) {
  PeerOptions old;
  old.hello.software = "eddyd 0.5.0+7fbac61";
  for (const size_t self : {0u, 1u}) {  // the one that dials, and the one that is dialled
    Peer* current = Start(self);
    Peer* other = Start(1 - self, old);
    ASSERT_TRUE(loop_.Until([&] { return current->transport->counters().refusals > 0; }));
    EXPECT_THAT(current->log.all, HasSubstr("upgrade every node to 0.6 first"));
    EXPECT_TRUE(current->up.empty());
    Stop(current);
    Stop(other);
  }
}

TEST_F(PeerTransportTest, DropsThePreviousReleaseWhenTheUpgradeIsFinished) {
  PeerOptions old;
  old.hello.software = "eddyd 0.6.0+9238792";
  Peer* current = Start(0);
  Start(1, old);
  ASSERT_TRUE(loop_.Until([&] { return !current->up.empty(); }));
  current->transport->RequireFormat(wire::kReleases.back().format);
  ASSERT_TRUE(loop_.Until([&] { return current->transport->counters().refusals > 0; }));
  EXPECT_THAT(current->log.all, HasSubstr("install the cluster's version on that node"));
}

TEST_F(PeerTransportTest, RefusesANodeOfAClusterThatWasFoundedApart) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  a->transport->SetCluster(Digest{1, 1}, {MemberOf(seeds_[0])});
  b->transport->SetCluster(Digest{2, 2}, {MemberOf(seeds_[1])});
  ASSERT_TRUE(loop_.Until([&] { return a->transport->counters().refusals > 0; }));
  EXPECT_THAT(a->log.all + b->log.all, HasSubstr("bootstrapped separately"));
  EXPECT_TRUE(a->up.empty());
  EXPECT_TRUE(b->up.empty());
}

TEST_F(PeerTransportTest, TakesANodeThatIsOfNoClusterYet) {
  Peer* a = Start(0);
  a->transport->SetCluster(Digest{1, 1}, {MemberOf(seeds_[0])});
  Peer* b = Start(1);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, RefusesACopyOfItself) {
  Peer* a = Start(0);
  auto copied = seeds_;
  copied[1].name = "a";
  Peer* copy = Start(1, "test", copied);
  ASSERT_TRUE(loop_.Until([&] {
    return a->transport->counters().refusals + copy->transport->counters().refusals > 0 ||
           time_ > MonotonicTime(std::chrono::hours(1)) + std::chrono::seconds(10);
  }));
  EXPECT_TRUE(a->up.empty());
  EXPECT_TRUE(copy->up.empty());
}

TEST_F(PeerTransportTest, DialsAMemberThatItWasToldOf) {
  Peer* a = Start(0, "test", {seeds_[0]});
  Peer* b = Start(0, "test", {seeds_[1]});
  const std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  for (int i = 0; i < 100; ++i) loop_.Step();
  EXPECT_TRUE(a->up.empty()) << "neither knows of the other";
  a->transport->SetCluster(Digest{1, 1}, members);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, FindsAMemberAgainThatHasMoved) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  const std::vector<ring::Member> members = {MemberOf(seeds_[0]), MemberOf(seeds_[1])};
  a->transport->SetCluster(Digest{1, 1}, members);
  b->transport->SetCluster(Digest{1, 1}, members);
  ASSERT_TRUE(Connect(a, b));
  const NodeId id = b->id;
  Stop(b);
  ASSERT_TRUE(loop_.Until([&] { return a->down[id] == 1; }));
  // Whoever has the smaller id would dial the old address for ever.
  auto moved = seeds_;
  moved[1].peer_port = FreePeerPort();
  b = Start(1, "test", moved);
  b->transport->SetCluster(Digest{1, 1}, members);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, DialsAMemberWhereItIsSaidToBeNow) {
  auto before = seeds_;
  before[1].peer_port = FreePeerPort();
  Peer* a = Start(0, "test", {seeds_[0]});
  Peer* b = Start(0, "test", {seeds_[1]});
  a->transport->SetCluster(Digest{1, 1}, {MemberOf(before[0]), MemberOf(before[1])});
  for (int i = 0; i < 100; ++i) loop_.Step();
  EXPECT_TRUE(a->up.empty()) << "nobody is there";
  a->transport->Learn(IdOf("no member"), "127.0.0.1", seeds_[1].peer_port);
  a->transport->Learn(b->id, "127.0.0.1", seeds_[1].peer_port);
  EXPECT_TRUE(Connect(a, b));
  EXPECT_EQ(a->DoorsOf(*b).peer, seeds_[1].peer_port);
}

TEST_F(PeerTransportTest, RefusesAStrangerWhoSaysNoHello) {
  Peer* a = Start(0);
  TestSocket stranger(seeds_[0].peer_port);
  ASSERT_TRUE(SendAll(&loop_, &stranger, GetFrame(1, "k")));
  ASSERT_TRUE(loop_.Until([&] {
    stranger.Receive();
    return stranger.ended();
  }));
  const auto frames = Frames(stranger.received);
  ASSERT_EQ(frames.size(), 1u);
  EXPECT_EQ(frames[0].first, wire::FrameKind::kRefusal);
  EXPECT_TRUE(a->up.empty());
}

TEST_F(PeerTransportTest, RefusesEveryDamagedHello) {
  Start(0);
  const std::string hello = HelloFrame("test");
  for (size_t byte = 0; byte < hello.size(); byte += 7) {
    std::string damaged = hello;
    damaged[byte] = static_cast<char>(damaged[byte] ^ 0x40);
    TestSocket stranger(seeds_[0].peer_port);
    SendAll(&loop_, &stranger, damaged);
    // A damaged length may make it wait for bytes that never come: that ends with the hello's
    // time.
    ASSERT_TRUE(loop_.Until([&] {
      stranger.Receive();
      return stranger.ended() || stranger.broken();
    })) << byte;
  }
}

TEST_F(PeerTransportTest, EndsAStrangerWhoSaysNothing) {
  Start(0);
  TestSocket silent(seeds_[0].peer_port);
  EXPECT_TRUE(loop_.Until([&] {
    silent.Receive();
    return silent.ended() || silent.broken();
  }));
}

TEST_F(PeerTransportTest, GivesUpAPeerThatWasAskedAndIsSilent) {
  Peer* a = Start(0, {.silence_max = std::chrono::seconds(3)});
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  // b gets the request and never answers, as if it were paused.
  a->transport->Send(b->id, wire::ReadRequest{.op = 1, .key = "k"});
  const MonotonicTime asked = time_;
  ASSERT_TRUE(loop_.Until([&] { return a->down[b->id] == 1; }));
  EXPECT_GE(time_ - asked, std::chrono::seconds(3));
  EXPECT_THAT(a->log.all, HasSubstr("asked and has not answered"));
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, KeepsAPeerThatIsIdleOrAnswers) {
  Peer* a = Start(0, {.silence_max = std::chrono::seconds(3)});
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  const MonotonicTime begin = time_;
  uint64_t asked = 0;
  ASSERT_TRUE(loop_.Until([&] {
    if (asked == b->received.size() && time_ - begin > std::chrono::seconds(20)) {
      a->transport->Send(b->id, wire::ReadRequest{.op = ++asked, .key = "k"});
      b->transport->Send(a->id, wire::ReadReply{.op = asked});
    }
    return time_ - begin > std::chrono::seconds(40);
  }));
  EXPECT_EQ(a->down[b->id], 0);
}

TEST_F(PeerTransportTest, TakesTheNewerOfTwoConnectionsOfOnePeer) {
  Peer* first_a = Start(0);
  Peer* first_b = Start(1);
  const bool a_smaller = first_a->id < first_b->id;
  Peer* acceptor = a_smaller ? first_b : first_a;
  Peer* dialler = a_smaller ? first_a : first_b;
  ASSERT_TRUE(Connect(first_a, first_b));
  // A second process of the dialler's name, or the same one after its machine was cut off.
  TestSocket again(seeds_[a_smaller ? 1 : 0].peer_port);
  std::string hello;
  wire::Encoder().AppendHello({.cluster = "test",
                               .software = "eddyd test",
                               .node = dialler->id,
                               .node_name = "again",
                               .doors = {.host = "127.0.0.1"}},
                              &hello);
  ASSERT_TRUE(SendAll(&loop_, &again, hello));
  ASSERT_TRUE(loop_.Until([&] { return acceptor->up[dialler->id] == 2; }));
  EXPECT_EQ(acceptor->down[dialler->id], 1);
  acceptor->transport->Send(dialler->id, wire::WriteReply{.op = 9});
  EXPECT_TRUE(loop_.Until([&] {
    again.Receive();
    return Frames(again.received).size() == 2;
  }));
}

TEST_F(PeerTransportTest, KeepsOneConnectionWithAnEmptyNodeAtAMembersAddress) {
  Peer* a = Start(0);
  Peer* b = Start(1);
  ASSERT_TRUE(Connect(a, b));
  a->transport->SetCluster({1, 1}, {{.id = IdOf("lost"), .name = "b", .doors = a->DoorsOf(*b)}});
  const MonotonicTime until = time_ + std::chrono::seconds(5);
  ASSERT_TRUE(loop_.Until([&] { return time_ >= until; }));
  EXPECT_LE(b->up[a->id], 2);
}

TEST_F(PeerTransportTest, FindsAPeerByItsName) {
  for (Seed& seed : seeds_) seed.host = "localhost";
  Peer* a = Start(0);
  Peer* b = Start(1);
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(PeerTransportTest, OpensNoDoorOnPortZero) {
  auto closed = seeds_;
  closed[0].peer_port = 0;
  Peer* alone = Start(0, "test", {closed[0]});
  for (int i = 0; i < 10; ++i) loop_.Step();
  EXPECT_TRUE(alone->transport->empty());
}

// What a fault table that `a` asks makes of its connection with `b`.
class PeerFaultTest : public PeerTransportTest {
 protected:
  void Start2() {
    a_ = Start(0, {.faults = &faults_});
    b_ = Start(1);
    ASSERT_TRUE(Connect(a_, b_));
  }
  void Set(FaultTable::Rule rule) {
    rule.host = seeds_[1].host;
    rule.port = seeds_[1].peer_port;
    ASSERT_TRUE(faults_.Set({rule}).has_value());
  }

  FaultTable faults_{Random(1)};
  Peer* a_ = nullptr;
  Peer* b_ = nullptr;
};

TEST_F(PeerFaultTest, WhatIsCutIsSilentThenGoneAndComesBack) {
  Start2();
  Set({.drop = true});
  a_->transport->Send(b_->id, wire::ReadRequest{.op = 1, .key = "k"});
  b_->transport->Send(a_->id, wire::ReadRequest{.op = 2, .key = "k"});
  ASSERT_TRUE(loop_.Until([&] { return a_->down[b_->id] == 1; })) << "it was asked and was silent";
  const MonotonicTime begin = time_;
  ASSERT_TRUE(loop_.Until([&] { return time_ - begin > std::chrono::seconds(5); }));
  EXPECT_FALSE(a_->Connected(*b_)) << "nobody gets through";
  EXPECT_TRUE(a_->received.empty());
  EXPECT_TRUE(b_->received.empty());
  ASSERT_TRUE(faults_.Set({}).has_value());
  ASSERT_TRUE(Connect(a_, b_));
  a_->transport->Send(b_->id, wire::WriteReply{.op = 3});
  ASSERT_TRUE(loop_.Until([&] { return b_->received.size() == 1; }));
}

TEST_F(PeerFaultTest, OneWayCutLetsTheOtherThrough) {
  Start2();
  Set({.in = false, .drop = true});
  a_->transport->Send(b_->id, wire::WriteReply{.op = 1});
  b_->transport->Send(a_->id, wire::WriteReply{.op = 2});
  ASSERT_TRUE(loop_.Until([&] { return a_->received.size() == 1; }));
  EXPECT_TRUE(b_->received.empty());
}

TEST_F(PeerFaultTest, AConnectionThatLostSomethingEndsWhenTheFaultDoes) {
  Start2();
  Set({.in = false, .drop = true});
  a_->transport->Send(b_->id, wire::WriteReply{.op = 1});
  ASSERT_TRUE(faults_.Set({}).has_value());
  ASSERT_TRUE(loop_.Until([&] { return a_->down[b_->id] == 1 && b_->down[a_->id] == 1; }));
  EXPECT_TRUE(Connect(a_, b_));
  EXPECT_TRUE(b_->received.empty());
}

TEST_F(PeerFaultTest, ALostPacketOnlyDelaysItsMessage) {
  Start2();
  Set({.lose_per_mille = 1000});
  const MonotonicTime begin = time_;
  a_->transport->Send(b_->id, wire::WriteReply{.op = 1});
  ASSERT_TRUE(loop_.Until([&] { return b_->received.size() == 1; }));
  EXPECT_GE(time_ - begin, TcpLoss::kTimeoutMin);
  EXPECT_EQ(a_->down[b_->id], 0);
}

TEST_F(PeerFaultTest, DelayedMessagesComeLaterInTheirOrder) {
  Start2();
  Set({.delay = std::chrono::milliseconds(200)});
  const MonotonicTime begin = time_;
  a_->transport->Send(b_->id, wire::WriteReply{.op = 1});
  ASSERT_TRUE(faults_.Set({}).has_value());
  a_->transport->Send(b_->id, wire::WriteReply{.op = 2});
  ASSERT_TRUE(loop_.Until([&] { return b_->received.size() == 2; }));
  EXPECT_GE(time_ - begin, std::chrono::milliseconds(200));
  EXPECT_EQ(std::get<wire::WriteReply>(b_->received[0].second).op, 1u);
  EXPECT_EQ(a_->down[b_->id], 0);
}

// The members a and b, and r, which can relay.
class PeerTunnelTest : public PeerTransportTest {
 protected:
  void SetUp() override {
    PeerTransportTest::SetUp();
    seeds_.push_back({"r", "127.0.0.1", FreePeerPort(), ""});
    for (const Seed& seed : seeds_) members_.push_back(MemberOf(seed));
    a_ = Start(0, {.faults = &faults_});
    b_ = Start(1);
    r_ = Start(2, {.faults = &relay_faults_});
    for (Peer* peer : {a_, b_, r_}) peer->transport->SetCluster(Digest{1, 1}, members_);
    ASSERT_TRUE(Connect(a_, b_) && Connect(a_, r_) && Connect(b_, r_));
  }
  FaultTable::Rule About(size_t seed, FaultTable::Rule rule) {
    rule.host = seeds_[seed].host;
    rule.port = seeds_[seed].peer_port;
    return rule;
  }
  void Cut() {
    ASSERT_TRUE(faults_.Set({About(1, {.drop = true})}).has_value());
    a_->transport->Send(b_->id, wire::WriteReply{.op = 1});
  }
  bool UntilTunnels(size_t count) {
    return loop_.Until([&] {
      return a_->transport->Tunnels().size() == count && b_->transport->Tunnels().size() == count;
    });
  }
  void Pass(Duration time) {
    ASSERT_TRUE(loop_.Until([this, end = time_ + time] { return time_ >= end; }));
  }

  FaultTable faults_{Random(1)};
  FaultTable relay_faults_{Random(2)};
  std::vector<ring::Member> members_;
  Peer* a_ = nullptr;
  Peer* b_ = nullptr;
  Peer* r_ = nullptr;
};

TEST_F(PeerTunnelTest, StaysUntilTheDirectLinkHasWorkedForThirtySeconds) {
  Cut();
  ASSERT_TRUE(UntilTunnels(1));
  Pass(std::chrono::seconds(40));
  ASSERT_TRUE(faults_.Set({}).has_value());
  const MonotonicTime healed = time_;
  ASSERT_TRUE(UntilTunnels(0) && Connect(a_, b_));
  EXPECT_GE(time_ - healed, RoutePolicy::kReturnAfter);
  EXPECT_TRUE(loop_.Until([&] { return r_->transport->relay().tunnels() == 0; }));
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(a_->up[b_->id], 3);
  EXPECT_EQ(a_->ended[b_->id] + b_->ended[a_->id], 0);
}

TEST_F(PeerTunnelTest, ASlowRelayIsKeptOnlyWhileThereIsNoOtherWay) {
  Cut();
  ASSERT_TRUE(UntilTunnels(1));
  a_->transport->JudgeLinks([&](const node::LinkUse& use) {
    return node::LinkVerdict{.peer = use.peer, .has_penalty = use.peer == r_->id};
  });
  Pass(std::chrono::seconds(10));
  EXPECT_EQ(a_->up[b_->id], 2);
  ASSERT_TRUE(faults_.Set({}).has_value());
  const MonotonicTime healed = time_;
  ASSERT_TRUE(UntilTunnels(0) && Connect(a_, b_));
  EXPECT_LT(time_ - healed, RoutePolicy::kReturnAfter);
}

TEST_F(PeerTunnelTest, OpensWhenDialsAreRefused) {
  // Neither knows the other's true address, not even as a seed.
  Stop(a_);
  Stop(b_);
  a_ = Start(1, "test", {seeds_[2], seeds_[0]});
  b_ = Start(1, "test", {seeds_[2], seeds_[1]});
  auto wrong = members_;
  wrong[0].doors.peer = wrong[1].doors.peer = FreePeerPort();
  for (Peer* peer : {a_, b_}) peer->transport->SetCluster(Digest{1, 1}, wrong);
  EXPECT_TRUE(UntilTunnels(1));
}

TEST_F(PeerTunnelTest, TheDeathOfTheRelayIsNotThatOfThePeer) {
  Cut();
  ASSERT_TRUE(UntilTunnels(1));
  Stop(r_);
  ASSERT_TRUE(UntilTunnels(0));
  EXPECT_EQ(a_->ended[b_->id] + b_->ended[a_->id], 0);
}

TEST_F(PeerTunnelTest, AnEndWhoseDialFailedDoesNotTakeTheOldConnectionsEndForDeath) {
  time_runs_ = false;
  const TunnelNotice join{.kind = TunnelNotice::Kind::kJoin, .peer = b_->id, .ticket = {1, 2}};
  ASSERT_TRUE(r_->transport->Ask(a_->id, EncodeTunnelNotice(join)).has_value());
  r_->transport->Send(a_->id, wire::WriteReply{.op = 1});
  ASSERT_TRUE(loop_.Until([&] { return !a_->received.empty(); }));
  for (int i = 0; i < 100; ++i) loop_.Step();  // the relay refuses the ticket

  // To a, this looks the same as b's move to the tunnel.
  const NodeId b = b_->id;
  Stop(b_);
  ASSERT_TRUE(loop_.Until([&] { return a_->down[b] == a_->up[b]; }));
  EXPECT_EQ(a_->ended[b], 0);
}

TEST_F(PeerTunnelTest, TheRelayServesOnlyMembersOfItsRegion) {
  auto far = members_;
  far[0].region = "far";
  Cut();
  for (const auto& members : {far, {members_[0], members_[2]}, {members_[1], members_[2]}}) {
    ASSERT_TRUE(UntilTunnels(1));
    r_->transport->SetCluster(Digest{1, 1}, members);
    Pass(std::chrono::seconds(10));
    EXPECT_FALSE(a_->Connected(*b_));
    r_->transport->SetCluster(Digest{1, 1}, members_);
  }
}

TEST_F(PeerTunnelTest, TheRelayRefusesAnUnknownTicket) {
  time_runs_ = false;
  TestSocket stranger(seeds_[2].peer_port);
  for (const char byte : EncodePreamble({1, 2})) {
    ASSERT_EQ(stranger.SendSome({&byte, 1}), 1u);
    loop_.Step();
  }
  EXPECT_TRUE(loop_.Until([&] {
    stranger.Receive();
    return stranger.ended();
  }));
  EXPECT_EQ(stranger.received, "");
}

TEST_F(PeerTunnelTest, ASlowHopHoldsUpTheSenderAndLosesNothing) {
  Cut();
  ASSERT_TRUE(UntilTunnels(1));
  time_runs_ = false;
  ASSERT_TRUE(relay_faults_.Set({About(1, {.delay = std::chrono::milliseconds(10)})}).has_value());
  constexpr size_t kMessages = 40;
  for (uint64_t op = 0; op < kMessages; ++op) {
    a_->transport->Send(
        b_->id, wire::WriteRequest{.op = op, .key = "k", .record = std::string(100'000, 'v')});
  }
  const TunnelRelay& relay = r_->transport->relay();
  ASSERT_TRUE(loop_.Until([&] { return relay.bytes_relayed() >= TunnelRelay::kBufferBytes; }));
  for (int i = 0; i < 100; ++i) loop_.Step();
  EXPECT_LT(relay.bytes_relayed(), 2 * TunnelRelay::kBufferBytes);
  EXPECT_TRUE(b_->received.empty());

  ASSERT_TRUE(relay_faults_.Set({}).has_value());
  time_ += std::chrono::milliseconds(20);
  ASSERT_TRUE(loop_.Until([&] { return b_->received.size() == kMessages; }));
  for (uint64_t op = 0; op < kMessages; ++op) {
    EXPECT_EQ(std::get<wire::WriteRequest>(b_->received[op].second).op, op);
  }
}

TEST_F(PeerTunnelTest, ACutOfEitherHopStopsIt) {
  for (FaultTable* table : {&faults_, &relay_faults_}) {
    Cut();
    ASSERT_TRUE(UntilTunnels(1));
    ASSERT_TRUE(table->Set({About(1, {.drop = true}), About(2, {.drop = true})}).has_value());
    a_->transport->Send(b_->id, wire::ReadRequest{.op = 1, .key = "k"});
    ASSERT_TRUE(UntilTunnels(0));
    EXPECT_TRUE(b_->received.empty());
  }
}

}  // namespace
}  // namespace eddy::server

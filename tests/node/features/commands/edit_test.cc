// Promises of commands at a key's first owner: they build on what a quorum holds, however briefly
// that is asked for, and every owner gets what they make, however briefly that is told.
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/reply.h"
#include "storage/records/record_patch.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class FirstOwner : public ::testing::Test {
 protected:
  explicit FirstOwner(size_t lone_reads = 0, const types::ChunkLimits& chunks = {})
      : bench_(3, {.chunks = chunks, .patch_bytes_min = 0, .lone_reads = lone_reads}) {}

  void Start() {
    bench_.GrantLeases();
    const ring::Layout& layout = bench_.layout();
    // All are this node's first; of the last one the third node is the next owner.
    for (int i = 0; keys_.size() < 3; ++i) {
      const NodeId next = keys_.size() < 2 ? second_ : third_;
      const std::string key = "k" + std::to_string(i);
      const auto list = layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", key)), 3);
      if (layout.member(list[0]).id == Bench::Self() && layout.member(list[1]).id == next) {
        keys_.push_back(key);
      }
    }
  }

  // On each of the first keys, in one turn.
  void Submit(const std::vector<std::string_view>& words, size_t keys = 1, size_t times = 1) {
    for (size_t i = 0; i < keys * times; ++i) {
      bench_.node().Submit(bench_.now(), ++ticket_,
                           {.bucket = "b",
                            .key = keys_[i % keys],
                            .action = wire::EditAction{.words = PackWords(words)}});
    }
    bench_.Pump();
  }

  // The second owner tells that it holds these.
  void TellDigests(const std::vector<std::string>& records) {
    wire::DigestReply reply{.op = bench_.Sent<wire::DigestRequest>(second_).at(0).op};
    for (const std::string& record : records) {
      reply.digests.push_back(storage::RecordDigest(record));
    }
    bench_.Receive(second_, std::move(reply));
  }

  void AcknowledgeWrites() {
    for (const NodeId peer : {second_, third_}) {
      for (const auto& write : bench_.Sent<wire::WriteRequest>(peer)) {
        bench_.Receive(peer, wire::WriteReply{.op = write.op});
      }
    }
    bench_.Sync();
  }

  // The others say that they hold the same and take every write, until the client is answered.
  int64_t Agreed(wire::ClientRequest request) {
    bench_.node().Submit(bench_.now(), ++ticket_, std::move(request));
    return Agreed();
  }
  // The last one who has asked.
  int64_t Agreed() {
    for (int round = 0; round < 100 && bench_.Reply(ticket_) == nullptr; ++round) AgreeOnce();
    return NumberIn(ticket_);
  }
  void AgreeOnce() {
    AnswerReads();
    AcknowledgeWrites();
  }
  void AnswerReadsOfRecords() {
    bench_.Pump();
    for (const auto& digests : bench_.Sent<wire::DigestRequest>(second_)) {
      bench_.Receive(second_, wire::DigestReply{.op = digests.op});
    }
    for (const auto& read : bench_.Sent<wire::ReadRequest>(second_)) {
      bench_.Receive(second_, wire::ReadReply{.op = read.op, .same = true});
    }
  }
  void AnswerReads() {
    AnswerReadsOfRecords();
    for (const auto& page : bench_.Sent<wire::SegmentRequest>(second_)) {
      bench_.Receive(second_, wire::SegmentReply{.op = page.op});
      ++pages_;
    }
  }

  // As from the second owner.
  void ReceiveWrite(const std::string& key, const std::string& record) {
    bench_.Receive(
        second_, wire::WriteRequest{.op = 7,
                                    .key = key,
                                    .record = record,
                                    .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                    .budget = std::chrono::seconds(1)});
  }

  // Of those that the owner was asked for one by one.
  std::vector<std::string> KeysRead(NodeId owner) {
    std::vector<std::string> keys;
    for (const auto& read : bench_.Sent<wire::ReadRequest>(owner)) keys.push_back(read.key);
    return keys;
  }

  int64_t NumberIn(uint64_t ticket) const {
    const wire::ClientReply* const reply = bench_.Reply(ticket);
    return reply == nullptr || reply->error ? -1 : types::ReplyReader(reply->result).Next()->number;
  }

  std::string Stored() { return storage::EncodeRecord(bench_.Stored(RecordKeyOf(keys_[0]))); }

  // All owners hold a set of several members, and another one is being added.
  void AddToASet() {
    Submit({"SADD", "one", "two", "three", "four", "five", "six"});
    TellDigests({""});
    AcknowledgeWrites();
    before_ = Stored();
    Submit({"SADD", "seven"});
  }

  const NodeId second_ = Bench::Peer(2);
  const NodeId third_ = Bench::Peer(3);
  Bench bench_;
  std::vector<std::string> keys_;
  uint64_t ticket_ = 0;
  size_t pages_ = 0;  // that the second owner was asked for
  std::string before_;
};

TEST_F(FirstOwner, AsksForAllKeysOfATurnInOneMessage) {
  Start();
  Submit({"INCR"}, 3);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(second_)) << "before a quorum was read";
  TellDigests({"", "", ""});
  EXPECT_FALSE(bench_.HasSent<wire::DigestRequest>(third_));
  EXPECT_EQ(KeysRead(second_).size() + KeysRead(third_).size(), 0U);
  AcknowledgeWrites();
  for (const uint64_t ticket : {1, 2, 3}) EXPECT_EQ(NumberIn(ticket), 1);
  EXPECT_EQ(bench_.node().operations_in_flight(), 0U);
}

class FirstOwnerWithLoneReads : public FirstOwner {
 protected:
  FirstOwnerWithLoneReads() : FirstOwner(1) {}

  // Of a turn with so many commands, which are seen through to their end.
  size_t LoneReadsOf(size_t commands) {
    Submit({"INCR"}, commands);
    size_t lone = 0;
    for (const NodeId peer : {second_, third_}) {
      for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
        bench_.Receive(peer, wire::ReadReply{.op = read.op, .same = true});
        ++lone;
      }
    }
    std::vector<std::string> records;
    for (size_t i = lone; i < commands; ++i) {
      records.push_back(storage::EncodeRecord(bench_.Stored(RecordKeyOf(keys_[i]))));
    }
    if (!records.empty()) TellDigests(records);
    AcknowledgeWrites();
    EXPECT_GT(NumberIn(ticket_), 0);
    return lone;
  }
};

TEST_F(FirstOwnerWithLoneReads, ReadsAloneWhenQuietAndNowAndThenWhenBusy) {
  Start();
  for (int turn = 0; turn < 3; ++turn) EXPECT_EQ(LoneReadsOf(1), 1U);
  size_t lone = 0;
  for (int turn = 0; turn < 40; ++turn) lone += LoneReadsOf(2);
  EXPECT_EQ(lone, 3U);
  LoneReadsOf(1);
  EXPECT_EQ(LoneReadsOf(1), 1U);
}

TEST_F(FirstOwner, BuildsOnWhatOnlyAnotherOwnerHolds) {
  Start();
  const std::string theirs = storage::EncodeRecord(RecordOf(2, 1, "41"));
  Submit({"INCR"}, 2);
  TellDigests({theirs, ""});
  const auto reads = bench_.Sent<wire::ReadRequest>(second_);
  ASSERT_EQ(reads.size(), 1U);
  EXPECT_EQ(reads[0].key, RecordKeyOf(keys_[0]));
  bench_.Receive(second_, wire::ReadReply{.op = reads[0].op, .record = theirs});
  bench_.Sync();
  AcknowledgeWrites();
  EXPECT_EQ(NumberIn(1), 42);
  EXPECT_EQ(NumberIn(2), 1);
}

TEST_F(FirstOwner, ReadsOnceForAllCommandsOfATurnOnOneKey) {
  Start();
  Submit({"INCR"}, 1, 3);
  TellDigests({""});
  EXPECT_FALSE(bench_.HasSent<wire::DigestRequest>(second_));
  AcknowledgeWrites();
  for (const int64_t ticket : {1, 2, 3}) EXPECT_EQ(NumberIn(ticket), ticket);
}

TEST_F(FirstOwnerWithLoneReads, ARefusedRepairAfterAReadDoesNotFailTheNextCommand) {
  Start();
  bench_.HoldStore();
  Submit({"INCR"});
  bench_.Advance(std::chrono::milliseconds(500));
  bench_.ExecuteHeld();
  // The first reply begins a repair of this replica, and the second one makes a quorum without it.
  lattice::Record newer;
  newer.Put({}, {.dot = {{9, 9}, 1}, .value = "41"}, {});
  uint64_t read = 0;
  for (const NodeId peer : {second_, third_}) {
    read = bench_.Sent<wire::ReadRequest>(peer).at(0).op;
    bench_.Receive(peer, wire::ReadReply{.op = read, .record = storage::EncodeRecord(newer)});
  }
  ASSERT_EQ(std::ranges::count(bench_.held(), read, &storage::StoreVerb::id), 1) << "the repair";

  Submit({"INCR"});
  bench_.node().Complete(bench_.now(), {.id = read, .record = Fail(Code::kBusy, "overloaded")});
  bench_.Pump();
  EXPECT_EQ(bench_.Reply(2), nullptr);
}

// A second command has come while the read of the first was under way. The parameter: the answer
// to its check overtakes that to the read.
class FirstOwnerWithCheck : public FirstOwner, public ::testing::WithParamInterface<bool> {
 protected:
  void Tell(const std::string& read, const std::string& checked) {
    const auto asked = bench_.Sent<wire::DigestRequest>(second_);
    ASSERT_EQ(asked.size(), 2U);
    std::vector<wire::DigestReply> replies = {
        {.op = asked[0].op, .digests = {storage::RecordDigest(read)}},
        {.op = asked[1].op, .digests = {storage::RecordDigest(checked)}}};
    if (GetParam()) std::ranges::reverse(replies);
    for (wire::DigestReply& reply : replies) bench_.Receive(second_, std::move(reply));
  }

  // The second owner holds this, however it is asked from now on.
  void AnswerReads(const std::string& record) {
    for (int round = 0; round < 3; ++round) {
      if (bench_.HasSent<wire::DigestRequest>(second_)) TellDigests({record});
      for (const auto& read : bench_.Sent<wire::ReadRequest>(second_)) {
        bench_.Receive(second_, wire::ReadReply{.op = read.op, .record = record});
      }
      AcknowledgeWrites();
    }
  }
};
INSTANTIATE_TEST_SUITE_P(InAnyOrder, FirstOwnerWithCheck, ::testing::Bool());

TEST_P(FirstOwnerWithCheck, ServesBothWithOneReadWhereNothingHasChanged) {
  Start();
  Submit({"INCR"});
  Submit({"INCR"});
  Tell("", "");
  EXPECT_FALSE(bench_.HasSent<wire::DigestRequest>(second_));
  AcknowledgeWrites();
  EXPECT_EQ(NumberIn(1), 1);
  EXPECT_EQ(NumberIn(2), 2);
  EXPECT_EQ(bench_.node().operations_in_flight(), 0U);
}

TEST_P(FirstOwnerWithCheck, ShowsTheSecondWhatWasWrittenBetweenThem) {
  Start();
  const std::string theirs = storage::EncodeRecord(RecordOf(2, 1, "theirs"));
  Submit({"PERSIST"});
  Submit({"SETNX", "mine"});
  Tell("", theirs);
  AnswerReads(theirs);
  EXPECT_EQ(NumberIn(2), 0);
}

TEST_P(FirstOwnerWithCheck, DoesNotServeWhoCameAfterTheCheckHadLeft) {
  Start();
  const std::string theirs = storage::EncodeRecord(RecordOf(2, 1, "theirs"));
  Submit({"PERSIST"});
  Submit({"PERSIST"});
  Submit({"SETNX", "mine"});
  Tell("", "");
  AnswerReads(theirs);
  EXPECT_EQ(NumberIn(3), 0);
}

TEST_P(FirstOwnerWithCheck, ShowsASetThatBecomesLargeWhatTheFirstHasAdded) {
  Start();
  std::vector<std::string> members = {"SADD"};
  for (int i = 0; i < 130; ++i) members.push_back("a member, number " + std::to_string(i));
  Submit({"SADD", members.back()});
  Submit({members.begin(), members.end()});
  Tell("", "");
  AcknowledgeWrites();
  AnswerReads(Stored());
  EXPECT_EQ(NumberIn(1), 1);
  EXPECT_EQ(NumberIn(2), 129);
}

TEST_F(FirstOwner, ReadsEachKeyByItselfWhereNoDigestsAreTold) {
  Start();
  Submit({"INCR"}, 2);
  TellDigests({});
  EXPECT_EQ(KeysRead(second_).size(), 2U);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(second_));
}

TEST_F(FirstOwner, TurnsToTheThirdOwnerWhenTheSecondDies) {
  Start();
  Submit({"INCR"}, 2);
  bench_.PeerDown(second_);
  EXPECT_EQ(KeysRead(third_).size(), 2U);
}

TEST_F(FirstOwner, TurnsToTheThirdOwnerWhenTheSecondIsSlow) {
  Start();
  Submit({"INCR"}, 2);
  for (int tick = 0; tick < 10; ++tick) bench_.Advance(std::chrono::milliseconds(10));
  for (const auto& read : bench_.Sent<wire::ReadRequest>(third_)) {
    bench_.Receive(third_, wire::ReadReply{.op = read.op, .same = true});
  }
  // What comes late changes nothing.
  TellDigests({"", ""});
  AcknowledgeWrites();
  EXPECT_EQ(NumberIn(1), 1);
  EXPECT_EQ(NumberIn(2), 1);
}

TEST_F(FirstOwner, SendsAPatchAndTheRecordToWhoeverRefusesThat) {
  Start();
  AddToASet();
  TellDigests({before_});
  bench_.Sync();
  const wire::WriteRequest brief = bench_.Sent<wire::WriteRequest>(third_).at(0);
  EXPECT_EQ(storage::ApplyPatch(brief.record, before_), Stored());

  const wire::WriteReply refusal{.op = brief.op, .error = Error{Code::kBusy, "another record"}};
  bench_.Receive(third_, refusal);
  EXPECT_EQ(bench_.Reply(2), nullptr);
  EXPECT_EQ(bench_.Sent<wire::WriteRequest>(third_).at(0).record, Stored());
  bench_.Receive(third_, refusal);
  EXPECT_FALSE(bench_.HasSent<wire::WriteRequest>(third_)) << "it is sent once";
  AcknowledgeWrites();
  EXPECT_EQ(NumberIn(2), 1);
}

TEST_F(FirstOwner, CountsAnewWhenAChunkComesLate) {
  Start();
  std::vector<std::string> members = {"SADD"};
  for (int i = 0; i < 130; ++i) members.push_back("a member, number " + std::to_string(i));
  const std::string add = PackWords(std::vector<std::string_view>(members.begin(), members.end()));
  ASSERT_EQ(Agreed({.bucket = "b", .key = keys_[0], .action = wire::EditAction{add}}), 130);
  const wire::ClientRequest count{
      .bucket = "b",
      .key = keys_[0],
      .action = wire::GetAction{.words = PackWords(std::vector<std::string_view>{"SCARD"})}};
  EXPECT_EQ(Agreed(count), 130);

  lattice::Record chunk;
  chunk.Edit({.actor = {9, 2}}, {}, {{.dot = {ActorId{9, 2}, 1}, .field = "slate"}});
  ReceiveWrite(storage::KeyOfChunk(RecordKeyOf(keys_[0]), types::ChunkOf("late", 1)),
               storage::EncodeRecord(chunk));
  bench_.Sync();
  EXPECT_EQ(Agreed(count), 131);
}

// Members of a set, by their numbers.
std::string CommandOn(std::string_view command, int from, int count) {
  std::vector<std::string> words = {std::string(command)};
  for (int i = from; i < from + count; ++i) words.push_back("member number " + std::to_string(i));
  return PackWords(std::vector<std::string_view>(words.begin(), words.end()));
}

class FirstOwnerOfALargeSet : public FirstOwner {
 protected:
  static constexpr int kMembers = 1000;

  explicit FirstOwnerOfALargeSet(const types::ChunkLimits& chunks = {}) : FirstOwner(0, chunks) {}

  void SetUp() override {
    Start();
    ASSERT_EQ(Agreed(Edit("SADD", 0, kMembers)), kMembers);
  }
  wire::ClientRequest Edit(std::string_view command, int from, int count) const {
    return {.id = {1, ticket_ + 1},
            .bucket = "b",
            .key = keys_[0],
            .action = wire::EditAction{CommandOn(command, from, count)}};
  }
  wire::ClientRequest Look(std::string_view command, int count = 0) const {
    return {.bucket = "b",
            .key = keys_[0],
            .action = wire::GetAction{.words = CommandOn(command, 0, count)}};
  }
};

TEST_F(FirstOwnerOfALargeSet, ReadsPagesOnlyForWhoLooksAtMostChunks) {
  pages_ = 0;
  for (const int named : {10, 100}) EXPECT_EQ(Agreed(Look("SMISMEMBER", named)), named);
  EXPECT_EQ(pages_, 0U);
  Agreed(Look("SMEMBERS"));
  EXPECT_GT(pages_, 0U);
}

TEST_F(FirstOwnerOfALargeSet, AsksAnotherReplicaForALatePage) {
  bench_.node().Submit(bench_.now(), ++ticket_, Look("SMEMBERS"));
  for (int round = 0; round < 10; ++round) AnswerReadsOfRecords();
  ASSERT_EQ(bench_.Sent<wire::SegmentRequest>(second_).size(), 1U);
  EXPECT_FALSE(bench_.HasSent<wire::SegmentRequest>(third_));
  bench_.Advance(NodeOptions().hedge_max / 2);
  bench_.Receive(third_,
                 wire::SegmentReply{.op = bench_.Sent<wire::SegmentRequest>(third_).at(0).op});
  EXPECT_EQ(Agreed(), kMembers);
}

class FirstOwnerWithLittleRoom : public FirstOwnerOfALargeSet {
 protected:
  // For some tens of chunks.
  FirstOwnerWithLittleRoom() : FirstOwnerOfALargeSet({.reach_bytes = 4000}) {}
};

TEST_F(FirstOwnerWithLittleRoom, RefusesACommandThatReachesTooFarAndDoesTheNext) {
  for (wire::ClientRequest request : {Edit("SREM", 0, 500), Look("SMISMEMBER", 500)}) {
    bench_.node().Submit(bench_.now(), ++ticket_, std::move(request));
    EXPECT_EQ(Agreed(Look("SCARD")), kMembers);
    EXPECT_EQ(bench_.Reply(ticket_ - 1)->error.value().code, Code::kTooLarge);
  }
}

TEST_F(FirstOwnerWithLittleRoom, RunsCommandsThatDoNotFitOneTurnInSeveralAndInTheirOrder) {
  const uint64_t first = ticket_ + 1;
  // Each removes half of what the one before has named.
  for (int from = 200; from < 300; from += 5) {
    wire::ClientRequest request = Edit("SREM", from, 10);
    bench_.node().Submit(bench_.now(), ++ticket_, std::move(request));
  }
  for (int round = 0; round < 100 && bench_.Reply(first) == nullptr; ++round) AgreeOnce();
  EXPECT_EQ(bench_.Reply(ticket_), nullptr);
  EXPECT_EQ(Agreed(), 5);
  for (uint64_t ticket = first; ticket < ticket_; ++ticket) {
    EXPECT_EQ(NumberIn(ticket), ticket == first ? 10 : 5);
  }
  EXPECT_EQ(Agreed(Look("SCARD")), kMembers - 105);
}

TEST_F(FirstOwnerWithLittleRoom, BeginsNoCommandThatHasWaitedForRoomPastItsDeadline) {
  for (const int from : {200, 300, 400, 500}) {
    wire::ClientRequest request = Edit("SREM", from, 20);
    if (from == 500) request.deadline = std::chrono::milliseconds(20);
    bench_.node().Submit(bench_.now(), ++ticket_, std::move(request));
  }
  const uint64_t late = ticket_;
  for (int round = 0; round < 10; ++round) AnswerReads();
  bench_.Advance(std::chrono::milliseconds(30));
  Agreed();
  EXPECT_EQ(bench_.Reply(late)->error.value().code, Code::kTimeout);
  EXPECT_EQ(Agreed(Look("SCARD")), kMembers - 60);
}

TEST_F(FirstOwner, StopsListingLargeCollectionsOnceThePageIsFull) {
  Start();
  const auto partition_of = [&](const std::string& key) {
    return bench_.layout().PartitionOf(ring::TokenOf("b", key));
  };
  std::set<std::string> collections;  // record keys, all of one partition
  for (int i = 0; collections.size() < 20; ++i) {
    const std::string key = "large" + std::to_string(i);
    if (partition_of(key) == partition_of(keys_[0])) collections.insert(RecordKeyOf(key));
  }
  const uint64_t cursor = (storage::TokenOfKey(*collections.begin()) >> 12) + 1;
  bench_.node().Submit(
      bench_.now(), ++ticket_,
      {.bucket = "b", .key = "*", .action = wire::ListAction{.cursor = cursor, .limit = 2}});
  // Each of the other replica's pages ends among the chunks of the next collection.
  size_t pages = 0;
  for (const std::string& key : collections) {
    bench_.Pump();
    if (bench_.Reply(ticket_) != nullptr) break;
    auto chunk = *storage::DecodeKey(key);
    chunk.chunk = "c";
    bench_.Receive(second_,
                   wire::SegmentReply{.op = bench_.Sent<wire::SegmentRequest>(second_).at(0).op,
                                      .rows = {{.key = key}},
                                      .next = storage::EncodeKey(chunk)});
    ++pages;
  }
  EXPECT_EQ(pages, 3U);
  ASSERT_NE(bench_.Reply(ticket_), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket_)->error);
}

TEST_F(FirstOwner, ListsKeysWithoutALateReplicaAndIgnoresItsOutdatedPage) {
  Start();
  const std::string key = RecordKeyOf(keys_[0]);
  const wire::ListAction list{.cursor = (storage::TokenOfKey(key) >> 12) + 1};
  const uint64_t ticket = bench_.Submit({.bucket = "b", .key = "*", .action = list});
  const uint64_t op = bench_.Sent<wire::SegmentRequest>(second_).at(0).op;
  bench_.Advance(NodeOptions().hedge_max / 2);
  ASSERT_EQ(bench_.Sent<wire::SegmentRequest>(third_).size(), 1U);
  // The page ends among chunks, so a second round follows.
  bench_.Receive(
      third_,
      wire::SegmentReply{.op = op, .rows = {{.key = key}}, .next = storage::KeyOfChunk(key, "c")});
  bench_.Receive(second_, wire::SegmentReply{.op = op});
  EXPECT_EQ(bench_.Reply(ticket), nullptr);
  bench_.Receive(third_, wire::SegmentReply{.op = op});
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_FALSE(bench_.Reply(ticket)->error);
}

TEST_F(FirstOwner, ListsTheTypeOfAKeyOnlyIfTheOtherReplicaHoldsTheSame) {
  Start();
  const std::string key = RecordKeyOf(keys_[0]);
  const std::string record = storage::EncodeRecord(RecordOf(2, 1, "v"));
  ReceiveWrite(key, record);
  bench_.Sync();
  const auto last_listed = [&](const Digest& theirs) {
    const wire::ListAction list{.cursor = (storage::TokenOfKey(key) >> 12) + 1, .types = true};
    bench_.node().Submit(bench_.now(), ++ticket_, {.bucket = "b", .key = "*", .action = list});
    bench_.Pump();
    bench_.Receive(second_,
                   wire::SegmentReply{.op = bench_.Sent<wire::SegmentRequest>(second_).at(0).op,
                                      .rows = {{.key = key, .digest = theirs}}});
    types::ReplyReader reader(bench_.Reply(ticket_)->result);
    std::string last;
    while (const auto item = reader.Next()) last = item->text;
    return last;
  };
  EXPECT_EQ(last_listed(storage::RecordDigest(record)), "string");
  EXPECT_EQ(last_listed(storage::RecordDigest("a later delete")), keys_[0]);
}

TEST_F(FirstOwner, TellsNoDigestOfWhatACrashCouldTakeBack) {
  Start();
  const std::string key = RecordKeyOf("theirs");
  const std::string record = storage::EncodeRecord(RecordOf(2, 1, "v"));
  const auto told = [&] {
    bench_.Receive(second_, wire::DigestRequest{
                                .op = 8, .keys = PackWords(std::vector<std::string_view>{key})});
    return bench_.Sent<wire::DigestReply>(second_).at(0).digests.at(0);
  };
  ReceiveWrite(key, record);
  EXPECT_EQ(told(), Digest());
  bench_.Sync();
  EXPECT_EQ(told(), storage::RecordDigest(record));
}

}  // namespace
}  // namespace eddy::node

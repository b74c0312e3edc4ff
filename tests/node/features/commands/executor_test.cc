// What the executor promises of programs: their stored result is the one that they answered, it
// reaches each replica whole, and a leader takes nothing for a client that has not just asked.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "node/features/commands/chunks/voted_chunks.h"
#include "node/routing/excused_time.h"
#include "ring/layout_change.h"
#include "storage/records/key.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

class ExecutorTest : public ::testing::Test {
 protected:
  using Words = std::vector<std::string_view>;

  explicit ExecutorTest(const NodeOptions& options = {}) : bench_(3, options) {
    bench_.GrantLeases();
    tag_ = NextTag();
    bench_.node().SetProgramRunner([this](const ProgramInput& input) {
      ++runs_;
      return program_(input);
    });
    bench_.node().SetLocalReader([this](std::string_view key, storage::Tier tier) {
      return bench_.store().Peek(key, tier);
    });
  }

  // Another hash tag whose keys this node leads.
  std::string NextTag() {
    const ring::Layout& layout = bench_.layout();
    for (;;) {
      const std::string tag = "{" + std::to_string(tags_tried_++) + "}";
      const auto list = layout.PreferenceList(layout.PartitionOf(ring::TokenOf("b", tag)), 3);
      if (layout.member(list[0]).id == Bench::Self()) return tag;
    }
  }

  // The text of the command's reply. Nullopt: it answers null.
  std::optional<std::string> Call(const ProgramInput& input, const std::string& key,
                                  const Words& words) const {
    const std::string reply = input.keys->Run(tag_ + key, PackWords(words));
    const auto first = types::ReplyReader(reply).Next();
    if (first->kind != types::ReplyKind::kBulk) return std::nullopt;
    return std::string(first->text);
  }
  // Moves the first job of "todo" to "doing", and waits for one where it may.
  void UseMove() {
    program_ = [this](const ProgramInput& input) -> ProgramOutput {
      const auto job = Call(input, "todo", {"LPOP"});
      if (!job) return {.reply = {}, .waits_as = std::string(input.program), .rivals = "lists"};
      Call(input, "doing", {"RPUSH", *job});
      return {.reply = *job};
    };
  }

  wire::ClientRequest Command(const std::string& key, const Words& words) const {
    return {
        .bucket = "b", .key = tag_ + key, .action = wire::EditAction{.words = PackWords(words)}};
  }
  wire::ClientRequest Program() const {
    return Command("todo", {kProgramCommand, "program", tag_ + "todo", tag_ + "doing"});
  }
  // A client of another node asks to wait.
  void Wait(NodeId node, uint64_t client) {
    wire::ClientRequest request = Program();
    request.id = {.client = node.low, .sequence = client};
    request.deadline = std::chrono::seconds(2);
    bench_.node().Receive(
        bench_.now(), node,
        wire::ForwardRequest{.op = ++forwards_, .request = request, .waited = Duration{}});
  }

  wire::DigestReply DigestsFor(const wire::DigestRequest& read) {
    wire::DigestReply reply{.op = read.op};
    const auto keys = UnpackWords(read.keys);
    for (const std::string_view key : *keys) {
      const lattice::Record record = bench_.Stored(std::string(key));
      reply.digests.push_back(
          storage::RecordDigest(record.empty() ? "" : storage::EncodeRecord(record)));
    }
    return reply;
  }
  // The other replicas hold what this node holds.
  void AnswerReads() {
    for (size_t before = SIZE_MAX; before != reads_;) {
      before = reads_;
      bench_.Pump();
      for (const NodeId peer : peers_) {
        for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
          ++reads_;
          bench_.Receive(peer, wire::ReadReply{.op = read.op, .same = true});
        }
        for (const auto& read : bench_.Sent<wire::DigestRequest>(peer)) {
          ++reads_;
          bench_.Receive(peer, DigestsFor(read));
        }
      }
    }
  }
  void Settle() {
    for (int round = 0; round < 4; ++round) {
      AnswerReads();
      for (const NodeId peer : peers_) {
        for (const auto& write : bench_.Sent<wire::WriteRequest>(peer)) {
          bench_.Receive(peer, wire::WriteReply{.op = write.op});
        }
      }
      bench_.Sync();
    }
  }
  void Do(const std::string& key, const Words& words) {
    const uint64_t ticket = bench_.Submit(Command(key, words));
    Settle();
    ASSERT_NE(bench_.Reply(ticket), nullptr);
    ASSERT_FALSE(bench_.Reply(ticket)->error);
  }

  // Another leader runs the command on what this node has stored. Its write arrives after the read
  // of this program, and before the program's write reaches the store.
  uint64_t RunBehind(const std::string& key, const std::function<void(lattice::Record*)>& change) {
    lattice::Record theirs = Stored(key);
    change(&theirs);
    storage::StoreVerb join{.key = RecordKeyOf(tag_ + key),
                            .action = storage::JoinVerb{storage::EncodeRecord(theirs)}};
    const ProgramRunner program = program_;
    program_ = [&](const ProgramInput& input) {
      std::vector<storage::StoreResult> unheard;
      EXPECT_TRUE(bench_.store().Execute(&join, storage::Tier::kDisk, &unheard));
      return program(input);
    };
    const uint64_t ticket = bench_.Submit(Program());
    Settle();
    program_ = program;
    return ticket;
  }
  void EditElsewhere(const Words& words, lattice::Record* record) {
    const types::EditTerms terms{.author = {.actor = {9, 9}},
                                 .first_counter = counter_ += 10,
                                 .dots = 10,
                                 .now = bench_.now().wall};
    types::Edit(words, terms, record);
  }

  lattice::Record Stored(const std::string& key) { return bench_.Stored(RecordKeyOf(tag_ + key)); }
  std::vector<std::string> ValuesOf(const std::string& key) {
    const lattice::Record record = Stored(key);
    const types::Elements elements(record, bench_.now().wall);
    std::vector<std::string> values;
    for (const auto* element : elements.All()) values.emplace_back(element->value);
    return values;
  }
  std::vector<wire::Waiting> Told(NodeId node) {
    std::vector<wire::Waiting> told;
    for (const auto& reply : bench_.Sent<wire::ForwardReply>(node)) {
      told.push_back(reply.reply.waiting);
    }
    return told;
  }

  using Values = std::vector<std::string>;
  Bench bench_;
  const std::vector<NodeId> peers_ = {Bench::Peer(2), Bench::Peer(3)};
  std::string tag_;  // of keys that this node leads
  ProgramRunner program_;
  size_t tags_tried_ = 0;
  size_t runs_ = 0;
  size_t reads_ = 0;
  uint64_t forwards_ = 0;
  uint64_t counter_ = 0;
};

TEST_F(ExecutorTest, RemovesTheElementThatItAnsweredEvenIfAnotherLeaderHasTakenIt) {
  Do("todo", {"RPUSH", "first", "second"});
  UseMove();
  const uint64_t ticket =
      RunBehind("todo", [&](lattice::Record* record) { EditElsewhere({"LPOP"}, record); });
  EXPECT_EQ(bench_.Reply(ticket)->result, "first");
  EXPECT_EQ(ValuesOf("todo"), Values{"second"});
  EXPECT_EQ(ValuesOf("doing"), Values{"first"});
}

TEST_F(ExecutorTest, AnEndlessScriptGetsItsFullTimeOnlyOnce) {
  std::vector<bool> had_full_time;
  program_ = [&](const ProgramInput& input) {
    Call(input, "undeclared" + std::to_string(had_full_time.size()), {"SET", "1"});
    had_full_time.push_back(input.may_continue(10 * kTrialRunTimeMax));
    input.keys->TakeBack();
    return ProgramOutput{.reply = "stopped", .timed_out = true};
  };
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(had_full_time, (std::vector{false, true}));
  EXPECT_EQ(bench_.Reply(ticket)->result, "stopped");
  EXPECT_EQ(ValuesOf("undeclared0"), Values{});
}

TEST_F(ExecutorTest, ASlowScriptWhoseKeyGrowsLargeStartsAgainWithChunks) {
  std::vector<bool> had_full_time;
  program_ = [&](const ProgramInput& input) {
    Words push(NodeOptions().chunks.elements + 2, "job");
    push[0] = "RPUSH";
    Call(input, "todo", push);
    had_full_time.push_back(input.may_continue(kTrialRunTimeMax));
    if (had_full_time.back()) return ProgramOutput{.reply = "done"};
    input.keys->TakeBack();
    return ProgramOutput{.reply = "stopped", .timed_out = true};
  };
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(had_full_time, (std::vector{false, true}));
  EXPECT_EQ(bench_.Reply(ticket)->result, "done");
}

TEST_F(ExecutorTest, ASlowScriptWhoseGuessesKeepFailingIsRefused) {
  for (int key = 0; key < 8; ++key) Do(std::to_string(key), {"SET", "1"});
  bench_.node().SetLocalReader([](std::string_view, storage::Tier) { return std::string(); });
  int runs = 0;
  program_ = [&](const ProgramInput& input) {
    EXPECT_TRUE(input.may_continue(kTrialRunTimeMax));
    Call(input, std::to_string(runs++), {"GET"});
    return ProgramOutput{.reply = "done"};
  };
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(runs, 6);
  EXPECT_EQ(bench_.Reply(ticket)->error.value().code, Code::kBusy);
}

TEST_F(ExecutorTest, TheTimeOfAScriptCountsOnlyTowardsATimeoutThatTheClientHasSet) {
  using std::chrono::seconds;
  wire::ClientRequest read{.bucket = "b", .key = tag_, .action = wire::GetAction{}};
  const uint64_t patient = bench_.Submit(read);
  read.deadline = seconds(2);
  const uint64_t hurried = bench_.Submit(read);
  const MonotonicTime since = bench_.now().monotonic;
  for (int second = 0; second < 5; ++second) {
    bench_.Advance(seconds(1));
    bench_.node().NoteScriptTime(bench_.now(), since);
  }
  EXPECT_NE(bench_.Reply(hurried), nullptr);
  bench_.Advance(seconds(1));
  EXPECT_EQ(bench_.Reply(patient), nullptr);
  bench_.Advance(seconds(1));
  EXPECT_NE(bench_.Reply(patient), nullptr);
}

TEST_F(ExecutorTest, ARequestThatIsUnderWayWaitsForALongScriptThatIsAnnouncedLater) {
  const uint64_t read = bench_.Submit({.bucket = "b", .key = tag_, .action = wire::GetAction{}});
  bench_.Advance(std::chrono::seconds(1));
  bench_.Receive(peers_[0],
                 wire::FailureNotice{.kind = wire::FailureNotice::Kind::kBusy, .node = peers_[0]});
  for (int second = 0; second < 10; ++second) bench_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(bench_.Reply(read), nullptr);
  bench_.Advance(std::chrono::seconds(1));
  EXPECT_NE(bench_.Reply(read), nullptr);
}

TEST(ExcusedTime, NeitherRevivesADeadlineNorExtendsOneForEver) {
  using std::chrono::seconds;
  const auto at = [](int second) { return MonotonicTime(seconds(second)); };
  ExcusedTime excused;
  excused.Note(at(10), at(15));
  excused.Note(at(16), at(20));
  EXPECT_EQ(excused.Extend(at(9), seconds(2)), at(9));
  EXPECT_EQ(excused.Extend(at(12), seconds(2)), at(21));
  EXPECT_EQ(excused.Extend(at(22), seconds(2)), at(22));
  excused.Note(at(19), at(1000));
  EXPECT_EQ(excused.Extend(at(12), seconds(2)), at(12) + ExcusedTime::kExtensionMax);
}

TEST_F(ExecutorTest, ResettingACounterKeepsOnlyWhatWasAddedAfterTheRead) {
  lattice::Record counter;
  EditElsewhere({"INCRBY", "100"}, &counter);
  bench_.Receive(peers_[0], wire::WriteRequest{.key = RecordKeyOf(tag_ + "todo"),
                                               .record = storage::EncodeRecord(counter),
                                               .budget = std::chrono::seconds(1)});
  bench_.Sync();
  program_ = [this](const ProgramInput& input) {
    return ProgramOutput{.reply = *Call(input, "todo", {"GETSET", "0"})};
  };
  const uint64_t ticket =
      RunBehind("todo", [&](lattice::Record* record) { EditElsewhere({"INCRBY", "5"}, record); });
  EXPECT_EQ(bench_.Reply(ticket)->result, "100");
  EXPECT_EQ(ValuesOf("todo"), Values{"5"});
}

TEST_F(ExecutorTest, SendsAllKeysInOneMessage) {
  Do("todo", {"RPUSH", "job"});
  UseMove();
  bench_.Submit(Program());
  AnswerReads();
  const auto writes = bench_.Sent<wire::WriteRequest>(peers_[0]);
  ASSERT_EQ(writes.size(), 1u);
  ASSERT_EQ(writes[0].more.size(), 1u);
  EXPECT_LT(writes[0].key, writes[0].more[0].key);
}

TEST_F(ExecutorTest, IgnoresABatchThatNamesAKeyTwice) {
  const std::string key = RecordKeyOf(tag_ + "todo");
  const std::string record = storage::EncodeRecord(RecordOf(1, 1, "value"));
  bench_.Receive(peers_[0], wire::WriteRequest{.op = 7,
                                               .key = key,
                                               .record = record,
                                               .budget = std::chrono::seconds(1),
                                               .more = {{key, record}}});
  bench_.Sync();
  EXPECT_FALSE(bench_.HasSent<wire::WriteReply>(peers_[0]));
  EXPECT_TRUE(Stored("todo").empty());
}

TEST_F(ExecutorTest, CallsAWaitingClientAndTakesNothingUntilItAsksAgain) {
  UseMove();
  for (const NodeId node : peers_) {
    Wait(node, 1);
    Settle();
    EXPECT_EQ(Told(node), std::vector{wire::Waiting::kBegun});
    bench_.Advance(std::chrono::milliseconds(1));
  }
  Do("todo", {"RPUSH", "job"});
  EXPECT_EQ(Told(peers_[0]), std::vector{wire::Waiting::kOver});
  EXPECT_TRUE(Told(peers_[1]).empty());
  EXPECT_EQ(ValuesOf("todo"), Values{"job"});

  // The first node is cut off, so the job goes to the second client.
  bench_.Advance(std::chrono::milliseconds(300));
  EXPECT_EQ(Told(peers_[1]), std::vector{wire::Waiting::kOver});
  Wait(peers_[1], 1);
  Settle();
  EXPECT_EQ(bench_.Sent<wire::ForwardReply>(peers_[1]).at(0).reply.result, "job");
  EXPECT_EQ(ValuesOf("doing"), Values{"job"});
}

TEST_F(ExecutorTest, CallsTheNextClientOnlyIfAPopHasLeftSomething) {
  program_ = [this](const ProgramInput& input) -> ProgramOutput {
    if (const auto job = Call(input, "todo", {"LPOP"})) return {.reply = *job};
    return {.reply = {}, .waits_as = std::string(input.program), .rivals = "lists"};
  };
  const auto take = [&](uint64_t client) {
    Wait(peers_[0], client);
    Settle();
    return Told(peers_[0]);
  };
  for (uint64_t client = 1; client <= 3; ++client) {
    take(client);
    bench_.Advance(std::chrono::milliseconds(1));
  }
  Do("todo", {"RPUSH", "first", "second"});
  EXPECT_EQ(Told(peers_[0]), std::vector{wire::Waiting::kOver});
  EXPECT_EQ(std::ranges::count(take(1), wire::Waiting::kOver), 1);
  EXPECT_EQ(std::ranges::count(take(2), wire::Waiting::kOver), 0);
  Do("todo", {"RPUSH", "third"});
  EXPECT_EQ(Told(peers_[0]), std::vector{wire::Waiting::kOver});
}

TEST_F(ExecutorTest, ClientsThatBeginToWaitTogetherShareTheirReads) {
  constexpr size_t kClients = 300;
  UseMove();
  for (uint64_t client = 1; client <= kClients; ++client) Wait(peers_[0], client);
  Settle();
  EXPECT_EQ(Told(peers_[0]), std::vector(kClients, wire::Waiting::kBegun));
  EXPECT_EQ(runs_, kClients);
  EXPECT_LE(reads_, 4u) << "of each key: one for the first client, and one for all others";
}

TEST_F(ExecutorTest, ALeaderWhoseReplicasAreOverloadedSaysSoAndRemainsTheLeader) {
  const uint64_t ticket = bench_.Submit(Command("todo", {"INCR"}));
  for (int round = 0; round < 2; ++round) {
    for (const NodeId peer : peers_) {
      for (const auto& read : bench_.Sent<wire::ReadRequest>(peer)) {
        bench_.Receive(peer, wire::ReadReply{.op = read.op, .error = Error{Code::kBusy, "full"}});
      }
    }
  }
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kBusy);
}

TEST_F(ExecutorTest, AScriptThatWaitedForMemoryIsRefusedOnlyIfItsClientSetATimeout) {
  for (const Duration timeout : {Duration{}, Duration(std::chrono::seconds(2))}) {
    program_ = [this](const ProgramInput& input) {
      Call(input, "doing", {"SETRANGE", "5000000", "x"});
      return ProgramOutput{.reply = "done"};
    };
    tag_ = NextTag();
    bench_.Submit(Program());
    AnswerReads();
    tag_ = NextTag();
    wire::ClientRequest second = Program();
    second.deadline = timeout;
    const uint64_t ticket = bench_.Submit(second);
    AnswerReads();
    for (int tick = 0; tick < 17; ++tick) bench_.Advance(std::chrono::milliseconds(100));
    ASSERT_EQ(bench_.Reply(ticket), nullptr);
    Settle();
    ASSERT_NE(bench_.Reply(ticket), nullptr);
    EXPECT_EQ(bench_.Reply(ticket)->error.has_value(), timeout != Duration{});
  }
}

class ProgramGroupTest : public ExecutorTest {
 protected:
  ProgramGroupTest() {
    Do("todo", {"RPUSH", "a", "b", "c", "d"});
    UseMove();
  }

  // The first of them begins at once, and the others wait in line.
  std::vector<uint64_t> SubmitPrograms(size_t count) {
    std::vector<uint64_t> tickets;
    while (tickets.size() < count) tickets.push_back(bench_.Submit(Program()));
    return tickets;
  }
  // Returns how many batches there were.
  size_t AcknowledgeBatches() {
    AnswerReads();
    const auto writes = bench_.Sent<wire::WriteRequest>(peers_[0]);
    for (const auto& write : writes) bench_.Receive(peers_[0], wire::WriteReply{.op = write.op});
    bench_.Sync();
    return writes.size();
  }
  Values RepliesTo(const std::vector<uint64_t>& tickets) {
    Values replies;
    for (const uint64_t ticket : tickets) {
      const wire::ClientReply* const reply = bench_.Reply(ticket);
      replies.push_back(reply == nullptr ? "none" : (reply->error ? "error" : reply->result));
    }
    return replies;
  }
};

TEST_F(ProgramGroupTest, ProgramsThatHaveWaitedShareABatchAndAreAnsweredAfterIt) {
  const auto tickets = SubmitPrograms(4);
  EXPECT_EQ(AcknowledgeBatches(), 1u);
  AnswerReads();
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "none", "none", "none"}));
  EXPECT_EQ(AcknowledgeBatches(), 1u);
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "b", "c", "d"}));
  EXPECT_EQ(ValuesOf("doing"), (Values{"a", "b", "c", "d"}));
}

TEST_F(ProgramGroupTest, ProgramsThatArriveInOneTurnShareABatch) {
  const std::vector<uint64_t> tickets = {1001, 1002, 1003};
  for (const uint64_t ticket : tickets) bench_.node().Submit(bench_.now(), ticket, Program());
  EXPECT_EQ(AcknowledgeBatches(), 1u);
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "b", "c"}));
}

TEST_F(ProgramGroupTest, AForwardedPushLeavesAReceiptEvenIfItsGroupPopsTheElement) {
  program_ = [this](const ProgramInput& input) {
    const Words words = input.program == "push" ? Words{"RPUSH", "job"} : Words{"LPOP"};
    return ProgramOutput{.reply = Call(input, "new", words).value_or("pushed")};
  };
  wire::ClientRequest push = Command("new", {kProgramCommand, "push", tag_ + "new"});
  push.deadline = std::chrono::seconds(2);
  bench_.node().Receive(
      bench_.now(), peers_[1],
      wire::ForwardRequest{.op = 1, .request = push, .command = {.id = {7, 1}, .done_below = 1}});
  const uint64_t pop = bench_.Submit(Command("new", {kProgramCommand, "pop", tag_ + "new"}));
  AnswerReads();
  EXPECT_EQ(bench_.Reply(pop), nullptr) << "no other node knows that the push has run";
  Settle();
  EXPECT_EQ(RepliesTo({pop}), Values{"job"});
}

TEST_F(ProgramGroupTest, AProgramThatIsTakenBackDoesNotUndoTheOthers) {
  const ProgramRunner move = program_;
  program_ = [&](const ProgramInput& input) {
    ProgramOutput output = move(input);
    if (input.program != "stopped") return output;
    input.keys->TakeBack();
    return ProgramOutput{.reply = "stopped"};
  };
  auto tickets = SubmitPrograms(2);
  tickets.push_back(bench_.Submit(Command("todo", {kProgramCommand, "stopped", tag_ + "todo"})));
  tickets.push_back(bench_.Submit(Program()));
  for (int i = 0; i < 3; ++i) Settle();
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "b", "stopped", "c"}));
  EXPECT_EQ(ValuesOf("todo"), Values{"d"});
}

TEST_F(ProgramGroupTest, AKeyOfAnotherSlotFailsOnlyTheProgramThatTouchesIt) {
  const ProgramRunner move = program_;
  program_ = [&](const ProgramInput& input) {
    if (input.program == "strays") input.keys->Run("{elsewhere}", PackWords(Words{"GET"}));
    return move(input);
  };
  auto tickets = SubmitPrograms(2);
  tickets.push_back(bench_.Submit(Command("todo", {kProgramCommand, "strays", tag_ + "todo"})));
  for (int i = 0; i < 3; ++i) Settle();
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "b", "error"}));
}

TEST_F(ProgramGroupTest, SlowProgramsDoNotRunInOneStretch) {
  const ProgramRunner move = program_;
  program_ = [&](const ProgramInput& input) {
    ProgramOutput output = move(input);
    output.took = std::chrono::milliseconds(400);
    return output;
  };
  const auto tickets = SubmitPrograms(4);
  AcknowledgeBatches();
  AnswerReads();
  EXPECT_EQ(runs_, 2u);
  for (int i = 0; i < 3; ++i) AcknowledgeBatches();
  EXPECT_EQ(RepliesTo(tickets), (Values{"a", "b", "c", "d"}));
}

TEST_F(ProgramGroupTest, EachProgramHasItsOwnRandomNumbers) {
  program_ = [](const ProgramInput& input) {
    return ProgramOutput{.reply = std::to_string(input.keys->seed())};
  };
  const auto tickets = SubmitPrograms(3);
  Settle();
  const Values seeds = RepliesTo(tickets);
  EXPECT_NE(seeds[1], seeds[2]);
}

TEST_F(ProgramGroupTest, AProgramInLineIsRefusedAtItsDeadline) {
  SubmitPrograms(1);
  wire::ClientRequest hurried = Program();
  hurried.deadline = std::chrono::milliseconds(10);
  const uint64_t ticket = bench_.Submit(hurried);
  AnswerReads();
  bench_.Advance(std::chrono::milliseconds(20));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kTimeout);
  Settle();
  EXPECT_EQ(ValuesOf("doing"), Values{"a"});
}

// Data begins to move when all nodes have acknowledged, so a later write could miss a new replica.
TEST_F(ProgramGroupTest, ANewLayoutIsAcknowledgedOnlyWhenProgramsInLineHaveWritten) {
  Node& node = bench_.node();
  // The server may tick between the turn that ends a group and the one that begins the next.
  node.Submit(bench_.now(), 1001, Program());
  ring::LayoutHistory layouts = *bench_.cluster().layouts();
  const ring::LayoutChange join{.kind = ring::LayoutChange::Kind::kJoin,
                                .member = *LayoutOf(4).Find(Bench::Peer(4))};
  const auto plan = ring::PlanLayout({.members = *ring::MembersAfter(layouts.newest(), {&join, 1}),
                                      .previous = &layouts.newest()});
  ASSERT_TRUE(layouts.Add(plan->layout).has_value());
  bench_.cluster().Receive(bench_.now(), peers_[0], wire::LayoutNews{.history = layouts.Encode()});
  node.Follow(bench_.now(), bench_.cluster().View());
  node.Tick(bench_.now());
  EXPECT_FALSE(node.Moves()->use_target.contains(Bench::Self()));

  Settle();
  bench_.Advance(std::chrono::milliseconds(50));
  EXPECT_EQ(RepliesTo({1001}), Values{"a"});
  EXPECT_TRUE(node.Moves()->use_target.contains(Bench::Self()));
}

TEST_F(ProgramGroupTest, BlockingProgramsThatFindNothingSleepWhileTheOthersTake) {
  for (uint64_t client = 1; client <= 5; ++client) Wait(peers_[1], client);
  AnswerReads();
  EXPECT_EQ(Told(peers_[1]), std::vector{wire::Waiting::kBegun}) << "the group is not durable";
  EXPECT_EQ(AcknowledgeBatches(), 1u);
  EXPECT_EQ(ValuesOf("doing"), (Values{"a", "b", "c", "d"}));
}

TEST(VotedChunks, ACommandAndItsResendDoNotShareAVote) {
  std::vector<EditQueue::Edit> edits;
  for (const uint64_t command : {1u, 0u, 0u, 2u, 1u, 3u}) {
    Origin& origin = edits.emplace_back().coordination.origin;
    if (command != 0) origin.command.id = {7, command};
  }
  EXPECT_EQ(VotedChunks::CountSharingVote(edits), 4u);
}

class GuessedChunksTest : public ExecutorTest {
 protected:
  GuessedChunksTest() {
    std::vector<std::string> members;
    while (members.size() < kMembers) members.push_back(MemberOf(members.size()));
    Words add = {"SADD"};
    add.insert(add.end(), members.begin(), members.end());
    Do("todo", add);
    EXPECT_GT(types::ChunkLevels(Stored("todo").context()), 0u);
    program_ = [this, members](const ProgramInput& input) {
      int64_t removed = 0;
      for (const std::string& member : members) {
        const std::string reply = input.keys->Run(tag_ + "todo", PackWords(Words{"SREM", member}));
        removed += types::ReplyReader(reply).Next()->number;
      }
      return ProgramOutput{.reply = std::to_string(removed)};
    };
  }

  // Long enough that one command makes the set large.
  static std::string MemberOf(size_t number) {
    return "member of the set " + std::to_string(number);
  }

  static constexpr size_t kMembers = 200;
};

TEST_F(GuessedChunksTest, AProgramFindsThemAllInOneRun) {
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "200");
  EXPECT_EQ(runs_, 1u);
}

TEST_F(GuessedChunksTest, AProgramRunsAgainIfAQuorumHoldsAnotherChunk) {
  const auto chunk_of = [&](size_t member) {
    return storage::KeyOfChunk(RecordKeyOf(tag_ + "todo"), types::ChunkOf(MemberOf(member), 1));
  };
  size_t member = 0;
  while (member < kMembers && bench_.Stored(chunk_of(member)).siblings().size() != 1) ++member;
  ASSERT_LT(member, kMembers);
  const std::string chunk = chunk_of(member);
  lattice::Record theirs = bench_.Stored(chunk);
  theirs.Delete(lattice::CausalContext(theirs.context()));
  const ProgramRunner remove = program_;
  program_ = [&](const ProgramInput& input) {
    ProgramOutput output = remove(input);
    storage::StoreVerb join{.key = chunk,
                            .action = storage::JoinVerb{storage::EncodeRecord(theirs)}};
    std::vector<storage::StoreResult> unheard;
    EXPECT_TRUE(bench_.store().Execute(&join, storage::Tier::kDisk, &unheard));
    return output;
  };
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "199");
  EXPECT_EQ(runs_, 2u);
}

class UndeclaredKeysTest : public ExecutorTest {
 protected:
  // Each key names the next one, so a run can find only one key that it has no value for.
  UndeclaredKeysTest() {
    for (int i = 0; i < kLinks; ++i) Do(std::to_string(i), {"SET", std::to_string(i + 1)});
    program_ = [this](const ProgramInput& input) {
      std::string key = "0";
      while (const auto next = Call(input, key, {"GET"})) key = *next;
      Call(input, "doing", {"SET", key});
      return ProgramOutput{.reply = key};
    };
  }

  static constexpr int kLinks = 100;
};

TEST_F(UndeclaredKeysTest, AProgramFindsThemAllInOneRun) {
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "100");
  EXPECT_EQ(ValuesOf("doing"), Values{"100"});
  EXPECT_EQ(runs_, 1u);
}

TEST_F(UndeclaredKeysTest, AProgramFindsTenThousandInOneRun) {
  for (int i = kLinks; i < 10'000; ++i) {
    const lattice::Record link = RecordOf(1, 1, std::to_string(i + 1));
    storage::StoreVerb join{.key = RecordKeyOf(tag_ + std::to_string(i)),
                            .action = storage::JoinVerb{storage::EncodeRecord(link)}};
    std::vector<storage::StoreResult> unheard;
    ASSERT_TRUE(bench_.store().Execute(&join, storage::Tier::kDisk, &unheard));
  }
  bench_.Sync();
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "10000");
  EXPECT_EQ(runs_, 1u);
}

TEST_F(UndeclaredKeysTest, AProgramRunsAgainWhereItHasGuessedWrong) {
  const std::string stale = storage::EncodeRecord(RecordOf(1, 1, "nowhere"));
  bench_.node().SetLocalReader([&](std::string_view key, storage::Tier tier) {
    return key == RecordKeyOf(tag_ + "50") ? stale : bench_.store().Peek(key, tier);
  });
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "100");
  EXPECT_EQ(ValuesOf("doing"), Values{"100"});
  EXPECT_EQ(runs_, 2u);
}

TEST_F(UndeclaredKeysTest, AProgramCountsAClientThatSubscribesWhileItsGuessIsConfirmed) {
  program_ = [&](const ProgramInput& input) {
    Call(input, "doing", {"SET", Call(input, "0", {"GET"}).value()});
    const char* const subscribers = runs_ == 1 ? "0" : "1";
    return ProgramOutput{.reply = subscribers, .published = {{.channel = "news"}}};
  };
  const uint64_t ticket = bench_.Submit(Program());
  Settle();
  EXPECT_EQ(bench_.Reply(ticket)->result, "1");
  EXPECT_EQ(runs_, 2u);
}

TEST_F(ExecutorTest, UnderLoadABlockingPopGetsItsJobFromSlowReplicas) {
  UseMove();
  const uint64_t ticket = 1000;
  bench_.node().Block(bench_.now(), ticket, Program(), {});
  Settle();
  // The load begins while the client waits, and long before the job comes.
  bench_.node().NoteLoad(bench_.now(), true);
  for (int second = 0; second < 9; ++second) bench_.Advance(std::chrono::seconds(1));
  const size_t runs_before = runs_;
  bench_.Submit(Command("todo", {"RPUSH", "job"}));
  for (int round = 0; round < 10 && runs_ == runs_before; ++round) {
    for (const NodeId peer : peers_) {
      for (const auto& write : bench_.Sent<wire::WriteRequest>(peer)) {
        bench_.Receive(peer, wire::WriteReply{.op = write.op});
      }
    }
    bench_.Sync();
    AnswerReads();
  }
  ASSERT_TRUE(bench_.HasSent<wire::WriteRequest>(peers_[0]));
  bench_.Advance(std::chrono::milliseconds(2100));
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  Settle();
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->result, "job");
}

TEST_F(ExecutorTest, APopThatIsInFlightWhenLoadBeginsGetsFiveDeadlinesToo) {
  Do("todo", {"RPUSH", "job"});
  UseMove();
  const uint64_t ticket = 1000;
  bench_.node().Block(bench_.now(), ticket, Program(), {});
  AnswerReads();
  ASSERT_TRUE(bench_.HasSent<wire::WriteRequest>(peers_[0]));
  for (int second = 1; second <= 9; ++second) {
    bench_.node().NoteLoad(bench_.now(), true);
    bench_.Advance(std::chrono::seconds(1));
  }
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  bench_.Advance(std::chrono::seconds(1));
  ASSERT_NE(bench_.Reply(ticket), nullptr);
  EXPECT_EQ(bench_.Reply(ticket)->error->code, Code::kUnknownOutcome);
}

TEST_F(ExecutorTest, AJobIsPutBackAlthoughTheFirstTryIsRefused) {
  program_ = [this](const ProgramInput& input) {
    Call(input, "todo", {"LPUSH", "job"});
    return ProgramOutput{.reply = "done"};
  };
  const uint64_t ticket = 1000;
  bench_.node().PutBack(bench_.now(), ticket, Program());
  // No replica answers its read.
  for (int second = 0; second < 5; ++second) bench_.Advance(std::chrono::seconds(1));
  ASSERT_EQ(bench_.Reply(ticket), nullptr);
  for (int second = 0; second < 3; ++second) {
    Settle();
    bench_.Advance(std::chrono::seconds(1));
  }
  EXPECT_EQ(ValuesOf("todo"), Values{"job"});
}

TEST_F(ExecutorTest, AForwardedPutBackCanBeResentAndDoesNotEndWithItsNode) {
  std::vector<wire::ForwardRequest> forwarded;
  UseMove();
  for (uint64_t ticket = 1000; ticket < 1020 && forwarded.empty(); ++ticket) {
    tag_ = "{" + std::to_string(ticket) + "}";
    bench_.node().PutBack(bench_.now(), ticket, Program());
    bench_.Pump();
    forwarded = bench_.Sent<wire::ForwardRequest>(peers_[0]);
  }
  ASSERT_EQ(forwarded.size(), 1U);
  EXPECT_TRUE(forwarded[0].command);
  EXPECT_FALSE(forwarded[0].waited);
}

class LaggingDiskTest : public ExecutorTest {
 protected:
  static constexpr uint64_t kPop = 1000;

  // The pop has taken the job, and waits for the other replicas.
  void SetUp() override {
    ExecutorTest::SetUp();
    Do("todo", {"RPUSH", "job"});
    UseMove();
    bench_.node().Block(bench_.now(), kPop, Program(), {});
    AnswerReads();
    ASSERT_TRUE(bench_.HasSent<wire::WriteRequest>(peers_[0]));
  }
  // Returns whether the pop still waits. The first `lagging` peers report a lagging disk.
  bool WaitsAfter(int seconds, size_t lagging, const wire::Candidacy& candidacy = {},
                  Duration sync = {}) {
    for (int second = 0; second < seconds; ++second) {
      for (const NodeId peer : std::span(peers_).first(lagging)) {
        bench_.Receive(peer, wire::LeaderNotice{.op = UINT32_MAX,
                                                .life = 1,
                                                .fitness = wire::Fitness::kFit,
                                                .reports = {{.node = peer, .candidacy = candidacy}},
                                                .times = {.sync = sync, .sync_lags = true}});
      }
      bench_.Advance(std::chrono::seconds(1));
    }
    return bench_.Reply(kPop) == nullptr;
  }
  std::string Job() {
    Settle();
    return bench_.Reply(kPop) == nullptr ? "no reply" : bench_.Reply(kPop)->result;
  }
};

TEST_F(LaggingDiskTest, APopOutlastsAStallOfItsOwnStore) {
  bench_.node().NoteStore({.is_stalled = true});
  EXPECT_TRUE(WaitsAfter(60, 0));
  EXPECT_EQ(Job(), "job");
}

TEST_F(LaggingDiskTest, UnderLoadAPlainWriteOutlastsAStallToo) {
  bench_.node().NoteLoad(bench_.now(), true);
  bench_.node().NoteStore({.is_stalled = true});
  const uint64_t push = bench_.Submit(Command("other", {"RPUSH", "job"}));
  EXPECT_TRUE(WaitsAfter(60, 0));
  EXPECT_EQ(bench_.Reply(push), nullptr);
}

TEST_F(LaggingDiskTest, APopOutlastsSyncsThatEachTakeLongerThanItsDeadline) {
  bench_.node().NoteStore(
      {.syncing_for = std::chrono::seconds(3), .last_sync = std::chrono::seconds(4)});
  EXPECT_TRUE(WaitsAfter(20, 2));
  EXPECT_EQ(Job(), "job");
}

TEST_F(LaggingDiskTest, APopOutlastsTheLagOfAnotherNode) {
  EXPECT_TRUE(WaitsAfter(60, 1));
  EXPECT_EQ(Job(), "job");
}

TEST_F(LaggingDiskTest, TheDeadlineRunsAgainWhenTheNoticesEnd) {
  EXPECT_TRUE(WaitsAfter(20, 1));
  EXPECT_FALSE(WaitsAfter(5, 0));
}

TEST_F(LaggingDiskTest, APopWaitsForANodeWithAPenaltyUntilItsSyncSurelyHangs) {
  const wire::Candidacy failed{.penalty = wire::Penalty::kSlow, .store_failed = true};
  EXPECT_TRUE(WaitsAfter(20, 1, failed, std::chrono::seconds(4)));
  EXPECT_FALSE(WaitsAfter(3, 1, failed, std::chrono::seconds(5)));
}

class GrowthGateTest : public ExecutorTest {
 protected:
  GrowthGateTest() : ExecutorTest({.script_growth_bytes_max = 1000}) {
    program_ = [this](const ProgramInput& input) {
      Call(input, "todo", {"SET", std::string(5000, 'v')});
      return ProgramOutput{.reply = "done"};
    };
  }
};

TEST_F(GrowthGateTest, AForwardedScriptWaitsBeyondItsDeadlineAndItsForwarderIsTold) {
  wire::ClientRequest slow = Program();
  slow.deadline = std::chrono::seconds(10);
  bench_.Submit(slow);
  AnswerReads();
  ASSERT_EQ(runs_, 1u);

  tag_ = NextTag();
  wire::ClientRequest forwarded = Program();
  forwarded.id = {.client = 7, .sequence = 1};
  forwarded.deadline = std::chrono::seconds(2);
  bench_.Receive(peers_[0], wire::ForwardRequest{.op = 9, .request = forwarded});
  AnswerReads();
  const auto notices = bench_.Sent<wire::ForwardReply>(peers_[0]);
  ASSERT_EQ(notices.size(), 1u);
  EXPECT_EQ(notices[0].queued_for, std::chrono::seconds(20));

  bench_.Advance(std::chrono::milliseconds(1900));
  EXPECT_EQ(runs_, 1u);
  Settle();
  const auto replies = bench_.Sent<wire::ForwardReply>(peers_[0]);
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies[0].reply.result, "done");
}

class SlicedRunTest : public ExecutorTest {
 protected:
  static NodeOptions WithSlices() {
    NodeOptions options;
    options.chunks.slice_elements = 50;
    return options;
  }
  SlicedRunTest() : ExecutorTest(WithSlices()) {}
};

TEST_F(SlicedRunTest, OtherKeysAreServedWhileALargeKeyIsLoadedAndNobodySeesAPartOfIt) {
  Words load = {"EDDY.LOAD", "list", "-1"};
  load.insert(load.end(), 300, "a job that is too long for one record");
  const uint64_t loading = bench_.Submit(Command("large", load));
  const uint64_t behind = bench_.Submit(Command("large", {"RPUSH", "last"}));
  Settle();
  Do("other", {"INCR"});
  EXPECT_EQ(bench_.Reply(loading), nullptr);
  EXPECT_TRUE(Stored("large").empty());
  for (int tick = 0; tick < 10; ++tick) {
    bench_.Advance(kTickPeriod);
    Settle();
  }
  ASSERT_NE(bench_.Reply(loading), nullptr);
  ASSERT_NE(bench_.Reply(behind), nullptr);
  ASSERT_FALSE(bench_.Reply(behind)->error);
  EXPECT_EQ(types::ReplyReader(bench_.Reply(behind)->result).Next()->number, 301);
}

}  // namespace
}  // namespace eddy::node

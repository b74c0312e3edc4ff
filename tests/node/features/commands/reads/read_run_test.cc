// The format of a run of reads, and runs in an eventually consistent bucket.
#include "node/features/commands/reads/read_run.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/types/command.h"
#include "model/types/reply.h"
#include "tests/node/bench.h"

namespace eddy::node {
namespace {

wire::ClientRequest ReadRunOf(const std::vector<std::string>& keys) {
  ReadRunBuilder run;
  for (const std::string& key : keys) run.Add(GetOf(key));
  return std::move(run).Finish("b");
}

TEST(ReadRun, MalformedWordsAndTooManyKeysNameNoKey) {
  const std::string words = std::get<wire::GetAction>(ReadRunOf({"a", "", "c"}).action).words;
  EXPECT_EQ(KeysOfReadRun(words).size(), 3U);
  for (size_t cut = 1; cut < 4; ++cut) {
    EXPECT_TRUE(KeysOfReadRun(std::string_view(words).substr(0, words.size() - cut)).empty());
  }
  std::vector<std::string> keys(kReadRunKeysMax, "k");
  EXPECT_EQ(KeysOfReadRun(ReadRunOf(keys)).size(), kReadRunKeysMax);
  keys.emplace_back("k");
  EXPECT_TRUE(KeysOfReadRun(ReadRunOf(keys)).empty());
}

TEST(ReadRun, AResultIsWhatTheCommandAnswers) {
  using Command = std::vector<std::string_view>;
  const std::vector<Command> writes = {{"SET", "1"},      {"SET", ""},      {"SET", "2", "PX", "2"},
                                       {"INCR"},          {"PEXPIRE", "1"}, {"DEL"},
                                       {"SADD", "member"}};
  Random random(1);
  lattice::Record record;
  for (uint64_t step = 1; step < 500; ++step) {
    const WallTime now{std::chrono::milliseconds(2 * step)};
    const WallTime later = now + std::chrono::milliseconds(random.Below(3));
    for (const Command& read : {Command{"GET"}, Command{"MGET"}, Command{"PTTL"}}) {
      std::string result;
      ASSERT_TRUE(AppendResultOfRead(read[0] == "GET" ? "" : PackWords(read),
                                     storage::EncodeRecord(record), later, 0, &result));
      EXPECT_EQ(result, types::Look(read, record, later, 0)) << read[0] << " in step " << step;
    }
    types::Edit(writes[random.Below(writes.size())],
                {.author = {ActorId{9, 1}, {}},
                 .first_counter = 10 * step,
                 .dots = 10,
                 .timestamp = {step},
                 .now = now},
                &record);
  }
}

TEST(ReadRun, ItRunsNoWriteAndChoosesNoSibling) {
  lattice::Record record = RecordOf(1, 1, "a");
  record.Join(RecordOf(2, 1, "b"));
  std::string result;
  EXPECT_FALSE(AppendResultOfRead("", storage::EncodeRecord(record), {}, 0, &result));
  EXPECT_FALSE(
      AppendResultOfRead(PackWords(std::vector<std::string_view>{"INCR"}), "", {}, 0, &result));
}

TEST(ReadRun, OneMessageServesAllKeysAndAKeyThatDiffersIsReturned) {
  Bench bench;
  bench.GrantLeases();
  bench.PeerDown(Bench::Peer(3));
  const uint64_t ticket = bench.Submit(ReadRunOf({"a", "b", "c"}));
  const auto asked = bench.Sent<wire::DigestRequest>(Bench::Peer(2));
  ASSERT_EQ(asked.size(), 1U);
  EXPECT_EQ(bench.Reply(ticket), nullptr);
  const Digest absent = storage::RecordDigest("");
  bench.Receive(Bench::Peer(2),
                wire::DigestReply{.op = asked[0].op,
                                  .digests = {absent, storage::RecordDigest("new"), absent}});
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->result, PackWords(std::vector<std::string_view>{"_", "", "_"}));
}

TEST(ReadRun, ASilentReplicaReturnsAllKeysBeforeTheDeadline) {
  Bench bench;
  bench.GrantLeases();
  const uint64_t ticket = bench.Submit(ReadRunOf({"a", "b", "c"}));
  bench.Advance(NodeOptions().deadline_default / 2);
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->result, PackWords(std::vector<std::string_view>(3)));
}

}  // namespace
}  // namespace eddy::node

#include "server/api/redis/pubsub/resp_events.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "node/features/commands/programs/program.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

wire::ClientRequest Edit(const std::vector<std::string_view>& words, std::string bucket = "redis") {
  wire::ClientRequest request{.bucket = std::move(bucket), .key = "k", .action = {}};
  request.action = wire::EditAction{.words = PackWords(words)};
  return request;
}

std::string Number(int64_t number) {
  std::string reply;
  types::ReplyWriter(&reply).Integer(number);
  return reply;
}

std::vector<std::string> Told(const std::string& letters, const wire::ClientRequest& request,
                              const std::string& reply) {
  std::vector<std::string> told;
  for (const auto& published : RespEvents::Parse(letters)->Of(request, reply)) {
    told.push_back(published.channel + " " + published.message);
  }
  return told;
}

TEST(RespEvents, LettersAreThoseOfRedis) {
  EXPECT_EQ(RespEvents::Parse("KEA")->Letters(), "AKE");
  EXPECT_EQ(RespEvents::Parse("xE")->Letters(), "xE");
  EXPECT_EQ(RespEvents::Parse("")->Letters(), "");
  EXPECT_FALSE(RespEvents::Parse("q").has_value());
  EXPECT_FALSE(RespEvents::Parse("A")->any()) << "neither channel was asked for";
}

TEST(RespEvents, IncludeThoseThatTheHandlerAdds) {
  const auto events_of = [](const std::vector<std::string_view>& words) {
    lattice::Record record;
    return Told("KA", Edit(words), types::Edit(words, types::kScratchTerms, &record));
  };
  EXPECT_THAT(events_of({"XADD", "k", "MAXLEN", "1", "1", "f", "v"}),
              ElementsAre("__keyspace@0__:k xadd"));
  EXPECT_THAT(events_of({"XADD", "k", "MAXLEN", "0", "1", "f", "v"}),
              ElementsAre("__keyspace@0__:k xadd", "__keyspace@0__:k xtrim"));
  EXPECT_THAT(events_of({"HSETEX", "EXAT", "9", "FIELDS", "1", "f", "v"}),
              ElementsAre("__keyspace@0__:k hset", "__keyspace@0__:k hexpire"));
}

TEST(RespEvents, OfAProgramComeFromItsLeaderAndNotFromItsReply) {
  lattice::Record record;
  types::Edit(std::vector<std::string_view>{"RPUSH", "x"}, types::kScratchTerms, &record);
  const std::vector<std::string_view> pop = {"LPOP"};
  const std::string emptied = types::Edit(pop, types::kScratchTerms, &record);
  EXPECT_THAT(Told("KA", Edit(pop), emptied), testing::Contains("__keyspace@0__:k del"));
  EXPECT_THAT(Told("KA", Edit({node::kProgramCommand, "batch", "k"}), emptied), IsEmpty());
}

TEST(RespEvents, TellTheKeyAndTheEventOfTheDatabase) {
  EXPECT_THAT(Told("KEA", Edit({"LPUSH", "x"}, "redis:7"), Number(1)),
              ElementsAre("__keyspace@7__:k lpush", "__keyevent@7__:lpush k"));
  EXPECT_THAT(Told("El", Edit({"LPUSH", "x"}), Number(1)), ElementsAre("__keyevent@0__:lpush k"));
  EXPECT_THAT(Told("Es", Edit({"LPUSH", "x"}), Number(1)), IsEmpty());
  EXPECT_THAT(Told("KEA", Edit({"LPUSH", "x"}, "carts"), Number(1)), IsEmpty());
}

TEST(RespEvents, TellADeletionOnACondition) {
  EXPECT_THAT(Told("Eg", Edit({"DELEX"}), Number(1)), ElementsAre("__keyevent@0__:del k"));
  EXPECT_THAT(Told("Eg", Edit({"DELIFEQ"}), Number(1)), ElementsAre("__keyevent@0__:del k"));
}

TEST(RespEvents, TellNothingWhereNothingWasDone) {
  EXPECT_THAT(Told("EA", Edit({"DEL"}), Number(0)), IsEmpty());
  EXPECT_THAT(Told("EA", Edit({"DELEX"}), Number(0)), IsEmpty());
  EXPECT_THAT(Told("EA", Edit({"LPOP"}), "_"), IsEmpty());
  EXPECT_THAT(Told("EA", Edit({"GET"}), "_"), IsEmpty());
}

}  // namespace
}  // namespace eddy::server

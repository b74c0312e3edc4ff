#include "model/types/chunks/deleted_dots.h"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "storage/records/apply.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

constexpr ActorId kDeletingActor{.high = 1, .low = 1};
constexpr ActorId kActorApart{.high = 1, .low = 2};

DeletedDots DeletedUpTo(uint64_t counter) {
  DeletedDots dots;
  dots.Add({kDeletingActor, counter});
  return dots;
}

TEST(DeletedDots, SpareLaterWritesAndThoseOfOtherNodes) {
  Record chunk;
  chunk.Edit({.actor = kDeletingActor, .history = {}}, {},
             {{.dot = {kDeletingActor, 7}, .timestamp = {}, .value = {}, .field = "sold"},
              {.dot = {kDeletingActor, 8}, .timestamp = {}, .value = {}, .field = "slater"}});
  chunk.Edit({.actor = kActorApart, .history = {}}, {},
             {{.dot = {kActorApart, 1}, .timestamp = {}, .value = {}, .field = "sapart"}});
  const DeletedDots noted = DeletedDots::NotedIn(DeletedUpTo(7).NoteOfDelete());
  EXPECT_TRUE(noted.RemoveFrom(&chunk));
  EXPECT_FALSE(noted.RemoveFrom(&chunk));
  ASSERT_EQ(chunk.siblings().size(), 2U);
  EXPECT_EQ(chunk.siblings()[0].field, "slater");
  EXPECT_EQ(chunk.siblings()[1].field, "sapart");
}

TEST(DeletedDots, AreSweptInEachRegionAndForEachDelete) {
  lattice::CausalContext own = DeletedUpTo(7).NoteOfDelete();
  own.Join(DeletedUpTo(7).NoteOfSweep(0));
  EXPECT_TRUE(DeletedDots::UnsweptIn(own, 0).empty());
  EXPECT_EQ(DeletedDots::UnsweptIn(own, 1), DeletedUpTo(7));
  own.Join(DeletedUpTo(9).NoteOfDelete());
  EXPECT_EQ(DeletedDots::UnsweptIn(own, 0), DeletedUpTo(9));
}

TEST(ChunkedKey, DoesNotReturnWhenTheStringThatHasReplacedItExpires) {
  ChunkedReplica replica(1);
  for (int i = 0; i < 20; ++i) replica.Run({"SADD", std::to_string(i)});
  // A plain SET writes the key's own record, and its leader crashes before it empties the chunks.
  Record& own = replica.rows[""];
  own.Put(lattice::CausalContext(own.context()),
          {.dot = {kActorApart, 1},
           .timestamp = {},
           .expires_at = replica.now + std::chrono::seconds(1),
           .value = "text"},
          {});
  replica.now += std::chrono::seconds(2);
  EXPECT_EQ(ReplyReader(replica.Run({"SISMEMBER", "19"})).Next().value_or(ReplyValue()).number, 0);
  replica.Run({"SADD", "new"});
  EXPECT_EQ(ReplyReader(replica.Run({"SCARD"})).Next().value_or(ReplyValue()).number, 1);
}

TEST(ChunkedKey, LosesNoElementToADeleteThatNeverReachesItsLeader) {
  ChunkedReplica replica(1);
  for (int i = 0; i < 20; ++i) replica.Run({"SADD", std::to_string(i)});
  const std::string stored = storage::EncodeRecord(replica.rows[""]);
  for (const bool has_context : {false, true}) {
    storage::DeleteVerb remove;
    if (has_context) remove.seen = replica.rows[""].context();
    storage::StoreVerb verb;
    verb.action = remove;
    storage::Applied applied;
    EXPECT_EQ(storage::Apply(&verb, stored, 0, {}, &applied).value_or(""), stored);
  }
}

}  // namespace
}  // namespace eddy::types

// A collection that lies in several records answers what one record would, whatever is done to it;
// and replicas that were apart make one of it as they would of one record.
#include "model/types/chunks/chunked_key.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/overlay.h"
#include "model/types/reply.h"
#include "model/types/run.h"
#include "model/types/structures/scores.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "tests/model/types/chunks/chunked_replica.h"

namespace eddy::types {
namespace {

// The values, those of what has no order sorted.
std::vector<std::string> ValuesOf(const std::string& reply, bool ordered) {
  std::vector<std::string> values;
  ReplyReader reader(reply);
  while (const auto value = reader.Next()) {
    values.push_back(std::string(1, static_cast<char>(value->kind)) + std::string(value->text) +
                     ":" + std::to_string(value->number) + ":" + std::to_string(value->real));
  }
  if (!ordered) std::ranges::sort(values);
  return values;
}

int64_t IntegerIn(const std::string& reply) {
  const auto value = ReplyReader(reply).Next();
  return value ? value->number : -1;
}

std::set<std::string> SetOf(const std::string& reply) {
  std::set<std::string> members;
  ReplyReader reader(reply);
  reader.Next();
  while (const auto value = reader.Next()) members.emplace(value->text);
  return members;
}

// One of sixty that share a few chunks, as the elements of a large collection do.
std::string CrowdedName(Random* random) {
  static const Words kNames = [] {
    Words names;
    for (int i = 0; names.size() < 60; ++i) {
      const std::string name = "e" + std::to_string(i);
      if (CursorAt(ChunkOf(name, 2)) % 4096 < 3) names.push_back(name);
    }
    return names;
  }();
  return kNames[random->Below(kNames.size())];
}

Words RandomCommand(Random* random) {
  const std::string name = CrowdedName(random);
  const std::string other = CrowdedName(random);
  const std::string number = std::to_string(random->Below(20));
  const std::string least = std::to_string(static_cast<int64_t>(random->Below(60)) - 30);
  const std::string most = std::to_string(static_cast<int64_t>(random->Below(60)) - 30);
  const std::vector<std::vector<Words>> of_types = {{{"SADD", name, other},
                                                     {"SADD", name},
                                                     {"SREM", name, other},
                                                     {"SISMEMBER", name},
                                                     {"SMISMEMBER", name, other},
                                                     {"SCARD"},
                                                     {"SMEMBERS"}},
                                                    {{"HSET", name, number, other, number},
                                                     {"HSETNX", name, number},
                                                     {"HINCRBY", name, number},
                                                     {"HDEL", name},
                                                     {"HGET", name},
                                                     {"HMGET", name, other},
                                                     {"HLEN"},
                                                     {"HGETALL"}},
                                                    {{"ZADD", number, name, least, other},
                                                     {"ZINCRBY", number, name},
                                                     {"ZREM", name},
                                                     {"ZSCORE", name},
                                                     {"ZCARD"},
                                                     {"ZPOPMIN"},
                                                     {"ZRANGE", "0", "-1", "WITHSCORES"}},
                                                    {{"RPUSH", name, other, name},
                                                     {"LPUSH", name, other},
                                                     {"LPOP"},
                                                     {"RPOP", number},
                                                     {"LLEN"},
                                                     {"LINDEX", least},
                                                     {"LSET", least, name},
                                                     {"LRANGE", least, most},
                                                     {"LTRIM", least, most},
                                                     {"LINSERT", "BEFORE", name, other},
                                                     {"LREM", "1", name},
                                                     {"LMOVE", "LEFT", "RIGHT"}}};
  const std::vector<Words> of_all = {{"TYPE"}, {"EXISTS"}, {"DEL"}, {"PTTL"}, {"EXPIRE", "100"}};
  // Mostly of one type for a while.
  const auto& commands = of_types[random->Below(of_types.size())];
  return random->Chance(1, 30) ? of_all[random->Below(of_all.size())]
                               : commands[random->Below(commands.size())];
}

TEST(ChunkedKey, BooksTheTimeOfTheWriteAndNotThatOfTheCommand) {
  ChunkedReplica replica(1);
  for (int i = 0; i < 20; ++i) replica.Run({"SADD", std::to_string(i)});
  const Timestamp booked = replica.booked_written_at();
  // It forgets its book, and counts anew.
  replica.Join(ChunkedReplica(2), nullptr);
  replica.Run({"SCARD"});
  EXPECT_EQ(replica.booked_written_at(), booked);
}

TEST(ChunkedKey, AnswersWhatOneRecordWould) {
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1);
    ChunkedReplica whole(2, {.elements = 0});
    for (int step = 0; step < 150; ++step) {
      const Words words = RandomCommand(&random);
      const bool ordered = words[0][0] == 'L' || words[0][0] == 'Z' || words[0][0] == 'R';
      ASSERT_EQ(ValuesOf(chunked.Run(words), ordered), ValuesOf(whole.Run(words), ordered))
          << "seed " << seed << ", step " << step << ": " << words[0];
    }
  }
}

TEST(ChunkedKey, AnswersTheSameWithManyCommandsInATurnAndTurnsThatAreTakenBack) {
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1);
    ChunkedReplica whole(2, {.elements = 0});
    for (int step = 0; step < 60; ++step) {
      std::vector<Words> turn(1 + random.Below(12));
      std::ranges::generate(turn, [&] { return RandomCommand(&random); });
      const bool is_written = random.Chance(7, 8);
      if (random.Chance(seed % 3, 4)) chunked.ForgetBook();
      if (random.Chance(1, 4)) chunked.ForgetOrder();
      const auto replies = chunked.RunTurn(turn, is_written);
      const auto expected = whole.RunTurn(turn, is_written);
      for (size_t i = 0; i < turn.size(); ++i) {
        const bool ordered = turn[i][0][0] != 'S' && turn[i][0][0] != 'H';
        ASSERT_EQ(ValuesOf(replies[i], ordered), ValuesOf(expected[i], ordered))
            << "seed " << seed << ", step " << step << ": " << turn[i][0];
      }
    }
  }
}

// The command that makes what a reader is shown of the key.
Words LoadOf(ChunkedReplica* replica) {
  const std::string dump = replica->Run({"EDDY.DUMP"});
  ReplyReader reader(dump);
  reader.Next();
  Words load = {"EDDY.LOAD"};
  while (const auto word = reader.Next()) {
    const bool is_number = word->kind == ReplyKind::kInteger;
    load.push_back(is_number ? std::to_string(word->number) : std::string(word->text));
  }
  return load;
}

TEST(ChunkedKey, WhatWasMergedGoesOnAsIfOneClientHadMadeIt) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    Random random(seed);
    const ChunkLimits limits{.elements = seed % 2 == 0 ? 4U : 0U};
    ChunkedReplica sides[] = {ChunkedReplica(1, limits), ChunkedReplica(2, limits),
                              ChunkedReplica(3, limits)};
    // Mostly of one type: where there are several, a hash hides the others.
    const std::string_view initials = std::array{"S", "H", "Z", "LR", "SHZLRTEDP"}[seed % 5];
    const auto draw = [&] {
      Words words;
      do {
        words = RandomCommand(&random);
      } while (!initials.contains(words[0][0]));
      return words;
    };
    for (int step = 0; step < 80; ++step) {
      const size_t side = random.Below(3);
      if (random.Chance(1, 10)) sides[side].Join(sides[(side + 1) % 3], nullptr);
      sides[side].Run(draw());
    }
    ChunkedReplica& merged = sides[0];
    merged.Join(sides[1], nullptr);
    merged.Join(sides[2], nullptr);
    ChunkedReplica clean(4, {.elements = 0});
    clean.Run(LoadOf(&merged));
    for (int step = 0; step < 60; ++step) {
      const Words words = draw();
      const bool ordered = words[0][0] != 'S' && words[0][0] != 'H';
      if (seed % 3 == 0) merged.ForgetBook();
      ASSERT_EQ(ValuesOf(merged.Run(words), ordered), ValuesOf(clean.Run(words), ordered))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(words);
    }
  }
}

Words RandomStreamCommand(Random* random, uint64_t newest) {
  const auto id = [&] { return std::to_string(random->Below(newest + 2)); };
  const auto few = [&] { return std::to_string(1 + random->Below(9)); };
  const std::string next = std::to_string(newest);
  if (random->Chance(1, 2)) return {"XADD", "s", next, "f", next};
  if (random->Chance(1, 200)) return {"DEL"};
  const std::vector<Words> commands = {{"XADD", "s", "MAXLEN", "60", next, "f", next},
                                       {"XTRIM", "s", "MINID", "~", id(), "LIMIT", few()},
                                       {"XDEL", "s", id(), id(), next, std::to_string(newest - 1)},
                                       {"XLEN", "s"},
                                       {"XRANGE", "s", id(), id()},
                                       {"XRANGE", "s", id(), "+", "COUNT", few()},
                                       {"XREVRANGE", "s", id(), "-", "COUNT", few()},
                                       {"XREAD", "s", id(), few()},
                                       {"XGROUP|CREATE", "s", "g", "0"},
                                       {"XREADGROUP", "s", "g", "ann", ">", few(), "ACK"},
                                       {"XREADGROUP", "s", "g", "ann", id(), few(), "ACK"},
                                       {"XACK", "s", "g", id(), id()},
                                       {"XCLAIM", "s", "g", "bob", "0", id(), id(), "FORCE"},
                                       {"XAUTOCLAIM", "s", "g", "bob", "0", id(), "COUNT", few()},
                                       {"XINFO|STREAM", "s"},
                                       {"XINFO|STREAM", "s", "FULL"},
                                       {"SSCAN", "0"},
                                       {"RPOP"}};
  return commands[random->Below(commands.size())];
}

TEST(ChunkedKey, AStreamAnswersWhatOneRecordWouldAlsoAfterReplicasWereApart) {
  for (uint64_t seed = 0; seed < 80; ++seed) {
    Random random(seed);
    ChunkedReplica chunked[] = {ChunkedReplica(1), ChunkedReplica(2)};
    ChunkedReplica whole[] = {ChunkedReplica(1, {.elements = 0}),
                              ChunkedReplica(2, {.elements = 0})};
    for (uint64_t step = 1; step < 400; ++step) {
      const size_t side = random.Chance(seed % 3, 5) ? 1 : 0;
      // Both ways, because one record keeps an earlier delivery of a pending entry beside the
      // later.
      if (random.Chance(1, 40)) {
        for (const size_t to : {side, 1 - side}) {
          chunked[to].Join(chunked[1 - to], nullptr);
          whole[to].Join(whole[1 - to], nullptr);
        }
      }
      if (random.Chance(1, 10)) chunked[side].Run(RandomStreamCommand(&random, step), false);
      const Words words = RandomStreamCommand(&random, step);
      ASSERT_EQ(chunked[side].Run(words), whole[side].Run(words))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(words);
    }
  }
}

TEST(ChunkedKey, TheIndexAgreesWithACountAfterRemovalsFromListsAndStreams) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    ChunkedReplica replica(1);
    for (uint64_t step = 1; step < 300; ++step) {
      const std::string value = std::to_string(random.Below(9));
      const std::vector<Words> on_list = {
          {"LPUSH", value, "a"}, {"RPUSH", value, "b"}, {"LPOP"}, {"RPOP"},
          {"LREM", "1", value},  {"LSET", value, "c"}};
      replica.Run(seed % 2 == 0 ? on_list[random.Below(on_list.size())]
                                : RandomStreamCommand(&random, step));
      for (const auto& [chunk, indexed] : replica.book().chunks()) {
        ASSERT_TRUE(indexed == ContentsOf(replica.rows[chunk].siblings(), kChunkedNow))
            << "seed " << seed << ", step " << step;
      }
    }
  }
}

TEST(ChunkedKey, AddingToAFullStreamFetchesBothEndsAtOnce) {
  ChunkedReplica replica(1);
  const Words add = {"XADD", "s", "MAXLEN", "~", "20", "*", "f", "v"};
  for (int i = 0; i < 50; ++i) replica.Run(add);
  replica.fetches = replica.reads = 0;
  replica.Run(add);
  EXPECT_EQ(replica.fetches, 1U);
  EXPECT_EQ(replica.reads, 2U);
  EXPECT_EQ(IntegerIn(replica.Run({"XLEN", "s"})), 20);

  // A stream with room needs only its end.
  replica.reads = 0;
  replica.Run({"XADD", "s", "MAXLEN", "~", "21", "*", "f", "v"});
  EXPECT_EQ(replica.reads, 1U);
}

TEST(ChunkedKey, ClaimsAndDeletesWithRegardToGroupsAsOneRecordWould) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1);
    ChunkedReplica whole(1, {.elements = 0});
    for (uint64_t step = 1; step < 400; ++step) {
      const std::string id = std::to_string(random.Below(step));
      const std::string references = Words{"KEEPREF", "DELREF", "ACKED"}[random.Below(3)];
      const std::vector<Words> commands = {{"XDELEX", "s", references, "IDS", "1", id},
                                           {"XACKDEL", "s", "g", references, "IDS", "1", id},
                                           {"XTRIM", "s", "MAXLEN", "30", references},
                                           {"XREADGROUP", "s", "g", "bob", ">0", "7", "ACK"},
                                           {"XREAD", "s", "+", "0"}};
      const Words words = random.Chance(1, 4) ? commands[random.Below(commands.size())]
                                              : RandomStreamCommand(&random, step);
      ASSERT_EQ(chunked.Run(words), whole.Run(words))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(words);
    }
  }
}

Words RandomGroupCommand(Random* random, uint64_t newest) {
  const auto id = [&] { return std::to_string(random->Below(newest + 2)); };
  const auto few = [&] { return std::to_string(1 + random->Below(12)); };
  const std::string group = random->Chance(2, 3) ? "g" : "h";
  const std::string consumer = std::array{"ann", "bob", "cy"}[random->Below(3)];
  if (random->Chance(1, 3)) return {"XADD", "s", std::to_string(newest), "f", "v"};
  if (random->Chance(1, 60)) return {"XGROUP|DESTROY", "s", group};
  if (random->Chance(1, 30)) return {"XGROUP|DELCONSUMER", "s", group, consumer};
  if (random->Chance(1, 30)) return {"XGROUP|SETID", "s", group, id()};
  if (random->Chance(1, 60)) return {"XTRIM", "s", "MINID", id()};
  const std::vector<Words> commands = {
      {"XGROUP|CREATE", "s", group, "0"},
      {"XREADGROUP", "s", group, consumer, ">", few(), "ACK"},
      {"XREADGROUP", "s", group, consumer, ">", few(), "ACK"},
      {"XREADGROUP", "s", group, consumer, id(), few(), "ACK"},
      {"XACK", "s", group, id(), id(), id()},
      {"XCLAIM", "s", group, consumer, "0", id(), id(), "FORCE", "IDLE", few()},
      {"XAUTOCLAIM", "s", group, consumer, std::to_string(random->Below(2)), id(), "COUNT", "2"},
      {"XPENDING", "s", group},
      {"XPENDING", "s", group, id(), id(), few()},
      {"XPENDING", "s", group, "-", "+", few(), consumer},
      {"XPENDING", "s", group, "IDLE", few(), id(), "+", "2"},
      {"XINFO|GROUPS", "s"},
      {"XINFO|CONSUMERS", "s", group},
      {"XINFO|STREAM", "s", "FULL", "COUNT", few()}};
  return commands[random->Below(commands.size())];
}

size_t PendingEntriesIn(const Record& record) {
  return ContentsOf(record.siblings(), kChunkedNow).pending.total();
}

TEST(ChunkedKey, PendingEntriesAnswerWhatOneRecordWould) {
  size_t pending_chunks = 0;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    Random random(seed);
    // Some streams start as version 0.1 stores them.
    const ChunkLimits limits{.elements = 4, .chunks_pending = seed % 4 != 0};
    ChunkedReplica chunked[] = {ChunkedReplica(1, limits), ChunkedReplica(2, limits)};
    ChunkedReplica whole[] = {ChunkedReplica(1, {.elements = 0}),
                              ChunkedReplica(2, {.elements = 0})};
    const bool is_ever_apart = seed % 2 == 1;
    for (uint64_t step = 1; step < 400; ++step) {
      const size_t side = is_ever_apart ? random.Below(2) : 0;
      if (step == 200) chunked[0].limits.chunks_pending = true;
      if (is_ever_apart && random.Chance(1, 30)) {
        for (const size_t to : {side, 1 - side}) {
          chunked[to].Join(chunked[1 - to], nullptr);
          whole[to].Join(whole[1 - to], nullptr);
        }
      }
      if (random.Chance(1, 20)) chunked[side].ForgetBook();
      if (random.Chance(1, 10)) chunked[side].Run(RandomGroupCommand(&random, step), false);
      std::vector<Words> turn(1 + random.Below(2));
      std::ranges::generate(turn, [&] { return RandomGroupCommand(&random, step); });
      ASSERT_EQ(chunked[side].RunTurn(turn), whole[side].RunTurn(turn))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(turn);
    }
    const Words full = {"XINFO|STREAM", "s", "FULL", "COUNT", "0"};
    ChunkedReplica copy(3);
    copy.Run(LoadOf(&chunked[0]));
    ASSERT_EQ(copy.Run(full), whole[0].Run(full)) << "seed " << seed;
    for (const auto& [chunk, record] : chunked[0].rows) pending_chunks += IsOfPending(chunk);
  }
  EXPECT_GT(pending_chunks, 300U);
}

// With so many entries that the consumer "stuck" has read and not acknowledged.
ChunkedReplica StreamWithPending(int count, const ChunkLimits& limits = {}) {
  ChunkedReplica stream(1, limits);
  std::vector<Words> adds;
  for (int i = 1; i <= count; ++i) {
    adds.push_back({"XADD", "s", std::to_string(i), "f", "v"});
    if (adds.size() == 100) stream.RunTurn(std::exchange(adds, {}));
  }
  stream.Run({"XGROUP|CREATE", "s", "g", "0"});
  for (int i = 0; i < count; i += 1000) {
    stream.Run({"XREADGROUP", "s", "g", "stuck", ">", "1000", "ACK"});
  }
  return stream;
}

void RunStreamJobs(ChunkedReplica* stream, int first, int count) {
  for (int i = first; i < first + count; ++i) {
    const std::string id = std::to_string(i);
    stream->Run({"XADD", "s", id, "f", "v"});
    stream->Run({"XREADGROUP", "s", "g", "worker", ">", "1", "ACK"});
    ASSERT_EQ(IntegerIn(stream->Run({"XACK", "s", "g", id})), 1);
    stream->Run({"XLEN", "s"});
  }
}

TEST(ChunkedKey, AClaimKeepsThePendingEntriesOfAChunkThatHasNotArrived) {
  for (const Words& claim : {Words{"XCLAIM", "s", "g", "ann", "0", "10"},
                             Words{"XAUTOCLAIM", "s", "g", "ann", "0", "0"}}) {
    const ChunkedReplica complete = StreamWithPending(100, kFew);
    ChunkedReplica behind(2);
    for (const auto& [chunk, record] : complete.rows) {
      if (!chunk.starts_with(kEntrySeries)) behind.rows[chunk] = record;
    }
    behind.Run(claim);
    const std::string summary = behind.Run({"XPENDING", "s", "g"});
    ReplyReader reader(summary);
    reader.Next();
    EXPECT_EQ(reader.Next()->number, 100) << claim[0];
  }
}

TEST(ChunkedKey, AJobCostsTheSameHoweverManyEntriesArePending) {
  std::map<int, size_t> bytes;
  for (const int pending : {100, 5'120}) {
    ChunkedReplica stream = StreamWithPending(pending);
    const size_t records = stream.rows.size();
    stream.bytes = 0;
    RunStreamJobs(&stream, 10'000, 128);
    bytes[pending] = stream.bytes;
    EXPECT_LE(stream.rows.size(), records + 3) << "a job leaves no tombstone";
    for (const Words& words :
         std::vector<Words>{{"XPENDING", "s", "g"},
                            {"XINFO|GROUPS", "s"},
                            {"XINFO|CONSUMERS", "s", "g"},
                            {"XREADGROUP", "s", "g", "worker", "0", "9", "ACK"},
                            {"XCLAIM", "s", "g", "worker", "0", "3000"}}) {
      stream.reads = 0;
      stream.Run(words);
      EXPECT_LE(stream.reads, 3U) << words[0];
    }
  }
  EXPECT_LE(bytes[5'120], 2 * bytes[100]);
}

TEST(ChunkedKey, AJobCostsTheSameHoweverManyConsumersAreIdle) {
  const auto bytes_of_jobs = [](int idle, bool is_upgraded) {
    ChunkedReplica stream = StreamWithPending(200, {.chunks_consumers = is_upgraded});
    std::vector<Words> turn;
    for (int i = 0; i < idle; ++i) {
      turn.push_back({"XGROUP|CREATECONSUMER", "s", "g", std::to_string(i)});
    }
    stream.RunTurn(turn);
    RunStreamJobs(&stream, 1'000, 1);
    stream.bytes = 0;
    RunStreamJobs(&stream, 2'000, 10);
    return stream.bytes;
  };
  const size_t bytes_max = bytes_of_jobs(1, true) * 5 / 4;
  EXPECT_LE(bytes_of_jobs(1'000, true), bytes_max);
  EXPECT_GT(bytes_of_jobs(1'000, false), bytes_max) << "an older node must find them";
}

TEST(ChunkedKey, IdleConsumersAnswerWhatOneRecordWould) {
  size_t consumer_chunks = 0;
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1, {.elements = 4, .chunks_consumers = true});
    ChunkedReplica whole(1, {.elements = 0});
    chunked.writes_notes = seed % 2 == 1;
    for (uint64_t step = 1; step < 400; ++step) {
      if (random.Chance(1, 20)) chunked.ForgetBook();
      if (random.Chance(1, 10)) chunked.Run(RandomGroupCommand(&random, step), false);
      const std::vector<Words> turn = {
          RandomGroupCommand(&random, step),
          {random.Chance(1, 3) ? "XGROUP|DELCONSUMER" : "XGROUP|CREATECONSUMER", "s", "g",
           std::to_string(random.Below(30))}};
      ASSERT_EQ(chunked.RunTurn(turn), whole.RunTurn(turn))
          << "seed " << seed << ", step " << step << ": " << testing::PrintToString(turn);
    }
    const Words full = {"XINFO|STREAM", "s", "FULL", "COUNT", "0"};
    ChunkedReplica copy(3);
    copy.Run(LoadOf(&chunked));
    ASSERT_EQ(copy.Run(full), whole.Run(full)) << "seed " << seed;
    for (const auto& [chunk, record] : chunked.rows) consumer_chunks += IsOfConsumers(chunk);
  }
  EXPECT_GT(consumer_chunks, 50U);
}

TEST(ChunkedKey, DeletedConsumersStayDeletedWhileAnotherLeaderAddsEntries) {
  ChunkedReplica remover(1, {.elements = 4, .chunks_consumers = true});
  ChunkedReplica other(2, remover.limits);
  remover.writes_notes = other.writes_notes = true;
  remover.Run({"XGROUP|CREATE", "s", "g", "0", "MKSTREAM"});
  for (int i = 0; i < 9; ++i) remover.Run({"XGROUP|CREATECONSUMER", "s", "g", std::to_string(i)});
  EXPECT_LE(std::ranges::count_if(remover.rows[""].siblings(), IsElement), 4);
  other.Join(remover, nullptr);
  other.Run({"XADD", "s", "1", "f", "v"});
  for (int i = 0; i < 9; ++i) remover.Run({"XGROUP|DELCONSUMER", "s", "g", std::to_string(i)});
  other.Join(remover, nullptr);
  EXPECT_EQ(IntegerIn(other.Run({"XINFO|CONSUMERS", "s", "g"})), 0);
}

TEST(ChunkedKey, TendingKeepsTheIdleConsumersOfAnEmptyStream) {
  ChunkedReplica stream(1, {.elements = 4, .chunks_consumers = true});
  stream.Run({"XGROUP|CREATE", "s", "g", "0", "MKSTREAM"});
  for (int i = 0; i < 9; ++i)
    stream.Run({"XREADGROUP", "s", "g", std::to_string(i), "0", "1", "ACK"});
  ASSERT_GT(stream.rows.size(), 1U);
  stream.Run({std::string(kTend)});
  EXPECT_EQ(IntegerIn(stream.Run({"XINFO|CONSUMERS", "s", "g"})), 9);
}

TEST(ChunkedKey, PendingEntriesLeaveTheKeysOwnRecordOnlyAfterTheUpgrade) {
  ChunkedReplica stream = StreamWithPending(1'000, {.elements = 4, .chunks_pending = false});
  EXPECT_EQ(PendingEntriesIn(stream.rows[""]), 1'000U);
  const Words all = {"XPENDING", "s", "g", "-", "+", "2000"};
  const std::string before = stream.Run(all);
  stream.limits.chunks_pending = true;
  RunStreamJobs(&stream, 10'000, 3);
  EXPECT_LE(PendingEntriesIn(stream.rows[""]), 12U);
  EXPECT_EQ(stream.Run(all), before);
}

TEST(ChunkedKey, TendingKeepsThePendingEntriesOfAStreamThatWasTrimmed) {
  ChunkedReplica stream = StreamWithPending(100, kFew);
  stream.Run({"XTRIM", "s", "MAXLEN", "0"});
  stream.Run({std::string(kTend)});
  EXPECT_EQ(IntegerIn(stream.Run({"XPENDING", "s", "g", "-", "+", "200"})), 100);
}

TEST(ChunkedKey, ANewLeaderReadsOnlyTheChunksThatACommandTouches) {
  ChunkedReplica set(1, ChunkLimits());
  Words add = {"ZADD"};
  for (int i = 0; i < 5'000; ++i) add.insert(add.end(), 2, std::to_string(i));
  set.Run(add);
  set.ForgetBook();
  set.reads = 0;
  set.Run({"ZINCRBY", "1", "4000"});
  EXPECT_EQ(IntegerIn(set.Run({"ZREM", "3000"})), 1);
  EXPECT_EQ(set.counts, 0U);
  EXPECT_EQ(IntegerIn(set.Run({"ZCARD"})), 4'999);
  EXPECT_EQ(set.counts, 1U);
  EXPECT_EQ(set.reads, 2U);
  EXPECT_EQ(IntegerIn(set.Run({"ZRANK", "4999"})), 4'998);
  EXPECT_EQ(set.full_scans, 0U);
  EXPECT_EQ(IntegerIn(set.Run({"ZRANK", "3500"})), 3'499);
  EXPECT_EQ(IntegerIn(set.Run({"ZRANK", "2500"})), 2'500);
  EXPECT_EQ(set.full_scans, 1U);
}

TEST(ChunkedKey, TheEndsOfASortedSetNeedFewOfItsChunks) {
  ChunkedReplica set(1, ChunkLimits());
  Words add = {"ZADD"};
  for (int i = 0; i < 5'000; ++i) add.insert(add.end(), 2, std::to_string(i));
  set.Run(add);
  set.Run({"ZINCRBY", "9000", "2000"});
  set.Run({"ZINCRBY", "-9000", "3000"});
  const std::vector<std::pair<Words, std::set<std::string>>> cases = {
      {{"ZREVRANGE", "0", "1"}, {"2000", "4999"}},
      {{"ZRANGEBYSCORE", "-inf", "1"}, {"3000", "0", "1"}},
      {{"ZRANGE", "-1", "-1"}, {"2000"}}};
  for (const auto& [words, members] : cases) {
    set.ForgetBook();
    set.reads = 0;
    EXPECT_EQ(SetOf(set.Run(words)), members);
    EXPECT_LE(set.reads, 40U);
    set.reads = 0;
    EXPECT_EQ(SetOf(set.Run(words)), members);
    EXPECT_EQ(set.reads, 0U);
  }
  set.Run({"ZPOPMIN"});
  for (int i = 0; i < 300; ++i)
    ASSERT_TRUE(SetOf(set.Run({"ZPOPMIN"})).contains(std::to_string(i)));
  EXPECT_EQ(set.full_scans, 0U);
}

TEST(ChunkedKey, ASummaryHasTheScoresThatItsChunkShows) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    ChunkedReplica sides[] = {ChunkedReplica(1, {.elements = 0}),
                              ChunkedReplica(2, {.elements = 0})};
    for (int step = 0; step < 100; ++step) {
      const size_t side = random.Below(2);
      const std::string score =
          std::array{"0.1", "-2.7", "1e17", "3", "inf", "-inf"}[random.Below(4 + seed % 3)];
      sides[side].Run(
          {random.Chance(1, 3) ? "ZADD" : "ZINCRBY", score, std::to_string(random.Below(2))});
      if (random.Chance(1, 5)) sides[side].Join(sides[1 - side], nullptr);
      const Record& record = sides[side].rows[""];
      const Elements key(record, kChunkedNow);
      const std::vector<Ranked> members = ByScore(key);
      ASSERT_EQ(SummaryOfRecord(record).scores,
                (ScoreBounds{members.front().score, members.back().score}));
    }
  }
}

TEST(ChunkedKey, ALongStreamIsReadAndWrittenInAFewRecords) {
  ChunkedReplica replica(1);
  for (int i = 1; i <= 1000; ++i) replica.Run({"XADD", "s", std::to_string(i), "f", "v"});
  replica.Run({"XGROUP|CREATE", "s", "g", "500"});
  for (const Words& words : std::vector<Words>{{"XADD", "s", "MAXLEN", "995", "*", "f", "v"},
                                               {"XREVRANGE", "s", "700", "-", "COUNT", "3"},
                                               {"XREADGROUP", "s", "g", "c", ">", "3", "ACK"}}) {
    replica.reads = replica.edits = 0;
    EXPECT_NE(ReplyReader(replica.Run(words)).Next()->kind, ReplyKind::kError);
    EXPECT_LE(replica.reads, 5U) << words[0];
    EXPECT_LE(replica.edits, 3U) << words[0];
  }
  EXPECT_GT(replica.rows.size(), 200U);
}

TEST(ChunkedKey, WhoWatchesIsToldOfChangesAndNotOfLooks) {
  ChunkedReplica replica(1);
  std::set<std::string> states;
  for (int i = 0; i < 100; ++i) {
    const std::string field = std::to_string(i % 30);
    replica.Run({"HSET", field, "same"});
    const std::string state = replica.Run({"EDDY.REVISION"});
    EXPECT_TRUE(states.insert(state).second);
    replica.Run({"HGET", field});
    replica.Run({"HDEL", field}, false);
    EXPECT_EQ(replica.Run({"EDDY.REVISION"}), state);
  }
}

// The model is an observed-remove set: each addition has a number, and a removal takes the numbers
// that its replica knows.
TEST(ChunkedKey, EveryAdditionSurvivesTheRemovalsThatHaveNotSeenIt) {
  struct Side {
    ChunkedReplica replica;
    std::map<int, std::string> added = {};
    std::set<int> removed = {};
  };
  for (uint64_t seed = 0; seed < 40; ++seed) {
    Random random(seed);
    const bool sorted = seed % 2 == 0;
    const ChunkLimits limits = seed % 4 < 2 ? kFew : ChunkLimits();
    std::array<Side, 2> sides = {Side{ChunkedReplica(1, limits)}, Side{ChunkedReplica(2, limits)}};
    const auto members_of = [](const Side& side) {
      std::set<std::string> members;
      for (const auto& [number, member] : side.added) {
        if (!side.removed.contains(number)) members.insert(member);
      }
      return members;
    };
    for (int step = 0; step < 80; ++step) {
      const uint64_t chosen = random.Below(2);
      Side& side = sides[chosen];
      const std::string member = std::to_string(random.Below(10));
      if (random.Chance(1, 6)) {
        const Side& other = sides[1 - chosen];
        side.replica.Join(other.replica, nullptr);
        side.added.insert(other.added.begin(), other.added.end());
        side.removed.insert(other.removed.begin(), other.removed.end());
        const Words all = sorted ? Words{"ZRANGE", "0", "-1"} : Words{"SMEMBERS"};
        ASSERT_EQ(SetOf(side.replica.Run(all)), members_of(side)) << "seed " << seed;
      } else if (random.Chance(1, 3)) {
        side.replica.Run({sorted ? "ZREM" : "SREM", member});
        for (const auto& [number, added] : side.added) {
          if (added == member) side.removed.insert(number);
        }
      } else {
        const bool is_new = !members_of(side).contains(member);
        const Words add = sorted ? Words{"ZADD", "CH", "1", member} : Words{"SADD", member};
        ASSERT_EQ(IntegerIn(side.replica.Run(add)), is_new ? 1 : 0) << "seed " << seed;
        side.added[step] = member;
      }
    }
  }
}

TEST(ChunkedKey, AddingAnExistingMemberDoesNotAbortAWatch) {
  ChunkedReplica replica(1);
  std::set<std::string> fingerprints;
  for (uint64_t size = 1; size < 30; ++size) {
    replica.Run({"SADD", std::to_string(size)});
    const std::string watched = replica.Run({"EDDY.FINGERPRINT"});
    EXPECT_TRUE(fingerprints.insert(watched).second);
    for (uint64_t member = 1; member <= size; ++member) {
      replica.Run({"SADD", std::to_string(member)});
      ASSERT_EQ(replica.Run({"EDDY.FINGERPRINT"}), watched) << member << " of " << size;
    }
  }
}

TEST(ChunkedKey, RanksWhatOneRecordWould) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    Random random(seed);
    ChunkedReplica chunked(1);
    ChunkedReplica whole(2, {.elements = 0});
    const auto name = [&] { return "e" + std::to_string(random.Below(90)); };
    const auto number = [&] { return std::to_string(static_cast<int64_t>(random.Below(24)) - 6); };
    const auto score = [&] { return seed % 3 == 0 ? "0" : number(); };
    for (int step = 0; step < 300; ++step) {
      const std::vector<Words> commands = {
          {"ZINCRBY", score(), name()},
          {"ZRANK", name()},
          {"ZREVRANK", name()},
          {"ZPOPMAX", "2"},
          {"ZPOPMIN"},
          {"ZREVRANGE", number(), number(), "WITHSCORES"},
          {"ZCOUNT", "(" + number(), number()},
          {"ZRANGE", number(), number(), "BYSCORE", "REV", "LIMIT", number(), number()},
          {"ZRANGEBYLEX", "[" + name(), "(" + name()},
          {"ZREMRANGEBYRANK", number(), number()},
          {"ZREMRANGEBYSCORE", number(), number()},
          {"ZCARD"}};
      Words words = commands[random.Below(commands.size())];
      if (random.Chance(1, 2)) words = {"ZADD", score(), name(), score(), name()};
      if (random.Chance(1, 150)) words = {"DEL"};
      // As in Redis, a range by name means nothing where the scores differ.
      if (words[0] == "ZRANGEBYLEX" && seed % 3 != 0) continue;
      if (random.Chance(1, 20)) chunked.ForgetOrder();
      if (random.Chance(1, 20)) chunked.ForgetBook();
      if (random.Chance(1, 10)) chunked.Run(commands[random.Below(commands.size())], false);
      ASSERT_EQ(chunked.Run(words), whole.Run(words))
          << "seed " << seed << ", step " << step << ": " << words[0];
    }
  }
}

TEST(ChunkedKey, ASortedSetReadsNoChunkForARangeAndHasALimit) {
  ChunkedReplica set(1, {.order_bytes = 400'000});
  int size = 0;
  while (size < 20'000 &&
         IntegerIn(set.Run({"ZADD", std::to_string(size), std::to_string(size)})) == 1)
    ++size;
  EXPECT_TRUE(set.Run({"ZADD", "1", "more"}).contains("memory_limit"));
  EXPECT_EQ(IntegerIn(set.Run({"ZADD", "CH", "-1", "7000"})), 1);
  set.reads = 0;
  EXPECT_EQ(SetOf(set.Run({"ZRANGEBYSCORE", "6999", "7001"})),
            (std::set<std::string>{"6999", "7001"}));
  EXPECT_EQ(set.reads, 0u);
  EXPECT_TRUE(SetOf(set.Run({"ZPOPMIN"})).contains("7000"));
  EXPECT_EQ(set.reads, 1u);
  EXPECT_EQ(IntegerIn(set.Run({"ZCARD"})), size - 1);
}

TEST(ChunkedKey, ASortedSetTakesMembersUntilItsOrderIsFull) {
  ChunkedReplica set(1, {.order_bytes = 50'000});
  int size = 0;
  while (IntegerIn(set.Run({"ZADD", "1", "player:" + std::to_string(100'000 + size)})) == 1) ++size;
  EXPECT_EQ(size, 50'000 / (40 + 13) + 1);
}

TEST(ChunkedKey, AFullHashTakesNoNewFieldAndAllElse) {
  ChunkedReplica hash(1, {.elements = 4, .named_max = 100});
  for (int i = 0; i < 99; ++i) hash.Run({"HSET", std::to_string(i), "1"});
  EXPECT_TRUE(hash.Run({"HSET", "0", "2", "a", "1", "b", "1"}).contains("up to 100 elements"));
  EXPECT_EQ(IntegerIn(hash.Run({"HLEN"})), 99);
  EXPECT_EQ(IntegerIn(hash.Run({"HSET", "a", "1"})), 1);
  EXPECT_TRUE(hash.Run({"HINCRBY", "b", "1"}).contains("up to 100 elements"));
  EXPECT_EQ(IntegerIn(hash.Run({"HINCRBY", "0", "1"})), 2);
  EXPECT_EQ(IntegerIn(hash.Run({"HDEL", "a"})), 1);
  EXPECT_EQ(IntegerIn(hash.Run({"HSET", "b", "1"})), 1);

  ChunkedReplica list(1, {.elements = 4, .named_max = 100});
  for (int i = 1; i <= 200; ++i) ASSERT_EQ(IntegerIn(list.Run({"RPUSH", "e"})), i);
}

TEST(ChunkedKey, DrawsAndWalksComeToAllElements) {
  ChunkedReplica set(1);
  std::set<std::string> added;
  for (int i = 0; i < 500; ++i) {
    added.insert(std::to_string(i));
    set.Run({"SADD", std::to_string(i)});
  }
  std::set<std::string> walked;
  std::string cursor = "0";
  int pages = 0;
  do {
    const std::string page = set.Run({"SSCAN", cursor, "COUNT", "20"});
    ReplyReader reader(page);
    reader.Next();
    cursor = reader.Next()->text;
    reader.Next();
    while (const auto member = reader.Next()) walked.emplace(member->text);
    ++pages;
  } while (cursor != "0");
  EXPECT_EQ(walked, added);
  EXPECT_GT(pages, 10);
  std::set<std::string> popped;
  for (size_t left = 500; left > 0; --left) {
    ASSERT_EQ(IntegerIn(set.Run({"SCARD"})), static_cast<int64_t>(left));
    const std::string member(ReplyReader(set.Run({"SPOP"})).Next()->text);
    EXPECT_TRUE(popped.insert(member).second);
  }
  EXPECT_EQ(popped, added);
  EXPECT_EQ(IntegerIn(set.Run({"EXISTS"})), 0);
}

TEST(ChunkedKey, ADrawFavoursNoRecordForBeingFull) {
  ChunkedReplica set(1, ChunkLimits());
  for (int i = 0; i < 1000; ++i) set.Run({"SADD", std::to_string(i)});
  for (const int count : {20, -20}) {
    int of_own_record = 0;
    for (int draw = 0; draw < 50; ++draw) {
      const std::string reply = set.Run({"SRANDMEMBER", std::to_string(count)});
      ASSERT_EQ(IntegerIn(reply), 20);
      for (const std::string& member : SetOf(reply)) of_own_record += std::stoi(member) < 128;
    }
    EXPECT_NEAR(of_own_record, 128, 40) << count;
  }
}

TEST(ChunkedKey, AnAddReadsAndWritesAFewRecordsHoweverLargeTheSet) {
  ChunkedReplica set(1, ChunkLimits());
  for (int i = 0; i < 30'000; ++i) set.Run({"SADD", std::to_string(i)});
  set.reads = set.edits = 0;
  for (int i = 0; i < 100; ++i) set.Run({"SADD", "more" + std::to_string(i)});
  EXPECT_LE(set.reads, 200u);
  EXPECT_EQ(set.edits, 100u);
  size_t most = 0;
  for (const auto& [chunk, record] : set.rows) most = std::max(most, record.siblings().size());
  EXPECT_LE(most, 130u) << "elements, the expiry and the book";
}

TEST(ChunkedKey, AQueueOfLargeJobsReadsAndWritesSmallRecords) {
  constexpr size_t kBacklog = 200;
  constexpr size_t kJobs = 500;
  const auto job = [](size_t number) { return std::to_string(number) + std::string(1000, 'x'); };
  ChunkedReplica replica(1, {});
  for (size_t i = 0; i < kBacklog; ++i) replica.Run({"LPUSH", job(i)});
  for (size_t i = 0; i < kBacklog + kJobs; ++i) {
    if (i == kBacklog) replica.bytes = 0;
    replica.Run({"LPUSH", job(kBacklog + i)});
    EXPECT_EQ(ReplyReader(replica.Run({"RPOP"})).Next()->text, job(i));
  }
  EXPECT_LT(replica.bytes / kJobs, 24'000u);
}

TEST(ChunkedKey, TheOwnRecordOfALargeSortedSetShrinksAsItsMembersChange) {
  constexpr int kMembers = 1000;
  ChunkedReplica done(1, {});
  for (int job = 0; job < 2 * kMembers; ++job) {
    done.Run({"ZADD", std::to_string(job), std::to_string(job)});
    if (job >= kMembers) done.Run({"ZPOPMIN"});
  }
  EXPECT_EQ(ReplyReader(done.Run({"ZCARD"})).Next()->number, kMembers);
  EXPECT_LE(done.rows.at("").siblings().size(), 10U);
}

TEST(ChunkedKey, TheMiddleOfAListTakesAFewRecordsHoweverLongItIs) {
  ChunkedReplica list(1, ChunkLimits());
  for (int i = 0; i < 20'000; ++i) list.Run({"RPUSH", std::to_string(i)});
  for (const Words& words : std::vector<Words>{
           {"LSET", "9000", "set"}, {"LINDEX", "-11000"}, {"LRANGE", "9000", "9010"}}) {
    list.reads = 0;
    EXPECT_THAT(list.Run(words), testing::HasSubstr(words[0] == "LSET" ? "OK" : "set"));
    EXPECT_LE(list.reads, 4U) << words[0];
  }
}

// The key's own record gets room again and again, and fills it from all over the list.
TEST(ChunkedKey, IndexesOfAListAreThoseOfAllOfItAlsoAfterReplicasWereApart) {
  for (uint64_t seed = 0; seed < 12; ++seed) {
    Random random(seed);
    const ChunkLimits limits{.elements = seed % 2 == 0 ? 4U : 100U};
    ChunkedReplica sides[] = {ChunkedReplica(1, limits), ChunkedReplica(2, limits)};
    int pushed = 0;
    for (int step = 0; step < 160; ++step) {
      const size_t side = random.Chance(seed % 3, 5) ? 1 : 0;
      ChunkedReplica& list = sides[side];
      if (random.Chance(1, 30)) list.Join(sides[1 - side], nullptr);
      Words push = {random.Chance(1, 2) ? "LPUSH" : "RPUSH"};
      for (uint64_t left = 1 + random.Below(9); left > 0; --left) {
        push.push_back(std::to_string(++pushed));
      }
      list.Run(push);
      if (random.Chance(1, 4)) list.Run({"LREM", "0", std::to_string(random.Below(20 + step))});

      std::vector<std::string> all = ValuesOf(list.Run({"LRANGE", "0", "-1"}), true);
      if (all.size() == 1) continue;
      const size_t first = random.Below(all.size() - 1);
      const size_t last = std::min<size_t>(first + random.Below(80), all.size() - 2);
      const auto some =
          ValuesOf(list.Run({"LRANGE", std::to_string(first), std::to_string(last)}), true);
      // Behind the array's length.
      ASSERT_TRUE(std::ranges::equal(std::span(some).subspan(1),
                                     std::span(all).subspan(1 + first, last - first + 1)))
          << "seed " << seed << ", step " << step;
      const std::string value = "set at " + std::to_string(step);
      list.Run({"LSET", std::to_string(first), value});
      all[1 + first] = ValuesOf(list.Run({"LINDEX", std::to_string(first)}), true).front();
      ASSERT_THAT(all[1 + first], testing::HasSubstr(value));
      ASSERT_EQ(ValuesOf(list.Run({"LRANGE", "0", "-1"}), true), all);
    }
  }
}

TEST(ChunkedKey, APageOfAWalkIsShorterThanAskedForWhereElementsAreLarge) {
  ChunkedReplica hash(1);
  const std::string value(200'000, 'v');
  for (int i = 0; i < 60; ++i) hash.Run({"HSET", std::to_string(i), value});
  EXPECT_LT(hash.Run({"HSCAN", "0", "COUNT", "1000000"}).size(), 6'000'000U);
}

// Two sides of a partition, which may both have chunks, or one of them: what either has added is
// there in the end, and what either has removed of what it saw is not.
TEST(ChunkedKey, JoinsKeepWhatEitherSideAddedAndForgetWhatItRemoved) {
  for (uint64_t seed = 0; seed < 1'000; ++seed) {
    Random random(seed);
    ChunkedReplica a(1);
    ChunkedReplica b(2);
    std::set<std::string> before;
    for (uint64_t i = random.Below(30); i > 0; --i) {
      before.insert(std::to_string(random.Below(50)));
      a.Run({"SADD", *before.rbegin()});
    }
    before = SetOf(a.Run({"SMEMBERS"}));
    b.Join(a, nullptr);
    std::set<std::string> added;
    std::set<std::string> kept = before;
    for (ChunkedReplica* const side : {&a, &b}) {
      std::set<std::string> own;
      for (uint64_t i = random.Below(25); i > 0; --i) {
        const std::string member = std::to_string(random.Below(80));
        if (random.Chance(1, 40)) {
          side->Run({"DEL"});
          own.clear();
          kept.clear();
        } else if (before.contains(member)) {
          side->Run({"SREM", member});
          kept.erase(member);
        } else {
          side->Run({"SADD", member});
          own.insert(member);
        }
      }
      added.merge(own);
    }
    // Messages come in any order, some twice.
    a.Join(b, &random);
    b.Join(a, &random);
    a.Join(b, nullptr);
    b.Join(a, nullptr);
    std::set<std::string> expected = added;
    expected.merge(kept);
    ASSERT_EQ(a.rows, b.rows);
    ASSERT_EQ(SetOf(a.Run({"SMEMBERS"})), expected) << "seed " << seed;
    ASSERT_EQ(IntegerIn(a.Run({"SCARD"})), static_cast<int64_t>(expected.size()))
        << "seed " << seed;
    ASSERT_EQ(SetOf(b.Run({"SMEMBERS"})), expected) << "seed " << seed;
  }
}

TEST(ChunkedKey, CountsOnceWhatAReplicaWithoutChunksHasAddedToo) {
  ChunkedReplica leader(1);
  for (int i = 0; i < 10; ++i) leader.Run({"SADD", std::to_string(i)});
  ChunkedReplica apart(2);
  apart.Run({"SADD", "9", "new"});
  // No chunk changes, so the leader keeps its index.
  leader.rows[""].Join(apart.rows[""]);
  EXPECT_EQ(IntegerIn(leader.Run({"SCARD"})), 11);
}

TEST(ChunkedKey, CountsChunksOfAnotherRegionThatArrivedBeforeItsOwnFirstChunk) {
  ChunkedReplica eu(1);
  ChunkedReplica us(2);
  eu.region = 0;
  us.region = 1;
  for (int i = 0; i < 20; ++i) eu.Run({"SADD", "eu" + std::to_string(i)});
  for (const auto& [chunk, record] : eu.rows) {
    if (!chunk.empty()) us.rows[chunk] = record;
  }
  for (int i = 0; i < 6; ++i) us.Run({"SADD", "us" + std::to_string(i)});
  us.rows[""].Join(eu.rows[""]);
  EXPECT_EQ(IntegerIn(us.Run({"SCARD"})), 26);
  const size_t counts = us.counts + us.full_scans;
  us.Run({"SADD", "last"});
  EXPECT_EQ(IntegerIn(us.Run({"SCARD"})), 27);
  EXPECT_EQ(us.counts + us.full_scans, counts);
}

// --- The cost of each command

// A small request for each command on a collection, whose elements are the numbers from 1 on.
constexpr std::string_view kCostSamples =
    ";HDEL 200;HEXISTS 201;HGET 201;HGETALL;HINCRBY 201 1;HINCRBYFLOAT 202 1;HKEYS;HLEN;"
    "HMGET 201 202;HMSET a 1;HRANDFIELD -3;HSCAN 0;HSET b 1;HSETNX c 1;HSTRLEN 201;HVALS;"
    "HEXPIRE 9000000 FIELDS 1 203;HEXPIREAT 9000000 FIELDS 1 203;HPEXPIRE 9000000 FIELDS 1 203;"
    "HPEXPIREAT 9000000 FIELDS 1 203;HEXPIRETIME FIELDS 1 203;HPEXPIRETIME FIELDS 1 203;"
    "HPERSIST FIELDS 1 203;HPTTL FIELDS 1 203;HTTL FIELDS 1 203;HGETDEL FIELDS 1 204;"
    "HGETEX EX 9 FIELDS 1 205;HSETEX FIELDS 1 d 1;LINDEX 200;LINSERT AFTER 9 a;LLEN;LPOP;LPOS 9;"
    "LPUSH a;LPUSHX a;LRANGE 200 205;LREM 1 9;LSET 200 a;LTRIM 1 -2;RPOP;RPUSH a;RPUSHX a;"
    "SADD a;SCARD;SISMEMBER 200;SMEMBERS;SMISMEMBER 200 201;SPOP;SRANDMEMBER -3;SREM 200;"
    "SSCAN 0;ZADD 1 a;ZCARD;ZCOUNT 5 200;ZINCRBY 1 200;ZLEXCOUNT - +;ZMSCORE 200;ZPOPMAX;"
    "ZPOPMIN;ZRANDMEMBER -3;ZRANGE 200 205;ZRANGEBYLEX - + LIMIT 0 3;ZRANGEBYSCORE 200 205;"
    "ZRANK 200;ZREM 201;ZREMRANGEBYLEX - (0;ZREMRANGEBYRANK 150 151;ZREMRANGEBYSCORE 210 211;"
    "ZREVRANGE 0 3;ZREVRANGEBYLEX + - LIMIT 0 3;ZREVRANGEBYSCORE 205 200;ZREVRANK 200;ZSCAN 0;"
    "ZSCORE 200;GEOADD 5 40 shop;GEODIST shop 200;GEOHASH shop;GEOPOS shop;"
    "GEORADIUS_RO 5 40 1 km;GEORADIUSBYMEMBER_RO shop 1 km;"
    "GEOSEARCH FROMMEMBER shop BYBOX 1 1 km;XACK s g 1;XACKDEL s g ACKED IDS 1 2;XADD s * f v;"
    "XAUTOCLAIM s g c 0 0 COUNT 2;XCLAIM s g c 0 9;XDEL s 200;XDELEX s DELREF IDS 1 3;"
    "XGROUP|CREATE s other 0;XGROUP|CREATECONSUMER s g d;XGROUP|DELCONSUMER s g d;"
    "XGROUP|DESTROY s other;XGROUP|SETID s g 0;XINFO|CONSUMERS s g;XINFO|GROUPS s;"
    "XINFO|STREAM s FULL;XLEN s;XPENDING s g;XRANGE s 200 205;XREVRANGE s + - COUNT 3;"
    "XSETID s 9000000;XTRIM s MINID 5;";

// Empty: there is none.
Words CostSampleOf(std::string_view name) {
  std::istringstream samples{std::string(kCostSamples)};
  for (std::string sample; std::getline(samples, sample, ';');) {
    if (sample.substr(0, sample.find(' ')) != name) continue;
    std::istringstream words(sample);
    return Words(std::istream_iterator<std::string>(words), std::istream_iterator<std::string>());
  }
  return {};
}

// `group`: of the commands that the collection is for.
ChunkedReplica CollectionOfNumbers(std::string_view group, int size, const ChunkLimits& limits) {
  ChunkedReplica replica(1, limits);
  const std::map<std::string_view, std::string> adds = {
      {"hash", "HSET"}, {"list", "RPUSH"}, {"set", "SADD"}, {"sorted-set", "ZADD"}};
  std::vector<Words> turn;
  for (int i = 1; i <= size; ++i) {
    const std::string number = std::to_string(i);
    if (group == "stream") {
      turn.push_back({"XADD", "s", number, "f", "v"});
      continue;
    }
    if (i % 100 == 1) turn.push_back({adds.at(group)});
    turn.back().push_back(number);
    if (group == "hash" || group == "sorted-set") turn.back().push_back(number);
  }
  if (group == "stream") {
    turn.push_back({"XGROUP|CREATE", "s", "g", "0"});
    turn.push_back({"XREADGROUP", "s", "g", "c", ">", "20", "ACK"});
  }
  replica.RunTurn(turn);
  replica.slices = 0;
  return replica;
}

struct CountedWork {
  size_t records = 0;
  size_t bytes = 0;
};

CountedWork CountWork(ChunkedReplica* replica, const Words& words, bool is_sample) {
  replica->reads = replica->edits = replica->bytes = replica->full_scans = 0;
  const std::string reply = replica->Run(words, is_sample);
  EXPECT_FALSE(is_sample && reply.starts_with('!')) << reply;
  EXPECT_EQ(replica->full_scans, 0U);
  return {replica->reads + replica->edits, replica->bytes};
}

// The reference says "whole collection" for the rows with Scope::kWhole.
TEST(ChunkedKey, OnlyCommandsThatDeclareItCostMoreOnAHundredTimesTheElements) {
  // As in a spread, a linearizable and a logged database.
  for (const ChunkLimits& limits :
       {ChunkLimits(), ChunkLimits{.linearizable = true}, ChunkLimits{.trims_unread = true}}) {
    std::map<std::string_view, ChunkedReplica> small;
    std::map<std::string_view, ChunkedReplica> large;
    std::map<std::string_view, size_t> all_bytes;
    for (const std::string_view group : {"hash", "list", "set", "sorted-set", "stream"}) {
      small.emplace(group, CollectionOfNumbers(group, 300, limits));
      large.emplace(group, CollectionOfNumbers(group, 30'000, limits));
      all_bytes[group] = CountWork(&large.at(group), {"EDDY.DUMP"}, true).bytes;
    }
    for (const Command* command : Commands()) {
      if ((command->flags & Command::kStep) != 0 || command->group == "eddy") continue;
      SCOPED_TRACE(std::string(command->name));
      std::string_view group = command->group == "geo" ? "sorted-set" : command->group;
      const bool is_sample = small.contains(group);
      Words words = CostSampleOf(command->name);
      // Other commands meet a collection too, if only to refuse it. Their changes are taken back.
      if (!is_sample) {
        group = "hash";
        words.assign(command->words_min(), "9000000");
        words[0] = command->name;
      }
      ASSERT_FALSE(words.empty()) << "add the command to kCostSamples";
      const CountedWork few = CountWork(&small.at(group), words, is_sample);
      const CountedWork many = CountWork(&large.at(group), words, is_sample);
      const bool is_whole = command->scope == Scope::kWhole;
      EXPECT_EQ(many.records > 2 * few.records + 8, is_whole) << few.records << " " << many.records;
      EXPECT_EQ(many.bytes > all_bytes[group] / 10, is_whole) << many.bytes;
    }
  }
}

TEST(ChunkedKey, SearchesALongListFromEitherEndAsOneRecordWould) {
  ChunkedReplica chunked = CollectionOfNumbers("list", 300, kFew);
  ChunkedReplica whole = CollectionOfNumbers("list", 300, {.elements = 0});
  Random random(1);
  for (int step = 0; step < 600; ++step) {
    const auto value = [&] { return std::to_string(random.Below(300)); };
    const std::string few = std::to_string(static_cast<int>(random.Below(5)) - 2);
    const std::vector<Words> commands = {{"LINSERT", "AFTER", value(), value()},
                                         {"LREM", few, value()},
                                         {"LPOS", value(), "RANK", few},
                                         {"LPOS", value(), "COUNT", few, "MAXLEN", value()},
                                         {"LRANGE", "0", "-1"}};
    const Words& words = commands[random.Below(commands.size())];
    ASSERT_EQ(chunked.Run(words), whole.Run(words)) << testing::PrintToString(words);
  }
}

TEST(ChunkedKey, ALongTrimRemovesThePendingEntriesOfJustTheEntriesThatGo) {
  ChunkLimits limits = kFew;
  limits.trims_unread = true;
  ChunkedReplica chunked = CollectionOfNumbers("stream", 900, limits);
  ChunkedReplica whole = CollectionOfNumbers("stream", 900, {.elements = 0});
  for (const Words& words :
       {Words{"XREADGROUP", "s", "g", "c", ">", "900", "ACK"},
        Words{"XTRIM", "s", "MAXLEN", "9", "DELREF"}, Words{"XPENDING", "s", "g"}}) {
    EXPECT_EQ(chunked.Run(words), whole.Run(words)) << words[0];
  }
}

TEST(ChunkedKey, AJobKeepsTheConsumersThatItDoesNotRead) {
  ChunkedReplica chunked = CollectionOfNumbers("stream", 40, kFew);
  ChunkedReplica whole = CollectionOfNumbers("stream", 40, {.elements = 0});
  for (const Words& words :
       {Words{"XREADGROUP", "s", "g", "other", ">", "1", "ACK"},
        Words{"XREADGROUP", "s", "g", "c", "0", "1", "ACK"}, Words{"XTRIM", "s", "MAXLEN", "0"},
        Words{"XINFO|CONSUMERS", "s", "g"}, Words{"XGROUP|DESTROY", "s", "g"},
        Words{"XGROUP|CREATE", "s", "g", "0"}, Words{"XINFO|CONSUMERS", "s", "g"}}) {
    EXPECT_EQ(chunked.Run(words), whole.Run(words)) << words[0];
  }
}

TEST(ChunkedKey, AProgramLoadsAnUnchangedKeyStraightIntoChunks) {
  ChunkedReplica source = CollectionOfNumbers("set", 50, kFew);
  for (const bool is_changed : {false, true}) {
    ChunkBook book("book");
    ChunkedKey large(Record(), &book, kFew, kScratchTerms);
    Overlay::Records records;
    records.try_emplace("to");
    Overlay overlay(std::move(records), kScratchTerms, 1);
    overlay.EnlargeWith([&](std::string_view /*key*/, size_t /*words*/) { return &large; });
    const auto run = [&](const Words& words) { return overlay.Run("to", PackWords(Views(words))); };
    run(Words{is_changed ? "SADD" : "SISMEMBER", "x"});
    run(LoadOf(&source));
    EXPECT_EQ(IntegerIn(run(Words{"SCARD"})), 50);
    EXPECT_EQ(overlay.Outgrown(kFew).empty(), !is_changed);
    EXPECT_EQ(large.EditedChunks().empty(), is_changed);
  }
}

constexpr ChunkLimits kSlicedLimits{.elements = 4, .trims_unread = true, .slice_elements = 50};

TEST(ChunkedKey, ACopyInSlicesEqualsOneThatIsMadeAtOnce) {
  for (const std::string_view group : {"hash", "list", "set", "sorted-set"}) {
    SCOPED_TRACE(std::string(group));
    const bool is_list = group == "list";
    ChunkedReplica source = CollectionOfNumbers(group, 300, kSlicedLimits);
    // The elements of the key's own record are then in the middle.
    if (is_list) source.Run({"LPUSH", "a", "b"});
    source.Run({"PEXPIRE", "5000"});
    ChunkedReplica copy = CollectionOfNumbers("set", 400, kSlicedLimits);
    copy.Run(LoadOf(&source));
    EXPECT_GE(copy.slices, 5U);
    source.limits = copy.limits = kFew;
    copy.ForgetBook();
    EXPECT_EQ(ValuesOf(copy.Run({"EDDY.DUMP"}), is_list),
              ValuesOf(source.Run({"EDDY.DUMP"}), is_list));
  }
}

// The reply that the command gives on one record with the siblings of all chunks.
std::string ReplyOfOneRecord(const ChunkedReplica& replica, const Words& words) {
  lattice::CausalContext context;
  std::vector<lattice::Sibling> siblings;
  for (const auto& [chunk, record] : replica.rows) {
    context.Join(record.context());
    siblings.insert(siblings.end(), record.siblings().begin(), record.siblings().end());
  }
  std::ranges::sort(siblings, {}, &lattice::Sibling::dot);
  const Record whole = *Record::FromParts(std::move(context), std::move(siblings), {});
  Elements key(whole, kChunkedNow);
  return RunOn(Views(words), &key, 0);
}

void ExpectListingsOfOneRecord(ChunkedReplica* replica) {
  for (const char* const command : {"HGETALL", "HKEYS", "HVALS", "SMEMBERS"}) {
    const std::string reply = replica->Run({command});
    EXPECT_EQ(reply, ReplyOfOneRecord(*replica, {command})) << command;
  }
}

TEST(ChunkedKey, AWholeHashOrSetIsListedAsFromOneRecord) {
  const std::vector<std::pair<std::string_view, Words>> changes = {
      {"hash", Words{"HSET", "7", "new"}},
      {"hash", Words{"HDEL", "1", "300"}},
      {"hash", Words{"HINCRBY", "300", "5"}},
      {"hash", Words{"HINCRBY", "counter", "5"}},
      {"hash", Words{"HEXPIRE", "9", "FIELDS", "1", "300"}},
      {"hash", Words{"PEXPIRE", "5000"}},
      {"set", Words{"SADD", "7", "new"}},
      {"set", Words{"SPOP", "100"}}};
  for (const auto& [group, change] : changes) {
    SCOPED_TRACE(change.front());
    ChunkedReplica replica = CollectionOfNumbers(group, 600, kFew);
    replica.Run(change);
    ExpectListingsOfOneRecord(&replica);
  }
}

TEST(ChunkedKey, AWholeHashShowsOneOfTwoConcurrentValues) {
  ChunkedReplica here = CollectionOfNumbers("hash", 600, kFew);
  ChunkedReplica there(2);
  there.Join(here, nullptr);
  here.Run({"HSET", "300", "here"});
  there.Run({"HSET", "300", "there"});
  here.Join(there, nullptr);
  ExpectListingsOfOneRecord(&here);
  EXPECT_EQ(IntegerIn(here.Run({"HGETALL"})), 600);
}

TEST(ChunkedKey, AWholeHashShowsTheEarlierChangesOfItsTurn) {
  ChunkedReplica hash = CollectionOfNumbers("hash", 600, kFew);
  const Words all = {"HGETALL"};
  const auto replies = hash.RunTurn({all, Words{"HSET", "7", "new"}, Words{"HDEL", "300"}, all});
  EXPECT_EQ(IntegerIn(replies.back()), 599);
  EXPECT_EQ(ValuesOf(replies.back(), false), ValuesOf(ReplyOfOneRecord(hash, all), false));
}

TEST(ChunkedKey, ARangeIsRemovedInSlicesThatNoCommandSees) {
  ChunkedReplica sliced = CollectionOfNumbers("sorted-set", 600, kSlicedLimits);
  ChunkedReplica whole = CollectionOfNumbers("sorted-set", 600, {.elements = 0});
  const Words by_score = {"ZREMRANGEBYSCORE", "101", "300"};
  const Words by_rank = {"ZREMRANGEBYRANK", "10", "209"};
  const Words all = {"ZRANGE", "0", "-1", "WITHSCORES"};
  EXPECT_EQ(sliced.Run(by_score), whole.Run(by_score));
  EXPECT_EQ(sliced.slices, 4U);
  sliced.RunTurn({by_rank, all}, /*is_written=*/false);
  EXPECT_EQ(sliced.RunTurn({by_rank, all}), whole.RunTurn({by_rank, all}));
  sliced.ForgetBook();
  EXPECT_EQ(sliced.Run(all), whole.Run(all));

  sliced.edits = 0;
  EXPECT_EQ(IntegerIn(sliced.Run({"ZREMRANGEBYRANK", "0", "-1"})), 200);
  EXPECT_EQ(sliced.edits, 1U) << "a clearing deletes the chunks";
  EXPECT_EQ(IntegerIn(sliced.Run({"ZCARD"})), 0);
}

TEST(ChunkedKey, BulkCommandsChangeTheirChunksInSlices) {
  const auto with_names = [](Words words, const Words& before, const Words& after = {}) {
    for (int name = 201; name <= 400; ++name) {
      words.insert(words.end(), before.begin(), before.end());
      words.push_back(std::to_string(name));
      words.insert(words.end(), after.begin(), after.end());
    }
    return words;
  };
  const std::vector<std::pair<std::string_view, Words>> commands = {
      {"hash", with_names({"HSET"}, {}, {"new"})},
      {"hash", with_names({"HDEL"}, {})},
      {"hash", with_names({"HEXPIRE", "9", "FIELDS", "200"}, {})},
      {"hash", with_names({"HGETDEL", "FIELDS", "200"}, {})},
      {"set", with_names({"SADD"}, {})},
      {"set", with_names({"SREM"}, {})},
      {"sorted-set", with_names({"ZADD", "CH"}, {"7"})},
      {"sorted-set", with_names({"GEOADD"}, {"5", "40"})},
      {"sorted-set", with_names({"ZREM"}, {})},
      {"list", with_names({"LPUSH"}, {})},
      {"list", Words{"RPOP", "200"}},
      {"stream", with_names({"XDEL", "s"}, {})}};
  for (const auto& [group, words] : commands) {
    SCOPED_TRACE(words.front());
    ChunkedReplica sliced = CollectionOfNumbers(group, 350, kSlicedLimits);
    ChunkedReplica whole = CollectionOfNumbers(group, 350, {.elements = 0});
    const std::vector<Words> twice = {words, words};
    EXPECT_EQ(sliced.RunTurn(twice, /*is_written=*/false), whole.RunTurn(twice, false));
    EXPECT_EQ(sliced.Run(words), whole.Run(words));
    EXPECT_GE(sliced.slices, 2U);
    EXPECT_EQ(sliced.Run({"ZRANGE", "0", "-1"}), whole.Run({"ZRANGE", "0", "-1"}));
    sliced.ForgetBook();
    EXPECT_EQ(ValuesOf(sliced.Run({"EDDY.DUMP"}), group == "list"),
              ValuesOf(whole.Run({"EDDY.DUMP"}), group == "list"));
  }
}

TEST(ChunkedKey, AClearingAlsoDeletesTheChunksThatADumpHasRead) {
  ChunkedReplica set = CollectionOfNumbers("set", 300, kSlicedLimits);
  set.edits = 0;
  set.RunTurn({Words{"EDDY.DUMP"}, Words{"DEL"}});
  EXPECT_EQ(set.edits, 1U);
  for (const auto& [chunk, record] : set.rows) EXPECT_TRUE(record.siblings().empty());
}

TEST(ChunkedKey, AnAdditionThatIsUndoneChangesTheRevisionAtEverySize) {
  ChunkedReplica set(1);
  set.marks_removals = true;
  for (int member = 0; member < 20; ++member) set.Run({"SADD", std::to_string(member)});
  for (int member = 19; member >= 0; --member) {
    set.Run({"SREM", std::to_string(member)});
    const std::string before = set.Run({"EDDY.REVISION"});
    set.RunTurn({Words{"SADD", "brief"}, Words{"SREM", "brief"}});
    EXPECT_NE(set.Run({"EDDY.REVISION"}), before) << member;
  }
}

TEST(ChunkedKey, AHashThatIsSmallAgainEndsWithItsLastField) {
  ChunkedReplica hash = CollectionOfNumbers("hash", 20, kFew);
  const auto counted_until = [&] {
    return storage::LifetimeOf(storage::EncodeRecord(hash.rows[""]), false).visible_until;
  };
  const WallTime expiry = kChunkedNow + std::chrono::seconds(5);
  hash.Run({"DEL"});
  hash.Run({"HSETEX", "EX", "5", "FIELDS", "2", "a", "v", "b", "v"});
  hash.ForgetBook();
  hash.Run({"HGET", "a"});
  EXPECT_EQ(counted_until(), expiry);
  EXPECT_FALSE(ChunkedKey::ShowsChunks(hash.rows[""], expiry));

  for (int field = 0; field < 20; ++field) hash.Run({"HSET", std::to_string(field), "v"});
  EXPECT_EQ(counted_until(), storage::Lifetime::kNever);
  EXPECT_TRUE(ChunkedKey::ShowsChunks(hash.rows[""], expiry));
}

TEST(ChunkedKey, OnlyTakingTheLastFieldPublishesDel) {
  ChunkedReplica hash = CollectionOfNumbers("hash", 20, kFew);
  for (int field = 1; field <= 20; ++field) {
    const std::string reply = hash.Run({"HGETDEL", "FIELDS", "1", std::to_string(field)});
    ReplyReader reader(reply);
    Words events;
    while (const auto event = reader.NextEvent()) events.emplace_back(event->name);
    EXPECT_EQ(events, (field < 20 ? Words{"hdel"} : Words{"hdel", "del"}));
  }
}

TEST(ChunkedKey, AnApproximateTrimRemovesABoundedNumberOfBytes) {
  ChunkedReplica replica(1);
  replica.RunTurn(std::vector<Words>(120, {"XADD", "s", "*", "f", std::string(100'000, 'v')}));
  EXPECT_THAT(IntegerIn(replica.Run({"XTRIM", "s", "MAXLEN", "~", "0"})),
              testing::AllOf(testing::Gt(50), testing::Lt(100)));
}

TEST(ChunkedKey, AnExpiryLeavesALongStringInPlaceOnceAllNodesReadNotes) {
  ChunkedReplica replica(1);
  replica.Run({"SET", std::string(5000, 'v')});
  replica.Run({"EXPIRE", "5"});
  EXPECT_EQ(replica.rows[""].siblings().size(), 1U);
  replica.allows_notes = true;
  const lattice::Dot dot = replica.rows[""].siblings().front().dot;
  replica.Run({"EXPIRE", "9"});
  EXPECT_TRUE(replica.rows[""].siblings().front().dot == dot);
  EXPECT_EQ(IntegerIn(replica.Run({"TTL"})), 9);
}

TEST(ChunkedKey, AFieldThatHasJustExpiredIsReportedWhicheverCommandFindsIt) {
  const Words next_expiry = {"EDDY.NEXTEXPIRY", "0"};
  // The first field stays in the key's own record, and the last one is in a chunk.
  for (const char* const field : {"0", "39"}) {
    for (const Words& first : {Words{"HGET", field}, Words{"HLEN"}, next_expiry}) {
      SCOPED_TRACE(first.front() + " " + field);
      ChunkedReplica replica(1);
      for (int i = 0; i < 40; ++i) replica.Run({"HSET", std::to_string(i), "v"});
      replica.Run({"HPEXPIRE", "100", "FIELDS", "1", field});
      replica.now += std::chrono::milliseconds(150);
      const auto has_expired = [&](const auto& each) { return each.ExpiredAt(replica.now); };
      ASSERT_EQ(std::ranges::any_of(replica.rows[""].siblings(), has_expired), *field == '0');
      replica.Run(first);
      EXPECT_GT(IntegerIn(replica.Run(next_expiry)), 0);
      replica.now += std::chrono::seconds(2);
      EXPECT_EQ(IntegerIn(replica.Run(next_expiry)), 0);
    }
  }
}

TEST(ScoreOrder, RemovingAllMembersCanBeTakenBack) {
  ScoreOrder order;
  order.Set("a", {Ranked{1, "kept"}});
  order.Keep();
  for (const char* const chunk : {"b", "c"}) {
    order.Set(chunk, {Ranked{0, "added"}});
    order.RemoveAll();
    EXPECT_EQ(order.size(), 0U);
  }
  order.TakeBack();
  ASSERT_EQ(order.size(), 1U);
  EXPECT_EQ(order.FromLow(0).name, "kept");
  order.RemoveAll();
  order.Keep();
  order.TakeBack();
  EXPECT_EQ(order.size(), 0U);
}

}  // namespace
}  // namespace eddy::types

// How records of a backup are sent to be joined.
#include "tools/backup/restore/restore.h"

#include <chrono>
#include <deque>
#include <random>
#include <set>
#include <string>
#include <utility>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <rapidcheck/gtest.h>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "model/tables/stored_item.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "ring/token.h"
#include "server/insight/settings/restores.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/model/record/generators.h"
#include "tools/backup/restore/record_parts.h"
#include "tools/backup/restore/returned_record.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::tools {
namespace {

using lattice::Record;

RC_GTEST_PROP(Restore, ThePartsOfARecordJoinToItWhateverWasThereAndInWhateverOrder, ()) {
  const Record record = *lattice::ArbitraryRecord();
  if (record.empty()) return;
  const Record there = *lattice::ArbitraryRecord();
  const size_t bytes_max = *rc::gen::inRange<size_t>(1, 200);
  std::vector<std::string> parts = PartsOf(record, bytes_max);
  RC_ASSERT(!parts.empty());
  if (storage::EncodeRecord(record).size() <= bytes_max) RC_ASSERT(parts.size() == 1u);
  Record whole = there;
  whole.Join(record);
  for (size_t i = parts.size(); i > 1; --i) {
    std::swap(parts[i - 1], parts[*rc::gen::inRange<size_t>(0, i)]);
  }
  Record joined = there;
  for (const std::string& part : parts) {
    const auto decoded = storage::DecodeRecord(part);
    RC_ASSERT(decoded.has_value());
    RC_ASSERT(!decoded->empty());
    joined.Join(*decoded);
  }
  RC_ASSERT((joined == whole));
}

TEST(Restore, TheElementsOfALargeCollectionTravelWithoutHolesInWhatTheyHaveSeen) {
  Record record;
  // Other keys have got the dots between.
  for (uint64_t i = 1; i <= 20'000; ++i) {
    record.Put({}, {.dot = {{1, 1}, 3 * i}, .timestamp = {}, .field = "s" + std::to_string(i)}, {});
  }
  const std::vector<std::string> parts = PartsOf(record, 100'000);
  EXPECT_GT(parts.size(), 10u);
  Record joined;
  for (const std::string& part : parts) {
    EXPECT_LT(part.size(), 110'000u);
    const auto decoded = storage::DecodeRecord(part);
    ASSERT_TRUE(decoded.has_value()) << decoded.error().text;
    joined.Join(*decoded);
    EXPECT_LT(joined.context().intervals().size(), 10u);
  }
  EXPECT_TRUE(joined == record);
}

struct Sent {
  wire::ClientRequest request;
  Restore::Done done;
};

BackupRecord Numbered(uint64_t token, size_t siblings = 1) {
  Record record;
  for (uint64_t i = 1; i <= siblings; ++i) {
    record.Put({}, {.dot = {{1, 1}, 2 * i}, .timestamp = {}, .value = std::string(100, 'v')}, {});
  }
  return {.key = storage::EncodeKey({.token = token, .bucket = "b", .key = "k"}),
          .record = std::move(record)};
}

class RestoreTest : public ::testing::Test {
 protected:
  Restore Make(RestoreOptions options) {
    return Restore(
        options,
        [this](wire::ClientRequest request, Restore::Done done) {
          // A cluster that holds nothing.
          if (!request.IsWrite()) return done({});
          sent_.push_back({std::move(request), std::move(done)});
        },
        [this](const std::string& key, const Error&) { failed_.push_back(key); });
  }
  void Answer(std::optional<Error> error = {}) {
    Sent sent = std::move(sent_.front());
    sent_.pop_front();
    sent.done({.id = {}, .error = std::move(error)});
  }

  std::deque<Sent> sent_;
  std::vector<std::string> failed_;
};

TEST_F(RestoreTest, SendsWholeRecordsWithinTheWindowAndCountsThem) {
  Restore restore = Make({.quorum = {.w = 2}, .window = 2});
  restore.Take(Numbered(1));
  BackupRecord deleted = Numbered(2);
  deleted.record.Delete(deleted.record.context());
  restore.Take(std::move(deleted));
  EXPECT_FALSE(restore.Ready());
  EXPECT_EQ(sent_[0].request.bucket, "b");
  EXPECT_EQ(sent_[0].request.key, "k");
  EXPECT_EQ(sent_[0].request.quorum.w, 2);
  EXPECT_EQ(std::get<wire::RestoreAction>(sent_[0].request.action).record,
            storage::EncodeRecord(Numbered(1).record));
  Answer();
  EXPECT_TRUE(restore.Ready());
  Answer();
  EXPECT_TRUE(restore.idle());
  EXPECT_EQ(restore.tally().counts().restored, 2u);
  EXPECT_EQ(restore.tally().counts().back, 1u);
  EXPECT_EQ(restore.tally().counts().tombstones, 1u);
}

TEST_F(RestoreTest, ALargeRecordIsDoneWhenItsLastPartIsAndFailsWithAnyOfThem) {
  Restore restore = Make({.part_bytes_max = 250});
  restore.Take(Numbered(1, 6));
  size_t parts = 0;
  while (!sent_.empty()) {
    EXPECT_EQ(restore.tally().counts().restored, 0u);
    EXPECT_EQ(sent_.size(), 1u) << "one after the other";
    Answer();
    ++parts;
  }
  EXPECT_GT(parts, 2u);
  EXPECT_EQ(restore.tally().counts().restored, 1u);
  restore.Take(Numbered(2, 6));
  Answer();
  Answer(Error{Code::kUnknownOutcome, "?"});
  EXPECT_TRUE(sent_.empty());
  EXPECT_EQ(restore.tally().counts().failed, 1u);
  EXPECT_EQ(restore.tally().first_failed(), Numbered(2).key);
}

// The key's own record, or a chunk, of a set.
BackupRecord PartOfLargeSet(uint64_t token, const std::string& chunk, bool chunks_follow) {
  Record record;
  record.Put(chunk.empty() ? types::ContextOfLevels(1) : lattice::CausalContext(),
             {.dot = {{1, 1}, 1}, .timestamp = {}, .value = "", .field = "s" + chunk}, {});
  return {.key = storage::EncodeKey({.token = token, .bucket = "b", .key = "k", .chunk = chunk}),
          .record = std::move(record),
          .chunks_follow = chunks_follow};
}

TEST_F(RestoreTest, ALargeCollectionCountsOnceAndOnlyWithAllItsChunks) {
  Restore restore = Make({});
  for (uint64_t token : {1u, 2u}) {
    restore.Take(PartOfLargeSet(token, "", true));
    restore.Take(PartOfLargeSet(token, "a", true));
    restore.Take(PartOfLargeSet(token, "b", false));
    Answer();
    Answer(token == 1 ? std::nullopt : std::optional(Error{Code::kUnavailable, ""}));
    EXPECT_EQ(restore.tally().counts().back + restore.tally().counts().failed, token - 1);
    Answer();
  }
  // Interrupted before its chunks.
  restore.Take(PartOfLargeSet(3, "", true));
  Answer();
  EXPECT_TRUE(restore.idle());
  EXPECT_EQ(restore.tally().counts().back, 1u);
  EXPECT_EQ(restore.tally().counts().failed, 1u);
  EXPECT_EQ(restore.tally().first_failed(), PartOfLargeSet(2, "", true).key);
}

// A cluster with one linearizable key, of which it stores only the key's own record.
class LeasedRestoreTest : public ::testing::Test {
 protected:
  static constexpr WallTime kExpiry{std::chrono::hours(24)};

  Restore Make(RestoreOptions options = {}) {
    BucketSettings::Own buckets;
    buckets["b"]["consistency"] = R"("linearizable")";
    options.buckets_now = BucketSettings(buckets);
    options.now = [this] { return now_; };
    return Restore(
        std::move(options),
        [this](const wire::ClientRequest& request, Restore::Done done) { done(Serve(request)); },
        [](const std::string&, const Error&) {});
  }
  static BackupRecord Head() {
    BackupRecord head = PartOfLargeSet(1, "", true);
    head.record.Put(
        {}, {.dot = {{2, 2}, 1}, .timestamp = {}, .expires_at = kExpiry, .value = "", .field = "e"},
        {});
    return head;
  }
  wire::ClientReply Serve(const wire::ClientRequest& request) {
    wire::ClientReply reply;
    if (const auto* const write = std::get_if<wire::RestoreAction>(&request.action)) {
      if (write->chunk.empty()) own_.Join(*storage::DecodeRecord(write->record));
      if (!IsLeased()) ++(write->chunk.empty() ? unleased_parts_ : unleased_chunks_);
    } else if (!own_.empty()) {
      reply.context = wire::EncodeContextToken(own_.context(), "b", "k");
      if (ExistsAt(now_)) reply.siblings.emplace_back().left_out_bytes = 1U;
      const auto* const get = std::get_if<wire::GetAction>(&request.action);
      if (get != nullptr && get->record && !own_.IsTombstone())
        reply.result = storage::EncodeRecord(own_);
    }
    return reply;
  }
  bool IsLeased() const { return wire::IsBeingRestored(own_.context(), now_); }
  bool ExistsAt(WallTime time) const { return TypeShown(own_, time) != types::Type::kNone; }
  void ExpectCompleted(const Restore& restore) const {
    EXPECT_EQ(restore.tally().counts().back, 1u);
    EXPECT_EQ(unleased_chunks_, 0);
    EXPECT_FALSE(IsLeased());
    EXPECT_TRUE(ExistsAt(kExpiry - std::chrono::seconds(1)));
    EXPECT_FALSE(ExistsAt(kExpiry));
  }
  void WriteAsClient() {
    own_.Put({}, {.dot = {{3, 3}, 1}, .timestamp = {}, .value = "", .field = "sclient"}, {});
  }
  RestoreCounts RestoreWholeKey(RestoreOptions options = {}) {
    Restore restore = Make(std::move(options));
    restore.Take(Head());
    restore.Take(PartOfLargeSet(1, "a", false));
    return restore.tally().counts();
  }

  int unleased_parts_ = 0;  // of the key's own record
  int unleased_chunks_ = 0;
  WallTime now_{std::chrono::hours(1)};
  Record own_;
};

TEST_F(LeasedRestoreTest, ASlowRestoreKeepsClientsOutUntilItsLastChunk) {
  Restore restore = Make();
  restore.Take(Head());
  for (const char chunk : {'a', 'b', 'c', 'd'}) {
    now_ += std::chrono::seconds(40);
    restore.Take(PartOfLargeSet(1, std::string(1, chunk), chunk != 'd'));
  }
  ExpectCompleted(restore);
}

TEST_F(LeasedRestoreTest, AStalledRestoreLeavesNoKeyAndTheNextOneSucceeds) {
  Restore stalled = Make();
  stalled.Take(Head());
  now_ += std::chrono::minutes(2);
  stalled.Take(PartOfLargeSet(1, "a", false));
  EXPECT_EQ(stalled.tally().counts().failed, 1u);
  EXPECT_FALSE(IsLeased());
  EXPECT_FALSE(ExistsAt(now_));

  Restore next = Make();
  next.Take(Head());
  next.Take(PartOfLargeSet(1, "a", false));
  ExpectCompleted(next);
}

TEST_F(LeasedRestoreTest, AnIncompleteKeyInABackupIsNotRestored) {
  Make().Take(Head());
  BackupRecord saved = Head();
  saved.record = std::exchange(own_, Record());

  for (const int minutes : {0, 2}) {
    now_ += std::chrono::minutes(minutes);
    Restore restore = Make();
    restore.Take(saved);
    restore.Take(PartOfLargeSet(1, "a", false));
    EXPECT_EQ(restore.tally().counts().refused, 1u);
  }
  EXPECT_TRUE(own_.empty());
}

TEST_F(LeasedRestoreTest, ALeaseAbandonedBeforeTheBackupDoesNotUndoADelete) {
  lattice::CausalContext abandoned;
  abandoned.Add({wire::kRestoreLeaseActor, 0, 1001});
  BackupRecord saved = Head();
  saved.record.Join(*Record::FromParts(abandoned, {}));
  own_ = *Record::FromParts(saved.record.context(), {});

  Restore restore = Make();
  restore.Take(std::move(saved));
  restore.Take(PartOfLargeSet(1, "a", false));
  EXPECT_EQ(restore.tally().counts().deleted, 1u);
  EXPECT_FALSE(ExistsAt(now_));
}

TEST_F(LeasedRestoreTest, ARenewalByAnotherRestoreDoesNotExpireACompletedKey) {
  Restore first = Make();
  first.Take(Head());
  Restore second = Make();
  second.Take(Head());
  first.Take(PartOfLargeSet(1, "a", false));
  now_ += std::chrono::seconds(10);
  second.Take(PartOfLargeSet(1, "a", true));
  now_ += std::chrono::minutes(2);
  ExpectCompleted(first);
}

TEST_F(LeasedRestoreTest, TheLeaseOfAnotherBackupIsNotTakenOver) {
  BackupRecord later = Head();
  later.record.Put({}, {.dot = {{3, 3}, 1}, .timestamp = {}, .value = "", .field = "slater"}, {});
  Make().Take(std::move(later));
  const Record before = own_;
  EXPECT_EQ(RestoreWholeKey().failed, 1u);
  EXPECT_EQ(RestoreWholeKey({.over_deletes = true, .overwrite = true}).failed, 1u);
  EXPECT_TRUE(own_ == before);
}

TEST_F(LeasedRestoreTest, ALiveKeyIsRefilledUnlessAClientHasChangedIt) {
  own_ = Head().record;
  RestoreWholeKey();
  EXPECT_EQ(unleased_chunks_, 1);
  WriteAsClient();
  EXPECT_EQ(RestoreWholeKey().newer, 1u);
  EXPECT_EQ(unleased_chunks_, 1);
}

TEST_F(LeasedRestoreTest, TheLeaseArrivesBeforeEveryPartOfTheOwnRecord) {
  Make({.part_bytes_max = 1}).Take(Head());
  EXPECT_TRUE(ExistsAt(now_));
  EXPECT_EQ(unleased_parts_, 0);
}

TEST_F(LeasedRestoreTest, AnUnfinishedKeyIsRestoredWhileItsRemainsAreStored) {
  Make().Take(Head());
  lattice::CausalContext of_node;
  of_node.Add({{4, 4}, 0, 1});
  own_.Join(*Record::FromParts(of_node, {}));
  now_ += std::chrono::minutes(2);
  EXPECT_EQ(RestoreWholeKey().back, 1u);
}

TEST_F(LeasedRestoreTest, AfterCorruptionACollectionThatReadsAsDeletedMayLackData) {
  own_ = *Record::FromParts(Head().record.context(), {});
  RestoreOptions options;
  options.lost.losses["b"] = ring::BucketLoss::ToCorruption();
  Restore restore = Make(options);
  restore.Take(Head());
  restore.Take(PartOfLargeSet(1, "a", false));
  EXPECT_EQ(restore.tally().counts().deleted, 1u);
  EXPECT_TRUE(restore.tally().unfilled().contains("b"));
}

// A key is written and deleted by two nodes, backed up at some moment, and its tombstone may be
// removed. Returns whether the restore brings back a value that a client has deleted.
bool RevivesADeletedValue(uint64_t seed, bool knows_of_removals) {
  std::mt19937_64 random(seed);
  Record there;
  Record saved;
  std::set<std::string> deleted;
  bool has_removed = false;
  const uint64_t backup_step = random() % 6;
  for (uint64_t step = 1; step <= 10; ++step) {
    if (const uint64_t action = random() % 4; action < 2) {
      there.Put(
          {}, {.dot = {{1, 1 + action}, step}, .timestamp = {}, .value = std::to_string(step)}, {});
    } else if (action == 2) {
      for (const lattice::Sibling& sibling : there.siblings()) deleted.insert(sibling.value);
      there.Delete(there.context());
    } else if (there.IsTombstone()) {
      there = {};
      has_removed |= step > backup_step;
    }
    if (step == backup_step) saved = there;
  }
  if (saved.empty()) return false;
  const auto serve = [&](const wire::ClientRequest& request, Restore::Done done) {
    if (const auto* const write = std::get_if<wire::RestoreAction>(&request.action))
      there.Join(storage::DecodeRecord(write->record).value());
    wire::ClientReply reply;
    reply.context = wire::EncodeContextToken(there.context(), request.bucket, request.key);
    reply.result = storage::EncodeRecord(there);
    done(std::move(reply));
  };
  Restore restore({.has_forgotten_deletes = has_removed && knows_of_removals}, serve,
                  [](const std::string&, const Error& error) { ADD_FAILURE() << error.text; });
  restore.Take(
      {.key = storage::EncodeKey({.token = 1, .bucket = "b", .key = "k"}), .record = saved});
  return std::ranges::any_of(there.siblings(), [&](const lattice::Sibling& sibling) {
    return deleted.contains(sibling.value);
  });
}

TEST(Restore, RevivesNoDeletedValueWhoseTombstoneIsGone) {
  int detected = 0;
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    EXPECT_FALSE(RevivesADeletedValue(seed, /*knows_of_removals=*/true)) << seed;
    detected += RevivesADeletedValue(seed, /*knows_of_removals=*/false) ? 1 : 0;
  }
  EXPECT_GT(detected, 0) << "the injected bug, a restore that ignores removals, goes unnoticed";
}

TEST(Restore, AfterCorruptionAnItemThatWasCreatedAgainMayLackData) {
  const std::string items = OrderedBucket{.id = 1, .parent = ""}.Name();
  const auto stored = [](std::string_view item) {
    return tables::StoredItem::Encode(0, {}, tables::Value(item));
  };
  Record created;
  created.Put({}, {.dot = {{3, 3}, 1}, .timestamp = {}, .value = stored("new")}, {});
  Record saved;
  saved.Put({}, {.dot = {{1, 1}, 1}, .timestamp = {}, .value = stored("old")}, {});
  const auto serve = [&](const wire::ClientRequest& request, Restore::Done done) {
    wire::ClientReply reply;
    reply.context = wire::EncodeContextToken(created.context(), request.bucket, request.key);
    reply.result = storage::EncodeRecord(created);
    done(std::move(reply));
  };
  RestoreOptions options;
  options.lost.losses[std::string(kBuiltInParent)] = ring::BucketLoss::ToCorruption();
  Restore restore(options, serve, [](const std::string&, const Error&) {});
  restore.Take(
      {.key = storage::EncodeKey({.token = 1, .bucket = items, .key = "\1k"}), .record = saved});
  EXPECT_TRUE(restore.tally().unfilled().contains(std::string(kBuiltInParent)));
}

TEST_F(LeasedRestoreTest, AnUnfinishedKeyThatAClientHasCreatedAndDeletedIsNotRevived) {
  Make({.deadline = std::chrono::hours(1)}).Take(Head());
  now_ += std::chrono::minutes(2);
  WriteAsClient();
  own_ = *Record::FromParts(own_.context(), {});
  EXPECT_EQ(RestoreWholeKey().refused, 1u);
  EXPECT_FALSE(ExistsAt(now_));
  EXPECT_EQ(RestoreWholeKey({.over_deletes = true}).back, 1u);
  EXPECT_FALSE(HoldsLease(own_));

  own_ = *Record::FromParts(own_.context(), {});
  EXPECT_EQ(RestoreWholeKey().deleted, 1u);
}

TEST(Restore, AnOverwriteDeletesNoMoreAfterADeletedKeyCouldNotBeWritten) {
  int deletes = 0;
  bool is_live = true;
  const auto serve = [&](const wire::ClientRequest& request, Restore::Done done) {
    wire::ClientReply reply;
    if (std::holds_alternative<wire::EditAction>(request.action)) {
      ++deletes;
      is_live = false;
    } else if (request.IsWrite()) {
      if (request.key == "k") reply.error = Error{Code::kUnavailable, "nothing written: full"};
    } else if (is_live) {
      reply.context = wire::EncodeContextToken(types::ContextOfLevels(1), "b", "k");
      reply.siblings.emplace_back().left_out_bytes = UINT32_MAX;
    }
    done(std::move(reply));
  };
  std::vector<std::string> errors;
  Restore restore({.now = [] { return WallTime(std::chrono::hours(1)); },
                   .overwrite = true,
                   .command = "again"},
                  serve,
                  [&](const std::string&, const Error& error) { errors.push_back(error.text); });
  for (const uint64_t token : {1u, 2u}) {
    is_live = true;
    restore.Take(PartOfLargeSet(token, "", true));
    restore.Take(PartOfLargeSet(token, "a", false));
  }
  EXPECT_EQ(deletes, 1);
  ASSERT_EQ(errors.size(), 2u);
  EXPECT_TRUE(errors[0].starts_with("the key was deleted"));
  EXPECT_TRUE(errors[0].ends_with("be written: full. To get that value back: again"));
  EXPECT_TRUE(errors[1].starts_with("the key is unchanged"));
}

TEST(Restore, AnOverwriteKeepsALiveKeyIfAllFieldsInTheBackupHaveExpired) {
  const WallTime expiry(std::chrono::seconds(1));
  Record head;
  head.Put(types::ContextOfLevels(1),
           {.dot = {{1, 1}, 1}, .timestamp = {}, .value = "", .field = "e"}, {});
  head.Put({},
           {.dot = {{2, 2}, 1},
            .timestamp = {},
            .value = "index",
            .field = std::string(types::kBookField)},
           {});
  Record chunk;
  chunk.Put(
      {}, {.dot = {{1, 1}, 2}, .timestamp = {}, .expires_at = expiry, .value = "v", .field = "hf"},
      {});
  size_t reads = 0;
  const auto live_key = [&](const wire::ClientRequest& request, Restore::Done done) {
    EXPECT_FALSE(request.IsWrite());
    ++reads;
    wire::ClientReply reply;
    reply.context = wire::EncodeContextToken(types::ContextOfLevels(1), "b", "k");
    reply.siblings.emplace_back().left_out_bytes = UINT32_MAX;
    done(std::move(reply));
  };
  RestoreOptions options{.now = [&] { return expiry; }, .overwrite = true};
  for (const bool dry_run : {true, false}) {
    options.dry_run = dry_run;
    Restore restore(options, live_key, [](const std::string&, const Error&) {});
    restore.Take({.key = PartOfLargeSet(1, "", true).key, .record = head, .chunks_follow = true});
    restore.Take({.key = PartOfLargeSet(1, "a", false).key, .record = chunk});
    EXPECT_EQ(restore.tally().counts().expired, 1u);
    options.equal_collections = restore.tally().equal_collections();
  }
  EXPECT_EQ(reads, 4u);
}

TEST(Restore, ALargeCollectionIsEqualOnlyIfEveryPageIs) {
  for (const std::string last : {"a", "b"}) {
    const auto serve = [&](const wire::ClientRequest& request, Restore::Done done) {
      wire::ClientReply reply;
      reply.context = wire::EncodeContextToken(types::ContextOfLevels(1), "b", "k");
      reply.siblings.emplace_back().left_out_bytes = UINT32_MAX;
      if (const auto page = std::get<wire::GetAction>(request.action).only) {
        const bool is_first = page->counter == 1;
        AppendBytes(&reply.result,
                    storage::EncodeRecord(PartOfLargeSet(1, is_first ? "" : last, false).record));
        reply.siblings.front().dot = {wire::kChunkPageActor, is_first ? 2 : wire::kNoMoreChunks};
      }
      done(std::move(reply));
    };
    Restore restore({.overwrite = true, .dry_run = true}, serve,
                    [](const std::string&, const Error&) {});
    restore.Take(PartOfLargeSet(1, "", true));
    restore.Take(PartOfLargeSet(1, "a", false));
    EXPECT_EQ(
        restore.tally().account().count(last == "a" ? KeyOutcome::kEqual : KeyOutcome::kNewer), 1u);
  }
}

TEST(RestoreRecords, OnlyARestoreThatCompletesALockedOneTakesItsPlace) {
  using insight::RestoreRecord;
  const RestoreRecord dead{.run = 2,
                           .id = "first",
                           .mode = RestoreRecord::Mode::kOverwrite,
                           .targets = {.buckets = {.names = {"a", "b\xff"}}},
                           .held_keys = {{"a", "k\xff"}},
                           .token = 5};
  insight::Restores restores;
  const auto admit = [&](RestoreRecord next) {
    restores = insight::DecodeRestores(insight::EncodeRestores({dead}).dump()).value();
    return insight::AdmitRestore(&next, WallTime(), &restores) ? restores.size() : 0;
  };
  RestoreRecord next{
      .run = 3, .id = "first", .mode = dead.mode, .targets = dead.targets, .token = 9};
  ASSERT_EQ(admit(next), 1u);
  EXPECT_EQ(restores.front().token, 5u);
  EXPECT_EQ(restores.front().held_keys, dead.held_keys);
  next.id = "another moment";
  EXPECT_EQ(admit(next), 0u);
  next.mode = RestoreRecord::Mode::kExact;
  ASSERT_EQ(admit(next), 1u);
  EXPECT_EQ(restores.front().token, 0u);
  next.targets.buckets = {.is_inverted = true, .names = {"a"}};
  EXPECT_EQ(admit(next), 0u);
  next.targets.buckets.names = dead.targets.buckets.names;
  EXPECT_EQ(admit(next), 2u);

  restores.assign(insight::kRestoresMax, dead);
  EXPECT_FALSE(insight::AdmitRestore(&next, WallTime(), &restores));
  EXPECT_TRUE(dead.IsRunningAt(WallTime(insight::kRestoreHeartbeat)));
  EXPECT_FALSE(dead.IsRunningAt(WallTime(std::chrono::minutes(1))));
}

TEST(Restore, ReplacesTheMarkThatAnIndexQueryHasLeftForAnAbsentItem) {
  const WallTime now(std::chrono::seconds(1));
  Record marked;
  marked.Put({}, {.dot = {{2, 2}, 1}, .timestamp = {9}, .expires_at = WallTime()}, {});
  const Record shown = *Record::FromParts(marked.context(), {});
  const RestoreDecision decision =
      DecideRestore(Numbered(1).record, shown,
                    {.linearizable = true, .last_writer_wins = true, .is_item = true}, now);
  EXPECT_EQ(decision.outcome, KeyOutcome::kRestored);
  marked.Join(decision.record.value());
  EXPECT_NE(marked.LastWriter(now), nullptr);
}

RC_GTEST_PROP(Restore, AnUndeletedRecordSurvivesTheOldDeleteAndNotALaterOne, ()) {
  const Record record = *lattice::ArbitraryRecord();
  Record there = record;
  there.Delete(there.context());
  there.Join(UndeletedRecord(record, 1));
  there.Join(UndeletedRecord(record, 1));
  there.Join(record);
  RC_ASSERT(there.siblings().size() == record.siblings().size());
  there.Delete(there.context());
  there.Join(UndeletedRecord(record, 1));
  RC_ASSERT(there.siblings().empty());
  there.Join(UndeletedRecord(record, UndeletesIn(there.context()) + 1));
  RC_ASSERT(there.siblings().size() == record.siblings().size());
}

TEST_F(RestoreTest, GivesUpWhereTheClusterDoesNotAnswerAndNotForARecordThatIsWrong) {
  Restore restore = Make({.failures_in_row_max = 3});
  for (uint64_t i = 1; i <= 5; ++i) restore.Take(Numbered(i));
  Answer(Error{Code::kUnavailable, ""});
  Answer(Error{Code::kTooLarge, ""});
  for (int i = 0; i < 2; ++i) Answer(Error{Code::kUnavailable, ""});
  EXPECT_FALSE(restore.tally().gave_up());
  Answer(Error{Code::kTimeout, ""});
  EXPECT_TRUE(restore.tally().gave_up());
  EXPECT_FALSE(restore.Ready());
  EXPECT_EQ(failed_.size(), 5u);
  EXPECT_EQ(restore.tally().first_failed(), Numbered(1).key);
}

}  // namespace
}  // namespace eddy::tools

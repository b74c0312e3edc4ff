// Promises of a record that is restored from a backup: it is joined everywhere, as one from another
// replica is.
#include "base/text/words.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "tests/node/bench.h"
#include "wire/restore_request.h"

namespace eddy::node {
namespace {

wire::ClientRequest RestoreOf(const std::string& key, const lattice::Record& record) {
  return {.id = {5, 1},
          .bucket = "b",
          .key = key,
          .action = wire::RestoreAction{.record = storage::EncodeRecord(record)}};
}

TEST(Restore, GoesToAllReplicasAtOnceAndIsAnsweredAtWDurableOnes) {
  Bench bench;
  bench.GrantLeases();
  lattice::Record record = RecordOf(1, 5, "old");
  record.Join(RecordOf(2, 7, "sibling"));
  const uint64_t ticket = bench.Submit(RestoreOf("k", record));
  for (uint64_t peer : {2, 3}) {
    const auto writes = bench.Sent<wire::WriteRequest>(Bench::Peer(peer));
    ASSERT_EQ(writes.size(), 1u);
    EXPECT_EQ(writes[0].key, RecordKeyOf("k"));
    EXPECT_EQ(storage::DecodeRecord(writes[0].record), record) << "with its dots and siblings";
    if (peer == 3) bench.Receive(Bench::Peer(3), wire::WriteReply{.op = writes[0].op});
  }
  EXPECT_EQ(bench.Reply(ticket), nullptr) << "one of two";
  bench.Sync();
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->error, std::nullopt);
  EXPECT_EQ(bench.Reply(ticket)->answered, 2);
  EXPECT_EQ(bench.Stored(RecordKeyOf("k")), record);
}

TEST(Restore, ChangesNothingThatIsNewerAndKeepsWhatIsConcurrent) {
  Bench bench(1);
  lattice::Record newer = RecordOf(1, 5, "old");
  const lattice::Record old = newer;
  newer.Put(newer.context(), {.dot = {ActorId{9, 1}, 6}, .timestamp = {2}, .value = "new"}, {});
  lattice::Record deleted = old;
  deleted.Delete(deleted.context());
  const auto restore = [&](const std::string& key, const lattice::Record& record) {
    wire::ClientRequest request = RestoreOf(key, record);
    request.id = {};
    const uint64_t ticket = bench.Submit(std::move(request));
    bench.Sync();
    ASSERT_NE(bench.Reply(ticket), nullptr);
    EXPECT_EQ(bench.Reply(ticket)->error, std::nullopt);
  };
  restore("replaced", newer);
  restore("replaced", old);
  EXPECT_EQ(bench.Stored(RecordKeyOf("replaced")), newer);
  restore("deleted", deleted);
  restore("deleted", old);
  EXPECT_EQ(bench.Stored(RecordKeyOf("deleted")), deleted);
  restore("concurrent", old);
  restore("concurrent", RecordOf(2, 1, "other"));
  EXPECT_EQ(bench.Stored(RecordKeyOf("concurrent")).siblings().size(), 2u);
}

TEST(Restore, WithAConditionLeavesALiveLinearizableKeyAloneAndReplacesAnExpiredOne) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.consistency = Consistency::kLinearizable, .n = 1}));
  Bench bench(1, {}, buckets);
  bench.Sync();
  const auto run = [&](wire::ClientRequest request) {
    request.id = {};
    const uint64_t ticket = bench.Submit(std::move(request));
    for (int step = 0; step < 10; ++step) bench.Sync();
    return bench.Reply(ticket)->error;
  };
  const lattice::Record saved = RecordOf(1, 5, "old");
  const auto restore_after = [&](const std::string& key,
                                 const std::vector<std::string_view>& words) {
    EXPECT_FALSE(run({.bucket = "b", .key = key, .action = wire::EditAction{PackWords(words)}}));
    bench.Advance(std::chrono::milliseconds(5));
    wire::ClientRequest restore = RestoreOf(key, saved);
    restore.seen = wire::RestoreCondition(saved.context());
    return run(restore);
  };
  std::vector<std::string_view> push(1000, "an element of the list");
  push[0] = "RPUSH";
  EXPECT_EQ(restore_after("large", push).value().code, Code::kConflict);
  EXPECT_EQ(restore_after("small", {"INCR"}).value().code, Code::kConflict);
  EXPECT_FALSE(restore_after("expired", {"SET", "new", "PX", "1"}));
  EXPECT_EQ(bench.Stored(RecordKeyOf("expired")).siblings(), saved.siblings());
}

TEST(Restore, RefusesALeaseThatWouldLastForYears) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.consistency = Consistency::kLinearizable, .n = 1}));
  Bench bench(1, {}, buckets);
  bench.Sync();
  lattice::CausalContext lease;
  lease.Add({wire::kRestoreLeaseActor, 0, (uint64_t{1} << 44) + 1});
  const uint64_t ticket = bench.Submit(RestoreOf("k", *lattice::Record::FromParts(lease, {})));
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_TRUE(bench.Reply(ticket)->error.value().text.contains("lease is too long"));
}

TEST(Restore, ALeasedKeyRefusesTheReadOfAnOlderRestore) {
  BucketTable buckets;
  ASSERT_TRUE(buckets.Set("b", {.consistency = Consistency::kLinearizable, .n = 1}));
  Bench bench(1, {}, buckets);
  const auto error_of = [&](wire::ClientRequest request) {
    const uint64_t ticket = bench.Submit(std::move(request));
    for (int syncs = 0; syncs < 10; ++syncs) bench.Sync();
    const wire::ClientReply* const reply = bench.Reply(ticket);
    return reply == nullptr ? std::string("no reply") : reply->error ? reply->error->text : "";
  };
  const WallTime end = bench.now().wall + std::chrono::minutes(1);
  lattice::CausalContext lease = types::ContextOfLevels(1);
  lease.Add(
      {wire::kRestoreLeaseActor, 0, 2 * static_cast<uint64_t>(end.time_since_epoch().count()) + 1});
  lattice::Record own;
  own.Put(lease, {.dot = {{2, 2}, 1}, .timestamp = {}, .value = "", .field = "smember"}, {});
  own.Put({},
          {.dot = {{2, 2}, 2},
           .timestamp = {},
           .value = "index",
           .field = std::string(types::kBookField)},
          {});
  ASSERT_EQ(error_of(RestoreOf("k", own)), "");

  wire::ClientRequest read = GetOf("k");
  read.action = wire::GetAction{.values = false};
  EXPECT_TRUE(error_of(read).contains("is being restored"));
  read.action = wire::GetAction{.all_siblings = true, .values = false};
  EXPECT_EQ(error_of(read), "");
}

TEST(Restore, OfOurOwnOldDotsLeavesOursFreshAndUnclaimed) {
  Bench bench(1);
  const auto put = [&](const std::string& value) {
    const uint64_t ticket = bench.Submit(PutOf("k", value));
    bench.Sync();
    ASSERT_NE(bench.Reply(ticket), nullptr);
    EXPECT_EQ(bench.Reply(ticket)->error, std::nullopt);
  };
  put("first");
  const lattice::Record backup = bench.Stored(RecordKeyOf("k"));
  // What a reaper leaves: nothing.
  ASSERT_TRUE(bench.engine()
                  .Write({{storage::Space::kData, RecordKeyOf("k"), std::nullopt}},
                         storage::Logging::kLogged)
                  .has_value());
  put("second");
  const uint64_t ticket = bench.Submit(RestoreOf("k", backup));
  bench.Sync();
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->error, std::nullopt);
  const auto record = bench.Stored(RecordKeyOf("k"));
  ASSERT_EQ(record.siblings().size(), 2u) << "the second has never seen the first";
  put("third");
  EXPECT_EQ(bench.Stored(RecordKeyOf("k")).siblings().size(), 3u);
}

TEST(Restore, RefusesWhatIsNoRecordOrCannotBeOurs) {
  Bench bench(1);
  const auto refused = [&](wire::ClientRequest request) {
    const uint64_t ticket = bench.Submit(std::move(request));
    EXPECT_NE(bench.Reply(ticket), nullptr);
    return bench.Reply(ticket)->error.value_or(Error{});
  };
  wire::ClientRequest damaged = RestoreOf("k", RecordOf(1, 5, "v"));
  std::get<wire::RestoreAction>(damaged.action).record.pop_back();
  EXPECT_EQ(refused(damaged).code, Code::kInvalidArgument);
  lattice::Record ours;
  ours.Put({}, {.dot = {bench.node().actor(), 1'000}, .timestamp = {1}, .value = "v"}, {});
  const Error error = refused(RestoreOf("k", ours));
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_NE(error.text.find("not made yet"), std::string::npos) << error.text;
  bench.Sync();
  EXPECT_TRUE(bench.Stored(RecordKeyOf("k")).empty());
}

TEST(Restore, IsNotDoneWhereTooFewReplicasCanBeReached) {
  Bench bench;
  bench.GrantLeases();
  bench.PeerDown(Bench::Peer(2));
  bench.PeerDown(Bench::Peer(3));
  const uint64_t ticket = bench.Submit(RestoreOf("k", RecordOf(1, 5, "v")));
  ASSERT_NE(bench.Reply(ticket), nullptr);
  EXPECT_EQ(bench.Reply(ticket)->error->code, Code::kUnavailable);
  bench.Sync();
  EXPECT_TRUE(bench.Stored(RecordKeyOf("k")).empty());
}

TEST(Restore, NeedsNotThisNodesStoreIfWOthersAreDurableAndIsUnknownIfTooFewAre) {
  for (const bool enough : {true, false}) {
    Bench bench;
    bench.GrantLeases();
    bench.FailStore(Error{Code::kUnavailable, "the disk is full"});
    const uint64_t ticket = bench.Submit(RestoreOf("k", RecordOf(1, 5, "v")));
    for (uint64_t peer : {2, 3}) {
      const uint64_t op = bench.Sent<wire::WriteRequest>(Bench::Peer(peer)).at(0).op;
      EXPECT_EQ(bench.Reply(ticket), nullptr);
      std::optional<Error> error;
      if (!enough) error = Error{Code::kUnavailable, "full, too"};
      bench.Receive(Bench::Peer(peer), wire::WriteReply{.op = op, .error = error});
      if (!enough) break;
    }
    ASSERT_NE(bench.Reply(ticket), nullptr);
    if (enough) {
      EXPECT_EQ(bench.Reply(ticket)->error, std::nullopt);
    } else {
      EXPECT_EQ(bench.Reply(ticket)->error->code, Code::kUnknownOutcome);
    }
  }
}

}  // namespace
}  // namespace eddy::node

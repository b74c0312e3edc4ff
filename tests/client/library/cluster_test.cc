// Sessions, transactions, followers and replicas of libeddy, against the real nodes in EDDY_NODE,
// whose bucket `bank` is linearizable, whose bucket `bare` keeps no metadata, and whose bucket
// `inbox` has the index `from`.
// tests/cluster/clients/library_test.py runs it.
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "eddy/follower.h"
#include "eddy/replica.h"
#include "eddy/session.h"
#include "eddy/transaction.h"
#include "tests/storage/temp_dir.h"

namespace eddy {
namespace {

using ::testing::HasSubstr;
using Texts = std::set<std::string>;

Texts TextsOf(const Reply& reply) {
  EXPECT_EQ(reply.error(), "");
  Texts texts;
  for (const std::string_view value : reply.values()) texts.emplace(value);
  return texts;
}

class Library : public ::testing::Test {
 protected:
  void Sync(Replica& replica) { EXPECT_EQ(replica.Sync(client_).error(), ""); }

  Client client_{std::getenv("EDDY_NODE"), {{"timeout_ms", "20000"}}};
};

TEST_F(Library, ASessionGoesOnByItsToken) {
  Session first(client_);
  (void)first.Do(Get{.bucket = "redis", .key = "seen"});
  const std::string before = first.token();
  ASSERT_TRUE(
      first.Do(Put{.bucket = "redis", .key = "seen", .value = "1", .quorum = {.replicas = 1}}));
  EXPECT_GT(first.token().size(), before.size()) << "it has seen a write";
  Session second(client_, first.token());
  EXPECT_EQ(TextsOf(second.Do(Get{.bucket = "redis", .key = "seen", .quorum = {.replicas = 1}})),
            Texts{"1"});
  EXPECT_EQ(Session(client_, "nonsense").Do(Get{.bucket = "b", .key = "k"}).code(),
            ErrorCode::kInvalidArgument);
}

TEST_F(Library, RowsAreReadByPagesFoundByTermsAndDeletedByRanges) {
  for (const char* sort : {"1", "2", "3"}) {
    const Put put{.bucket = "inbox",
                  .key = "ann",
                  .value = sort,
                  .sort = sort,
                  .terms = {{"from", *sort == '2' ? "bob" : "eve"}}};
    ASSERT_TRUE(client_.Do(put));
  }
  using Sorts = std::vector<std::string>;
  const auto sorts_of = [](const Reply& page) {
    EXPECT_EQ(page.error(), "");
    Sorts sorts;
    for (const Reply& row : page.rows()) {
      EXPECT_EQ(TextsOf(row), Texts{std::string(row.sort())});
      sorts.emplace_back(row.sort());
    }
    return sorts;
  };
  Rows newest{.bucket = "inbox", .key = "ann", .range = {.reverse = true, .limit = 2}};
  const Reply first = client_.Do(newest);
  EXPECT_EQ(sorts_of(first), (Sorts{"3", "2"}));
  const std::string next = first.next();
  newest.range.after = next;
  EXPECT_EQ(sorts_of(client_.Do(newest)), Sorts{"1"});

  const Find from_eve{.bucket = "inbox", .index = "from", .term = "eve"};
  EXPECT_EQ(sorts_of(client_.Do(from_eve)), (Sorts{"1", "3"}));
  EXPECT_EQ(client_.Do(DeleteRows{.bucket = "inbox", .key = "ann"}).code(),
            ErrorCode::kInvalidArgument);
  EXPECT_EQ(client_.Do(DeleteRows{.bucket = "inbox", .key = "ann", .range = {.to = "2"}}).deleted(),
            2U);
  EXPECT_EQ(sorts_of(client_.Do(from_eve)), Sorts{"3"});
}

TEST_F(Library, UpdateKeepsTheExpiryThatItHasReadUnlessItIsGivenAnother) {
  const Merge merge = [](const Values&) { return "merged"; };
  for (const char* bucket : {"expiring", "bank"}) {
    ASSERT_TRUE(
        client_.Do(Put{.bucket = bucket, .key = "k", .value = "1", .ttl = std::chrono::hours(1)}));
    const auto expiry = client_.Get(bucket, "k").expires_at_ms();
    ASSERT_TRUE(expiry.has_value());
    ASSERT_TRUE(client_.Update(bucket, "k", merge));
    EXPECT_EQ(client_.Get(bucket, "k").expires_at_ms(), expiry);
    ASSERT_TRUE(client_.Update(bucket, "k", merge, std::chrono::hours(2)));
    EXPECT_GT(client_.Get(bucket, "k").expires_at_ms(), expiry);
    ASSERT_TRUE(client_.Update(bucket, "k", merge, {}));
    EXPECT_EQ(client_.Get(bucket, "k").expires_at_ms(), std::nullopt);
  }
}

TEST_F(Library, AReplicasUpdateKeepsTheExpiryAndItsPutDoesNot) {
  ASSERT_TRUE(client_.Do(
      Put{.bucket = "sessions", .key = "k", .value = "1", .ttl = std::chrono::hours(1)}));
  const auto expiry = client_.Get("sessions", "k").expires_at_ms();
  ASSERT_TRUE(expiry.has_value());
  const Merge merge = [](const Values&) { return "merged"; };
  Replica device({.bucket = "sessions"});
  Sync(device);
  ASSERT_TRUE(device.Update("k", merge));
  ASSERT_TRUE(device.Update("k", merge));
  Sync(device);
  EXPECT_EQ(client_.Get("sessions", "k").expires_at_ms(), expiry);
  ASSERT_TRUE(device.Update("k", merge));
  ASSERT_TRUE(device.Put("k", "for ever"));
  Sync(device);
  EXPECT_EQ(client_.Get("sessions", "k").expires_at_ms(), std::nullopt);
}

TEST_F(Library, AValueKeepsItsMetadataThroughAnUpdate) {
  Put put{.bucket = "pages",
          .key = "k",
          .value = "1",
          .if_version = "",
          .content_type = "text/plain",
          .metadata = {{"Owner", "ann"}}};
  ASSERT_EQ(client_.Do(put).error(), "");
  ASSERT_TRUE(client_.Put("pages", "k", "a sibling without any"));
  ASSERT_TRUE(client_.Update("pages", "k", [](const Values&) { return "merged"; }));
  const Reply read = client_.Get("pages", "k");
  EXPECT_EQ(TextsOf(read), Texts{"merged"});
  EXPECT_EQ(read.content_type(), "text/plain");
  EXPECT_EQ(read.metadata(), (Metadata{{"owner", "ann"}}));
  put.bucket = "bare";
  EXPECT_THAT(client_.Do(put).error(), HasSubstr("metadata=true"));
  put.content_type = "a\r\nb: c";
  EXPECT_THAT(client_.Do(put).error(), HasSubstr("control characters"));
}

TEST_F(Library, AQuorumMayBeNamed) {
  for (const auto& [name, size] :
       {std::pair(Quorum::kOne, 1), std::pair(Quorum::kQuorum, 2), std::pair(Quorum::kAll, 3)}) {
    const Reply reply =
        client_.Do(Put{.bucket = "named", .key = "k", .value = "1", .quorum = {.replicas = name}});
    EXPECT_EQ(eddy_reply_needed(reply.handle()), size) << reply.error();
  }
  EXPECT_EQ(client_.Do(Get{.bucket = "named", .key = "k", .quorum = {.replicas = 255}}).code(),
            ErrorCode::kInvalidArgument);
}

TEST_F(Library, TransactionsOfSeveralThreadsLoseNothing) {
  const auto transfer = [](Transaction& transaction) {
    for (const auto& [name, sum] : {std::pair("ann", -1), std::pair("bob", 1)}) {
      const Reply has = transaction.Get("bank", name);
      transaction.Put("bank", name,
                      std::to_string(std::stoi(std::string(has.value().value_or("0"))) + sum));
    }
  };
  std::vector<std::jthread> threads(3);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 10; ++i) EXPECT_EQ(Transact(client_, transfer).error(), "");
    });
  }
  threads.clear();
  EXPECT_EQ(TextsOf(client_.Get("bank", "ann")), Texts{"-30"});
  EXPECT_EQ(TextsOf(client_.Get("bank", "bob")), Texts{"30"});
}

TEST_F(Library, ATransactionWritesNothingAfterAReadThatFailed) {
  Transaction transaction(client_);
  EXPECT_FALSE(transaction.Get("bank", ""));
  transaction.Put("bank", "eve", "1");
  EXPECT_EQ(transaction.Commit().code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(TextsOf(client_.Get("bank", "eve")), Texts{});
}

TEST_F(Library, AFollowerGoesOnFromThePositionOfAnother) {
  ASSERT_TRUE(client_.Put("followed", "a/gone", "1"));
  Follower first(client_, {.bucket = "followed", .prefix = "a/"});
  while (first.position().empty()) ASSERT_TRUE(first.Next({}));
  ASSERT_TRUE(client_.Put("followed", "b/other", "1"));
  ASSERT_TRUE(client_.Put("followed", "a/new", "2"));
  ASSERT_TRUE(client_.Update("followed", "a/gone", [](const Values&) { return std::nullopt; }));
  ASSERT_TRUE(client_.Run("followed", "a/set", {"SADD", "x"}));
  Follower second(client_, {.bucket = "followed", .prefix = "a/", .since = first.position()});
  std::map<std::string, Texts> came;
  for (int i = 0; i < 30 && came.size() < 3; ++i) {
    const Change change = second.Next(std::chrono::seconds(1));
    if (change.event() == Event::kChanged) came[std::string(change.key())] = TextsOf(change);
    if (change.event() == Event::kCollection) came[std::string(change.key())] = {"a collection"};
  }
  EXPECT_EQ(came, (std::map<std::string, Texts>{
                      {"a/gone", {}}, {"a/new", {"2"}}, {"a/set", {"a collection"}}}));
  EXPECT_EQ(Follower(client_, {.bucket = "followed", .since = "\xff"}).Next({}).code(),
            ErrorCode::kInvalidArgument);
}

TEST_F(Library, ReplicasEndWithExactlyTheWritesThatNobodyHasSeenAndReplaced) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Random random(seed);
    const std::string bucket = "devices" + std::to_string(seed);
    std::vector<Replica> devices;
    for (int i = 0; i < 3; ++i) devices.emplace_back(ReplicaOptions{.bucket = bucket});
    std::map<std::string, Texts> model;
    for (int step = 0; step < 150; ++step) {
      Replica& device = devices[random.Below(devices.size())];
      const std::string key = std::to_string(random.Below(12));
      ASSERT_TRUE(device.Update(key, [&](const Values& seen) -> std::optional<std::string> {
        for (const std::string_view value : seen) model[key].erase(std::string(value));
        if (random.Chance(1, 3)) return std::nullopt;
        return *model[key].insert(std::to_string(step)).first;
      }));
      if (random.Chance(1, 8)) Sync(device);
    }
    for (Replica& device : devices) Sync(device);
    for (Replica& device : devices) {
      Sync(device);
      for (const auto& [key, values] : model) {
        EXPECT_EQ(TextsOf(device.Get(key)), values) << "seed " << seed << ", key " << key;
        EXPECT_EQ(TextsOf(device.Keys()).contains(key), !values.empty());
      }
    }
  }
}

TEST_F(Library, AWriteThatIsRefusedWaitsAndHoldsUpNoOther) {
  Replica device({.bucket = "bank", .prefix = "own/"});
  const auto set = [](const char* value) { return [=](const Values&) { return value; }; };
  ASSERT_TRUE(client_.Put("bank", "own/a", "old"));
  Sync(device);
  ASSERT_TRUE(device.Update("own/a", set("mine")));
  ASSERT_TRUE(device.Put("own/b", "too"));
  ASSERT_TRUE(client_.Update("bank", "own/a", set("theirs")));
  const Reply refused = device.Sync(client_);
  EXPECT_EQ(refused.code(), ErrorCode::kConflict);
  EXPECT_EQ(refused.key(), "own/a");
  EXPECT_EQ(TextsOf(client_.Get("bank", "own/b")), Texts{"too"});
  EXPECT_EQ(TextsOf(device.Get("own/a")), (Texts{"mine", "theirs"}));
  ASSERT_TRUE(device.Update("own/a", set("both")));
  ASSERT_TRUE(device.Delete("own/b"));
  ASSERT_TRUE(device.Revert("own/b"));
  Sync(device);
  EXPECT_EQ(TextsOf(client_.Get("bank", "own/a")), Texts{"both"});
  EXPECT_EQ(TextsOf(device.Keys()), (Texts{"own/a", "own/b"}));
}

TEST_F(Library, TheFirstUpdateOfALinearizableKeyIsNotLost) {
  const auto deposit = [](const Values&) { return "100"; };
  const Reply late = client_.Update("bank", "first/a", [&](const Values&) {
    EXPECT_TRUE(client_.Update("bank", "first/a", deposit));
    return "1";
  });
  EXPECT_EQ(late.code(), ErrorCode::kConflict);

  // A replica cannot tell a key that was deleted from one that never was.
  ASSERT_TRUE(client_.Put("bank", "first/deleted", "old"));
  ASSERT_TRUE(client_.Delete("bank", "first/deleted"));
  Replica device({.path = "", .bucket = "bank", .prefix = "first/"});
  Sync(device);
  for (const char* key : {"first/b", "first/deleted"}) {
    ASSERT_TRUE(device.Update(key, [](const Values&) { return "1"; }));
  }
  ASSERT_TRUE(client_.Update("bank", "first/b", deposit));
  const Reply refused = device.Sync(client_);
  EXPECT_EQ(refused.code(), ErrorCode::kConflict);
  EXPECT_EQ(refused.key(), "first/b");
  EXPECT_EQ(TextsOf(client_.Get("bank", "first/b")), Texts{"100"});
  EXPECT_EQ(TextsOf(client_.Get("bank", "first/deleted")), Texts{"1"});
}

// Runs `work` in a forked child, which ends by a signal if it hangs.
pid_t Fork(const std::function<void()>& work) {
  const pid_t child = ::fork();
  if (child != 0) return child;
  ::alarm(60);
  work();
  ::_exit(::testing::Test::HasFailure() ? 1 : 0);
}

void ExpectSuccessOf(pid_t child) {
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

TEST_F(Library, ForkedChildrenGoOnWithTheClient) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer allows no new thread after a fork";
#endif
  constexpr int kRounds = 20;
  const auto work = [&](const std::string& key) {
    for (int round = 0; round < kRounds; ++round) {
      ASSERT_TRUE(client_.Put("redis", key, key));
      ASSERT_EQ(TextsOf(client_.Get("redis", key)), Texts{key});
      // Two processes with the same request ids would count once.
      ASSERT_TRUE(client_.Run("bank", "forks", {"INCR"}));
    }
  };
  work("before");
  const pid_t first = Fork([&] { work("first"); });
  const pid_t second = Fork([&] {
    work("second");
    ExpectSuccessOf(Fork([&] { work("grandchild"); }));
    const Client closed = std::move(client_);
  });
  const pid_t idle = Fork([&] { const Client closed = std::move(client_); });
  work("parent");
  for (const pid_t child : {first, second, idle}) ExpectSuccessOf(child);
  EXPECT_EQ(TextsOf(client_.Get("bank", "forks")), Texts{std::to_string(5 * kRounds)});
}

TEST_F(Library, AForkedChildGoesOnWithAFollowerAndNotWithAReplica) {
  Follower follower(client_, {.bucket = "redis", .prefix = "forked/"});
  ASSERT_TRUE(follower.Next(std::chrono::milliseconds(0)));
  Replica replica({.path = "", .bucket = "redis"});
  ASSERT_TRUE(client_.Put("redis", "forked/key", "v"));
  const auto await_key = [&] {
    for (int tries = 0; tries < 100; ++tries) {
      const Change change = follower.Next(std::chrono::milliseconds(200));
      if (change.key() == "forked/key") return;
    }
    ADD_FAILURE() << "the change has not come";
  };
  const pid_t child = Fork([&] {
    await_key();
    EXPECT_THAT(replica.Put("k", "v").error(), HasSubstr("before a fork"));
  });
  await_key();
  ExpectSuccessOf(child);
  EXPECT_TRUE(replica.Put("k", "v"));
}

TEST_F(Library, AReplicaSaysWhatIsWrongWithItsFile) {
  const TempDir folder;
  const std::string path = folder / "replica";
  {
    Replica first({.path = path, .bucket = "b", .prefix = "k"});
    ASSERT_TRUE(first.Put("k", ""));
    EXPECT_THAT(first.Put("other", "v").error(), HasSubstr("begin with 'k'"));
    EXPECT_EQ(first.Put("k", "v", "no context").code(), ErrorCode::kInvalidArgument);
    EXPECT_EQ(Replica({.path = path, .bucket = "b", .prefix = "k"}).Get("k").code(),
              ErrorCode::kBusy);
  }
  EXPECT_THAT(Replica({.path = path, .bucket = "c"}).Get("k").error(),
              HasSubstr("holds bucket 'b'"));
  EXPECT_EQ(TextsOf(Replica({.path = path, .bucket = "b", .prefix = "k"}).Get("k")), Texts{""});
  EXPECT_EQ(Replica({.path = path + "/below", .bucket = "b"}).Sync(client_).code(), ErrorCode::kIo);
  std::ofstream(path) << "a letter, and no replica";
  EXPECT_EQ(Replica({.path = path, .bucket = "b"}).Keys().code(), ErrorCode::kCorruption);
}

}  // namespace
}  // namespace eddy

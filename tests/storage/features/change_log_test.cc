#include "storage/features/change_log.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

constexpr MonotonicTime kAsked{std::chrono::seconds(1)};
const ChangesWanted kChangesOfB{.bucket = "b"};

std::string ChangedRow(const std::string& bucket, const std::string& key) {
  return EncodeKey({.token = 5, .bucket = bucket, .key = key});
}

TEST(ChangeLog, TellsWhatCameAfterAPlaceAndOnlyThat) {
  ChangeLog log({}, 1);
  log.Note(ChangedRow("b", "before"));
  const auto begun = log.After(kChangesOfB, std::nullopt, kAsked);
  ASSERT_TRUE(begun);
  EXPECT_THAT(begun->keys, IsEmpty());
  log.Note(ChangedRow("b", "one"));
  log.Note(ChangedRow("other", "two"));
  log.Note(ChangedRow("b", "three"));
  log.Note(ChangedRow("b", "one"));
  const auto page = log.After(kChangesOfB, begun->next, kAsked);
  EXPECT_THAT(page->keys, ElementsAre("one", "three"));
  EXPECT_FALSE(page->lost || page->more);
  EXPECT_THAT(log.After(kChangesOfB, page->next, kAsked)->keys, IsEmpty());
  EXPECT_EQ(log.After(kChangesOfB, page->next, kAsked)->next, page->next);
}

TEST(ChangeLog, KeysAndPrefixesChooseAndThePlaceMovesOnAllTheSame) {
  ChangeLog log({}, 1);
  const ChangePlace begun = log.After(kChangesOfB, std::nullopt, kAsked)->next;
  for (const char* key : {"cart/1", "cart/2", "user/1"}) log.Note(ChangedRow("b", key));
  const auto of = [&](const ChangesWanted& wanted) { return *log.After(wanted, begun, kAsked); };
  EXPECT_THAT(of({.bucket = "b", .prefix = "cart/"}).keys, ElementsAre("cart/1", "cart/2"));
  EXPECT_THAT(of({.bucket = "b", .key = "user/1"}).keys, ElementsAre("user/1"));
  EXPECT_THAT(of({.bucket = "b", .key = "user"}).keys, IsEmpty());
  EXPECT_EQ(of({.bucket = "b", .key = "user"}).next, of(kChangesOfB).next);
}

TEST(ChangeLog, AChunkIsAChangeOfItsCollection) {
  ChangeLog log({}, 1);
  const ChangePlace begun = log.After(kChangesOfB, std::nullopt, kAsked)->next;
  log.Note(KeyOfChunk(ChangedRow("b", "large"), "h0001"));
  EXPECT_THAT(log.After(kChangesOfB, begun, kAsked)->keys, ElementsAre("large"));
}

TEST(ChangeLog, WhoeverIsTooFarBehindOrComesFromAnotherLifeHearsThatSomethingIsLost) {
  ChangeLog log({.bytes_max = 10'000}, 1);
  const ChangePlace begun = log.After(kChangesOfB, std::nullopt, kAsked)->next;
  const ChangesWanted quiet{.bucket = "quiet"};
  const ChangePlace at_quiet = log.After(quiet, std::nullopt, kAsked)->next;
  log.Note(ChangedRow("quiet", "kept"));
  for (int i = 0; i < 5'000; ++i) log.Note(ChangedRow("b", std::to_string(i)));
  EXPECT_LE(log.bytes(), 10'000u);
  const auto late = log.After(kChangesOfB, begun, kAsked);
  EXPECT_TRUE(late->lost);
  EXPECT_THAT(late->keys, IsEmpty());
  EXPECT_FALSE(log.After(kChangesOfB, late->next, kAsked)->lost);
  EXPECT_THAT(log.After(quiet, at_quiet, kAsked)->keys, ElementsAre("kept"))
      << "a busy bucket takes no room from a quiet one";

  ChangeLog again({}, 2);
  EXPECT_TRUE(again.After(kChangesOfB, late->next, kAsked)->lost);
  EXPECT_TRUE(
      log.After(kChangesOfB, ChangePlace{late->next.life, late->next.number + 1}, kAsked)->lost);
}

TEST(ChangeLog, ABucketThatNobodyAsksAboutIsFollowedNoMore) {
  ChangeLog log({.buckets_max = 1, .idle_max = std::chrono::minutes(1)}, 1);
  const ChangePlace begun = log.After(kChangesOfB, std::nullopt, kAsked)->next;
  log.Note(ChangedRow("b", "key"));
  EXPECT_FALSE(log.After({.bucket = "one too many"}, std::nullopt, kAsked));
  log.Tick(kAsked + std::chrono::minutes(2));
  EXPECT_EQ(log.bytes(), 0u);
  EXPECT_TRUE(log.After(kChangesOfB, begun, kAsked)->lost);
}

// Whatever is written between any two questions, and however the pages fall.
TEST(ChangeLog, PagesTogetherHaveEveryChange) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    ChangeLog log({}, seed);
    ChangePlace place = log.After(kChangesOfB, std::nullopt, kAsked)->next;
    std::set<std::string> wanted;
    std::set<std::string> told;
    for (int step = 0; step < 60; ++step) {
      for (uint64_t left = random.Below(400); left > 0; --left) {
        const std::string key(1 + random.Below(40), static_cast<char>('a' + random.Below(26)));
        log.Note(ChangedRow("b", key));
        wanted.insert(key);
      }
      if (random.Below(3) > 0) continue;
      for (bool more = true; more;) {
        const auto page = log.After(kChangesOfB, place, kAsked);
        ASSERT_FALSE(page->lost);
        told.insert(page->keys.begin(), page->keys.end());
        place = page->next;
        more = page->more;
      }
      ASSERT_EQ(told, wanted) << "seed " << seed;
    }
  }
}

class StoreChangesTest : public StoreTest {};

TEST_F(StoreChangesTest, EveryChangeIsNotedWhoeverBringsItAndNothingElseIs) {
  ChangeLog log({}, 1);
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 0, HintLedger(),
                 std::vector<TokenRange>{}, &log);
  ChangePlace place = log.After(kChangesOfB, std::nullopt, kAsked)->next;
  const auto changes = [&] {
    const auto page = log.After(kChangesOfB, place, kAsked);
    place = page->next;
    return page->keys.size();
  };
  Execute(1, MakePut("a"));
  EXPECT_EQ(changes(), 1u);
  const std::string record = EncodeRecord(PeersRecord(1, "b"));
  Execute(2, JoinVerb{record});
  EXPECT_EQ(changes(), 1u);
  Execute(3, JoinVerb{record});
  EXPECT_EQ(changes(), 0u) << "it was there already";
  Settle();
  Execute(4, ReadVerb{});
  EXPECT_EQ(changes(), 0u);
  Execute(5, DeleteVerb{});
  EXPECT_EQ(changes(), 1u);
  Settle();
  const std::string tombstone = *Execute(6, ReadVerb{}).front().record;
  Execute(7, RemoveVerb{RecordDigest(tombstone)});
  EXPECT_EQ(changes(), 0u) << "a tombstone that goes changes nothing for readers";
}

}  // namespace
}  // namespace eddy::storage

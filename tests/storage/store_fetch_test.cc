// That a row which is not in memory is read once, away from the store, and that what was written
// since counts.
#include <set>

#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

// Counts how often rows are read from the disk. What is cold stays so.
class ColdEngine final : public Engine {
 public:
  Result<Presence> Get(Space space, std::string_view key, Tier tier, std::string* value) override {
    if (tier == Tier::kDisk) ++disk_reads;
    if (tier == Tier::kCache && cold) engine.Evict(space, key);
    return engine.Get(space, key, tier, value);
  }
  Status Write(const WriteBatch& batch, Logging logging) override {
    return engine.Write(batch, logging);
  }
  Status Sync() override { return engine.Sync(); }
  Status Flush() override { return engine.Flush(); }
  Status Scan(Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    return engine.Scan(space, from, to, visit);
  }
  EngineEstimate Estimate() override { return engine.Estimate(); }
  uint64_t Revision() override { return engine.Revision(); }

  MemoryEngine engine;
  bool cold = true;
  int disk_reads = 0;
};

class StoreFetchTest : public StoreTest {
 protected:
  StoreFetchTest() { store_.emplace(&cold_, Lease{kSelf, 0, 1000, 0}); }

  StoreVerb Verb(uint64_t id, decltype(StoreVerb::action) action,
                 std::optional<NodeId> hint_owner = {}) {
    return {.id = id, .key = kKey, .action = std::move(action), .hint_owner = hint_owner};
  }
  // Writes what is cold from then on.
  void Store(const std::string& value, std::optional<NodeId> hint_owner = {}) {
    std::vector<StoreResult> results;
    StoreVerb verb = Verb(1, JoinVerb{EncodeRecord(PeersRecord(++peers_, value))}, hint_owner);
    ASSERT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
    Settle();
    cold_.disk_reads = 0;
  }
  bool Try(StoreVerb* verb) { return store_->Execute(verb, &fetch_, &results_); }

  ColdEngine cold_;
  Fetch fetch_;
  std::vector<StoreResult> results_;
  uint64_t peers_ = 0;
};

const NodeId kOwner{.high = 7, .low = 7};

TEST_F(StoreFetchTest, AColdRowIsReadOnceAndNotByTheStore) {
  const std::string large(3'000'000, 'v');
  Store(large);
  StoreVerb read = Verb(2, ReadVerb{});
  ASSERT_FALSE(Try(&read));
  EXPECT_EQ(cold_.disk_reads, 0);
  ASSERT_EQ(fetch_.rows.size(), 1u);
  fetch_.Read(&cold_);
  ASSERT_TRUE(Try(&read));
  EXPECT_EQ(cold_.disk_reads, 1);
  ASSERT_EQ(results_.size(), 1u);
  EXPECT_THAT(ValuesOf(results_[0]), ElementsAre(large));
}

TEST_F(StoreFetchTest, VerbsThatWaitForTheSameRowShareIt) {
  Store("a");
  StoreVerb first = Verb(2, ReadVerb{});
  ASSERT_FALSE(Try(&first));
  fetch_.Read(&cold_);
  fetch_.shared = true;
  ASSERT_TRUE(Try(&first));
  StoreVerb second = Verb(3, ReadVerb{});
  ASSERT_TRUE(Try(&second));
  StoreVerb put = Verb(4, MakePut("b", CausalContext()));
  ASSERT_TRUE(Try(&put));
  StoreVerb last = Verb(5, ReadVerb{});
  fetch_.shared = false;
  ASSERT_TRUE(Try(&last));
  for (StoreResult& result : store_->staged() ? Commit() : std::vector<StoreResult>()) {
    results_.push_back(std::move(result));
  }
  EXPECT_EQ(cold_.disk_reads, 1);
  EXPECT_THAT(ValuesOf(results_.at(0)), ElementsAre("a"));
  EXPECT_THAT(ValuesOf(results_.at(1)), ElementsAre("a"));
  EXPECT_THAT(ValuesOf(results_.at(2)), UnorderedElementsAre("a", "b"));
}

TEST_F(StoreFetchTest, AWriteThatWasCommittedSinceTheReadCountsForTheVerbsBehindIt) {
  Store("a");
  StoreVerb put = Verb(2, MakePut("b", CausalContext()));
  ASSERT_FALSE(Try(&put));
  fetch_.Read(&cold_);
  fetch_.shared = true;
  ASSERT_TRUE(Try(&put));
  Settle();
  StoreVerb read = Verb(3, ReadVerb{});
  ASSERT_FALSE(Try(&read)) << "what was fetched is older";
  fetch_.Read(&cold_);
  ASSERT_TRUE(Try(&read));
  EXPECT_THAT(ValuesOf(results_.back()), UnorderedElementsAre("a", "b"));
}

TEST_F(StoreFetchTest, ARowThatIsStagedIsNotFetched) {
  Store("hinted", kOwner);
  StoreVerb put = Verb(2, MakePut("staged"));
  cold_.cold = false;
  ASSERT_TRUE(Try(&put));
  cold_.cold = true;
  StoreVerb read = Verb(3, ReadVerb{.hint_owners = {kOwner}});
  ASSERT_FALSE(Try(&read));
  ASSERT_EQ(fetch_.rows.size(), 1u);
  EXPECT_EQ(fetch_.rows[0].name.space, Space::kHints);
  fetch_.Read(&cold_);
  Settle();
  while (!Try(&read)) fetch_.Read(&cold_);
  EXPECT_EQ(cold_.disk_reads, 2) << "each row once";
  EXPECT_THAT(ValuesOf(results_.back()), UnorderedElementsAre("staged", "hinted"));
}

TEST_F(StoreFetchTest, ABadRowIsReadOnceAndTakenForWhatItIs) {
  Store("a");
  ASSERT_TRUE(cold_.engine.Rot(Space::kData, kKey, 77));
  StoreVerb read = Verb(2, ReadVerb{});
  ASSERT_FALSE(Try(&read));
  fetch_.Read(&cold_);
  ASSERT_TRUE(Try(&read));
  EXPECT_THAT(Brief(results_), ElementsAre("2 applied corruption"));
  EXPECT_TRUE(results_[0].damage.has_value());
  EXPECT_EQ(cold_.disk_reads, 1);
}

TEST_F(StoreFetchTest, AHintThatCannotBeReadIsRemovedByItsSize) {
  Store("a", kOwner);
  ASSERT_GT(store_->hints().usage().at(kOwner).bytes, 0u);
  ASSERT_TRUE(cold_.engine.Rot(Space::kHints, EncodeHintKey(kOwner, kKey), 77));
  StoreVerb remove = Verb(2, RemoveVerb{.digest = {}, .if_bad = true}, kOwner);
  ASSERT_FALSE(Try(&remove));
  fetch_.Read(&cold_);
  ASSERT_TRUE(Try(&remove));
  Settle();
  EXPECT_EQ(cold_.disk_reads, 1);
  EXPECT_FALSE(store_->hints().usage().contains(kOwner));
}

TEST_F(StoreFetchTest, ACheckReadsItsRowElsewhereToo) {
  Store("a");
  StoreVerb check = Verb(2, CheckVerb{});
  ASSERT_FALSE(Try(&check));
  ASSERT_TRUE(cold_.engine.Rot(Space::kData, kKey, 77));
  fetch_.Read(&cold_);
  ASSERT_TRUE(Try(&check));
  EXPECT_EQ(cold_.disk_reads, 1);
  EXPECT_TRUE(results_.at(0).damage.has_value());
}

TEST_F(StoreFetchTest, ATreeThatIsBuiltWhileKeysChangeReadsNoneOfThemAgain) {
  TreeKeeper trees({.partition_bits = 0, .replicas_of = [](std::string_view) { return 3; }});
  store_.emplace(&cold_, Lease{kSelf, 0, 1000, 0}, &trees);
  const auto build = [&](BuildVerb verb) {
    StoreVerb step{.id = 9, .key = {}, .action = std::move(verb)};
    ASSERT_TRUE(Try(&step));
    ASSERT_TRUE(results_.back().record.has_value());
  };
  build({.step = BuildVerb::Step::kBegin});
  Store("a");
  build({.step = BuildVerb::Step::kFeed});
  EXPECT_EQ(cold_.disk_reads, 0);
  const Digest while_it_changed = trees.Find(0, 3)->root();
  StoreVerb scan{.id = 10, .key = {}, .action = ScanVerb{}};
  ASSERT_TRUE(store_->Execute(&scan, Tier::kDisk, &results_));
  BuildVerb all{.step = BuildVerb::Step::kFeed, .rows = std::move(results_.back().rows)};
  build({.step = BuildVerb::Step::kBegin});
  build(std::move(all));
  EXPECT_EQ(trees.Find(0, 3)->root(), while_it_changed);
}

// Whatever is cold, and whatever is committed while it is read, each verb has the result that it
// has where all is in memory.
TEST_F(StoreFetchTest, WhatIsColdChangesNothing) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    Random random(seed);
    ColdEngine engines[2];
    engines[0].cold = false;
    struct Store stores[2] = {{&engines[0], Lease{kSelf, 0, 1000, 0}},
                              {&engines[1], Lease{kSelf, 0, 1000, 0}}};
    std::array<std::vector<StoreResult>, 2> results;
    const auto settle = [&] {
      for (int i : {0, 1}) {
        stores[i].Synced(stores[i].Commit(&results[i]), engines[i].Sync(), &results[i]);
      }
    };
    counter_ = 0;
    std::vector<StoreVerb> waiting;
    for (uint64_t id = 1; id <= 40; ++id) {
      StoreVerb verb = Verb(id, ReadVerb{});
      const bool of_hint = random.Chance(1, 3);
      if (of_hint) verb.hint_owner = kOwner;
      const std::string value = std::to_string(id);
      switch (random.Below(5)) {
        case 0:
          verb.action = MakePut(value, CausalContext());
          break;
        case 1:
          verb.action = MakePut(value);
          break;
        case 2:
          verb.action = JoinVerb{EncodeRecord(PeersRecord(id, value))};
          break;
        case 3:
          if (!of_hint) verb.action = ReadVerb{.hint_owners = {kOwner}};
          break;
        default:
          break;
      }
      StoreVerb copy = verb;
      ASSERT_TRUE(stores[0].Execute(&copy, Tier::kDisk, &results[0]));
      waiting.push_back(std::move(verb));
      if (random.Chance(1, 2)) continue;
      Fetch fetch;
      for (size_t i = 0; i < waiting.size(); ++i) {
        fetch.shared = i + 1 < waiting.size();
        while (!stores[1].Execute(&waiting[i], &fetch, &results[1])) {
          fetch.Read(&engines[1]);
          if (random.Chance(1, 3)) {
            stores[1].Synced(stores[1].Commit(&results[1]), engines[1].Sync(), &results[1]);
          }
        }
      }
      waiting.clear();
      if (random.Chance(1, 2)) settle();
    }
    settle();
    for (int i : {0, 1}) {
      std::ranges::stable_sort(results[i], {}, [](const StoreResult& result) {
        return std::pair(result.id, result.stage);
      });
    }
    for (size_t i = 0; i < results[1].size(); ++i) {
      ASSERT_EQ(Brief(results[0][i]), Brief(results[1][i])) << "seed " << seed;
      ASSERT_EQ(results[0][i].record, results[1][i].record) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace eddy::storage

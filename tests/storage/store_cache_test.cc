// That a store with a record cache does what one without does, and reads less.
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

class StoreCacheTest : public StoreTest {};

TEST_F(StoreCacheTest, ACachedRecordIsFoundWithoutTheEngineAndIsTheOneWrittenLast) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  Execute(1, MakePut("a"));
  Settle();
  Execute(2, MakePut("b"));
  Settle();
  engine_.FailCall(MemoryEngine::Call::kGet, 1, kBadDisk);
  EXPECT_THAT(Values(), ElementsAre("b"));
  EXPECT_THAT(Brief(Execute(3, MakePut("c"))), ElementsAre("3 applied"));
  Settle();
  EXPECT_THAT(Values(), ElementsAre("c"));
  // Another key uses the planned fault up.
  EXPECT_THAT(Brief(Execute(4, ReadVerb{}, Durability::kSync, KeyOf("other"))),
              ElementsAre("4 applied io"));
}

TEST_F(StoreCacheTest, AKeyThatAScriptHasMissedIsKnownAsAbsentUntilItIsWritten) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  EXPECT_EQ(store_->Peek(kKey, Tier::kCache), "");
  engine_.FailCall(MemoryEngine::Call::kGet, 1, kBadDisk);
  EXPECT_THAT(Brief(Execute(1, ReadVerb{})), ElementsAre("1 applied"));

  const std::string record = EncodeRecord(PeersRecord(1, "a"));
  std::vector<StoreResult> results;
  StoreVerb repair{.id = 2, .key = kKey, .action = JoinVerb{record}, .background = true};
  EXPECT_TRUE(store_->Execute(&repair, Tier::kCache, &results));
  Settle();
  EXPECT_EQ(store_->Peek(kKey, Tier::kCache), record);
}

TEST_F(StoreCacheTest, ARecordThatWasRemovedIsCachedNoMore) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  const std::string record = EncodeRecord(PeersRecord(1, "a"));
  Execute(1, JoinVerb{record});
  Settle();
  ASSERT_EQ(store_->cache().records(), 1u);
  Execute(2, RemoveVerb{RecordDigest(record)});
  Settle();
  EXPECT_THAT(Values(), IsEmpty());
  EXPECT_EQ(store_->cache().records(), 0u);
}

TEST_F(StoreCacheTest, TheBackgroundTakesNoRoomButKeepsWhatIsThereTrue) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  const auto join = [&](uint64_t counter, const std::string& value) {
    std::vector<StoreResult> results;
    StoreVerb verb{.id = 1,
                   .key = kKey,
                   .action = JoinVerb{EncodeRecord(PeersRecord(counter, value))},
                   .background = true};
    EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
    Settle();
  };
  join(1, "a");
  EXPECT_EQ(store_->cache().records(), 0u);
  EXPECT_THAT(Values(), ElementsAre("a"));
  ASSERT_EQ(store_->cache().records(), 1u) << "somebody has asked for it";
  join(2, "b");
  engine_.FailCall(MemoryEngine::Call::kGet, 1, kBadDisk);
  EXPECT_THAT(Values(), UnorderedElementsAre("a", "b"));
}

TEST_F(StoreCacheTest, AfterAWriteThatFailedTheEngineSaysWhatIsStored) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  Execute(1, MakePut("a"));
  Settle();
  engine_.FailCall(MemoryEngine::Call::kWrite, 1, kBadDisk);
  Execute(2, MakePut("b"));
  EXPECT_THAT(Brief(Commit()), ElementsAre("2 durable io"));
  EXPECT_THAT(Values(), ElementsAre("a"));
}

TEST_F(StoreCacheTest, AVerbWhoseRecordIsNotCachedIsLeftUntouched) {
  Execute(1, MakePut("a"));
  Settle();
  engine_.Evict(Space::kData, kKey);
  std::vector<StoreResult> results;
  StoreVerb verb{2, kKey, Durability::kSync, MakePut("b", CausalContext())};
  EXPECT_FALSE(store_->Execute(&verb, Tier::kCache, &results));
  EXPECT_THAT(results, IsEmpty());
  EXPECT_EQ(store_->waiting(), 0u);
  EXPECT_EQ(verb.key, kKey);
  EXPECT_EQ(std::get<PutVerb>(verb.action).sibling.value, "b");
  EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
  EXPECT_THAT(Brief(results), ElementsAre("2 applied"));
  EXPECT_THAT(ValuesOf(results[0]), UnorderedElementsAre("a", "b"));
}

TEST_F(StoreCacheTest, ARecordOfThisTurnIsAlwaysCached) {
  Execute(1, MakePut("a"));
  engine_.Evict(Space::kData, kKey);
  std::vector<StoreResult> results;
  StoreVerb verb{2, kKey, Durability::kSync, MakePut("b", CausalContext())};
  EXPECT_TRUE(store_->Execute(&verb, Tier::kCache, &results));
  EXPECT_THAT(ValuesOf(results[0]), UnorderedElementsAre("a", "b"));
}

TEST_F(StoreCacheTest, ALargeRecordIsReplacedWithoutBeingRead) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 64 * 1024);
  const std::string large(40'000, 'v');
  Execute(1, MakePut(large));
  Settle();
  engine_.Evict(Space::kData, kKey);
  std::vector<StoreResult> results;
  StoreVerb replaces{2, kKey, Durability::kSync, MakePut(large + "2")};
  ASSERT_TRUE(store_->Execute(&replaces, Tier::kCache, &results));
  EXPECT_THAT(ValuesOf(results.at(0)), ElementsAre(large + "2"));
  Settle();
  engine_.Evict(Space::kData, kKey);
  StoreVerb adds{3, kKey, Durability::kSync, MakePut("3", CausalContext())};
  ASSERT_FALSE(store_->Execute(&adds, Tier::kCache, &results));
  ASSERT_TRUE(store_->Execute(&adds, Tier::kDisk, &results));
  EXPECT_THAT(ValuesOf(results.at(1)), UnorderedElementsAre(large + "2", "3"));
}

TEST_F(StoreCacheTest, ALargeRecordIsConfirmedWithoutReadingItOnceItIsDurable) {
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, size_t{64} << 10);
  const std::string record = *Execute(1, MakePut(std::string(40'000, 'v'))).at(0).record;
  const Digest digest = RecordDigest(record);
  Commit();
  EXPECT_THAT(Execute(2, ReadVerb{.have = digest}), IsEmpty());
  Commit();
  EXPECT_THAT(Brief(Sync()), UnorderedElementsAre("1 durable", "2 applied"));

  const StoreResult other = Execute(3, ReadVerb{.have = RecordDigest("other")}).at(0);
  EXPECT_EQ(other.record, record);
  EXPECT_THAT(other.hashes, IsEmpty());
  // A hint may add to the record.
  const ReadVerb with_hints{.hint_owners = {NodeId{.high = 7, .low = 7}}, .have = digest};
  EXPECT_EQ(Execute(4, with_hints).at(0).record, record);

  engine_.FailCall(MemoryEngine::Call::kGet, 1, kBadDisk);
  const StoreResult same = Execute(5, ReadVerb{.have = digest}).at(0);
  EXPECT_EQ(same.record, "");
  EXPECT_THAT(same.hashes, ElementsAre(digest));
  EXPECT_THAT(Brief(Execute(6, ReadVerb{})), ElementsAre("6 applied io"));

  Execute(7, MakePut(std::string(40'000, 'w')));
  Settle();
  EXPECT_THAT(ValuesOf(Execute(8, ReadVerb{.have = digest}).at(0)),
              ElementsAre(std::string(40'000, 'w')));
}

TEST_F(StoreCacheTest, TheOutlineOfALargeRecordGoesWhenItsRowIsFoundBad) {
  TreeKeeper trees({.partition_bits = 0, .replicas_of = [](std::string_view) { return 3; }});
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, &trees, 64 * 1024);
  Execute(1, MakePut(std::string(40'000, 'v')));
  Settle();
  ASSERT_TRUE(engine_.Rot(Space::kData, kKey, 77));
  EXPECT_THAT(Brief(Execute(2, ReadVerb{})), ElementsAre("2 applied corruption"));
  EXPECT_THAT(Brief(Execute(3, MakePut("w"))), ElementsAre("3 applied corruption"));
}

// What the cache knows of records, large and small, changes nothing but what is read.
TEST_F(StoreCacheTest, WithACacheEveryVerbHasTheResultThatItHasWithoutOne) {
  const TreeKeeper::Options options{.partition_bits = 0,
                                    .replicas_of = [](std::string_view) { return uint8_t{3}; }};
  for (uint64_t seed = 0; seed < 200; ++seed) {
    struct Side {
      explicit Side(const TreeKeeper::Options& options, size_t cache_bytes)
          : trees(options), store(&engine, Lease{kSelf, 0, 1000, 0}, &trees, cache_bytes) {
        trees.Begin(0, {});
        EXPECT_TRUE(trees.Feed(0, {}, {}));
      }
      MemoryEngine engine;
      TreeKeeper trees;
      Store store;
      std::vector<StoreResult> results;
    };
    Side bare(options, 0);
    Side cached(options, 4096);
    Random random(seed);
    counter_ = 0;
    std::vector<std::string> seen = {""};  // records that were there at some time
    for (uint64_t id = 1; id <= 60; ++id) {
      const Record known = *DecodeRecord(seen[random.Below(seen.size())]);
      const std::string value(random.Chance(1, 2) ? 10 : 1000, static_cast<char>('a' + id % 26));
      StoreVerb verb{id, KeyOf(std::to_string(random.Below(2))), Durability::kSync, ReadVerb{}};
      switch (random.Below(6)) {
        case 0:
          verb.action = MakePut(value);
          break;
        case 1:
          verb.action = MakePut(value, known.context());
          break;
        case 2:
          verb.action = DeleteVerb{known.context()};
          break;
        case 3: {
          Record theirs = known;
          theirs.Put(random.Chance(1, 2) ? theirs.context() : CausalContext(),
                     Sibling{.dot = {kPeer, id}, .timestamp = {}, .value = value}, {});
          verb.action = JoinVerb{EncodeRecord(theirs)};
          break;
        }
        case 4:
          verb.action = JoinVerb{EncodeRecord(known)};
          break;
        default:
          break;
      }
      for (Side* side : {&bare, &cached}) {
        StoreVerb copy = verb;
        side->results.clear();
        ASSERT_TRUE(side->store.Execute(&copy, Tier::kDisk, &side->results));
        if (id % 3 != 0) continue;
        side->store.Synced(side->store.Commit(&side->results), side->engine.Sync(), &side->results);
      }
      ASSERT_EQ(Brief(bare.results), Brief(cached.results)) << "seed " << seed << ", verb " << id;
      for (size_t i = 0; i < bare.results.size(); ++i) {
        if (!bare.results[i].record) continue;
        ASSERT_EQ(*bare.results[i].record, *cached.results[i].record)
            << "seed " << seed << ", verb " << id;
        seen.push_back(*bare.results[i].record);
      }
      ASSERT_EQ(bare.trees.Find(0, 3)->root(), cached.trees.Find(0, 3)->root())
          << "seed " << seed << ", verb " << id;
    }
  }
}

// Since when a record is remembered

}  // namespace
}  // namespace eddy::storage

// An edit of an excerpt makes the bytes that one of the whole record would, and so does its patch.
#include "storage/records/record_patch.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/command.h"
#include "storage/memory_engine.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/store.h"

namespace eddy::storage {
namespace {

using CommandWords = std::vector<std::string>;

CommandWords DrawCommand(Random* random, size_t type) {
  const auto name = [&] { return std::string(random->Below(24), 'e'); };
  const auto number = [&] { return std::to_string(random->Below(20)); };
  const auto index = [&] { return std::to_string(static_cast<int>(random->Below(6)) - 3); };
  const std::vector<std::vector<CommandWords>> commands = {
      {{"SADD", name()}, {"SADD", name(), name()}, {"SREM", name(), name()}, {"SPOP"}},
      {{"HSET", name(), number(), name(), name()},
       {"HSETNX", name(), number()},
       {"HINCRBY", name(), number()},
       {"HINCRBYFLOAT", name(), "0.1"},
       {"HDEL", name(), name()},
       {"HPERSIST", "FIELDS", "1", name()}},
      {{"ZADD", number(), name()},
       {"ZADD", "GT", "CH", number(), name(), number(), name()},
       {"ZINCRBY", number(), name()},
       {"GEOADD", "1", number(), name()},
       {"ZREM", name()},
       {"ZPOPMIN"}},
      {{"LPUSH", name(), name(), name()},
       {"RPUSH", name(), name(), name()},
       {"LPUSHX", name()},
       {"LPOP"},
       {"RPOP", "1"},
       {"LPOP", "2"},
       {"LSET", index(), name()},
       {"LTRIM", "1", "-2"},
       {"LMOVE", "LEFT", "RIGHT"},
       {"LINSERT", "AFTER", name(), name()}},
      {{"DEL"},
       {"PEXPIRE", number()},
       {"PERSIST"},
       {"INCR"},
       {"SET", "1", "PX", "5"},
       {"SETNX", "1"},
       {"PFADD", name()},
       {"LTRIM", index(), index()},
       {"LSET", "-900", name()},
       {"HPEXPIRE", number(), "FIELDS", "1", name()}}};
  const auto& some = commands[random->Chance(1, 15)   ? 4
                              : random->Chance(1, 15) ? random->Below(4)
                                                      : type];
  return some[random->Below(some.size())];
}

// Returns the patch.
std::string EditBothWays(const CommandWords& command, uint64_t actor, uint64_t step,
                         std::string* stored) {
  const std::vector<std::string_view> words(command.begin(), command.end());
  const types::EditTerms terms{.author = {.actor = {0, actor}, .history = {}},
                               .first_counter = 100 * step,
                               .dots = types::DotsFor(words),
                               .timestamp = {step},
                               .now = WallTime(std::chrono::milliseconds(step)),
                               .random = step};
  lattice::Record whole = *DecodeRecord(*stored);
  const std::string reply = types::Edit(words, terms, &whole);
  StoreVerb verb{.action = EditVerb{.words = PackWords(words), .terms = terms}};
  Applied applied;
  *stored = *Apply(&verb, *stored, 0, {}, &applied);
  EXPECT_EQ(applied.reply, reply);
  EXPECT_EQ(*stored, EncodeRecord(whole));
  return applied.patch;
}

Result<std::string> JoinedWith(std::string sent, std::string_view stored) {
  JoinVerb join{std::move(sent)};
  return ApplyJoin(&join, stored, {});
}

TEST(RecordPatch, MakesWhatAnEditOfTheWholeRecordMakes) {
  size_t patches = 0;
  for (uint64_t seed = 0; seed < 400; ++seed) {
    Random random(seed);
    std::array<std::string, 3> replicas;
    for (uint64_t step = 1; step < 200; ++step) {
      const size_t side = random.Below(replicas.size());
      std::string& stored = replicas[side];
      if (random.Chance(1, 4)) {
        const std::string sent = replicas[random.Below(replicas.size())];
        lattice::Record joined = *DecodeRecord(stored);
        joined.Join(*DecodeRecord(sent));
        stored = *JoinedWith(sent, stored);
        EXPECT_EQ(stored, EncodeRecord(joined));
      }
      const std::string before = stored;
      const CommandWords command = DrawCommand(&random, seed % 4);
      if (const std::string patch = EditBothWays(command, side + 1, step, &stored);
          !patch.empty()) {
        ++patches;
        EXPECT_EQ(JoinedWith(patch, before), stored);
      }
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step << ": " << command[0];
    }
  }
  EXPECT_GT(patches, 20'000U);
}

TEST(RecordPatch, ComposedPatchesMakeWhatTheyMakeInTurn) {
  size_t compositions = 0;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Random random(seed);
    std::string stored;
    std::string base;
    std::string composed;
    for (uint64_t step = 1; step < 200; ++step) {
      const std::string before = stored;
      const std::string patch = EditBothWays(DrawCommand(&random, seed % 4), 1, step, &stored);
      if (patch.empty() || composed.empty() || random.Chance(1, 10)) {
        base = before;
        composed = patch;
        continue;
      }
      ++compositions;
      composed = ComposePatches(composed, patch);
      ASSERT_EQ(BaseOfPatch(composed), RecordDigest(base)) << "seed " << seed << ", step " << step;
      ASSERT_EQ(ApplyPatch(composed, base), stored) << "seed " << seed << ", step " << step;
    }
  }
  EXPECT_GT(compositions, 2'000U);
}

class PatchCountingEngine final : public Engine {
 public:
  Result<Presence> Get(Space space, std::string_view key, Tier tier, std::string* value) override {
    return disk.Get(space, key, tier, value);
  }
  Status Write(const WriteBatch& batch, Logging logging) override {
    for (const storage::Write& write : batch) {
      if (write.space != Space::kData) continue;
      in_a_row = write.is_patch ? in_a_row + 1 : 0;
      most_in_a_row = std::max(most_in_a_row, in_a_row);
    }
    return disk.Write(batch, logging);
  }
  Status Sync() override { return disk.Sync(); }
  Status Flush() override { return disk.Flush(); }
  Status Scan(Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    return disk.Scan(space, from, to, visit);
  }
  EngineEstimate Estimate() override { return disk.Estimate(); }
  uint64_t Revision() override { return disk.Revision(); }

  MemoryEngine disk;
  size_t in_a_row = 0;
  size_t most_in_a_row = 0;
};

// Edits and replicated patches on one key, some of them unlogged, with failed writes and crashes.
class PatchedStore {
 public:
  explicit PatchedStore(uint64_t seed) : random_(seed), type_(seed % 4) { Start(); }

  void Step() {
    for (uint64_t left = random_.Between(1, 3); left > 0; --left) Change();
    const std::string staged = store_->Peek(key_, Tier::kDisk);
    const bool fails = random_.Chance(1, 80);
    if (fails) engine.disk.FailCall(MemoryEngine::Call::kWrite, 1, {Code::kIo, "bad disk"});
    std::vector<StoreResult> results;
    store_->Commit(&results);
    versions_.insert(staged);
    ASSERT_EQ(OnDisk(), store_->Peek(key_, Tier::kDisk));
    if (!random_.Chance(1, 60)) return;
    engine.disk.Crash(random_.Below(engine.disk.unsynced_batches() + 1));
    Start();
    ASSERT_TRUE(versions_.contains(OnDisk()));
  }

  PatchCountingEngine engine;

 private:
  void Start() { store_.emplace(&engine, Lease{{0, 9}, 0, 1, 0}, nullptr, size_t{1} << 20); }
  void Change() {
    const CommandWords command = DrawCommand(&random_, type_);
    const std::vector<std::string_view> words(command.begin(), command.end());
    StoreVerb verb{.key = key_,
                   .durability = random_.Chance(1, 60) ? Durability::kMemory : Durability::kOs};
    ++step_;
    if (random_.Chance(1, 2)) {
      verb.action = EditVerb{.words = PackWords(words),
                             .terms = {.author = {.actor = {0, 1}, .history = {}},
                                       .first_counter = 100 * step_,
                                       .dots = types::DotsFor(words),
                                       .timestamp = {step_},
                                       .now = WallTime(std::chrono::milliseconds(step_))}};
    } else {
      std::string record = store_->Peek(key_, Tier::kDisk);
      const std::string patch = EditBothWays(command, 2, step_, &record);
      verb.action = JoinVerb{patch.empty() ? record : patch};
    }
    std::vector<StoreResult> results;
    EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
  }
  std::string OnDisk() const {
    const std::string* const stored = engine.disk.Peek(Space::kData, key_);
    std::string row = stored == nullptr ? "" : *stored;
    return stored == nullptr || UnsealRecord(key_, &row) ? row : "corrupt";
  }

  const std::string key_ = EncodeKey({.token = 5, .bucket = "b", .key = "k"});
  Random random_;
  const size_t type_;
  std::optional<Store> store_;
  std::set<std::string> versions_ = {""};
  uint64_t step_ = 0;
};

TEST(StoredPatches, LeaveASoundRowAfterEveryWriteAndCrash) {
  size_t most_in_a_row = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    PatchedStore store(seed);
    for (int step = 0; step < 200; ++step) {
      ASSERT_NO_FATAL_FAILURE(store.Step()) << "seed " << seed << ", step " << step;
    }
    most_in_a_row = std::max(most_in_a_row, store.engine.most_in_a_row);
  }
  EXPECT_EQ(most_in_a_row, 31U);
}

TEST(RecordDifference, BothFormsMakeTheLaterRecordOfTheEarlierOne) {
  size_t records = 0;
  size_t patches = 0;
  for (uint64_t seed = 0; seed < 400; ++seed) {
    Random random(seed);
    std::string stored;
    for (uint64_t step = 1; step < 200 && !HasFailure();) {
      const std::string before = stored;
      for (uint64_t left = random.Between(1, 4); left > 0; --left) {
        EditBothWays(DrawCommand(&random, seed % 4), 1 + step / 70, step, &stored);
        ++step;
      }
      const RecordDifference difference = DifferenceBetween(before, stored);
      records += difference.record.empty() ? 0U : 1U;
      patches += difference.patch.empty() ? 0U : 1U;
      for (const std::string& form : {difference.record, difference.patch}) {
        EXPECT_TRUE(form.empty() || JoinedWith(form, before) == stored) << "seed " << seed;
      }
      // Joined late, it changes nothing.
      EXPECT_EQ(JoinedWith(difference.record, stored), stored) << "seed " << seed;
    }
  }
  EXPECT_GT(records, 10'000U);
  EXPECT_GT(patches, 10'000U);
}

// A new leader joins the log's changes with what the replicas store, which may be nothing by then.
TEST(RecordDifference, KeepsTheChunkLevelsOfATombstoneThatIsReaped) {
  for (unsigned levels = 1; levels <= types::kChunkLevelsMax; ++levels) {
    lattice::CausalContext context = types::ContextOfLevels(levels);
    context.Add({ActorId{0, 1}, 0, 10});
    context.Add({ActorId{0, 2}, 0, 10});
    const std::string tombstone = EncodeRecord(*lattice::Record::FromParts(context, {}));
    context.Add({ActorId{0, 1}, 10, 11});
    lattice::Sibling element;
    element.dot = {ActorId{0, 1}, 11};
    element.value = "v";
    const std::string written = EncodeRecord(*lattice::Record::FromParts(context, {element}));

    const std::string logged = DifferenceBetween(tombstone, written).record;
    ASSERT_FALSE(logged.empty());
    EXPECT_EQ(JoinedWith(logged, tombstone), written);
    const lattice::Record recovered = *DecodeRecord(*JoinedWith(logged, ""));
    EXPECT_EQ(recovered.siblings().size(), 1U);
    EXPECT_EQ(types::ChunkLevels(recovered.context()), levels);
  }
}

class PatchOfAHash : public testing::Test {
 protected:
  void SetUp() override {
    for (uint64_t i = 1; i <= 100; ++i)
      EditBothWays({"HSET", std::to_string(i), "v"}, 1, i, &before_);
    after_ = before_;
    patch_ = EditBothWays({"HSET", "50", "w"}, 1, 101, &after_);
  }

  std::string before_;
  std::string after_;
  std::string patch_;
};

TEST_F(PatchOfAHash, IsSmallAndNeedsNoDecodingWhereItArrives) {
  EXPECT_LT(patch_.size(), 100U);
  EXPECT_EQ(ApplyPatch(patch_, before_), after_);
  EXPECT_EQ(PatchedBytes(patch_), after_.size());
  EXPECT_TRUE(CompareRecords(after_, before_)->includes);
}

TEST_F(PatchOfAHash, FitsNoOtherRecordAndIsNoRecord) {
  EXPECT_EQ(JoinedWith(patch_, after_).error().code, Code::kBusy);
  EXPECT_EQ(JoinedWith(patch_, "").error().code, Code::kBusy);
  EXPECT_FALSE(DecodeRecord(patch_).has_value());
}

TEST_F(PatchOfAHash, NeverLeavesAMalformedRecord) {
  for (size_t bit = 0; bit < 8 * patch_.size(); ++bit) {
    std::string changed = patch_;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(DecodeRecord(JoinedWith(changed, before_).value_or("")).has_value()) << bit;
  }
  for (size_t size = 1; size < patch_.size(); ++size) {
    EXPECT_FALSE(JoinedWith(patch_.substr(0, size), before_).has_value()) << size;
  }
}

}  // namespace
}  // namespace eddy::storage

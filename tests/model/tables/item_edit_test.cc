// Commands on one item, as the store runs them on a key of a linearizable bucket.
#include "model/tables/item_edit.h"

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "model/tables/attempt.h"
#include "model/tables/item_command.h"
#include "model/tables/item_events.h"
#include "model/tables/receipts.h"
#include "model/tables/stored_item.h"
#include "model/types/reply.h"
#include "storage/features/event_marks.h"
#include "storage/features/voted/outcomes.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "tests/model/tables/notation.h"

namespace eddy::tables {
namespace {

using notation::Encoded;

class ItemEditTest : public testing::Test {
 protected:
  static constexpr ActorId kLeader{1, 1};
  static constexpr uint64_t kIndex = 7;
  static constexpr lattice::Round kRound{.number = 1, .proposer = {kLeader, 1}};

  ItemEditTest() { Reap(); }

  // The key is as if it had never been written, and has its round.
  void Reap() { row_ = storage::EncodeVoted({.accepted = {kRound, 1}, .promised = kRound}); }

  static ItemCommand Command(ItemCommand::Kind kind, ItemWrite write = {}) {
    return {.kind = kind,
            .indexes = {{kIndex, "by-city", {{"city", Type::kString}}}},
            .write = std::move(write)};
  }
  static ItemCommand Put(std::string_view item) {
    return Command(ItemCommand::Kind::kWrite, {.item = Encoded(item)});
  }
  static ItemCommand Delete() {
    return Command(ItemCommand::Kind::kWrite, {.kind = ItemWrite::Kind::kDelete});
  }
  ItemCommand Increment(uint64_t invocation, uint8_t attempt = 1) const {
    ItemCommand command =
        Command(ItemCommand::Kind::kWrite,
                {.kind = ItemWrite::Kind::kUpdate,
                 .item = Encoded("{id:1}"),
                 .update = notation::Parsed(ExpressionKind::kUpdate, "ADD n :one").value(),
                 .returns = ItemWrite::Returns::kUpdatedNew});
    command.header.invocation = {1, invocation};
    command.header.attempt = attempt;
    command.header.sent_at = now_;
    return command;
  }

  Result<ItemReply> TryRun(const ItemCommand& command,
                           std::optional<storage::EditVerb::Request> request = {}) {
    const std::string header = command.header.Encode();
    const std::string body = command.EncodeBody();
    counter_ += 10;
    storage::StoreVerb verb{
        .action = storage::EditVerb{
            .words = PackWords(std::vector<std::string_view>{command.name(), header, body}),
            .terms = {.author = {kLeader, {}},
                      .first_counter = counter_,
                      .dots = 5,
                      .now = now_,
                      .random = counter_,
                      .writes_receipts = writes_receipts_},
            .round = kRound}};
    std::get<storage::EditVerb>(verb.action).request = std::move(request);
    storage::Applied applied;
    Result<std::string> row = storage::Apply(&verb, row_, 0, {kLeader, counter_ + 5}, &applied);
    if (!row) return std::unexpected(row.error());
    row_ = *row;
    return ItemReply::Decode(types::ReplyReader(applied.reply).Next().value().text).value();
  }
  ItemReply Run(const ItemCommand& command) { return TryRun(command).value(); }

  // Sends the write once, and gives it the entries that it asks for.
  ItemCommand Prepared(ItemCommand command) {
    const ItemReply reply = Run(command);
    EXPECT_EQ(reply.needed.size(), 1U);
    command.epoch = reply.epoch;
    command.entries = reply.needed;
    command.entries.at(0).stamp = {now_, ++stamps_};
    return command;
  }
  ItemReply Fence(const std::vector<Entry>& entries) {
    ItemCommand fence = Command(ItemCommand::Kind::kFence);
    fence.entries = entries;
    return Run(fence);
  }
  std::string Shown() const {
    const lattice::Record record = storage::DecodeRecord(row_).value();
    const lattice::Sibling* const value = record.LastWriter(now_);
    return value == nullptr ? "" : notation::Shown(StoredItem(value->value).item());
  }

  bool writes_receipts_ = true;
  std::string row_;
  WallTime now_{std::chrono::seconds(1'700'000'000)};
  uint64_t counter_ = 0;
  uint64_t stamps_ = 0;
};

TEST_F(ItemEditTest, ACommandBelowItsSendersFloorGetsNoReceiptOfAnotherRequest) {
  writes_receipts_ = true;
  const auto command = [](uint64_t sequence) {
    return storage::EditVerb::Request{
        .id = {7, sequence}, .sent_at = {}, .done_below = sequence, .is_command = true};
  };
  ASSERT_TRUE(TryRun(Increment(1), command(1)));
  ASSERT_TRUE(TryRun(Increment(2), command(3)));
  // A new request that repeats the first invocation id, and has never run.
  const Result<ItemReply> reply = TryRun(Increment(1), command(2));
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, Code::kUnknownOutcome);
}

TEST_F(ItemEditTest, AWriteWaitsForItsEntryAndThenInheritsIt) {
  const ItemCommand first = Prepared(Put("{id:1,city:'Oslo'}"));
  EXPECT_EQ(Shown(), "");
  EXPECT_EQ(Run(first).named, first.entries);
  const ItemReply same_city = Run(Put("{id:1,city:'Oslo',n:2}"));
  EXPECT_TRUE(same_city.needed.empty() && same_city.obsolete.empty());
  EXPECT_EQ(Shown(), "{city:'Oslo',id:1,n:2}");
  const ItemCommand moved = Prepared(Put("{id:1,city:'Rome'}"));
  EXPECT_EQ(Run(moved).obsolete, first.entries);
  EXPECT_EQ(Run(Delete()).obsolete, moved.entries);
}

TEST_F(ItemEditTest, AFencedWriteIsNeverDoneWithItsEntry) {
  enum class Before : uint8_t { kUnwritten, kPresent, kDeleted };
  for (const Before before : {Before::kUnwritten, Before::kPresent, Before::kDeleted}) {
    Reap();
    if (before != Before::kUnwritten) Run(Put("{id:1}"));
    if (before == Before::kDeleted) Run(Delete());
    const ItemCommand late = Prepared(Put("{id:1,city:'Oslo'}"));
    EXPECT_TRUE(Fence(late.entries).named.empty());
    EXPECT_FALSE(Run(late).needed.empty());
    Run(Put("{id:1}"));
    EXPECT_FALSE(Run(late).needed.empty());
    Run(Delete());
    EXPECT_FALSE(Run(late).needed.empty());
    Reap();
    EXPECT_FALSE(Run(late).needed.empty());
  }
}

TEST_F(ItemEditTest, OtherWritesAndFencesOfNamedEntriesLeaveAPreparedWriteValid) {
  const ItemCommand first = Prepared(Put("{id:1,city:'Oslo'}"));
  Run(first);
  const ItemCommand second = Prepared(Put("{id:1,city:'Rome'}"));
  Run(Increment(1));
  EXPECT_EQ(Fence(first.entries).named, first.entries);
  EXPECT_EQ(Run(second).named, second.entries);
}

TEST_F(ItemEditTest, AnItemFromBeforeItsIndexKeepsTheEntryThatTheBackfillWasTold) {
  ItemCommand unaware = Put("{id:1,city:'Oslo'}");
  unaware.indexes.clear();
  Run(unaware);
  const std::vector<Entry> told = Run(Command(ItemCommand::Kind::kVote)).named;
  ASSERT_EQ(told.size(), 1U);
  Run(Increment(1));
  EXPECT_EQ(Fence({{kIndex, "stale"}}).named, told);
  EXPECT_EQ(Run(Delete()).obsolete, told);
}

TEST_F(ItemEditTest, AWrongIndexKeyIsRefusedUnlessTheItemHasItAlready) {
  EXPECT_EQ(Run(Put("{id:1,city:5}")).result.outcome, ItemResult::Outcome::kInvalid);
  ItemCommand unaware = Put("{id:1,city:5}");
  unaware.indexes.clear();
  Run(unaware);
  EXPECT_EQ(Run(Increment(1)).result.outcome, ItemResult::Outcome::kDone);
}

TEST_F(ItemEditTest, AnInvocationTakesEffectOnceAndGetsItsFirstReply) {
  for (uint64_t invocation = 1; invocation <= 100; ++invocation) Run(Increment(invocation));
  EXPECT_EQ(Run(Increment(1, 2)).result.attributes, Encoded("{n:1}"));
  Run(Delete());
  EXPECT_EQ(Run(Increment(100, 2)).result.attributes, Encoded("{n:100}"));
  EXPECT_EQ(Shown(), "");
}

TEST_F(ItemEditTest, AnAttemptWithTheRecordedNumberIsANewRequest) {
  Run(Increment(1, 2));
  EXPECT_EQ(Run(Increment(1, 2)).result.attributes, Encoded("{n:2}"));
  EXPECT_EQ(Run(Increment(1, 3)).result.attributes, Encoded("{n:2}"));
}

TEST_F(ItemEditTest, RetriesThroughAnOlderNodeTakeEffectOnce) {
  Run(Increment(1, kUnnumberedRetry));
  EXPECT_EQ(Run(Increment(1, kUnnumberedRetry)).result.attributes, Encoded("{n:1}"));
  EXPECT_EQ(Run(Increment(1, 2)).result.attributes, Encoded("{n:1}"));
}

TEST_F(ItemEditTest, AnAttemptThatHasWaitedIsRefusedOnceItsOutcomeMayBeGone) {
  const ItemCommand waiting = Increment(1);
  const ItemCommand only_slow = Increment(2);
  Run(waiting);
  now_ += std::chrono::seconds(11);
  EXPECT_TRUE(TryRun(only_slow)) << "a quiet item knows all its invocations";
  for (uint64_t invocation = 3; invocation <= 20; ++invocation) Run(Increment(invocation));
  const std::string before = Shown();
  const Result<ItemReply> late = TryRun(waiting);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Code::kUnknownOutcome);
  EXPECT_EQ(Shown(), before);
}

TEST_F(ItemEditTest, AnItemCarriesFewOldInvocations) {
  for (uint64_t invocation = 1; invocation <= 100; ++invocation) Run(Increment(invocation));
  now_ += std::chrono::minutes(1);
  Run(Increment(101));
  const auto outcomes = storage::Outcomes::Decode(storage::DecodeVoted(row_)->outcomes);
  EXPECT_TRUE(Receipts(outcomes->receipts()).AttemptOf({1, 86}));
  EXPECT_FALSE(Receipts(outcomes->receipts()).AttemptOf({1, 85}));
}

TEST_F(ItemEditTest, AFirstAttemptThatArrivesAfterAFailedRetryDoesNothing) {
  ItemCommand first = Increment(1);
  first.write.condition =
      notation::Parsed(ExpressionKind::kCondition, "attribute_exists(id)").value();
  ItemCommand retry = first;
  retry.header.attempt = 2;
  EXPECT_EQ(Run(retry).result.outcome, ItemResult::Outcome::kConditionFailed);
  Run(Put("{id:1}"));
  EXPECT_EQ(TryRun(first).error().code, Code::kUnknownOutcome);
  EXPECT_EQ(Shown(), "{id:1}");
}

TEST_F(ItemEditTest, RetriesGetTheirFirstRepliesFromReceiptsThatHoldNoCopies) {
  Run(Put("{id:1,text:'" + std::string(300'000, 'x') + "'}"));
  std::vector<std::pair<ItemCommand, std::string>> writes;
  for (uint64_t invocation = 1; invocation <= 20; ++invocation) {
    ItemCommand command = Increment(invocation);
    command.write.returns = static_cast<ItemWrite::Returns>(invocation % 5);
    command.write.returns_images = invocation > 10;
    if (invocation % 2 == 0) {
      command.write.update = notation::Parsed(ExpressionKind::kUpdate, "SET z = :one").value();
    }
    writes.emplace_back(command, Run(command).result.attributes);
  }
  EXPECT_LT(row_.size(), 302'000U);
  for (const ItemCommand& other : {Increment(21), Put("{id:1,a:2}"), Delete()}) {
    Run(other);
    for (auto& [command, returned] : writes) {
      ++command.header.attempt;
      EXPECT_TRUE(Run(command).result.attributes == returned) << command.header.invocation.sequence;
    }
  }
  EXPECT_EQ(Shown(), "");
}

TEST_F(ItemEditTest, OverwrittenImagesMoveToArchivesBeforeTheyLeaveTheItem) {
  std::map<uint64_t, std::string> archives;
  std::vector<std::pair<ItemCommand, std::string>> writes;
  for (const char letter : std::string_view("abcdefgh")) {
    ItemCommand command = Put("{id:1,text:'" + std::string(50'000, letter) + "'}");
    command.header = Increment(writes.size() + 1, 2).header;
    command.write.returns = ItemWrite::Returns::kAllOld;
    const std::string before = Shown();
    ItemReply reply = Run(command);
    if (!reply.to_archive.empty()) {
      EXPECT_TRUE(Shown() == before);
      EXPECT_EQ(Run(command).archive, reply.archive) << "the sender may have died";
      archives[reply.archive] = reply.to_archive;
      command.header.archive = reply.archive;
      reply = Run(command);
    }
    EXPECT_LT(row_.size(), 101'000U);
    writes.emplace_back(command, reply.result.attributes);
  }
  EXPECT_EQ(archives.size(), 6U);
  const std::string last_row = row_;
  for (auto& [command, returned] : writes) {
    ++command.header.attempt;
    ItemReply reply = Run(command);
    if (reply.archive != 0) {
      const Receipts archived(archives.at(reply.archive));
      const auto effect = archived.Replay(command.header.invocation, command.EncodeBody(), {});
      reply = ItemReply::Decode(effect.value().reply).value();
    }
    EXPECT_TRUE(reply.result.attributes == returned) << command.header.invocation.sequence;
  }
  EXPECT_TRUE(row_ == last_row);
}

TEST_F(ItemEditTest, ARetryGetsTheImagesForTheCapacityOfIndexes) {
  std::vector<std::pair<ItemCommand, ItemResult>> writes;
  for (ItemCommand command : {Put("{id:1}"), Increment(1), Put("{id:1,a:2}"), Delete()}) {
    command.header = Increment(writes.size() + 1).header;
    command.write.returns_images = true;
    writes.emplace_back(command, Run(command).result);
  }
  for (auto& [command, first] : writes) {
    ++command.header.attempt;
    const ItemResult again = Run(command).result;
    EXPECT_EQ(again.old_image, first.old_image);
    EXPECT_EQ(again.new_image, first.new_image);
  }
}

TEST_F(ItemEditTest, ARemovedAttributeLeavesWithTheReceiptThatReturnedIt) {
  const std::string secret(100, 's');
  Run(Put("{id:1,text:'" + secret + "'}"));
  ItemCommand command = Increment(1);
  command.write.returns = ItemWrite::Returns::kAllNew;
  Run(command);
  EXPECT_EQ(storage::LifetimeOf(row_, false).trim_at, storage::Lifetime::kNever);
  Run(Put("{id:1}"));
  EXPECT_EQ(storage::LifetimeOf(row_, false).trim_at, now_ + Receipts::kKeptFor);
  now_ += std::chrono::minutes(11);
  Run(Command(ItemCommand::Kind::kVote));
  EXPECT_EQ(storage::LifetimeOf(row_, false).trim_at, storage::Lifetime::kNever);
  EXPECT_FALSE(row_.contains(secret));
}

TEST_F(ItemEditTest, AnInvocationFromBeforeAnUpgradeTakesEffectOnce) {
  writes_receipts_ = false;
  Run(Increment(1));
  writes_receipts_ = true;
  Run(Increment(2));
  EXPECT_EQ(Run(Increment(1, 2)).result.attributes, Encoded("{n:1}"));
}

TEST_F(ItemEditTest, ARetryWhoseReplyWasTooLongToKeepIsUnknownAndNotRepeated) {
  writes_receipts_ = false;
  Run(Put("{id:1,text:'" + std::string(20'000, 'x') + "'}"));
  ItemCommand command = Increment(1);
  command.write.returns = ItemWrite::Returns::kAllNew;
  Run(command);
  command.header.attempt = 2;
  EXPECT_EQ(TryRun(command).error().code, Code::kUnknownOutcome);
  EXPECT_EQ(Run(Increment(2)).result.attributes, Encoded("{n:2}"));
}

TEST(ItemCommand, IsRefusedWhenCutShort) {
  const std::string body = ItemCommand{.write = {.item = Encoded("{id:1}")}}.EncodeBody();
  for (size_t size = 0; size < body.size(); ++size) {
    const ItemEffect effect = RunItemCommand(body.substr(0, size), {}, {});
    EXPECT_TRUE(!effect.is_done && effect.change == ItemEffect::Change::kNone) << size;
  }
}

class ItemStreamTest : public ItemEditTest {
 protected:
  static constexpr uint64_t kStream = 9;

  static ItemCommand Streamed(ItemCommand command) {
    command.stream = kStream;
    command.view = StreamView::kBothImages;
    return command;
  }
  std::vector<StreamRecord> Records() const {
    const lattice::Record record = storage::DecodeRecord(row_).value();
    const lattice::Sibling* const value = record.LastWriter(now_);
    const StoredItem stored = value == nullptr ? StoredItem() : StoredItem(value->value);
    return ItemEvents(stored.events())
        .RecordsAfter(0, kStream, stored.item().encoded(), SIZE_MAX)
        .taken;
  }
  void Trim(uint64_t through) {
    ItemCommand trim = Streamed(Command(ItemCommand::Kind::kTrim));
    trim.trimmed = through;
    Run(trim);
  }
  bool IsMarked() const {
    const std::string bucket = OrderedBucket{OrderedBucket::Kind::kItems, 1, ""}.Name();
    return storage::EventsIn(storage::EncodeKey({1, bucket, "key"}), row_).has_value();
  }
};

TEST_F(ItemStreamTest, FailedRepeatedAndUnchangingWritesAddNoEvent) {
  Run(Streamed(Delete()));
  EXPECT_FALSE(IsMarked());
  Run(Streamed(Increment(1)));
  Run(Streamed(Increment(1, 2)));
  Run(Streamed(Put("{id:1,n:1}")));
  ItemCommand refused = Streamed(Put("{id:1,n:5}"));
  refused.write.condition = notation::Parsed(ExpressionKind::kCondition, "n > :one").value();
  EXPECT_EQ(Run(refused).result.outcome, ItemResult::Outcome::kConditionFailed);
  ASSERT_EQ(Records().size(), 1U);
  EXPECT_EQ(Records()[0].new_image, Encoded("{id:1,n:1}"));
  EXPECT_EQ(Records()[0].at, now_);
}

TEST_F(ItemStreamTest, ADeletedItemIsNoGarbageUntilItsEventsAreTrimmed) {
  Run(Streamed(Put("{id:1}")));
  ItemCommand expiry = Streamed(Delete());
  expiry.is_expiry = true;
  Run(expiry);
  Fence({{kIndex, "stale", {now_, 1}}});
  const std::vector<StreamRecord> records = Records();
  ASSERT_EQ(records.size(), 2U);
  EXPECT_TRUE(records[1].is_expiry && records[1].kind == StreamRecord::Kind::kRemove);
  Trim(records[0].id);
  Trim(records[0].id);
  EXPECT_EQ(Records(), std::vector{records[1]});
  EXPECT_TRUE(IsMarked());
  EXPECT_EQ(storage::LifetimeOf(row_, false).garbage_at, storage::Lifetime::kNever);
  Trim(records[1].id);
  EXPECT_FALSE(IsMarked());
  EXPECT_EQ(storage::LifetimeOf(row_, false).garbage_at, storage::Lifetime::kEnded);
}

TEST_F(ItemStreamTest, ATrimKeepsTheEpochAndDerivedStamps) {
  ItemCommand before_index = Streamed(Put("{id:1,city:'Oslo'}"));
  before_index.indexes.clear();
  Run(before_index);
  const std::vector<Entry> named = Run(Command(ItemCommand::Kind::kVote)).named;
  const ItemCommand moved = Prepared(Put("{id:1,city:'Rome'}"));
  Trim(Records().at(0).id);
  EXPECT_TRUE(Records().empty());
  EXPECT_EQ(Run(moved).obsolete, named);
}

TEST_F(ItemStreamTest, WritesAfterDisablingLeaveTheImagesOfWaitingEvents) {
  Run(Streamed(Put("{id:1,n:1}")));
  const std::vector<StreamRecord> records = Records();
  Run(Put("{id:1,n:2}"));
  Run(Delete());
  EXPECT_EQ(Records(), records);
}

TEST_F(ItemStreamTest, AWriteThatIsRefusedForTooManyEventsRunsWhenItIsRetried) {
  for (const char letter : {'a', 'b', 'c', 'd'}) {
    Run(Streamed(Put("{id:1,text:'" + std::string(390'000, letter) + "'}")));
  }
  for (const int attempt : {1, 2}) {
    EXPECT_EQ(Run(Streamed(Increment(1, static_cast<uint8_t>(attempt)))).result.outcome,
              ItemResult::Outcome::kBacklogged);
  }
  Trim(Records().back().id);
  EXPECT_EQ(Run(Streamed(Increment(1, 3))).result.outcome, ItemResult::Outcome::kDone);
  EXPECT_EQ(Records().size(), 1U);
}

}  // namespace
}  // namespace eddy::tables

// Many writes of one item: transactions that share a commit, and retries that come late.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "model/tables/value.h"
#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

class TableWriterTest : public testing::Test {
 protected:
  using Ending = server::TransactionResult::Outcome;
  static constexpr NodeIndex kReceiver{0};

  // Each gives the item another index key than the one before it.
  static ItemOperation Move(uint64_t number) {
    ItemOperation operation{.kind = ItemOperation::Kind::kUpdate, .number = number};
    operation.index_keys[0] = static_cast<uint8_t>(1 + number % 2);
    return operation;
  }

  // Begins one transaction for each, at the same moment. An operation's number is its token.
  std::vector<Ending> TransactAll(const std::vector<ItemOperation>& operations) {
    std::vector<std::shared_ptr<std::optional<Result<server::TransactionResult>>>> results;
    for (const ItemOperation& operation : operations) {
      const auto request = [operation](server::TableService* service) {
        const server::TableWrite write{service->catalogue().Find(kScratchTable),
                                       WriteOf(0, operation, 1)};
        const server::IdempotencyToken token{std::to_string(operation.number), {1, 0}};
        return service->writer().Transact({write}, token, {});
      };
      results.push_back(table_.Begin<server::TransactionResult>(kReceiver, request));
    }
    std::vector<Ending> endings;
    for (const auto& result : results) {
      EXPECT_TRUE(table_.RunUntil([&] { return result->has_value(); }));
      endings.push_back(result->value().value().outcome);
    }
    return endings;
  }

  // Reads the item through its index, and updates `counters_`.
  int64_t IndexedBalance() {
    const auto page =
        table_.Call<server::ItemPage>(kReceiver, [this](server::TableService* service) {
          counters_ = service->context().counters();
          const server::TableRef table = service->catalogue().Find(kScratchTable);
          return service->reader().Scan({.table = table, .index = &table->indexes.front()}, {});
        });
    EXPECT_EQ(page.value().items.size(), 1U);
    return BalanceOf(tables::Value(page.value().items.at(0)));
  }

  DirectedTable table_{PlantedBug::kNone, Duration()};
  server::TableContext::Counters counters_;
};

TEST_F(TableWriterTest, WaitingTransactionsShareOneCommitAndWriteOneEntryEach) {
  EXPECT_EQ(TransactAll({Move(1), Move(2), Move(3), Move(4), Move(5), Move(6), Move(7)}),
            std::vector<Ending>(7, Ending::kCommitted));
  EXPECT_EQ(IndexedBalance(), 7);
  EXPECT_EQ(counters_.grouped_transactions, 6U);
  EXPECT_EQ(counters_.entries_written, 7U);
  EXPECT_EQ(counters_.entries_removed, 6U);
}

TEST_F(TableWriterTest, AFailedConditionOrARepeatedTokenAffectsOnlyItsOwnTransaction) {
  ItemOperation refused = Move(9);
  refused.only_after = 99;
  const std::vector<Ending> expected = {Ending::kCommitted, Ending::kCanceled, Ending::kCommitted,
                                        Ending::kCommitted, Ending::kCommittedBefore};
  EXPECT_EQ(TransactAll({Move(1), refused, Move(2), Move(3), Move(2)}), expected);
  EXPECT_EQ(IndexedBalance(), 3);
  EXPECT_EQ(counters_.grouped_transactions, 2U);
}

TEST_F(TableWriterTest, AnItemThatAGroupDeletesIsWrittenAgainByTheNextGroup) {
  const ItemOperation removal{.kind = ItemOperation::Kind::kDelete, .number = 3};
  EXPECT_EQ(TransactAll({Move(1), Move(2), removal, Move(4), Move(5)}),
            std::vector<Ending>(5, Ending::kCommitted));
  EXPECT_EQ(IndexedBalance(), 2);
  EXPECT_EQ(counters_.grouped_transactions, 4U);
}

// Replaces a large item five times, and repeats the second write after its node has died.
bool LateRetryGetsItsOldItem(PlantedBug bug) {
  DirectedTable table(bug, /*reap_after=*/{});
  const auto version = [](uint64_t number) {
    const std::string key = KeyAttributesOf(0);
    const std::string text = tables::MakeValue(
        tables::Type::kString, std::string(20'000, static_cast<char>('a' + number)));
    std::vector<std::pair<std::string_view, tables::Value>> attributes;
    for (const auto& [name, value] : tables::Value(key).attributes())
      attributes.emplace_back(name, value);
    attributes.emplace_back("text", tables::Value(text));
    return tables::MakeMap(std::move(attributes));
  };
  const auto put = [&](NodeIndex at, uint64_t number, uint32_t attempt) {
    const tables::ItemWrite write{.item = version(number),
                                  .returns = tables::ItemWrite::Returns::kAllOld};
    const server::Invocation invocation{.id = {1, number}, .attempt = attempt};
    return table.Call<tables::ItemResult>(at, [&](server::TableService* service) {
      return service->writer().Write({service->catalogue().Find(kScratchTable), write}, invocation);
    });
  };
  for (uint64_t number = 1; number <= 5; ++number) {
    EXPECT_TRUE(put(NodeIndex{0}, number, 1).has_value());
  }
  table.Kill(NodeIndex{0});
  table.RunFor(std::chrono::seconds(5));
  const Result<tables::ItemResult> retried = put(NodeIndex{1}, 2, 2);
  EXPECT_TRUE(put(NodeIndex{1}, 6, 1).value().attributes == version(5)) << "the retry ran again";
  return retried.has_value() && retried->attributes == version(1);
}

TEST(TableWriterArchive, AnswersARetryAfterManyOverwritesAndTheLossOfANode) {
  EXPECT_TRUE(LateRetryGetsItsOldItem(PlantedBug::kNone));
  EXPECT_FALSE(LateRetryGetsItsOldItem(PlantedBug::kArchiveUnwritten));
}

}  // namespace
}  // namespace eddy::sim

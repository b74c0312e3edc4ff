// A replica of a table starts from a snapshot that lacks a write for which it has voted.
#include <chrono>
#include <utility>
#include <variant>

#include <gtest/gtest.h>

#include "tests/simulator/tests/directed_table.h"

namespace eddy::sim {
namespace {

TEST(TableSnapshot, FormsNoMajorityWithALaggingReplicaUntilItHasCaughtUp) {
  constexpr NodeIndex kWitness{0};
  constexpr NodeIndex kRestored{1};
  constexpr NodeIndex kLagging{2};
  DirectedTable table(PlantedBug::kNone, /*reap_after=*/{});
  const auto settle = [&] { table.RunFor(std::chrono::seconds(5)); };
  const auto scan = [&] {
    return table.Call<server::ItemPage>(kLagging, [](server::TableService* service) {
      return service->reader().Scan({.table = service->catalogue().Find(kScratchTable)}, {});
    });
  };

  table.Kill(kLagging);
  table.Kill(kRestored);
  storage::MemoryEngine snapshot = table.At(kRestored).CopyDisk();
  table.Start(kRestored);
  settle();
  table.Write(kWitness, {.kind = ItemOperation::Kind::kPut, .number = 1});
  settle();

  table.Kill(kRestored);
  table.At(kRestored).RestoreDisk(std::move(snapshot));
  // It learns that its disk is outdated, but cannot fetch the write.
  table.Drop([&](NodeIndex from, NodeIndex, const wire::PeerMessage& message) {
    return from == kWitness && !std::holds_alternative<wire::LeaseAnswer>(message);
  });
  table.Start(kRestored);
  settle();
  table.Kill(kWitness);
  table.Drop({});
  table.Start(kLagging);
  settle();
  EXPECT_FALSE(scan().has_value());

  table.Start(kWitness);
  table.RunFor(std::chrono::minutes(1));
  table.Kill(kWitness);
  settle();
  const auto page = scan();
  ASSERT_TRUE(page.has_value()) << page.error().text;
  EXPECT_EQ(page->items.size(), 1U);
}

}  // namespace
}  // namespace eddy::sim

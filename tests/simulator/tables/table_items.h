// The tables of the simulator, and how their items and writes stand for the states and operations
// of tests/simulator/tables/item_history.h. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "model/tables/item_key.h"
#include "model/tables/item_write.h"
#include "server/insight/settings/table_definition.h"
#include "tests/simulator/tables/item_history.h"

namespace eddy::sim {

// Both have the items below and both indexes. The first is linearizable, and has a TTL attribute.
inline constexpr std::string_view kItemsTable = "items";
inline constexpr std::string_view kGlobalTable = "global";
// Its items are appended one after the other.
inline constexpr std::string_view kLogTable = "log";
// It is created and deleted again and again.
inline constexpr std::string_view kScratchTable = "scratch";
// For tests/simulator/availability/probe.h.
inline constexpr std::string_view kProbeTable = "probes";

// Items are numbered in the order of their keys. Those of the last partition key are accounts,
// which only transfers write.
inline constexpr size_t kItemsPerPartitionKey = 5;
inline constexpr size_t kPlainItems = 2 * kItemsPerPartitionKey;
inline constexpr size_t kAccounts = 3;
inline constexpr size_t kTableItems = kPlainItems + kAccounts;
inline constexpr uint8_t kIndexKeys = 2;  // from 1 on
inline constexpr std::string_view kExpiryAttribute = "expires";

// Whether each write gives the item another sort key in the index.
constexpr bool MovesInIndex(size_t item, size_t index) { return index > 0 && item % 3 != 0; }

// With its first index, unless it is the log.
insight::Table DefinitionOfTable(std::string_view name, std::string parent);
insight::TableIndex DefinitionOfIndex(size_t index);

// Payloads.
std::string PartitionKeyOf(size_t partition);
std::string SortKeyOf(size_t position);

// The attributes of an item's key.
std::string KeyAttributesAt(size_t partition, size_t position);
std::string KeyAttributesOf(size_t item);
size_t PositionOf(tables::Value item);
size_t NumberOfItem(tables::Value item);

// `amount`: which an update adds to the item's balance.
tables::ItemWrite WriteOf(size_t item, const ItemOperation& operation, int64_t amount = 0);
ItemState StateOf(tables::Value item);
int64_t BalanceOf(tables::Value item);

}  // namespace eddy::sim

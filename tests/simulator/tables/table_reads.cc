#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "tests/simulator/tables/table_clients.h"

namespace eddy::sim {

namespace {

server::ItemName NameOfItem(const server::TableRef& table, size_t item) {
  return {table, tables::KeyOf(table->keys, tables::Value(KeyAttributesOf(item))).value()};
}

ItemOperation ReadOfItem(uint64_t number, std::string rule, std::string_view item,
                         std::pair<VirtualTime, VirtualTime> call) {
  return {.number = number,
          .began = call.first,
          .ended = call.second,
          .rule = std::move(rule),
          .found = StateOf(tables::Value(item))};
}

}  // namespace

server::Task<bool> TableClients::GetItem() {
  const size_t item = DrawItem();
  const VirtualTime began = now();
  const auto sent = calls_.Call<std::string>(
      kItemsTable, [item](server::TableService* service, const server::TableRef& table) {
        return service->reader().Get(NameOfItem(table, item));
      });
  const Result<std::string> found = co_await sent;
  if (found) Note(item, ReadOfItem(++numbers_, "fresh", *found, {began, now()}));
  co_return true;
}

server::Task<bool> TableClients::GetAccounts() {
  const VirtualTime began = now();
  const auto sent = calls_.Call<std::vector<std::string>>(
      kItemsTable, [](server::TableService* service, const server::TableRef& table) {
        std::vector<server::ItemName> names;
        for (size_t i = kPlainItems; i < kTableItems; ++i) names.push_back(NameOfItem(table, i));
        return service->reader().GetAtomically(std::move(names));
      });
  const Result<std::vector<std::string>> accounts = co_await sent;
  if (!accounts) co_return false;
  const uint64_t number = ++numbers_;
  int64_t sum = 0;
  for (size_t i = 0; i < kAccounts; ++i) {
    sum += BalanceOf(tables::Value((*accounts)[i]));
    Note(kPlainItems + i, ReadOfItem(number, "fresh", (*accounts)[i], {began, now()}));
  }
  if (sum != 0) Fail(fmt::format("atomic: #{} finds that the accounts add up to {}", number, sum));
  co_return true;
}

server::Future<Result<server::ItemPage>> TableClients::PageOf(const Listing& listing,
                                                              std::string start) {
  return calls_.Call<server::ItemPage>(
      listing.table, [listing, start = std::move(start)](server::TableService* service,
                                                         const server::TableRef& table) {
        server::PageRequest request{.table = table, .start = start, .limit = listing.limit};
        tables::SortCondition positions;
        if (listing.index) {
          request.index = table->FindIndex(DefinitionOfIndex(*listing.index).name);
          if (request.index == nullptr || request.index->id == 0) {
            return TableCalls::NotFound<server::ItemPage>();
          }
        } else {
          positions = {tables::SortCondition::Kind::kBetween, SortKeyOf(listing.first),
                       SortKeyOf(listing.last)};
        }
        if (!listing.partition) return service->reader().Scan(std::move(request), listing.segment);
        return service->reader().Query(
            std::move(request), tables::RangeOf(PartitionKeyOf(*listing.partition), positions),
            listing.reverse);
      });
}

server::Task<Result<std::vector<TableClients::ShownItem>>> TableClients::ListAll(Listing listing) {
  constexpr int kFailuresMax = 3;
  const VirtualTime began = now();
  std::vector<ShownItem> shown;
  std::string start;
  bool is_paged = false;
  for (int failures = 0; listing.segment.segment < listing.segment.total;) {
    const VirtualTime asked_at = now();
    const auto sent = PageOf(listing, start);
    Result<server::ItemPage> page = co_await sent;
    if (!page && ++failures == kFailuresMax) co_return std::unexpected(page.error());
    if (!page) continue;
    if (page->items.size() > listing.limit) Fail("a page has more items than its limit");
    for (std::string& item : page->items) shown.push_back({std::move(item), asked_at, now()});
    start = std::move(page->last_key);
    is_paged = is_paged || !start.empty();
    if (start.empty()) ++listing.segment.segment;
  }
  CheckOrder(listing, shown);
  if (listing.table == kItemsTable) NoteListing(listing, shown, began, is_paged);
  ++counters_[listing.index ? "table_index_reads" : "table_reads"];
  co_return shown;
}

// Within a partition key, and so that no item shows twice under one.
void TableClients::CheckOrder(const Listing& listing, const std::vector<ShownItem>& shown) const {
  std::map<size_t, std::string> last_keys;
  const tables::KeySchema keys = DefinitionOfTable(listing.table, {}).keys;
  for (const ShownItem& each : shown) {
    const tables::Value item(each.item);
    size_t partition = NumberOfItem(item) / kItemsPerPartitionKey;
    std::string key = tables::KeyOf(keys, item).value();
    if (listing.index) {
      partition = StateOf(item).index_keys[*listing.index];
      key.insert(0, tables::KeyOf(DefinitionOfIndex(*listing.index).keys, item).value_or(""));
    }
    if (partition != listing.partition.value_or(partition) || (listing.index && partition == 0) ||
        PositionOf(item) < listing.first || PositionOf(item) > listing.last) {
      return Fail(fmt::format("no-ghost: {} shows outside its key", Describe(StateOf(item))));
    }
    const auto [last, is_first] = last_keys.try_emplace(partition, key);
    if (!is_first && (listing.reverse ? key >= last->second : key <= last->second)) {
      return Fail(fmt::format("{} shows twice, or out of order", Describe(StateOf(item))));
    }
    last->second = key;
  }
}

void TableClients::NoteListing(const Listing& listing, const std::vector<ShownItem>& shown,
                               VirtualTime began, bool is_paged) {
  // A page follows a moving item by its tombstones, so it must not outlast them.
  Duration tombstone_age = std::chrono::seconds(10);
  if (const Duration after = setting_.plan->node.reap_after; after != Duration{}) {
    tombstone_age = std::min(tombstone_age, after);
  }
  const bool follows_moves = !is_paged && now() - began < tombstone_age;
  const uint64_t number = ++numbers_;
  std::set<std::pair<size_t, uint8_t>> seen;  // items, with their index keys
  for (const ShownItem& each : shown) {
    const size_t item = NumberOfItem(tables::Value(each.item));
    ItemOperation read = ReadOfItem(number, listing.index ? "no-ghost" : "fresh", each.item,
                                    {each.began, each.ended});
    seen.emplace(item, listing.index ? read.found->index_keys[*listing.index] : 0);
    Note(item, std::move(read));
  }
  for (size_t item = 0; item < kTableItems; ++item) {
    const size_t position = item % kItemsPerPartitionKey;
    const size_t partition = item / kItemsPerPartitionKey;
    if (!listing.index && !seen.contains({item, 0}) && position >= listing.first &&
        position <= listing.last && partition == listing.partition.value_or(partition)) {
      Note(item, ReadOfItem(number, "fresh", {}, {began, now()}));
    }
    if (listing.index && MovesInIndex(item, *listing.index) && !follows_moves) continue;
    for (uint8_t key = 1; listing.index && key <= kIndexKeys; ++key) {
      if (seen.contains({item, key}) || key != listing.partition.value_or(key)) continue;
      ItemOperation absence{.kind = ItemOperation::Kind::kNotInIndex,
                            .number = number,
                            .began = began,
                            .ended = now(),
                            .rule = "complete"};
      absence.index_keys[*listing.index] = key;
      Note(item, std::move(absence));
    }
  }
}

server::Task<bool> TableClients::List() {
  Listing listing;
  if (plan_.global_parent && random_.Chance(1, 8)) listing.table = kGlobalTable;
  if (random_.Chance(1, 2)) listing.index = plan_.definitions_change ? random_.Below(2) : 0;
  if (random_.Chance(1, 3)) listing.limit = static_cast<uint32_t>(random_.Between(1, 4));
  if (random_.Chance(1, 6)) {
    listing.segment.total = static_cast<uint32_t>(random_.Between(1, 3));
  } else {
    listing.partition = listing.index ? random_.Between(1, kIndexKeys) : random_.Below(3);
    listing.reverse = random_.Chance(1, 3);
    if (!listing.index && random_.Chance(1, 3)) {
      listing.first = random_.Below(kItemsPerPartitionKey);
      listing.last = random_.Between(listing.first, kItemsPerPartitionKey - 1);
    }
  }
  const auto listed = ListAll(listing);
  const Result<std::vector<ShownItem>> shown = co_await listed;
  co_return shown.has_value();
}

server::Task<bool> TableClients::QueryItem(size_t item) {
  const size_t position = item % kItemsPerPartitionKey;
  const auto listed =
      ListAll({.partition = item / kItemsPerPartitionKey, .first = position, .last = position});
  const Result<std::vector<ShownItem>> shown = co_await listed;
  co_return shown.has_value();
}

server::Task<bool> TableClients::Watch(size_t item, Task<bool> write) {
  if (random_.Chance(2, 3)) co_return co_await write;
  std::vector<Task<bool>> queries;
  // A write takes about as long as a message and a sync, a few times over.
  const Plan& plan = *setting_.plan;
  const auto step = static_cast<uint64_t>((plan.network.delay.most + plan.disk.sync.most).count());
  for (int left = 3; left > 0 && !write.done(); --left) {
    const auto pause = calls_.Sleep(Duration(random_.Below(step)));
    co_await pause;
    if (!write.done()) queries.push_back(QueryItem(item));
  }
  const bool is_answered = co_await write;
  queries.push_back(QueryItem(item));
  for (const Task<bool>& query : queries) co_await query;
  co_return is_answered;
}

server::Task<bool> TableClients::FollowLog() {
  while (is_appending_) {
    const size_t acknowledged = appended_;
    const Listing listing{.table = kLogTable,
                          .partition = 0,
                          .first = acknowledged - std::min<size_t>(acknowledged, random_.Below(3)),
                          .last = 1'000'000,
                          .reverse = random_.Chance(1, 4)};
    const auto sent = PageOf(listing, {});
    Result<server::ItemPage> page = co_await sent;
    if (!page) continue;
    ++counters_["table_log_pages"];
    std::vector<std::string>& items = page->items;
    if (listing.reverse) std::ranges::reverse(items);
    const bool is_whole = page->last_key.empty();
    size_t next = listing.reverse && !is_whole && !items.empty()
                      ? PositionOf(tables::Value(items.front()))
                      : listing.first;
    for (const std::string& item : items) {
      if (PositionOf(tables::Value(item)) != next)
        Fail(fmt::format("no-gap: a page of the log skips item {}", next));
      ++next;
    }
    if (is_whole && next < acknowledged) {
      Fail(fmt::format("fresh: a page of the log ends before item {}", next));
    }
  }
  co_return true;
}

}  // namespace eddy::sim

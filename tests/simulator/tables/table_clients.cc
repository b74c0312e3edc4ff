#include "tests/simulator/tables/table_clients.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

constexpr Duration kTableRetryPause = std::chrono::milliseconds(200);
constexpr Duration kConclusionMax = std::chrono::seconds(100);

server::Catalogue::Edit CreationOf(const insight::Table& definition) {
  return [definition](std::optional<insight::Table>* table) {
    if (!*table) *table = definition;
    return Status();
  };
}

// Adds the index if it is missing. Otherwise drops or rebuilds it.
server::Catalogue::Edit ChangeOfIndex(size_t number, bool drops) {
  return [=](std::optional<insight::Table>* table) -> Status {
    if (!*table) return Fail(Code::kConflict, "the node does not know the table yet");
    std::vector<insight::TableIndex>& indexes = (*table)->indexes;
    if (indexes.size() <= number) {
      indexes.push_back(DefinitionOfIndex(number));
    } else if (drops) {
      indexes.pop_back();
    } else if (indexes[number].building_id == 0 && indexes[number].retired_id == 0) {
      indexes[number].building_id = server::Catalogue::kNewId;
    }
    return {};
  };
}

server::Task<Result<server::TableRef>> TableAsKnown(server::TableRef table) { co_return table; }

// Writes an item that names its table, and finds an item that names another one.
server::Task<Result<std::string>> ForeignItemIn(server::TableService* service,
                                                server::TableRef table, size_t item) {
  const auto made = static_cast<uint64_t>(table->created_at.time_since_epoch().count());
  ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = made};
  put.index_keys[0] = 1;
  const auto written = service->writer().Write({table, WriteOf(item, put)}, {});
  co_await written;
  const auto scanned = service->reader().Scan({.table = table}, {});
  const Result<server::ItemPage> page = co_await scanned;
  if (!page) co_return std::unexpected(page.error());
  for (const std::string& each : page->items) {
    if (StateOf(tables::Value(each)).writer != made) co_return each;
  }
  co_return std::string();
}

server::Task<bool> WriteProbe(server::TableService* service, Probe probe) {
  const server::TableRef table = service->catalogue().Find(kProbeTable);
  if (table == nullptr) {
    probe.done("that it does not know the table");
    co_return false;
  }
  const ItemOperation put{.kind = ItemOperation::Kind::kPut, .number = 1};
  const auto sent =
      service->writer().Write({table, WriteOf(probe.key * kItemsPerPartitionKey, put)}, {});
  const Result<tables::ItemResult> written = co_await sent;
  probe.done(written ? std::string() : written.error().text);
  co_return true;
}

}  // namespace

TableClients::TableClients(Setting setting, Random random)
    : setting_(std::move(setting)),
      plan_(*setting_.plan->tables),
      random_(random),
      calls_(setting_.world, setting_.nodes, random_.Fork()) {
  for (const auto& node : *setting_.nodes) node->FailTableRequests(plan_.requests_fail);
  if (plan_.streams) {
    const auto history_of = [this](size_t item) -> const std::vector<ItemOperation>& {
      return items_[item].history;
    };
    streams_.emplace(StreamClients::Setting{setting_.world, &*plan_.streams, setting_.nodes,
                                            &calls_, &counters_, history_of, setting_.fail},
                     random_.Fork());
  }
  if (plan_.has_rows) {
    rows_.emplace(
        RowClients::Setting{setting_.world, setting_.plan, &calls_, &counters_, setting_.fail},
        random_.Fork());
  }
  run_.emplace(rows_ ? RunRows() : Run());
}

void TableClients::Quiesce() {
  is_quiet_ = true;
  calls_.BePatient();
  for (const auto& node : *setting_.nodes) node->FailTableRequests(false);
}

bool TableClients::idle() const { return run_->done(); }

bool TableClients::Finish() {
  if (!conclusion_) conclusion_.emplace(Conclude());
  return conclusion_->done();
}

void TableClients::Send(const Probe& probe) {
  const auto run = [probe](SimTables* process) { return WriteProbe(&process->service(), probe); };
  (*setting_.nodes)[probe.node.value]->CallTables(
      [&](SimTables* tables) { tables->Begin({run, [] {}}); });
}

void TableClients::Note(size_t item, ItemOperation operation) {
  World& world = *setting_.world;
  world.trace.Mix(operation.found.value_or(ItemState()).writer);
  if (world.trace.told()) {
    world.trace.Tell(world.now, "item {}, since {:.6f}: {}", item,
                     std::chrono::duration<double>(operation.began.time_since_epoch()).count(),
                     Describe(operation));
  }
  const bool shows_open_write =
      operation.kind == ItemOperation::Kind::kRead && running_.contains(operation.found->writer);
  if (shows_open_write && plan_.blackouts && !is_quiet_ && now() >= next_blackout_at_) {
    next_blackout_at_ = now() + std::chrono::seconds(3);
    ++counters_["table_blackouts"];
    setting_.black_out();
  }
  if (operation.found) items_[item].last_seen = operation.found->writer;
  if (operation.Changes()) items_[item].last_seen = operation.AppliedTo({}).writer;
  items_[item].history.push_back(std::move(operation));
}

server::Task<bool> TableClients::Run() {
  const Task<bool> created = CreateTables();
  co_await created;
  const Duration pause = plan_.pause_max;
  std::vector<Task<bool>> clients;
  for (int i = 0; i < 3; ++i) clients.push_back(Repeat(&TableClients::WriteItem, pause));
  for (int i = 0; i < 2; ++i) {
    if (!streams_ || i == 0)
      clients.push_back(Repeat(&TableClients::List, streams_ ? 4 * pause : pause));
    if (plan_.transactions) clients.push_back(Repeat(&TableClients::Transact, 2 * pause));
    if (plan_.global_parent) clients.push_back(Repeat(&TableClients::WriteGlobalItem, pause));
  }
  clients.push_back(Repeat(&TableClients::GetItem, pause));
  if (plan_.transactions) clients.push_back(Repeat(&TableClients::GetAccounts, 4 * pause));
  if (plan_.log) clients.push_back(Repeat(&TableClients::Append, 8 * pause));
  if (streams_) clients.push_back(Repeat(&TableClients::ConsumeStreams, std::chrono::seconds(1)));
  if (streams_ && plan_.streams->switches) {
    clients.push_back(Repeat(&TableClients::SwitchStream, std::chrono::seconds(4)));
  }
  if (plan_.definitions_change) {
    clients.push_back(Repeat(&TableClients::ChangeIndex, std::chrono::seconds(3)));
    clients.push_back(Repeat(&TableClients::UseScratchTable, std::chrono::seconds(4)));
  }
  for (const Task<bool>& client : clients) co_await client;
  co_return true;
}

server::Task<bool> TableClients::RunRows() {
  std::vector<Task<bool>> clients;
  for (int i = 0; i < 3; ++i) {
    clients.push_back(Repeat(&TableClients::WriteRow, plan_.pause_max));
    clients.push_back(Repeat(&TableClients::ReadRows, plan_.pause_max));
  }
  clients.push_back(Repeat(&TableClients::RepairEntries, 4 * plan_.pause_max));
  for (const Task<bool>& client : clients) co_await client;
  co_return true;
}

server::Task<bool> TableClients::Repeat(Task<bool> (TableClients::*step)(), Duration pause_max) {
  while (!is_quiet_) {
    const Task<bool> task = (this->*step)();
    co_await task;
    const uint64_t most = random_.Chance(1, 4) ? 1'000 : static_cast<uint64_t>(pause_max.count());
    const auto pause = calls_.Sleep(Duration(random_.Between(1, most)));
    co_await pause;
  }
  co_return true;
}

// --- Definitions

server::Future<Status> TableClients::Change(std::string_view table, server::Catalogue::Edit edit) {
  return calls_.Call<void>([table, edit = std::move(edit)](server::TableService* service) {
    return service->catalogue().Change(std::string(table), edit, "a client");
  });
}

server::Task<bool> TableClients::CreateTables() {
  std::vector<std::pair<std::string_view, std::string>> wanted;
  wanted.emplace_back(kItemsTable, plan_.parent);
  if (setting_.plan->lasting) wanted.emplace_back(kProbeTable, plan_.parent);
  if (plan_.log) wanted.emplace_back(kLogTable, plan_.parent);
  if (plan_.global_parent) wanted.emplace_back(kGlobalTable, *plan_.global_parent);
  for (size_t made = 0; made < wanted.size();) {
    const auto pause = calls_.Sleep(kTableRetryPause);
    co_await pause;
    const std::string_view name = wanted[made].first;
    insight::Table definition = DefinitionOfTable(name, wanted[made].second);
    if (streams_ && plan_.streams->begins_enabled) definition.stream = streams_->DrawStream();
    const auto sent = Change(name, CreationOf(definition));
    const Status created = co_await sent;
    if (created) ++made;
  }
  co_return true;
}

server::Task<bool> TableClients::ChangeIndex() {
  const std::string_view table =
      plan_.global_parent && random_.Chance(1, 3) ? kGlobalTable : kItemsTable;
  const size_t index = random_.Chance(1, 4) ? 0 : 1;
  const auto sent = Change(table, ChangeOfIndex(index, index > 0 && random_.Chance(1, 2)));
  const Status changed = co_await sent;
  if (changed) ++counters_["table_index_changes"];
  co_return true;
}

server::Task<bool> TableClients::UseScratchTable() {
  insight::Table definition = DefinitionOfTable(kScratchTable, plan_.parent);
  definition.created_at = WallTime(std::chrono::milliseconds(++numbers_));
  if (streams_) definition.stream = streams_->DrawStream();
  const auto created = Change(kScratchTable, CreationOf(definition));
  co_await created;
  // The second write may race with the deletion.
  std::vector<server::Future<Result<std::string>>> uses;
  for (int i = 0; i < 2; ++i) {
    if (!uses.empty()) {
      const auto pause = calls_.Sleep(kTableRetryPause);
      co_await pause;
    }
    uses.push_back(calls_.Call<std::string>(
        kScratchTable, [item = DrawItem()](server::TableService* service, const auto& table) {
          return ForeignItemIn(service, table, item);
        }));
  }
  const auto deleted = Change(kScratchTable, [](std::optional<insight::Table>* table) {
    table->reset();
    return Status();
  });
  for (const auto& use : uses) {
    const Result<std::string> foreign = co_await use;
    if (foreign && !foreign->empty()) Fail("dropped: a new table has an item of a deleted one");
  }
  const Status gone = co_await deleted;
  if (gone) ++counters_["tables_deleted"];
  co_return true;
}

// --- The end

std::string TableClients::DroppedRow(bool only_emptied) const {
  for (const auto& node : *setting_.nodes) {
    if (!node->ready()) continue;
    const auto emptied = only_emptied ? emptied_.find(node->name()) : emptied_.end();
    const DroppedTables& dropped =
        emptied != emptied_.end() ? emptied->second : node->buckets().dropped_tables();
    for (const auto& [key, record] : node->RowsOfTables()) {
      const uint64_t id = OrderedBucket::Parse(storage::BucketIn(key))->id;
      if (!dropped.Contains(id)) continue;
      return fmt::format("dropped: {} has a row of the deleted table or index {}", node->name(),
                         id);
    }
  }
  return {};
}

bool TableClients::CheckDroppedRows() const {
  if (const std::string row = DroppedRow(/*only_emptied=*/true); !row.empty()) Fail(row + " again");
  return DroppedRow().empty();
}

size_t TableClients::LiveEntries(std::string_view bucket) const {
  std::set<std::string> written;
  std::set<std::string> removed;
  for (const auto& node : *setting_.nodes) {
    if (!node->ready()) continue;
    for (const auto& [key, record] : node->RowsOfTables()) {
      if (storage::BucketIn(key) != bucket) continue;
      (storage::SiblingsIn(record) > 0 ? written : removed).insert(key);
    }
  }
  std::erase_if(written, [&](const std::string& key) { return removed.contains(key); });
  return written.size();
}

server::Task<std::string> TableClients::Unfinished(std::string_view table) {
  const auto asked = calls_.Call<server::TableRef>(
      table, [](server::TableService*, const auto& known) { return TableAsKnown(known); });
  const Result<server::TableRef> definition = co_await asked;
  const auto scanned = ListAll({.table = table});
  const Result<std::vector<ShownItem>> items = co_await scanned;
  if (!definition || !items) co_return fmt::format("table {} cannot be read", table);
  for (const ShownItem& each : *items) {
    const ItemState state = StateOf(tables::Value(each.item));
    if (table == kGlobalTable || state.life != ItemState::Life::kExpired) continue;
    co_return fmt::format("expires: {} stays", Describe(state));
  }
  for (size_t number = 0; number < (*definition)->indexes.size(); ++number) {
    const insight::TableIndex& index = (*definition)->indexes[number];
    const std::string name = fmt::format("index {} of table {}", number, table);
    if (index.building_id != 0 || index.retired_id != 0) co_return "no backfill ends for " + name;
    const auto listed = ListAll({.table = table, .index = number});
    const Result<std::vector<ShownItem>> shown = co_await listed;
    if (!shown) co_return fmt::format("{} cannot be read: {}", name, shown.error().text);
    std::multiset<std::string> expected;
    for (const ShownItem& each : *items) {
      if (StateOf(tables::Value(each.item)).index_keys[number] != 0) expected.insert(each.item);
    }
    std::multiset<std::string> found;
    for (const ShownItem& each : *shown) found.insert(each.item);
    if (found != expected) {
      co_return fmt::format("complete: {} shows {} items, which are not the {} that have its key",
                            name, found.size(), expected.size());
    }
    const size_t entries = LiveEntries((*definition)->BucketOfIndex(index.id));
    if (table == kGlobalTable || entries == expected.size()) continue;
    co_return fmt::format("tidy: {} has {} entries for {} items", name, entries, expected.size());
  }
  if (std::string row = DroppedRow(); !row.empty()) co_return row;
  for (const auto& node : *setting_.nodes) {
    if (node->ready()) emptied_[node->name()] = node->buckets().dropped_tables();
  }
  co_return std::string();
}

server::Task<bool> TableClients::Conclude() {
  const auto check_histories = [this] {
    for (size_t item = 0; item < kTableItems; ++item) {
      const std::string wrong = CheckItemHistory(items_[item].history);
      if (!wrong.empty()) return Fail(fmt::format("{} (item {})", wrong, item));
    }
  };
  const VirtualTime until = now() + kConclusionMax;
  std::vector<std::string_view> unfinished(1, kItemsTable);
  // Each time through other nodes, which may be in other regions.
  if (plan_.global_parent) unfinished.insert(unfinished.begin(), 3, kGlobalTable);
  std::string why;
  for (Duration wait = kTableRetryPause; !unfinished.empty() && now() < until;) {
    const Task<std::string> checked = rows_ ? rows_->Unfinished() : Unfinished(unfinished.back());
    why = co_await checked;
    if (why.empty() && streams_) {
      const Task<std::string> replayed = streams_->Unfinished();
      why = co_await replayed;
    }
    if (why.empty()) {
      unfinished.pop_back();
      continue;
    }
    setting_.world->trace.Tell(now(), "tables are not at rest: {}", why);
    const auto pause = calls_.Sleep(wait = std::min(2 * wait, kConclusionMax / 20));
    co_await pause;
  }
  if (!rows_) {
    const Task<bool> sum = GetAccounts();
    co_await sum;
    check_histories();
  }
  if (!why.empty()) Fail(why + ", although faults have stopped");
  co_return true;
}

}  // namespace eddy::sim

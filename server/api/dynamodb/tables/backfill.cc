#include "server/api/dynamodb/tables/backfill.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/tables/item_requests.h"
#include "storage/records/key.h"

namespace eddy::server {

namespace {

constexpr std::chrono::milliseconds kBackfillPoll{100};
constexpr uint32_t kBackfillRowsMax = 128;  // of a page

std::string ProgressKeyOf(uint64_t id) { return SystemKeyOf("backfill/" + std::to_string(id)); }

// It expires, because its index may be deleted before it is built.
wire::ClientRequest ProgressRequest(const insight::Table& table, uint64_t id, std::string_view from,
                                    uint64_t items) {
  constexpr std::chrono::seconds kKeptFor = std::chrono::days(7);
  std::string value;
  AppendVarint(&value, items);
  value += from;
  return EditRequest(table.SystemBucket(), ProgressKeyOf(id),
                     {"SET", value, "EX", std::to_string(kKeptFor.count())});
}

// Edits the index that has this id in that field, if there still is one.
Catalogue::Edit EditOfIndex(uint64_t insight::TableIndex::* field, uint64_t id,
                            void (*change)(insight::TableIndex*)) {
  return [=](std::optional<insight::Table>* table) {
    if (!*table) return Status();
    for (insight::TableIndex& index : (*table)->indexes) {
      if (index.*field == id) change(&index);
    }
    return Status();
  };
}

void ActivateIndex(insight::TableIndex* index) {
  index->retired_id = std::exchange(index->id, std::exchange(index->building_id, 0));
}

void ForgetRetiredEntries(insight::TableIndex* index) { index->retired_id = 0; }

}  // namespace

void Backfill::Tick() {
  const MonotonicTime now = context_.now().monotonic;
  if (reviewed_version_ == catalogue_.version() && now < review_at_) return;
  reviewed_version_ = catalogue_.version();
  review_at_ = now + std::chrono::seconds(1);
  std::map<uint64_t, Task<Status>> before = std::exchange(running_, {});
  const uint32_t partitions = context_.host().front().layout().partition_count();
  const auto run = [&](const TableRef& table, uint64_t id, auto task) {
    if (id == 0 || !context_.host().Tends(table->Bucket(), {uint32_t(id % partitions)})) return;
    // One that has failed begins again, from its saved position.
    auto known = before.extract(id);
    if (known && !known.mapped().done()) {
      running_.insert(std::move(known));
    } else {
      running_.emplace(id, (this->*task)(table, id));
    }
  };
  for (const auto& [name, table] : catalogue_.tables()) {
    for (const insight::TableIndex& index : table->indexes) {
      run(table, index.building_id, &Backfill::Build);
      run(table, index.retired_id, &Backfill::Retire);
    }
    const StreamRef stream = table->stream ? catalogue_.FindStream(table->stream->id) : nullptr;
    if (stream != nullptr && !stream->is_complete) run(table, stream->id, &Backfill::Build);
  }
}

Task<bool> Backfill::AwaitMembers(TableRef table) {
  const uint64_t version = catalogue_.VersionOf(table->name);
  while (!context_.host().MembersWithoutSettings(version).empty()) {
    const Future<bool> pause = context_.Pause(kBackfillPoll);
    co_await pause;
  }
  co_return true;
}

// A global table has no votes. So the writes that did not know the index have to end, and arrive.
Task<bool> Backfill::AwaitOtherRegions() {
  const MonotonicTime ended_at = context_.now().monotonic + 2 * context_.deadline();
  while (context_.now().monotonic <= ended_at ||
         !context_.host().HasWritesOfOtherRegions(context_.now().monotonic - ended_at)) {
    const Future<bool> pause = context_.Pause(kBackfillPoll);
    co_await pause;
  }
  co_return true;
}

Task<Result<Backfill::Position>> Backfill::Load(TableRef table, uint64_t id) {
  Position position{.rest = RowRange::OfTokens(table->Bucket(), ring::TokensOf({0}, 0))};
  const auto sent =
      context_.Submit(GetRequest(table->SystemBucket(), ProgressKeyOf(id)), kBackgroundScope);
  const wire::ClientReply reply = co_await sent;
  if (reply.error) co_return std::unexpected(*reply.error);
  if (reply.siblings.empty()) co_return position;
  ByteReader reader(reply.siblings.front().value);
  position.items = reader.Varint();
  if (reader.ok() && reader.rest().size() >= sizeof(uint64_t)) position.rest.from = reader.rest();
  co_return position;
}

Task<Status> Backfill::Build(TableRef table, uint64_t id) {
  const Task<bool> known = AwaitMembers(table);
  co_await known;
  if (!catalogue_.IsLinearizable(*table)) {
    const Task<bool> arrived = AwaitOtherRegions();
    co_await arrived;
  }
  const auto loaded = Load(table, id);
  Result<Position> position = co_await loaded;
  if (!position) co_return std::unexpected(position.error());
  MonotonicTime saved_at = context_.now().monotonic;
  uint32_t rows = kBackfillRowsMax;
  while (!position->rest.empty()) {
    const MonotonicTime begun_at = context_.now().monotonic;
    const TableRef current = catalogue_.Find(table->name);
    if (current == nullptr || current->id != table->id) co_return Status();
    const Task<Status> page = FillPage(current, id, rows, &*position);
    const Status filled = co_await page;
    // The rows of a page run at once, so they alone may be more than the node takes.
    if (!filled && filled.error().code == Code::kBusy && rows > 1) {
      rows /= 2;
      const Future<bool> pause = context_.Pause(kBackfillPoll);
      co_await pause;
      continue;
    }
    rows = std::min(rows + 1, kBackfillRowsMax);
    const MonotonicTime now = context_.now().monotonic;
    if (!filled || now >= saved_at + std::chrono::seconds(1)) {
      saved_at = now;
      const auto saved = context_.Submit(
          ProgressRequest(*table, id, position->rest.from, position->items), kBackgroundScope);
      co_await saved;
    }
    if (!filled) co_return filled;
    const Duration rest = context_.RestAfter(now - begun_at);
    if (rest == Duration::zero()) continue;
    const Future<bool> pause = context_.Pause(rest);
    co_await pause;
  }
  const Task<Status> changed = Complete(*table, id);
  co_return co_await changed;
}

Task<Status> Backfill::Complete(const insight::Table& table, uint64_t id) {
  if (const StreamRef stream = catalogue_.FindStream(id)) {
    insight::Stream complete = *stream;
    complete.is_complete = true;
    return catalogue_.ChangeStream(stream, std::move(complete));
  }
  return catalogue_.Change(
      table.name, EditOfIndex(&insight::TableIndex::building_id, id, ActivateIndex), "a backfill");
}

Task<Status> Backfill::Retire(TableRef table, uint64_t id) {
  const Task<bool> known = AwaitMembers(table);
  co_await known;
  const Task<Status> changed = catalogue_.Change(
      table->name, EditOfIndex(&insight::TableIndex::retired_id, id, ForgetRetiredEntries),
      "a backfill");
  co_return co_await changed;
}

Task<Status> Backfill::FillPage(TableRef table, uint64_t id, uint32_t rows_max,
                                Position* position) {
  RowRange rest = position->rest;
  const RowRange range = rest.TakePartition(context_.host().front().layout().partition_bits());
  wire::ClientRequest request = range.ListRequest(rows_max);
  // A write to a global table that has failed may be on a single replica, and spread later.
  std::get<wire::ListAction>(request.action).asks_everyone = !catalogue_.IsLinearizable(*table);
  const auto sent = context_.Submit(std::move(request), kBackgroundScope);
  const wire::ClientReply reply = co_await sent;
  if (reply.error) co_return std::unexpected(*reply.error);
  const node::ItemList list = node::ItemList::Decode(reply.result);
  std::vector<Task<Result<bool>>> rows;
  rows.reserve(list.rows.size());
  for (const node::ItemList::Row& row : list.rows) {
    rows.push_back(FillRow(table, id, std::string(row.key()), reply.answered));
  }
  for (size_t place = 0; place < rows.size(); ++place) {
    const Task<Result<bool>>& row = rows[place];
    const Result<bool> is_indexed = co_await row;
    if (!is_indexed) co_return std::unexpected(is_indexed.error());
    position->rest.SkipRow(list.rows[place].record_key);
    position->items += *is_indexed ? 1U : 0U;
    context_.counters().items_backfilled += *is_indexed ? 1U : 0U;
  }
  if (list.is_last) position->rest = std::move(rest);
  co_return Status();
}

Task<Result<bool>> Backfill::FillRow(TableRef table, uint64_t id, std::string key,
                                     uint8_t replicas) {
  tables::ItemCommand vote{.kind = tables::ItemCommand::Kind::kVote};
  UseDefinition(*table, catalogue_.IsLinearizable(*table), &vote);
  std::erase_if(vote.indexes, [id](const tables::IndexSchema& index) { return index.id != id; });
  if (vote.indexes.empty() && (!table->stream || table->stream->id != id)) {
    co_return Fail(Code::kConflict, "the index or stream has been deleted");
  }
  wire::ClientRequest request = EditRequest(table->Bucket(), key, WordsOf(vote));
  if (vote.is_global) {
    // A sibling that loses now wins if only the winner is deleted.
    request.action = wire::GetAction{.all_siblings = true};
    request.quorum.r = replicas;
  }
  const auto sent = context_.Submit(std::move(request), kBackgroundScope);
  const wire::ClientReply answer = co_await sent;
  if (answer.error) co_return std::unexpected(*answer.error);
  std::vector<tables::Entry> named;
  for (const wire::ShownSibling& sibling : answer.siblings) {
    const tables::StoredItem stored(sibling.value, sibling.dot);
    if (auto entry = stored.EntryIn(id, vote.indexes.front().keys)) named.push_back(*entry);
  }
  if (!vote.is_global) {
    Result<tables::ItemReply> reply = ItemReplyIn(answer);
    if (!reply) co_return std::unexpected(reply.error());
    named = std::move(reply->named);
  }
  const Task<Status> writing = entries_.Write(table, key, named, kBackgroundScope);
  const Status written = co_await writing;
  if (!written) co_return std::unexpected(written.error());
  co_return !named.empty();
}

Task<BackfillProgress> Backfill::ProgressOf(TableRef table, uint64_t building_id) {
  BackfillProgress progress;
  const auto loaded = Load(table, building_id);
  const Result<Position> position = co_await loaded;
  if (position) {
    progress.percent = uint32_t((storage::TokenOfKey(position->rest.from) >> 32) * 100 >> 32);
    progress.items = position->items;
  }
  const uint64_t version = catalogue_.VersionOf(table->name);
  for (TableHost::Member& member : context_.host().MembersWithoutSettings(version)) {
    progress.waits_for.push_back(std::move(member.name));
  }
  co_return progress;
}

}  // namespace eddy::server

#include "server/api/dynamodb/tables/item_reader.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "server/api/dynamodb/tables/item_requests.h"

namespace eddy::server {

namespace {

using RowState = node::ItemList::State;

constexpr uint32_t kListedRowsMax = 1024;
// As it was read, in the page, and as the text of the reply.
constexpr size_t kCopiesOfItem = 3;
// Segments divide the bits of a token that depend on the partition key: the slot, and the lower 32.
constexpr uint64_t kScanPositions = uint64_t{1} << (ring::kSlotBits + 32);

ring::Token TokenAtPosition(std::string_view bucket, uint64_t position) {
  return {position >> 32 << (64 - ring::kSlotBits) | SlotShareOf(bucket).first |
          (position & UINT32_MAX)};
}

ring::TokenRange TokensOfSegment(std::string_view bucket, const ScanSegment& segment) {
  const uint64_t width = kScanPositions / segment.total;
  const uint64_t next = uint64_t{segment.segment} + 1;
  const uint64_t end = next == segment.total ? kScanPositions : next * width;
  return {TokenAtPosition(bucket, segment.segment * width), TokenAtPosition(bucket, end - 1)};
}

std::string BucketOfPage(const PageRequest& request) {
  const insight::Table& table = *request.table;
  return request.index != nullptr ? table.BucketOfIndex(request.index->id) : table.Bucket();
}

// What the rows begin with after which the page starts.
std::string StartKeyOf(const PageRequest& request) {
  const tables::Value start(request.start);
  std::string key = tables::KeyOf(request.table->keys, start).value_or("");
  if (request.index == nullptr) return key;
  return tables::KeyOf(request.index->keys, start).value_or("") + key;
}

// The reverse.
std::string AttributesOfRow(const PageRequest& request, const std::string& key) {
  if (request.index == nullptr) return tables::AttributesOf(request.table->keys, key);
  const std::string stamped = tables::EntryKey{key, "", {}}.Encode();
  const tables::EntryKey entry = tables::EntryKey::Decode(stamped).value_or(tables::EntryKey());
  const std::string of_index = tables::AttributesOf(request.index->keys, entry.index_key);
  const std::string of_item = tables::AttributesOf(request.table->keys, entry.item_key);
  std::vector<std::pair<std::string_view, tables::Value>> attributes;
  for (const std::string* map : {&of_index, &of_item}) {
    for (const auto& [name, value] : tables::Value(*map).attributes()) {
      attributes.emplace_back(name, value);
    }
  }
  return tables::MakeMap(std::move(attributes));
}

std::string_view WithoutStamp(const tables::EntryKey& entry) {
  return {entry.index_key.data(), entry.index_key.size() + entry.item_key.size()};
}

bool IsTableChanged(const Error& error) { return error.reason == Reason::kTableChanged; }

bool IsMaintained(const Catalogue& catalogue, const PageRequest& request) {
  const TableRef table = catalogue.Find(request.table->name);
  return table != nullptr && std::ranges::count(table->Ids(), request.index->id) > 0;
}

Status CheckNotBeingRestored(TableContext* context, const insight::Table& table,
                             const RequestScope& scope) {
  const node::RestoreLocks& locks = context->host().buckets().restore_locks();
  return locks.empty() || scope.restore_run != 0 ? Status() : locks.CheckTable(table.Bucket());
}

bool IsRefusedAsBusy(const wire::ClientReply& reply) {
  return reply.error && reply.error->code == Code::kBusy;
}

// What a page reads ahead can itself take the node's last operations. They end soon, so the read
// that was refused waits for them instead of failing the page.
Task<wire::ClientReply> ReadWhenThereIsRoom(TableContext* context, RequestScope scope,
                                            wire::ClientRequest request) {
  const MonotonicTime until = context->now().monotonic + context->deadline() / 2;
  for (;;) {
    const auto pause = context->Pause(std::chrono::milliseconds(5));
    co_await pause;
    const auto sent = context->Submit(request, scope);
    wire::ClientReply reply = co_await sent;
    if (!IsRefusedAsBusy(reply) || context->now().monotonic >= until) co_return reply;
  }
}

Task<wire::ClientReply> ReadForPage(TableContext* context, RequestScope scope,
                                    wire::ClientRequest request) {
  const auto sent = context->Submit(request, scope);
  wire::ClientReply reply = co_await sent;
  if (!IsRefusedAsBusy(reply)) co_return reply;
  const auto later = ReadWhenThereIsRoom(context, scope, std::move(request));
  co_return co_await later;
}

// The next page skips all entries with the key of this page's last item. Slow pages end at the same
// places again and again, so no query would ever find the stale ones among those.
Task<Status> CleanEntries(ItemReader* reader, PageRequest page, RowRange entries) {
  const PageRequest request{.table = page.table, .index = page.index, .scope = kBackgroundScope};
  while (!entries.empty()) {
    const auto walk = reader->Walk(request, &entries);
    const Result<ItemPage> walked = co_await walk;
    if (!walked) co_return std::unexpected(walked.error());
  }
  co_return Status();
}

}  // namespace

bool ScanSegment::Contains(std::string_view bucket, std::string_view key) const {
  const ring::TokenRange tokens = TokensOfSegment(bucket, *this);
  const ring::Token token = ring::TokenOf(bucket, key);
  return token >= tokens.first && token <= tokens.last;
}

// --- Items by their keys

Task<Result<std::string>> ItemReader::Get(ItemName item, RequestScope scope) {
  if (Status ok = CheckNotBeingRestored(&context_, *item.table, scope); !ok)
    co_return std::unexpected(ok.error());
  const MonotonicTime until = context_.now().monotonic + context_.deadline();
  for (;;) {
    const auto sent = context_.Submit(GetRequest(item.table->Bucket(), item.key), scope);
    const wire::ClientReply reply = co_await sent;
    if (!reply.error) co_return std::string(StoredItemIn(reply).item().encoded());
    const auto refreshed = Refresh(item.table, *reply.error, until);
    const Result<TableRef> table = co_await refreshed;
    if (!table) co_return std::unexpected(table.error());
    item.table = *table;
  }
}

Task<Result<TableRef>> ItemReader::Refresh(TableRef table, Error error, MonotonicTime until) {
  if (!IsTableChanged(error)) co_return std::unexpected(std::move(error));
  if (context_.now().monotonic >= until) co_return Fail(Code::kUnavailable, std::move(error.text));
  const auto refreshed = catalogue_.Refresh(std::move(table));
  co_return co_await refreshed;
}

Task<Result<std::vector<std::string>>> ItemReader::GetAtomically(std::vector<ItemName> items) {
  std::vector<types::KeyStep> steps;
  std::vector<std::string> found;
  for (const ItemName& item : items) {
    const Status ok = catalogue_.CheckTransaction(*items.front().table, *item.table);
    if (!ok) co_return std::unexpected(ok.error());
    steps.push_back({item.table->Bucket(), item.key, std::vector<std::string>(1, "GET")});
  }
  const RequestScope scope{.arrival = context_.now().monotonic};
  const auto admission = context_.AdmitReply();
  const TableContext::Charged charge = co_await admission;
  if (!charge) co_return std::unexpected(charge.error());
  const MonotonicTime until = context_.now().monotonic + context_.deadline();
  while (found.size() < items.size()) {
    const auto sent = context_.Submit(StepsRequest(steps), scope);
    const wire::ClientReply reply = co_await sent;
    if (reply.error) {
      Error error = *reply.error;
      if (error.code == Code::kUnknownOutcome) error.code = Code::kTimeout;  // it only reads
      for (const ItemName& item : items) {
        // Any of the tables may be the one that is gone.
        const TableRef now = catalogue_.Find(item.table->name);
        if (&item != &items.back() && now != nullptr && now->id == item.table->id) continue;
        const auto refreshed = Refresh(item.table, error, until);
        const Result<TableRef> table = co_await refreshed;
        if (!table) co_return std::unexpected(table.error());
      }
      continue;
    }
    (*charge)->GrowTo(kCopiesOfItem * reply.result.size());
    const auto words = UnpackWords(reply.result);
    if (!words || words->size() != items.size() + 1) {
      co_return Fail(Code::kCorruption, "the transaction's reply is malformed");
    }
    for (size_t place = 1; place < words->size(); ++place) {
      const auto value = types::ReplyReader((*words)[place]).Next();
      found.emplace_back(tables::StoredItem(value ? value->text : "").item().encoded());
    }
  }
  co_return found;
}

Task<TableSize> ItemReader::Measure(std::string bucket) {
  wire::ClientRequest request{.bucket = std::move(bucket), .key = "*"};
  request.action = wire::ListAction{.count = true};
  request.is_background = true;  // or a client that polls for a backfill's end would slow it down
  // A description must not wait for a node that is counting its rows after a start.
  const Future<std::optional<wire::ClientReply>> first;
  context_.host().front().Submit(std::move(request), first.Callback());
  context_.After(context_.deadline() / 10, [end = first.Callback()] { end(std::nullopt); });
  const std::optional<wire::ClientReply> reply = co_await first;
  TableSize size;
  types::ReplyReader reader(reply ? std::string_view(reply->result) : "");
  const auto next = [&] {
    return static_cast<uint64_t>(reader.Next().value_or(types::ReplyValue()).number);
  };
  next();
  for (uint64_t partitions = next(); partitions > 0; --partitions) {
    next();
    size.items += next();
    next();
    size.bytes += next();
  }
  co_return size;
}

// --- Pages

uint32_t ItemReader::Filling::RowsWanted() const {
  constexpr size_t kFirstRows = 256;
  const size_t room =
      page.items.empty() || is_full
          ? kFirstRows
          : (ItemPage::kBytesMax - bytes) * page.items.size() / std::max<size_t>(bytes, 1) + 1;
  const size_t wanted = std::min<size_t>(request.limit - page.items.size(), room);
  // Where many rows have had no item, many more will follow.
  return static_cast<uint32_t>(std::min<size_t>(wanted + 4 * skipped, kListedRowsMax));
}

size_t ItemReader::Filling::ReadsWanted() const {
  // Items may have 400 KB each, so few are read until their size is known.
  constexpr size_t kFirstReads = 16;
  constexpr size_t kReadsMax = 256;
  const size_t fitting =
      read_bytes_max == 0 ? kFirstReads : ItemPage::kBytesMax / read_bytes_max + 1;
  return std::min<size_t>({RowsWanted(), fitting, kReadsMax});
}

size_t ItemReader::Filling::PartitionsWanted(size_t listed) const {
  constexpr size_t kPartitionsMax = 32;
  const size_t expected =
      page.items.empty() ? kPartitionsMax : listed * RowsWanted() / page.items.size();
  return std::clamp<size_t>(std::min(expected, 4 * listed), 1, kPartitionsMax);
}

void ItemReader::Filling::Add(std::string_view key, std::string_view item) {
  // An item can have a stale entry and a live one under one index key, so a page may end after a
  // row without an item only when the next key has been seen.
  if (key != open_row) {
    if (!open_row.empty()) last_row.swap(open_row);
    open_row = key;
  }
  if (item.empty() || key == last_row) {
    ++skipped;
    return;
  }
  last_row = key;
  Insert(page.items.size(), std::string(item));
}

void ItemReader::Filling::AddIndexed(std::string_view reached) {
  while (!is_full) {
    std::optional<IndexPage::Placed> next = index_page.Take(reached);
    if (!next) return;
    Place(*std::move(next));
  }
}

void ItemReader::Filling::AddMoved(std::string_view reached) {
  while (std::optional<IndexPage::Placed> next = index_page.Take(reached)) Place(*std::move(next));
  while (page.items.size() > 1) {
    const size_t others = bytes - tables::Value(page.items.back()).StoredBytes();
    if (page.items.size() <= request.limit && others < ItemPage::kBytesMax) break;
    bytes = others;
    page.items.pop_back();
    item_rows.pop_back();
    last_row = item_rows.back();
  }
}

void ItemReader::Filling::Hold(std::string_view item_key, const wire::ClientReply& item) {
  unread.erase(Hash64(item_key));
  const tables::StoredItem stored = StoredItemIn(item);
  std::optional<tables::Entry>& entry = named[std::string(item_key)];
  entry = stored.EntryIn(request.index->id, request.index->keys);
  if (!entry) return;
  index_page.Add(
      entry->index_key + std::string(item_key),
      request.project ? request.project(stored.item()) : std::string(stored.item().encoded()));
}

void ItemReader::Filling::Place(IndexPage::Placed placed) {
  // The next page must begin after this item, even if no row has its key.
  if (last_row.empty() || index_page.Precedes(last_row, placed.key)) last_row = placed.key;
  if (open_row.empty() || index_page.Precedes(open_row, placed.key)) open_row = placed.key;
  item_rows.insert(item_rows.begin() + static_cast<std::ptrdiff_t>(placed.rank),
                   std::move(placed.key));
  Insert(placed.rank, std::move(placed.item));
}

void ItemReader::Filling::NotePassed(RowRange before, const RowRange& rest) {
  const bool continues = !passed.empty() && (rest.descends ? passed.back().from == before.end
                                                           : passed.back().end == before.from);
  if (!continues) passed.push_back(std::move(before));
  if (rest.descends) {
    passed.back().from = rest.end;
  } else {
    passed.back().end = rest.from;
  }
}

void ItemReader::Filling::Insert(size_t rank, std::string item) {
  bytes += tables::Value(item).StoredBytes();
  page.items.insert(page.items.begin() + static_cast<std::ptrdiff_t>(rank), std::move(item));
  is_full = page.items.size() >= request.limit || bytes >= ItemPage::kBytesMax;
  if (charge != nullptr) charge->GrowTo(kCopiesOfItem * bytes + index_page.held_bytes());
}

std::string_view ItemReader::Filling::PlanRead(const node::ItemList::Row& row) {
  if (request.index == nullptr) return row.state == RowState::kUncertain ? row.key() : "";
  const auto entry = tables::EntryKey::Decode(row.key());
  if (!entry || named.contains(entry->item_key)) return {};
  if (row.state == RowState::kDeleted) {
    if (!request.index->keys.sort) return {};
    tombstones.insert(Hash64(row.key()));
    if (!passed.empty()) unread.insert(Hash64(entry->item_key));
    return {};
  }
  named.emplace(entry->item_key, std::nullopt);
  return entry->item_key;
}

ItemPage ItemReader::Filling::Finish() {
  page.last_key = AttributesOfRow(request, last_row);
  return std::move(page);
}

Task<Result<ItemPage>> ItemReader::Query(PageRequest request, tables::KeyRange range,
                                         bool reverse) {
  return Read(std::move(request), [range = std::move(range), reverse](const std::string& bucket) {
    return RowRange::OfKeys(bucket, range, reverse);
  });
}

Task<Result<ItemPage>> ItemReader::Scan(PageRequest request, ScanSegment segment) {
  return Read(std::move(request), [segment](const std::string& bucket) {
    return RowRange::OfTokens(bucket, TokensOfSegment(bucket, segment));
  });
}

Task<Result<ItemPage>> ItemReader::Read(PageRequest request, Rows rows) {
  if (Status ok = CheckNotBeingRestored(&context_, *request.table, request.scope); !ok)
    co_return std::unexpected(ok.error());
  request.scope.arrival = context_.now().monotonic;
  TableContext::Charged charge;
  if (request.charge == nullptr) {
    const auto admission = context_.AdmitReply();
    charge = co_await admission;
    if (!charge) co_return std::unexpected(charge.error());
    request.charge = charge->get();
  }
  const MonotonicTime until = context_.now().monotonic + context_.deadline();
  for (;;) {
    RowRange range = rows(BucketOfPage(request));
    if (!request.start.empty()) range.SkipKey(StartKeyOf(request));
    const auto filled = Fill(request, std::move(range), request.charge);
    Result<ItemPage> page = co_await filled;
    // A restore may have begun during the page.
    if (Status ok = CheckNotBeingRestored(&context_, *request.table, request.scope); !ok)
      co_return std::unexpected(ok.error());
    // Writers stop naming the entries of an index once it is deleted or rebuilt.
    if (page && request.index != nullptr && !IsMaintained(catalogue_, request)) {
      page = Fail(Code::kUnavailable, "the index has changed; try again", Reason::kTableChanged);
    }
    if (page) co_return page;
    const auto refreshed = Refresh(request.table, page.error(), until);
    const Result<TableRef> table = co_await refreshed;
    if (!table) co_return std::unexpected(table.error());
    if (request.index != nullptr) {
      const insight::TableIndex* const index = (*table)->FindIndex(request.index->name);
      if (index == nullptr || index->id == 0 || index->keys != request.index->keys) {
        co_return Fail(Code::kConflict, "the index has been deleted");
      }
      request.index = index;
    }
    request.table = *table;
  }
}

Task<Result<ItemPage>> ItemReader::Fill(PageRequest request, RowRange rest,
                                        ReplyMemory::Charge* charge) {
  // Applications take an empty page for the end, so it goes on over deleted rows for a while.
  const MonotonicTime until = context_.now().monotonic + context_.deadline() / 2;
  const unsigned partition_bits = context_.host().front().layout().partition_bits();
  Filling filling{.request = std::move(request),
                  .index_page = IndexPage(rest, ItemPage::kBytesMax),
                  .charge = charge};
  filling.bytes = filling.request.bytes_before;
  std::deque<std::pair<RowRange, Future<wire::ClientReply>>> ahead;
  bool is_cut_short = false;
  for (size_t listed = 0; !ahead.empty() || !rest.empty();) {
    while (!rest.empty() && ahead.size() < filling.PartitionsWanted(listed)) {
      RowRange range = rest.TakePartition(partition_bits);
      if (range.empty()) continue;
      auto list = context_.Submit(range.ListRequest(filling.RowsWanted()), filling.request.scope);
      ahead.emplace_back(std::move(range), std::move(list));
    }
    if (ahead.empty()) break;
    RowRange& range = ahead.front().first;
    Future<wire::ClientReply>& list = ahead.front().second;
    RowRange before = range;
    const Task<Status> taking = TakeRows(&filling, &range, list);
    const Status taken = co_await taking;
    if (!taken) co_return std::unexpected(taken.error());
    const bool is_late = context_.now().monotonic >= until && !filling.last_row.empty();
    const bool is_at_end = range.empty() && ahead.size() == 1 && rest.empty();
    is_cut_short = filling.is_full || (is_late && !is_at_end);
    if (is_late && filling.request.index != nullptr) {
      context_.Detach(CleanEntries(this, filling.request, range.RestOfKey(filling.last_row)));
    }
    if (is_cut_short) break;
    if (range.empty()) {
      ahead.pop_front();
      ++listed;
    } else {
      filling.NotePassed(std::move(before), range);
      list = context_.Submit(range.ListRequest(filling.RowsWanted()), filling.request.scope);
    }
  }
  if (filling.request.index != nullptr) {
    const Task<Status> search = FindMovedItems(&filling);
    const Status searched = co_await search;
    if (!searched) co_return std::unexpected(searched.error());
    const std::string reached = is_cut_short ? filling.last_row : std::string();
    filling.AddMoved(reached);
  }
  skipped_rows_.NotePage(context_.now().monotonic, filling.request.table->name,
                         filling.page.items.size(), filling.skipped);
  if (is_cut_short || filling.is_full) co_return filling.Finish();
  co_return std::move(filling.page);
}

Task<Status> ItemReader::FindMovedItems(Filling* filling) {
  const std::string bucket = filling->request.table->Bucket();
  const RequestScope scope = filling->request.scope;
  for (RowRange& range : filling->passed) {
    while (!range.empty() && !filling->unread.empty()) {
      const auto listing = ReadForPage(&context_, scope, range.ListRequest(kListedRowsMax));
      const wire::ClientReply reply = co_await listing;
      if (reply.error) co_return std::unexpected(*reply.error);
      const node::ItemList list = node::ItemList::Decode(reply.result);
      for (const node::ItemList::Row& row : list.rows) {
        // A new tombstone counts too, because its item may have moved once more.
        if (filling->tombstones.contains(Hash64(row.key()))) continue;
        const auto entry = tables::EntryKey::Decode(row.key());
        if (!entry || !filling->unread.contains(Hash64(entry->item_key))) continue;
        const auto reading = ReadForPage(&context_, scope, GetRequest(bucket, entry->item_key));
        const wire::ClientReply item = co_await reading;
        if (item.error) co_return std::unexpected(*item.error);
        filling->Hold(entry->item_key, item);
      }
      if (list.is_last || list.rows.empty()) break;
      range.SkipRow(list.rows.back().record_key);
    }
  }
  co_return Status();
}

Task<Result<ItemPage>> ItemReader::Walk(PageRequest request, RowRange* range) {
  Filling filling{.request = std::move(request),
                  .index_page = IndexPage(*range, ItemPage::kBytesMax)};
  const auto list =
      context_.Submit(range->ListRequest(filling.RowsWanted()), filling.request.scope);
  const Task<Status> taking = TakeRows(&filling, range, list);
  const Status taken = co_await taking;
  if (!taken) co_return std::unexpected(taken.error());
  filling.page.skipped = filling.skipped;
  co_return std::move(filling.page);
}

Task<Status> ItemReader::TakeRows(Filling* filling, RowRange* range,
                                  Future<wire::ClientReply> listing) {
  const RequestScope scope = filling->request.scope;
  wire::ClientReply reply = co_await listing;
  if (IsRefusedAsBusy(reply)) {
    const auto later =
        ReadWhenThereIsRoom(&context_, scope, range->ListRequest(filling->RowsWanted()));
    reply = co_await later;
  }
  if (reply.error) co_return std::unexpected(*reply.error);
  node::ItemList list = node::ItemList::Decode(reply.result);
  std::string end = range->end;  // of what the list covers, if it is the last
  bool ends_range = true;
  if (filling->request.index == nullptr &&
      std::ranges::count(list.rows, RowState::kUncertain, &node::ItemList::Row::state) > 0) {
    // The replicas have listed at different times. An item that one of them shows may have been
    // written after another one that neither shows, and a second list finds that one.
    RowRange seen = *range;
    seen.end = (range->descends ? list.rows.front() : list.rows.back()).record_key;
    seen.end.push_back('\0');
    end = seen.end;
    ends_range = list.is_last || range->descends;
    const auto again = ReadForPage(&context_, scope, seen.ListRequest(filling->RowsWanted()));
    reply = co_await again;
    if (reply.error) co_return std::unexpected(*reply.error);
    list = node::ItemList::Decode(reply.result);
  }
  const Task<Result<size_t>> reading = ReadRows(filling, &list.rows);
  const Result<size_t> taken = co_await reading;
  if (!taken) co_return std::unexpected(taken.error());
  const bool has_taken_all = list.is_last && *taken == list.rows.size();
  // The last row may be that of an item which is just being written. The next list must not show
  // the items that follow it without it, so that list begins with this row again.
  const bool lists_last_again = filling->request.index == nullptr && !range->descends &&
                                !(has_taken_all && ends_range) && *taken > 1 &&
                                filling->last_row != list.rows[*taken - 1].key();
  if (lists_last_again) {
    range->SkipRow(list.rows[*taken - 2].record_key);
  } else if (has_taken_all) {
    range->from = ends_range ? range->end : end;
  } else if (*taken > 0) {
    range->SkipRow(list.rows[*taken - 1].record_key);
  }
  co_return Status();
}

Task<Result<size_t>> ItemReader::ReadRows(Filling* filling,
                                          const std::vector<node::ItemList::Row>* rows) {
  const bool is_index = filling->request.index != nullptr;
  const std::string bucket = filling->request.table->Bucket();
  const RequestScope scope = filling->request.scope;
  std::deque<Future<wire::ClientReply>> reads;
  std::vector<std::string_view> keys;  // to read, by row
  size_t taken = 0;
  for (; taken < rows->size() && !filling->is_full; ++taken) {
    while (keys.size() < rows->size() && reads.size() < filling->ReadsWanted()) {
      const std::string_view key = keys.emplace_back(filling->PlanRead((*rows)[keys.size()]));
      if (!key.empty()) reads.push_back(context_.Submit(GetRequest(bucket, key), scope));
    }
    const node::ItemList::Row& row = (*rows)[taken];
    const bool is_read = !keys[taken].empty();
    wire::ClientReply reply;
    if (is_read) {
      const Future<wire::ClientReply>& read = reads.front();
      reply = co_await read;
      reads.pop_front();
      if (IsRefusedAsBusy(reply)) {
        const auto later = ReadWhenThereIsRoom(&context_, scope, GetRequest(bucket, keys[taken]));
        reply = co_await later;
      }
      if (reply.error) co_return std::unexpected(*reply.error);
      size_t& largest = filling->read_bytes_max;
      largest = std::max(largest, StoredItemIn(reply).item().encoded().size());
      if (filling->charge != nullptr) filling->charge->GrowTo(reads.size() * largest);
    }
    if (is_index) {
      TakeEntry(filling, row, is_read ? &reply : nullptr);
    } else {
      const bool is_listed = row.state == RowState::kLive;
      const auto stored = is_listed ? tables::StoredItem(row.value) : StoredItemIn(reply);
      filling->Add(row.key(), stored.item().encoded());
    }
  }
  co_return taken;
}

void ItemReader::TakeEntry(Filling* filling, const node::ItemList::Row& row,
                           const wire::ClientReply* item) {
  const auto entry = tables::EntryKey::Decode(row.key());
  if (!entry) return;
  const PageRequest& request = filling->request;
  if (item != nullptr) filling->Hold(entry->item_key, *item);
  const size_t items_before = filling->page.items.size();
  filling->AddIndexed(WithoutStamp(*entry));
  if (filling->page.items.size() == items_before) filling->Add(WithoutStamp(*entry), "");
  if (row.state != RowState::kLive) return;
  const std::optional<tables::Entry>& named = filling->named.find(entry->item_key)->second;
  if (!named || named->index_key != entry->index_key || named->stamp != entry->stamp) {
    entries_.NoteStale(request.table, *entry, request.index->id);
  }
}

}  // namespace eddy::server

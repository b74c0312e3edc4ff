// Query and Scan. Filters and projection expressions apply here, after the page has been read.
#include "server/api/dynamodb/page_operations.h"

#include <optional>
#include <string>
#include <utility>

#include "server/api/dynamodb/partiql/columns.h"
#include "server/api/dynamodb/requests/attribute_values.h"

namespace eddy::dynamodb {

using server::ItemPage;
using server::Task;
using tables::Value;

namespace {

Answer PageReply(const Call& call, const PageQuery& query, const Result<ItemPage>& page) {
  if (!page) return std::unexpected(call.ErrorOf(page.error()));
  JsonWriter out;
  out.BeginObject();
  if (!query.only_counts) {
    size_t bytes = 0;
    for (const std::string& item : page->items) bytes += item.size();
    out.Name("Items").BeginArray().text()->reserve(2 * bytes);
  }
  int64_t count = 0;
  for (const std::string& item : page->items) {
    if (ShowItem(query, item, query.only_counts ? nullptr : &out)) ++count;
  }
  if (!query.only_counts) out.EndArray();
  out.Name("Count").Integer(count);
  out.Name("ScannedCount").Integer(static_cast<int64_t>(page->items.size()));
  if (!page->last_key.empty()) WriteAttributes(&out.Name("LastEvaluatedKey"), page->last_key);
  Capacity capacity(query.capacity);
  if (capacity.is_wanted()) ChargePage(query, *page, &capacity);
  capacity.WriteOne(&out);
  return out.EndObject().Take();
}

Checked<PageQuery> Authorized(const Call& call, Checked<PageQuery> query) {
  if (!query) return query;
  const Checked<void> may = AuthorizePage(call, *query, Value(query->partition));
  if (!may) return std::unexpected(may.error());
  return query;
}

bool StartsInSegment(const PageQuery& query) {
  const server::TableRef& table = query.page.table;
  const insight::TableIndex* const index = query.page.index;
  const std::optional<std::string> key = tables::KeyOf(query.keys(), Value(query.page.start));
  return !key || query.segment.Contains(
                     index == nullptr ? table->Bucket() : table->BucketOfIndex(index->id), *key);
}

}  // namespace

// Only a query of the table or of a local index stays within one partition key of the table.
Checked<void> AuthorizePage(const Call& call, const PageQuery& query, Value partition) {
  const bool is_global = query.page.index != nullptr && !query.page.index->is_local;
  return call.Authorize(
      {.table = query.page.table->name, .partition = is_global ? Value() : partition});
}

server::PageRequest ProjectedPage(const PageQuery& query) {
  server::PageRequest page = query.page;
  if (query.shows_index && !query.fetches) {
    page.project = [table = page.table, index = page.index](Value item) {
      return ProjectOntoIndex(*table, *index, item);
    };
  }
  return page;
}

bool ShowItem(const PageQuery& query, std::string_view item, JsonWriter* out) {
  const Value known(item);
  if (query.filter && !tables::Holds(*query.filter, known)) return false;
  if (out == nullptr) return true;
  if (query.projection && query.shows_columns) {
    WriteAttributes(out, partiql::ColumnsOf(*query.projection, known));
  } else if (query.projection) {
    WriteAttributes(out, tables::Project(*query.projection, known));
  } else if (query.shows_index && query.fetches) {
    WriteAttributes(out, ProjectOntoIndex(*query.page.table, *query.page.index, known));
  } else {
    WriteAttributes(out, item);
  }
  return true;
}

void ChargePage(const PageQuery& query, const ItemPage& page, Capacity* capacity) {
  const insight::Table& table = *query.page.table;
  const insight::TableIndex* const index = query.page.index;
  const auto rate = query.is_consistent ? Capacity::Rate::kConsistent : Capacity::Rate::kEventual;
  uint64_t bytes = 0;
  for (const std::string& item : page.items) {
    bytes += index == nullptr ? Value(item).StoredBytes()
                              : Value(ProjectOntoIndex(table, *index, Value(item))).StoredBytes();
    if (query.fetches) capacity->AddRead(table, nullptr, Value(item).StoredBytes(), rate);
  }
  capacity->AddRead(table, index, bytes, rate);
}

Task<Answer> Query(Call call, Json request) {
  auto query = Authorized(call, DecodeQuery(request, call.known_tables()));
  if (!query) co_return std::unexpected(query.error());
  auto reading =
      call.service->reader().Query(ProjectedPage(*query), std::move(query->range), query->reverse);
  const Result<ItemPage> page = co_await reading;
  co_return PageReply(call, *query, page);
}

Task<Answer> Scan(Call call, Json request) {
  const auto query = Authorized(call, DecodeScan(request, call.known_tables()));
  if (!query) co_return std::unexpected(query.error());
  if (!StartsInSegment(*query)) {
    co_return Refusal(
        ErrorType::kValidation,
        fmt::format("The provided starting key is invalid: Invalid ExclusiveStartKey. Please use "
                    "ExclusiveStartKey with correct Segment. TotalSegments: {} Segment: {}",
                    query->segment.total, query->segment.segment));
  }
  auto reading = call.service->reader().Scan(ProjectedPage(*query), query->segment);
  const Result<ItemPage> page = co_await reading;
  co_return PageReply(call, *query, page);
}

}  // namespace eddy::dynamodb

#include "node/features/listing/row_list.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/rows/row_key.h"
#include "node/quorum/shown_record.h"
#include "ring/token.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/rows/row_page.h"

namespace eddy::node {

namespace {

std::optional<wire::ClientReply> ShowListedRow(OpContext& context, const Coordination& coordination,
                                               const wire::GetAction& action,
                                               const RangePage::Row& row) {
  if (!row.is_agreed || !row.record) return std::nullopt;
  const auto voted = storage::DecodeVoted(*row.record);
  if (!voted || (coordination.one_order && !storage::IsSettled(*voted)) || !voted->holder.empty()) {
    return std::nullopt;
  }
  auto record = storage::DecodeRecord(voted->record);
  if (!record) return std::nullopt;
  wire::ClientReply read;
  ShowRecord(context, {coordination, action, voted->record, *record, &*record}, &read);
  if (read.error) return std::nullopt;
  return read;
}

}  // namespace

RangePage::Range RangeOfRows(const wire::ClientRequest& request) {
  const auto& action = std::get<wire::RangeAction>(request.action);
  const bool is_of_index = action.kind == wire::RangeAction::Kind::kListEntries;
  const SortRange names =
      action.range.Names(is_of_index ? RowKey::Kind::kEntry : RowKey::Kind::kRow, request.key);
  const uint64_t token = ring::TokenOf(request.bucket, request.key).value;
  return {.kind = is_of_index ? RangePage::Kind::kRowEntries : RangePage::Kind::kRows,
          .from = storage::RowBoundOf(token, request.bucket, names.from),
          .end = storage::RowBoundOf(token, request.bucket, names.end),
          .rows_max = std::min<uint32_t>(action.limit, wire::kSegmentRowsMax),
          .descends = action.reverse,
          .values = action.values};
}

Result<std::string> RowListOf(OpContext& context, Coordination coordination,
                              const RangePage::Range& range, RangePage::Listing listing) {
  std::vector<RangePage::Row>& rows = listing.rows;
  const bool is_last = listing.horizon.empty() && rows.size() <= range.rows_max;
  if (rows.size() > range.rows_max) rows.resize(range.rows_max);
  // The lists may have passed many tombstones behind their last rows.
  if (!is_last && rows.size() < range.rows_max) rows.push_back({std::move(listing.horizon), {}});

  const wire::GetAction action{.values = range.values,
                               .record = true,
                               .wants_context = range.kind == RangePage::Kind::kRows};
  wire::RowPage page;
  page.rows.reserve(rows.size());
  for (const RangePage::Row& row : rows) {
    const auto key = storage::DecodeKey(row.key);
    if (!key) return std::unexpected(key.error());
    coordination.client_key = key->key;
    page.rows.push_back({.name = coordination.client_key,
                         .read = ShowListedRow(context, coordination, action, row)});
  }
  if (!is_last) {
    const auto last = RowKey::Parse(page.rows.back().name);
    if (!last) return Fail(Code::kCorruption, "a replica has listed a malformed row");
    page.next = last->sort;
  }
  return page.Encode();
}

}  // namespace eddy::node

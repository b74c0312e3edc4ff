#include "server/api/rows/row_ranges.h"

#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/rows/row_key.h"
#include "server/api/rows/index_writer.h"
#include "server/api/rows/page_builder.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

namespace {

bool IsLiveRow(const PageBuilder::Row& row) { return !row.read->siblings.empty(); }

// Whether the first listing is the page already, as it is unless replicas differ.
bool IsWholePage(const wire::ClientReply& listing, const wire::RangeAction& action) {
  const auto outline = listing.error ? std::nullopt : wire::RowPage::OutlineOf(listing.result);
  if (!outline || !outline->has_only_values) return false;
  if (!outline->next) return true;
  SortRange rest = action.range;
  rest.After(*outline->next, action.reverse);
  return outline->rows == action.limit && !rest.empty();
}

}  // namespace

Task<wire::ClientReply> ReadRows(RowHost* host, wire::ClientRequest request) {
  const auto& action = std::get<wire::RangeAction>(request.action);
  PageBuilder builder(host, &request);
  std::optional<std::string>& next = builder.page().next;
  SortRange rest = action.range;
  if (!action.after.empty()) rest.After(action.after, action.reverse);
  for (bool is_first = true;; is_first = false) {
    const auto listed =
        builder.List(wire::RangeAction::Kind::kListRows, request.key, rest, builder.rows_wanted());
    wire::ClientReply reply = co_await listed;
    if (is_first && IsWholePage(reply, action)) co_return reply;
    std::optional<wire::RowPage> listing = builder.TakeListing(std::move(reply));
    if (!listing) break;
    const auto adding = builder.Add(&listing->rows, IsLiveRow);
    const size_t taken = co_await adding;
    next = std::move(listing->next);
    if (taken < listing->rows.size()) {
      next = RowKey::Parse(listing->rows[taken - 1].name).value_or(RowKey()).sort;
    }
    if (!next) break;
    rest.After(*next, action.reverse);
    if (rest.empty() || builder.IsOver()) break;
  }
  if (rest.empty()) next.reset();
  co_return builder.Finish();
}

Task<wire::ClientReply> DeleteRows(RowHost* host, wire::ClientRequest request) {
  std::get<wire::RangeAction>(request.action).values = false;
  const auto reading = ReadRows(host, request);
  wire::ClientReply reply = co_await reading;
  if (reply.error) {
    // A timeout of a write would mean that it may have happened.
    if (reply.error->code == Code::kTimeout) reply.error->code = Code::kUnavailable;
    co_return reply;
  }
  wire::RowPage page = *wire::RowPage::Decode(reply.result);
  std::vector<Task<wire::ClientReply>> deletes;
  for (wire::RowPage::Row& row : std::exchange(page.rows, {})) {
    wire::DeleteAction remove{.context = std::move(row.read->context)};
    deletes.push_back(
        WriteWithIndexes(host, PartOf(request, std::move(row.name), std::move(remove))));
  }
  for (const Task<wire::ClientReply>& each : deletes) {
    const wire::ClientReply deleted = co_await each;
    // In a linearizable bucket, a conflict means that the row was written since it was read.
    if (!deleted.error) {
      ++page.changed;
    } else if (deleted.error->code != Code::kConflict &&
               (!reply.error || deleted.error->code == Code::kUnknownOutcome)) {
      reply.error = deleted.error;
    }
  }
  if (reply.error && page.changed > 0) {
    reply.error = {Code::kUnknownOutcome,
                   fmt::format("{} of the page's {} rows were deleted; repeat the request. One of "
                               "the others: {}",
                               page.changed, deletes.size(), reply.error->text)};
  }
  reply.result = reply.error ? std::string() : page.Encode();
  co_return reply;
}

}  // namespace eddy::server

#include "server/api/rows/command_attempts.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/rows/row_key.h"
#include "server/api/rows/index_writer.h"
#include "server/api/rows/row_ranges.h"
#include "wire/bodies/shared_request_id.h"
#include "wire/releases.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

bool NeedsAttemptRow(RowHost* host, const wire::ClientRequest& request) {
  return request.id.sequence == wire::SharedSequence(0) && request.sent_ago == Duration{} &&
         std::holds_alternative<wire::EditAction>(request.action) &&
         host->common_format() >= wire::kFormatOfRows &&
         !host->buckets().Find(request.bucket).one_order();
}

Task<wire::ClientReply> RunAsAttempt(RowHost* host, wire::ClientRequest request) {
  constexpr std::chrono::hours kKeptFor{1};
  wire::ClientRequest all{.bucket = std::string(wire::kAttemptsBucket),
                          .key = std::to_string(request.id.client),
                          .deadline = request.deadline,
                          .action = wire::RangeAction{.values = false, .limit = 2}};
  // Such a command must also succeed on a node that is alone.
  const auto w = request.quorum.w ? request.quorum.w : host->buckets().Find(request.bucket).w;
  if (w == 1) all.quorum.r = all.quorum.w = 1;
  const std::string own = RowKey{.owner = all.key, .sort = std::to_string(host->Draw())}.Name();

  const auto noting =
      host->Ask(PartOf(all, own, wire::PutAction{.expires_at = host->now().wall + kKeptFor}));
  const wire::ClientReply noted = co_await noting;
  wire::ClientReply reply = noted;
  if (!noted.error) {
    const auto listing = ReadRows(host, all);
    reply = co_await listing;
  }
  // Without a primary replica nobody can know, and the bucket is to stay writable.
  if (!reply.error || reply.error->reason == Reason::kNoPrimary) {
    const auto rows = wire::RowPage::Decode(reply.result).value_or(wire::RowPage()).rows;
    if (std::ranges::any_of(rows, [&](const auto& row) { return row.name != own; })) {
      request.sent_ago = Duration(1);
    }
    const auto running = WriteWithIndexes(host, std::move(request));
    reply = co_await running;
    if (!reply.error || reply.error->code == Code::kUnknownOutcome) co_return reply;
  } else if (reply.error->code == Code::kUnknownOutcome || reply.error->code == Code::kTimeout) {
    reply.error = {Code::kUnavailable,
                   "nothing done: too few replicas have confirmed the request's id; try again"};
  }
  // Nothing was done, so the next attempt may be the first again.
  const auto forgetting = host->Ask(PartOf(all, own, wire::DeleteAction{.context = noted.context}));
  co_await forgetting;
  co_return reply;
}

}  // namespace eddy::server

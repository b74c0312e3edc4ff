#include "server/api/rows/row_service.h"

#include <utility>

#include "node/routing/row_rules.h"
#include "server/api/rows/command_attempts.h"
#include "server/api/rows/index_reader.h"
#include "server/api/rows/index_writer.h"
#include "server/api/rows/row_ranges.h"
#include "wire/rows/index_entry.h"

namespace eddy::server {

bool RowService::Takes(const wire::ClientRequest& request) const {
  if (std::holds_alternative<wire::GetAction>(request.action)) return false;
  const node::BucketTable& buckets = host_->buckets();
  const bool is_wanted = std::holds_alternative<wire::RangeAction>(request.action) ||
                         NeedsIndexWriter(buckets, request) || NeedsAttemptRow(host_, request);
  if (!is_wanted || !node::UsesRows(request)) return is_wanted;
  return node::CheckUseOfRows(buckets.Find(request.bucket), host_->common_format(), request,
                              node::UseOfRows::kOfClient)
      .has_value();
}

void RowService::Submit(wire::ClientRequest&& request, RowHost::Done done) {
  for (const uint64_t number : std::exchange(ended_, {})) running_.erase(number);
  const uint64_t number = next_number_++;
  running_.emplace(number, Run(number, std::move(request), std::move(done)));
}

Task<bool> RowService::Run(uint64_t number, wire::ClientRequest request, RowHost::Done done) {
  const RequestId id = request.id;
  const auto answer = [&done, id](wire::ClientReply reply) {
    reply.id = id;
    if (done) std::exchange(done, nullptr)(std::move(reply));
  };
  {
    const Task<wire::ClientReply> serving = Serve(std::move(request), answer);
    wire::ClientReply reply = co_await serving;
    answer(std::move(reply));
  }
  ended_.push_back(number);
  co_return true;
}

Task<wire::ClientReply> RowService::Serve(
    wire::ClientRequest request, std::function<void(const wire::ClientReply&)> answer_early) {
  using Kind = wire::RangeAction::Kind;
  const auto* const range = std::get_if<wire::RangeAction>(&request.action);
  if (range == nullptr) {
    return NeedsAttemptRow(host_, request)
               ? RunAsAttempt(host_, std::move(request))
               : WriteWithIndexes(host_, std::move(request), std::move(answer_early));
  }
  const Kind kind = range->kind;
  const auto serve = kind == Kind::kDelete   ? DeleteRows
                     : kind == Kind::kLookUp ? LookUp
                     : kind == Kind::kRepair ? RepairIndexes
                                             : ReadRows;
  return serve(host_, std::move(request));
}

}  // namespace eddy::server

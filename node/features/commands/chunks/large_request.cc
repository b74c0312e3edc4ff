#include "node/features/commands/chunks/large_request.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "storage/records/key.h"

namespace eddy::node {

bool RouteLargeRequest(OpContext& context, const Services& node, LargeRequest* request) {
  Operations& operations = node.operations;
  const Coordination& coordination = request->coordination;
  Origin origin = coordination.origin;
  const bool looks = request->words.empty();
  const auto leader = looks ? node.router.LeaderOf(coordination.placement) : std::nullopt;
  // A replica that has sent it here takes this node for the leader; others ask any fast replica.
  const bool is_meant =
      origin.forwarder() && coordination.placement.IsReplica(origin.forwarder()->peer);
  if (looks && (!leader || *leader == kSelf || is_meant || operations.full())) return false;
  const auto key = storage::DecodeKey(coordination.key);
  wire::ClientRequest again{
      .id = origin.request, .bucket = std::string(key->bucket), .key = std::string(key->key)};
  const bool has_client = coordination.quorum.n > 0;
  if (has_client) {
    again.quorum = coordination.asked;
    again.deadline = context.Left(coordination.deadline);
  }
  if (looks) {
    again.action = std::move(request->look);
    const uint64_t op = operations.NextId();
    auto& made =
        operations.Make<ForwardOp>(op, origin, std::move(again), coordination.deadline,
                                   coordination.placement, coordination.quorum.sloppy, *leader);
    operations.Settle(op, made, made.Begin(context));
    return true;
  }
  again.action = wire::EditAction{.words = std::move(request->words)};
  // The request comes again as a command, which must not be taken for a retry.
  operations.recent().Forget(origin.request);
  if (!has_client) origin = {.to = ToNobody{}, .since = context.now.monotonic};
  node.router.Coordinate(context.now, origin, std::move(again));
  return true;
}

}  // namespace eddy::node

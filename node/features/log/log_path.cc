#include "node/features/log/log_path.h"

#include <utility>
#include <variant>

#include "node/routing/parked_requests.h"

namespace eddy::node {

void LogPath::Serve(OpContext& context, PlacedRequest& placed) {
  wire::ClientRequest& request = placed.request;
  const WriteRouter::Target target = steps_.TargetOf(placed);
  if (!steps_.CoordinatesHere(context, placed, target) || AwaitsMove(context, placed)) return;
  // This node may be deposed meanwhile, and then routes its own client's request again.
  if (placed.origin.has_client() && !placed.origin.forwarder()) {
    if (request.IsWrite()) steps_.Identify(context, placed, target, kSelf);
    context.router.Keep(placed.origin, request, placed.deadline);
  }
  if (request.IsWrite()) return leader_path_.Run(context, placed);
  if (IsReadRun(request)) {
    return commands_.read_runs().Begin(context, placed.origin, std::move(request), placed.deadline);
  }
  Coordination coordination = steps_.CoordinationOf(context, placed);
  if (!RequestSteps::AcceptsRead(context, placed, &coordination)) return;
  commands_.Begin(context, std::move(coordination),
                  std::move(std::get<wire::GetAction>(request.action)));
}

bool LogPath::AwaitsMove(OpContext& context, PlacedRequest& placed) {
  if (!placed.origin.has_client()) return false;
  auto hold = moves_.Admit(context.now.monotonic, placed.request);
  if (!hold) return false;
  context.parked.Park(context, {Awaited::Kind::kMove, *std::move(hold)},
                      {placed.origin, std::move(placed.request), placed.deadline});
  return true;
}

}  // namespace eddy::node

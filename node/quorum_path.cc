#include "node/quorum_path.h"

#include <utility>
#include <variant>

#include "node/quorum/get_op.h"
#include "node/routing/coordinator_choice.h"

namespace eddy::node {

void QuorumPath::Read(OpContext& context, PlacedRequest& read) const {
  if (IsReadRun(read.request)) {
    return parts_.read_runs.Begin(context, read.origin, std::move(read.request), read.deadline);
  }
  const auto here =
      ReadsHere(context, read.origin, read.placement, read.quorum.sloppy, read.damaged);
  if (!here) return AnswerError(context, read.origin, here.error(), 0, 0);
  if (!*here) {
    read.routing.may_lose_home =
        read.home != HomeState::kNone && parts_.regions.MayLoseHome(read.bucket, read.placement);
    return parts_.steps.Forward(context, read, kSelf);
  }
  Coordination coordination = parts_.steps.CoordinationOf(context, read);
  if (!RequestSteps::AcceptsRead(context, read, &coordination)) return;
  auto& action = std::get<wire::GetAction>(read.request.action);
  auto& get = parts_.operations.Make<GetOp>(std::move(coordination), std::move(action));
  parts_.operations.Settle(read.op, get, get.Begin(context));
}

void QuorumPath::Write(OpContext& context, PlacedRequest& write) const {
  if (!parts_.steps.CoordinatesHere(context, write, parts_.steps.TargetOf(write))) return;
  Coordination coordination = parts_.steps.CoordinationOf(context, write);
  if (!parts_.steps.AcceptsWrite(context, write, &coordination)) return;
  if (parts_.leader_path.MustQueue(write, coordination)) {
    return parts_.leader_path.Queue(context, write, std::move(coordination));
  }
  parts_.writes.Begin(context, write.bucket, std::move(coordination), std::move(write.request));
}

}  // namespace eddy::node

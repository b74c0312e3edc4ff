#include "node/leader_hooks.h"

#include <utility>

#include "node/features/leaders/hang_detector.h"
#include "node/features/leaders/write_router.h"

namespace eddy::node::leaders {

bool IsFit(const OpContext& context, PeerIndex peer) {
  return context.router.leadership().FitnessOf(peer) == wire::Fitness::kFit;
}

bool IsFull(const OpContext& context, PeerIndex peer) {
  return context.router.leadership().FitnessOf(peer) == wire::Fitness::kFull;
}

bool HasFailedStore(const OpContext& context, PeerIndex peer) {
  return context.router.leadership().HasFailedStore(peer);
}

bool HasPenaltyForSlowness(const OpContext& context, PeerIndex peer) {
  const wire::MemberReport* const report = context.router.leadership().ReportOf(peer);
  return report != nullptr && report->candidacy.penalty == wire::Penalty::kSlow;
}

void WatchForHang(OpContext& context, PeerIndex peer) {
  if (context.router.leadership().Announces(peer)) context.hangs.Await(context, peer);
}

bool SeemsHung(const OpContext& context, PeerIndex peer) { return context.hangs.SeemsHung(peer); }

void RouteRefused(OpContext& context, ParkedWrite&& write, PeerIndex by,
                  wire::ForwardReply&& reply) {
  context.router.Refused(context, std::move(write), by, std::move(reply));
}

void Resend(OpContext& context, ParkedWrite&& write) {
  context.router.Resend(context, std::move(write), /*may_be_done=*/true);
}

void Reroute(OpContext& context, ParkedWrite&& read) {
  context.router.Reroute(context, std::move(read));
}

}  // namespace eddy::node::leaders

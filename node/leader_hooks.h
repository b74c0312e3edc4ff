// What routing and quorum operations need from key leaders (node/features/leaders/), so that they
// do not include them. On the node's thread.
#pragma once

#include "node/operation.h"
#include "node/routing/routing_state.h"
#include "wire/peer_message.h"

namespace eddy::node::leaders {

// What the peer has announced about itself. Fit: it is ready, and has disk space.
bool IsFit(const OpContext& context, PeerIndex peer);
bool IsFull(const OpContext& context, PeerIndex peer);
bool HasFailedStore(const OpContext& context, PeerIndex peer);
bool HasPenaltyForSlowness(const OpContext& context, PeerIndex peer);

// A forwarded request waits for the peer, so the node checks whether that peer hangs.
void WatchForHang(OpContext& context, PeerIndex peer);
// Whether that check has found the peer silent, whatever the other members hear from it.
bool SeemsHung(const OpContext& context, PeerIndex peer);

// These three give a forwarded request back, to be routed again in the order of its connection.
// `by` has not done it.
void RouteRefused(OpContext& context, ParkedWrite&& write, PeerIndex by,
                  wire::ForwardReply&& reply);
// It may have taken effect, but its key would recognise it.
void Resend(OpContext& context, ParkedWrite&& write);
// The leader of a read has failed.
void Reroute(OpContext& context, ParkedWrite&& read);

}  // namespace eddy::node::leaders

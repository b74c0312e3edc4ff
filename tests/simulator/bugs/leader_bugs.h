// The injected bugs of the choice of leaders (planted_bug.h). Each falsifies the leader notices
// that a node receives, so the code under test needs no switch.
#pragma once

#include "tests/simulator/bugs/planted_bug.h"
#include "wire/peer_message.h"

namespace eddy::sim {

void PlantInLeaderNotice(PlantedBug bug, wire::PeerMessage* message);
void PlantInForwardedDelete(PlantedBug bug, wire::PeerMessage* message);

}  // namespace eddy::sim

// The injected bugs of replicated logs (planted_bug.h). Each falsifies messages or storage results
// of one node, so the code under test needs no switch.
#pragma once

#include <optional>
#include <vector>

#include "storage/verb.h"
#include "tests/simulator/planted_bug.h"
#include "wire/peer_message.h"

namespace eddy::sim {

// Of a message that the node receives.
void PlantInLogMessage(PlantedBug bug, wire::PeerMessage* message);
// Of one that it sends. Returns a reply that it pretends to have got for it.
std::optional<wire::WriteReply> PlantInLogSend(PlantedBug bug, wire::PeerMessage* message);
// Storage operations that it runs before this one.
std::vector<storage::StoreVerb> PlantBeforeLogVerb(PlantedBug bug, const storage::StoreVerb& verb);
// Messages that it publishes before this storage operation.
std::vector<wire::Publication> PlantEarlyMessages(PlantedBug bug, const storage::StoreVerb& verb);
// Of the first result of a storage operation on this key.
void PlantInLogResult(PlantedBug bug, std::string_view key, storage::StoreResult* result);
// Of a page of its records.
void PlantInLogPage(PlantedBug bug, const storage::StoreVerb& scan, storage::StoreResult* page);

}  // namespace eddy::sim

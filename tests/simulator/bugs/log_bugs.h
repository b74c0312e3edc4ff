// The injected bugs of replicated logs (planted_bug.h). Each falsifies messages or storage results
// of one node, so the code under test needs no switch.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/verb.h"
#include "tests/simulator/bugs/planted_bug.h"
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

// PlantedBug::kColdReadIgnoresTerm. A key's first read from the leader's own disk after an election
// gets the result of the last one before it, as if that read had taken so long.
class OutdatedColdReads {
 public:
  // The leader, which has all records, has not found the encoded key in memory.
  void NoteMiss(std::string_view key) { missed_.emplace(key); }
  void NoteVerb(const storage::StoreVerb& verb);
  void Falsify(storage::StoreResult* result);

 private:
  struct Read {
    uint64_t elections = 0;  // before it
    std::string record;
  };

  uint64_t elections_ = 0;
  std::set<std::string> missed_;
  std::map<uint64_t, std::string> reading_;  // keys, by operation
  std::map<std::string, Read> last_reads_;
};

}  // namespace eddy::sim

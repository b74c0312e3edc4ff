// The injected bugs of tables (tests/simulator/bugs/planted_bug.h), at one process: in the requests
// that server/api/dynamodb/tables/ makes of its node, in their replies, and in what replicas list.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/tables/item_command.h"
#include "server/api/front.h"
#include "storage/verb.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class TableBugs {
 public:
  using Done = server::Front::Done;
  // Gives a request to the node, past the bugs.
  using Submit = std::function<void(wire::ClientRequest, Done)>;

  TableBugs(PlantedBug bug, Submit submit) : bug_(bug), submit_(std::move(submit)) {}

  // False: the request does not go to the node now.
  bool PlantInRequest(wire::ClientRequest* request, Done* done);
  void Tick();

  void PlantInPage(const storage::StoreVerb& scan, storage::StoreResult* page,
                   const std::function<std::string(const std::string& key)>& record_of) const;
  void PlantInSend(const wire::PeerMessage& message);
  void PlantInMessage(wire::PeerMessage* message);

 private:
  bool PlantInList(const wire::ClientRequest& request, Done* done);
  bool PlantInGet(const wire::ClientRequest& request, Done* done);
  void NoteListedEntries(Done* done);
  void DropIfMoved(const wire::ClientRequest& get, Done* done) const;
  bool PlantInEntry(wire::ClientRequest* request, Done* done);
  void PlantInTransaction(wire::EditAction* edit, Done* done);
  bool PlantInToken(wire::ClientRequest* request, Done* done);
  bool PlantInCommand(tables::ItemCommand* command, Done* done);

  const PlantedBug bug_;
  const Submit submit_;

  // The service makes its next requests from inside the callback of a reply. While one runs, these
  // say what it has answered.
  std::optional<wire::ClientReply> uncertain_list_;
  std::map<std::string, std::string> listed_keys_;  // of a sorted index, by item
  bool answers_index_list_ = false;
  bool answers_transaction_ = false;

  std::vector<wire::ClientRequest> late_entries_;
  std::map<std::string, wire::ClientReply> copies_;          // by item
  std::map<std::string, wire::ClientRequest> last_entries_;  // by item
  std::set<uint64_t> digest_lists_;                          // operations
  uint64_t tokens_ = 0;
};

}  // namespace eddy::sim

// The rows and indexes of one simulated process: eddyd's own server::RowService, and the injected
// bugs, which change what it asks of its node and what it hears.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/node.h"
#include "server/api/front.h"
#include "server/api/rows/row_service.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "wire/rows/index_entry.h"

namespace eddy::sim {

class SimRows final : public server::RowHost {
 public:
  // Borrows the front and the node.
  SimRows(server::Front* front, const node::Node* node, PlantedBug bug, uint64_t seed)
      : front_(*front), node_(*node), bug_(bug), random_(seed) {}

  // As a client's request. A listing of entries goes to the node itself.
  server::Task<Result<wire::ClientReply>> Serve(wire::ClientRequest request);

  void SubmitToNode(wire::ClientRequest&& request, Done done) override;
  Now now() override;
  const node::BucketTable& buckets() override { return node_.buckets(); }
  uint32_t common_format() override { return storage::kFormatVersion; }
  uint64_t Draw() override { return bug_ == PlantedBug::kEntryWithoutStamp ? 0 : random_.Next(); }

 private:
  void PlantInListing(wire::ClientReply* reply);
  void PlantInRead(const wire::ClientRequest& request, wire::ClientReply* reply);
  void RemoveEntry(const wire::ClientRequest& request, const wire::IndexEntry& entry);

  server::Front& front_;
  const node::Node& node_;
  const PlantedBug bug_;
  Random random_;
  std::vector<wire::ClientRequest> late_entries_;
  std::multimap<std::string, wire::IndexEntry> listed_;  // by key, until that is read
  server::RowService service_{this};
};

}  // namespace eddy::sim

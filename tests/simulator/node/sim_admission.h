// Runs eddyd's admission stage in a simulated process, as server/shard/shard.h does, and checks how
// long its requests take. So that every queue is used, the budgets are tiny, a quarter of the keys
// of a replicated log count as large, and writes and large requests are held now and then.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/node.h"
#include "server/memory/admission_stage.h"
#include "storage/records/record_sizes.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/checkers/wait_checker.h"
#include "tests/simulator/plan.h"

namespace eddy::sim {

class SimAdmission final : server::AdmissionStage::Host {
 public:
  // All of it outlives the object.
  struct Setting {
    node::Node* node = nullptr;
    const node::BucketTable* buckets = nullptr;
    const Plan* plan = nullptr;  // with Plan::admission
    uint64_t first_ticket = 0;   // of those that it uses at the node
    std::function<Now()> now;
    std::function<void(std::string)> fail;
    PlantedBug bug = PlantedBug::kNone;
  };

  explicit SimAdmission(Setting setting);

  void Submit(wire::ClientRequest&& request, server::Front::Done done);
  void Receive(NodeId from, wire::ForwardRequest&& message);
  void PeerDown(NodeId peer) { stage_.PeerDown(clock(), peer); }
  // Takes the reads that the node hands back, notes its replies to other nodes, and adds its own.
  void Exchange(node::Effects* effects);
  void Answer(uint64_t node_ticket, wire::ClientReply reply);
  // Begins and refuses requests. False: there was nothing to do, and there are no new effects.
  bool Serve();
  void Tick();
  void NoteDiskLag() { checker_.NoteDiskLag(clock()); }

  bool idle() const { return stage_.waiting() == 0 && tickets_.empty() && refused_.empty(); }
  std::vector<wire::Counter> Counters() const;

 private:
  struct Ticket {
    server::Front::Done done;
    node::TimeLimit limit;
    WaitChecker::Allowance allowed;
  };

  // server::AdmissionStage::Host.
  void Admitted(uint32_t ticket, server::PendingRequest* request) override;
  void Run(uint32_t ticket, wire::ClientRequest&& request, uint32_t read_bytes_max) override;
  void RunForwarded(NodeId from, wire::ForwardRequest&& message, uint32_t read_bytes_max) override;
  void RefuseUnadmitted(server::PendingRequest&& request) override;
  void Refuse(const node::Requester& requester, RequestId id) override;
  void ReportQueued(const node::Requester& requester, Duration reply_within) override;
  bool HasRoomForReply(NodeId /*forwarder*/) override { return true; }
  void NoteLargeWrite(size_t /*bytes*/) override { ++counters_["admission_large_writes"]; }
  void NoteLargeRead(size_t /*bytes*/) override { ++counters_["admission_large_reads"]; }

  MonotonicTime clock() const { return setting_.now().monotonic; }
  void InventSize(const wire::ClientRequest& request);
  bool KeepsOrder(const wire::ClientRequest& request) const;
  WaitChecker::Allowance AllowedWait(const server::PendingRequest& request) const;
  void EndForwardedWait(const node::Requester& requester);
  wire::ClientReply NoteRefusal(RequestId id);

  const Setting setting_;
  node::Node& node_;
  storage::RecordSizes sizes_{64 * 1024};
  const server::WriteCosts costs_{&sizes_};
  server::AdmissionStage stage_;
  WaitChecker checker_;

  std::map<uint32_t, Ticket> tickets_;
  std::map<node::Requester, WaitChecker::Allowance> forwarded_;
  std::vector<server::PendingRequest> refused_;
  std::vector<wire::Send> sends_;
  std::map<std::string, uint64_t> counters_;
};

}  // namespace eddy::sim

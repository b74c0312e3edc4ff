// The Redis port and the change feed of one simulated process. It runs eddyd's own sessions, script
// runner and change hub, and replaces only what server/shard/shard.h and server/net/ do around
// them: tickets and sockets. If the plan says so, requests pass the admission stage.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/node.h"
#include "server/api/changes/change_desk.h"
#include "server/api/changes/change_hub.h"
#include "server/api/front.h"
#include "server/api/redis/resp_clients.h"
#include "storage/features/change_log.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/network.h"
#include "tests/simulator/node/sim_admission.h"
#include "tests/simulator/redis/connection_faults.h"
#include "tests/simulator/redis/sim_socket.h"
#include "tests/simulator/tables/stream_bugs.h"
#include "tests/simulator/tables/table_bugs.h"
#include "tests/simulator/tables/table_faults.h"

namespace eddy::sim {

class SimServer final : public server::Front, server::ChangeHost {
 public:
  // All of it outlives the server.
  struct Setting {
    node::Node* node = nullptr;
    const node::BucketTable* buckets = nullptr;
    storage::ChangeLog* changes = nullptr;
    node::LocalReader read_replica;  // for injected bugs
    std::function<Now()> now;
    std::function<void(NodeId to, AdminMessage message)> send;
    std::function<void(wire::Send notice)> send_notice;
    TableFaults* table_faults = nullptr;
    StreamBugs* stream_bugs = nullptr;
    const Plan* plan = nullptr;
    std::function<void(std::string)> fail;
    PlantedBug bug = PlantedBug::kNone;
  };

  SimServer(Setting setting, Random random);
  // Breaks all connections.
  ~SimServer() override;

  // Borrows the socket until either side ends the connection.
  void Accept(SimSocket* socket);
  void HangUp(const SimSocket* socket);
  // A client has written to its socket, or has hung up.
  void Wake() { woken_ = true; }
  // Lets the sessions run. True: they have called the node, which may have effects now.
  bool Serve();
  void Tick();
  // Reads no more commands, and ends the subscriptions.
  void BeginStop();
  bool idle() const { return tickets_.empty() && (!admission_ || admission_->idle()); }
  // Null: the plan has none.
  SimAdmission* admission() { return admission_.get(); }

  static bool IsMine(uint64_t ticket) { return ticket >= kTickets && ticket < 2 * kTickets; }
  void Answer(uint64_t ticket, wire::ClientReply reply);
  void Receive(NodeId from, AdminMessage message);
  void Deliver(const wire::Publication& published);
  // Only with Plan::connections do the nodes tell each other about their subscribers.
  void PeerUp(NodeId peer);
  void PeerDown(NodeId peer);
  void ReceiveNotice(NodeId from, const wire::Publication& notice);
  const server::RespClients& clients() const { return clients_; }
  node::ProgramOutput RunProgram(const node::ProgramInput& input);
  server::ChangeHub& change_hub() { return change_hub_; }
  TableBugs& table_bugs() { return table_bugs_; }

  // server::Front. No simulated client uses the keys of one node, or admin calls.
  void Submit(wire::ClientRequest&& request, Done done) override;
  uint64_t Block(wire::ClientRequest request, Duration wait_max, Done done) override;
  void Unblock(uint64_t ticket) override;
  void PutBack(wire::ClientRequest request) override;
  void ListKeys(wire::KeyListRequest, Listed listed) override { listed({}); }
  void Admin(wire::AdminRequest, Answered answered) override { answered({}); }
  void Publish(wire::Publication publication) override;
  wire::NodeStatus Status() override;
  std::string Metrics(bool /*with_names*/) override { return {}; }
  const ring::Layout& layout() override { return node_.layout(); }
  Now now() override { return setting_.now(); }

 private:
  class Connection;
  static constexpr uint64_t kTickets = uint64_t{1} << 54;
  static constexpr uint64_t kAdmittedTickets = kTickets + kTickets / 2;

  // server::ChangeHost.
  std::vector<server::ChangeTail::Member> Followed() override;
  eddy::Status AskMember(NodeId member, wire::AdminRequest question) override;
  const node::BucketTable& Buckets() override { return *setting_.buckets; }

  void Send(NodeId to, AdminMessage message);
  void Evict();
  uint64_t NewTicket(Done done);
  // The injected bugs. False: the request does not go to the node now.
  bool PlantInRequest(wire::ClientRequest* request, Done* done);

  const Setting setting_;
  node::Node& node_;
  Random random_;

  MonotonicTime script_clock_;
  server::RespClients clients_;
  server::ChangeDesk change_desk_;
  server::ChangeHub change_hub_;

  std::unique_ptr<SimAdmission> admission_;
  std::map<uint64_t, Done> tickets_;
  uint64_t next_ticket_ = kTickets;
  std::vector<std::unique_ptr<Connection>> connections_;
  bool woken_ = false;
  bool called_node_ = false;  // since the last Serve
  bool stopping_ = false;
  bool gone_ = false;

  std::optional<ConnectionFaults> connection_faults_;  // with Plan::connections
  std::vector<wire::Publication> late_messages_;       // by kInvalidationLate and kMarkerLate
  TableBugs table_bugs_;
  std::vector<std::pair<wire::ClientRequest, Done>> held_back_;  // by PlantedBug::kWriteBehind
  std::map<std::string, wire::ClientRequest> first_puts_;        // for PlantedBug::kEvictedReturns
};

}  // namespace eddy::sim

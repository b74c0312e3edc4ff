// Injects a plan's lasting faults, while a probe on each node writes shared keys. Once the cluster
// has had kSettleMax to adapt, and until the faults end, it checks:
//
//   served     every probe succeeds at its first attempt on each node that MustServe
//   prompt     no linearizable write at another
//              node waits for a slow node, unless links are cut;
//              with a sickness (tests/simulator/availability/sickness.h), no probe at another
//              node waits
//   honest     a node that serves its probes does not tell health checks that it lacks a leader
//   elections  neither a log nor a linearizable key keeps electing leaders
//
// No process ends in such a run, so at no time may a node hear that a peer closed its connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/availability/probe.h"
#include "tests/simulator/availability/sickness.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/tunnels.h"

namespace eddy::sim {

class Availability {
 public:
  // All of it outlives this object.
  struct Setting {
    World* world = nullptr;
    const Plan* plan = nullptr;  // with lasting faults
    const ring::Layout* layout = nullptr;
    const std::vector<std::unique_ptr<SimNode>>* nodes = nullptr;
    Network* network = nullptr;
    PlantedBug bug = PlantedBug::kNone;
    std::function<void(Probe)> send;
    std::function<void(std::string what)> fail;
  };

  static constexpr Duration kSettleMax = std::chrono::seconds(12);

  explicit Availability(Setting setting);

  // For Event::Kind::kAvailability, which it schedules itself.
  void Tick();
  // Ends the faults and the probes.
  void Heal();

  void NoteSent(NodeIndex from, const wire::PeerMessage& message);
  void NoteClosed(NodeIndex at, NodeIndex peer) const;

  std::map<std::string, uint64_t> Counters() const;

 private:
  enum class Stage : uint8_t { kHealthy, kSettling, kChecking, kHealed };
  struct Client {
    NodeIndex node;
    bool must_be_served = false;
    size_t probes = 0;
    VirtualTime next_at = {};
    std::optional<VirtualTime> waits_since = {};
  };
  struct Elections {
    NodeIndex candidate;
    lattice::Round round;
    uint32_t repeats = 0;
  };

  void ScheduleTick();
  void SetFaults(bool on);
  void TickClient(Client* client);
  void CheckReply(const Client& client, Duration took, const std::string& error);
  void Fail(const std::string& what) const;

  const Setting setting_;
  World& world_;
  const LastingFaults& faults_;
  Tunnels tunnels_;
  std::optional<Sickness> sickness_;
  Duration settle_time_ = kSettleMax;

  Stage stage_ = Stage::kHealthy;
  bool tunnels_closed_ = false;
  std::vector<Client> clients_;                 // never resized
  std::map<std::string, Elections> elections_;  // by encoded key
  uint64_t probes_checked_ = 0;
};

}  // namespace eddy::sim

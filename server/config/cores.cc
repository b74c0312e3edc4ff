#include "server/config/cores.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "ring/machine.h"
#include "storage/trees/hash_tree.h"

namespace eddy::server {

namespace {

// Each port of a complete configuration, and what every further core adds to it.
std::array<std::pair<uint16_t*, unsigned>, 7> PortsAndSteps(Config* node) {
  return {{{&node->native, kPortsPerCore},
           {&*node->peer, kPortsPerCore},
           {&node->resp, kPortsPerCore},
           {&node->http, kPortsPerCore},
           {&*node->shard, kPortsPerCore},
           {&node->standalone, 1},
           {&node->sentinel, 1}}};
}

std::array<std::pair<std::optional<uint16_t>*, unsigned>, 5> AnnouncedPortsAndSteps(Config* node) {
  return {{{&node->announce.native, kPortsPerCore},
           {&node->announce.resp, kPortsPerCore},
           {&node->announce.http, kPortsPerCore},
           {&node->announce.shard, kPortsPerCore},
           {&node->announce.standalone, 1}}};
}

}  // namespace

Config ConfigOfCore(Config node, unsigned core) {
  *node.memory_limit_bytes /= node.cores;
  node.background_bytes_per_second /= node.cores;
  node.hint_bytes_max /= node.cores;
  node.outbox_bytes_max /= node.cores;
  if (node.cores > 1) node.pid_file.clear();
  if (core == 1) return node;
  node.name += fmt::format(".core{}", core);
  if (!node.replaces.empty()) node.replaces += fmt::format(".core{}", core);
  node.data_dir += fmt::format("/core{}", core);
  for (const auto& [port, step] : PortsAndSteps(&node)) {
    if (*port != 0) *port = static_cast<uint16_t>(*port + (core - 1) * step);
  }
  for (const auto& [port, step] : AnnouncedPortsAndSteps(&node)) {
    if (port->value_or(0) != 0) *port = static_cast<uint16_t>(**port + (core - 1) * step);
  }
  return node;
}

unsigned PartitionBitsForCores(const Config& node) {
  // Leaves eight for each member when the cluster has grown to four times its size.
  constexpr size_t kPartitionsPerMember = 32;
  // Of a core's memory, what the hash trees may take.
  constexpr uint64_t kTreesPart = 16;
  if (node.cores == 1) return ring::kPartitionBitsDefault;
  const size_t members = node.cores * node.seeds.size();
  const uint64_t affordable = *node.memory_limit_bytes / node.cores / kTreesPart /
                              (sizeof(storage::HashTree) * node.buckets.ReplicaCounts().size());
  unsigned bits = ring::kPartitionBitsDefault;
  while (bits < ring::kPartitionBitsMax && (size_t{1} << bits) < kPartitionsPerMember * members &&
         (uint64_t{2} << bits) <= affordable) {
    ++bits;
  }
  return bits;
}

std::vector<ConfigError> CheckCores(const Config& node) {
  std::vector<ConfigError> errors;
  if (node.cores == 1) return errors;
  const auto refuse = [&](std::string_view why) {
    errors.push_back({"", fmt::format("cores = {}: {}", node.cores, why)});
  };
  std::set<std::string_view> zones = {node.zone};
  for (const Seed& seed : node.seeds) zones.insert(seed.zone);
  zones.erase("");
  const unsigned n = node.buckets.defaults().n;
  if (node.zone.empty() || zones.size() < n) {
    refuse(fmt::format(
        "only zones keep the {0} replicas of a key on different machines. Give this node a zone, "
        "and seeds of {0} zones, as n1@host:7401/z1; a machine may be a zone",
        n));
  }
  std::set<unsigned> ports;
  bool ports_fit = true;
  Config first_core = node;
  for (const auto& [first, step] : PortsAndSteps(&first_core)) {
    for (unsigned core = 0; *first != 0 && core < node.cores; ++core) {
      const unsigned port = *first + core * step;
      ports_fit = ports_fit && port <= UINT16_MAX && ports.insert(port).second;
    }
  }
  for (const auto& [port, step] : AnnouncedPortsAndSteps(&first_core)) {
    ports_fit = ports_fit && port->value_or(0) + (node.cores - 1) * step <= UINT16_MAX;
  }
  if (!ports_fit) {
    refuse(
        fmt::format("each further core adds {} to the ports, which then collide or pass 65535: "
                    "choose lower ports with different last two digits",
                    kPortsPerCore));
  }
  const Config last = ConfigOfCore(node, node.cores);
  if (last.name.size() > ring::kMemberNameBytesMax)
    refuse(fmt::format("'{}' is too long a name: give the node a shorter one", last.name));
  if (const auto plan = PlanMemory(NeedsOf(last)); !plan)
    refuse("each core's share of " + plan.error().text);
  return errors;
}

std::string_view NodeOfCore(std::string_view member) { return ring::MachineOf(member); }

}  // namespace eddy::server

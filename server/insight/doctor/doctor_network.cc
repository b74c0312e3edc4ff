#include "server/insight/doctor/doctor_network.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "ring/region.h"
#include "server/insight/doctor/doctor_regions.h"
#include "wire/hello.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// A node is slow if its usual reply takes this long, and this many times as long as is typical.
constexpr uint64_t kSlowMicroseconds = 10'000;
constexpr uint64_t kSlowTimes = 4;
// Where UDP is blocked, TCP answers every probe. Fewer than so many are just late datagrams.
constexpr uint64_t kTcpAnswersMin = 5;

// What one node's reads, or writes, usually take another one, in microseconds, and those of the
// typical other node.
struct Wait {
  uint64_t time = 0;
  uint64_t others = 0;
};

// Nothing where `observer` says nothing of it, or finds it no slower than others.
std::optional<Wait> FindSlow(const NodeFacts& observer, const std::string& name,
                             const char* figure) {
  if (!observer.cluster || !observer.cluster->contains("members")) return std::nullopt;
  std::optional<uint64_t> own;
  const std::string region = ring::ShownRegionName(observer.view.member.region);
  std::vector<uint64_t> others;
  for (const Json& member : observer.cluster->at("members")) {
    const std::string other = member.value("name", "");
    const auto time = ReportedFigure(member, figure);
    if (!time) continue;
    if (other == name) {
      own = time;
    } else if (other != observer.view.member.name) {
      const bool is_near = member.value("region", region) == region;
      if (is_near && member.value("reachable", true)) others.push_back(*time);
    }
  }
  if (!own || others.empty()) return std::nullopt;
  // The median, because in a large cluster some node is always far quicker than most.
  std::ranges::sort(others);
  const uint64_t typical = others[(others.size() - 1) / 2];
  const bool slow = *own >= kSlowMicroseconds && *own >= kSlowTimes * typical;
  return slow ? std::optional(Wait{*own, typical}) : std::nullopt;
}

}  // namespace

void ExamineNetwork(Diagnosis* diagnosis, std::string& good) {
  const std::vector<NodeFacts>& nodes = diagnosis->nodes();
  if (!std::ranges::all_of(nodes, [](const NodeFacts& node) { return node.view.ready(); })) {
    good = "the nodes that are ready reach each other";
  }
  // Nodes that the same others cannot reach share one finding.
  std::map<std::vector<std::string>, std::vector<const wire::MemberStatus*>> unreached;
  for (const NodeFacts& target : nodes) {
    const wire::MemberStatus& member = target.view.member;
    std::vector<std::string> observers;
    for (const NodeFacts& node : nodes) {
      if (!node.view.status || !target.view.ready()) continue;
      const auto& members = node.view.status->members;
      const auto seen = std::ranges::find(members, member.id, &wire::MemberStatus::id);
      if (seen == members.end() || seen->reachable) continue;
      if (member.region != node.view.member.region &&
          IsLinkCut(nodes, node.view.member.region, member.region)) {
        good = "nodes reach each other, except between the regions above";
      } else {
        observers.push_back(node.view.member.name);
      }
    }
    if (!observers.empty()) unreached[observers].push_back(&member);
  }
  for (const auto& [observers, targets] : unreached) {
    std::vector<std::string> names;
    for (const wire::MemberStatus* target : targets) names.push_back(target->name);
    diagnosis->Problem(fmt::format("{} cannot reach {}, which {} ready", Listed(observers),
                                   Listed(names), names.size() == 1 ? "is" : "are"),
                       {"check the network and the firewall between them: TCP and UDP on port {}",
                        targets.front()->doors.peer});
  }
  std::vector<std::string> by_tcp;
  uint64_t answers = 0;
  for (const NodeFacts& node : nodes) {
    const uint64_t own = CounterOf(node.view, "gossip_answers_by_connection").value_or(0);
    // A tunnel carries no datagrams, and has its own finding.
    if (own < kTcpAnswersMin || CounterOf(node.view, "now_tunnels") > 0U) continue;
    by_tcp.push_back(node.view.member.name);
    answers += own;
  }
  if (answers == 0) return;
  diagnosis->Warning(fmt::format("{} got {} answers to probes by TCP only since {} started",
                                 Listed(by_tcp), answers, by_tcp.size() == 1 ? "it" : "they"),
                     "if this number grows, packets are lost or UDP is blocked: check the network, "
                     "and that the peer port is open for UDP");
}

void ExamineSpeed(Diagnosis* diagnosis, std::string&) {
  struct Slow {
    std::vector<std::string> observers;
    std::map<std::string_view, Wait> waits;  // by what is waited for; the longest
  };
  // A slow node finds all others slow, so its reports are ignored.
  std::set<std::string> sure;
  // Members of other regions are slow because they are far away.
  const auto region_of = [&](const std::string& name) {
    const auto name_of = [](const NodeFacts& node) { return node.view.member.name; };
    return std::ranges::find(diagnosis->nodes(), name, name_of)->view.member.region;
  };
  const auto look = [&](const std::string& name) {
    Slow slow;
    for (const NodeFacts& observer : diagnosis->nodes()) {
      const std::string& by = observer.view.member.name;
      if (by != name && sure.contains(by)) continue;
      if (observer.view.member.region != region_of(name)) continue;
      bool found = false;
      for (const auto& [figure, work] :
           {std::pair("read_us", "reads"), std::pair("write_us", "writes")}) {
        const auto wait = FindSlow(observer, name, figure);
        if (!wait) continue;
        found = true;
        Wait& most = slow.waits[work];
        most = {std::max(most.time, wait->time), std::max(most.others, wait->others)};
      }
      if (found) slow.observers.push_back(by);
    }
    return slow;
  };
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    if (look(name).observers.size() > 1) sure.insert(name);
  }
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    const Slow slow = look(name);
    if (slow.observers.empty() && node.view.status &&
        node.view.status->penalty == wire::Penalty::kSlow) {
      diagnosis->Warning(fmt::format("{} has recently been much slower than the other nodes", name),
                         {"check its disk and network; it leads keys and databases again when "
                          "its penalty ends, unless you run '{}'",
                          Command("eddyctl leader avoid {}", name)});
    }
    if (slow.observers.empty() || (!node.view.status && !node.view.member.reachable)) continue;
    std::vector<std::string> waits;
    for (const auto& [work, wait] : slow.waits) {
      waits.push_back(fmt::format("{:.1f} ms for its {} ({:.1f} ms for other nodes)",
                                  static_cast<double>(wait.time) / 1'000, work,
                                  static_cast<double>(wait.others) / 1'000));
    }
    const std::string& first = slow.observers.front();
    const bool one_way =
        slow.observers.size() == 1 && first != name && diagnosis->nodes().size() > 2;
    diagnosis->Warning(
        fmt::format("{} is slow: {} wait{} {}", name, Listed(slow.observers),
                    slow.observers.size() == 1 ? "s" : "", fmt::join(waits, " and ")),
        one_way ? Advice("no other node finds it slow: check the network between {} and {}, unless "
                         "{} itself has just stalled, for example in a long Lua script",
                         first, name, first)
                : Advice("clients wait for it when it leads their key or a quorum needs it; check "
                         "its disk, load and packet loss, and meanwhile let other nodes lead: {}",
                         Command("eddyctl leader avoid {}", std::string(ring::MachineOf(name)))));
  }
}

// One finding for each pair of machines, however many cores they have.
void ExamineTunnels(Diagnosis* diagnosis) {
  const auto machine = [](const std::string& name) { return std::string(ring::MachineOf(name)); };
  std::map<std::pair<std::string, std::string>, std::set<std::string>> links;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (!node.process) continue;
    const std::string own = machine(node.view.member.name);
    for (const Json& tunnel : node.process->value("tunnels", Json::array())) {
      const std::string peer = machine(tunnel.value("peer", ""));
      links[std::minmax(own, peer)].insert(machine(tunnel.value("relay", "")));
    }
  }
  for (const auto& [ends, relays] : links) {
    diagnosis->Warning(
        fmt::format("the link between {} and {} is broken: they use a tunnel through {}",
                    ends.first, ends.second,
                    Listed(std::vector<std::string>(relays.begin(), relays.end()))),
        "check the network and the firewall between them: TCP and UDP on the peer ports; they "
        "return to the direct link once it has worked for 30 seconds");
  }
}

}  // namespace eddy::insight

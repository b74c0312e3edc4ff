#include "server/insight/doctor/doctor_machines.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "ring/machine.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

// Of two writes at different nodes within this time, last-writer-wins may keep the earlier one.
// Values also expire that much too early or too late.
constexpr milliseconds kClocksApartWarning{500};
constexpr milliseconds kClocksApartProblem{5'000};
// Free space, which compactions need because they write before they delete.
constexpr uint64_t kDiskPercentWarning = 20;
constexpr uint64_t kDiskPercentProblem = 8;
// Assumed for the storage engine and the peers, if a node does not report its limit of clients.
constexpr uint64_t kOtherFiles = 1000;

std::string Text(const std::optional<Json>& object, const char* name) {
  if (!object) return {};
  const auto found = object->find(name);
  return found != object->end() && found->is_string() ? found->get<std::string>() : "";
}

// Whether a lower weight would move data away from the member, to a machine with room for it.
bool CanShedData(const std::vector<NodeFacts>& nodes, const wire::MemberStatus& member) {
  constexpr size_t kUsualReplicas = 3;
  std::set<std::string_view> machines;
  std::set<std::string_view> zones;
  std::set<std::string_view> zones_with_room;
  for (const NodeFacts& node : nodes) {
    const wire::MemberStatus& other = node.view.member;
    if (other.region != member.region || other.weight == 0) continue;
    machines.insert(ring::MachineOf(other.name));
    zones.insert(other.zone);
    if (ring::MachineOf(other.name) != ring::MachineOf(member.name) &&
        CounterOf(node.view, "now_disk_free_percent").value_or(100) >= kDiskPercentWarning) {
      zones_with_room.insert(other.zone);
    }
  }
  if (machines.size() <= kUsualReplicas) return false;
  return zones.size() > kUsualReplicas ? !zones_with_room.empty()
                                       : zones_with_room.contains(member.zone);
}

}  // namespace

void ExamineClocks(Diagnosis* diagnosis, std::string& good) {
  const NodeFacts* first = nullptr;
  const NodeFacts* last = nullptr;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (const auto wrong = DescribeWrongClock(node.view)) {
      diagnosis->Problem(
          fmt::format("the clock of {}; it uses their time and removes no expired keys", *wrong),
          "set its clock and check NTP (chrony, or timedatectl set-ntp true); the node needs no "
          "restart");
    }
    if (!node.clock) continue;
    if (first == nullptr || node.clock->ahead < first->clock->ahead) first = &node;
    if (last == nullptr || node.clock->ahead > last->clock->ahead) last = &node;
  }
  if (first == nullptr) {
    return diagnosis->Warning("not checked: no node reported its time",
                              "check that the nodes are up, then try again");
  }
  const milliseconds apart = last->clock->ahead - first->clock->ahead;
  const milliseconds uncertain = first->clock->uncertain + last->clock->uncertain;
  good = fmt::format("within {} ms of each other (measured to within {} ms)", apart.count(),
                     uncertain.count());
  const milliseconds at_least = apart - uncertain;
  if (at_least < kClocksApartWarning) return;
  const std::string text =
      fmt::format("{} is {} ms ahead of {} (measured to within {} ms)", last->view.member.name,
                  apart.count(), first->view.member.name, uncertain.count());
  const Advice advice =
      "synchronise the clocks with NTP (chrony, or timedatectl set-ntp true): with clock skew, "
      "last-writer-wins can keep the older write and keys expire early or late";
  if (at_least < kClocksApartProblem) return diagnosis->Warning(text, advice);
  diagnosis->Problem(text, advice);
}

void ExamineDisks(Diagnosis* diagnosis, std::string& good) {
  uint64_t least_percent = 100;
  bool known = false;
  for (const NodeFacts& node : diagnosis->nodes()) {
    const std::string& name = node.view.member.name;
    if (const std::string refuses = Text(node.process, "store_refuses"); !refuses.empty()) {
      diagnosis->Problem(
          fmt::format("{} refuses writes: {}", name, refuses),
          {"check its disk; if the disk is failing, start a replacement node with --replace {}",
           ShellQuoted(name)});
    }
    const bool out_of_space = IsOutOfSpace(node.view);
    if (out_of_space) {
      diagnosis->Problem(
          fmt::format("{} refuses writes other than deletes: {}% of its disk is free, and it keeps "
                      "disk_reserve_percent in reserve",
                      name, CounterOf(node.view, "now_disk_free_percent").value_or(0)),
          "free disk space, enlarge the disk, or add nodes; to gain time, lower "
          "disk_reserve_percent in [storage] and reload the node");
    }
    if (node.process && node.process->value("store_stalled", false)) {
      diagnosis->Warning(fmt::format("the disk of {} does not keep up with its writes", name),
                         "reduce the write load, add nodes, or use a faster disk");
    }
    const auto disk = node.process ? node.process->find("disk") : Json::const_iterator();
    if (!node.process || disk == node.process->end() || !disk->is_object()) continue;
    const std::optional<Json> figures = *disk;
    const auto bytes = ReportedFigure(figures, "bytes");
    const auto free = ReportedFigure(figures, "bytes_free");
    if (!bytes || !free || *bytes == 0) continue;
    known = true;
    // The node's own figure leaves out the blocks that are reserved for root, as df does.
    const uint64_t percent = CounterOf(node.view, "now_disk_free_percent")
                                 .value_or(static_cast<uint64_t>(static_cast<double>(*free) * 100 /
                                                                 static_cast<double>(*bytes)));
    least_percent = std::min(least_percent, percent);
    if (percent >= kDiskPercentWarning || out_of_space) continue;
    const std::string text = fmt::format("{} has {} free ({}%) at {}", name, FormatBytes(*free),
                                         percent, Text(node.process, "data_dir"));
    const Advice advice =
        !CanShedData(diagnosis->nodes(), node.view.member)
            ? Advice("free disk space, enlarge the disk, or add nodes")
            : Advice("free disk space, enlarge the disk, or move data to other nodes: {}",
                     Command("eddyctl cluster set-weight {} {}", name,
                             std::max(node.view.member.weight / 2, 1U)));
    percent < kDiskPercentProblem ? diagnosis->Problem(text, advice)
                                  : diagnosis->Warning(text, advice);
  }
  good = known ? fmt::format("at least {}% free on every node", least_percent)
               : "no node reported a data disk";
}

void ExamineUndoSpace(Diagnosis* diagnosis) {
  // The cores of a machine share its disk.
  std::map<std::string_view, uint64_t> data_bytes;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (CounterOf(node.view, "now_undo_shortened").value_or(0) > 0) {
      diagnosis->Warning(
          fmt::format("{} has shortened its recovery window for lack of disk space",
                      node.view.member.name),
          "free disk space first, because a full node refuses backups; then make a backup now, and "
          "enlarge the disk or lower undo_hours");
    }
    if (CounterOf(node.view, "now_undo_window_seconds").value_or(0) > 0) {
      data_bytes[ring::MachineOf(node.view.member.name)] += node.view.status->data_bytes;
    }
  }
  for (const NodeFacts& node : diagnosis->nodes()) {
    const auto held = data_bytes.find(node.view.member.name);
    if (held == data_bytes.end() || !node.process) continue;
    const auto free =
        ReportedFigure(std::make_optional(node.process->value("disk", Json())), "bytes_free");
    if (!free || *free >= held->second) continue;
    diagnosis->Warning(
        fmt::format("{} has {} free, and needs up to {} to keep the history of a mass delete",
                    held->first, FormatBytes(*free), FormatBytes(held->second)),
        "keep as much space free as the buckets with point_in_time take, or such a delete cannot "
        "be undone");
  }
}

void ExamineFiles(Diagnosis* diagnosis, std::string&) {
  for (const NodeFacts& node : diagnosis->nodes()) {
    const auto most = ReportedFigure(node.process, "open_files_max");
    if (!most || !node.config) continue;
    uint64_t connections = 0;
    for (const Json& setting : node.config->at("settings")) {
      if (setting.at("key") == "connections_max") {
        connections = setting.at("value").get<uint64_t>();
      }
    }
    const uint64_t clients =
        ReportedFigure(node.process, "clients_max").value_or(*most - std::min(*most, kOtherFiles));
    if (clients >= connections) continue;
    diagnosis->Warning(fmt::format("{} may open {} files: enough for {} clients, but "
                                   "connections_max is {}",
                                   node.view.member.name, *most, clients, connections),
                       "raise the limit (LimitNOFILE= in the unit, ulimit -n in a shell), or lower "
                       "connections_max");
  }
}

}  // namespace eddy::insight

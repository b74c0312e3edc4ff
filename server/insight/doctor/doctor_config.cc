#include "server/insight/doctor/doctor_config.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include <fmt/ranges.h>

#include "ring/machine_count.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;
using NodeNames = std::vector<std::string>;
using NodesByText = std::map<std::string, NodeNames>;

constexpr size_t kSettingsShownMax = 3;

// What the nodes have reported.
struct ReportedConfig {
  void Add(const NodeFacts& node);
  NodeNames With(const std::string& setting, const Json& value) const {
    const auto found = settings.find(setting);
    if (found == settings.end() || !found->second.contains(value.dump())) return {};
    return found->second.at(value.dump());
  }

  NodeNames members;
  std::map<std::string, NodesByText> settings;  // by name and value, those that should be equal
  NodesByText not_obeyed;
  NodeNames with_faults;
  NodesByText wrong_regions;
  NodesByText wrong_partitions;
};

void ReportedConfig::Add(const NodeFacts& node) {
  const std::string& name = node.view.member.name;
  members.push_back(name);
  const std::string region = ring::ShownRegionName(node.view.member.region);
  for (const Json& setting : node.config->at("settings")) {
    const std::string section = setting.at("section").get<std::string>();
    const std::string key = setting.at("key").get<std::string>();
    const Json& value = setting.at("value");
    if (section.starts_with("bucket") || section == "limits" || section == "background" ||
        section == "storage" || key == "auto_join") {
      settings[fmt::format("{}.{}", section, key)][value.dump()].push_back(name);
    }
    if (section == "node" && key == "region" && !value.get<std::string>().empty() &&
        value != region) {
      wrong_regions[fmt::format("region = {} is ignored for a member of region {}", value.dump(),
                                region)]
          .push_back(name);
    }
  }
  for (const Json& differing : node.config->value("not_obeyed", Json::array())) {
    not_obeyed[differing.get<std::string>()].push_back(name);
  }
  if (const auto ignored = ReportedFigure(node.config, "ignored_partitions");
      ignored && node.view.status) {
    wrong_partitions[fmt::format("partitions = {} is ignored, because the cluster has {}", *ignored,
                                 node.view.status->partitions)]
        .push_back(name);
  }
  if (node.config->value("fault_injection", false)) with_faults.push_back(name);
}

std::string SaySomeSettings(std::span<const std::string> texts) {
  const size_t shown = std::min(texts.size(), kSettingsShownMax);
  return fmt::format(
      "{}{}", fmt::join(texts.first(shown), "; "),
      shown < texts.size() ? fmt::format("; and {} more", texts.size() - shown) : "");
}

void ExamineRiskySettings(Diagnosis* diagnosis, const ReportedConfig& reported) {
  const auto ending = [](const NodeNames& names) { return names.size() == 1 ? "s" : ""; };
  if (const NodeNames names = reported.With("storage.engine", "memory"); !names.empty()) {
    diagnosis->Warning(fmt::format("{} keep{} everything in memory", Listed(names), ending(names)),
                       "engine = \"memory\" is for tests: a node loses its data when it restarts");
  }
  for (const char* durability : {"os", "memory"}) {
    const NodeNames names = reported.With("storage.durability", durability);
    if (names.empty()) continue;
    diagnosis->Warning(
        fmt::format("{} acknowledge{} writes before they are on disk (durability = \"{}\")",
                    Listed(names), ending(names), durability),
        "set durability = \"sync\", unless you can accept losing the most recent writes when "
        "several machines fail at once");
  }
  if (const NodeNames names = reported.With("background.anti_entropy_seconds", 0); !names.empty()) {
    diagnosis->Warning(fmt::format("anti-entropy is turned off on {}", Listed(names)),
                       "set anti_entropy_seconds in [background], for example to 60");
  }
  if (reported.with_faults.empty()) return;
  diagnosis->Problem(fmt::format("fault injection is enabled on {}: clients can break the network",
                                 Listed(reported.with_faults)),
                     "restart without --enable-fault-injection, unless this is a test cluster");
}

void ExamineIgnoredSettings(Diagnosis* diagnosis, const ReportedConfig& reported) {
  std::map<NodeNames, std::vector<std::string>> by_nodes;
  for (const auto& [text, names] : reported.not_obeyed) by_nodes[names].push_back(text);
  for (const auto& [names, texts] : by_nodes) {
    const bool of_rate = texts.front().starts_with("background.");
    diagnosis->Warning(
        fmt::format("the configuration of {} is not obeyed: {}", Listed(names),
                    SaySomeSettings(texts)),
        {"the cluster-wide setting overrides it; remove it from the node's configuration, or "
         "apply it to the whole cluster with '{}'",
         of_rate ? Command("eddyctl settings set") : Command("eddyctl bucket set")});
  }
  for (const auto& [text, names] : reported.wrong_partitions) {
    diagnosis->Warning(fmt::format("on {}, {}", Listed(names), text),
                       "the number is fixed at bootstrap: correct the setting, or restore a backup "
                       "into a new cluster with that number");
  }
  for (const auto& [text, names] : reported.wrong_regions) {
    diagnosis->Warning(fmt::format("on {}, {}", Listed(names), text),
                       "correct region in [node], because a replacement would join with it");
  }
}

// Settings that divide the nodes in the same way usually have one cause, such as an old file.
void ExamineDifferences(Diagnosis* diagnosis, const ReportedConfig& reported) {
  struct Differences {
    std::vector<std::string> texts;
    bool moves_replicas = false;
    bool has_bucket = false;
  };
  std::map<std::set<NodeNames>, Differences> by_division;
  for (const auto& [setting, values] : reported.settings) {
    size_t said = 0;
    std::set<NodeNames> division;
    std::vector<std::string> parts;
    for (const auto& [value, names] : values) {
      said += names.size();
      division.insert(names);
      parts.push_back(fmt::format("{} on {}", value, Listed(names)));
    }
    // Nodes that do not know a bucket use the defaults for it.
    if (setting.starts_with("bucket.") && said < reported.members.size()) {
      parts.emplace_back("not set on the others");
    }
    if (parts.size() < 2) continue;
    Differences& differences = by_division[division];
    const bool is_n = setting.starts_with("bucket") && setting.ends_with(".n");
    differences.moves_replicas |= is_n;
    differences.has_bucket |= setting.starts_with("bucket");
    differences.texts.insert(is_n ? differences.texts.begin() : differences.texts.end(),
                             fmt::format("{} is {}", setting, fmt::join(parts, ", ")));
  }
  for (const auto& [division, differences] : by_division) {
    if (differences.moves_replicas) {
      diagnosis->Problem(SaySomeSettings(differences.texts),
                         {"n decides which nodes are replicas of a key: give the whole cluster one "
                          "value, as '{}' describes",
                          Command("eddyctl help bucket")});
    } else if (differences.has_bucket) {
      diagnosis->Warning(SaySomeSettings(differences.texts),
                         {"give the whole cluster one value for each bucket property, as '{}' "
                          "describes, and set the same other values on all nodes",
                          Command("eddyctl help bucket")});
    } else {
      diagnosis->Warning(SaySomeSettings(differences.texts),
                         "set the same value on all nodes, unless the difference is intended");
    }
  }
}

}  // namespace

void ExamineConfiguration(Diagnosis* diagnosis, std::string& good) {
  ReportedConfig reported;
  for (const NodeFacts& node : diagnosis->nodes()) {
    // A node outside the cluster lacks its settings, and has a finding of its own.
    const bool is_outside = node.cluster && !node.cluster->value("member", true);
    if (node.config && (!is_outside || diagnosis->nodes().size() == 1)) reported.Add(node);
  }
  ExamineRiskySettings(diagnosis, reported);
  ExamineIgnoredSettings(diagnosis, reported);
  ExamineDifferences(diagnosis, reported);
  const size_t nodes = ring::CountMachines(reported.members);
  good = nodes == 0 ? "not checked: no node reported its configuration"
                    : fmt::format("consistent on {} node{}", nodes, nodes == 1 ? "" : "s");
}

}  // namespace eddy::insight

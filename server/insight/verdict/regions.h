// The regions of a cluster as its members show them, and the verdict on a cluster that has several.
// Names are as layouts store them. Pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "ring/layout.h"
#include "server/insight/verdict/health.h"
#include "wire/hello.h"

namespace eddy::insight {

// Beyond this a lag is worth a warning.
inline constexpr std::chrono::seconds kLagWarning{30};

// See server/admin/changes/region_rename.h.
inline constexpr std::string_view kRenamedRegionSetting = "renamed_region";

struct RegionView {
  struct Link {
    std::string to;
    std::optional<uint64_t> lag_ms = {};  // the tightest bound that any member knows
    uint64_t outbox_bytes = 0;            // of all members that answer
    bool has_gap = false;
    bool is_cut = false;  // both regions have ready members, and those do not reach each other
  };

  std::string name;
  size_t members = 0;
  size_t answering = 0;
  size_t ready = 0;
  bool is_arbiter = false;
  // The members that answer are a majority of its machines.
  bool can_vote = false;
  // Some region sends the commands of buckets with this home elsewhere.
  bool is_replaced_as_home = false;
  bool is_promoted = false;      // it serves buckets with failover = "vote" without the vote
  std::vector<Link> links = {};  // to each other region, if both hold data
};

bool IsPromoted(const NodeView& view);
bool SpansRegions(const std::vector<NodeView>& views);
std::vector<NodeView> ViewsIn(const std::vector<NodeView>& views, const std::string& region);
// The one whose replicas the layout lists.
std::string RegionOf(const ring::Layout& layout, const std::vector<NodeView>& views);

// In the order in which they were added.
std::vector<RegionView> DescribeRegions(const std::vector<NodeView>& views);
// Whether the members that answer can change members and settings.
bool CanDecide(const std::vector<RegionView>& regions);
// Whether no ready member of one region reaches a ready member of the other, although both have
// one.
bool IsCut(const std::vector<NodeView>& views, const std::string& from, const std::string& to);

// "0.3 s", "2 min" or "unknown".
std::string SayLag(std::optional<uint64_t> lag_ms);
// "eu to us 0.3 s, us to eu 0.2 s".
std::string SayLags(const std::vector<RegionView>& regions);
nlohmann::ordered_json ToJson(const std::vector<RegionView>& regions);

// Judges each region like a cluster of its own. Requires SpansRegions.
Health JudgeRegions(const ring::Layout& layout, const std::vector<NodeView>& views);

// Why the node's region may lack writes that are older than `most`; nullopt: it has them all.
std::optional<std::string> WhyBehind(const wire::NodeStatus& status,
                                     std::chrono::milliseconds most);

}  // namespace eddy::insight

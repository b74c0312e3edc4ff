// The releases of Eddy, and which of them may share a cluster. All have the same protocol version,
// so only Hello::software tells them apart. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/core.h>

namespace eddy::wire {

struct Release {
  std::string_view version;
  uint32_t format = 0;  // the newest disk format that it reads
};

// Only neighbours in this list may share a cluster.
inline constexpr auto kReleases = std::to_array<Release>(
    {{"0.1", 8}, {"0.2", 11}, {"0.3", 15}, {"0.4", 18}, {"0.5", 19}, {"0.6", 20}, {"0.7", 21}});
inline constexpr Release kPreviousRelease = kReleases[kReleases.size() - 2];

// From this common format on, buckets have rows, indexes and metadata by default, and every member
// recognises the id of an HTTP write.
inline constexpr uint32_t kFormatOfRows = 21;
// From this common format on, every member knows the records and messages that keep Redis's types
// exact through partitions and crashes.
inline constexpr uint32_t kFormatOfExactTypes = 21;

// The index in kReleases. Unknown software counts as the last release.
inline size_t ReleaseIndexOf(std::string_view software) {
  for (size_t index = 0; index < kReleases.size(); ++index) {
    if (software.starts_with(fmt::format("eddyd {}.", kReleases[index].version))) return index;
  }
  return kReleases.size() - 1;
}

inline uint32_t FormatReadBy(std::string_view software) {
  return kReleases[ReleaseIndexOf(software)].format;
}

// What to do about a node that a cluster with this common format refuses as too old.
inline std::string AdviceForOldNode(uint32_t common_format) {
  if (common_format > kPreviousRelease.format) {
    return "the cluster's upgrade is finished, so install the cluster's version on that node";
  }
  return fmt::format(
      "upgrade every node to {} first, one release at a time, or stop all nodes and upgrade them "
      "together",
      kPreviousRelease.version);
}

// The entry of the cluster's history that holds an upgrade. Nodes act on this text, so it must
// never change.
inline std::string UpgradeHoldEntry(uint32_t common_format) {
  return fmt::format("the upgrade is held at format {}", common_format);
}

}  // namespace eddy::wire

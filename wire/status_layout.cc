#include "wire/status_layout.h"

#include <bit>

namespace eddy::wire {

namespace {

Result<ring::LayoutParts> PartsIn(const NodeStatus& status) {
  // An older node names the first owner of each, and that alone.
  const size_t partitions = status.partitions != 0 ? status.partitions : status.owners.size();
  if (!std::has_single_bit(partitions)) {
    return Fail(Code::kCorruption,
                "the status of a node does not list the replicas of every partition");
  }
  ring::LayoutParts parts;
  parts.version = status.layout_version;
  // Of no interest to a client; any will do.
  if (parts.version > 1) parts.origin = Hash128(status.cluster);
  parts.partition_bits = static_cast<unsigned>(std::countr_zero(partitions));
  for (const MemberStatus& member : status.members) {
    // One that was removed may have left its name to another, and holds its place until the data
    // has moved.
    const bool removed = member.standing == Standing::kRemoved;
    parts.members.push_back({.id = member.id,
                             .name = removed ? member.id.ToHex() : member.name,
                             .zone = member.zone,
                             .weight = IsFar(status, member) ? 0 : member.weight,
                             .doors = member.doors});
  }
  for (const uint32_t owner : status.owners) {
    parts.owners.push_back(ring::MemberIndex{static_cast<uint16_t>(owner)});
  }
  return parts;
}

}  // namespace

bool IsFar(const NodeStatus& status, const MemberStatus& member) {
  return !status.regions.empty() && !status.owners.empty() &&
         member.region != status.members.at(status.owners.front()).region;
}

bool MixesZones(const NodeStatus& status) {
  if (status.layout_newest <= status.layout_version) return false;
  const auto parts = PartsIn(status);
  return parts && !ring::Layout::Make(*parts) && ring::Layout::MakeBlend(*parts);
}

Result<ring::Layout> LayoutOf(const NodeStatus& status) {
  auto parts = PartsIn(status);
  if (!parts) return std::unexpected(parts.error());
  auto layout = ring::Layout::MakeBlend(*std::move(parts));
  if (!layout) {
    return Fail(Code::kCorruption, "the status of a node shows no layout: " + layout.error().text);
  }
  return layout;
}

}  // namespace eddy::wire

#include "tools/backup/restore/rewound_nodes.h"

#include <algorithm>
#include <set>

#include "ring/coverage.h"
#include "ring/machine.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"
#include "tools/backup/create/backup_coverage.h"

namespace eddy::tools {

Status RewoundNodes::Add(BackupReader::Directory checkpoint) {
  const auto last = storage::PeekIdentity(checkpoint.engine.get());
  if (!last) return std::unexpected(last.error());
  auto state = storage::ReadUndoState(checkpoint.engine.get());
  if (!state) return std::unexpected(state.error());
  const bool reaches = std::ranges::any_of(state->windows, [&](const auto& window) {
    return state->Since(window.first).value_or(UINT64_MAX) <= options_.tick;
  });
  if (reaches) {
    auto rewound = storage::Rewind(std::move(checkpoint.engine), options_);
    if (!rewound) return std::unexpected(rewound.error());
    checkpoint.engine = std::move(*rewound);
    const auto then = storage::PeekIdentity(checkpoint.engine.get());
    if (!then) return std::unexpected(then.error());
    auto stored = DecodeSettingsRow(then->settings);
    if (!stored) return std::unexpected(stored.error());
    if (stored->version > settings_.version) settings_ = std::move(*stored);
    if (const auto layouts = ring::LayoutHistory::Decode(then->layouts)) {
      const std::pair versions(uint64_t{layouts->epoch()}, layouts->oldest().version());
      if (versions > layout_versions_) {
        layouts_ = then->layouts;
        layout_versions_ = versions;
        layouts_from_ = last->node;
      }
    }
  }
  nodes_.emplace(last->node, Checkpoint{.directory = std::move(checkpoint),
                                        .state = std::move(*state),
                                        .last_layouts = last->layouts});
  return {};
}

std::optional<uint64_t> RewoundNodes::Since(NodeId node, Buckets buckets) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return std::nullopt;
  uint64_t latest = 0;
  for (const std::string& bucket : buckets) {
    const auto since = found->second.state.Since(bucket);
    if (!since) return std::nullopt;
    latest = std::max(latest, *since);
  }
  return latest;
}

std::vector<std::vector<ring::Member>> RewoundNodes::MembersIn(const std::string& layouts) const {
  const auto history = ring::LayoutHistory::Decode(layouts);
  if (!history) return {members_};
  std::vector<std::vector<ring::Member>> lists;
  for (const ring::Layout& layout : history->live()) {
    lists.push_back(layout.members());
    std::erase_if(lists.back(), [&](const ring::Member& member) {
      return !layout.RegionOf(member).holds_data();
    });
  }
  return lists;
}

uint64_t RewoundNodes::EarliestUnder(const std::string& layouts, Buckets buckets,
                                     const BucketSettings& properties) const {
  if (const auto history = ring::LayoutHistory::Decode(layouts)) {
    const auto since_of = [&](const ring::Member& member) { return Since(member.id, buckets); };
    uint64_t earliest = 0;
    for (const ring::Layout& layout : history->live()) {
      earliest = std::max(earliest, CoverageOfBuckets(layout, properties, buckets,
                                                      ring::PartitionsUsing(*history, layout))
                                        .EarliestTick(since_of)
                                        .value_or(UINT64_MAX));
    }
    return earliest;
  }
  const auto quorum_of = [&](const std::string& region, size_t machines) {
    size_t least = 0;
    for (const std::string& bucket : buckets) {
      const size_t replicas = std::min(machines, properties.ReplicasIn(bucket, region));
      const size_t quorum = properties.WriteQuorum(bucket, replicas);
      if (quorum > 0 && (least == 0 || quorum < least)) least = quorum;
    }
    return least;
  };
  std::vector<ring::MemberHistory> histories;
  histories.reserve(members_.size());
  for (const ring::Member& member : members_) {
    histories.push_back({.machine = std::string(ring::MachineOf(member.name)),
                         .region = member.region,
                         .since = Since(member.id, buckets)});
  }
  return ring::EarliestCoveredTick(histories, quorum_of).value_or(UINT64_MAX);
}

std::optional<uint64_t> RewoundNodes::FirstCoveredTick(Buckets buckets,
                                                       const BucketSettings& properties) const {
  uint64_t earliest = EarliestUnder(layouts_, buckets, properties);
  if (earliest <= options_.tick) return options_.tick;
  if (const auto source = nodes_.find(layouts_from_); source != nodes_.end()) {
    // Later layouts may no longer have the missing members. Each image ends one period.
    const std::string key = storage::LayoutsRowKey();
    uint64_t begin = options_.tick + 1;
    bool is_found = false;
    const auto visit = [&](const storage::UndoPage& page) {
      for (const storage::UndoImage& image : page.images) {
        if (is_found || image.space != storage::Space::kMeta || image.key != key) continue;
        std::string layouts(image.before);
        if (!storage::UnsealRow(key, &layouts)) continue;
        earliest = std::max(begin, EarliestUnder(layouts, buckets, properties));
        is_found = earliest < page.tick;
        begin = page.tick;
      }
      return !is_found;
    };
    const Checkpoint& node = source->second;
    if (!storage::VisitUndoPagesAfter(node.directory.engine.get(), options_.tick, visit)) {
      return std::nullopt;
    }
    if (!is_found)
      earliest = std::max(begin, EarliestUnder(node.last_layouts, buckets, properties));
  }
  return earliest == UINT64_MAX ? std::nullopt : std::optional(earliest);
}

std::vector<std::string> RewoundNodes::Missing(Buckets buckets,
                                               const BucketSettings& properties) const {
  std::set<std::string> names;
  for (const std::vector<ring::Member>& members : MembersIn(layouts_)) {
    for (const ring::Member& member : members) {
      const auto is_there = [&](const std::string& bucket) {
        return properties.ReplicasIn(bucket, member.region) > 0;
      };
      if (std::ranges::none_of(buckets, is_there)) continue;
      if (Since(member.id, buckets).value_or(UINT64_MAX) > options_.tick) names.insert(member.name);
    }
  }
  return {names.begin(), names.end()};
}

std::vector<BackupReader::Directory> RewoundNodes::TakeReadable(Buckets buckets) && {
  std::vector<BackupReader::Directory> readable;
  for (auto& [id, node] : nodes_) {
    if (Since(id, buckets).value_or(UINT64_MAX) > options_.tick) continue;
    readable.push_back(std::move(node.directory));
  }
  return readable;
}

}  // namespace eddy::tools

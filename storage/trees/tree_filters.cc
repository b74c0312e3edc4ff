#include "storage/trees/tree_filters.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

std::string FiltersRowKey(uint32_t partition) { return fmt::format("filters/{:04x}", partition); }

}  // namespace

TreeFilters::Filters& TreeFilters::FiltersOf(const TreeName& tree) {
  Partition& partition = partitions_[tree.partition];
  return tree.is_being_built ? partition.being_built : partition.known;
}

void TreeFilters::Toggle(const TreeName& tree, const Digest& root, uint64_t token,
                         const Digest& digest) {
  if (blocks_max_ == 0) return;
  Filters& filters = FiltersOf(tree);
  const auto found = filters.find(tree.n);
  if (found != filters.end()) {
    if (found->second.Matches(root)) return found->second.Toggle(token, digest);
    filters.erase(found);
  }
  // A filter can begin only with its tree.
  if (root != Digest()) return;
  if (const size_t blocks = MakeRoom(tree); blocks > 0) {
    filters.try_emplace(tree.n, blocks).first->second.Toggle(token, digest);
  }
}

size_t TreeFilters::MakeRoom(const TreeName& tree) {
  size_t trees = 0;
  for (Partition& partition : partitions_) {
    std::erase_if(partition.known, [](const auto& each) { return each.second.Matches(Digest()); });
    trees += partition.known.size();
    for (const auto& [n, filter] : partition.being_built) {
      if (!partition.known.contains(n)) ++trees;
    }
  }
  const Partition& own = partitions_[tree.partition];
  if (!own.known.contains(tree.n) && !own.being_built.contains(tree.n)) ++trees;
  const size_t blocks = std::min(std::bit_floor(blocks_max_ / trees), InvertibleFilter::kBlocksMax);
  if (blocks == 0) return 0;
  for (Partition& partition : partitions_) {
    for (auto& [n, filter] : partition.known) filter.ShrinkTo(blocks);
    for (auto& [n, filter] : partition.being_built) filter.ShrinkTo(blocks);
  }
  return blocks;
}

void TreeFilters::FinishBuild(uint32_t partition, bool adds) {
  auto& [known, being_built] = partitions_[partition];
  if (!adds) known.clear();
  known.merge(being_built);
  for (auto& [n, filter] : being_built) known.at(n).Add(std::move(filter));
  being_built.clear();
}

std::vector<Digest> TreeFilters::Part(uint32_t partition, uint64_t n, const Digest& root,
                                      uint32_t part) const {
  if (blocks_max_ == 0 || part >= 2 * InvertibleFilter::kBlocksMax) return {};
  if (root == Digest()) return std::vector<Digest>(InvertibleFilter::kBlockCells);
  const Filters& filters = partitions_[partition].known;
  const auto found = filters.find(n);
  if (found == filters.end() || !found->second.Matches(root)) return {};
  return found->second.Part(part);
}

size_t TreeFilters::bytes() const {
  size_t blocks = 0;
  for (const Partition& partition : partitions_) {
    for (const auto& [n, filter] : partition.known) blocks += filter.blocks();
  }
  return blocks * InvertibleFilter::kBlockBytes;
}

size_t TreeFilters::AppendRow(uint32_t partition, WriteBatch* batch) const {
  if (partitions_[partition].known.empty()) return 0;
  std::string row;
  for (const auto& [n, filter] : partitions_[partition].known) {
    AppendVarint(&row, n);
    filter.AppendTo(&row);
  }
  std::string key = FiltersRowKey(partition);
  SealRow(key, &row);
  batch->push_back({Space::kMeta, std::move(key), std::move(row)});
  return batch->back().value->size();
}

void TreeFilters::Load(Engine* engine, uint32_t partition) {
  const std::string key = FiltersRowKey(partition);
  std::string row;
  const Result<Presence> presence = engine->Get(Space::kMeta, key, Tier::kDisk, &row);
  if (presence != Presence::kFound || !UnsealRow(key, &row)) return;
  for (ByteReader reader(row); !reader.AtEnd();) {
    const uint64_t n = reader.Varint();
    std::optional<InvertibleFilter> filter = InvertibleFilter::Read(&reader);
    if (!filter) return;
    const size_t blocks = MakeRoom({.partition = partition, .n = n});
    if (blocks == 0) return;
    filter->ShrinkTo(blocks);
    partitions_[partition].known.insert_or_assign(n, *std::move(filter));
  }
}

}  // namespace eddy::storage

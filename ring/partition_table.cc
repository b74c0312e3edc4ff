#include "ring/partition_table.h"

#include <algorithm>
#include <utility>

namespace eddy::ring {

namespace {

// They follow the formats of a layout, which a decision may also be.
constexpr char kTargetFormat = 4;
constexpr char kStepsFormat = 5;

void AppendNodeIds(std::string* out, const std::set<NodeId>& ids) {
  AppendVarint(out, ids.size());
  for (const NodeId id : ids) {
    AppendBigEndian64(out, id.high);
    AppendBigEndian64(out, id.low);
  }
}

// False unless they ascend, like the next function.
bool ReadNodeIds(ByteReader* reader, std::set<NodeId>* ids) {
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    const NodeId id{reader->BigEndian64(), reader->BigEndian64()};
    if (!ids->empty() && *ids->rbegin() >= id) return false;
    ids->insert(id);
  }
  return reader->ok();
}

bool ReadPartitionNumbers(ByteReader* reader, std::vector<uint32_t>* partitions) {
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    const uint64_t partition = reader->Varint();
    if (partition >= kSlots || (!partitions->empty() && partitions->back() >= partition)) {
      return false;
    }
    partitions->push_back(static_cast<uint32_t>(partition));
  }
  return reader->ok();
}

}  // namespace

std::string Target::Encode() const {
  std::string out(1, kTargetFormat);
  AppendBytes(&out, layout.Encode());
  AppendNodeIds(&out, departed);
  return out;
}

bool Target::IsMeantBy(std::string_view bytes) { return bytes.starts_with(kTargetFormat); }

Result<Target> Target::Decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const bool is_marked = reader.U8() == kTargetFormat;
  const std::string_view encoded = reader.Bytes();
  std::set<NodeId> departed;
  if (!is_marked || !ReadNodeIds(&reader, &departed) || !reader.AtEnd()) {
    return Fail(Code::kCorruption, "not a target layout");
  }
  auto layout = Layout::Decode(encoded);
  if (!layout) return std::unexpected(layout.error());
  return Target{.layout = *std::move(layout), .departed = std::move(departed)};
}

std::string PartitionSteps::Encode() const {
  std::string out(1, kStepsFormat);
  for (const std::vector<uint32_t>* partitions : {&unchanged, &switched, &released}) {
    AppendVarint(&out, partitions->size());
    for (const uint32_t partition : *partitions) AppendVarint(&out, partition);
  }
  return out;
}

bool PartitionSteps::AreMeantBy(std::string_view bytes) { return bytes.starts_with(kStepsFormat); }

Result<PartitionSteps> PartitionSteps::Decode(std::string_view bytes) {
  ByteReader reader(bytes);
  PartitionSteps steps;
  if (reader.U8() != kStepsFormat || !ReadPartitionNumbers(&reader, &steps.unchanged) ||
      !ReadPartitionNumbers(&reader, &steps.switched) ||
      !ReadPartitionNumbers(&reader, &steps.released) || !reader.AtEnd()) {
    return Fail(Code::kCorruption, "not a list of partition steps");
  }
  return steps;
}

PartitionTable::PartitionTable(std::span<const Layout> live, uint64_t serving)
    : target_(live.back().version()),
      target_epoch_(epoch()),
      moving_since_(static_cast<Epoch>(live.front().version())),
      states_(live.back().partition_count(),
              {.serving = serving,
               .former = serving > live.front().version() ? live.front().version() : 0,
               .epoch = static_cast<Epoch>(serving)}) {}

uint64_t PartitionTable::OldestServing() const {
  return std::ranges::min(states_, {}, &PartitionState::serving).serving;
}

uint64_t PartitionTable::OldestInUse() const {
  uint64_t oldest = target_;
  for (const PartitionState& state : states_) {
    oldest = std::min(oldest, state.former != 0 ? state.former : state.serving);
  }
  return oldest;
}

void PartitionTable::Retarget(const std::set<NodeId>& departed) {
  const bool was_settled = OldestInUse() == target_;
  ++target_;
  target_epoch_ = epoch();
  if (was_settled) moving_since_ = epoch();
  departed_.insert(departed.begin(), departed.end());
}

void PartitionTable::Apply(const PartitionSteps& steps) {
  ++steps_;
  const auto may_switch = [this](uint32_t partition) {
    return partition < states_.size() && states_[partition].former == 0 &&
           states_[partition].serving != target_;
  };
  for (const uint32_t partition : steps.released) {
    if (partition < states_.size()) states_[partition].former = 0;
  }
  for (const uint32_t partition : steps.unchanged) {
    if (may_switch(partition)) states_[partition].serving = target_;
  }
  for (const uint32_t partition : steps.switched) {
    if (!may_switch(partition)) continue;
    PartitionState& state = states_[partition];
    state = {.serving = target_, .former = state.serving, .epoch = epoch()};
  }
}

void PartitionTable::ForgetDeparted(std::span<const Layout> live) {
  std::erase_if(departed_, [&](NodeId id) {
    return std::ranges::none_of(live, [&](const Layout& each) { return each.Find(id) != nullptr; });
  });
}

void PartitionTable::AppendTo(std::string* out) const {
  AppendVarint(out, steps_);
  AppendVarint(out, target_epoch_);
  AppendVarint(out, moving_since_);
  AppendNodeIds(out, departed_);
  for (const PartitionState& state : states_) {
    AppendVarint(out, target_ - state.serving);
    AppendVarint(out, state.former == 0 ? 0 : target_ - state.former);
    AppendVarint(out, state.epoch);
  }
}

std::optional<PartitionTable> PartitionTable::Read(ByteReader* reader,
                                                   std::span<const Layout> live) {
  PartitionTable table(live, live.back().version());
  table.steps_ = reader->Varint();
  bool is_valid = table.steps_ <= UINT32_MAX && table.target_ <= UINT32_MAX - table.steps_;
  const auto read_epoch = [&] {
    const uint64_t epoch = reader->Varint();
    is_valid &= epoch <= table.epoch();
    return static_cast<Epoch>(epoch);
  };
  table.target_epoch_ = read_epoch();
  table.moving_since_ = read_epoch();
  is_valid &= ReadNodeIds(reader, &table.departed_);
  for (PartitionState& state : table.states_) {
    const uint64_t serving = reader->Varint();
    const uint64_t former = reader->Varint();
    is_valid &= std::max(serving, former) < live.size() && (former == 0 || former > serving);
    state = {.serving = table.target_ - serving,
             .former = former == 0 ? 0 : table.target_ - former,
             .epoch = read_epoch()};
  }
  if (!is_valid || !reader->ok() || table.OldestInUse() != live.front().version()) {
    return std::nullopt;
  }
  return table;
}

}  // namespace eddy::ring

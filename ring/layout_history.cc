#include "ring/layout_history.h"

#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"

namespace eddy::ring {

namespace {

constexpr uint64_t kFormatWithProgress = 1;
constexpr uint64_t kFormatOfProgressNote = 2;
constexpr uint64_t kFormatWithTable = 3;

// Without a table, writes went to all live layouts. A member read by a new one only after all had
// copied their data for it, and stored that before it told the others. So the newest layout that
// any member read by is complete, and it is later than all that some member may have dropped.
std::optional<PartitionTable> ConvertMemberProgress(ByteReader* reader,
                                                    std::span<const Layout> live) {
  uint64_t serving = live.front().version();
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    const NodeId member{reader->BigEndian64(), reader->BigEndian64()};
    const uint64_t acked = reader->Varint();
    const uint64_t synced = reader->Varint();
    const uint64_t reading = reader->Varint();
    if (live.back().Find(member) == nullptr ||
        std::max({acked, synced, reading}) > live.back().version()) {
      return std::nullopt;
    }
    serving = std::max(serving, reading);
  }
  return PartitionTable(live, serving);
}

}  // namespace

LayoutHistory::LayoutHistory(Layout only)
    : live_{std::move(only)}, table_(live_, newest().version()) {}

const Layout* LayoutHistory::Find(uint64_t version) const {
  if (version < oldest().version() || version > newest().version()) return nullptr;
  return &live_[version - oldest().version()];
}

size_t LayoutHistory::LayoutBytes() const {
  size_t bytes = 0;
  for (const Layout& layout : live_) bytes += layout.Encode().size();
  return bytes;
}

bool LayoutHistory::RemovesMembers() const {
  const auto is_removed = [this](const Member& each) {
    return newest().Find(each.id) == nullptr && !HasDeparted(each.id);
  };
  return std::ranges::any_of(live_, [&](const Layout& layout) {
    return std::ranges::any_of(layout.members(), is_removed);
  });
}

Status LayoutHistory::Add(Target next) {
  if (next.layout.version() != newest().version() + 1 || next.layout.origin() != origin()) {
    return Fail(Code::kConflict, fmt::format("layout version {} does not follow version {}",
                                             next.layout.version(), newest().version()));
  }
  if (IsFull()) return Fail(Code::kBusy, fmt::format("{} layouts are live already", live_.size()));
  table_.Retarget(next.departed);
  live_.push_back(std::move(next.layout));
  return {};
}

void LayoutHistory::Apply(const PartitionSteps& steps) {
  table_.Apply(steps);
  const uint64_t used = table_.OldestInUse();
  if (std::erase_if(live_, [&](const Layout& layout) { return layout.version() < used; }) > 0) {
    table_.ForgetDeparted(live_);
  }
}

Result<bool> LayoutHistory::Join(const LayoutHistory& other) {
  if (other.origin() != origin()) {
    return Fail(Code::kWrongCluster,
                "its layouts are of another cluster, which was bootstrapped separately");
  }
  for (const Layout& layout : other.live_) {
    const Layout* ours = Find(layout.version());
    if (ours != nullptr && ours->digest() != layout.digest()) {
      return Fail(Code::kConflict,
                  fmt::format("its layout version {} is not ours", layout.version()));
    }
  }
  // Each decision includes all before it. Only a layout without a vote can follow an earlier table,
  // and it prevails because the members that knew the later one are lost.
  const bool is_news = other.table_ > table_;
  if (is_news) *this = other;
  return is_news;
}

std::string LayoutHistory::Encode() const {
  std::string out;
  AppendVarint(&out, kFormatWithTable);
  AppendVarint(&out, live_.size());
  for (const Layout& layout : live_) AppendBytes(&out, layout.Encode());
  table_.AppendTo(&out);
  return out;
}

bool LayoutHistory::IsProgressNote(std::string_view bytes) {
  return ByteReader(bytes).Varint() == kFormatOfProgressNote;
}

Result<LayoutHistory> LayoutHistory::Decode(std::string_view bytes, std::span<const Layout> known) {
  const auto corrupt = [](std::string_view what) {
    return Fail(Code::kCorruption, fmt::format("not a layout history: {}", what));
  };
  ByteReader reader(bytes);
  const uint64_t format = reader.Varint();
  if (!reader.ok()) return corrupt("no format");
  if (format != kFormatWithProgress && format != kFormatWithTable) {
    return Fail(Code::kWrongCluster,
                fmt::format("a layout history of format {}, this version knows {}; upgrade this "
                            "node",
                            format, kFormatWithTable));
  }
  std::vector<Layout> live;
  const uint64_t count = reader.Varint();
  if (!reader.ok() || count == 0) return corrupt("its layouts");
  for (uint64_t i = 0; i < count; ++i) {
    const std::string_view encoded = reader.Bytes();
    const auto same = std::ranges::find(known, encoded, &Layout::Encode);
    auto layout = same != known.end() ? Result<Layout>(*same) : Layout::Decode(encoded);
    if (!layout) return std::unexpected(layout.error());
    if (i > 0 && (layout->version() != live.back().version() + 1 ||
                  layout->origin() != live.back().origin() ||
                  layout->partition_bits() != live.back().partition_bits())) {
      return corrupt("its layouts do not follow each other");
    }
    live.push_back(*std::move(layout));
  }
  auto table = format == kFormatWithTable ? PartitionTable::Read(&reader, live)
                                          : ConvertMemberProgress(&reader, live);
  if (!table) return corrupt("the state of its moves");
  if (!reader.AtEnd()) return corrupt("it ends too early or too late");
  return LayoutHistory(std::move(live), *std::move(table));
}

}  // namespace eddy::ring

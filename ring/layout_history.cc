#include "ring/layout_history.h"

#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"

namespace eddy::ring {

namespace {

constexpr uint64_t kFormatWithProgress = 1;
constexpr uint64_t kFormatWithTable = 3;  // 2 is a ProgressNote

}  // namespace

LayoutHistory::LayoutHistory(Layout only) : progress_(only) { live_.push_back(std::move(only)); }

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

uint64_t LayoutHistory::SyncedByAll() const {
  const uint64_t least = progress_.ReachedByAll(&LayoutProgress::synced, live_);
  const bool is_common = progress_.ReachedBySome(&LayoutProgress::synced, live_) == least;
  return is_common ? least : oldest().version();
}

uint64_t LayoutHistory::ReadBySome() const {
  // Once one member reads by a layout, all hold what it gives them and write to it.
  return table_ ? table_->OldestServing()
                : progress_.ReachedBySome(&LayoutProgress::reading, live_);
}

Status LayoutHistory::CheckNext(const Layout& next) const {
  if (next.version() != newest().version() + 1 || next.origin() != origin()) {
    return Fail(Code::kConflict, fmt::format("layout version {} does not follow version {}",
                                             next.version(), newest().version()));
  }
  if (IsFull()) return Fail(Code::kBusy, fmt::format("{} layouts are live already", live_.size()));
  return {};
}

Status LayoutHistory::Add(Layout next) {
  if (table_) return Add(Target{.layout = std::move(next)});
  if (Status ok = CheckNext(next); !ok) return ok;
  live_.push_back(std::move(next));
  progress_.ForgetStrangers(newest());
  DropUnread();
  return {};
}

Status LayoutHistory::Add(Target next) {
  if (Status ok = CheckNext(next.layout); !ok) return ok;
  if (!table_) table_.emplace(newest());
  progress_ = {};
  table_->Retarget(next.departed);
  live_.push_back(std::move(next.layout));
  DropUnread();
  return {};
}

void LayoutHistory::Apply(const PartitionSteps& steps) {
  table_->Apply(steps);
  DropUnread();
}

bool LayoutHistory::Advance(NodeId member, LayoutProgress progress) {
  if (table_ || !progress_.Advance(member, progress, newest())) return false;
  DropUnread();
  return true;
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
  if (table_ || other.table_) {
    // Each decision includes all before it. Only a layout without a vote can follow an earlier
    // table, and it prevails because the members that knew the later one are lost.
    const bool is_news =
        std::tuple(other.newest().version(), other.table_) > std::tuple(newest().version(), table_);
    if (is_news) *this = other;
    return is_news;
  }
  const LayoutHistory before = *this;
  // Each side's oldest is live because all had reached it, so nobody needs what is older.
  const uint64_t first = std::max(oldest().version(), other.oldest().version());
  const uint64_t last = std::max(newest().version(), other.newest().version());
  std::vector<Layout> live;
  for (uint64_t version = first; version <= last; ++version) {
    const Layout* layout = Find(version);
    live.push_back(layout != nullptr ? *layout : *other.Find(version));
  }
  live_ = std::move(live);
  progress_.Join(other.progress_);
  progress_.ForgetStrangers(newest());
  return !(*this == before);
}

void LayoutHistory::DropUnread() {
  const uint64_t read = table_ ? table_->OldestInUse() : ReadByAll();
  if (read == oldest().version()) return;
  if (!table_ && AckedByAll() < newest().version() && RemovesMembers()) return;
  std::erase_if(live_, [&](const Layout& layout) { return layout.version() < read; });
  if (table_) table_->ForgetDeparted(live_);
}

std::string LayoutHistory::Encode() const {
  std::string out;
  AppendVarint(&out, table_ ? kFormatWithTable : kFormatWithProgress);
  AppendVarint(&out, live_.size());
  for (const Layout& layout : live_) AppendBytes(&out, layout.Encode());
  table_ ? table_->AppendTo(&out) : progress_.AppendTo(&out);
  return out;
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
  LayoutHistory history;
  const uint64_t count = reader.Varint();
  if (!reader.ok() || count == 0) return corrupt("its layouts");
  for (uint64_t i = 0; i < count; ++i) {
    const std::string_view encoded = reader.Bytes();
    const auto same = std::ranges::find(known, encoded, &Layout::Encode);
    auto layout = same != known.end() ? Result<Layout>(*same) : Layout::Decode(encoded);
    if (!layout) return std::unexpected(layout.error());
    if (i > 0 && (layout->version() != history.newest().version() + 1 ||
                  layout->origin() != history.origin())) {
      return corrupt("its layouts do not follow each other");
    }
    history.live_.push_back(*std::move(layout));
  }
  if (format == kFormatWithTable) {
    history.table_ = PartitionTable::Read(&reader, history.live_);
    if (!history.table_) return corrupt("its partitions");
  } else {
    auto progress = MemberProgress::Read(&reader, history.newest());
    if (!progress) return corrupt("a member's progress");
    history.progress_ = *std::move(progress);
  }
  if (!reader.AtEnd()) return corrupt("it ends too early or too late");
  return history;
}

}  // namespace eddy::ring

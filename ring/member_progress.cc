#include "ring/member_progress.h"

#include <algorithm>

namespace eddy::ring {

namespace {

constexpr uint64_t kProgressNoteFormat = 2;

void RaiseProgress(const LayoutProgress& to, uint64_t version_max, LayoutProgress* known) {
  known->acked = std::max(known->acked, std::min(to.acked, version_max));
  known->synced = std::max(known->synced, std::min(to.synced, version_max));
  known->reading = std::max(known->reading, std::min(to.reading, version_max));
}

}  // namespace

std::string ProgressNote::Encode() const {
  std::string out;
  AppendVarint(&out, kProgressNoteFormat);
  AppendBigEndian64(&out, newest.high);
  AppendBigEndian64(&out, newest.low);
  AppendVarint(&out, progress.acked);
  AppendVarint(&out, progress.synced);
  AppendVarint(&out, progress.reading);
  return out;
}

std::optional<ProgressNote> ProgressNote::Decode(std::string_view bytes) {
  ByteReader reader(bytes);
  if (reader.Varint() != kProgressNoteFormat) return std::nullopt;
  ProgressNote note;
  note.newest.high = reader.BigEndian64();
  note.newest.low = reader.BigEndian64();
  note.progress = {.acked = reader.Varint(), .synced = reader.Varint(), .reading = reader.Varint()};
  if (!reader.AtEnd()) return std::nullopt;
  return note;
}

MemberProgress::MemberProgress(const Layout& only) {
  const uint64_t version = only.version();
  for (const Member& member : only.members()) {
    members_[member.id] = {.acked = version, .synced = version, .reading = version};
  }
}

LayoutProgress MemberProgress::Of(NodeId member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? LayoutProgress() : found->second;
}

uint64_t MemberProgress::ReachedByAll(Step step, std::span<const Layout> live) const {
  uint64_t reached = live.back().version();
  for (const Member& member : live.back().members()) {
    reached = std::min(reached, Of(member.id).*step);
  }
  return std::max(reached, live.front().version());
}

uint64_t MemberProgress::ReachedBySome(Step step, std::span<const Layout> live) const {
  uint64_t reached = live.front().version();
  for (const auto& [member, progress] : members_) reached = std::max(reached, progress.*step);
  return reached;
}

bool MemberProgress::Advance(NodeId member, LayoutProgress progress, const Layout& newest) {
  if (newest.Find(member) == nullptr) return false;
  LayoutProgress& known = members_[member];
  const LayoutProgress before = known;
  RaiseProgress(progress, newest.version(), &known);
  return known != before;
}

void MemberProgress::Join(const MemberProgress& other) {
  for (const auto& [member, progress] : other.members_) {
    RaiseProgress(progress, UINT64_MAX, &members_[member]);
  }
}

void MemberProgress::ForgetStrangers(const Layout& newest) {
  std::erase_if(members_, [&](const auto& entry) { return newest.Find(entry.first) == nullptr; });
}

void MemberProgress::AppendTo(std::string* out) const {
  AppendVarint(out, members_.size());
  for (const auto& [member, progress] : members_) {
    AppendBigEndian64(out, member.high);
    AppendBigEndian64(out, member.low);
    AppendVarint(out, progress.acked);
    AppendVarint(out, progress.synced);
    AppendVarint(out, progress.reading);
  }
}

std::optional<MemberProgress> MemberProgress::Read(ByteReader* reader, const Layout& newest) {
  MemberProgress read;
  const uint64_t members = reader->Varint();
  if (!reader->ok() || members > kMembersMax) return std::nullopt;
  for (uint64_t i = 0; i < members && reader->ok(); ++i) {
    const NodeId member{reader->BigEndian64(), reader->BigEndian64()};
    const LayoutProgress progress{
        .acked = reader->Varint(), .synced = reader->Varint(), .reading = reader->Varint()};
    const bool ascends = read.members_.empty() || read.members_.rbegin()->first < member;
    const uint64_t furthest = std::max({progress.acked, progress.synced, progress.reading});
    if (!ascends || furthest > newest.version() || newest.Find(member) == nullptr) {
      return std::nullopt;
    }
    read.members_.emplace(member, progress);
  }
  return read;
}

}  // namespace eddy::ring

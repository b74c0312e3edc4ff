#include "node/cluster/layout_log.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"

namespace eddy::cluster {

namespace {

constexpr uint64_t kLogFormat = 1;

}  // namespace

const LayoutNote* LayoutLog::Find(std::string_view change) const {
  const auto found = std::find_if(notes_.rbegin(), notes_.rend(), [&](const LayoutNote& note) {
    return std::ranges::count(note.changes, change) > 0;
  });
  return found == notes_.rend() ? nullptr : &*found;
}

bool LayoutLog::IsAging(const LayoutNote& note) const {
  const auto is_later = [&](const LayoutNote& each) { return each.version > note.version; };
  return std::cmp_greater_equal(std::ranges::count_if(notes_, is_later), kNotesMax / 2);
}

void LayoutLog::Add(LayoutNote note) {
  if (note.changes.size() > kChangesMax) {
    const size_t more = note.changes.size() - (kChangesMax - 1);
    note.changes.resize(kChangesMax - 1);
    note.changes.push_back(fmt::format("and {} more changes", more));
  }
  for (std::string& change : note.changes) change.resize(std::min(change.size(), kTextBytesMax));
  note.by.resize(std::min(note.by.size(), kTextBytesMax));
  notes_.insert(std::move(note));
  KeepLatest();
}

bool LayoutLog::Join(const LayoutLog& other) {
  const std::set<LayoutNote> before = notes_;
  notes_.insert(other.notes_.begin(), other.notes_.end());
  KeepLatest();
  return notes_ != before;
}

void LayoutLog::KeepLatest() {
  while (notes_.size() > kNotesMax) notes_.erase(notes_.begin());
}

std::string LayoutLog::Encode() const {
  std::string out;
  if (notes_.empty()) return out;
  AppendVarint(&out, kLogFormat);
  AppendVarint(&out, notes_.size());
  for (const LayoutNote& note : notes_) {
    AppendVarint(&out, note.version);
    AppendU64(&out, static_cast<uint64_t>(note.at.time_since_epoch().count()));
    AppendBytes(&out, note.by);
    AppendVarint(&out, note.changes.size());
    for (const std::string& change : note.changes) AppendBytes(&out, change);
  }
  return out;
}

Result<LayoutLog> LayoutLog::Decode(std::string_view bytes) {
  LayoutLog log;
  if (bytes.empty()) return log;
  ByteReader reader(bytes);
  const bool known = reader.Varint() == kLogFormat;
  for (uint64_t left = known ? reader.Varint() : 0; left > 0 && reader.ok(); --left) {
    LayoutNote note{.version = reader.Varint()};
    note.at = WallTime(WallClock::duration(static_cast<int64_t>(reader.U64())));
    note.by = reader.Bytes();
    for (uint64_t changes = reader.Varint(); changes > 0 && reader.ok(); --changes) {
      note.changes.emplace_back(reader.Bytes());
    }
    log.Add(std::move(note));
  }
  // One value, one encoding.
  if (!reader.AtEnd() || log.Encode() != bytes) {
    return Fail(Code::kCorruption, "malformed log of layout changes");
  }
  return log;
}

}  // namespace eddy::cluster

#include "storage/features/outbox_rows.h"

#include <algorithm>
#include <charconv>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kOutboxPages = "outbox/";
constexpr std::string_view kOutboxPagesEnd = "outbox0";  // '0' follows '/'
constexpr std::string_view kOutboxCursorsRow = "outbox-cursors";

constexpr uint8_t kNoteHasMark = 1;
constexpr uint8_t kNoteIsHint = 2;
constexpr uint8_t kCursorHasGap = 1;
constexpr uint8_t kCursorHasDroppedHints = 2;

bool MayNoteHint(std::string_view key, std::string_view row) {
  std::string value(row);
  if (!UnsealRow(key, &value)) return true;
  const std::optional<OutboxPage> page = DecodeOutboxPage(value);
  return !page || std::ranges::any_of(page->notes, &OutboxNote::is_hint);
}

Status ReadOutboxCursors(Engine* engine, OutboxRows* rows) {
  std::string value;
  const auto presence = engine->Get(Space::kMeta, kOutboxCursorsRow, Tier::kDisk, &value);
  if (!presence) return std::unexpected(presence.error());
  if (*presence != Presence::kFound) return {};
  rows->lost_cursors = !UnsealRow(kOutboxCursorsRow, &value);
  for (ByteReader reader(value); !rows->lost_cursors && reader.ok() && !reader.AtEnd();) {
    OutboxCursor& cursor = rows->cursors[reader.U8()];
    cursor.page = reader.Varint();
    const uint8_t flags = reader.U8();
    cursor.has_gap = (flags & kCursorHasGap) != 0;
    cursor.has_dropped_hints = (flags & kCursorHasDroppedHints) != 0;
  }
  return {};
}

}  // namespace

void OutboxSizes::Add(uint64_t page, uint64_t bytes) {
  constexpr uint64_t kRunsPerWhole = 128;
  if (runs_.empty() ||
      (bytes_ - runs_.back().bytes_before) * kRunsPerWhole >= bytes_ - runs_.front().bytes_before) {
    runs_.push_back({.bytes_before = bytes_});
  }
  runs_.back().last_page = page;
  bytes_ += bytes;
}

uint64_t OutboxSizes::BytesFrom(uint64_t page) const {
  const auto run = std::ranges::lower_bound(runs_, page, {}, &Run::last_page);
  return run == runs_.end() ? 0 : bytes_ - run->bytes_before;
}

void OutboxSizes::DropBefore(uint64_t page) {
  while (!runs_.empty() && runs_.front().last_page < page) runs_.pop_front();
}

Result<OutboxRows> ReadOutboxRows(Engine* engine) {
  OutboxRows rows;
  if (Status read = ReadOutboxCursors(engine, &rows); !read) return std::unexpected(read.error());
  std::optional<uint64_t> first;
  const Status scanned = engine->Scan(Space::kMeta, kOutboxPages, kOutboxPagesEnd,
                                      [&](std::string_view key, std::string_view row) {
                                        const std::optional<uint64_t> page = OutboxPageIn(key);
                                        if (!page) return true;
                                        if (!first) first = page;
                                        rows.sizes.Add(*page, key.size() + row.size());
                                        rows.next_page = *page + 1;
                                        if (MayNoteHint(key, row)) rows.last_hint_page = *page;
                                        return true;
                                      });
  if (!scanned) return std::unexpected(scanned.error());
  for (const auto& [region, cursor] : rows.cursors) {
    rows.next_page = std::max(rows.next_page, cursor.page);
  }
  rows.first_page = first.value_or(rows.next_page);
  return rows;
}

std::string OutboxPageKey(uint64_t page) { return fmt::format("{}{:016x}", kOutboxPages, page); }

std::optional<uint64_t> OutboxPageIn(std::string_view row_key) {
  if (!row_key.starts_with(kOutboxPages)) return std::nullopt;
  const std::string_view digits = row_key.substr(kOutboxPages.size());
  uint64_t page = 0;
  const auto [end, failed] = std::from_chars(digits.begin(), digits.end(), page, 16);
  return failed == std::errc() && end == digits.end() ? std::optional(page) : std::nullopt;
}

std::string EncodeOutboxPage(uint64_t number, const OutboxPage& page) {
  std::string value;
  AppendU64(&value, page.boot);
  AppendU64(&value, static_cast<uint64_t>(page.at.wall.time_since_epoch().count()));
  AppendU64(&value, static_cast<uint64_t>(page.at.monotonic.time_since_epoch().count()));
  for (const OutboxNote& note : page.notes) {
    AppendU8(&value, (note.life != 0 ? kNoteHasMark : 0) | (note.is_hint ? kNoteIsHint : 0));
    if (note.life != 0) {
      AppendU64(&value, note.life);
      AppendVarint(&value, note.page);
    }
    AppendBytes(&value, note.key);
  }
  SealRow(OutboxPageKey(number), &value);
  return value;
}

std::optional<OutboxPage> DecodeOutboxPage(std::string_view value) {
  ByteReader reader(value);
  OutboxPage page;
  page.boot = reader.U64();
  page.at.wall = WallTime(WallClock::duration(static_cast<int64_t>(reader.U64())));
  page.at.monotonic = MonotonicTime(Duration(static_cast<int64_t>(reader.U64())));
  while (reader.ok() && !reader.AtEnd()) {
    OutboxNote& note = page.notes.emplace_back();
    const uint8_t flags = reader.U8();
    note.is_hint = (flags & kNoteIsHint) != 0;
    if ((flags & kNoteHasMark) != 0) {
      note.life = reader.U64();
      note.page = reader.Varint();
    }
    note.key = reader.Bytes();
    if (!DecodeKey(note.key)) return std::nullopt;
  }
  return reader.ok() ? std::optional(std::move(page)) : std::nullopt;
}

std::string OutboxCursorsKey() { return std::string(kOutboxCursorsRow); }

std::string EncodeOutboxCursors(const OutboxCursors& cursors) {
  std::string value;
  for (const auto& [region, cursor] : cursors) {
    AppendU8(&value, region);
    AppendVarint(&value, cursor.page);
    AppendU8(&value, (cursor.has_gap ? kCursorHasGap : 0) |
                         (cursor.has_dropped_hints ? kCursorHasDroppedHints : 0));
  }
  SealRow(kOutboxCursorsRow, &value);
  return value;
}

}  // namespace eddy::storage

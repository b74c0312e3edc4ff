#include "storage/features/undo/undo_state.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

Write SealedUndoRow(std::string_view key, std::string value) {
  SealRow(key, &value);
  return {.space = Space::kMeta, .key = std::string(key), .value = std::move(value)};
}

// Empty if it is absent or corrupt.
Result<std::string> ReadUndoRow(Engine* engine, std::string_view key) {
  std::string value;
  const Result<Presence> presence = engine->Get(Space::kMeta, key, Tier::kDisk, &value);
  if (!presence) return std::unexpected(presence.error());
  if (*presence != Presence::kFound || !UnsealRow(key, &value)) value.clear();
  return value;
}

std::optional<UndoState> DecodeUndoState(std::string_view row, uint64_t tick) {
  ByteReader reader(row);
  const auto read_list = [&reader](const std::function<void()>& read_entry) {
    for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) read_entry();
  };
  UndoState state;
  state.floor = reader.Varint();
  state.shortened_at = reader.Varint();
  std::vector<HistoryClock::Offset> offsets;
  read_list([&] { offsets.push_back({reader.Varint(), reader.Varint()}); });
  state.clock = HistoryClock(tick, std::move(offsets));
  read_list([&] {
    UndoWindow& window = state.windows[std::string(reader.Bytes())];
    window = {static_cast<UndoWindow::Mode>(reader.U8()), reader.Varint(), reader.Varint()};
  });
  read_list([&] {
    UndoUsage& usage = state.usage[std::string(reader.Bytes())];
    read_list([&] { usage.periods.push_back({reader.Varint(), reader.Varint()}); });
    read_list(
        [&] { usage.deletes.push_back({reader.Varint(), reader.Varint(), reader.U8() != 0}); });
  });
  read_list([&] {
    std::string& name = state.table_names[std::string(reader.Bytes())];
    name = reader.Bytes();
  });
  if (!reader.AtEnd()) return std::nullopt;
  return state;
}

}  // namespace

uint64_t UndoUsage::Bytes() const {
  uint64_t sum = 0;
  for (const Period& period : periods) sum += period.bytes;
  return sum;
}

UndoWindow UndoState::WindowOf(std::string_view bucket) const {
  auto found = windows.find(bucket);
  if (found == windows.end() && !IsOrderedBucket(bucket)) found = windows.find(std::string_view());
  return found == windows.end() ? UndoWindow() : found->second;
}

std::optional<uint64_t> UndoState::Since(std::string_view bucket) const {
  const UndoWindow window = WindowOf(bucket);
  if (window.mode == UndoWindow::Mode::kNone) return std::nullopt;
  return std::max(window.since, floor);
}

UndoUsage& UndoState::UsageOf(std::string_view bucket) {
  constexpr size_t kListedMax = 4096;
  if (const auto found = usage.find(bucket); found != usage.end()) return found->second;
  return usage[usage.size() < kListedMax ? std::string(bucket) : std::string()];
}

void UndoState::RemoveImpliedWindows() {
  const UndoWindow of_unlisted = WindowOf("");
  std::erase_if(windows, [&](const auto& entry) {
    const bool inherits = !entry.first.empty() && !IsOrderedBucket(entry.first);
    return entry.second == (inherits ? of_unlisted : UndoWindow());
  });
  std::erase_if(table_names, [this](const auto& entry) { return !windows.contains(entry.first); });
}

void UndoState::RaiseFloor(uint64_t tick) {
  floor = std::max(floor, tick);
  clock.ForgetBefore(floor);
  for (auto& [bucket, window] : windows) {
    if (!window.has_property() && window.retired_at <= floor) window = UndoWindow();
  }
  RemoveImpliedWindows();
  if (floor == clock.tick()) usage.clear();
  for (auto& [bucket, used] : usage) {
    std::erase_if(used.periods, [this](const auto& period) { return period.last_tick <= floor; });
    std::erase_if(used.deletes, [this](const auto& each) { return each.tick <= floor; });
  }
  std::erase_if(usage, [](const auto& entry) {
    return entry.second.periods.empty() && entry.second.deletes.empty();
  });
}

Write UndoState::StateRow() const {
  std::string row;
  const auto append = [&row](std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) AppendVarint(&row, number);
  };
  append({floor, shortened_at, clock.offsets().size()});
  for (const HistoryClock::Offset& offset : clock.offsets()) append({offset.tick, offset.seconds});
  append({windows.size()});
  for (const auto& [bucket, window] : windows) {
    AppendBytes(&row, bucket);
    append({static_cast<uint64_t>(window.mode), window.since, window.retired_at});
  }
  append({usage.size()});
  for (const auto& [bucket, used] : usage) {
    AppendBytes(&row, bucket);
    append({used.periods.size()});
    for (const UndoUsage::Period& period : used.periods) append({period.last_tick, period.bytes});
    append({used.deletes.size()});
    for (const UndoUsage::Deletes& each : used.deletes) {
      append({each.tick, each.keys, static_cast<uint64_t>(each.everything)});
    }
  }
  append({table_names.size()});
  for (const auto& [bucket, name] : table_names) {
    AppendBytes(&row, bucket);
    AppendBytes(&row, name);
  }
  return SealedUndoRow(kUndoStateRow, std::move(row));
}

Write UndoState::TickRow() const {
  std::string row;
  AppendU64(&row, clock.tick());
  return SealedUndoRow(kUndoTickRow, std::move(row));
}

Result<UndoState> ReadUndoState(Engine* engine) {
  const Result<std::string> tick_row = ReadUndoRow(engine, kUndoTickRow);
  if (!tick_row) return std::unexpected(tick_row.error());
  const uint64_t tick = ByteReader(*tick_row).U64();
  UndoState empty;
  if (tick == 0) return empty;
  const Result<std::string> row = ReadUndoRow(engine, kUndoStateRow);
  if (!row) return std::unexpected(row.error());
  empty.clock = HistoryClock(tick, {});
  empty.floor = tick;
  return DecodeUndoState(*row, tick).value_or(std::move(empty));
}

}  // namespace eddy::storage

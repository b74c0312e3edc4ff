#include "node/cluster/settings.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"

namespace eddy::cluster {

namespace {

// What a layout never begins with.
constexpr uint8_t kMark = 'S';

size_t BytesOf(const SettingsOrder& order) {
  std::string bytes;
  AppendOrder(&bytes, order);
  return bytes.size();
}

}  // namespace

void AppendOrder(std::string* out, const SettingsOrder& order) {
  AppendBytes(out, order.id);
  AppendBytes(out, order.by);
  AppendU64(out, static_cast<uint64_t>(order.at.time_since_epoch().count()));
  AppendVarint(out, order.changes.size());
  for (const SettingsChange& change : order.changes) {
    AppendBytes(out, change.name);
    AppendU8(out, change.value ? 1 : 0);
    if (change.value) AppendBytes(out, *change.value);
    AppendVarint(out, change.seen);
  }
}

SettingsOrder ReadOrder(ByteReader* reader) {
  SettingsOrder order;
  order.id = reader->Bytes();
  order.by = reader->Bytes();
  order.at = WallTime(WallClock::duration(static_cast<int64_t>(reader->U64())));
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left) {
    SettingsChange& change = order.changes.emplace_back();
    change.name = reader->Bytes();
    if (reader->U8() != 0) change.value = reader->Bytes();
    change.seen = reader->Varint();
  }
  return order;
}

bool SettingsOrder::moves_data() const {
  return std::ranges::find(changes, Settings::kReplicasBeforeName, &SettingsChange::name) !=
         changes.end();
}

bool SettingsOrder::cancels_move() const {
  return std::ranges::count(changes, Settings::kReplicasFromName, &SettingsChange::name) > 0;
}

uint64_t Settings::replicas_from() const {
  const Value* const from = Find(kReplicasFromName);
  const Value* const before = Find(kReplicasBeforeName);
  if (from == nullptr || before == nullptr || from->version != before->version) return 0;
  uint64_t layout = 0;
  std::from_chars(from->text.data(), from->text.data() + from->text.size(), layout);
  return layout;
}

SettingsChange Settings::CancelOfMove() const {
  const Value* const from = Find(kReplicasFromName);
  return {.name = std::string(kReplicasFromName),
          .value = std::to_string(replicas_since_),
          .seen = from == nullptr ? 0 : from->version};
}

const Settings::Value* Settings::Find(std::string_view name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? nullptr : &found->second;
}

bool Settings::HasMade(std::string_view order) const {
  return std::ranges::any_of(made_, [&](const Made& made) { return made.order.id == order; });
}

Status Settings::Check(const SettingsOrder& order) const {
  for (const SettingsChange& change : order.changes) {
    const Value* const now = Find(change.name);
    if ((now == nullptr ? 0 : now->version) == change.seen) continue;
    return Fail(
        Code::kConflict,
        fmt::format(
            "another client has changed '{}' meanwhile: check its new value, then try again",
            change.name));
  }
  return {};
}

Result<Settings> Settings::With(SettingsOrder order, uint64_t newest_layout) const {
  if (Status ok = Check(order); !ok) return std::unexpected(ok.error());
  Settings next = *this;
  ++next.version_;
  for (const SettingsChange& change : order.changes) {
    if (change.value) {
      next.values_.insert_or_assign(change.name, Value{*change.value, next.version_});
    } else {
      next.values_.erase(change.name);
    }
  }
  if (order.moves_data()) next.replicas_since_ = newest_layout + 1;
  if (order.changes.size() == 1 && order.changes.front().name.starts_with(kRecordPrefix)) {
    std::erase_if(next.made_, [&](const Made& made) {
      const std::vector<SettingsChange>& earlier = made.order.changes;
      return earlier.size() == 1 && earlier.front().name == order.changes.front().name &&
             earlier.front().seen != 0 && earlier.front().value;
    });
  }
  next.made_.push_back({next.version_, std::move(order)});
  size_t bytes = 0;
  for (const Made& made : next.made_) bytes += BytesOf(made.order);
  while (next.made_.size() > 1 && (next.made_.size() > kMadeMax || bytes > kMadeBytesMax)) {
    bytes -= BytesOf(next.made_.front().order);
    next.made_.pop_front();
  }
  const size_t whole = next.Encode().size();
  if (whole > kBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the cluster's settings would have {} bytes, and may "
                                             "have {}: drop what is not needed",
                                             whole, kBytesMax));
  }
  return next;
}

uint8_t Settings::format() const { return static_cast<uint8_t>(Encode()[1]); }

std::string Settings::Encode() const {
  std::string out;
  AppendU8(&out, kMark);
  AppendU8(&out, kFormatFirst);
  AppendVarint(&out, version_);
  AppendVarint(&out, values_.size());
  for (const auto& [name, value] : values_) {
    AppendBytes(&out, name);
    AppendBytes(&out, value.text);
    AppendVarint(&out, value.version);
  }
  AppendVarint(&out, made_.size());
  for (const Made& made : made_) {
    AppendVarint(&out, made.version);
    AppendOrder(&out, made.order);
  }
  if (replicas_since_ != 0 || out.size() > kFirstBytesMax) {
    out[1] = kFormat;
    AppendVarint(&out, replicas_since_);
  }
  return out;
}

bool Settings::AreMeantBy(std::string_view bytes) {
  return !bytes.empty() && static_cast<uint8_t>(bytes.front()) == kMark;
}

Result<Settings> Settings::Decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const bool marked = reader.U8() == kMark;
  const uint8_t format = reader.U8();
  if (!marked || !reader.ok()) return Fail(Code::kCorruption, "not the settings of a cluster");
  if (format < kFormatFirst || format > kFormat) {
    return Fail(Code::kWrongCluster,
                fmt::format("settings of format {}, this version knows {}; upgrade this node",
                            format, kFormat));
  }
  Settings settings;
  settings.version_ = reader.Varint();
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    std::string name(reader.Bytes());
    std::string text(reader.Bytes());
    settings.values_.insert_or_assign(std::move(name), Value{std::move(text), reader.Varint()});
  }
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    const uint64_t version = reader.Varint();
    settings.made_.push_back({version, ReadOrder(&reader)});
  }
  if (format != kFormatFirst) settings.replicas_since_ = reader.Varint();
  // One value, one encoding.
  if (!reader.AtEnd() || bytes.size() > kBytesMax || settings.Encode() != bytes) {
    return Fail(Code::kCorruption, "not the settings of a cluster");
  }
  return settings;
}

}  // namespace eddy::cluster

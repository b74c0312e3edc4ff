#include "model/tables/stream_batch.h"

#include <algorithm>

#include "base/bytes.h"
#include "model/tables/item_delta.h"

namespace eddy::tables {

namespace {

constexpr uint8_t kStreamBatchFormat = 1;
constexpr uint8_t kRecordKindMask = 3;
constexpr uint8_t kRecordIsExpiry = 4;

void AppendBatchTime(std::string* out, WallTime at) {
  AppendVarint(out, static_cast<uint64_t>(at.time_since_epoch().count()));
}

WallTime ReadBatchTime(ByteReader* reader) {
  return WallTime(WallTime::duration(std::min(reader->Varint(), uint64_t{1} << 48)));
}

}  // namespace

void StreamBatch::Add(const StreamRecord& record) {
  AppendU8(&records, static_cast<uint8_t>(static_cast<unsigned>(record.kind) |
                                          (record.is_expiry ? kRecordIsExpiry : 0U)));
  AppendU64(&records, record.id);
  AppendBatchTime(&records, record.at);
  AppendBytes(&records, record.key);
  AppendBytes(&records, record.new_image);
  AppendBytes(&records, MakeDelta(record.new_image, record.old_image));
  ++count;
}

StreamPosition StreamBatch::Read(StreamPosition from, size_t limit, size_t* bytes_left,
                                 std::vector<StreamRecord>* out) const {
  ByteReader reader(records);
  for (uint32_t index = 0; index < count; ++index) {
    if (index >= from.index && (out->size() >= limit || *bytes_left == 0)) {
      return {from.batch, index};
    }
    const uint8_t flags = reader.U8();
    const uint64_t id = reader.U64();
    const WallTime at = ReadBatchTime(&reader);
    const std::string_view key = reader.Bytes();
    const std::string_view new_image = reader.Bytes();
    const std::string_view delta = reader.Bytes();
    if (!reader.ok()) break;
    if (index < from.index) continue;
    out->push_back({.kind = std::min(static_cast<StreamRecord::Kind>(flags & kRecordKindMask),
                                     StreamRecord::Kind::kRemove),
                    .is_expiry = (flags & kRecordIsExpiry) != 0,
                    .id = id,
                    .at = at,
                    .key = std::string(key),
                    .old_image = ApplyDelta(new_image, delta),
                    .new_image = std::string(new_image),
                    .position = {from.batch, index}});
    const size_t bytes = key.size() + new_image.size() + out->back().old_image.size();
    *bytes_left -= std::min(*bytes_left, bytes);
  }
  return {from.batch + 1, 0};
}

std::string StreamBatch::Encode() const {
  std::string out;
  AppendU8(&out, kStreamBatchFormat);
  AppendU8(&out, is_closing ? 1 : 0);
  AppendBatchTime(&out, made_at);
  AppendVarint(&out, before.records);
  AppendVarint(&out, before.bytes);
  AppendVarint(&out, untrimmed.size());
  for (const auto& [key, event] : untrimmed) {
    AppendBytes(&out, key);
    AppendU64(&out, event);
  }
  AppendVarint(&out, count);
  out += records;
  return out;
}

std::optional<StreamBatch> StreamBatch::Decode(std::string_view encoded) {
  ByteReader reader(encoded);
  if (reader.U8() != kStreamBatchFormat) return std::nullopt;
  StreamBatch batch{.is_closing = reader.U8() != 0,
                    .made_at = ReadBatchTime(&reader),
                    .before = {reader.Varint(), reader.Varint()}};
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    const std::string_view key = reader.Bytes();
    batch.untrimmed.emplace_back(key, reader.U64());
  }
  const uint64_t count = reader.Varint();
  if (!reader.ok() || count >= StreamPosition::kIndexEnd) return std::nullopt;
  batch.count = static_cast<uint32_t>(count);
  batch.records = reader.rest();
  return batch;
}

}  // namespace eddy::tables

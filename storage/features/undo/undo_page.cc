#include "storage/features/undo/undo_page.h"

#include <chrono>
#include <utility>

#include "base/bytes.h"
#include "storage/hints/hint_key.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr uint64_t kRollbackImageBit = 64;

}  // namespace

std::optional<std::string> UndoImage::Row() const {
  if (before.empty()) return std::nullopt;
  std::string row(before);
  if (space != Space::kMeta) SealRecord(key, /*remembered_since=*/1, &row);
  return row;
}

std::string_view UndoImage::Bucket() const {
  return BucketIn(key.substr(space == Space::kHints ? kHintOwnerBytes : 0));
}

std::string UndoPageKey(uint64_t tick, uint32_t number) {
  std::string key;
  AppendBigEndian64(&key, tick);
  AppendBigEndian32(&key, number);
  return key;
}

uint64_t TickOfUndoKey(std::string_view key) { return ByteReader(key).BigEndian64(); }

void BeginUndoPage(WallTime now, std::string* page) {
  AppendU64(page, static_cast<uint64_t>(now.time_since_epoch().count()));
}

void AppendUndoImage(const UndoImage& image, std::string* page) {
  const std::string_view record = image.replacement.value_or(image.before);
  // With room for the checksum, so that sealing does not copy a large image.
  const size_t bytes_max = image.key.size() + record.size() + 3 * kVarintBytesMax;
  AppendAtMost(page, bytes_max, [&](ByteWriter* writer) {
    writer->Varint(static_cast<uint64_t>(image.space) |
                   (image.replacement ? kRollbackImageBit : 0));
    writer->Bytes(image.key);
    writer->Bytes(record);
  });
}

Result<UndoPage> DecodeUndoPage(std::string_view key, std::string* value) {
  if (Status sound = UnsealRow(key, value); !sound) return std::unexpected(sound.error());
  ByteReader reader(*value);
  UndoPage page{.tick = TickOfUndoKey(key)};
  page.written_at = WallTime(std::chrono::milliseconds(static_cast<int64_t>(reader.U64())));
  while (!reader.AtEnd()) {
    const uint64_t tag = reader.U8();
    UndoImage image{.space = static_cast<Space>(tag & ~kRollbackImageBit),
                    .key = reader.Bytes(),
                    .before = reader.Bytes()};
    if (!reader.ok() || image.space > Space::kMeta) {
      return Fail(Code::kCorruption, "an undo page is malformed");
    }
    if ((tag & kRollbackImageBit) != 0) image.replacement = std::exchange(image.before, {});
    page.images.push_back(image);
  }
  return page;
}

std::string UndoPageWithout(std::string_view key, std::string value,
                            const UndoImageFilter& erases) {
  const Result<UndoPage> page = DecodeUndoPage(key, &value);
  if (!page) return "corrupt";
  std::string rest;
  BeginUndoPage(page->written_at, &rest);
  for (const UndoImage& image : page->images) {
    if (!erases(page->tick, image)) AppendUndoImage(image, &rest);
  }
  SealRow(key, &rest);
  return rest;
}

}  // namespace eddy::storage

// A row of Space::kUndo: the images that some rows had before they changed in one tick
// (storage/features/undo/undo_log.h). To return to the end of a tick, read all later pages in key
// order, and give each row its first image. Pure.
//
//   key   = tick(be64) number(be32)
//   value = wall-ms(u64) image* checksum
//   image = space(u8) key(bytes) before(bytes)
//         | space+64(u8) key(bytes) replacement(bytes)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "storage/engine.h"

namespace eddy::storage {

// Borrows its bytes.
struct UndoImage {
  Space space = Space::kData;
  std::string_view key;
  // An encoded record, or the sealed value of a row of Space::kMeta. Empty: there was no row.
  std::string_view before;
  // Only of a rollback, which versions up to 0.6 made: the record that it has stored. `before` is
  // empty. It also revokes earlier images, back to the last one that this record includes.
  std::optional<std::string_view> replacement = {};

  // The value as an engine holds it; nullopt: there was no row.
  std::optional<std::string> Row() const;
  // Not for Space::kMeta.
  std::string_view Bucket() const;
};

struct UndoPage {
  uint64_t tick = 0;
  WallTime written_at = {};            // by the node's clock
  std::vector<UndoImage> images = {};  // oldest first
};

std::string UndoPageKey(uint64_t tick, uint32_t number);
inline std::string FirstUndoKeyAfter(uint64_t tick) { return UndoPageKey(tick + 1, 0); }
uint64_t TickOfUndoKey(std::string_view key);

// A page is built by these two, and then SealRow.
void BeginUndoPage(WallTime now, std::string* page);
void AppendUndoImage(const UndoImage& image, std::string* page);

// Removes the checksum from `*value`, and borrows from the rest. Fails with kCorruption.
[[nodiscard]] Result<UndoPage> DecodeUndoPage(std::string_view key, std::string* value);
// A corrupt page loses its bytes and stays corrupt, so that no rewind passes it.
std::string UndoPageWithout(std::string_view key, std::string value, const UndoImageFilter& erases);

}  // namespace eddy::storage

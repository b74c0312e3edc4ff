// What an item remembers of the latest writes through SDKs, so that it can answer their retries.
// Every vote carries the receipts, so they hold no copies of the item. The image that a write has
// returned is a delta (model/tables/item_delta.h) from the next newer image, and the newest is one
// from the item itself. Pure.
//
//   receipts = hash-of-item(u64) trim-at(varint) receipt*
//   receipt  = flags(1 byte) id(u64) after(varint) [summary(bytes)] [delta(bytes)]
//
// `flags` is the attempt, plus 0x40 with a summary and 0x80 with a delta. A receipt without a
// summary has that of the one before it, and `after` counts milliseconds from that one too.
// `trim-at` is TrimTimeIn in milliseconds, or 0.
//
// Large deltas move to an archive: a copy of the receipts under a key of its own, which expires.
// The key leader refuses a write until its sender has stored that, so no failure loses an image:
//
//   write ──▶ "store archive 7" ──▶ archive ──▶ write, with archive 7 ──▶ done
//
// An item keeps a limited number of receipts, because nobody acknowledges them. A retry is recorded
// even if its condition fails, because the first attempt may still arrive. A transaction's token is
// one more key of the transaction. A change of a table is recorded in the history of the settings.
//
// An attempt can wait at a frozen node until the item has dropped its outcome. So it carries the
// time of its arrival, or of the start of the stall. After ten seconds, an item that may have
// dropped outcomes refuses it. A tombstone stays as long as its outcomes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "model/tables/item_edit.h"

namespace eddy::tables {

class Receipts {
 public:
  static constexpr size_t kMax = 128;
  // An SDK repeats a request within a few seconds, unless that has timed out.
  static constexpr std::chrono::seconds kRecent{10};
  static constexpr size_t kOlderMax = 16;
  static constexpr std::chrono::minutes kKeptFor{10};
  // Deltas of this size in all never need an archive.
  static constexpr size_t kInlineBytes = 4096;
  // In a header: the sender has failed to store the archive. The ids of archives are odd.
  static constexpr uint64_t kFailedArchive = 2;

  // One command. Items and replies are encoded, and `body` is that of an ItemCommand.
  struct Write {
    ItemHeader header;
    std::string_view body;
    std::string_view reply;
    std::string_view before;
    std::string_view after;
  };

  explicit Receipts(std::string_view encoded);
  // Empty if there are none.
  std::string Encode() const;

  // After this time, Trim drops the receipts that may hold data which the item has lost. nullopt:
  // there are none. Reads only the first bytes.
  static std::optional<WallTime> TrimTimeIn(std::string_view encoded);

  size_t size() const { return kept_.size(); }
  bool AwaitsRetry(WallTime now) const {
    return !kept_.empty() && now <= kept_.back().at + kKeptFor;
  }
  // The attempt that has run, if any.
  std::optional<uint8_t> AttemptOf(RequestId invocation) const;
  // The reply for a retry with this body, given the item as it is now. nullopt: the invocation or
  // its image is no longer kept. The reply may only name an archive, whose item is empty.
  std::optional<ItemEffect> Replay(RequestId invocation, std::string_view body,
                                   std::string_view item) const;

  // Must be told of every change of the item. One that it misses costs all images.
  void Follow(std::string_view before, std::string_view after);
  // Requires that Follow was told of the write.
  void Add(const Write& write, WallTime now);
  void Forget(RequestId invocation);
  // Drops the oldest receipts beyond the limits.
  void Trim(WallTime now);

  // The encoded ItemReply that refuses a write with this header, if an archive is due first.
  std::optional<std::string> DemandArchive(const ItemHeader& header, std::string_view item,
                                           WallTime now) &&;
  // Replaces the images that this archive holds by its id.
  void NoteArchive(uint64_t archive);

 private:
  struct Receipt {
    uint64_t id = 0;  // 0: forgotten, but older images may build on its image
    uint8_t attempt = 1;
    WallTime at = {};
    std::string summary = {};  // form(1 byte), and the ItemReply without images and entries
    std::optional<std::string> delta = {};
  };

  // Of the archive that ends with this receipt.
  static uint64_t ArchiveIdOf(const Receipt& last);
  // Makes the newest image, which is a delta from `base`, one from `new_base`.
  void Rebase(std::string_view base, std::string_view new_base);

  uint64_t item_hash_ = 0;
  std::optional<WallTime> trim_at_;
  bool has_lost_data_ = false;  // the item, since the last Trim
  std::vector<Receipt> kept_;   // ascending by time
};

}  // namespace eddy::tables

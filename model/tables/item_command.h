// A command on one item, which its key leader runs, and its reply. Plain values and their
// encodings.
//
// An index entry must be at a majority before its item names it. So a write that needs new entries
// is not done at first. Its reply asks for them, and names the item's epoch. The sender writes the
// entries under fresh stamps and sends the write again, which is then valid in that epoch only:
//
//   write ──▶ "needs these entries, in epoch 7" ──▶ entries ──▶ write, prepared in 7 ──▶ done
//
// Before a node removes an entry that its item does not name, it fences the item. That begins a new
// epoch, in which the write that prepared the entry is refused. An epoch is never used twice.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/tables/item_edit.h"
#include "model/tables/item_key.h"
#include "model/tables/item_write.h"
#include "model/tables/stream_record.h"

namespace eddy::tables {

struct IndexSchema {
  uint64_t id = 0;
  std::string name;  // for errors
  KeySchema keys;
};

// An entry of the item that the command is about.
struct Entry {
  uint64_t index_id = 0;
  std::string index_key;
  Stamp stamp = {};

  friend bool operator==(const Entry&, const Entry&) = default;
};

struct ItemCommand {
  // Numbers travel; never renumber.
  enum class Kind : uint8_t {
    kWrite,
    kVote,   // changes nothing, and replies with the entries that the item names
    kFence,  // likewise, but begins a new epoch unless it has one and names all `entries`
    kTrim,   // removes the events through `trimmed`, or if that is 0, the leading ones of `stream`
  };

  Kind kind = Kind::kWrite;
  ItemHeader header = {};
  // Of a global table, where regions write concurrently. There are no epochs, and each write takes
  // new stamps, so that no two siblings name one entry.
  bool is_global = false;
  std::vector<IndexSchema> indexes = {};
  ItemWrite write = {};
  uint64_t epoch = 0;               // in which `entries` were prepared
  std::vector<Entry> entries = {};  // of a write: those that are at a majority
  uint64_t stream = 0;  // for which a write that changes the item adds an event; 0: none
  StreamView view = StreamView::kKeysOnly;
  bool is_expiry = false;
  uint64_t trimmed = 0;

  // The item comes from a backup, and may be older than an index that would refuse its attributes.
  bool is_restore = false;
  // Of a restore: the condition that the stored item, or the empty string, has this Hash64.
  std::optional<uint64_t> replaced_hash = {};

  std::string_view name() const;
  std::string EncodeBody() const;
  static std::optional<ItemCommand> DecodeBody(std::string_view body);
};

// The attributes that a successful write returns.
std::string ReturnedBy(const ItemWrite& write, Value before, Value after);

struct ItemReply {
  std::vector<Entry> needed = {};  // without stamps; if there are any, nothing else has happened
  uint64_t epoch = 0;              // 0: the item has none until it is fenced
  ItemResult result = {};
  // Of a write, those of the command's entries that the item names now. Otherwise all it names.
  std::vector<Entry> named = {};
  std::vector<Entry> obsolete = {};  // that it has named until this write
  // The id of an archive (model/tables/receipts.h), or 0. With `to_archive`, nothing has happened,
  // and the sender is to store that. Without, the write has run before, and its reply is there.
  uint64_t archive = 0;
  std::string to_archive = {};

  std::string Encode() const;
  static std::optional<ItemReply> Decode(std::string_view encoded);
};

}  // namespace eddy::tables

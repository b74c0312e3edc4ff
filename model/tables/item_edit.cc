#include "model/tables/item_edit.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/tables/item_command.h"
#include "model/tables/item_events.h"
#include "model/tables/stored_item.h"

namespace eddy::tables {

namespace {

using Change = ItemEffect::Change;

// An item from before its index may have a wrong key, and keeps it until a write changes that.
Status CheckIndexKey(const IndexSchema& index, const KeyAttribute& attribute, size_t bytes_max,
                     Value before, Value after, bool is_update) {
  const Value value = after.Find(attribute.name);
  if (!value || (is_update && value == before.Find(attribute.name))) return {};
  const auto refuse = [](std::string text) {
    return Fail(Code::kInvalidArgument, std::move(text));
  };
  if (value.type() != attribute.type) {
    return refuse(fmt::format(
        "One or more parameter values were invalid: Type mismatch for Index Key {} Expected: {} "
        "Actual: {} IndexName: {}",
        attribute.name, NameOf(attribute.type), NameOf(value.type()), index.name));
  }
  if (value.payload().size() > bytes_max) {
    return refuse(fmt::format(
        "One or more parameter values were invalid: Size limit exceeded for Index Key {} Actual "
        "Size: {} Max Size: {} bytes IndexName: {}",
        attribute.name, value.payload().size(), bytes_max, index.name));
  }
  if (!value.payload().empty()) return {};
  return refuse(fmt::format(
      "One or more parameter values are not valid. {} The AttributeValue for a key attribute "
      "cannot contain an empty {} value.{}",
      is_update ? "The update expression attempted to update a secondary index key to a value "
                  "that is not supported."
                : "A value specified for a secondary index key is not supported.",
      attribute.type == Type::kString ? "string" : "binary",
      is_update ? "" : fmt::format(" IndexName: {}, IndexKey: {}", index.name, attribute.name)));
}

// DynamoDB does not create a missing item for an update whose actions all remove something.
bool OnlyRemoves(const Expression& update) {
  return !update.operands.empty() &&
         std::ranges::all_of(update.operands, [](const Expression& action) {
           return action.op == Operator::kRemove || action.op == Operator::kDelete ||
                  action.op == Operator::kLegacyDelete;
         });
}

// Runs one command on what a record holds.
class ItemEditor {
 public:
  ItemEditor(ItemCommand command, const lattice::Record& record, const ItemTerms& terms)
      : command_(std::move(command)), record_(record), terms_(terms) {
    // Also if it has expired, because a mark has an epoch.
    if (const lattice::Sibling* const value = record.LastWriter(WallTime::min())) {
      stored_ = StoredItem(value->value, value->dot);
    }
  }

  ItemEffect Run() && {
    if (command_.kind == ItemCommand::Kind::kWrite) {
      Write();
    } else {
      reply_.named = EntriesOf(stored_);
      if (command_.kind == ItemCommand::Kind::kFence) Fence();
      if (command_.kind == ItemCommand::Kind::kTrim) Trim();
    }
    effect_.is_done = reply_.needed.empty() && reply_.result.outcome == ItemResult::Outcome::kDone;
    effect_.reply = reply_.Encode();
    return std::move(effect_);
  }

 private:
  std::vector<Entry> EntriesOf(const StoredItem& stored) const {
    std::vector<Entry> entries;
    for (const IndexSchema& index : command_.indexes) {
      if (auto entry = stored.EntryIn(index.id, index.keys)) entries.push_back(*std::move(entry));
    }
    return entries;
  }

  // That of a tombstone is a hash of its context, which only grows. A key without a context has
  // none, because it returns to that state when its tombstone is removed.
  uint64_t Epoch() const {
    if (stored_.epoch() != 0) return stored_.epoch();
    if (record_.empty()) return 0;
    std::string context;
    record_.context().AppendTo(&context);
    return Hash64(context) | 1;
  }

  void Fence() {
    const auto is_named = [&](const Entry& entry) {
      return std::ranges::find(reply_.named, entry) != reply_.named.end();
    };
    reply_.epoch = Epoch();
    if (reply_.epoch == 0 || !std::ranges::all_of(command_.entries, is_named)) BeginEpoch();
  }

  void BeginEpoch() {
    reply_.epoch = terms_.random | 1;
    effect_.change = stored_.item() || !stored_.events().empty() ? Change::kSet : Change::kMark;
    effect_.value =
        StoredItem::Encode(reply_.epoch, EntriesOf(stored_), stored_.item(), stored_.events());
  }

  void Trim() {
    ItemEvents events(stored_.events());
    const bool has_changed = command_.trimmed != 0 ? events.TrimThrough(command_.trimmed)
                                                   : events.TrimStream(command_.stream);
    if (has_changed) Store(stored_.item(), reply_.named, events.Encode());
  }

  bool AddsEvent(Value after) const { return command_.stream != 0 && after != stored_.item(); }

  std::string EventsAfter(Value after) const {
    if (after == stored_.item()) return std::string(stored_.events());
    ItemEvents events(stored_.events());
    if (AddsEvent(after)) {
      events.Add({.stream = command_.stream,
                  .view = command_.view,
                  .is_expiry = command_.is_expiry,
                  .id = terms_.random | 1,
                  .at = terms_.now},
                 stored_.item().encoded(), after.encoded());
    } else {
      events.Follow(stored_.item().encoded(), after.encoded());
    }
    return events.Encode();
  }

  Result<std::string> ItemAfter() {
    ItemWrite& write = command_.write;
    if (write.kind == ItemWrite::Kind::kDelete) return std::string();
    const bool is_update = write.kind == ItemWrite::Kind::kUpdate;
    const Value before = stored_.item();
    if (!before && write.update && OnlyRemoves(*write.update)) return std::string();
    const Value base = is_update && before ? before : Value(write.item);
    Result<std::string> after = !is_update     ? std::move(write.item)
                                : write.update ? ApplyUpdate(*write.update, base)
                                               : std::string(base.encoded());
    if (!after) return after;
    reply_.result.new_bytes = Value(*after).StoredBytes();
    if (reply_.result.new_bytes > kItemBytesMax) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("Item size {}has exceeded the maximum allowed size",
                              is_update ? "to update " : ""));
    }
    if (command_.is_restore) return after;
    for (const IndexSchema& index : command_.indexes) {
      const KeySchema& keys = index.keys;
      Status ok = CheckIndexKey(index, keys.partition, kPartitionKeyBytesMax, before, Value(*after),
                                is_update);
      if (ok && keys.sort) {
        ok = CheckIndexKey(index, *keys.sort, kSortKeyBytesMax, before, Value(*after), is_update);
      }
      if (!ok) return std::unexpected(ok.error());
    }
    return after;
  }

  // The entries that the item is to name: inherited, or prepared. Notes those that are neither.
  std::vector<Entry> EntriesAfter(Value item, const std::vector<Entry>& before) {
    const bool is_prepared = command_.is_global || (Epoch() != 0 && command_.epoch == Epoch());
    std::vector<Entry> entries;
    std::vector<Entry> not_inherited;
    for (const IndexSchema& index : command_.indexes) {
      std::optional<std::string> key = KeyOf(index.keys, item);
      if (!key) continue;
      const auto fits = [&](const Entry& entry) {
        return entry.index_id == index.id && entry.index_key == *key;
      };
      const auto inherited = command_.is_global ? before.end() : std::ranges::find_if(before, fits);
      if (inherited != before.end()) {
        entries.push_back(*inherited);
        continue;
      }
      const auto prepared = std::ranges::find_if(command_.entries, fits);
      if (is_prepared && prepared != command_.entries.end()) {
        reply_.named.push_back(entries.emplace_back(*prepared));
      }
      not_inherited.push_back({index.id, *std::move(key)});
    }
    if (reply_.named.size() < not_inherited.size()) reply_ = {.needed = std::move(not_inherited)};
    return entries;
  }

  bool HasChangedSinceRestoreRead() const {
    if (!command_.replaced_hash) return false;
    const std::string_view item = stored_.item().encoded();
    const bool deletes = command_.write.kind == ItemWrite::Kind::kDelete;
    const bool is_repeated = deletes ? item.empty() : item == command_.write.item;
    return !is_repeated && Hash64(item) != *command_.replaced_hash;
  }

  void Write() {
    const ItemWrite& write = command_.write;
    const Value before = stored_.item();
    ItemResult& result = reply_.result;
    result.old_bytes = before ? before.StoredBytes() : 0;
    if ((write.condition && !Holds(*write.condition, before)) || HasChangedSinceRestoreRead()) {
      result.outcome = ItemResult::Outcome::kConditionFailed;
      if (write.returns_old_on_failure) result.attributes = before.encoded();
      return;
    }
    if (write.kind == ItemWrite::Kind::kCheck) return;
    const Result<std::string> after = ItemAfter();
    if (!after) {
      result.outcome = ItemResult::Outcome::kInvalid;
      result.message = after.error().text;
      return;
    }
    if (AddsEvent(Value(*after)) && ItemEvents(stored_.events()).IsFull(before.encoded().size())) {
      result.outcome = ItemResult::Outcome::kBacklogged;
      return;
    }
    const std::vector<Entry> entries = EntriesAfter(Value(*after), EntriesOf(stored_));
    if (!reply_.needed.empty()) {
      reply_.epoch = Epoch();
      if (reply_.epoch == 0 && !command_.is_global && !terms_.is_provisional) BeginEpoch();
      // The transaction fails and stores nothing, but its later writes of this item have to ask for
      // the entries that they will need after this one.
      if (reply_.epoch != 0 && !command_.is_global && terms_.is_provisional) {
        effect_.change = Change::kSet;
        effect_.value = StoredItem::Encode(reply_.epoch, entries, Value(*after));
      }
      return;
    }
    result.attributes = ReturnedBy(write, before, Value(*after));
    if (write.returns_images) {
      result.old_image = before.encoded();
      result.new_image = *after;
    }
    Replace(Value(*after), entries);
  }

  void Replace(Value after, const std::vector<Entry>& entries) {
    for (const lattice::Sibling& sibling : record_.siblings()) {
      if (command_.indexes.empty() || !sibling.field.empty()) continue;
      for (Entry& entry : EntriesOf(StoredItem(sibling.value, sibling.dot))) {
        if (std::ranges::find(entries, entry) != entries.end()) continue;
        reply_.obsolete.push_back(std::move(entry));
      }
    }
    if (after || stored_.item()) Store(after, entries, EventsAfter(after));
  }

  void Store(Value item, const std::vector<Entry>& entries, std::string_view events) {
    // With events, a deleted item stays a value, so that the reaper leaves it.
    if (!item && events.empty()) {
      effect_.change = Change::kClear;
      return;
    }
    // A new item keeps the epoch of its absence, so that other writers' entries stay valid.
    effect_.change = Change::kSet;
    effect_.value =
        StoredItem::Encode(Epoch() != 0 ? Epoch() : terms_.random | 1, entries, item, events);
  }

  ItemCommand command_;
  const lattice::Record& record_;
  const ItemTerms terms_;
  StoredItem stored_;
  ItemReply reply_;
  ItemEffect effect_;
};

}  // namespace

std::string ItemIn(const lattice::Record& record) {
  const lattice::Sibling* const value = record.LastWriter(WallTime::min());
  return value == nullptr ? "" : std::string(StoredItem(value->value).item().encoded());
}

ItemEffect RunItemCommand(std::string_view body, const lattice::Record& record,
                          const ItemTerms& terms) {
  std::optional<ItemCommand> command = ItemCommand::DecodeBody(body);
  if (command) return ItemEditor(*std::move(command), record, terms).Run();
  const ItemReply malformed{.result = {.outcome = ItemResult::Outcome::kInvalid,
                                       .message = "the command on the item is malformed"}};
  return {.reply = malformed.Encode()};
}

std::string_view OperationIn(std::string_view words, std::string_view otherwise) {
  static constexpr std::array<std::string_view, 4> kByKind = {"PutItem", "UpdateItem", "DeleteItem",
                                                              "ConditionCheck"};
  ByteReader reader(words);
  if (!reader.Bytes().starts_with(kItemCommand) || reader.Bytes().empty()) return otherwise;
  // The first bytes of ItemCommand::EncodeBody: kind, is_global and write.kind.
  const std::string_view body = reader.Bytes();
  if (body.size() < 3 || body[0] != static_cast<char>(ItemCommand::Kind::kWrite)) return otherwise;
  const auto kind = static_cast<uint8_t>(body[2]);
  return kind < kByKind.size() ? kByKind[kind] : otherwise;
}

}  // namespace eddy::tables

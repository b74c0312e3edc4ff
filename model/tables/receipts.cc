#include "model/tables/receipts.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/tables/attempt.h"
#include "model/tables/expression.h"
#include "model/tables/item_command.h"
#include "model/tables/item_delta.h"

namespace eddy::tables {

namespace {

constexpr uint8_t kHasSummary = 0x40;
constexpr uint8_t kHasDelta = 0x80;
// Returned attributes up to this size are kept as they are, whatever becomes of the item.
constexpr size_t kSummaryAttributesBytesMax = 32;
// All deltas together may take this much, and twice the size of the item.
constexpr size_t kDeltasBytesMin = size_t{16} * 1024;
// The old item is kept for the capacity of indexes if it differs from the new one by no more.
constexpr size_t kCapacityDeltaBytesMax = 128;

// The first byte of a summary.
constexpr uint8_t kNeedsImage = 1;  // for the returned attributes
constexpr uint8_t kImageIsOld = 2;  // otherwise it is the new item without given attributes
constexpr uint8_t kIsArchived = 4;  // only the id of the archive follows

uint64_t ReceiptIdOf(RequestId invocation) {
  std::string bytes;
  AppendU64(&bytes, invocation.sequence);
  return Hash64(bytes, invocation.client) | 1;
}

bool ReturnsNewImage(const ItemWrite& write, const ItemResult& result) {
  using enum ItemWrite::Returns;
  return result.outcome == ItemResult::Outcome::kDone &&
         (write.returns == kAllNew || write.returns == kUpdatedNew);
}

// The attributes that the write sets to given values. Its retry brings them along again.
std::vector<std::pair<std::string_view, Value>> GivenAttributes(const ItemWrite& write) {
  std::vector<std::pair<std::string_view, Value>> given;
  if (!write.update) return given;
  for (const Expression& action : write.update->operands) {
    if (action.op == Operator::kSet && action.operands[0].path.size() == 1 &&
        action.operands[1].op == Operator::kValue) {
      given.emplace_back(action.operands[0].path.front().name, Value(action.operands[1].value));
    }
  }
  return given;
}

// Those that the write has not changed stay, because the neighbouring images have them too.
std::string WithoutGivenAttributes(const ItemWrite& write, Value before, Value item) {
  std::set<std::string_view> given;
  for (const auto& [name, value] : GivenAttributes(write)) {
    if (before.Find(name).encoded() != value.encoded()) given.insert(name);
  }
  std::vector<std::pair<std::string_view, Value>> others;
  for (const auto& [name, value] : item.attributes()) {
    if (!given.contains(name)) others.emplace_back(name, value);
  }
  return MakeMap(std::move(others));
}

std::string WithGivenAttributes(const ItemWrite& write, Value image) {
  auto attributes = GivenAttributes(write);
  std::erase_if(attributes,
                [&](const auto& each) { return static_cast<bool>(image.Find(each.first)); });
  for (const auto& [name, value] : image.attributes()) attributes.emplace_back(name, value);
  return MakeMap(std::move(attributes));
}

// The item that a write has made of `before`.
std::string RepeatWrite(const ItemWrite& write, const ItemResult& result, std::string_view before) {
  if (result.new_bytes == 0) return {};
  if (write.kind != ItemWrite::Kind::kUpdate) return write.item;
  const std::string base = before.empty() ? write.item : std::string(before);
  return write.update ? ApplyUpdate(*write.update, Value(base)).value_or(base) : base;
}

// Whether an attribute at any depth is gone or has shrunk. Mere overwrites do not count, or most
// updates would cost a second vote.
bool HasLostData(Value before, Value after) {
  if (before == after || !before) return false;
  if (before.type() != after.type()) return true;
  if (before.type() != Type::kMap) {
    return before.type() != Type::kNumber && after.encoded().size() < before.encoded().size();
  }
  std::map<std::string_view, Value> kept;
  for (const auto& [name, value] : after.attributes()) kept.emplace(name, value);
  bool has_lost = false;
  for (const auto& [name, value] : before.attributes()) {
    has_lost = has_lost || HasLostData(value, kept[name]);
  }
  return has_lost;
}

}  // namespace

std::optional<WallTime> Receipts::TrimTimeIn(std::string_view encoded) {
  ByteReader reader(encoded);
  reader.U64();
  const uint64_t at_ms = std::min(reader.Varint(), uint64_t{1} << 48);
  if (at_ms == 0) return std::nullopt;
  return WallTime(WallTime::duration(static_cast<int64_t>(at_ms)));
}

Receipts::Receipts(std::string_view encoded) : trim_at_(TrimTimeIn(encoded)) {
  ByteReader reader(encoded);
  item_hash_ = reader.U64();
  reader.Varint();
  uint64_t at_ms = 0;
  std::string_view summary;
  while (reader.ok() && !reader.AtEnd()) {
    const uint8_t flags = reader.U8();
    Receipt receipt{.id = reader.U64(), .attempt = static_cast<uint8_t>(flags & kAttemptMax)};
    at_ms = std::min(at_ms + reader.Varint(), uint64_t{1} << 60);
    receipt.at = WallTime(WallTime::duration(static_cast<int64_t>(at_ms)));
    if ((flags & kHasSummary) != 0) summary = reader.Bytes();
    receipt.summary = summary;
    if ((flags & kHasDelta) != 0) receipt.delta.emplace(reader.Bytes());
    if (reader.ok()) kept_.push_back(std::move(receipt));
  }
}

std::string Receipts::Encode() const {
  std::string out;
  if (kept_.empty()) return out;
  AppendU64(&out, item_hash_);
  AppendVarint(&out,
               static_cast<uint64_t>(trim_at_.value_or(WallTime()).time_since_epoch().count()));
  WallTime at;
  std::string_view summary;
  for (const Receipt& each : kept_) {
    const bool differs = std::exchange(summary, each.summary) != each.summary;
    AppendU8(&out, static_cast<uint8_t>((each.attempt & kAttemptMax) | (differs ? kHasSummary : 0) |
                                        (each.delta ? kHasDelta : 0)));
    AppendU64(&out, each.id);
    AppendVarint(&out, static_cast<uint64_t>((each.at - std::exchange(at, each.at)).count()));
    if (differs) AppendBytes(&out, each.summary);
    if (each.delta) AppendBytes(&out, *each.delta);
  }
  return out;
}

std::optional<uint8_t> Receipts::AttemptOf(RequestId invocation) const {
  const auto found = std::ranges::find(kept_, ReceiptIdOf(invocation), &Receipt::id);
  return found == kept_.end() ? std::nullopt : std::optional(found->attempt);
}

std::optional<ItemEffect> Receipts::Replay(RequestId invocation, std::string_view body,
                                           std::string_view item) const {
  const auto found = std::ranges::find(kept_, ReceiptIdOf(invocation), &Receipt::id);
  if (found == kept_.end()) return std::nullopt;
  ByteReader summary(found->summary);
  const uint8_t form = summary.U8();
  if ((form & kIsArchived) != 0) {
    return ItemEffect{.reply = ItemReply{.archive = summary.U64()}.Encode()};
  }
  const bool needs_image = (form & kNeedsImage) != 0;
  std::optional<ItemReply> reply = ItemReply::Decode(summary.rest());
  const std::optional<ItemCommand> command = ItemCommand::DecodeBody(body);
  if (!reply || !command) return std::nullopt;
  const bool has_image = found->delta && Hash64(item) == item_hash_;
  if (needs_image && !has_image) return std::nullopt;
  std::string image(item);
  for (auto each = kept_.rbegin(); has_image && each.base() != found; ++each) {
    if (const auto& delta = each->delta) image = ApplyDelta(image, *delta);
  }
  const ItemWrite& write = command->write;
  ItemResult& result = reply->result;
  if (result.outcome == ItemResult::Outcome::kDone) {
    const bool is_old = (form & kImageIsOld) != 0;
    // Without the old item, the capacity of indexes is that of an insertion.
    std::string before = has_image && is_old ? image : std::string();
    std::string after = has_image && !is_old ? WithGivenAttributes(write, Value(image))
                                             : RepeatWrite(write, result, image);
    if (needs_image) result.attributes = ReturnedBy(write, Value(before), Value(after));
    if (write.returns_images) {
      result.old_image = std::move(before);
      result.new_image = std::move(after);
    }
  } else if (needs_image) {
    result.attributes = std::move(image);
  }
  // The item may name them, so the sender must leave them to the search for stale entries.
  reply->named = command->entries;
  return ItemEffect{.reply = reply->Encode(),
                    .is_done = reply->result.outcome == ItemResult::Outcome::kDone};
}

void Receipts::Rebase(std::string_view base, std::string_view new_base) {
  for (size_t place = kept_.size(); place-- > 0;) {
    if (auto& delta = kept_[place].delta) {
      delta = MakeDelta(new_base, ApplyDelta(base, *delta));
      return;
    }
  }
}

void Receipts::Follow(std::string_view before, std::string_view after) {
  if (Hash64(before) != item_hash_) {
    for (Receipt& each : kept_) each.delta.reset();
  }
  if (before != after) Rebase(before, after);
  item_hash_ = Hash64(after);
  has_lost_data_ = has_lost_data_ || HasLostData(Value(before), Value(after));
}

void Receipts::Add(const Write& write, WallTime now) {
  Receipt receipt{.id = ReceiptIdOf(write.header.invocation),
                  .attempt = write.header.attempt,
                  .at = kept_.empty() ? now : std::max(now, kept_.back().at)};
  if (std::optional<ItemReply> reply = ItemReply::Decode(write.reply)) {
    ItemResult& result = reply->result;
    const bool needs_image = result.attributes.size() > kSummaryAttributesBytesMax;
    const bool serves_capacity =
        (!result.old_image.empty() || !result.new_image.empty()) &&
        MakeDelta(write.after, write.before).size() <=
            (write.after.empty() ? kDeltasBytesMin : kCapacityDeltaBytesMax);
    bool is_old = false;
    if (needs_image || serves_capacity) {
      const ItemWrite asked = ItemCommand::DecodeBody(write.body).value_or(ItemCommand()).write;
      is_old = serves_capacity || !ReturnsNewImage(asked, result);
      const std::string image =
          is_old ? std::string(write.before)
                 : WithoutGivenAttributes(asked, Value(write.before), Value(write.after));
      Rebase(write.after, image);
      receipt.delta = MakeDelta(write.after, image);
    }
    if (needs_image) result.attributes.clear();
    result.old_image.clear();
    result.new_image.clear();
    AppendU8(&receipt.summary,
             static_cast<uint8_t>((needs_image ? kNeedsImage : 0) | (is_old ? kImageIsOld : 0)));
    receipt.summary += ItemReply{.result = std::move(result)}.Encode();
  }
  kept_.push_back(std::move(receipt));
}

void Receipts::Forget(RequestId invocation) {
  const auto found = std::ranges::find(kept_, ReceiptIdOf(invocation), &Receipt::id);
  if (found != kept_.end()) found->id = 0;
}

uint64_t Receipts::ArchiveIdOf(const Receipt& last) {
  std::string bytes;
  AppendU64(&bytes, static_cast<uint64_t>(last.at.time_since_epoch().count()));
  return Hash64(bytes, last.id) | 1;
}

std::optional<std::string> Receipts::DemandArchive(const ItemHeader& header, std::string_view item,
                                                   WallTime now) && {
  NoteArchive(header.archive);
  Trim(now);
  size_t bytes = 0;
  for (const Receipt& each : kept_) bytes += each.delta ? each.delta->size() : 0;
  // A sender that has done its part gets more room, because others have written meanwhile.
  const size_t room =
      header.archive == 0 ? kInlineBytes + item.size() / 2 : kDeltasBytesMin + 2 * item.size();
  if (bytes <= room) return std::nullopt;
  Follow(item, {});
  return ItemReply{.archive = ArchiveIdOf(kept_.back()), .to_archive = Encode()}.Encode();
}

void Receipts::NoteArchive(uint64_t archive) {
  if (archive == 0) return;
  const auto last = std::ranges::find(kept_, archive, &Receipts::ArchiveIdOf);
  if (last == kept_.end()) return;
  for (auto each = kept_.begin(); each <= last; ++each) {
    if (!each->delta) continue;
    each->delta.reset();
    each->summary.clear();
    AppendU8(&each->summary, kIsArchived);
    AppendU64(&each->summary, archive);
  }
}

void Receipts::Trim(WallTime now) {
  auto first = kept_.begin();
  for (size_t left = kept_.size(); left > 0; --left, ++first) {
    if (left <= kMax && now <= first->at + (left > kOlderMax ? kRecent : kKeptFor)) break;
  }
  kept_.erase(kept_.begin(), first);
  if (trim_at_ && now > *trim_at_) trim_at_.reset();
  const auto holds_values = [](const Receipt& each) {
    return each.delta.has_value() ||
           (!each.summary.empty() && CarriesAttributes(std::string_view(each.summary).substr(1)));
  };
  if (std::exchange(has_lost_data_, false) && std::ranges::any_of(kept_, holds_values)) {
    trim_at_ = kept_.back().at + kKeptFor;
  }
}

}  // namespace eddy::tables

#include "model/tables/receipts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/tables/attempt.h"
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

std::string WithoutGivenAttributes(const ItemWrite& write, Value item) {
  std::set<std::string_view> given;
  for (const auto& [name, value] : GivenAttributes(write)) given.insert(name);
  std::vector<std::pair<std::string_view, Value>> others;
  for (const auto& [name, value] : item.attributes()) {
    if (!given.contains(name)) others.emplace_back(name, value);
  }
  return MakeMap(std::move(others));
}

std::string ReturnedOfImage(const ItemWrite& write, const ItemResult& result, std::string image) {
  if (result.outcome != ItemResult::Outcome::kDone) return image;
  if (!ReturnsNewImage(write, result)) return ReturnedBy(write, Value(image), Value());
  auto attributes = GivenAttributes(write);
  for (const auto& [name, value] : Value(image).attributes()) attributes.emplace_back(name, value);
  return ReturnedBy(write, Value(), Value(MakeMap(std::move(attributes))));
}

}  // namespace

Receipts::Receipts(std::string_view encoded) {
  ByteReader reader(encoded);
  item_hash_ = reader.U64();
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
  if (!kept_.empty()) AppendU64(&out, item_hash_);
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
  const bool needs_image = summary.U8() != 0;
  std::optional<ItemReply> reply = ItemReply::Decode(summary.rest());
  const std::optional<ItemCommand> command = ItemCommand::DecodeBody(body);
  if (!reply || !command) return std::nullopt;
  if (needs_image) {
    if (!found->delta || Hash64(item) != item_hash_) return std::nullopt;
    std::string image(item);
    for (auto each = kept_.rbegin(); each.base() != found; ++each) {
      if (const auto& delta = each->delta) image = ApplyDelta(image, *delta);
    }
    reply->result.attributes = ReturnedOfImage(command->write, reply->result, std::move(image));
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
}

void Receipts::Add(const Write& write, WallTime now) {
  Receipt receipt{.id = ReceiptIdOf(write.header.invocation),
                  .attempt = write.header.attempt,
                  .at = kept_.empty() ? now : std::max(now, kept_.back().at)};
  if (std::optional<ItemReply> reply = ItemReply::Decode(write.reply)) {
    ItemResult& result = reply->result;
    if (result.attributes.size() > kSummaryAttributesBytesMax) {
      const ItemWrite asked = ItemCommand::DecodeBody(write.body).value_or(ItemCommand()).write;
      const std::string image = ReturnsNewImage(asked, result)
                                    ? WithoutGivenAttributes(asked, Value(write.after))
                                    : std::string(write.before);
      Rebase(write.after, image);
      receipt.delta = MakeDelta(write.after, image);
      result.attributes.clear();
    }
    result.old_image.clear();
    result.new_image.clear();
    AppendU8(&receipt.summary, receipt.delta ? 1 : 0);
    receipt.summary += ItemReply{.result = std::move(result)}.Encode();
  }
  kept_.push_back(std::move(receipt));
}

void Receipts::Forget(RequestId invocation) {
  const auto found = std::ranges::find(kept_, ReceiptIdOf(invocation), &Receipt::id);
  if (found != kept_.end()) found->id = 0;
}

void Receipts::Trim(WallTime now, size_t item_bytes) {
  auto first = kept_.begin();
  for (size_t left = kept_.size(); left > 0; --left, ++first) {
    if (left <= kMax && now <= first->at + (left > kOlderMax ? kRecent : kKeptFor)) break;
  }
  kept_.erase(kept_.begin(), first);
  size_t bytes = 0;
  bool is_full = false;
  for (size_t place = kept_.size(); place-- > 0;) {
    std::optional<std::string>& delta = kept_[place].delta;
    if (!delta) continue;
    bytes += delta->size();
    item_bytes = std::max(item_bytes, delta->size());  // it may have been deleted since
    is_full = is_full || bytes > kDeltasBytesMin + 2 * item_bytes;
    if (is_full) delta.reset();
  }
}

}  // namespace eddy::tables

#include "model/tables/item_events.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "model/tables/item_delta.h"

namespace eddy::tables {

namespace {

constexpr unsigned kEventViewShift = 2;
constexpr uint8_t kEventFieldMask = 3;
constexpr uint8_t kEventIsExpiry = 16;

size_t BytesOfRecord(const StreamRecord& record) {
  return sizeof(StreamRecord) + record.old_image.size() + record.new_image.size();
}

}  // namespace

ItemEvents::ItemEvents(std::string_view encoded) : bytes_(encoded.size()) {
  for (ByteReader reader(encoded); reader.ok() && !reader.AtEnd();) {
    const uint8_t flags = reader.U8();
    Kept event;
    event.kind = std::min(static_cast<StreamRecord::Kind>(flags & kEventFieldMask),
                          StreamRecord::Kind::kRemove);
    event.view = static_cast<StreamView>(flags >> kEventViewShift & kEventFieldMask);
    event.is_expiry = (flags & kEventIsExpiry) != 0;
    event.stream = reader.Varint();
    event.id = reader.U64();
    event.at = WallTime(WallTime::duration(std::min(reader.Varint(), uint64_t{1} << 48)));
    event.gap = reader.Bytes();
    event.undo = reader.Bytes();
    if (reader.ok()) kept_.push_back(event);
  }
}

std::string ItemEvents::Encode() const {
  std::string out;
  for (const Kept& event : kept_) {
    AppendU8(&out, static_cast<uint8_t>(static_cast<unsigned>(event.kind) |
                                        static_cast<unsigned>(event.view) << kEventViewShift |
                                        (event.is_expiry ? kEventIsExpiry : 0U)));
    AppendVarint(&out, event.stream);
    AppendU64(&out, event.id);
    AppendVarint(&out, static_cast<uint64_t>(event.at.time_since_epoch().count()));
    AppendBytes(&out, event.gap);
    AppendBytes(&out, event.undo);
  }
  return out;
}

bool ItemEvents::Has(uint64_t stream) const {
  return std::ranges::find(kept_, stream, &Kept::stream) != kept_.end();
}

bool ItemEvents::IsFull(size_t item_bytes) const {
  return bytes_ >= kBytesMax || kept_.size() * item_bytes >= kImageBytesMax;
}

void ItemEvents::Add(Event event, std::string_view before, std::string_view after) {
  using enum StreamRecord::Kind;
  event.kind = before.empty() ? kInsert : after.empty() ? kRemove : kModify;
  Kept added{event};
  if (HasOldImage(event.view)) {
    added.undo = new_delta_ = MakeDelta(after, before);
  } else {
    Follow(before, after);
  }
  kept_.push_back(added);
}

void ItemEvents::Follow(std::string_view before, std::string_view after) {
  for (size_t place = kept_.size(); place-- > 0;) {
    Kept& event = kept_[place];
    if (event.view == StreamView::kKeysOnly) continue;
    event.gap = new_delta_ = MakeDelta(after, ApplyDelta(before, event.gap));
    return;
  }
}

bool ItemEvents::TrimThrough(uint64_t id) {
  const auto last = std::ranges::find(kept_, id, &Kept::id);
  if (last == kept_.end()) return false;
  kept_.erase(kept_.begin(), std::next(last));
  return true;
}

bool ItemEvents::TrimStream(uint64_t stream) {
  const auto other =
      std::ranges::find_if(kept_, [stream](const Kept& event) { return event.stream != stream; });
  if (other == kept_.begin()) return false;
  kept_.erase(kept_.begin(), other);
  return true;
}

ItemEvents::Records ItemEvents::RecordsAfter(uint64_t last, uint64_t stream, std::string_view item,
                                             size_t bytes_max) const {
  const auto moved = std::ranges::find(kept_, last, &Kept::id);
  const auto first = moved == kept_.end() ? kept_.begin() : std::next(moved);
  const auto end = std::find_if(first, kept_.end(),
                                [stream](const Kept& event) { return event.stream != stream; });
  if (first == end) return {};
  // Images come newest first, so the newest records give way to older ones.
  Records records;
  std::deque<StreamRecord> taken;
  size_t bytes = 0;
  std::string image(item);
  for (auto event = kept_.end(); event != first;) {
    --event;
    StreamRecord record{
        .kind = event->kind, .is_expiry = event->is_expiry, .id = event->id, .at = event->at};
    if (!event->gap.empty()) image = ApplyDelta(image, event->gap);
    if (event < end && HasNewImage(event->view)) record.new_image = image;
    if (!event->undo.empty()) image = ApplyDelta(image, event->undo);
    if (event >= end) continue;
    if (HasOldImage(event->view)) record.old_image = image;
    bytes += BytesOfRecord(record);
    taken.push_front(std::move(record));
    while (taken.size() > 1 && bytes - BytesOfRecord(taken.back()) >= bytes_max) {
      bytes -= BytesOfRecord(taken.back());
      taken.pop_back();
      records.has_more = true;
    }
  }
  std::ranges::move(taken, std::back_inserter(records.taken));
  return records;
}

}  // namespace eddy::tables

#include "model/types/contents.h"

#include <bit>
#include <string_view>
#include <vector>

#include "base/hash.h"

namespace eddy::types {

namespace {

using lattice::Sibling;

Type TypeOfElement(const Sibling& sibling) {
  return IsStreamEntry(sibling) ? Type::kStream : CollectionOf(sibling.field);
}

// What the siblings of one field say: as Elements shows it, without its value.
struct Field {
  const Sibling* first = nullptr;
  const Sibling* base = nullptr;  // the last that was set

  void Take(const Sibling& sibling) {
    if (first == nullptr) first = &sibling;
    if (sibling.chain != 0) return;
    if (base == nullptr || sibling.timestamp >= base->timestamp) base = &sibling;
  }
};

// The siblings by field; those of lists and streams each for itself.
class Fields {
 public:
  explicit Fields(size_t siblings) : slots_(std::bit_ceil(4 * siblings + 4)) {
    fields_.reserve(siblings);
  }

  void Take(const Sibling& sibling, bool by_itself) {
    if (by_itself) return fields_.emplace_back().Take(sibling);
    for (size_t slot = Hash64(sibling.field);; ++slot) {
      uint32_t& found = slots_[slot & (slots_.size() - 1)];
      if (found == 0) {
        fields_.emplace_back();
        found = static_cast<uint32_t>(fields_.size());
      } else if (fields_[found - 1].first->field != sibling.field) {
        continue;
      }
      return fields_[found - 1].Take(sibling);
    }
  }
  const std::vector<Field>& all() const { return fields_; }

 private:
  std::vector<Field> fields_;
  std::vector<uint32_t> slots_;  // counted from 1
};

}  // namespace

// Mixed, or the dots 1 and 4 would add up to the same as 2 and 3.
uint64_t StateOf(const lattice::Dot& dot) {
  const uint64_t spread = (dot.actor.low ^ dot.counter) * 0x9e3779b97f4a7c15;
  const uint64_t mixed = (spread ^ spread >> 32) * 0xbf58476d1ce4e5b9;
  return mixed ^ mixed >> 29;
}

bool Contents::AreOf(const lattice::Excerpt& record, WallTime now) const {
  size_t count = 0;
  uint64_t theirs = 0;
  const auto take = [&](const auto& sibling) {
    ++count;
    theirs += StateOf(sibling.dot);
  };
  std::ranges::for_each(record.record().siblings(), take);
  record.Skim(take);
  return count == siblings && theirs == state && now < until;
}

size_t BytesOf(const Sibling& sibling) {
  // Its dot, its timestamp and the lengths of its parts.
  constexpr size_t kAroundSibling = 16;
  return kAroundSibling + sibling.field.size() + sibling.value.size();
}

void Contents::Add(const Contents& more) {
  for (size_t i = 0; i < kTypes; ++i) counts.counts[i] += more.counts.counts[i];
  siblings += more.siblings;
  bytes += more.bytes;
  state += more.state;
}

void Contents::Subtract(const Contents& less) {
  for (size_t i = 0; i < kTypes; ++i) {
    counts.counts[i] -= std::min(counts.counts[i], less.counts.counts[i]);
  }
  siblings -= std::min(siblings, less.siblings);
  bytes -= std::min(bytes, less.bytes);
  state -= less.state;
}

Contents ContentsOf(std::span<const Sibling> siblings, WallTime now) {
  Contents contents;
  if (std::ranges::none_of(siblings, IsElement)) return contents;
  Fields fields(siblings.size());
  for (const Sibling& sibling : siblings) {
    const Type type = TypeOfElement(sibling);
    if (type == Type::kNone) continue;
    if (type == Type::kStream)
      contents.last_entry = std::max(contents.last_entry, IdOfEntry(sibling));
    fields.Take(sibling, type == Type::kList || type == Type::kStream);
    ++contents.siblings;
    contents.bytes += BytesOf(sibling);
    contents.state += StateOf(sibling.dot);
    contents.written_at = std::max(contents.written_at, sibling.timestamp);
  }
  for (const Field& field : fields.all()) {
    if (field.base != nullptr && field.base->ExpiredAt(now)) continue;
    ++contents.counts[TypeOfElement(*field.first)];
    if (field.base != nullptr) contents.until = std::min(contents.until, field.base->expires_at);
  }
  return contents;
}

}  // namespace eddy::types

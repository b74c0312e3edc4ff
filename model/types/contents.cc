#include "model/types/contents.h"

#include <bit>
#include <string_view>
#include <vector>

#include "base/hash.h"

namespace eddy::types {

namespace {

// Its dot, its timestamp and the lengths of its parts.
constexpr size_t kBytesAroundSibling = 16;

// What the siblings of one field say: as Elements shows it, without its value.
template <class Sibling>
struct Field {
  const Sibling* first = nullptr;
  const Sibling* base = nullptr;  // the last that was set

  void Take(const Sibling& sibling) {
    if (first == nullptr) first = &sibling;
    if (sibling.chain != 0) return;
    if (base == nullptr || sibling.timestamp >= base->timestamp) base = &sibling;
  }
};

// The siblings by field.
template <class Sibling>
class Fields {
 public:
  explicit Fields(size_t siblings) : siblings_(siblings) {}

  void Take(const Sibling& sibling) {
    if (slots_.empty()) {
      slots_.resize(std::bit_ceil(4 * siblings_ + 4));
      fields_.reserve(siblings_);
    }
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
  const std::vector<Field<Sibling>>& all() const { return fields_; }

 private:
  const size_t siblings_;
  std::vector<Field<Sibling>> fields_;
  std::vector<uint32_t> slots_;  // counted from 1
};

template <class Sibling>
Contents CountContents(std::span<const Sibling> siblings, WallTime now, bool has_distinct_names) {
  Contents contents;
  const auto count = [&](const Field<Sibling>& field) {
    const auto& [first, base] = field;
    if (base != nullptr && base->expires_at <= now) return;
    if (base != nullptr) contents.until = std::min(contents.until, base->expires_at);
    if (IsPendingEntry(first->field)) {
      const std::string_view consumer = ConsumerOfPending((base != nullptr ? base : first)->value);
      contents.pending.Add(GroupOfPending(first->field), consumer, 1);
    } else {
      ++contents.counts[IsStreamEntry(first->field) ? Type::kStream : CollectionOf(first->field)];
    }
  };
  Fields<Sibling> fields(siblings.size());
  const auto take_of_stream = [&](const Sibling& sibling) {
    if (IsStreamConsumer(sibling.field)) return;
    contents.last_entry = std::max(contents.last_entry, IdOfEntry(sibling.field));
    if (!IsStreamEntry(sibling.field)) return fields.Take(sibling);
    contents.writers.Add(WriterSums::OfEntry(std::string_view(sibling.field).substr(1)));
    count({.first = &sibling, .base = sibling.chain == 0 ? &sibling : nullptr});
  };
  for (const Sibling& sibling : siblings) {
    const Type type = CollectionOf(sibling.field);
    if (type == Type::kNone) {
      if (!IsElementField(sibling.field)) continue;
      take_of_stream(sibling);
    } else if (type != Type::kList && !has_distinct_names) {
      fields.Take(sibling);
    } else if (sibling.chain != 0 || sibling.expires_at > now) {
      // Each sibling of a list is an element, even if another one has the same field.
      ++contents.counts[type];
      if (sibling.chain == 0) contents.until = std::min(contents.until, sibling.expires_at);
    }
    ++contents.siblings;
    contents.bytes += kBytesAroundSibling + sibling.field.size() + sibling.value.size();
    contents.state += StateOf(sibling.dot);
    contents.written_at = std::max(contents.written_at, sibling.timestamp);
  }
  std::ranges::for_each(fields.all(), count);
  return contents;
}

}  // namespace

size_t PendingCounts::Of(std::string_view group, const std::optional<std::string>& consumer) const {
  const auto consumers = groups_.find(group);
  if (consumers == groups_.end()) return 0;
  if (!consumer) return SumOf(consumers->second);
  const auto found = consumers->second.find(*consumer);
  return found == consumers->second.end() ? 0 : found->second;
}

size_t SumOf(const PendingCounts::ByConsumer& counts) {
  size_t sum = 0;
  for (const auto& [consumer, count] : counts) sum += count;
  return sum;
}

void PendingCounts::Add(std::string_view group, std::string_view consumer, size_t count) {
  auto consumers = groups_.find(group);
  if (consumers == groups_.end()) consumers = groups_.emplace(group, ByConsumer()).first;
  auto found = consumers->second.find(consumer);
  if (found == consumers->second.end()) found = consumers->second.emplace(consumer, 0).first;
  found->second += count;
  total_ += count;
}

void PendingCounts::Add(const PendingCounts& more) {
  for (const auto& [group, consumers] : more.groups_) {
    for (const auto& [consumer, count] : consumers) Add(group, consumer, count);
  }
}

void PendingCounts::Subtract(const PendingCounts& less) {
  for (const auto& [group, consumers] : less.groups_) {
    const auto ours = groups_.find(group);
    if (ours == groups_.end()) continue;
    for (const auto& [consumer, count] : consumers) {
      const auto found = ours->second.find(consumer);
      if (found == ours->second.end()) continue;
      const size_t taken = std::min(found->second, count);
      total_ -= taken;
      found->second -= taken;
      if (found->second == 0) ours->second.erase(found);
    }
    if (ours->second.empty()) groups_.erase(ours);
  }
}

WriterSums::Sum WriterSums::OfEntry(std::string_view name) {
  const uint64_t writer = OriginOfEntry(name).writer;
  return writer == 0 ? Sum() : Sum{.writer = writer, .entries = 1, .digest = DigestOfEntry(name)};
}

WriterSums::Sum WriterSums::Of(uint64_t writer) const {
  const auto found = std::ranges::lower_bound(sums_, writer, {}, &Sum::writer);
  return found != sums_.end() && found->writer == writer ? *found : Sum{.writer = writer};
}

void WriterSums::Add(const Sum& more) {
  if (more.writer == 0 || more.entries == 0) return;
  auto ours = std::ranges::lower_bound(sums_, more.writer, {}, &Sum::writer);
  if (ours == sums_.end() || ours->writer != more.writer) {
    ours = sums_.insert(ours, Sum{.writer = more.writer});
  }
  ours->entries += more.entries;
  ours->digest += more.digest;
}

void WriterSums::Subtract(const Sum& less) {
  const auto ours = std::ranges::lower_bound(sums_, less.writer, {}, &Sum::writer);
  if (ours == sums_.end() || ours->writer != less.writer) return;
  ours->entries -= std::min(ours->entries, less.entries);
  ours->digest -= less.digest;
  if (ours->entries == 0) sums_.erase(ours);
}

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

size_t BytesOf(const lattice::Sibling& sibling) {
  return kBytesAroundSibling + sibling.field.size() + sibling.value.size();
}

void Contents::Add(const Contents& more) {
  for (size_t i = 0; i < kTypes; ++i) counts.counts[i] += more.counts.counts[i];
  siblings += more.siblings;
  bytes += more.bytes;
  state += more.state;
  if (!more.pending.empty()) pending.Add(more.pending);
  for (const WriterSums::Sum& sum : more.writers.all()) writers.Add(sum);
}

void Contents::Subtract(const Contents& less) {
  for (size_t i = 0; i < kTypes; ++i) {
    counts.counts[i] -= std::min(counts.counts[i], less.counts.counts[i]);
  }
  siblings -= std::min(siblings, less.siblings);
  bytes -= std::min(bytes, less.bytes);
  state -= less.state;
  if (!less.pending.empty()) pending.Subtract(less.pending);
  for (const WriterSums::Sum& sum : less.writers.all()) writers.Subtract(sum);
}

Contents ContentsOf(std::span<const lattice::Sibling> siblings, WallTime now) {
  // Most commands see one element and the key's expiry.
  const bool are_distinct =
      siblings.size() < 2 || (siblings.size() == 2 && siblings[0].field != siblings[1].field);
  return CountContents(siblings, now, are_distinct);
}

Contents ContentsOfViews(std::span<const lattice::SiblingView> siblings, WallTime now,
                         bool has_distinct_names) {
  return CountContents(siblings, now, has_distinct_names);
}

}  // namespace eddy::types

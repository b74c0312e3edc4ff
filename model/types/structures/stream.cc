#include "model/types/structures/stream.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include <fmt/compile.h>

#include "base/bytes.h"
#include "base/text/words.h"

namespace eddy::types {

namespace {

constexpr char kInfoTag = 'i';
constexpr char kEntryTag = 'e';
constexpr char kGroupTag = 'g';
constexpr char kConsumerTag = 'c';
constexpr char kPendingTag = 'p';
constexpr size_t kIdBytes = 16;
constexpr size_t kNumberBytes = 8;
// Of how many entries a group has read, and of when a consumer was active.
constexpr uint64_t kUnknown = 0;

std::optional<uint64_t> ParsePart(std::string_view text) {
  uint64_t part = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), part);
  if (text.empty() || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return part;
}

void AppendId(std::string* out, StreamId id) {
  AppendBigEndian64(out, id.ms);
  AppendBigEndian64(out, id.sequence);
}

StreamId ReadId(ByteReader* reader) {
  const uint64_t ms = reader->BigEndian64();
  return {ms, reader->BigEndian64()};
}

// A restored stream can hold any bytes. Times that are not negative subtract without overflow.
int64_t StoredTime(uint64_t ms) { return static_cast<int64_t>(std::min<uint64_t>(ms, INT64_MAX)); }

Stream::Consumer DecodeConsumer(const Elements::Element* element) {
  ByteReader value(element->value);
  const int64_t seen_ms = StoredTime(value.BigEndian64());
  return {.seen_ms = seen_ms, .active_ms = StoredTime(value.BigEndian64()) - 1, .element = element};
}

std::string NameWith(char tag, std::string_view group) {
  std::string name(1, tag);
  AppendBytes(&name, group);
  return name;
}

}  // namespace

std::string TextOf(StreamId id) { return fmt::format(FMT_COMPILE("{}-{}"), id.ms, id.sequence); }

std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t missing) {
  const size_t dash = text.find('-');
  const auto ms = ParsePart(text.substr(0, dash));
  const auto sequence =
      dash == text.npos ? std::optional(missing) : ParsePart(text.substr(dash + 1));
  return ms && sequence ? std::optional(StreamId{*ms, *sequence}) : std::nullopt;
}

std::optional<StreamId> NextOf(StreamId id) {
  if (id == kStreamIdMax) return std::nullopt;
  return id.sequence == UINT64_MAX ? StreamId{id.ms + 1, 0} : StreamId{id.ms, id.sequence + 1};
}

std::optional<StreamId> Before(StreamId id) {
  if (id.IsZero()) return std::nullopt;
  return id.sequence == 0 ? StreamId{id.ms - 1, UINT64_MAX} : StreamId{id.ms, id.sequence - 1};
}

std::string NameOfPending(std::string_view group, StreamId id) {
  std::string name = NameWith(kPendingTag, group);
  AppendId(&name, id);
  return name;
}

std::string NameOfConsumer(std::string_view group, std::string_view consumer) {
  return NameWith(kConsumerTag, group).append(consumer);
}

std::string JoinStreamValues(std::string_view name, std::span<const std::string_view> values) {
  const char tag = name.empty() ? '\0' : name[0];
  std::string joined(values.back());
  if (tag != kInfoTag && tag != kGroupTag && tag != kConsumerTag) return joined;
  // Figures whose order is that of their bytes: ids, and numbers.
  for (size_t at = 0; at < joined.size();) {
    const bool is_id = (tag == kInfoTag && at < 2 * kIdBytes) || (tag == kGroupTag && at == 0);
    const size_t size = is_id ? kIdBytes : kNumberBytes;
    for (const std::string_view value : values) {
      if (value.size() != joined.size()) continue;
      const std::string_view theirs = value.substr(at, size);
      if (theirs > std::string_view(joined).substr(at, size)) joined.replace(at, size, theirs);
    }
    at += size;
  }
  return joined;
}

// --- Reading

Stream::Stream(Elements* key, Part part) : key_(*key) {
  const Element* const info =
      part == Part::kEnd && !key_.has_more() ? key_.Find({&kInfoTag, 1}) : nullptr;
  if (info != nullptr) {
    Read(info);
    return;
  }
  if (part == Part::kAll) key_.AskForConsumers();
  for (const Element* element : key_.All()) {
    if (part == Part::kAll || !element->name.starts_with(kConsumerTag)) Read(element);
  }
  for (const auto& [group, counts] : key_.unseen_pending().groups()) groups_.try_emplace(group);
  const auto order = [](const Entry& entry) { return std::pair(entry.id, entry.element->name); };
  if (!std::ranges::is_sorted(entries_, {}, order)) std::ranges::sort(entries_, {}, order);
  last_ = std::max(last_, IdOf(kLastEntry));
}

void Stream::Read(const Element* element) {
  // No command makes such an element, but an import may.
  if (element->name.empty()) return;
  ByteReader name(element->name.substr(1));
  ByteReader value(element->value);
  switch (element->name[0]) {
    case kInfoTag:
      last_ = ReadId(&value);
      deleted_max_ = ReadId(&value);
      added_ = value.BigEndian64();
      break;
    case kEntryTag:
      entries_.push_back({ReadId(&name), element});
      break;
    case kGroupTag: {
      Group& group = groups_[std::string(name.Bytes())];
      group.element = element;
      group.last = ReadId(&value);
      const uint64_t read = value.BigEndian64();
      if (read != kUnknown) group.read = read - 1;
      break;
    }
    case kConsumerTag: {
      Group& group = groups_[std::string(name.Bytes())];
      group.consumers[std::string(name.rest())] = DecodeConsumer(element);
      break;
    }
    case kPendingTag: {
      Group& group = groups_[std::string(name.Bytes())];
      Pending& pending = group.pending[ReadId(&name)];
      pending.element = element;
      pending.consumer = value.Bytes();
      pending.delivered_ms = StoredTime(value.U64());
      pending.deliveries = value.U64();
      break;
    }
    default:
      break;
  }
}

Stream::Group* Stream::FindGroup(std::string_view name) {
  const auto found = groups_.find(name);
  // What is left of one that was destroyed on one side of a partition, and used on the other.
  const bool is_there = found != groups_.end() && found->second.element != nullptr;
  return is_there ? &found->second : nullptr;
}

Stream::Consumer Stream::ReadConsumer(std::string_view group, std::string_view name) const {
  const Element* const element = key_.Find(NameOfConsumer(group, name));
  if (element == nullptr) key_.AskForIdleConsumer();
  return element == nullptr ? Consumer() : DecodeConsumer(element);
}

PendingCounts::ByConsumer Stream::CountPending(std::string_view group) const {
  const PendingCounts::ByGroup& unseen = key_.unseen_pending().groups();
  const auto more = unseen.find(group);
  PendingCounts::ByConsumer counts;
  if (more != unseen.end()) counts = more->second;
  for (const auto& [id, pending] : groups_.find(group)->second.pending) ++counts[pending.consumer];
  return counts;
}

std::span<const Stream::Entry> Stream::Range(const StreamRange& range) const {
  if (range.count == 0 || range.first > range.last) return {};
  key_.AskFor(range);
  const std::span all(std::ranges::lower_bound(entries_, range.first, {}, &Entry::id),
                      std::ranges::upper_bound(entries_, range.last, {}, &Entry::id));
  const size_t count = std::min(range.count, all.size());
  return range.backwards ? all.last(count) : all.first(count);
}

StreamId Stream::IdOf(const StreamRange& range) const {
  const auto entries = Range(range);
  return entries.empty() ? StreamId() : entries.front().id;
}

std::optional<uint64_t> Stream::AddedBy(StreamId id) const {
  if (added_ == 0) return 0;
  if (id == last_ || (size() == 0 && id < last_)) return added_;
  if (id > last_) return std::nullopt;
  const StreamId first = IdOf(kFirstEntry);
  if (!deleted_max_.IsZero() && deleted_max_ >= first) return std::nullopt;
  if (id > first) return std::nullopt;
  return added_ - size() + (id == first ? 1 : 0);
}

std::optional<uint64_t> Stream::PassedBy(const Group& group) const {
  if (size() == 0) return added_;
  if (!group.read || group.last < deleted_max_) return std::nullopt;
  return std::max<uint64_t>(*group.read, added_ - std::min<uint64_t>(added_, size()));
}

// --- Changes

void Stream::SaveInfo() {
  std::string value;
  AppendId(&value, last_);
  AppendId(&value, deleted_max_);
  AppendBigEndian64(&value, added_);
  key_.Set(Type::kStream, std::string_view(&kInfoTag, 1), std::move(value));
}

void Stream::Add(StreamId id, std::span<const std::string_view> fields, Random* random) {
  std::string name(1, kEntryTag);
  AppendId(&name, id);
  AppendU32(&name, static_cast<uint32_t>(random->Next()));
  key_.Set(Type::kStream, name, PackWords(fields));
  entries_.push_back({id, key_.Find(name)});
  last_ = id;
  ++added_;
  SaveInfo();
}

size_t Stream::Delete(StreamId id) {
  if (!Range({id, id}).empty()) deleted_max_ = std::max(deleted_max_, id);
  return Trim({id, id});
}

size_t Stream::Trim(const StreamRange& range) {
  key_.trim().range = range;
  const size_t unseen = key_.trim().unseen;
  const auto seen = Range(range);
  return unseen + RemoveEntries(seen.first(std::min(seen.size(), range.count - unseen)));
}

// It needs every id, so unlike Trim it lets no chunk go unread.
size_t Stream::TrimWithReferences(const StreamRange& range) {
  const auto gone = Range(range);
  std::vector<StreamId> ids;
  for (const Entry& entry : gone) ids.push_back(entry.id);
  RemoveReferences(ids);
  return RemoveEntries(gone);
}

size_t Stream::RemoveEntries(std::span<const Entry> gone) {
  if (gone.empty()) return 0;
  for (const Entry& entry : gone) key_.Remove(entry.element);
  const auto begin = entries_.begin() + (gone.data() - entries_.data());
  entries_.erase(begin, begin + std::ssize(gone));
  SaveInfo();
  return gone.size();
}

void Stream::AskForReferences(StreamId first, StreamId last) const {
  for (const auto& [name, group] : groups_) AskFor({name, {first, last}});
}

bool Stream::HasReferences(StreamId id) const {
  return std::ranges::any_of(groups_, [id](const auto& named) {
    const Group& group = named.second;
    return group.element != nullptr && (id > group.last || group.pending.contains(id));
  });
}

bool Stream::IsReferenced(StreamId id) const {
  AskForReferences(id, id);
  return HasReferences(id);
}

void Stream::RemoveReferences(std::span<const StreamId> ids) {
  if (ids.empty()) return;
  AskForReferences(ids.front(), ids.back());
  for (auto& [name, group] : groups_) {
    for (const StreamId id : ids) {
      if (const auto pending = group.pending.extract(id)) key_.Remove(pending.mapped().element);
    }
  }
}

size_t Stream::TrimUnreferenced(StreamRange range) {
  for (const auto& [name, group] : groups_) {
    if (group.element != nullptr) range.last = std::min(range.last, group.last);
  }
  const size_t wanted = std::min(range.count, size());
  std::set<const Element*> gone;
  // The range doubles, so that a long search takes few runs of the command.
  for (range.count = wanted; gone.size() < wanted; range.count *= 2) {
    const auto entries = Range(range);
    if (!entries.empty()) AskForReferences(entries.front().id, entries.back().id);
    for (const Entry& entry : entries) {
      if (gone.size() == wanted || HasReferences(entry.id)) continue;
      if (gone.insert(entry.element).second) key_.Remove(entry.element);
    }
    if (entries.size() < range.count) break;
  }
  std::erase_if(entries_, [&](const Entry& entry) { return gone.contains(entry.element); });
  if (!gone.empty()) SaveInfo();
  return gone.size();
}

void Stream::SetLast(StreamId last, std::optional<uint64_t> added,
                     std::optional<StreamId> deleted_max) {
  last_ = last;
  if (added) added_ = *added;
  if (deleted_max) deleted_max_ = *deleted_max;
  SaveInfo();
}

void Stream::Save(std::string_view name, const Group& group) {
  // A stream without any entry is one all the same.
  if (!exists()) SaveInfo();
  std::string value;
  AppendId(&value, group.last);
  AppendBigEndian64(&value, group.read ? *group.read + 1 : kUnknown);
  key_.Set(Type::kStream, NameWith(kGroupTag, name), std::move(value));
}

void Stream::Save(std::string_view group, std::string_view name, const Consumer& consumer) {
  std::string value;
  AppendBigEndian64(&value, static_cast<uint64_t>(consumer.seen_ms));
  AppendBigEndian64(&value, static_cast<uint64_t>(consumer.active_ms) + 1);
  key_.Set(Type::kStream, NameOfConsumer(group, name), std::move(value));
}

void Stream::Save(std::string_view group, StreamId id, const Pending& pending) {
  AskFor({std::string(group), {id, id}});
  std::string value;
  AppendBytes(&value, pending.consumer);
  AppendU64(&value, static_cast<uint64_t>(pending.delivered_ms));
  AppendU64(&value, pending.deliveries);
  key_.Set(Type::kStream, NameOfPending(group, id), std::move(value));
}

bool Stream::Acknowledge(std::string_view name, StreamId id) {
  Group* const group = FindGroup(name);
  if (group == nullptr) return false;
  AskFor({std::string(name), {id, id}});
  const auto pending = group->pending.extract(id);
  if (pending) key_.Remove(pending.mapped().element);
  return !pending.empty();
}

void Stream::RemoveGroup(std::string_view name) {
  AskFor({std::string(name)});
  const Group& group = groups_.find(name)->second;
  if (group.element != nullptr) key_.Remove(group.element);
  for (const auto& [consumer, known] : group.consumers) {
    if (known.element != nullptr) key_.Remove(known.element);
  }
  for (const auto& [id, pending] : group.pending) key_.Remove(pending.element);
  groups_.erase(groups_.find(name));
}

}  // namespace eddy::types

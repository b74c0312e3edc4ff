#include "model/types/structures/stream.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include <fmt/compile.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"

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

// Of an element that begins with figures: their size. 0 for any other.
size_t FigureBytesOf(char tag) {
  if (tag == kInfoTag) return 2 * kIdBytes + kNumberBytes;
  if (tag == kGroupTag) return kIdBytes + kNumberBytes;
  return tag == kConsumerTag ? 2 * kNumberBytes : 0;
}

// The greatest of each figure. Their order is that of their bytes.
std::string JoinFigures(char tag, std::span<const std::string_view> values) {
  std::string joined(FigureBytesOf(tag), '\0');
  for (size_t at = 0; at < joined.size();) {
    const bool is_id = (tag == kInfoTag && at < 2 * kIdBytes) || (tag == kGroupTag && at == 0);
    const size_t size = is_id ? kIdBytes : kNumberBytes;
    for (const std::string_view value : values) {
      const std::string_view theirs = value.substr(at, size);
      if (theirs > std::string_view(joined).substr(at, size)) joined.replace(at, size, theirs);
    }
    at += size;
  }
  return joined;
}

std::string JoinStreamInfos(std::span<const std::string_view> values) {
  StreamWriters writers;
  for (const std::string_view value : values) {
    writers.Join(StreamWriters::Decode(value.substr(FigureBytesOf(kInfoTag))));
  }
  std::string joined = JoinFigures(kInfoTag, values);
  writers.AppendTo(&joined);
  return joined;
}

std::string JoinStreamGroups(std::span<const std::string_view> values) {
  std::vector<std::string_view> latest;
  std::optional<GroupPosition> position;
  bool has_position = false;
  for (const std::string_view value : values) {
    const auto stored = GroupPosition::Decode(value.substr(FigureBytesOf(kGroupTag)));
    has_position |= stored.has_value();
    ByteReader figures(value);
    const GroupPosition theirs = stored.value_or(GroupPosition(ReadId(&figures)));
    if (!position || theirs.moves() > position->moves()) {
      position = theirs;
      latest = {value};
    } else if (theirs.moves() == position->moves()) {
      position->Join(theirs);
      latest.push_back(value);
    }
  }
  std::string joined = JoinFigures(kGroupTag, latest);
  if (has_position) position->AppendTo(&joined);
  return joined;
}

bool EntryPrecedes(const Stream::Entry& a, const Stream::Entry& b) {
  return std::pair(a.id, a.element->name) < std::pair(b.id, b.element->name);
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
  const auto is_short = [tag](std::string_view value) { return value.size() < FigureBytesOf(tag); };
  if (FigureBytesOf(tag) == 0 || std::ranges::any_of(values, is_short)) {
    return std::string(values.back());
  }
  if (tag == kInfoTag) return JoinStreamInfos(values);
  return tag == kGroupTag ? JoinStreamGroups(values) : JoinFigures(tag, values);
}

void Stream::Group::MoveTo(StreamId id) {
  last = id;
  if (position) position->MoveTo(id);
}

// --- Reading

Stream::Stream(Elements* key, Part part) : key_(*key) {
  const bool needs_only_info =
      part == Part::kEnd && !key_.has_more() && ChunkLevels(key_.record().context()) == 0;
  const Element* const info = needs_only_info ? key_.Find({&kInfoTag, 1}) : nullptr;
  if (info != nullptr) {
    Read(info);
    return;
  }
  if (part == Part::kAll) key_.AskForConsumers();
  at_hand_ = key_.unseen_writers();
  for (const Element* element : key_.All()) {
    if (part == Part::kAll || !element->name.starts_with(kConsumerTag)) Read(element);
  }
  for (const auto& [group, counts] : key_.unseen_pending().groups()) groups_.try_emplace(group);
  if (!std::ranges::is_sorted(entries_, EntryPrecedes)) std::ranges::sort(entries_, EntryPrecedes);
  last_ = std::max(last_, IdOf(kLastEntry));
  // A merge can leave an outdated state of this leader's own writer, but all its entries are here.
  for (auto& [id, writer] : writers_.by_id) {
    if (writer.tenure != tenure()) continue;
    writer.digest = at_hand_.Of(id).digest;
    if (writer.last >= last_) continue;
    key_.AskFor({.first = *NextOf(writer.last), .count = 1, .backwards = true, .writer = id});
    for (const Entry& entry : entries_) {
      if (OriginOfEntry(entry.element->name).writer != id) continue;
      writer.last = std::max(writer.last, entry.id);
    }
  }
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
      writers_ = StreamWriters::Decode(value.rest());
      break;
    case kEntryTag:
      entries_.push_back({ReadId(&name), element});
      at_hand_.Add(WriterSums::OfEntry(element->name));
      break;
    case kGroupTag: {
      Group& group = groups_[std::string(name.Bytes())];
      group.element = element;
      group.last = ReadId(&value);
      const uint64_t read = value.BigEndian64();
      if (read != kUnknown) group.read = read - 1;
      group.position = GroupPosition::Decode(value.rest());
      if (!group.position && tenure() != 0) group.position.emplace(group.last);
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
      // Without a tenure, trims do not keep the writers up to date.
      if (!value.AtEnd() && tenure() != 0) pending.writer = value.U64();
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

Stream::Group Stream::NewGroup(StreamId last, std::optional<uint64_t> read) const {
  Group group{.last = last, .read = read};
  if (tenure() != 0) group.position.emplace(last);
  return group;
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

uint64_t Stream::DifferenceOf(uint64_t writer) const {
  const StreamWriter expected = writers_.Of(writer);
  const uint64_t difference = at_hand_.Of(writer).digest - expected.digest;
  if (difference == 0) return 0;
  // An entry that arrives together with the writer's new state leaves the difference as it is.
  std::string last;
  AppendId(&last, expected.last);
  return Hash64(last, difference) | 1;
}

std::vector<Stream::Entry> Stream::LateEntries(const Group& group, size_t count) const {
  std::vector<Entry> late;
  if (!group.position || count == 0) return late;
  for (const WriterSums::Sum& sum : at_hand_.all()) {
    const StreamWriter writer = writers_.Of(sum.writer);
    const uint64_t difference = DifferenceOf(sum.writer);
    const StreamRange within{
        .first = writer.first,
        .last = difference == 0 ? std::min(writer.last, group.last) : group.last,
        .count = count,
        .writer = sum.writer};
    const size_t enough = late.size() + count;
    for (const StreamRange& gap : group.position->Gaps(within, difference)) {
      key_.AskFor(gap);
      auto entry = std::ranges::lower_bound(entries_, gap.first, {}, &Entry::id);
      for (; entry != entries_.end() && entry->id <= gap.last && late.size() < enough; ++entry) {
        if (OriginOfEntry(entry->element->name).writer == sum.writer) late.push_back(*entry);
      }
      if (late.size() == enough) break;
    }
  }
  std::ranges::sort(late, EntryPrecedes);
  late.resize(std::min(late.size(), count));
  return late;
}

StreamId Stream::DeliveredUntil(const Group& group) const {
  const std::vector<Entry> late = LateEntries(group, 1);
  return late.empty() ? group.last : *Before(late.front().id);
}

void Stream::NoteDeliveries(std::span<const Entry> entries, Group* group) const {
  if (!group->position || entries.empty()) return;
  for (const Entry& entry : entries) {
    group->position->NoteDelivery(OriginOfEntry(entry.element->name), entry.id);
  }
  // Another writer may have an entry with the same id as the last one.
  const StreamId passed = *Before(entries.back().id);
  for (const WriterSums::Sum& sum : at_hand_.all()) {
    const uint64_t difference = DifferenceOf(sum.writer);
    const StreamId known = difference == 0 ? writers_.Of(sum.writer).last : kStreamIdMax;
    group->position->NoteSearch(sum.writer, std::min(passed, known), difference);
  }
  group->position->ForgetWriters([&](uint64_t writer) {
    return !writers_.by_id.contains(writer) && at_hand_.Of(writer).entries == 0;
  });
}

bool Stream::MayArrive(StreamId id, const Pending& pending) const {
  if (pending.writer == 0 || id <= writers_.trimmed_until) return false;
  if (ChunkLevels(key_.record().context()) == 0) return false;
  const auto writer = writers_.by_id.find(pending.writer);
  return writer == writers_.by_id.end() || writer->second.last < id ||
         DifferenceOf(pending.writer) != 0;
}

// --- Changes

void Stream::SaveInfo() {
  std::string value;
  AppendId(&value, last_);
  AppendId(&value, deleted_max_);
  AppendBigEndian64(&value, added_);
  writers_.AppendTo(&value);
  key_.Set(Type::kStream, std::string_view(&kInfoTag, 1), std::move(value));
}

void Stream::AddOrigin(StreamId id, Random* random, std::string* name) {
  auto own = std::ranges::find(writers_.by_id, tenure(),
                               [](const auto& each) { return each.second.tenure; });
  if (own == writers_.by_id.end()) {
    const StreamWriter first{.tenure = tenure(), .first = id, .last = {}};
    own =
        writers_.by_id.insert_or_assign(Hash64(*name, random->Next() + tenure()) | 1, first).first;
  }
  AppendU64(name, own->first);
  AppendShortId(name, std::exchange(own->second.last, id));
  own->second.digest += DigestOfEntry(*name);
  at_hand_.Add(WriterSums::OfEntry(*name));
}

void Stream::Add(StreamId id, std::span<const std::string_view> fields, Random* random) {
  std::string name(1, kEntryTag);
  AppendId(&name, id);
  AppendU32(&name, static_cast<uint32_t>(random->Next()));
  if (tenure() != 0 && id > writers_.reused_until) AddOrigin(id, random, &name);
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
  return unseen + RemoveEntries(range, seen.first(std::min(seen.size(), range.count - unseen)));
}

// It needs every id, so unlike Trim it lets no chunk go unread.
size_t Stream::TrimWithReferences(const StreamRange& range) {
  const auto gone = Range(range);
  std::vector<StreamId> ids;
  for (const Entry& entry : gone) ids.push_back(entry.id);
  RemoveReferences(ids);
  return RemoveEntries(range, gone);
}

void Stream::RemoveEntry(const Entry& entry) {
  const WriterSums::Sum sum = WriterSums::OfEntry(entry.element->name);
  at_hand_.Subtract(sum);
  const auto writer = writers_.by_id.find(sum.writer);
  if (writer != writers_.by_id.end()) writer->second.digest -= sum.digest;
  key_.Remove(entry.element);
}

bool Stream::HasPendingWithin(StreamId first, StreamId last) const {
  return std::ranges::any_of(groups_, [&](const auto& named) {
    AskFor({named.first, {.first = first, .last = last, .count = 1}});
    const auto pending = named.second.pending.lower_bound(first);
    return pending != named.second.pending.end() && pending->first <= last;
  });
}

void Stream::ForgetWriters(StreamId removed) {
  std::erase_if(writers_.by_id, [&](const auto& each) {
    const auto& [id, writer] = each;
    if (writer.tenure == tenure() || writer.last > removed || at_hand_.Of(id).entries > 0) {
      return false;
    }
    return writer.last <= writers_.trimmed_until || !HasPendingWithin(writer.first, writer.last);
  });
}

size_t Stream::RemoveEntries(const StreamRange& range, std::span<const Entry> gone) {
  if (gone.empty()) return 0;
  if (range.first.IsZero() && tenure() != 0) {
    writers_.trimmed_until = std::max(writers_.trimmed_until, gone.back().id);
  }
  for (const Entry& entry : gone) RemoveEntry(entry);
  ForgetWriters(gone.back().id);
  const auto begin = entries_.begin() + (gone.data() - entries_.data());
  entries_.erase(begin, begin + std::ssize(gone));
  SaveInfo();
  return gone.size();
}

void Stream::AskForReferences(StreamId first, StreamId last) const {
  for (const auto& [name, group] : groups_) AskFor({name, {first, last}});
}

bool Stream::HasReferences(const Entry& entry) const {
  const uint64_t writer = entry.element == nullptr ? 0 : OriginOfEntry(entry.element->name).writer;
  const StreamRange only{.first = entry.id, .last = entry.id, .writer = writer};
  return std::ranges::any_of(groups_, [&](const auto& named) {
    const Group& group = named.second;
    if (group.element == nullptr) return false;
    if (entry.id > group.last || group.pending.contains(entry.id)) return true;
    return writer != 0 && group.position &&
           !group.position->Gaps(only, DifferenceOf(writer)).empty();
  });
}

bool Stream::IsReferenced(StreamId id) const {
  AskForReferences(id, id);
  const auto is_referenced = [this](const Entry& entry) { return HasReferences(entry); };
  return is_referenced({id, nullptr}) || std::ranges::any_of(Range({id, id}), is_referenced);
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
      if (gone.size() == wanted || HasReferences(entry) || !gone.insert(entry.element).second) {
        continue;
      }
      RemoveEntry(entry);
      ForgetWriters(entry.id);
    }
    if (entries.size() < range.count) break;
  }
  std::erase_if(entries_, [&](const Entry& entry) { return gone.contains(entry.element); });
  if (!gone.empty()) SaveInfo();
  return gone.size();
}

void Stream::SetLast(StreamId last, std::optional<uint64_t> added,
                     std::optional<StreamId> deleted_max) {
  if (last < last_ && (tenure() != 0 || !writers_.by_id.empty())) {
    writers_.reused_until = std::max(writers_.reused_until, last_);
  }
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
  if (group.position) group.position->AppendTo(&value);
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
  if (pending.writer != 0) AppendU64(&value, pending.writer);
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

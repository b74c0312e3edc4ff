// Commands on a stream that lies in several records. Which entries one needs depends on groups and
// on what is pending, so it is run to find out, and again with those that it has asked for.
#include <algorithm>
#include <iterator>
#include <ranges>

#include <fmt/format.h>

#include "base/text/text.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "model/types/structures/stream.h"

namespace eddy::types {

namespace {

std::string TooManyEntries(size_t bytes) {
  return ErrorReply(fmt::format(
      "ERR a command takes up to {} MB of a stream, and this one asks for {}: read with "
      "a smaller COUNT, or trim in steps with ~ and LIMIT; before you remove a group or a "
      "consumer, XACK some of its pending entries",
      ChunkedKey::kWholeBytesMax >> 20, bytes >> 20));
}

// Whether it is an XADD to a stream that has reached its MAXLEN, which removes the first entry.
bool AddsToFullStream(std::span<const std::string_view> words, size_t entries) {
  if (words.size() < 5 || !WordIs(words[0], "XADD") || !WordIs(words[2], "MAXLEN")) return false;
  const bool has_sign = words[3] == "~" || words[3] == "=";
  return ParseInteger(words[has_sign ? 4 : 3]) == static_cast<int64_t>(entries);
}

}  // namespace

std::optional<std::string> ChunkedKey::RunOnEntries(std::span<const std::string_view> words,
                                                    uint64_t random) {
  terms_.random = random;
  terms_.dots = DotsFor(words);
  std::set<PendingRange> pending;
  size_t unseen = 0;                // entries in `trimmed_`
  std::optional<StreamRange> trim;  // that they were chosen for
  std::optional<std::string> consumer =
      words.size() > 3 ? NameOfConsumer(words[2], words[3]) : std::string();
  std::set<std::string> consumer_chunks;
  // Each range that is foreseen saves a run. Every command asks for the last entry.
  std::set<StreamRange> ranges = {kLastEntry};
  const size_t entries =
      root().contents.counts[Type::kStream] + book_->totals().counts[Type::kStream];
  if (AddsToFullStream(words, entries)) ranges.insert(kFirstEntry);
  for (;;) {
    std::set<std::string> chunks = consumer_chunks;
    for (const StreamRange& range : ranges) chunks.merge(book_->ChunksOf(range));
    for (const PendingRange& range : pending) chunks.merge(book_->ChunksOf(range));
    for (const std::string& chunk : trimmed_) chunks.erase(chunk);
    size_t bytes = 0;
    for (const std::string& chunk : chunks) bytes += book_->chunks().at(chunk).bytes;
    if (bytes > kWholeBytesMax) return TooManyEntries(bytes);
    if (!HasAll(chunks)) return std::nullopt;
    std::vector<Seen> seen;
    GatherPending(pending, &seen);
    for (const std::string& chunk : consumer_chunks) {
      Rows::value_type* const row = RowOf(chunk);
      for (const lattice::Sibling& sibling : row->second.record().siblings()) {
        if (!consumer || NameIn(sibling) == *consumer) seen.push_back({&sibling, row});
      }
    }
    for (const StreamRange& range : ranges) GatherEntries(range, &seen);
    std::ranges::sort(seen, {}, &Seen::sibling);
    seen.erase(std::ranges::unique(seen, {}, &Seen::sibling).begin(), seen.end());
    View(std::move(seen), consumer);

    Elements key(view_, terms_, beyond_);
    key.trim().unseen = unseen;
    // A write to a key that has expired must drop all that is left of it.
    const bool is_stream = key.type() == Type::kStream;
    std::string reply = RunOn(words, &key, random);
    if (consumer && (key.asked_for_consumers() || !is_stream)) {
      consumer.reset();
      if (is_stream) consumer_chunks = book_->ChunksOfConsumer(std::nullopt);
      continue;
    }
    if (key.asked_for_idle_consumer() && consumer_chunks.empty()) {
      consumer_chunks = book_->ChunksOfConsumer(consumer);
      if (!consumer_chunks.empty()) continue;
    }
    // The limit of '~' is an estimate, which may depend on the entries in the view.
    if (unseen > 0 && key.trim().range != trim) {
      trimmed_.clear();
      unseen = 0;
      continue;
    }
    const size_t gathered = ranges.size() + pending.size();
    ranges.insert(key.asked_for().begin(), key.asked_for().end());
    pending.insert(key.asked_for_pending().begin(), key.asked_for_pending().end());
    if (ranges.size() + pending.size() > gathered) {
      if (!trim && key.trim().range) unseen = SkipEntries(trim.emplace(*key.trim().range));
      continue;
    }
    if (MannerOf(words) != Manner::kLooks) FinishInSlices(&key);
    if (!key.is_abandoned()) ClearTrimmed();
    return reply;
  }
}

void ChunkedKey::GatherEntries(const StreamRange& range, std::vector<Seen>* seen) {
  if (range == kLastEntry) return GatherLastEntry(seen);
  std::vector<Seen> within;
  const auto comes_first = [&](const Seen& a, const Seen& b) {
    return range.backwards ? a.sibling->field > b.sibling->field
                           : a.sibling->field < b.sibling->field;
  };
  const auto take = [&](Rows::value_type* row) {
    for (const lattice::Sibling& sibling : row->second.record().siblings()) {
      if (!IsStreamEntry(sibling.field)) continue;
      const StreamId id = IdOfEntry(sibling.field);
      if (id < range.first || id > range.last) continue;
      if (range.writer != 0 && OriginOfEntry(NameIn(sibling)).writer != range.writer) continue;
      const Seen one{&sibling, row};
      if (range.count != 1 || within.empty()) {
        within.push_back(one);
      } else if (comes_first(one, within.front())) {
        within.front() = one;
      }
    }
  };
  take(own_row());
  for (const std::string& chunk : book_->ChunksOf(range)) {
    if (!trimmed_.contains(chunk)) take(RowOf(chunk));
  }
  const auto end =
      within.begin() + static_cast<std::ptrdiff_t>(std::min(range.count, within.size()));
  std::ranges::nth_element(within, end, comes_first);
  seen->insert(seen->end(), within.begin(), end);
}

void ChunkedKey::GatherLastEntry(std::vector<Seen>* seen) {
  std::optional<Seen> last;
  StreamId last_id;
  const auto take = [&](Rows::value_type* row) {
    if (row->second.contents.last_entry < last_id) return;
    // Entries are mostly in the order of their dots.
    for (const auto& sibling : std::views::reverse(row->second.record().siblings())) {
      if (!IsStreamEntry(sibling.field) || (last && sibling.field <= last->sibling->field))
        continue;
      last = Seen{&sibling, row};
      last_id = IdOfEntry(sibling.field);
      if (last_id == row->second.contents.last_entry) return;
    }
  };
  for (const std::string& chunk : book_->ChunksOf(kLastEntry)) take(RowOf(chunk));
  take(own_row());
  if (last) seen->push_back(*last);
}

ChunkedKey::Rows::value_type* ChunkedKey::PlaceOfEntry(StreamId id, const ChangesOf& changes) {
  // The last record that may hold it, which the command has read. That is the key's own until there
  // are chunks: it is written with each command, so it stays empty once it was trimmed.
  const std::string fresh = ChunkFrom(kEntrySeries, id);
  auto last = std::prev(rows_.upper_bound(fresh));
  if (!last->first.starts_with(kEntrySeries)) last = rows_.begin();
  if (HasRoom(*last, limits_.elements, changes)) return &*last;
  levels_ = std::max(levels_, 1U);
  return RowOf(fresh);
}

ChunkedKey::Rows::value_type* ChunkedKey::PlaceOfConsumer(const lattice::Sibling& added,
                                                          const ChangesOf& changes) {
  if (is_moving_) return RowOf(ChunkOfConsumer(NameIn(added)));
  if (MayMove() || !limits_.chunks_consumers) return own_row();
  size_t consumers = 0;
  for (const Seen& one : root_index().others) {
    if (one.sibling->field == added.field) return own_row();
    if (IsStreamConsumer(one.sibling->field)) ++consumers;
  }
  // The command has not found it there, and so has read its chunk.
  const size_t others = root().contents.siblings - consumers;
  if (HasRoom(*own_row(), others + limits_.elements, changes)) return own_row();
  levels_ = std::max(levels_, 1U);
  return RowOf(ChunkOfConsumer(NameIn(added)));
}

bool ChunkedKey::MoveConsumers() {
  constexpr size_t kConsumersMovedMax = 8192;  // in one turn
  if (book_ == nullptr || !MayMove() || !limits_.chunks_consumers || limits_.elements == 0 ||
      moved_consumers_ || root().contents.siblings <= limits_.elements) {
    return true;
  }
  std::vector<std::string_view> names;
  for (const Seen& one : root_index().others) {
    if (IsStreamConsumer(one.sibling->field)) names.push_back(NameIn(*one.sibling));
  }
  if (names.size() <= limits_.elements) return true;
  names.resize(std::min(names.size(), kConsumersMovedMax));
  const Reached by_commands = reached_;
  const bool has_all = HasAll(book_->ChunksOfConsumer(std::nullopt));
  reached_ = by_commands;
  if (!has_all) return false;
  moved_consumers_ = true;
  View({});
  terms_.dots = names.size();
  Elements key(view_, terms_, beyond_);
  if (key.type() != Type::kStream) return true;
  for (const std::string_view name : names) {
    if (const Elements::Element* const element = key.Find(name)) {
      key.Set(Type::kStream, name, std::string(element->value));
    }
  }
  levels_ = std::max(levels_, 1U);
  is_moving_ = true;
  Finish(&key);
  is_moving_ = false;
  return true;
}

}  // namespace eddy::types

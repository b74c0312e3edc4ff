// What a command sees of a collection that lies in several records: the siblings that it reaches
// for, put together as one record.
#include <algorithm>
#include <array>
#include <bit>
#include <iterator>
#include <map>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/hash_index.h"
#include "base/random.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/list_walk.h"
#include "model/types/chunks/view_marks.h"
#include "model/types/reach.h"
#include "model/types/renewal.h"

namespace eddy::types {

using lattice::Record;
using lattice::Sibling;

namespace {

// So many names are looked up one by one, which leaves the other elements of their chunks unparsed.
constexpr size_t kFewNamesMax = 16;

// The elements that a command names, which it borrows. Every element of their chunks is looked
// up, and a std::unordered_set would follow pointers for each.
class NamedElements {
 public:
  explicit NamedElements(std::span<const std::string_view> names) : names_(names) {
    index_.Reserve(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      const uint64_t hash = Hash64(names[i]);
      if (!Has(names[i], hash)) index_.Add(hash, i);
    }
  }

  bool contains(std::string_view name) const { return Has(name, Hash64(name)); }

 private:
  bool Has(std::string_view name, uint64_t hash) const {
    return index_.Find(hash, [&](size_t i) { return names_[i] == name; }) != HashIndex::kAbsent;
  }

  std::span<const std::string_view> names_;
  HashIndex index_;
};

// Each once: the key's own record, and those that hold the siblings.
template <class Seen>
std::vector<const Record*> RecordsOf(const Record& own, const std::vector<Seen>& seen) {
  std::vector<const Record*> records;
  records.reserve(1 + std::min(seen.size(), kFewNamesMax));
  records.push_back(&own);
  for (const Seen& one : seen) {
    const Record* const record = &one.row->second.record();
    if (record != records.back()) records.push_back(record);
  }
  std::ranges::sort(records);
  records.erase(std::ranges::unique(records).begin(), records.end());
  return records;
}

}  // namespace

bool ChunkedKey::Gather(const Reach& reach, uint64_t random, std::vector<Seen>* seen) {
  switch (reach.kind) {
    case Reach::Kind::kAll:
      return GatherAll(seen);
    case Reach::Kind::kNames:
    case Reach::Kind::kRanks:
      return GatherNames(reach.names, seen);
    case Reach::Kind::kSize:
    case Reach::Kind::kEntries:
      return true;
    case Reach::Kind::kEnds:
      return GatherEnds(reach.left, reach.right, seen);
    case Reach::Kind::kStretch:
      return GatherStretch(reach.left, reach.count, seen);
    case Reach::Kind::kSome:
      return GatherSome(reach.count, random, seen);
    case Reach::Kind::kPage:
      return GatherPage(reach.count, reach.cursor, seen);
  }
  return true;
}

template <class Wanted>
bool ChunkedKey::GatherRows(const std::set<std::string>& chunks, bool with_root,
                            std::vector<Seen>* seen, Wanted wanted) {
  if (!HasAll(chunks)) return false;
  const auto take = [&](Rows::value_type* row) {
    for (const Sibling& sibling : row->second.excerpt.ReadAll().siblings()) {
      if (row == own_row() && IsStreamConsumer(sibling.field)) continue;  // View adds these
      if (wanted(sibling)) seen->push_back({&sibling, row});
    }
  };
  if (with_root) take(own_row());
  for (const std::string& chunk : chunks) take(RowOf(chunk));
  return true;
}

bool ChunkedKey::GatherAll(std::vector<Seen>* seen) {
  std::set<std::string> chunks;
  for (const auto& [chunk, contents] : book_->chunks()) chunks.insert(chunks.end(), chunk);
  return GatherRows(chunks, true, seen, IsElement);
}

const ChunkedKey::RootIndex& ChunkedKey::root_index() {
  if (root_index_) return *root_index_;
  RootIndex& index = root_index_.emplace(RootIndex{});
  size_t names = 0;
  for (const Sibling& sibling : root().record().siblings()) {
    if (IsStreamEntry(sibling.field)) continue;
    const Seen one{&sibling, own_row()};
    if (HasName(sibling)) {
      if (names == 0) index.names.Reserve(root().record().siblings().size());
      index.names.Add(Hash64(NameIn(sibling)), names++);
      index.renewals += FingerprintOf(sibling) - StateOf(sibling.dot);
    } else if (HasPosition(sibling)) {
      index.ends.push_back(one);
    } else if (IsElement(sibling) ? IsStreamConsumer(sibling.field) : !IsOfBook(sibling)) {
      index.others.push_back(one);
    }
  }
  KeepEnds(1, 1, &index.ends);
  return index;
}

bool ChunkedKey::GatherFewNames(std::span<const std::string_view> names, std::vector<Seen>* seen) {
  struct NamePlace {
    const std::string_view* name;
    Rows::value_type* row;
  };
  std::array<NamePlace, kFewNamesMax*(kChunkLevelsMax + 1)> room;
  size_t count = 0;
  for (const std::string_view& name : names) {
    if (std::find(names.data(), &name, name) != &name) continue;
    if (root_index().names.HasHash(Hash64(name))) room[count++] = {&name, own_row()};
    for (unsigned level = 1; level <= levels_; ++level) {
      room[count++] = {&name, Need(ChunkOf(name, level))};
    }
  }
  const std::span places(room.data(), count);
  if (std::ranges::count(places, nullptr, &NamePlace::row) > 0) return false;
  // Reading moves the siblings of a record, so none is taken before all are read.
  for (const NamePlace& place : places) {
    lattice::Excerpt& excerpt = place.row->second.excerpt;
    const auto has_name = [&](const Sibling& each) {
      return HasName(each) && NameIn(each) == *place.name;
    };
    // Of an element all siblings are read, or none.
    if (excerpt.whole() || std::ranges::any_of(excerpt.record().siblings(), has_name)) continue;
    if (!excerpt.MayHold(*place.name)) continue;
    excerpt.Read([&](const auto& sibling) { return sibling.field.substr(1) == *place.name; });
  }
  for (const auto& [name, row] : places) {
    for (const Sibling& sibling : row->second.record().siblings()) {
      if (HasName(sibling) && NameIn(sibling) == *name) seen->push_back({&sibling, row});
    }
  }
  return true;
}

bool ChunkedKey::GatherNames(std::span<const std::string_view> names, std::vector<Seen>* seen) {
  if (names.size() <= kFewNamesMax) return GatherFewNames(names, seen);
  std::vector<Rows::value_type*> rows = {own_row()};
  for (const std::string& chunk : ChunksOfNames(names, levels_)) rows.push_back(Need(chunk));
  if (std::ranges::count(rows, nullptr) > 0) return false;
  GatherNamesIn(rows, names, seen);
  return true;
}

void ChunkedKey::GatherNamesIn(std::span<Rows::value_type* const> rows,
                               std::span<const std::string_view> names, std::vector<Seen>* seen) {
  const NamedElements named(names);
  for (Rows::value_type* const row : rows) {
    row->second.excerpt.Read(
        [&](const auto& each) { return named.contains(each.field.substr(1)); });
    for (const Sibling& sibling : row->second.record().siblings()) {
      if (HasName(sibling) && named.contains(NameIn(sibling))) seen->push_back({&sibling, row});
    }
  }
}

void ChunkedKey::KeepEnds(size_t left, size_t right, std::vector<Seen>* list) {
  if (left + right >= list->size()) return;
  const auto precedes = [](const Seen& a, const Seen& b) {
    return PrecedesInList(*a.sibling, *b.sibling);
  };
  const auto follows = [&](const Seen& one, const Seen& other) { return precedes(other, one); };
  const auto bring_forward = [](auto begin, auto middle, auto end, auto order) {
    // A push or pop wants only one, which needs no heap.
    if (middle - begin == 1) return std::iter_swap(begin, std::min_element(begin, end, order));
    if (middle != begin) std::partial_sort(begin, middle, end, order);
  };
  const auto first = list->begin() + static_cast<std::ptrdiff_t>(left);
  const auto last = list->end() - static_cast<std::ptrdiff_t>(right);
  bring_forward(list->begin(), first, list->end(), precedes);
  bring_forward(list->rbegin(), std::reverse_iterator(last), std::reverse_iterator(first), follows);
  list->erase(first, last);
}

bool ChunkedKey::GatherEnds(size_t left, size_t right, std::vector<Seen>* seen) {
  std::set<std::string> chunks;
  const auto take = [&](const auto& in_order, size_t wanted) {
    for (const auto& [chunk, contents] : in_order) {
      if (wanted == 0 || !IsOfList(chunk)) break;
      if (trimmed_.contains(chunk)) continue;
      chunks.insert(chunk);
      wanted -= std::min(wanted, contents.counts[Type::kList]);
    }
  };
  const auto first = book_->chunks().lower_bound(ChunkAt(UINT64_MAX));
  take(std::ranges::subrange(first, book_->chunks().end()), left);
  take(std::ranges::subrange(std::make_reverse_iterator(book_->chunks().end()),
                             std::make_reverse_iterator(first)),
       right);
  // Those of the key's own record may lie anywhere between, so they are no end for that.
  const bool ends_suffice = left <= 1 && right <= 1;
  if (ends_suffice) *seen = root_index().ends;
  if (!GatherRows(chunks, !ends_suffice, seen, HasPosition)) return false;
  KeepEnds(left, right, seen);
  return true;
}

bool ChunkedKey::GatherMatches(const ListSearch& search, Matches* matches) {
  constexpr size_t kFirstSearched = 16;
  // Each step may wait for a read, and makes a script run again.
  constexpr size_t kSearchGrowth = 8;
  const Contents total = Total();
  const size_t size = total.counts[Type::kList];
  const bool reads_all = search.matches == SIZE_MAX;
  matches->is_too_far = reads_all && total.bytes > kWholeBytesMax;
  if (matches->is_too_far) return true;
  // The chunks that the walk has not reached.
  auto begin = book_->chunks().lower_bound(ChunkAt(UINT64_MAX));
  auto end = book_->chunks().end();
  size_t bytes = root().contents.bytes;
  const auto take_chunk = [&]() -> const ChunkBook::Chunks::value_type* {
    while (begin != end) {
      const auto& chunk = search.from_right ? *--end : *begin++;
      if (chunk.second.counts[Type::kList] == 0) continue;
      bytes += chunk.second.bytes;
      return bytes <= kWholeBytesMax ? &chunk : nullptr;
    }
    return nullptr;
  };
  const auto read_ahead = [&](size_t walked, size_t elements) {
    const size_t wanted = reads_all ? SIZE_MAX : std::max(kFirstSearched, kSearchGrowth * walked);
    while (walked + elements < std::min(wanted, search.elements)) {
      const auto* const chunk = take_chunk();
      if (chunk == nullptr) break;
      Need(chunk->first);
      elements += chunk->second.counts[Type::kList];
    }
  };
  ListWalk walk(root().record(), search.from_right);
  Rows::value_type* row = nullptr;
  Seen previous{};
  bool is_done = false;
  for (size_t walked = 0; walked < std::min(size, search.elements) && !is_done; ++walked) {
    while (walk.needs_chunk()) {
      const auto* const chunk = take_chunk();
      matches->is_too_far = bytes > kWholeBytesMax;
      if (matches->is_too_far) return true;
      if (chunk == nullptr) break;
      row = Need(chunk->first);
      if (row == nullptr) {
        read_ahead(walked, chunk->second.counts[Type::kList]);
        return false;
      }
      walk.AddChunk(row->second.excerpt.ReadAll());
    }
    const auto [element, is_in_chunk] = walk.Next();
    if (element == nullptr) break;
    const Seen one{element, is_in_chunk ? row : own_row()};
    if (matches->indexes.size() == search.matches) {
      // The neighbours behind a match are those that share its position, and the next one.
      matches->seen.push_back(one);
      is_done = element->field != previous.sibling->field;
    } else if (element->value == search.value) {
      if (search.needs_neighbours && walked > 0) matches->seen.push_back(previous);
      matches->seen.push_back(one);
      matches->indexes.push_back(search.from_right ? size - 1 - walked : walked);
      is_done = matches->indexes.size() == search.matches && !search.needs_neighbours;
    }
    previous = one;
  }
  if (search.from_right) std::ranges::reverse(matches->indexes);
  return true;
}

size_t ChunkedKey::KeepStretch(size_t first, size_t count, std::vector<Seen>* list) {
  if (count == 0 || first + count > list->size()) return 0;
  const auto precedes = [](const Seen& a, const Seen& b) {
    return PrecedesInList(*a.sibling, *b.sibling);
  };
  const size_t left_out = first - std::min<size_t>(first, 1);
  const auto begin = list->begin() + static_cast<std::ptrdiff_t>(left_out);
  const auto last = list->begin() + static_cast<std::ptrdiff_t>(first + count - 1);
  std::nth_element(list->begin(), last, list->end(), precedes);
  std::nth_element(list->begin(), begin, last, precedes);
  auto end = std::partition(std::next(last), list->end(), [&](const Seen& one) {
    return one.sibling->field == last->sibling->field;
  });
  if (end != list->end()) {
    std::iter_swap(end, std::min_element(end, list->end(), precedes));
    ++end;
  }
  *list = std::vector<Seen>(begin, end);
  return left_out;
}

bool ChunkedKey::GatherStretch(size_t first, size_t count, std::vector<Seen>* seen) {
  // Those of the key's own record may all lie before the stretch, or all behind it.
  const size_t from = first - std::min(first, root().contents.counts[Type::kList]);
  std::set<std::string> chunks;
  size_t before = 0;
  auto next = book_->chunks().lower_bound(ChunkAt(UINT64_MAX));
  // The nearer end has fewer chunks to count.
  if (const size_t all = book_->totals().counts[Type::kList]; from > all / 2) {
    next = book_->chunks().end();
    for (before = all; before > from;) before -= (--next)->second.counts[Type::kList];
  }
  skipped_ = before;
  for (; next != book_->chunks().end() && before < first + count; ++next) {
    before += next->second.counts[Type::kList];
    if (before <= from) {
      skipped_ = before;
    } else {
      chunks.insert(next->first);
    }
  }
  if (!GatherRows(chunks, true, seen, HasPosition)) return false;
  skipped_ += KeepStretch(first - skipped_, count, seen);
  return true;
}

bool ChunkedKey::GatherSome(size_t count, uint64_t random, std::vector<Seen>* seen) {
  const Contents total = Total();
  const Type type = ShownOf(total.counts);
  const size_t all = total.counts[type] + book_->doubled().surplus()[type];
  Random draws(random);
  std::set<uint64_t> taken;
  for (size_t missing = count; missing > 0 && taken.size() < all;) {
    std::vector<uint64_t> ranks;
    while (ranks.size() < missing && taken.size() < all) {
      if (const uint64_t rank = draws.Below(all); taken.insert(rank).second) ranks.push_back(rank);
    }
    const auto void_ranks = GatherDrawn(type, ranks, seen);
    if (!void_ranks) return false;
    missing = *void_ranks;
  }
  return GatherOtherParts(seen);
}

std::optional<size_t> ChunkedKey::GatherDrawn(Type type, std::span<const uint64_t> ranks,
                                              std::vector<Seen>* seen) {
  std::map<std::string, std::vector<size_t>> places;  // of those elements, by chunk
  const size_t in_root = root().contents.counts[type];
  for (const uint64_t rank : ranks) {
    const auto place =
        rank < in_root ? ChunkBook::Place{{}, rank} : book_->PlaceOf(type, rank - in_root);
    places[place.chunk].push_back(place.rank);
  }
  const auto chunks = std::views::keys(places);
  if (!HasAll({chunks.begin(), chunks.end()})) return std::nullopt;
  size_t void_ranks = 0;
  // These alone: a command that saw their neighbours would favour those of full records.
  for (const auto& [chunk, drawn] : places) {
    Rows::value_type* const row = RowOf(chunk);
    const Record& record = row->second.excerpt.ReadAll();
    const Elements own(record, terms_.now);
    const auto all = own.All();
    std::set<std::string_view> names;
    for (const size_t place : drawn) {
      // The record of a key that has expired shows none.
      if (place >= all.size()) continue;
      const DoubledElements::Element* const doubled = book_->doubled().Find(all[place]->name);
      if (doubled == nullptr || doubled->drawn_on == LevelOf(chunk)) {
        names.insert(all[place]->name);
      } else {
        ++void_ranks;
      }
    }
    for (const Sibling& sibling : record.siblings()) {
      if (HasName(sibling) && names.contains(NameIn(sibling))) seen->push_back({&sibling, row});
    }
  }
  return void_ranks;
}

bool ChunkedKey::GatherPage(size_t count, uint64_t cursor, std::vector<Seen>* seen) {
  next_page_ = 0;
  std::set<std::string> chunks;
  size_t found = cursor == 0 ? root().contents.siblings : 0;
  auto next = book_->chunks().lower_bound(ChunkAt(cursor));
  const auto at_end = [&] {
    return next == book_->chunks().end() || IsOfList(next->first) || IsOfStream(next->first);
  };
  // COUNT is a wish: a page may be shorter.
  constexpr size_t kPageBytesMax = size_t{4} << 20;
  for (size_t bytes = 0; found < count && bytes < kPageBytesMax && !at_end(); ++next) {
    chunks.insert(next->first);
    bytes += next->second.bytes;
    found += next->second.siblings;
  }
  if (!GatherRows(chunks, cursor == 0, seen, IsElement) || !GatherOtherParts(seen)) return false;
  if (!at_end()) next_page_ = CursorAt(next->first);
  return true;
}

void ChunkedKey::View(std::vector<Seen> seen, const std::optional<std::string>& consumer) {
  seen.reserve(seen.size() + root_index().others.size());
  const std::vector<const Record*> records = RecordsOf(root().record(), seen);
  std::ranges::copy_if(root_index().others, std::back_inserter(seen), [&](const Seen& one) {
    return !consumer || !IsStreamConsumer(one.sibling->field) || NameIn(*one.sibling) == *consumer;
  });
  // Each record is a sorted run, and many such runs make introsort fall back to heapsort.
  constexpr size_t kMergedFrom = 1024;
  const auto dot_of = [](const Seen& one) { return one.sibling->dot; };
  if (seen.size() < kMergedFrom) {
    std::ranges::sort(seen, {}, dot_of);
  } else {
    std::ranges::stable_sort(seen, {}, dot_of);
  }
  origins_.clear();
  origins_.reserve(seen.size());
  std::vector<Sibling> siblings;
  siblings.reserve(seen.size() + 1);
  for (const Seen& one : seen) {
    origins_.emplace_back(one.sibling->dot, one.row);
    if (siblings.empty() || siblings.back().dot != one.sibling->dot) {
      siblings.push_back(*one.sibling);
    }
  }
  lattice::CausalContext context;
  for (const Record* record : records) context.Join(record->context());
  std::vector<lattice::Mark> marks = MarksOfTotals(records, siblings);
  auto view = Record::FromParts(std::move(context), std::move(siblings), std::move(marks));
  CHECK(view.has_value());
  view_ = *std::move(view);
  beyond_ = Total();
  if (levels_ > 0) beyond_.state += root_index().renewals;
  beyond_.Subtract(ContentsOf(view_.siblings(), terms_.now));
  if (book_ != nullptr) beyond_.until = std::min(beyond_.until, book_->NextExpiry(terms_.now));
}

}  // namespace eddy::types

#include "types/chunked_key.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>

#include <fmt/format.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/random.h"
#include "base/text.h"
#include "types/command.h"
#include "types/reach.h"
#include "types/reply.h"
#include "types/scores.h"

namespace eddy::types {

namespace {

using lattice::Dot;
using lattice::Record;
using lattice::Sibling;

// Of the sibling that names the book by which the key was edited last.
constexpr std::string_view kBookField = "c";
constexpr std::string_view kExpiryField = "e";
constexpr unsigned kBytesPerMegabyteBits = 20;

bool IsOfBook(const Sibling& sibling) { return sibling.field == kBookField; }

std::string_view NameIn(const Sibling& sibling) {
  return std::string_view(sibling.field).substr(1);
}

bool HasPosition(const Sibling& sibling) { return sibling.field[0] == 'l'; }

bool HasName(const Sibling& sibling) {
  return IsElement(sibling) && !HasPosition(sibling) && !IsStreamEntry(sibling);
}

// Of what a collection can be, the first that there is: that shows (types/elements.h).
Type ShownOf(const TypeCounts& counts) {
  for (const Type type : {Type::kHash, Type::kSet, Type::kSortedSet, Type::kList, Type::kStream}) {
    if (counts[type] > 0) return type;
  }
  return Type::kNone;
}

std::vector<Dot> DotsOf(const Record& record) {
  std::vector<Dot> dots;
  dots.reserve(record.siblings().size());
  for (const Sibling& sibling : record.siblings()) dots.push_back(sibling.dot);
  return dots;
}

std::string TooLargeText(const Contents& total) {
  return fmt::format(
      "a command that looks at all of a collection takes up to {} MB, and this one has {}: use "
      "HSCAN, SSCAN, ZSCAN or XRANGE with a COUNT, or name its elements",
      ChunkedKey::kWholeBytesMax >> kBytesPerMegabyteBits, total.bytes >> kBytesPerMegabyteBits);
}

std::string RefusalOf(const std::string& why) {
  std::string reply;
  ReplyWriter(&reply).Error("ERR " + why);
  return reply;
}

}  // namespace

ChunkedKey::ChunkedKey(Record root, ChunkBook* book, const ChunkLimits& limits,
                       const EditTerms& terms)
    : book_(book),
      limits_(limits),
      terms_(terms),
      levels_before_(ChunkLevels(root.context())),
      levels_(levels_before_) {
  // Nobody sees these dots: they only have to follow each other.
  terms_.author = {.actor = Random(terms.random).NextId<ActorId>(), .history = {.begin = 1}};
  terms_.first_counter = 1;
  Row& own = rows_[""];
  own.contents = ContentsOf(root.siblings(), terms_.now);
  own.record = std::move(root);
}

bool ChunkedKey::IsCurrent(const ChunkBook& book, const Record& root) {
  const auto is_other = [&](const Sibling& sibling) {
    return IsOfBook(sibling) && sibling.value != book.id();
  };
  return std::ranges::any_of(root.siblings(), IsOfBook) &&
         std::ranges::none_of(root.siblings(), is_other);
}

bool ChunkedKey::ShowsChunks(const Record& root, WallTime now) {
  const Elements own(root, now);
  if (own.type() != Type::kNone) return own.type() != Type::kString;
  WallTime until = WallTime::min();
  for (const Sibling& sibling : root.siblings()) {
    if (sibling.field == kExpiryField) until = std::max(until, sibling.expires_at);
  }
  return until > now && std::ranges::any_of(root.siblings(), IsOfBook);
}

// --- What is here, and what is lacking

Contents ChunkedKey::Total() const {
  Contents total = root().contents;
  if (book_ == nullptr) return total;
  total.Add(book_->totals());
  total.state = root().contents.state + book_->state();
  total.written_at = std::max(total.written_at, book_->totals().written_at);
  return total;
}

bool ChunkedKey::Has(const std::string& chunk) {
  if (rows_.contains(chunk)) return true;
  if (cleared_.contains(chunk)) {
    rows_.try_emplace(chunk);
    return true;
  }
  lacking_.chunks.insert(chunk);
  return false;
}

bool ChunkedKey::HasCounts() {
  if (book_ == nullptr) return true;
  if (levels_ == 0) book_->BecomeWhole();
  if (!book_->whole()) {
    lacking_.count = true;
    return false;
  }
  bool has = true;
  for (const std::string& chunk : book_->Outdated(terms_.now)) {
    const auto row = rows_.find(chunk);
    if (row == rows_.end()) {
      has = Has(chunk) && has;
    } else {
      row->second.contents = ContentsOf(row->second.record.siblings(), terms_.now);
      Book(chunk, row->second.record, row->second.contents);
    }
  }
  return has && Settle();
}

void ChunkedKey::Book(const std::string& chunk, const Record& record, const Contents& contents) {
  book_->Set(chunk, contents);
  if (contents.counts[Type::kSortedSet] == 0) return book_->order().Set(chunk, {});
  book_->order().Set(chunk, ByScore(Elements(record, terms_.now)));
}

void ChunkedKey::Add(const std::string& chunk, Record record) {
  lacking_.chunks.erase(chunk);
  Row& row = rows_[chunk];
  row.record = std::move(record);
  const bool is_booked = book_ != nullptr && book_->whole();
  if (is_booked) {
    // Mostly it is as this node has left it.
    const auto known = book_->chunks().find(chunk);
    if (known != book_->chunks().end() && known->second.AreOf(row.record.siblings(), terms_.now) &&
        row.record.marks().empty()) {
      row.contents = known->second;
      return;
    }
  }
  row.contents = ContentsOf(row.record.siblings(), terms_.now);
  if (is_booked) Book(chunk, row.record, row.contents);
}

void ChunkedKey::Count(const std::string& chunk, const Record& record) {
  Book(chunk, record, ContentsOf(record.siblings(), terms_.now));
  if (counted_.empty()) {
    for (const Sibling& sibling : root().record.siblings()) {
      if (HasName(sibling)) counted_.insert(Hash64(sibling.field));
    }
  }
  const bool is_last_level = !chunk.empty() && static_cast<uint8_t>(chunk[0]) >= kChunkLevelsMax;
  std::vector<uint64_t> own;
  for (const Sibling& sibling : record.siblings()) {
    if (!HasName(sibling)) continue;
    const uint64_t hash = Hash64(sibling.field);
    if (counted_.contains(hash)) book_->doubled().emplace(NameIn(sibling));
    if (!is_last_level) own.push_back(hash);
  }
  counted_.insert(own.begin(), own.end());
}

void ChunkedKey::Counted() {
  lacking_.count = false;
  counted_.clear();
  book_->BecomeWhole();
  book_->Keep();
  if (std::exchange(suspects_, false) && book_->chunks().empty()) levels_ = levels_before_;
}

// --- What a command sees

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
  bool has = true;
  for (const std::string& chunk : chunks) has = Has(chunk) && has;
  if (!has) return false;
  const auto take = [&](Rows::value_type* row) {
    for (const Sibling& sibling : row->second.record.siblings()) {
      if (wanted(sibling)) seen->push_back({&sibling, row});
    }
  };
  if (with_root) take(RowOf(""));
  for (const std::string& chunk : chunks) take(RowOf(chunk));
  return true;
}

bool ChunkedKey::GatherAll(std::vector<Seen>* seen) {
  std::set<std::string> chunks;
  for (const auto& [chunk, contents] : book_->chunks()) chunks.insert(chunk);
  return GatherRows(chunks, true, seen, IsElement);
}

bool ChunkedKey::GatherNames(std::span<const std::string_view> names, std::vector<Seen>* seen) {
  std::set<std::string> chunks;
  for (const std::string_view name : names) {
    for (unsigned level = 1; level <= levels_; ++level) chunks.insert(ChunkOf(name, level));
  }
  constexpr size_t kFewNames = 4;
  std::unordered_set<std::string_view> many;  // lookup only
  if (names.size() > kFewNames) many.insert(names.begin(), names.end());
  return GatherRows(chunks, true, seen, [&](const Sibling& sibling) {
    if (!HasName(sibling)) return false;
    const std::string_view name = NameIn(sibling);
    return many.empty() ? std::ranges::find(names, name) != names.end() : many.contains(name);
  });
}

bool ChunkedKey::GatherEnds(size_t left, size_t right, std::vector<Seen>* seen) {
  std::set<std::string> chunks;
  const auto take = [&](const auto& in_order, size_t wanted) {
    for (const auto& [chunk, contents] : in_order) {
      if (wanted == 0 || !IsOfList(chunk)) break;
      chunks.insert(chunk);
      wanted -= std::min(wanted, contents.counts[Type::kList]);
    }
  };
  const auto first = book_->chunks().lower_bound(ChunkAt(UINT64_MAX));
  take(std::ranges::subrange(first, book_->chunks().end()), left);
  take(std::ranges::subrange(std::make_reverse_iterator(book_->chunks().end()),
                             std::make_reverse_iterator(first)),
       right);
  std::vector<Seen> all;
  if (!GatherRows(chunks, true, &all, HasPosition)) return false;
  if (left + right >= all.size()) {
    seen->insert(seen->end(), all.begin(), all.end());
    return true;
  }
  // Those of the key's own record may lie anywhere between, so they are no end for that.
  const auto place = [](const Seen& one) { return std::tie(one.sibling->field, one.sibling->dot); };
  const auto middle = all.begin() + static_cast<std::ptrdiff_t>(left);
  std::ranges::partial_sort(all, middle, {}, place);
  std::ranges::partial_sort(all.rbegin(), all.rbegin() + static_cast<std::ptrdiff_t>(right),
                            std::reverse_iterator(middle), std::ranges::greater(), place);
  seen->insert(seen->end(), all.begin(), middle);
  seen->insert(seen->end(), all.end() - static_cast<std::ptrdiff_t>(right), all.end());
  return true;
}

bool ChunkedKey::GatherSome(size_t count, uint64_t random, std::vector<Seen>* seen) {
  const Contents total = Total();
  const Type type = ShownOf(total.counts);
  Random draws(random);
  std::set<uint64_t> ranks;
  while (ranks.size() < count) ranks.insert(draws.Below(total.counts[type]));
  std::set<std::string> chunks;
  bool with_root = false;
  auto rank = ranks.begin();
  size_t before = root().contents.counts[type];
  for (; rank != ranks.end() && *rank < before; ++rank) with_root = true;
  for (auto chunk = book_->chunks().begin(); rank != ranks.end(); ++chunk) {
    CHECK(chunk != book_->chunks().end());
    before += chunk->second.counts[type];
    for (; rank != ranks.end() && *rank < before; ++rank) chunks.insert(chunk->first);
  }
  return GatherRows(chunks, with_root, seen, IsElement);
}

bool ChunkedKey::GatherPage(size_t count, uint64_t cursor, std::vector<Seen>* seen) {
  next_page_ = 0;
  std::set<std::string> chunks;
  size_t found = cursor == 0 ? root().contents.siblings : 0;
  auto next = book_->chunks().lower_bound(ChunkAt(cursor));
  const auto at_end = [&] {
    return next == book_->chunks().end() || IsOfList(next->first) || IsOfStream(next->first);
  };
  for (; found < count && !at_end(); ++next) {
    chunks.insert(next->first);
    found += next->second.siblings;
  }
  if (!GatherRows(chunks, cursor == 0, seen, IsElement)) return false;
  if (!at_end()) next_page_ = CursorAt(next->first);
  return true;
}

void ChunkedKey::View(std::vector<Seen> seen) {
  Rows::value_type* const own = RowOf("");
  std::set<Rows::value_type*> rows = {own};
  for (const Seen& one : seen) rows.insert(one.row);
  for (const Sibling& sibling : own->second.record.siblings()) {
    if (!IsElement(sibling) && !IsOfBook(sibling)) seen.push_back({&sibling, own});
  }
  std::ranges::sort(seen, {}, [](const Seen& one) { return one.sibling->dot; });
  origins_.clear();
  std::vector<Sibling> siblings;
  siblings.reserve(seen.size());
  for (const Seen& one : seen) {
    origins_.emplace_back(one.sibling->dot, one.row);
    if (siblings.empty() || siblings.back().dot != one.sibling->dot) {
      siblings.push_back(*one.sibling);
    }
  }
  lattice::CausalContext context;
  std::vector<lattice::Mark> marks;
  for (const Rows::value_type* row : rows) {
    context.Join(row->second.record.context());
    const auto& own_marks = row->second.record.marks();
    marks.insert(marks.end(), own_marks.begin(), own_marks.end());
  }
  const auto chain = [](const lattice::Mark& mark) {
    return std::tie(mark.field, mark.seen.actor, mark.chain);
  };
  // Of one chain the later one.
  std::ranges::sort(marks, [&](const lattice::Mark& a, const lattice::Mark& b) {
    return std::tuple(chain(a), b.seen.counter) < std::tuple(chain(b), a.seen.counter);
  });
  marks.erase(std::ranges::unique(marks, {}, chain).begin(), marks.end());
  auto view = Record::FromParts(std::move(context), std::move(siblings), std::move(marks));
  CHECK(view.has_value());
  view_ = *std::move(view);
  beyond_ = Total();
  beyond_.Subtract(ContentsOf(view_.siblings(), terms_.now));
}

// --- Commands

bool ChunkedKey::Grows(std::string_view command) {
  static constexpr auto kGrowing = std::to_array<std::string_view>(
      {"EDDY.LOAD", "GEOADD", "HINCRBY", "HINCRBYFLOAT", "HMSET", "HSET", "HSETNX", "LINSERT",
       "LPUSH", "LPUSHX", "RESTORE", "RPUSH", "RPUSHX", "SADD", "XADD", "ZADD", "ZINCRBY"});
  return std::ranges::any_of(kGrowing,
                             [&](std::string_view growing) { return WordIs(command, growing); });
}

void ChunkedKey::Suspect() {
  if (levels_ > 0) return;
  levels_ = kChunkLevelsMax;
  suspects_ = true;
}

void ChunkedKey::Foresee(std::span<const std::string_view> words) {
  if (levels_ == 0 || !HasCounts()) return;
  const Reach reach = ReachOf(words, 0);
  for (const std::string_view name : reach.names) {
    for (unsigned level = 1; level <= levels_; ++level) Has(ChunkOf(name, level));
  }
}

bool ChunkedKey::Tend() {
  if (!HasCounts()) return false;
  View({});
  const Elements key(view_, terms_, beyond_);
  if (key.type() == Type::kNone) {
    ClearAll();
  } else if (!beyond_.counts[key.type()]) {
    ClearChunks();
  }
  return true;
}

std::optional<std::string> ChunkedKey::Run(std::span<const std::string_view> words,
                                           uint64_t random) {
  if (words.front() == kTend) return Tend() ? std::optional<std::string>("") : std::nullopt;
  if (!HasCounts()) return std::nullopt;
  const Contents total = Total();
  const Reach reach = levels_ == 0 ? Reach() : ReachOf(words, total.counts[ShownOf(total.counts)]);
  if (book_ == nullptr && reach.kind != Reach::Kind::kNames) return std::nullopt;
  if (reach.kind == Reach::Kind::kAll && levels_ > 0 && total.bytes > kWholeBytesMax) {
    return RefusalOf(TooLargeText(total));
  }
  if (reach.kind == Reach::Kind::kEntries) return RunOnEntries(words, random);
  std::vector<Seen> seen;
  if (!Gather(reach, random, &seen)) return std::nullopt;
  // What is not here may be all that there is, or of another type.
  if (book_ == nullptr && seen.empty() && !total.counts.any()) return std::nullopt;
  View(std::move(seen));
  if (reach.kind == Reach::Kind::kRanks) return RunByRanks(words, random);
  terms_.random = random;
  terms_.dots = DotsFor(words);
  Elements key(view_, terms_, beyond_, next_page_);
  const std::vector<std::string_view> instead(reach.words.begin(), reach.words.end());
  std::string reply = RunOn(instead.empty() ? words : instead, &key, random);
  if (MannerOf(words) == Manner::kLooks) return reply;
  if (key.type() == Type::kSortedSet && key.size() > total.counts[Type::kSortedSet] &&
      book_->order().bytes() > limits_.order_bytes) {
    return RefusalOf(fmt::format(
        "the order of this sorted set takes {} MiB, a quarter of its first owner's memory_limit: "
        "remove members, spread them over several keys, or raise the limit",
        limits_.order_bytes >> kBytesPerMegabyteBits));
  }
  Finish(&key);
  return reply;
}

void ChunkedKey::Finish(Elements* key) {
  key->Finish(&view_);
  Scatter(key->cleared());
  terms_.first_counter += terms_.dots;
}

std::optional<std::string> ChunkedKey::RunByRanks(std::span<const std::string_view> words,
                                                  uint64_t random) {
  book_->order().Set("", ByScore(Elements(root().record, terms_.now)));
  OrderedKey ordered{book_->order()};
  Elements key(view_, terms_, beyond_);
  std::string reply = RunOn(words, &key, random, &ordered);
  if (reply.size() > kWholeBytesMax) return RefusalOf(TooLargeText(Total()));
  if (ordered.removed.empty()) return reply;
  std::vector<std::string_view> removal = {"ZREM"};
  removal.insert(removal.end(), ordered.removed.begin(), ordered.removed.end());
  if (!Run(removal, random)) return std::nullopt;
  return reply;
}

std::optional<Result<Record>> ChunkedKey::Whole() {
  if (!HasCounts()) return std::nullopt;
  const Contents total = Total();
  if (total.bytes > kWholeBytesMax) return Fail(Code::kTooLarge, TooLargeText(total));
  std::vector<Seen> seen;
  if (!GatherAll(&seen)) return std::nullopt;
  View(std::move(seen));
  return view_;
}

std::optional<ChunkedKey::Outline> ChunkedKey::Show() {
  if (!HasCounts()) return std::nullopt;
  View({});
  const Elements key(view_, terms_, beyond_);
  return Outline{.type = key.type(),
                 .expires_at = key.expires_at(),
                 .bytes = key.bytes(),
                 .written_at = std::max(beyond_.written_at, Timestamp())};
}

bool ChunkedKey::Settle() {
  const std::set<std::string>& doubled = book_->doubled();
  if (settled_ || doubled.empty()) return true;
  const std::vector<std::string_view> names(doubled.begin(), doubled.end());
  std::vector<Seen> seen;
  if (!GatherNames(names, &seen)) return false;
  View(std::move(seen));
  terms_.dots = names.size() + 1;
  Elements key(view_, terms_, beyond_);
  for (const std::string_view name : names) {
    const Elements::Element* const element = key.Find(name);
    if (element == nullptr || key.type() == Type::kString) continue;
    const std::string value =
        key.type() == Type::kSortedSet ? EncodeScore(element->score) : std::string(element->value);
    key.Set(key.type(), name, value, element->expires_at);
  }
  settled_ = true;
  Finish(&key);
  return true;
}

// --- Changes

void ChunkedKey::Change(Rows::value_type* row, Changes changes) {
  Record& record = row->second.record;
  if (!row->second.before) row->second.before = DotsOf(record);
  std::vector<size_t> places;
  for (const Dot& dot : changes.dropped) {
    const auto place = std::ranges::lower_bound(record.siblings(), dot, {}, &Sibling::dot);
    places.push_back(static_cast<size_t>(place - record.siblings().begin()));
  }
  record.Edit(terms_.author, places, std::move(changes.added));
  row->second.contents = ContentsOf(record.siblings(), terms_.now);
  if (row->first.empty()) return;
  Book(row->first, record, row->second.contents);
  book_->NoteChange();
}

void ChunkedKey::ClearAll() {
  Rows::value_type* const own = RowOf("");
  if (!own->second.record.siblings().empty()) Change(own, {.dropped = DotsOf(own->second.record)});
  ClearChunks();
}

void ChunkedKey::ClearChunks() {
  for (auto& row : rows_) {
    if (row.first.empty() || row.second.record.siblings().empty()) continue;
    Change(&row, {.dropped = DotsOf(row.second.record)});
  }
  std::vector<std::string> others;
  for (const auto& [chunk, contents] : book_->chunks()) others.push_back(chunk);
  for (const std::string& chunk : others) {
    cleared_.insert(chunk);
    Book(chunk, {}, {});
  }
}

void ChunkedKey::Scatter(bool cleared) {
  ChangesOf changes;
  if (cleared) {
    ClearAll();
  } else {
    auto left = view_.siblings().begin();
    for (const auto& [dot, row] : origins_) {
      while (left != view_.siblings().end() && left->dot < dot) ++left;
      if (left == view_.siblings().end() || left->dot != dot) changes[row].dropped.push_back(dot);
    }
  }
  for (const Sibling& sibling : view_.siblings()) {
    const Dot& dot = sibling.dot;
    if (dot.actor != terms_.author.actor || dot.counter < terms_.first_counter) continue;
    Changes& place = changes[PlaceOf(sibling, cleared, changes)];
    place.added.push_back(sibling);
    place.bytes += BytesOf(sibling);
  }
  for (auto& [row, change] : changes) Change(row, std::move(change));
}

bool ChunkedKey::HasRoom(const Rows::value_type& row, size_t elements,
                         const ChangesOf& changes) const {
  const auto pending = changes.find(const_cast<Rows::value_type*>(&row));
  const Changes none;
  const Changes& more = pending == changes.end() ? none : pending->second;
  return row.second.contents.siblings + more.added.size() < elements + more.dropped.size() &&
         row.second.contents.bytes + more.bytes < limits_.bytes();
}

ChunkedKey::Rows::value_type* ChunkedKey::PlaceOf(const Sibling& added, bool cleared,
                                                  const ChangesOf& changes) {
  Rows::value_type* const own = RowOf("");
  if (!IsElement(added) || limits_.elements == 0) return own;
  if (IsStreamEntry(added)) return PlaceOfEntry(IdOfEntry(added), changes);
  if (!HasName(added)) {
    if (HasRoom(*own, limits_.elements, changes)) return own;
    levels_ = std::max(levels_, 1U);
    return RowOf(ChunkOfPosition(NameIn(added)));
  }
  const std::string_view name = NameIn(added);
  // It stays where it is.
  for (unsigned level = 0; level <= levels_ && !cleared; ++level) {
    const auto row = rows_.find(level == 0 ? std::string() : ChunkOf(name, level));
    const auto is_same = [&](const Sibling& there) { return there.field == added.field; };
    if (row != rows_.end() && std::ranges::any_of(row->second.record.siblings(), is_same)) {
      return &*row;
    }
  }
  if (HasRoom(*own, limits_.elements, changes)) return own;
  for (unsigned level = 1;; ++level) {
    Rows::value_type* const row = RowOf(ChunkOf(name, level));
    if (level < kChunkLevelsMax && !HasRoom(*row, limits_.elements, changes)) continue;
    levels_ = std::max(levels_, level);
    return row;
  }
}

// The book's id stands in the key's own record as long as there is a key.
void ChunkedKey::Mark() {
  if (levels_ == 0 || book_ == nullptr) return;
  Rows::value_type* const own = RowOf("");
  const std::vector<Sibling>& siblings = own->second.record.siblings();
  const bool is_there =
      !book_->chunks().empty() ||
      std::ranges::any_of(siblings, [](const Sibling& s) { return !IsOfBook(s); });
  const auto right = std::ranges::count_if(siblings, [&](const Sibling& sibling) {
    return IsOfBook(sibling) && sibling.value == book_->id();
  });
  const auto all = std::ranges::count_if(siblings, IsOfBook);
  if (all == right && all == (is_there ? 1 : 0)) return;
  Changes changes;
  for (const Sibling& sibling : siblings) {
    if (IsOfBook(sibling)) changes.dropped.push_back(sibling.dot);
  }
  if (is_there) {
    Sibling& mark = changes.added.emplace_back();
    mark.dot = {terms_.author.actor, terms_.first_counter++};
    mark.timestamp = terms_.timestamp;
    mark.value = book_->id();
    mark.field = kBookField;
  }
  Change(own, std::move(changes));
}

std::vector<ChunkedKey::Edit> ChunkedKey::Edits() {
  Mark();
  std::vector<Edit> edits;
  for (const auto& [chunk, row] : rows_) {
    Edit edit{.chunk = chunk, .edit = {}};
    if (chunk.empty() && levels_ > levels_before_) edit.edit.levels = levels_;
    if (row.before) {
      const std::vector<Dot> now = DotsOf(row.record);
      std::ranges::set_difference(*row.before, now, std::back_inserter(edit.edit.dropped));
      for (const Sibling& sibling : row.record.siblings()) {
        if (sibling.dot.actor != terms_.author.actor) continue;
        edit.edit.added.push_back({.field = sibling.field,
                                   .value = sibling.value,
                                   .expires_at = sibling.expires_at,
                                   .adds = sibling.chain != 0});
      }
    }
    if (!edit.edit.empty()) edits.push_back(std::move(edit));
  }
  return edits;
}

}  // namespace eddy::types

#include "model/types/chunks/chunked_key.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "base/random.h"
#include "base/text/text.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/own_reach.h"
#include "model/types/chunks/view_marks.h"
#include "model/types/command.h"
#include "model/types/reach.h"
#include "model/types/reply.h"
#include "model/types/run.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

using lattice::Record;
using lattice::Sibling;

constexpr std::string_view kExpiryField = "e";
constexpr unsigned kBytesPerMegabyteBits = 20;

std::string TooLargeText(const Contents& total) {
  return fmt::format(
      "a command that looks at all of a collection takes up to {} MB, and this one has {}: use "
      "HSCAN, SSCAN, ZSCAN or XRANGE with a COUNT, or name its elements",
      ChunkedKey::kWholeBytesMax >> kBytesPerMegabyteBits, total.bytes >> kBytesPerMegabyteBits);
}

// About what the order of a sorted set takes, whether it is in memory or not.
size_t OrderBytesOf(const Contents& total) {
  // Besides the name: what BytesOf adds, the tag and the score.
  constexpr size_t kAroundName = 16 + 1 + 8;
  const size_t sibling_bytes = total.bytes / std::max<size_t>(total.siblings, 1);
  const size_t name_bytes = sibling_bytes - std::min(sibling_bytes, kAroundName);
  return total.counts[Type::kSortedSet] * (ScoreOrder::kBytesPerMember + name_bytes);
}

// Whether a string has replaced the collection and has expired. Its chunks are emptied only after
// such a write, and the leader may have crashed in between.
bool HasExpiredInPlaceOfChunks(const Record& root, WallTime now) {
  const auto has_field = [&](std::string_view field) {
    return std::ranges::count(root.siblings(), field, &Sibling::field) > 0;
  };
  return has_field("") && !has_field(kExpiryField) && Elements(root, now).type() != Type::kString;
}

std::string RefusalOf(const std::string& why) { return ErrorReply("ERR " + why); }

}  // namespace

ChunkedKey::ChunkedKey(Record root, ChunkBook* book, const ChunkLimits& limits,
                       const EditTerms& terms)
    : book_(book),
      limits_(limits),
      terms_(terms),
      marks_removals_(terms.marks_removals),
      levels_before_(ChunkLevels(root.context())),
      levels_(levels_before_),
      blind_siblings_(static_cast<size_t>(std::ranges::count_if(root.siblings(), IsBlind))),
      discards_chunks_(levels_ > 0 && HasExpiredInPlaceOfChunks(root, terms.now)) {
  terms_.MakeProvisional(Random(terms.random).NextId<ActorId>());
  Row& own = rows_[""];
  own.contents = ContentsOf(root.siblings(), terms_.now);
  // The book does not count the elements of the key's own record, so it would miss their expiry.
  const auto has_just_expired = [now = terms_.now](const Sibling& each) {
    return each.ExpiredAt(now) && !each.ExpiredAt(now - std::chrono::seconds(1)) && IsElement(each);
  };
  if (book_ != nullptr && std::ranges::any_of(root.siblings(), has_just_expired)) {
    book_->NoteExpiry(terms_.now);
  }
  own.excerpt = lattice::Excerpt(std::move(root));
}

bool ChunkedKey::IsCurrent(const ChunkBook& book, const Record& root) {
  const auto is_other = [&](const Sibling& sibling) {
    return sibling.value != book.id() && sibling.value != book.id() + kSeveralTypesMark;
  };
  auto marks = root.siblings() | std::views::filter([&](const Sibling& sibling) {
                 return IsOfBookIn(sibling, ChunkBook::RegionOf(book.id()));
               });
  const bool has_uncounted_chunks =
      book.foreign() != nullptr && book.foreign()->assumes_no_chunks &&
      std::ranges::count_if(root.siblings(), IsOfBook) > std::ranges::distance(marks);
  return !marks.empty() && std::ranges::none_of(marks, is_other) && !has_uncounted_chunks;
}

bool ChunkedKey::ShowsChunks(const Record& root, WallTime now) {
  const Elements own(root, now);
  if (own.type() != Type::kNone) return own.type() != Type::kString && !own.is_unconfirmed();
  WallTime until = WallTime::min();
  for (const Sibling& sibling : root.siblings()) {
    if (sibling.field == kExpiryField) until = std::max(until, sibling.expires_at);
  }
  const auto is_live_id = [now](const Sibling& each) {
    return IsOfBook(each) && !each.ExpiredAt(now);
  };
  return until > now && std::ranges::any_of(root.siblings(), is_live_id);
}

// --- What is here, and what is lacking

Contents ChunkedKey::Total() const {
  Contents total = root().contents;
  if (book_ == nullptr) return total;
  if (!book_->whole()) {
    for (const auto& [chunk, row] : rows_ | std::views::drop(1)) total.Add(row.contents);
    return total;
  }
  total.Add(book_->totals());
  if (!book_->doubled().empty())
    total.Subtract({.counts = book_->doubled().surplus(), .written_at = {}});
  total.state = root().contents.state + book_->state();
  total.written_at = std::max(total.written_at, book_->totals().written_at);
  return total;
}

ChunkedKey::Rows::value_type* ChunkedKey::Need(const std::string& chunk) {
  if (const auto row = rows_.find(chunk); row != rows_.end()) return &*row;
  if (cleared_.contains(chunk)) return RowOf(chunk);
  if (lacking_.chunks.insert(chunk).second) {
    ++reached_.chunks;
    reached_.bytes += BytesIn(chunk);
  }
  return nullptr;
}

ChunkedKey::Rows::value_type* ChunkedKey::RowOf(const std::string& chunk) {
  const auto [row, is_new] = rows_.try_emplace(chunk);
  if (is_new) row->second.number = ++rows_made_;
  return &*row;
}

size_t ChunkedKey::BytesIn(const std::string& chunk) const {
  if (book_ == nullptr) return 0;
  const auto booked = book_->chunks().find(chunk);
  return booked == book_->chunks().end() ? 0 : booked->second.bytes;
}

bool ChunkedKey::LacksDensely() const {
  if (book_ == nullptr || !book_->whole() || lacking_.chunks.empty()) return false;
  // A chunk in a page is cheaper than one that is asked for by name: half of a page may be waste.
  auto next = book_->chunks().lower_bound(*lacking_.chunks.begin());
  std::ranges::advance(next, std::ssize(lacking_.chunks) * 2, book_->chunks().end());
  return next == book_->chunks().end() || next->first > *lacking_.chunks.rbegin();
}

bool ChunkedKey::HasAll(const std::set<std::string>& chunks) {
  return std::ranges::count(chunks, nullptr, [&](const auto& chunk) { return Need(chunk); }) == 0;
}

bool ChunkedKey::HasCounts() {
  if (book_ == nullptr) return true;
  if (levels_ == 0 && !book_->whole()) {
    if (book_->foreign() != nullptr) book_->foreign()->assumes_no_chunks = true;
    book_->BecomeWhole();
    book_->BecomeOrdered();
  }
  if (!book_->whole()) {
    lacking_.count = true;
    return false;
  }
  if (std::exchange(discards_chunks_, false)) ClearChunks();
  const Reached by_commands = reached_;
  bool has = true;
  for (const std::string& chunk : book_->Outdated(terms_.now)) {
    Rows::value_type* const row = Need(chunk);
    if (row != nullptr) Recount(row);
    book_->doubled().SuspectIn(chunk);
    has = has && row != nullptr;
  }
  has = CountForeignChanges() && has && NameSuspects() && ConfirmBlindAdditions() &&
        CheckDoubles() && SettlePending();
  reached_ = by_commands;
  return has;
}

void ChunkedKey::Book(const std::string& chunk, const Record& record, const Contents& contents) {
  // Any command that reads the chunk may be the first to find an element expired.
  const auto booked = book_->chunks().find(chunk);
  if (booked != book_->chunks().end() && booked->second.until <= terms_.now) {
    book_->NoteExpiry(terms_.now);
  }
  book_->Set(chunk, contents);
  if (!book_->ordered()) return;
  if (contents.counts[Type::kSortedSet] == 0) return book_->order().Set(chunk, {});
  book_->order().Set(chunk, MembersOnlyIn(record));
}

void ChunkedKey::Recount(Rows::value_type* row) {
  const Record& record = row->second.excerpt.ReadAll();
  row->second.contents = ContentsOf(record.siblings(), terms_.now);
  if (row != own_row() && book_->whole()) Book(row->first, record, row->second.contents);
}

const Contents* ChunkedKey::IndexedContents(const std::string& chunk,
                                            const lattice::Excerpt& record) const {
  if (book_ == nullptr || !book_->whole()) return nullptr;
  static const Contents kOfAbsentChunk;
  const auto known = book_->chunks().find(chunk);
  const Contents& indexed = known == book_->chunks().end() ? kOfAbsentChunk : known->second;
  return indexed.AreOf(record, terms_.now) ? &indexed : nullptr;
}

void ChunkedKey::Add(const std::string& chunk, lattice::Excerpt record) {
  const Contents* const indexed = IndexedContents(chunk, record);
  Add(chunk, std::move(record), indexed);
}

bool ChunkedKey::AddIfAsIndexed(const std::string& chunk, lattice::Excerpt record) {
  const Contents* const indexed = IndexedContents(chunk, record);
  if (indexed != nullptr) Add(chunk, std::move(record), indexed);
  return indexed != nullptr;
}

void ChunkedKey::Add(const std::string& chunk, lattice::Excerpt&& record, const Contents* indexed) {
  lacking_.chunks.erase(chunk);
  Rows::value_type* const row = RowOf(chunk);
  lattice::Excerpt& excerpt = row->second.excerpt = std::move(record);
  if (book_ == nullptr) return;
  if (awaits_dump_) PrepareDump(chunk, excerpt);
  if (book_->whole() && indexed == nullptr) {
    if (book_->foreign() != nullptr) book_->NoteForeignChange(chunk);
    book_->doubled().SuspectIn(chunk);
    dump_.may_have_duplicates = true;
  }
  // Mostly it is as this node has left it.
  if (indexed == nullptr || indexed->empty() || !excerpt.record().marks().empty())
    return Recount(row);
  row->second.contents = *indexed;
  if (IsOfList(chunk) || IsOfStream(chunk) || HasSeveralTypes(indexed->counts)) excerpt.ReadAll();
}

// --- Commands

bool ChunkedKey::Grows(std::string_view command) {
  const Command* const row = FindCommand(command);
  return row != nullptr && row->growth.adds_elements;
}

bool ChunkedKey::IsOfStreams(std::string_view command) {
  const Command* const row = FindCommand(command);
  return row != nullptr && row->group == "stream";
}

void ChunkedKey::Suspect() {
  if (levels_ > 0) return;
  levels_ = kChunkLevelsMax;
  suspects_ = true;
}

void ChunkedKey::Foresee(std::span<const std::string_view> words) {
  FinishSlices();
  if (levels_ == 0) return;
  const Reach reach = ReachOf(words, 0);
  if (!MayRunUncounted(reach) && !HasCounts()) return;
  for (const std::string& chunk : ChunksOfNames(reach.names, levels_)) {
    if (reached_.bytes + BytesIn(chunk) > limits_.reach_bytes) return;
    Need(chunk);
  }
}

bool ChunkedKey::Tend() {
  if (!HasCounts()) return false;
  View({});
  const Elements key(view_, terms_, beyond_);
  const bool has_groups =
      !beyond_.pending.empty() || !book_->ChunksOfConsumer(std::nullopt).empty();
  if (key.type() == Type::kNone) {
    ClearAll();
  } else if (!beyond_.counts[key.type()] && (key.type() != Type::kStream || !has_groups)) {
    ClearChunks();
  } else if (terms_.writes_notes) {
    return EmptyExpiredChunks();
  }
  return true;
}

std::optional<std::string> ChunkedKey::Run(std::span<const std::string_view> words,
                                           uint64_t random) {
  // A program goes on after a command that lacks something, and could delete the deferred chunks.
  if (!lacking_.to_order.empty()) return std::nullopt;
  FinishSlices();
  trimmed_.clear();
  if (words.front() == kTend) return Tend() ? std::optional<std::string>("") : std::nullopt;
  if (book_ != nullptr && !book_->whole() && levels_ > 0 && !discards_chunks_) {
    const Reach named = ReachOf(words, 0);
    lacking_.order |= named.kind == Reach::Kind::kRanks;
    if (MayRunUncounted(named)) {
      std::vector<Seen> seen;
      if (!GatherNames(named.names, &seen)) return std::nullopt;
      if (auto reply = RunUncounted(words, random, std::move(seen))) return reply;
    }
  }
  if (!HasCounts()) return std::nullopt;
  // A move needs disk space, so commands that free some do without it.
  const bool adds = Grows(words.front()) || StreamDotsFor(words) > 0;
  if (adds && (!MovePending() || !MoveConsumers())) return std::nullopt;
  if (limits_.linearizable && Grows(words.front())) {
    if (book_->chunks().size() >= limits_.linearizable_chunks_max) {
      return RefusalOf(fmt::format(
          "nothing written: a collection in a linearizable bucket takes up to {} chunks of 64 list "
          "elements or 128 stream entries: remove some, or spread them over several keys",
          limits_.linearizable_chunks_max));
    }
    if (!MoveElements()) return std::nullopt;
  }
  const Contents total = Total();
  if (words.size() == 1 && words.front() == "EDDY.DUMP" && MayDumpByChunks(total)) {
    return DumpByChunks();
  }
  if (words.front() == "EDDY.LOAD") {
    if (auto loaded = LoadInSlices(words)) return loaded;
  }
  Reach reach = levels_ == 0 ? Reach() : ReachOf(words, total.counts[ShownOf(total.counts)]);
  // A program that fills a new key would otherwise copy all its elements for each command.
  if (levels_ == 0 && changed_ && limits_.elements > 0 && blind_siblings_ == 0 &&
      book_ != nullptr && book_->chunks().empty()) {
    reach = ReachInOwnRecord(words, total);
  }
  // Without the key's queue, the chunks of several elements could be read before and after a write.
  const bool is_of_one = reach.kind == Reach::Kind::kNames && reach.names.size() <= 1;
  if (book_ == nullptr && (!is_of_one || blind_siblings_ > 0 || discards_chunks_)) {
    return std::nullopt;
  }
  Matches matches;
  if (reach.search) {
    if (!GatherMatches(*reach.search, &matches)) return std::nullopt;
    if (matches.is_too_far) return RefusalOf(TooLargeText(total));
    reach = {.kind = Reach::Kind::kSize};
  }
  if (reach.kind == Reach::Kind::kAll && levels_ > 0) {
    if (total.bytes > kWholeBytesMax) return RefusalOf(TooLargeText(total));
    if (auto listed = ListWithoutView(words, total)) return listed;
  }
  if (reach.kind == Reach::Kind::kEntries) return RunOnEntries(words, random);
  if (reach.kind == Reach::Kind::kRanks && !HasOrder()) return std::nullopt;
  std::vector<std::string> for_view = SkipListEnds(words, &reach);
  std::vector<Seen> seen = std::move(matches.seen);
  const bool names_many = NoteElements(reach.names.size());
  if (!Gather(reach, random, &seen)) return std::nullopt;
  // What is not here may be all that there is, or of another type.
  if (book_ == nullptr && seen.empty() && !total.counts.any()) return std::nullopt;
  View(std::move(seen));
  if (reach.kind == Reach::Kind::kRanks) return RunByRanks(words, random);
  terms_.random = random;
  terms_.dots = DotsFor(words);
  Elements key(view_, terms_, beyond_, next_page_);
  key.SetListIndexes(matches.indexes);
  if (names_many && adds) key.Reserve(reach.names.size());
  if (reach.figures != 0) for_view = WordsForView(words, reach, skipped_);
  const std::vector<std::string_view> instead(for_view.begin(), for_view.end());
  const bool looks = MannerOf(words) == Manner::kLooks;
  // A larger reply can still reach a client of this node, and a read loses nothing if it does not.
  std::string reply = RunOn(instead.empty() ? words : instead, &key, random, nullptr,
                            looks ? limits_.bytes_in_memory_max() : kRecordBytesMax);
  terms_.has_read = true;
  if (looks || key.is_abandoned()) return reply;
  // Also if it has expired, or its chunks would show again once its own record is deleted.
  if (levels_ > 0 && WordIs(words.front(), "DEL")) key.Clear();
  if (key.type() != Type::kNone && key.size() > total.counts[key.type()]) {
    if (const auto why = WhyNoMore(key)) return RefusalOf(*why);
  }
  FinishInSlices(&key);
  ClearTrimmed();
  return reply;
}

std::optional<std::string> ChunkedKey::WhyNoMore(const Elements& key) const {
  const Type type = key.type();
  const bool is_named = type == Type::kHash || type == Type::kSet || type == Type::kSortedSet;
  if (is_named && key.size() > limits_.named_max) {
    return fmt::format(
        "nothing written: a hash, set or sorted set takes up to {} elements: remove some, or "
        "spread them over several keys",
        limits_.named_max);
  }
  if (type == Type::kSortedSet && OrderBytesOf(Total()) > limits_.order_bytes) {
    return fmt::format(
        "the order of this sorted set takes {} MiB, a quarter of its key leader's memory_limit: "
        "remove members, spread them over several keys, or raise the limit",
        limits_.order_bytes >> kBytesPerMegabyteBits);
  }
  return std::nullopt;
}

void ChunkedKey::Finish(Elements* key) {
  if (key->is_abandoned()) return;
  Scattering scattering = BeginScatter(key);
  Scatter(&scattering, SIZE_MAX);
}

void ChunkedKey::FinishInSlices(Elements* key) {
  if (key->is_abandoned()) return;
  Scattering scattering = BeginScatter(key);
  if (NoteElements(scattering.elements)) {
    changed_ = true;
    scattering_ = std::move(scattering);
  } else {
    Scatter(&scattering, SIZE_MAX);
  }
}

std::optional<std::string> ChunkedKey::RunByRanks(std::span<const std::string_view> words,
                                                  uint64_t random) {
  if (!root_index().is_ordered || !book_->order().Holds("")) {
    book_->order().Set("", MembersOnlyIn(root().record()));
    root_index_->is_ordered = true;
  }
  OrderedKey ordered{book_->order()};
  std::string reply;
  for (;;) {
    Elements key(view_, terms_, beyond_);
    reply = RunOn(words, &key, random, &ordered);
    if (key.is_abandoned()) return reply;
    if (ordered.missing.low == 0 && ordered.missing.high == 0) break;
    ordered.removed.clear();
    if (!ExtendOrder(std::exchange(ordered.missing, {}))) return std::nullopt;
  }
  if (ordered.removed.empty()) return reply;
  std::vector<std::string_view> removal = {"ZREM"};
  removal.insert(removal.end(), ordered.removed.begin(), ordered.removed.end());
  const bool is_removed = ExceedsSlice(ordered.removed.size()) ? RemoveInSlices(removal)
                                                               : Run(removal, random).has_value();
  if (!is_removed) return std::nullopt;
  return reply;
}

std::optional<Result<Record>> ChunkedKey::Whole() {
  FinishSlices();
  if (!HasCounts()) return std::nullopt;
  const Contents total = Total();
  if (total.bytes > kWholeBytesMax) return Fail(Code::kTooLarge, TooLargeText(total));
  std::vector<Seen> seen;
  if (!GatherAll(&seen)) return std::nullopt;
  std::set<const Record*> records = {&root().record()};
  for (const Seen& one : seen) records.insert(&one.row->second.record());
  View(std::move(seen));
  // A replica that merges this record may hold totals that were removed here.
  const std::vector<const Record*> all(records.begin(), records.end());
  return *Record::FromParts(view_.context(), view_.siblings(), AllMarksOf(all));
}

std::optional<ChunkedKey::Page> ChunkedKey::ReadPage(uint64_t first, size_t bytes) {
  FinishSlices();
  if (!HasCounts()) return std::nullopt;
  const ChunkBook::Chunks& all = book_->chunks();
  const uint64_t skipped = std::min<uint64_t>(first == 0 ? 0 : first - 1, all.size());
  auto next = std::next(all.begin(), static_cast<ptrdiff_t>(skipped));
  std::set<std::string> chunks;
  if (first == 0) chunks.emplace();
  for (size_t taken = 0; next != all.end() && taken < bytes; ++next) {
    chunks.insert(next->first);
    taken += next->second.bytes;
  }
  if (!HasAll(chunks)) return std::nullopt;
  Page page{.is_last = next == all.end()};
  for (const std::string& chunk : chunks)
    page.records.push_back(&rows_.at(chunk).excerpt.ReadAll());
  return page;
}

std::optional<ChunkedKey::Outline> ChunkedKey::Show() {
  FinishSlices();
  if (!HasCounts()) return std::nullopt;
  View({});
  const Elements key(view_, terms_, beyond_);
  return Outline{.type = key.type(),
                 .expires_at = key.expires_at(),
                 .bytes = key.bytes(),
                 .written_at = std::max(beyond_.written_at, Timestamp())};
}

bool ChunkedKey::ConfirmBlindAdditions() {
  // In a small key they can stay, because each command sees all of it.
  const bool is_small =
      levels_ == 0 && (limits_.elements == 0 || blind_siblings_ <= limits_.elements);
  if (blind_siblings_ == 0 || is_small) return true;
  std::vector<std::string_view> names;
  for (const Sibling& sibling : root().record().siblings()) {
    if (IsBlind(sibling)) names.push_back(NameIn(sibling));
  }
  std::vector<Seen> seen;
  if (!GatherNames(names, &seen)) return false;
  View(std::move(seen));
  terms_.dots = 1;
  Elements key(view_, terms_, beyond_);
  blind_siblings_ = 0;
  if (key.type() == Type::kNone || key.type() == Type::kString) return true;
  for (const std::string_view name : names) book_->doubled().Suspect(name);
  key.ConfirmBlindAdditions();
  Finish(&key);
  return true;
}

}  // namespace eddy::types

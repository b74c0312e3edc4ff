// How a large collection gets its index and its score order, and which commands do without them.
#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/reach.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

// Without an index nobody knows how large chunks are, so a turn reads only this many.
constexpr size_t kUncountedChunksMax = 64;
// After this many commands the index has paid for itself. It also enforces the limits on size.
constexpr size_t kUncountedCommandsMax = 256;
// Where a command needs more deferred chunks than this, a scan of all is quicker.
constexpr size_t kDeferredChunksMax = 512;
// Read along with those that a command needs, so that not every pop waits for one.
constexpr size_t kDeferredChunksAhead = 4;

// A blind sibling is left out, because another leader may make an element of it under the same dot.
std::vector<lattice::Dot> CheckedDotsOf(const lattice::Record& root) {
  std::vector<lattice::Dot> dots;
  dots.reserve(root.siblings().size());
  for (const lattice::Sibling& sibling : root.siblings()) {
    if (!IsBlind(sibling)) dots.push_back(sibling.dot);
  }
  return dots;
}

}  // namespace

bool ChunkedKey::MayRunUncounted(const Reach& reach) const {
  if (book_ == nullptr || book_->whole() || levels_ == 0 || lacking_.count) return false;
  if (blind_siblings_ > 0 || discards_chunks_) return false;
  if (reach.kind != Reach::Kind::kNames || book_->uncounted_commands() >= kUncountedCommandsMax) {
    return false;
  }
  if (rows_.size() + lacking_.chunks.size() + reach.names.size() * levels_ > kUncountedChunksMax) {
    return false;
  }
  // After two nodes have edited the key, or given it two types, any chunk may decide its type.
  const std::vector<lattice::Sibling>& own = root().record().siblings();
  if (std::ranges::count_if(own, IsOfBook) != 1) return false;
  const lattice::Sibling& id = *std::ranges::find_if(own, IsOfBook);
  // An id that expires says that there are no chunks, and only a count lets Mark say so again.
  return !id.value.ends_with(kSeveralTypesMark) && id.expires_at == lattice::Sibling::kNever;
}

std::optional<std::string> ChunkedKey::RunUncounted(std::span<const std::string_view> words,
                                                    uint64_t random, std::vector<Seen> seen) {
  // Only the index keeps track of an element that lies in several records.
  for (auto part = seen.begin(); part != seen.end(); ++part) {
    const auto is_apart = [&](const Seen& other) {
      return other.row != part->row && other.sibling->field == part->sibling->field;
    };
    if (std::any_of(seen.begin(), part, is_apart)) return std::nullopt;
  }
  View(std::move(seen));
  terms_.random = random;
  terms_.dots = DotsFor(words);
  Elements key(view_, terms_, beyond_);
  // Another element in the records at hand proves the type, and that the key cannot become empty.
  if (!key.has_more() || beyond_.siblings == 0) return std::nullopt;
  std::string reply = RunOn(words, &key, random);
  book_->NoteUncountedCommand();
  if (MannerOf(words) != Manner::kLooks) Finish(&key);
  return reply;
}

bool ChunkedKey::HasOrder() {
  if (book_->ordered() || book_->totals().counts[Type::kSortedSet] == 0) return true;
  lacking_.count = lacking_.order = true;
  return false;
}

bool ChunkedKey::ExtendOrder(AtEnds missing) {
  // Each deferred chunk makes at least its first member known.
  const auto ahead = [](size_t members) {
    return members == 0 ? 0 : members + kDeferredChunksAhead;
  };
  const auto chunks = missing.low + missing.high > kDeferredChunksMax
                          ? std::nullopt
                          : book_->order().NextDeferred({ahead(missing.low), ahead(missing.high)});
  if (!chunks) {
    lacking_.to_order = book_->order().FirstDeferred();
    return false;
  }
  const Reached by_commands = reached_;
  const bool has_all = HasAll(*chunks);
  reached_ = by_commands;
  if (!has_all) return false;
  for (const std::string& chunk : *chunks) {
    const lattice::Record& record = RowOf(chunk)->second.excerpt.ReadAll();
    book_->order().Fill(chunk, MembersOnlyIn(record));
  }
  return true;
}

void ChunkedKey::Order(const lattice::Record& record) {
  book_->order().Fill(lacking_.to_order, MembersOnlyIn(record));
  lacking_.to_order = book_->order().FirstDeferred();
}

void ChunkedKey::Count(const std::string& chunk, const ChunkSummary& summary) {
  CountElements(chunk, summary);
  const Contents& contents = summary.contents;
  if (!lacking_.order || contents.counts[Type::kSortedSet] == 0) return;
  // Where not all members may show, no rank is known before the chunk is read.
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const bool all_show = !HasSeveralTypes(contents.counts) && contents.until > terms_.now;
  book_->order().Defer(chunk, contents.counts[Type::kSortedSet],
                       all_show ? summary.scores : ScoreBounds{-kInfinity, kInfinity});
}

void ChunkedKey::CountElements(const std::string& chunk, const ChunkSummary& summary) {
  if (book_->whole()) return;
  book_->Set(chunk, summary.contents);
  if (summary.fingerprints.empty()) return;
  if (!duplicates_) duplicates_.emplace(root().record());
  std::vector<uint32_t> known = duplicates_->Add(chunk, summary.fingerprints);
  if (!known.empty()) book_->suspects()[chunk] = std::move(known);
}

void ChunkedKey::Count(const std::string& chunk, const lattice::Record& record) {
  if (!book_->whole()) {
    ChunkSummary summary = SummaryOfRecord(record);
    if (summary.contents.until <= terms_.now) {
      book_->NoteExpiry(terms_.now);
      summary.contents = ContentsOf(record.siblings(), terms_.now);
    }
    CountElements(chunk, summary);
  }
  if (lacking_.order) book_->order().Set(chunk, ByScore(Elements(record, terms_.now)));
}

void ChunkedKey::Counted() {
  duplicates_.reset();
  if (!book_->whole()) {
    book_->BecomeWhole();
    book_->Keep();
    if (book_->checked() != nullptr) *book_->checked() = CheckedDotsOf(root().record());
    if (changed_uncounted_) book_->NoteChange();
  }
  if (lacking_.order) book_->BecomeOrdered();
  lacking_.count = lacking_.order = false;
  // What was counted is stored. Earlier commands of this turn may have changed it since.
  for (const std::string& chunk : cleared_) book_->order().Set(chunk, {});
  for (Rows::value_type& row : rows_ | std::views::drop(1)) Recount(&row);
  if (std::exchange(suspects_, false) && book_->chunks().empty()) levels_ = levels_before_;
}

void ChunkedKey::CheckMergedElements() {
  book_->doubled().SuspectChangedIn(root().record(), terms_.now);
  std::vector<lattice::Dot>* const checked = book_->checked();
  const std::vector<lattice::Sibling>& own = root().record().siblings();
  if (checked == nullptr || std::ranges::equal(own, *checked, {}, &lattice::Sibling::dot)) return;
  for (const lattice::Sibling& sibling : own) {
    if (!HasName(sibling) || levels_before_ == 0 || sibling.dot.actor == terms_.author.actor ||
        std::ranges::binary_search(*checked, sibling.dot)) {
      continue;
    }
    book_->doubled().Suspect(NameIn(sibling));
  }
  *checked = CheckedDotsOf(root().record());
}

bool ChunkedKey::CountForeignChanges() {
  // Once is enough, because no merge reaches this object's copy of the key's own record.
  if (!std::exchange(checked_merges_, true)) CheckMergedElements();
  ChunkBook::ForeignChanges* const foreign = book_->foreign();
  if (foreign == nullptr) return true;
  const bool has_counts = foreign->are_counted || foreign->chunks.empty();
  const bool has_chunks = has_counts || HasAll(book_->ChunksToRefresh());
  if (has_chunks && !has_counts) {
    for (const std::string& chunk : foreign->chunks) {
      Recount(RowOf(chunk));
      book_->doubled().SuspectIn(chunk);
      FindDuplicatesOf(chunk);
    }
    book_->NoteChange();
    foreign->are_counted = true;
  }
  return has_chunks;
}

void ChunkedKey::FindDuplicatesOf(const std::string& chunk) {
  std::vector<std::string> others = RelativesOf(chunk);
  if (others.empty()) return;
  others.emplace_back();
  std::vector<std::string_view> fields;
  for (const lattice::Sibling& sibling : RowOf(chunk)->second.record().siblings()) {
    if (HasName(sibling)) fields.push_back(sibling.field);
  }
  std::ranges::sort(fields);
  for (const std::string& other : others) {
    const auto row = rows_.find(other);
    if (row == rows_.end()) continue;
    for (const lattice::Sibling& sibling : row->second.excerpt.ReadAll().siblings()) {
      if (std::ranges::binary_search(fields, std::string_view(sibling.field))) {
        book_->doubled().Suspect(NameIn(sibling));
      }
    }
  }
}

bool ChunkedKey::NameSuspects() {
  if (book_->suspects().empty()) return true;
  const auto chunks = std::views::keys(book_->suspects());
  if (!HasAll({chunks.begin(), chunks.end()})) return false;
  for (const auto& [chunk, fingerprints] : std::exchange(book_->suspects(), {})) {
    for (const lattice::Sibling& sibling : RowOf(chunk)->second.excerpt.ReadAll().siblings()) {
      if (std::ranges::count(fingerprints, FingerprintOf(sibling.field)) > 0) {
        book_->doubled().Suspect(NameIn(sibling));
      }
    }
  }
  return true;
}

}  // namespace eddy::types

// Counts an element once that lies in several records (model/types/chunks/doubled_elements.h), and
// lets commands see all of its parts.
#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/view_marks.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

// `parts`: of one name, by dot. `records`: those that hold them.
double ScoreOfParts(std::vector<lattice::Sibling> parts,
                    std::span<const lattice::Record* const> records, WallTime now) {
  std::erase_if(parts, [](const lattice::Sibling& part) {
    return CollectionOf(part.field) != Type::kSortedSet;
  });
  lattice::CausalContext context;
  for (const lattice::Record* record : records) context.Join(record->context());
  std::vector<lattice::Mark> marks = MarksOfTotals(records, parts);
  const auto member =
      lattice::Record::FromParts(std::move(context), std::move(parts), std::move(marks));
  CHECK(member.has_value());
  return ByScore(Elements(*member, now)).front().score;
}

}  // namespace

std::optional<DoubledElements::Element> ChunkedKey::DoubledOf(std::span<const Seen> parts) const {
  const auto is_apart = [&](const Seen& part) { return part.row != parts.front().row; };
  if (std::ranges::none_of(parts, is_apart)) return std::nullopt;
  std::vector<lattice::Sibling> all;
  for (const Seen& part : parts) {
    if (all.empty() || all.back().dot != part.sibling->dot) all.push_back(*part.sibling);
  }
  const Contents once = ContentsOf(all, terms_.now);
  DoubledElements::Element element;
  Contents apart;
  std::vector<const lattice::Record*> records;
  for (unsigned level = 0; level <= kChunkLevelsMax; ++level) {
    std::vector<lattice::Sibling> here;
    for (const auto& [sibling, row] : parts) {
      if (LevelOf(row->first) != level) continue;
      if (here.empty()) records.push_back(&row->second.record());
      if (level == 0) element.own_state += DoubledElements::StateOfPart(*sibling, terms_.now);
      here.push_back(*sibling);
    }
    const Contents counted = ContentsOf(here, terms_.now);
    apart.Add(counted);
    if (!element.drawn_on && counted.counts[ShownOf(once.counts)] > 0) element.drawn_on = level;
  }
  apart.Subtract(once);
  element.surplus = apart.counts;
  if (once.counts[Type::kSortedSet] > 0) {
    element.score = ScoreOfParts(std::move(all), records, terms_.now);
  }
  return element;
}

// They would show again once the expired value has left its record.
void ChunkedKey::DropOutlivingParts(std::span<const Seen> parts, ChangesOf* changes) const {
  const Seen* latest = nullptr;
  for (const Seen& part : parts) {
    const lattice::Sibling& value = *part.sibling;
    if (value.chain != 0 || CollectionOf(value.field) != Type::kHash) continue;
    if (latest == nullptr || value.timestamp >= latest->sibling->timestamp) latest = &part;
  }
  if (latest == nullptr || !latest->sibling->ExpiredAt(terms_.now)) return;
  for (const auto& [sibling, row] : parts) {
    if (row != latest->row && sibling->field == latest->sibling->field) {
      (*changes)[row].dropped.push_back(sibling->dot);
    }
  }
}

bool ChunkedKey::EmptyExpiredChunks() {
  std::set<std::string> expired;
  has_expired_chunks_ = false;
  for (const auto& [chunk, contents] : book_->chunks()) {
    if (contents.counts.any() || IsOfStream(chunk)) continue;
    has_expired_chunks_ = expired.size() == limits_.swept_chunks_max;
    if (has_expired_chunks_) break;
    expired.insert(chunk);
  }
  if (!HasAll(expired)) return false;
  for (const std::string& chunk : expired) {
    Rows::value_type* const row = RowOf(chunk);
    Change(row, {.dropped = DotsOf(row->second.excerpt.ReadAll())});
  }
  return CheckDoubles();
}

bool ChunkedKey::CheckDoubles() {
  if (book_ == nullptr || book_->doubled().unchecked().empty()) return true;
  DoubledElements& doubled = book_->doubled();
  const DoubledElements::Names unchecked = doubled.unchecked();
  const std::vector<std::string_view> names(unchecked.begin(), unchecked.end());
  std::vector<Rows::value_type*> rows = {own_row()};
  for (const std::string& chunk : ChunksOfNames(names, kChunkLevelsMax)) {
    if (book_->chunks().contains(chunk)) rows.push_back(Need(chunk));
  }
  if (std::ranges::count(rows, nullptr) > 0) return false;
  std::vector<Seen> seen;
  GatherNamesIn(rows, names, &seen);
  const auto name_of = [](const Seen& one) { return NameIn(*one.sibling); };
  std::ranges::sort(seen, {},
                    [&](const Seen& one) { return std::pair(name_of(one), one.sibling->dot); });

  ChangesOf changes;
  std::set<uint32_t> branches;  // in which a name is doubled, or was
  for (const std::string& name : unchecked) {
    const std::span<const Seen> parts =
        std::ranges::equal_range(seen, std::string_view(name), {}, name_of);
    const auto element = DoubledOf(parts);
    if (element) DropOutlivingParts(parts, &changes);
    if (element || doubled.Find(name) != nullptr) {
      branches.insert(DoubledElements::BranchOfName(name));
    }
    doubled.Set(name, element);
  }
  if (!branches.empty()) ReorderDoubles(rows, branches);
  for (auto& [row, change] : changes) {
    std::ranges::sort(change.dropped);
    Change(row, std::move(change));
  }
  return CheckDoubles();
}

void ChunkedKey::ReorderDoubles(std::span<Rows::value_type* const> rows,
                                const std::set<uint32_t>& branches) {
  if (root_index_) root_index_->is_ordered = false;
  if (!book_->ordered()) return;
  for (Rows::value_type* const row : rows) {
    if (row == own_row() || row->second.contents.counts[Type::kSortedSet] == 0 ||
        !branches.contains(BranchOf(row->first))) {
      continue;
    }
    book_->order().Set(row->first, MembersOnlyIn(row->second.excerpt.ReadAll()));
  }
  for (const uint32_t branch : branches) {
    book_->order().Set(DoubledElements::NameInOrder(branch), book_->doubled().MembersOf(branch));
  }
}

std::vector<Ranked> ChunkedKey::MembersOnlyIn(const lattice::Record& record) const {
  std::vector<Ranked> members = ByScore(Elements(record, terms_.now));
  const DoubledElements& doubled = book_->doubled();
  std::erase_if(members, [&](const Ranked& one) { return doubled.Find(one.name) != nullptr; });
  return members;
}

bool ChunkedKey::GatherOtherParts(std::vector<Seen>* seen) {
  const DoubledElements& doubled = book_->doubled();
  if (doubled.empty()) return true;
  std::set<std::string> names;
  std::erase_if(*seen, [&](const Seen& one) {
    const bool is_doubled = HasName(*one.sibling) && doubled.Find(NameIn(*one.sibling)) != nullptr;
    if (is_doubled) names.emplace(NameIn(*one.sibling));
    return is_doubled;
  });
  return GatherNames(std::vector<std::string_view>(names.begin(), names.end()), seen);
}

}  // namespace eddy::types

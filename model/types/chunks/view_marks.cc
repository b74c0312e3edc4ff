#include "model/types/chunks/view_marks.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>

#include "model/types/structures/confirmed_increments.h"

namespace eddy::types {

namespace {

void KeepLatestMarks(std::vector<lattice::Mark>* marks) {
  const auto chain = [](const lattice::Mark& mark) {
    return std::tie(mark.field, mark.seen.actor, mark.chain);
  };
  std::ranges::sort(*marks, [&](const lattice::Mark& a, const lattice::Mark& b) {
    return std::tuple(chain(a), b.seen.counter) < std::tuple(chain(b), a.seen.counter);
  });
  marks->erase(std::ranges::unique(*marks, {}, chain).begin(), marks->end());
}

// Both are sorted, and either may be much longer, so each skips ahead to the other.
void AppendMarksOfFields(std::span<const lattice::Mark> marks,
                         std::span<const std::string_view> fields,
                         std::vector<lattice::Mark>* found) {
  const auto field_of = [](const lattice::Mark& each) { return std::string_view(each.field); };
  auto mark = marks.begin();
  auto field = fields.begin();
  while (mark != marks.end() && field != fields.end()) {
    if (field_of(*mark) < *field) {
      mark = std::ranges::lower_bound(mark, marks.end(), *field, {}, field_of);
    } else if (*field < field_of(*mark)) {
      field = std::lower_bound(field, fields.end(), field_of(*mark));
    } else {
      found->push_back(*mark++);
    }
  }
}

}  // namespace

std::vector<lattice::Mark> AllMarksOf(std::span<const lattice::Record* const> records) {
  std::vector<lattice::Mark> marks;
  for (const lattice::Record* record : records) {
    marks.insert(marks.end(), record->marks().begin(), record->marks().end());
  }
  KeepLatestMarks(&marks);
  return marks;
}

std::vector<lattice::Mark> MarksOfTotals(std::span<const lattice::Record* const> records,
                                         std::span<const lattice::Sibling> siblings) {
  std::vector<lattice::Mark> marks;
  const auto has_marks = [](const lattice::Record* record) { return !record->marks().empty(); };
  if (std::ranges::none_of(records, has_marks)) return marks;
  std::vector<std::string_view> fields;
  std::vector<std::string> twins;
  for (const lattice::Sibling& sibling : siblings) {
    if (sibling.chain == 0) continue;
    fields.emplace_back(sibling.field);
    if (IsOfBlindChain(sibling)) twins.push_back(TwinOfField(sibling.field));
  }
  fields.insert(fields.end(), twins.begin(), twins.end());
  std::ranges::sort(fields);
  for (const lattice::Record* record : records) {
    AppendMarksOfFields(record->marks(), fields, &marks);
  }
  KeepLatestMarks(&marks);
  return marks;
}

}  // namespace eddy::types

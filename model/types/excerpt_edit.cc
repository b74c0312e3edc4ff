#include "model/types/excerpt_edit.h"

#include <algorithm>
#include <optional>

#include "model/types/chunks/chunk_edit.h"
#include "model/types/command.h"
#include "model/types/reach.h"

namespace eddy::types {

namespace {

using lattice::SiblingView;

// Each sibling is compared with each of them.
constexpr size_t kNamesSoughtMax = 8;

// Of the elements that are not read.
struct Survey {
  Type type = Type::kNone;
  // They are of one type and none expires: so all of them show, or none.
  bool uniform = true;
  size_t siblings = 0;
  SiblingView leftmost;  // of a list
  SiblingView rightmost;

  void Take(const SiblingView& sibling) {
    const Type own = CollectionOf(sibling.field);
    if (own == Type::kNone) return;
    if (siblings++ == 0) {
      type = own;
      leftmost = rightmost = sibling;
    }
    uniform = uniform && own == type && sibling.expires_at == lattice::Sibling::kNever;
    if (own != Type::kList) return;
    if (sibling.field >= rightmost.field) {
      rightmost = sibling;
    } else if (sibling.field < leftmost.field) {
      leftmost = sibling;
    }
  }
};

bool IsNarrow(const Reach& reach) {
  if (reach.kind == Reach::Kind::kNames) return reach.names.size() <= kNamesSoughtMax;
  if (reach.kind != Reach::Kind::kEnds) return reach.kind == Reach::Kind::kSize;
  return reach.left <= 1 && reach.right <= 1 && reach.figures == 0;
}

// nullopt: it takes all of the record, and has changed nothing.
std::optional<std::string> EditNarrowly(std::span<const std::string_view> words,
                                        const EditTerms& terms, lattice::Excerpt* excerpt) {
  Survey survey;
  excerpt->Skim([&](const SiblingView& sibling) { survey.Take(sibling); });
  const Reach reach = ReachOf(words, survey.siblings);
  if (survey.siblings == 0 || !survey.uniform || !IsNarrow(reach)) return std::nullopt;
  // Concurrent values of a field count twice. No edit asks how many fields there are, only whether
  // any is left; and in a list each sibling is an element.
  Contents beyond;
  excerpt->Read([&](const SiblingView& sibling) {
    const bool wanted = CollectionOf(sibling.field) == Type::kNone ||
                        (reach.left > 0 && sibling.dot == survey.leftmost.dot) ||
                        (reach.right > 0 && sibling.dot == survey.rightmost.dot) ||
                        std::ranges::count(reach.names, sibling.field.substr(1)) > 0;
    beyond.siblings += wanted ? 0 : 1;
    return wanted;
  });
  beyond.counts[survey.type] = beyond.siblings;
  Elements key(excerpt->record(), terms, beyond);
  if (key.type() != survey.type) return std::nullopt;
  std::string reply = RunOn(words, &key, terms.random);
  if (key.cleared()) return std::nullopt;
  key.Finish(&excerpt->record());
  return reply;
}

}  // namespace

std::string EditExcerpt(std::span<const std::string_view> words, const EditTerms& terms,
                        lattice::Excerpt* excerpt) {
  if (words.front() == kChunkEdit) {
    EditChunk(words, terms, excerpt);
    return {};
  }
  if (!excerpt->whole() && MannerOf(words.front()) > Manner::kLooks) {
    if (auto reply = EditNarrowly(words, terms, excerpt)) return *std::move(reply);
  }
  return Edit(words, terms, &excerpt->ReadAll());
}

}  // namespace eddy::types

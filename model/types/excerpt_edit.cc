#include "model/types/excerpt_edit.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>

#include "model/types/chunks/chunk_edit.h"
#include "model/types/command.h"
#include "model/types/reach.h"
#include "model/types/structures/blind_additions.h"

namespace eddy::types {

namespace {

using lattice::SiblingView;

// Each sibling is compared with each of them.
constexpr size_t kNamesSoughtMax = 8;

// Of the fields of two list elements. Most positions are eight bytes, which need no memcmp.
bool ComesBefore(std::string_view a, std::string_view b) {
  const auto number = [](std::string_view field) {
    uint64_t big_endian = 0;
    std::memcpy(&big_endian, field.data() + 1, sizeof(big_endian));
    return std::byteswap(big_endian);
  };
  constexpr size_t kUsualBytes = 1 + sizeof(uint64_t);
  return a.size() == kUsualBytes && b.size() == kUsualBytes ? number(a) < number(b) : a < b;
}

// Of the elements that are not read.
struct Survey {
  Type type = Type::kNone;
  // They are of one type and none expires: so all of them show, or none.
  bool uniform = true;
  size_t siblings = 0;
  // Of a list: the fields at its ends, where they lie in the record.
  std::string_view leftmost;
  std::string_view rightmost;

  // False: it is no element.
  bool Take(const SiblingView& sibling) {
    const Type own = CollectionOf(sibling.field);
    if (own == Type::kNone) return false;
    if (siblings++ == 0) {
      type = own;
      leftmost = rightmost = sibling.field;
    }
    uniform = uniform && own == type && sibling.expires_at == lattice::Sibling::kNever;
    if (own != Type::kList) return true;
    if (!ComesBefore(sibling.field, rightmost)) {
      rightmost = sibling.field;
    } else if (ComesBefore(sibling.field, leftmost)) {
      leftmost = sibling.field;
    }
    return true;
  }
};

// Names mostly have a common prefix, so their last bytes spare most calls of memcmp.
bool IsNamed(std::string_view field, std::span<const std::string_view> names) {
  return std::ranges::any_of(names, [&](std::string_view name) {
    return name.size() + 1 == field.size() && (name.empty() || name.back() == field.back()) &&
           field.ends_with(name);
  });
}

// Reads what is no element, and the elements with these names. Returns how many are left unread.
size_t ReadNamed(std::span<const std::string_view> names, lattice::Excerpt* excerpt,
                 Survey* result) {
  Survey survey;
  size_t named = 0;
  excerpt->Read([&](const SiblingView& sibling) {
    if (!survey.Take(sibling)) return true;
    const bool is_named = IsNamed(sibling.field, names);
    named += is_named ? 1 : 0;
    return is_named;
  });
  *result = survey;
  return survey.siblings - named;
}

// Reads the first or last element of a list, or both. Returns how many it has read.
size_t ReadEnds(const Reach& reach, const Survey& survey, lattice::Excerpt* excerpt) {
  const char* const left = reach.left > 0 ? survey.leftmost.data() : nullptr;
  const char* const right = reach.right > 0 ? survey.rightmost.data() : nullptr;
  size_t read = 0;
  excerpt->Read([&](const SiblingView& sibling) {
    const bool is_end = sibling.field.data() == left || sibling.field.data() == right;
    read += is_end ? 1 : 0;
    return is_end;
  });
  return read;
}

bool IsNarrow(const Reach& reach) {
  if (reach.kind == Reach::Kind::kNames) return reach.names.size() <= kNamesSoughtMax;
  if (reach.kind != Reach::Kind::kEnds) return reach.kind == Reach::Kind::kSize;
  return reach.left <= 1 && reach.right <= 1 && reach.figures == 0;
}

// nullopt: it takes all of the record, and has changed nothing.
std::optional<std::string> EditNarrowly(std::span<const std::string_view> words,
                                        const EditTerms& terms, lattice::Excerpt* excerpt) {
  const Reach named = ReachOf(words, 0);
  if (!named.names.empty() && !IsNarrow(named)) return std::nullopt;
  // Concurrent values of a field count twice. No edit asks how many fields there are, only whether
  // any is left; and in a list each sibling is an element.
  Survey survey;
  Contents beyond;
  beyond.siblings = ReadNamed(named.names, excerpt, &survey);
  if (survey.siblings == 0 || !survey.uniform) return std::nullopt;
  // A blind addition may name an unread element, or follow their expiry.
  if (std::ranges::any_of(excerpt->record().siblings(), IsBlind)) return std::nullopt;
  if (named.kind != Reach::Kind::kNames) {
    const Reach reach = ReachOf(words, survey.siblings);
    if (!IsNarrow(reach)) return std::nullopt;
    if (reach.kind == Reach::Kind::kEnds) beyond.siblings -= ReadEnds(reach, survey, excerpt);
  }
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
  if (!excerpt->whole() && !terms.is_blind && MannerOf(words.front()) > Manner::kLooks) {
    if (auto reply = EditNarrowly(words, terms, excerpt)) return *std::move(reply);
  }
  return Edit(words, terms, &excerpt->ReadAll());
}

}  // namespace eddy::types

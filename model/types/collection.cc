#include "model/types/collection.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "model/types/structures/list_position.h"
#include "model/types/structures/number.h"

namespace eddy::types {

uint64_t Collection::bytes() const {
  uint64_t bytes = elements.size() * sizeof(Element);
  for (const Element& element : elements) bytes += element.name.size() + element.value.size();
  return bytes;
}

bool HasParts(const lattice::Record& record) {
  return std::ranges::any_of(record.siblings(), [](const lattice::Sibling& sibling) {
    return !IsString(sibling) && !IsNoteField(sibling.field);
  });
}

Collection CollectionOf(const Elements& key) {
  Collection collection{.type = key.type()};
  collection.elements.reserve(key.size());
  for (const Elements::Element* element : key.All()) {
    Collection::Element& shown = collection.elements.emplace_back();
    if (key.type() != Type::kList) shown.name = element->name;
    if (key.type() == Type::kSortedSet) {
      shown.score = element->score;
    } else {
      shown.value = element->value;
    }
    if (key.type() == Type::kHash) shown.expires_at = element->expires_at;
  }
  if (key.type() == Type::kSortedSet) {
    std::ranges::sort(collection.elements, {}, [](const Collection::Element& element) {
      return std::tuple(element.score, std::string_view(element.name));
    });
  }
  return collection;
}

std::vector<lattice::Sibling> SiblingsOf(const Collection& collection, WallTime expires_at,
                                         Timestamp written_at) {
  lattice::Record record;
  const EditTerms terms{.author = {.actor = {.high = 0, .low = 1}, .history = {}},
                        .first_counter = 1,
                        .dots = collection.elements.size() + 1,
                        .timestamp = written_at,
                        .now = WallTime::min()};
  Elements key(record, terms);
  std::string position = FirstPosition();
  for (const Collection::Element& element : collection.elements) {
    if (collection.type == Type::kList) {
      key.Set(Type::kList, position, element.value);
      position = PositionAfter(position);
    } else if (collection.type == Type::kSortedSet) {
      key.Set(Type::kSortedSet, element.name, EncodeScore(element.score));
    } else {
      key.Set(collection.type, element.name, element.value, element.expires_at);
    }
  }
  if (key.size() > 0) key.Expire(expires_at);
  key.Finish(&record);
  return record.siblings();
}

}  // namespace eddy::types

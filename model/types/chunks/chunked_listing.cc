// Lists a whole hash or set straight from the bytes of its chunks. A view would decode each
// element, copy it and index it, while the node's other clients wait.
#include <algorithm>
#include <array>
#include <vector>

#include "base/hash.h"
#include "base/hash_index.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/reply.h"

namespace eddy::types {

namespace {

struct ListingCommand {
  std::string_view name;
  Type type;
  void (ReplyWriter::*begin)(size_t elements);
  bool shows_names;
  bool shows_values;
};
constexpr auto kListingCommands = std::to_array<ListingCommand>({
    {"HGETALL", Type::kHash, &ReplyWriter::Map, true, true},
    {"HKEYS", Type::kHash, &ReplyWriter::Array, true, false},
    {"HVALS", Type::kHash, &ReplyWriter::Array, false, true},
    {"SMEMBERS", Type::kSet, &ReplyWriter::Set, true, false},
});

// Up to this size a view is cheap, and SMEMBERS sorts integers.
constexpr size_t kListedByViewMax = 512;

struct ListedElement {
  lattice::Dot dot;
  std::string_view name;
  std::string_view value;
};

bool HasRepeatedName(const std::vector<ListedElement>& elements) {
  HashIndex names;
  names.Reserve(elements.size());
  for (size_t i = 0; i < elements.size(); ++i) {
    const uint64_t hash = Hash64(elements[i].name);
    const auto is_same = [&](size_t earlier) { return elements[earlier].name == elements[i].name; };
    if (names.Find(hash, is_same) != HashIndex::kAbsent) return true;
    names.Add(hash, i);
  }
  return false;
}

// By dot, as in a view.
std::vector<const ListedElement*> InListingOrder(const std::vector<ListedElement>& elements) {
  std::vector<const ListedElement*> order;
  order.reserve(elements.size());
  for (const ListedElement& element : elements) order.push_back(&element);
  std::ranges::stable_sort(order, {}, &ListedElement::dot);
  return order;
}

}  // namespace

std::optional<std::string> ChunkedKey::ListWithoutView(std::span<const std::string_view> words,
                                                       const Contents& total) {
  const auto command = std::ranges::find(kListingCommands, words.front(), &ListingCommand::name);
  if (command == kListingCommands.end() || words.size() != 1) return std::nullopt;
  const size_t count = total.counts[command->type];
  if (count <= kListedByViewMax) return std::nullopt;
  std::vector<const Rows::value_type*> rows = {own_row()};
  for (const auto& [chunk, contents] : book_->chunks()) rows.push_back(Need(chunk));
  if (std::ranges::count(rows, nullptr) > 0) return std::nullopt;
  View({});
  if (Elements(view_, terms_, beyond_).type() != command->type) return std::nullopt;

  std::vector<ListedElement> elements;
  elements.reserve(count);
  bool are_plain = true;
  const auto take = [&](const auto& sibling) {
    if (CollectionOf(sibling.field) != command->type) return;
    are_plain &= sibling.chain == 0 && sibling.expires_at > terms_.now;
    elements.push_back({sibling.dot, std::string_view(sibling.field).substr(1), sibling.value});
  };
  for (const Rows::value_type* row : rows) {
    std::ranges::for_each(row->second.record().siblings(), take);
    row->second.excerpt.Skim(take);
    if (!are_plain) return std::nullopt;
  }
  if (elements.size() != count || HasRepeatedName(elements)) return std::nullopt;

  std::string reply;
  ReplyWriter writer(&reply, limits_.bytes_in_memory_max());
  (writer.*command->begin)(count);
  for (const ListedElement* element : InListingOrder(elements)) {
    if (command->shows_names) writer.Bulk(element->name);
    if (command->shows_values) writer.Bulk(element->value);
  }
  if (writer.has_overflowed()) return std::nullopt;
  terms_.has_read = true;
  return reply;
}

}  // namespace eddy::types

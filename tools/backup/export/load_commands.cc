#include "tools/backup/export/load_commands.h"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>

#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/structures/number.h"

namespace eddy::tools {

namespace {

using types::Collection;
using types::Type;
using ElementSpan = std::span<const Collection::Element* const>;

constexpr size_t kWholeElementsMax = 1000;
// Of a command: a node is done with it in some tens of milliseconds.
constexpr size_t kCommandElementsMax = 5000;
constexpr size_t kCommandBytesMax = 1024 * 1024;

std::string MillisecondsOf(WallTime expires_at) {
  if (expires_at == lattice::Sibling::kNever) return "-1";
  return std::to_string(expires_at.time_since_epoch().count());
}

// As many from the front as fit into a command; one at least.
size_t CountOfNext(ElementSpan rest) {
  size_t bytes = 0;
  for (size_t i = 0; i < rest.size(); ++i) {
    bytes += rest[i]->name.size() + rest[i]->value.size();
    if (i > 0 && (i == kCommandElementsMax || bytes > kCommandBytesMax)) return i;
  }
  return rest.size();
}

// Named ones chunk by chunk, so that a command reads and writes few chunks, and each about once.
std::vector<const Collection::Element*> InOrderOfChunks(const Collection& collection) {
  std::vector<const Collection::Element*> elements;
  for (const Collection::Element& element : collection.elements) elements.push_back(&element);
  if (collection.type == Type::kList) return elements;
  std::ranges::stable_sort(elements, {}, [](const Collection::Element* element) {
    return types::ChunkOf(element->name, types::kChunkLevelsMax);
  });
  return elements;
}

std::string Packed(const std::vector<std::string>& words) {
  return PackWords(std::vector<std::string_view>(words.begin(), words.end()));
}

// EDDY.LOAD (model/types/whole.cc) makes the key anew, with the expiry of each field.
std::string FirstCommand(Type type, ElementSpan elements, WallTime expires_at) {
  std::vector<std::string> words = {"EDDY.LOAD", std::string(types::NameOf(type)),
                                    MillisecondsOf(expires_at)};
  for (const Collection::Element* element : elements) {
    words.push_back(type == Type::kList ? element->value : element->name);
    if (type == Type::kSortedSet) words.push_back(types::FormatScore(element->score));
    if (type != Type::kHash) continue;
    words.push_back(element->value);
    words.push_back(MillisecondsOf(element->expires_at));
  }
  return Packed(words);
}

std::string NextCommand(Type type, ElementSpan elements) {
  std::vector<std::string> words = {type == Type::kHash        ? "HSET"
                                    : type == Type::kSet       ? "SADD"
                                    : type == Type::kSortedSet ? "ZADD"
                                                               : "RPUSH"};
  for (const Collection::Element* element : elements) {
    if (type == Type::kSortedSet) words.push_back(types::FormatScore(element->score));
    words.push_back(type == Type::kList ? element->value : element->name);
    if (type == Type::kHash) words.push_back(element->value);
  }
  return Packed(words);
}

// For fields that came by HSET: one for each moment.
void AddExpiries(ElementSpan elements, std::vector<std::string>* commands) {
  std::map<WallTime, std::vector<std::string_view>> fields;
  for (const Collection::Element* element : elements) {
    if (element->expires_at != lattice::Sibling::kNever) {
      fields[element->expires_at].emplace_back(element->name);
    }
  }
  for (const auto& [expires_at, names] : fields) {
    const std::string until = MillisecondsOf(expires_at);
    const std::string count = std::to_string(names.size());
    std::vector<std::string_view> words = {"HPEXPIREAT", until, "FIELDS", count};
    words.insert(words.end(), names.begin(), names.end());
    commands->push_back(PackWords(words));
  }
}

}  // namespace

bool IsMadeByCommands(const Collection& collection) {
  return collection.type != Type::kStream && collection.elements.size() > kWholeElementsMax;
}

std::vector<std::string> LoadCommands(const Collection& collection, WallTime expires_at) {
  std::vector<std::string> commands;
  const std::vector<const Collection::Element*> elements = InOrderOfChunks(collection);
  for (ElementSpan rest = elements; !rest.empty();) {
    const ElementSpan some = rest.first(CountOfNext(rest));
    rest = rest.subspan(some.size());
    if (commands.empty()) {
      commands.push_back(FirstCommand(collection.type, some, expires_at));
      continue;
    }
    commands.push_back(NextCommand(collection.type, some));
    AddExpiries(some, &commands);
  }
  return commands;
}

}  // namespace eddy::tools

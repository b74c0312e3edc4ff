#include "model/types/chunks/own_reach.h"

#include <cstddef>

#include "model/types/chunks/chunked_fields.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

// A command with more names touches much of the record anyway.
constexpr size_t kOwnNamesMax = 16;

bool IsCollectionCommand(std::string_view name) {
  const Command* const command = FindCommand(name);
  if (command == nullptr) return false;
  const std::string_view group = command->group;
  return group == "hash" || group == "list" || group == "set" || group == "sorted-set";
}

}  // namespace

Reach ReachInOwnRecord(std::span<const std::string_view> words, const Contents& own) {
  const size_t shown = own.counts[ShownOf(own.counts)];
  if (shown != own.siblings || !IsCollectionCommand(words.front())) return {};
  Reach reach = ReachOf(words, shown);
  const bool is_narrow = reach.kind == Reach::Kind::kSize || reach.kind == Reach::Kind::kEnds ||
                         (reach.kind == Reach::Kind::kNames && reach.names.size() <= kOwnNamesMax);
  if (!is_narrow) return {};
  return reach;
}

}  // namespace eddy::types

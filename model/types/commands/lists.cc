// Commands on lists.
#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "model/types/run.h"
#include "model/types/structures/list_position.h"

namespace eddy::types {

namespace {

using Element = Elements::Element;

void Push(const Call& call, bool left, bool if_present) {
  if (!call.Is(Type::kList)) return;
  if (if_present && call.key.size() == 0) return call.reply.Integer(0);
  std::string position;
  if (const Element* end = call.key.End(left)) position = end->name;
  for (const std::string_view value : call.arguments()) {
    const uint64_t step = PositionStep(value.size(), call.key.size());
    position = position.empty() ? FirstPosition()
               : left           ? PositionBefore(position, step)
                                : PositionAfter(position, step);
    call.key.Set(Type::kList, position, std::string(value));
  }
  call.reply.Integer(static_cast<int64_t>(call.key.size()));
}
void RunLPush(const Call& call) { Push(call, true, false); }
void RunRPush(const Call& call) { Push(call, false, false); }
void RunLPushX(const Call& call) { Push(call, true, true); }
void RunRPushX(const Call& call) { Push(call, false, true); }

void PopEnd(const Call& call, bool left) {
  const bool many = call.words.size() == 2;
  const auto count = many ? ParseInteger(call.words[1]) : 1;
  if (call.words.size() > 2) return call.WrongWords();
  if (!count || *count < 0) {
    return call.reply.Error("ERR value is out of range, must be positive");
  }
  if (!call.Is(Type::kList)) return;
  const Element* const end = call.key.End(left);
  if (end == nullptr) return many ? call.reply.NoArray() : call.reply.Null();
  auto all = many ? call.key.All() : std::vector{end};
  if (!left) std::ranges::reverse(all);
  if (std::cmp_less(*count, all.size())) all.resize(static_cast<size_t>(*count));
  if (many) call.reply.Array(all.size());
  for (const Element* element : all) {
    call.reply.Bulk(element->value);
    call.key.Remove(element);
  }
}
void RunLPop(const Call& call) { PopEnd(call, true); }
void RunRPop(const Call& call) { PopEnd(call, false); }

void RunLLen(const Call& call) {
  if (call.Is(Type::kList)) call.reply.Integer(static_cast<int64_t>(call.key.size()));
}

void RunLRange(const Call& call) {
  const auto start = call.Integer(call.words[1]);
  if (!start) return;
  const auto stop = call.Integer(call.words[2]);
  if (!stop || !call.Is(Type::kList)) return;
  const auto all = call.key.All();
  const Range range = RangeOf(*start, *stop, all.size());
  call.reply.Array(static_cast<size_t>(range.size()));
  for (int64_t at = range.first; at <= range.last; ++at) {
    call.reply.Bulk(all[static_cast<size_t>(at)]->value);
  }
}

// Null: there is none.
const Element* ElementAt(const std::vector<const Element*>& all, int64_t index) {
  if (index < 0) index += static_cast<int64_t>(all.size());
  return index < 0 || std::cmp_greater_equal(index, all.size()) ? nullptr
                                                                : all[static_cast<size_t>(index)];
}

// Gives the value a position of its own behind `position`, and before the elements `behind`. Those
// that have the same position, as concurrent pushes do, move on to make room.
void PutBehind(std::string position, std::string_view value, std::span<const Element* const> behind,
               Elements* key) {
  // A command has dots for so many (DotsFor). Beyond five sides, some stay before the value.
  constexpr size_t kMovedMax = 4;
  const auto other = std::ranges::find_if(behind, [&](auto* one) { return one->name != position; });
  const std::string limit =
      other == behind.end() ? PositionAfter(position) : std::string((*other)->name);
  std::vector<std::string> values = {std::string(value)};
  const auto same = std::span(behind.begin(), other);
  for (const Element* const moved : same.last(std::min(same.size(), kMovedMax))) {
    values.emplace_back(moved->value);
    key->Remove(moved);
  }
  for (std::string& each : values) {
    position = PositionBetween(position, limit);
    key->Set(Type::kList, position, std::move(each));
  }
}

void RunLIndex(const Call& call) {
  if (!call.Is(Type::kList)) return;
  if (call.key.size() == 0) return call.reply.Null();
  const auto index = call.Integer(call.words[1]);
  if (!index) return;
  const Element* const element = ElementAt(call.key.All(), *index);
  return element == nullptr ? call.reply.Null() : call.reply.Bulk(element->value);
}

void RunLSet(const Call& call) {
  if (!call.Is(Type::kList)) return;
  if (call.key.size() == 0) return call.reply.Error("ERR no such key");
  const auto index = call.Integer(call.words[1]);
  if (!index) return;
  const auto all = call.key.All();
  const Element* const element = ElementAt(all, *index);
  if (element == nullptr) return call.reply.Error("ERR index out of range");
  const std::string position(element->name);
  const bool is_shared = std::ranges::count(all, position, &Element::name) > 1;
  call.key.Remove(element);
  if (is_shared) {
    // Its new dot would give it another place among them.
    const auto next = std::next(std::ranges::find(all, element));
    PutBehind(position, call.words[2], {next, all.end()}, &call.key);
  } else {
    call.key.Set(Type::kList, position, std::string(call.words[2]));
  }
  call.reply.Status("OK");
}

void RunLInsert(const Call& call) {
  const bool before = WordIs(call.words[1], "BEFORE");
  if (!before && !WordIs(call.words[1], "AFTER")) return call.SyntaxError();
  if (!call.Is(Type::kList)) return;
  if (call.key.size() == 0) return call.reply.Integer(0);
  const auto all = call.key.All();
  const auto pivot = std::ranges::find(all, call.words[2], &Element::value);
  if (pivot == all.end()) return call.reply.Integer(-1);
  const auto next = before ? pivot : std::next(pivot);
  if (next == all.begin() || next == all.end()) {
    const std::string_view end = (*pivot)->name;
    call.key.Set(Type::kList, before ? PositionBefore(end) : PositionAfter(end),
                 std::string(call.words[3]));
  } else {
    PutBehind(std::string((*std::prev(next))->name), call.words[3], {next, all.end()}, &call.key);
  }
  call.reply.Integer(static_cast<int64_t>(call.key.size()));
}

void RunLRem(const Call& call) {
  const auto count = call.Integer(call.words[1]);
  if (!count || !call.Is(Type::kList)) return;
  auto all = call.key.All();
  if (*count < 0) std::ranges::reverse(all);
  const uint64_t most =
      *count == 0 ? UINT64_MAX : static_cast<uint64_t>(*count < 0 ? -(*count + 1) : *count - 1) + 1;
  uint64_t removed = 0;
  for (const Element* element : all) {
    if (removed == most) break;
    if (element->value != call.words[2]) continue;
    call.key.Remove(element);
    ++removed;
  }
  call.reply.Integer(static_cast<int64_t>(removed));
}

void RunLTrim(const Call& call) {
  const auto start = call.Integer(call.words[1]);
  if (!start) return;
  const auto stop = call.Integer(call.words[2]);
  if (!stop || !call.Is(Type::kList)) return;
  const Range kept = RangeOf(*start, *stop, call.key.size());
  call.reply.Status("OK");
  if (kept.size() == 0) {
    if (call.key.size() > 0) call.key.Clear();
    return;
  }
  // From either end, since what lies between may not be here.
  const auto all = call.key.All();
  const auto left = static_cast<size_t>(kept.first);
  const size_t right = call.key.size() - static_cast<size_t>(kept.last) - 1;
  for (size_t at = 0; at < left; ++at) call.key.Remove(all[at]);
  for (size_t at = all.size() - right; at < all.size(); ++at) call.key.Remove(all[at]);
}

void RunLPos(const Call& call) {
  int64_t rank = 1;
  std::optional<int64_t> count;
  int64_t length = 0;
  for (size_t at = 2; at < call.words.size(); at += 2) {
    if (at + 1 == call.words.size()) return call.SyntaxError();
    const auto number = call.Integer(call.words[at + 1]);
    if (!number) return;
    if (WordIs(call.words[at], "RANK")) {
      rank = *number;
      if (rank == 0 || rank == INT64_MIN) {
        return call.reply.Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
    } else if (WordIs(call.words[at], "COUNT")) {
      if (*number < 0) return call.reply.Error("ERR COUNT can't be negative");
      count = *number;
    } else if (WordIs(call.words[at], "MAXLEN")) {
      if (*number < 0) return call.reply.Error("ERR MAXLEN can't be negative");
      length = *number;
    } else {
      return call.SyntaxError();
    }
  }
  if (!call.Is(Type::kList)) return;
  const auto all = call.key.All();
  std::vector<int64_t> found;
  const int64_t size = static_cast<int64_t>(all.size());
  const int64_t looked_at = length == 0 ? size : std::min(length, size);
  int64_t to_skip = (rank < 0 ? -rank : rank) - 1;
  for (int64_t i = 0; i < looked_at; ++i) {
    const int64_t at = rank < 0 ? size - 1 - i : i;
    if (all[static_cast<size_t>(at)]->value != call.words[1] || to_skip-- > 0) continue;
    found.push_back(static_cast<int64_t>(call.key.ListIndexOf(static_cast<size_t>(at))));
    if (!count || std::cmp_equal(found.size(), *count)) break;
  }
  if (!count) return found.empty() ? call.reply.Null() : call.reply.Integer(found.front());
  call.reply.Array(found.size());
  for (const int64_t at : found) call.reply.Integer(at);
}

// LMOVE and RPOPLPUSH where both lists are this one: turns it.
void RunLMove(const Call& call) {
  const auto left = [](std::string_view word) -> std::optional<bool> {
    if (WordIs(word, "LEFT")) return true;
    if (WordIs(word, "RIGHT")) return false;
    return std::nullopt;
  };
  const auto from_left = left(call.words[1]);
  const auto to_left = left(call.words[2]);
  if (!from_left || !to_left) return call.SyntaxError();
  if (!call.Is(Type::kList)) return;
  const auto all = call.key.All();
  if (all.empty()) return call.reply.Null();
  const Element* const moved = *from_left ? all.front() : all.back();
  const std::string value(moved->value);
  call.reply.Bulk(value);
  call.reply.AddEvent({'l', *to_left ? "lpush" : "rpush"});
  call.reply.AddEvent({'l', *from_left ? "lpop" : "rpop"});
  if (*from_left == *to_left) return;
  const std::string position =
      *to_left ? PositionBefore(all.front()->name) : PositionAfter(all.back()->name);
  call.key.Remove(moved);
  call.key.Set(Type::kList, position, value);
}

}  // namespace

std::span<const Command> ListCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"LINDEX", 3, kReadOnly | kSharesView, kOneKey, Scope::kIndex, kNoGrowth, kNoEvent, RunLIndex,
       "list", "1.0.0", "Returns the element at an index."},
      {"LINSERT", 5, kStore, kOneKey, Scope::kPivot, kAddsElements,
       Event('l', "linsert", kUnlessZero), RunLInsert, "list", "2.2.0",
       "Inserts an element before or after another."},
      {"LLEN", 2, kRead | kSharesView, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunLLen, "list",
       "1.0.0", "Returns the length of a list."},
      Step("LMOVE", 3, kStore, Scope::kBothEnds, kNoGrowth, kNoEvent, RunLMove),
      {"LPOP", -2, kWrite | kFast | kShows | kSharesView, kOneKey, Scope::kPopLeft, kNoGrowth,
       Event('l', "lpop", kUnlessEmpty), RunLPop, "list", "1.0.0",
       "Pops elements from the head of a list."},
      {"LPOS", -3, kReadOnly | kSharesView, kOneKey, Scope::kPosition, kNoGrowth, kNoEvent, RunLPos,
       "list", "6.0.6", "Returns the index of an element."},
      {"LPUSH", -3, kStore | kFast | kSharesView, kOneKey, Scope::kPushLeft, kAddsElements,
       Event('l', "lpush", kAlways), RunLPush, "list", "1.0.0",
       "Pushes elements onto the head of a list."},
      {"LPUSHX", -3, kStore | kFast | kSharesView, kOneKey, Scope::kPushLeft, kAddsElements,
       Event('l', "lpush", kUnlessZero), RunLPushX, "list", "2.2.0",
       "Pushes elements onto the head of a list if the list exists."},
      {"LRANGE", 4, kReadOnly | kSharesView, kOneKey, Scope::kRange, kNoGrowth, kNoEvent, RunLRange,
       "list", "1.0.0", "Returns a range of elements."},
      {"LREM", 4, kWrite, kOneKey, Scope::kRemoval, kNoGrowth, Event('l', "lrem", kUnlessZero),
       RunLRem, "list", "1.0.0", "Removes elements that equal a value."},
      {"LSET", 4, kStore | kSharesView, kOneKey, Scope::kReplace, kNoGrowth,
       Event('l', "lset", kAlways), RunLSet, "list", "1.0.0", "Sets the element at an index."},
      {"LTRIM", 4, kWrite, kOneKey, Scope::kTrim, kNoGrowth, Event('l', "ltrim", kAlways), RunLTrim,
       "list", "1.0.0", "Removes all elements outside a range."},
      {"RPOP", -2, kWrite | kFast | kShows | kSharesView, kOneKey, Scope::kPopRight, kNoGrowth,
       Event('l', "rpop", kUnlessEmpty), RunRPop, "list", "1.0.0",
       "Pops elements from the tail of a list."},
      {"RPUSH", -3, kStore | kFast | kSharesView, kOneKey, Scope::kPushRight, kAddsElements,
       Event('l', "rpush", kAlways), RunRPush, "list", "1.0.0",
       "Pushes elements onto the tail of a list."},
      {"RPUSHX", -3, kStore | kFast | kSharesView, kOneKey, Scope::kPushRight, kAddsElements,
       Event('l', "rpush", kUnlessZero), RunRPushX, "list", "2.2.0",
       "Pushes elements onto the tail of a list if the list exists."},
  });
  return kCommands;
}

}  // namespace eddy::types

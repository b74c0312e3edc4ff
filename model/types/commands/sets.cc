// Commands on sets.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "model/types/run.h"

namespace eddy::types {

namespace {

using Element = Elements::Element;

void RunSAdd(const Call& call) {
  if (!call.Is(Type::kSet)) return;
  int64_t added = 0;
  for (const std::string_view member : call.arguments()) {
    if (const Element* const element = call.key.Find(member)) {
      call.key.Renew(element);
    } else {
      call.key.Set(Type::kSet, member, {});
      ++added;
    }
  }
  call.reply.Integer(added);
}

void RunSRem(const Call& call) {
  if (!call.Is(Type::kSet)) return;
  int64_t removed = 0;
  for (const std::string_view member : call.arguments()) {
    const Element* const element = call.key.Find(member);
    if (element == nullptr) continue;
    call.key.Remove(element);
    ++removed;
  }
  call.reply.Integer(removed);
}

void RunSCard(const Call& call) {
  if (call.Is(Type::kSet)) call.reply.Integer(static_cast<int64_t>(call.key.size()));
}

void RunSIsMember(const Call& call) {
  if (call.Is(Type::kSet)) call.reply.Integer(call.key.Find(call.words[1]) != nullptr ? 1 : 0);
}

void RunSMIsMember(const Call& call) {
  if (!call.Is(Type::kSet)) return;
  call.reply.Array(call.arguments().size());
  for (const std::string_view member : call.arguments()) {
    call.reply.Integer(call.key.Find(member) != nullptr ? 1 : 0);
  }
}

void RunSMembers(const Call& call) {
  if (!call.Is(Type::kSet)) return;
  call.reply.Set(call.key.size());
  std::vector<const Element*> members = call.key.All();
  // Programs rely on the order of Redis's encoding for small sets of integers.
  constexpr size_t kSortedIntegersMax = 512;
  const auto number = [](const Element* member) { return ParseInteger(member->name); };
  if (members.size() <= kSortedIntegersMax &&
      std::ranges::all_of(members, [&](const Element* each) { return number(each).has_value(); })) {
    std::ranges::sort(members, {}, number);
  }
  for (const Element* member : members) call.reply.Bulk(member->name);
}

void RunSPop(const Call& call) {
  if (call.words.size() > 2) return call.SyntaxError();
  const bool many = call.words.size() == 2;
  const auto count = many ? ParseInteger(call.words[1]) : 1;
  if (!count || *count < 0) {
    return call.reply.Error("ERR value is out of range, must be positive");
  }
  if (!call.Is(Type::kSet)) return;
  const auto drawn = Draw(call.key, *count, &call.random);
  if (many) {
    call.reply.Set(drawn.size());
  } else if (drawn.empty()) {
    call.reply.Null();
  }
  for (const Element* element : drawn) {
    call.reply.Bulk(element->name);
    call.key.Remove(element);
  }
}

void RunSRandMember(const Call& call) {
  if (call.words.size() > 2) return call.SyntaxError();
  const bool many = call.words.size() == 2;
  const auto count = many ? call.Integer(call.words[1]) : 1;
  if (!count || !call.Is(Type::kSet)) return;
  if (*count < -kDrawnMax) return call.reply.Error("ERR value is out of range");
  const auto drawn = Draw(call.key, *count, &call.random);
  if (!many) return drawn.empty() ? call.reply.Null() : call.reply.Bulk(drawn.front()->name);
  call.reply.Array(drawn.size());
  for (const Element* element : drawn) call.reply.Bulk(element->name);
}

void RunSScan(const Call& call) {
  const auto page = BeginScanReply(call, Type::kSet);
  if (!page) return;
  call.reply.Array(page->found.size());
  for (const Element* element : page->found) call.reply.Bulk(element->name);
}

}  // namespace

std::span<const Command> SetCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      {"SADD", -3, kStore | kFast | kAdds | kSharesView, kOneKey, Scope::kArguments, kAddsElements,
       Event('s', "sadd", kUnlessZero), RunSAdd, "set", "1.0.0", "Adds members."},
      {"SCARD", 2, kRead | kSharesView, kOneKey, Scope::kSize, kNoGrowth, kNoEvent, RunSCard, "set",
       "1.0.0", "Returns the number of members."},
      {"SISMEMBER", 3, kRead | kSharesView, kOneKey, Scope::kFirst, kNoGrowth, kNoEvent,
       RunSIsMember, "set", "1.0.0", "Tests whether a value is a member."},
      {"SMEMBERS", 2, kReadOnly | kSharesView, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent,
       RunSMembers, "set", "1.0.0", "Returns all members."},
      {"SMISMEMBER", -3, kRead | kSharesView, kOneKey, Scope::kArguments, kNoGrowth, kNoEvent,
       RunSMIsMember, "set", "6.2.0", "Tests whether each of several values is a member."},
      {"SPOP", -2, kWrite | kFast | kShows, kOneKey, Scope::kDraw, kNoGrowth,
       Event('s', "spop", kUnlessEmpty), RunSPop, "set", "1.0.0",
       "Removes and returns random members."},
      {"SRANDMEMBER", -2, kReadOnly, kOneKey, Scope::kDraw, kNoGrowth, kNoEvent, RunSRandMember,
       "set", "1.0.0", "Returns random members."},
      {"SREM", -3, kWrite | kFast | kSharesView, kOneKey, Scope::kArguments, kNoGrowth,
       Event('s', "srem", kUnlessZero), RunSRem, "set", "1.0.0", "Removes members."},
      {"SSCAN", -3, kReadOnly, kOneKey, Scope::kScan, kNoGrowth, kNoEvent, RunSScan, "set", "2.8.0",
       "Iterates over members."},
  });
  return kCommands;
}

}  // namespace eddy::types

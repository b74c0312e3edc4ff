// The steps of an LMOVE between lists that have different leaders
// (server/api/redis/commands/resp_list_move.cc). The element stays in its list while it is copied
// to the other one. A claim keeps other moves from taking it meanwhile; every other command sees it
// as usual.
//
//   EDDY.LCLAIM                 claims the first element without a claim: returns the claim and the
//                               value, or nil
//   EDDY.LTAKE claim value      removes that element: 1, or 0 if it is gone. Claim 0 matches any.
//   EDDY.LRELEASE claim value   ends the claim early: 1, or 0 if the element is gone
//
// The forms with R start from the tail. A claim is the time at which it ends. List elements never
// expire, so it is stored in the element's expiry, moved thousands of years into the future.
#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "model/types/run.h"

namespace eddy::types {

namespace {

// A move whose node has died delays its element by this much.
constexpr std::chrono::seconds kClaimLasts{10};
constexpr std::chrono::milliseconds kClaimOffset{int64_t{1} << 47};

// In milliseconds since 1970; 0: there is none.
int64_t ClaimOn(const Elements::Element& element) {
  if (element.expires_at == lattice::Sibling::kNever) return 0;
  return (element.expires_at - kClaimOffset).time_since_epoch().count();
}

void SetClaim(const Elements::Element* element, WallTime stored, Elements* key) {
  key->Remove(element);
  key->Set(Type::kList, element->name, std::string(element->value), stored);
}

// Null: none of the elements that the command sees is `wanted`.
template <class Wanted>
const Elements::Element* NearestToEnd(const Elements& key, bool left, Wanted wanted) {
  std::vector<const Elements::Element*> all = key.All();
  if (!left) std::ranges::reverse(all);
  const auto found = std::ranges::find_if(all, wanted);
  return found == all.end() ? nullptr : *found;
}

void ClaimElement(const Call& call, bool left) {
  if (!call.Is(Type::kList)) return;
  const int64_t now_ms = call.key.now().time_since_epoch().count();
  const auto* const element =
      NearestToEnd(call.key, left, [&](const auto* each) { return ClaimOn(*each) <= now_ms; });
  if (element == nullptr && call.key.has_more()) {
    return call.reply.Error("TRYAGAIN nothing done: too many moves from this list are in flight");
  }
  if (element == nullptr) return call.reply.Null();
  const WallTime until = call.key.now() + kClaimLasts;
  call.reply.Array(2);
  call.reply.Integer(until.time_since_epoch().count());
  call.reply.Bulk(element->value);
  SetClaim(element, until + kClaimOffset, &call.key);
}

// Replies, and returns the element that the arguments name, if it is still there.
const Elements::Element* FindClaimed(const Call& call, bool left) {
  const auto claim = call.Integer(call.words[1]);
  if (!claim) return nullptr;
  const auto is_named = [&](const auto* each) {
    return each->value == call.words[2] && (*claim == 0 || ClaimOn(*each) == *claim);
  };
  const auto* const element =
      call.key.type() == Type::kList ? NearestToEnd(call.key, left, is_named) : nullptr;
  call.reply.Integer(element == nullptr ? 0 : 1);
  return element;
}

void TakeClaimed(const Call& call, bool left) {
  if (const auto* const element = FindClaimed(call, left)) call.key.Remove(element);
}

void ReleaseClaim(const Call& call, bool left) {
  if (const auto* const element = FindClaimed(call, left)) {
    SetClaim(element, lattice::Sibling::kNever, &call.key);
  }
}

void RunLClaim(const Call& call) { ClaimElement(call, true); }
void RunRClaim(const Call& call) { ClaimElement(call, false); }
void RunLTake(const Call& call) { TakeClaimed(call, true); }
void RunRTake(const Call& call) { TakeClaimed(call, false); }
void RunLRelease(const Call& call) { ReleaseClaim(call, true); }
void RunRRelease(const Call& call) { ReleaseClaim(call, false); }

}  // namespace

std::span<const Command> ListClaimCommands() {
  using enum Command::Flag;
  using enum Event::When;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.LCLAIM", 1, kWrite | kShows, Scope::kNearLeft, kNoGrowth, kNoEvent, RunLClaim),
      Step("EDDY.LRELEASE", 3, kWrite, Scope::kNearLeft, kNoGrowth, kNoEvent, RunLRelease),
      Step("EDDY.LTAKE", 3, kWrite, Scope::kNearLeft, kNoGrowth, Event('l', "lpop", kUnlessZero),
           RunLTake),
      Step("EDDY.RCLAIM", 1, kWrite | kShows, Scope::kNearRight, kNoGrowth, kNoEvent, RunRClaim),
      Step("EDDY.RRELEASE", 3, kWrite, Scope::kNearRight, kNoGrowth, kNoEvent, RunRRelease),
      Step("EDDY.RTAKE", 3, kWrite, Scope::kNearRight, kNoGrowth, Event('l', "rpop", kUnlessZero),
           RunRTake),
  });
  return kCommands;
}

}  // namespace eddy::types

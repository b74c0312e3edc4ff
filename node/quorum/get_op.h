// A read under way at its coordinator (Dynamo, section 4.5), with read repair
// (node/quorum/read_repair.h).
//
//   Begin ── read here, and ask r - 1 others, saying what we hold; those first that answer soonest
//     │      one is late, this node's own store included: hedge to one more; one fails: ask the
//     │      next, and where too few owners can be reached, those who stand in for them; no more to
//     │      ask: not done
//     ▼
//   r answered ── all the same ──────────────────────────────────────────▶ answer
//     └── they differ ── write the join back until r replicas hold it ───▶ answer
//                                                                           │
//                                                                           ▼
//                 late replies count too: repair whoever is behind, until the deadline
//
// Owners are asked in the order of the preference list, but for those that usually take longer than
// the others (base/answer_time.h). Such a one is asked besides now and then, and nobody waits for
// it: so it is found out when it is well again, and it is repaired by reads, if by fewer of them.
//
// Writing back before the answer keeps what a quorum read has shown from vanishing when its writer
// died half-way. A read with r = 1 makes no such promise and repairs afterwards only.
//
// A read for an addition needs only a write quorum, and no primary replica: it then shows what the
// reachable nodes know, and says that this may not be all.
//
// While a newer layout is being filled, its owners (the heirs) are not read from, but what a read
// with r > 1 shows must not vanish when they take over: so the join is brought to r of their list
// as well. A sloppy read does without those that do not answer in time. The reply says how many
// owners hold it where fewest do.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "base/hash.h"
#include "model/record/record.h"
#include "model/types/elements.h"
#include "node/operation.h"
#include "node/quorum/read_repair.h"
#include "node/routing/internal_commands.h"
#include "storage/store.h"

namespace eddy::node {

class GetOp {
 public:
  GetOp(Coordination&& coordination, wire::GetAction&& action);

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnStore(OpContext& context, storage::StoreResult&& result);
  bool OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  bool OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  uint64_t epoch() const { return coordination_.epoch; }
  uint64_t id() const { return coordination_.op; }

 private:
  enum class Phase : uint8_t { kReading, kWritingBack, kAnswered };
  enum class State : uint8_t { kIdle, kAsked, kAnswered, kFailed };

  size_t PlaceOf(PeerIndex peer) const {
    return static_cast<size_t>(std::ranges::find(candidates_, peer) - candidates_.begin());
  }
  bool IsOwner(size_t place) const { return place < coordination_.placement.readers; }
  bool IsStandIn(size_t place) const { return !IsOwner(place) && place < heirs_begin_; }
  size_t CountOf(State state) const { return CountOf(state, heirs_begin_); }
  size_t OwnersOf(State state) const { return CountOf(state, coordination_.placement.readers); }
  size_t CountOf(State state, size_t places) const { return Count(PlacesIn(state), places); }
  // Those who answered, and those whose answer is counted on.
  PlaceMask CountedOn() const {
    return PlacesIn(State::kAnswered) | (PlacesIn(State::kAsked) & ~late_);
  }
  // Of the first `places`.
  static size_t Count(PlaceMask mask, size_t places) {
    // A few bits, and not every x86-64 has an instruction that counts them.
    size_t count = 0;
    for (mask &= PlaceBit(places) - 1; mask != 0; mask &= mask - 1) ++count;
    return count;
  }
  PlaceMask PlacesIn(State state) const { return in_state_[static_cast<size_t>(state)]; }
  bool Is(size_t place, State state) const { return (PlacesIn(state) & PlaceBit(place)) != 0; }
  void Become(size_t place, State state) {
    for (PlaceMask& places : in_state_) places &= ~PlaceBit(place);
    in_state_[static_cast<size_t>(state)] |= PlaceBit(place);
  }
  // Of the owners and stand-ins.
  PlaceMask HoldersOfJoin() const;
  // Whether these candidates are what the request asked for: pr, and r as well.
  // Inline, because every read asks many times, and most have no pr and no shared machine.
  bool SufficeAsOwners(PlaceMask candidates) const {
    return coordination_.quorum.pr == 0 || MeetPrimaryQuorum(candidates);
  }
  bool Suffice(PlaceMask candidates) const {
    return Count(candidates, heirs_begin_) >= coordination_.quorum.r &&
           SufficeAsOwners(candidates) &&
           (coordination_.placement.shared_machines.empty() || SpanEnoughMachines(candidates));
  }
  bool MeetPrimaryQuorum(PlaceMask candidates) const;
  bool SpanEnoughMachines(PlaceMask candidates) const;
  // On how many machines those of them are that are owners.
  size_t MachinesOfOwners(PlaceMask candidates) const;
  // What edits before this read have written may be in this node's store alone yet, and the next
  // edit builds on it: then no other replica's answer will do.
  bool NeedsOwn() const {
    return coordination_.origin.Is<ToEditQueue>() && !coordination_.any_majority_suffices &&
           IsOwner(PlaceOf(kSelf));
  }
  // Zero: no limit. A read can be given up only before it writes back.
  uint32_t ReadBytesMax() const {
    const Origin& origin = coordination_.origin;
    const bool is_limited = phase_ == Phase::kReading && origin.has_client();
    return is_limited ? origin.read_bytes_max : 0;
  }
  void GiveUpOversized(OpContext& context, size_t bytes);
  // An owner by every live layout.
  bool StaysOwner(size_t place) const;
  bool MayBeAsked(const OpContext& context, size_t place) const;
  // How good a choice an owner is that was not asked yet and can be reached.
  enum class Merit : uint8_t { kLevel, kBehind, kSlow, kSilent };
  static constexpr size_t kMerits = 4;
  using FirstOfMerit = std::array<std::optional<size_t>, kMerits>;
  Merit MeritOf(const OpContext& context, size_t place) const;
  // So that nobody can be so much quicker that it would count.
  static bool IsQuick(const OpContext& context, PeerIndex peer);
  // The least usual time of the owners that are left, without those that are asked last.
  Duration QuickestLeft(const OpContext& context) const;
  bool IsSlow(const OpContext& context, PeerIndex peer) const {
    return !IsQuick(context, peer) &&
           context.peers.TimeOf(peer, Work::kRead).usual() >
               AnswerTime::SlowFrom(QuickestLeft(context), context.options.slack);
  }
  FirstOfMerit OwnersToAsk(const OpContext& context) const;
  // The best stand-in, if they may be asked now.
  std::optional<size_t> StandInToAsk(const OpContext& context, bool silent) const;
  // The best candidate not asked yet that can be reached; nullopt if there is none.
  std::optional<size_t> NextToAsk(const OpContext& context, const FirstOfMerit& owners,
                                  bool owners_only) const;
  // Whether a fallback node may answer for this replica, which was asked.
  bool IsGivenUp(const OpContext& context, size_t place) const;
  // Whether fallback nodes can complete the quorum once the replicas that were asked have answered.
  bool SufficeWithFallbacks(const OpContext& context) const;
  // Asks until enough are under way. False: there are too few.
  bool AskEnough(OpContext& context);
  // Asks one more than the read needs, if that may be.
  bool Hedge(OpContext& context, size_t place);
  // Asks owners besides that were passed over, or not asked for so long that they may be quicker by
  // now than those that are, where it is time to.
  void TestOthers(OpContext& context);
  // Whoever has not answered so far is not counted on any more.
  void GiveUpWaiting(OpContext& context);
  // The places of the placement that stand behind the answer: that hold the join.
  PlaceMask HoldingPlaces() const;
  size_t CandidateOf(size_t place) const;
  // A client in a session has seen something that the answers so far lack: asks all owners, then
  // all who stand in for them, and then the owners again, whom a hint may have reached meanwhile.
  // Where nobody has it of all these, it has been deleted and reaped. It may be with one who does
  // not answer: then there is no telling.
  enum class Session : uint8_t { kShown, kAwaited, kBehind };
  Session AskForSession(OpContext& context);
  // Whether so many of each newer list hold the join as it takes, as far as they can be reached;
  // asks more of them where that helps. A read that needs them lacks them if too few can.
  enum class Heirs : uint8_t { kHold, kAwaited, kLack };
  Heirs AskHeirs(OpContext& context);
  // Whether what the read shows must be there when the heirs take over.
  bool NeedsHeirs() const {
    return coordination_.one_order || !coordination_.quorum.sloppy || coordination_.quorum.pr > 1;
  }
  // The owner in whose stead a stand-in keeps what is written back to it.
  PeerIndex OwnerBehind() const;
  void Ask(OpContext& context, size_t place);
  // An answer of a replica that was asked: how long it took counts where it brought something.
  void Answered(OpContext& context, size_t place, bool taken);
  // Sends the join to every replica that answered and is behind; `wait`: the answer waits for them.
  void RepairAllBehind(OpContext& context, bool wait);
  void Repair(OpContext& context, size_t place, bool wait);
  // The last resort of a read from a replicated log, or for a delete: asks the full replicas that
  // have refused a repair to use their reserve. False: there are none. It is not for other reads,
  // because with w = 1 a key could be written and then copied without limit.
  bool RepairFromReserve(OpContext& context);
  // `held`: what the replica had before, if it was asked for that.
  void WrittenBack(size_t place, bool done, std::string held = {});
  bool Progress(OpContext& context);
  bool AnswerIfOverloaded(OpContext& context);
  Error TooFewReachable() const;
  // Whether what follows may be a blind addition, or a put that keeps unseen values as siblings.
  bool ServesAddition() const;
  // Asks only for as many replicas as the write will need. False: it must not, or that is no less.
  bool LowerToWriteQuorum();
  // Whether no primary replica has answered, or the quorum was lowered.
  bool IsPartial() const { return full_quorum_ != 0 || OwnersOf(State::kAnswered) == 0; }
  // Why such a read cannot say what the key holds; nullopt: it can.
  std::optional<Error> WhyUnknown() const;
  // `unknown`: as from WhyUnknown. Only a read that serves an addition shows anything then.
  void AnswerJoin(OpContext& context, std::optional<Error> unknown = std::nullopt);
  // Of a linearizable bucket: ends, to begin anew when a vote has settled what was read, or when no
  // transaction holds the key.
  bool AskAgain(OpContext& context);
  // Whether that is not to be waited for.
  bool LooksAtOnce() const;
  void AnswerWith(OpContext& context, Error error);
  // Whether the first owner to answer knew what all do who have answered.
  void TellStaleness(OpContext& context) const;
  Duration HedgeAfter(const OpContext& context) const;
  // For those asked: when one more is asked is found at a tick, which few reads live to see.
  void WaitFromNow(const OpContext& context) {
    waits_since_ = context.now.monotonic;
    hedge_at_.reset();
  }

  Coordination coordination_;
  wire::GetAction action_;
  Phase phase_ = Phase::kReading;
  // The preference list, then its stand-ins if they may count, then the heirs; a place in here is
  // what follows.
  static constexpr size_t kHeirsMax = 8;
  InlineVector<PeerIndex, ring::kWalkMax + kHeirsMax> candidates_;
  std::array<MonotonicTime, ring::kWalkMax + kHeirsMax> asked_at_{};  // by place
  std::array<PlaceMask, 4> in_state_ = {~PlaceMask{0}};  // by State; all are idle at first
  PlaceMask late_ = 0;  // of those asked, who are not counted on: they may answer yet
  size_t heirs_begin_ = 0;
  bool asked_owners_again_ = false;  // for a session
  bool asks_all_heirs_ = false;      // because some answer is late
  bool without_heirs_ = false;       // they take too long
  MonotonicTime heirs_until_;        // from then on they do
  MonotonicTime waits_since_;
  std::optional<MonotonicTime> hedge_at_;

  bool met_overload_ = false;  // a replica has refused a read or a repair as overloaded
  bool uses_reserve_ = false;
  PlaceMask unrepaired_ = 0;  // they have answered, and their repair has failed
  uint8_t full_quorum_ = 0;   // not 0: the r that was lowered

  // What this node read here, and said to the others that it holds.
  Digest said_;

  ReadRepair repair_;
};

}  // namespace eddy::node

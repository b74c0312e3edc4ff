#include "tools/backup/restore/restore_lease.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

constexpr std::chrono::seconds kRestoreLeaseTime{60};
constexpr std::chrono::seconds kRestoreLeaseRenewal{5};
// For the difference between clocks, and for a node's default deadline.
constexpr std::chrono::seconds kRestoreLeaseSlack{5};
constexpr const char* kLeasedExpiryField = "e";  // model/types/elements.h
// Above the counter of every renewal.
constexpr uint64_t kReleasedCounter = uint64_t{1} << 48;

// The low halves 0 and 1 are storage::kRestoreActor and wire::kRestoreLeaseActor.
bool IsActorOfRestores(ActorId actor) { return actor.high == wire::kRestoreLeaseActor.high; }
bool IsLeaseExpiryActor(ActorId actor) { return IsActorOfRestores(actor) && actor.low > 1; }

ActorId LeaseExpiryActorOf(const lattice::Record& own) {
  uint64_t hash = 0;
  for (const lattice::Sibling& sibling : own.siblings()) {
    hash = Hash64(sibling.value, hash + sibling.dot.actor.low + sibling.dot.counter);
  }
  return {.high = wire::kRestoreLeaseActor.high, .low = hash | 2U};
}

// Replaces all earlier leases, and the expiries up to `last`.
lattice::Record RecordOfLease(uint64_t counter, lattice::Dot last,
                              std::vector<lattice::Sibling> expiries) {
  lattice::CausalContext context;
  context.Add({wire::kRestoreLeaseActor, 0, counter});
  context.Add({last.actor, 0, last.counter});
  return *lattice::Record::FromParts(std::move(context), std::move(expiries));
}

}  // namespace

bool IsRestoreUnfinished(const lattice::CausalContext& there) {
  const uint64_t counter = there.LastOf(wire::kRestoreLeaseActor).last;
  return std::ranges::any_of(there.intervals(), [&](const lattice::Interval& interval) {
    return IsLeaseExpiryActor(interval.actor) && interval.last == counter;
  });
}

bool HoldsLease(const lattice::Record& own) {
  return std::ranges::any_of(own.siblings(), [](const lattice::Sibling& sibling) {
    return IsLeaseExpiryActor(sibling.dot.actor) && sibling.dot.counter < kReleasedCounter;
  });
}

bool WasLeasedFor(const lattice::Record& own, const lattice::CausalContext& there) {
  const uint64_t last = there.LastOf(LeaseExpiryActorOf(own)).last;
  return IsRestoreUnfinished(there) ? last == there.LastOf(wire::kRestoreLeaseActor).last
                                    : last >= kReleasedCounter;
}

bool IsChangedSince(lattice::CausalContext saved, const lattice::CausalContext& there) {
  for (const lattice::Interval& interval : there.intervals()) {
    if (IsActorOfRestores(interval.actor)) saved.Add(interval);
  }
  return !saved.Covers(there);
}

void ReplaceReleasedExpiry(const lattice::CausalContext& there, lattice::Record* own) {
  const auto is_known_expiry = [&](const lattice::Sibling& sibling) {
    return sibling.field == kLeasedExpiryField && there.Covers(sibling.dot);
  };
  if (std::ranges::any_of(own->siblings(), is_known_expiry)) return;
  lattice::CausalContext released;
  for (const lattice::Interval& interval : there.intervals()) {
    if (IsLeaseExpiryActor(interval.actor)) released.Add(interval);
  }
  own->Delete(released);
}

lattice::Record EndOfLease(const lattice::CausalContext& there) {
  lattice::CausalContext context;
  context.Add({wire::kRestoreLeaseActor, 0, there.LastOf(wire::kRestoreLeaseActor).last + 1});
  return *lattice::Record::FromParts(std::move(context), {});
}

RestoreLease::RestoreLease(lattice::Record* own, const lattice::CausalContext& there, WallTime now,
                           Duration deadline)
    : actor_(LeaseExpiryActorOf(*own)),
      margin_(std::chrono::ceil<std::chrono::milliseconds>(std::min(deadline, kDeadlineMax)) +
              kRestoreLeaseSlack),
      counter_(std::max(own->context().LastOf(wire::kRestoreLeaseActor).last,
                        there.LastOf(wire::kRestoreLeaseActor).last)) {
  std::vector<lattice::Sibling> others;
  for (const lattice::Sibling& sibling : own->siblings()) {
    (sibling.field == kLeasedExpiryField ? expiries_ : others).push_back(sibling);
  }
  *own = *lattice::Record::FromParts(own->context(), std::move(others), own->marks());
  own->Join(Renew(now));
  Confirm(wire::IsBeingRestored(there, now) ? there : own->context());
}

void RestoreLease::Confirm(const lattice::CausalContext& stored) {
  stored_end_ = std::max(stored_end_, *wire::RestoreLeaseEnd(stored));
}

lattice::Record RestoreLease::FirstPartOf(const lattice::Record& own) {
  // The levels and the chunk index make the key a large one, and only those have leases.
  auto context = types::ContextOfLevels(types::ChunkLevels(own.context()));
  context.Add(own.context().LastOf(wire::kRestoreLeaseActor));
  std::vector<lattice::Sibling> siblings;
  for (const lattice::Sibling& sibling : own.siblings()) {
    if (sibling.field != kLeasedExpiryField && !types::IsOfBook(sibling)) continue;
    context.Add({sibling.dot.actor, sibling.dot.counter - 1, sibling.dot.counter});
    siblings.push_back(sibling);
  }
  return *lattice::Record::FromParts(std::move(context), std::move(siblings));
}

std::optional<lattice::Record> RestoreLease::RenewIfDue(WallTime now) {
  if (now < renewed_at_ + kRestoreLeaseRenewal) return std::nullopt;
  return Renew(now);
}

lattice::Record RestoreLease::Renew(WallTime now) {
  renewed_at_ = now;
  const int64_t end_ms =
      std::max<int64_t>((now + margin_ + kRestoreLeaseTime).time_since_epoch().count(),
                        static_cast<int64_t>(counter_ / 2 + 1));
  counter_ = 2 * static_cast<uint64_t>(end_ms) + 1;
  const lattice::Sibling expiry{.dot = {actor_, counter_},
                                .timestamp = {},
                                .expires_at = WallTime(std::chrono::milliseconds(end_ms)),
                                .value = "",
                                .field = kLeasedExpiryField};
  return RecordOfLease(counter_, expiry.dot, {expiry});
}

lattice::Record RestoreLease::Release() const {
  // They need new dots, because the key's context covers their old ones.
  std::vector<lattice::Sibling> expiries = expiries_;
  uint64_t last = kReleasedCounter;
  for (lattice::Sibling& expiry : expiries) expiry.dot = {actor_, ++last};
  return RecordOfLease(counter_ + 1, {actor_, last}, std::move(expiries));
}

}  // namespace eddy::tools

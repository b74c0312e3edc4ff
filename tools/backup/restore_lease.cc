#include "tools/backup/restore_lease.h"

#include <algorithm>
#include <utility>

#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

constexpr std::chrono::seconds kRestoreLeaseTime{60};
constexpr std::chrono::seconds kRestoreLeaseRenewal{5};
// For the difference between clocks, and for a node's default deadline.
constexpr std::chrono::seconds kRestoreLeaseSlack{5};
constexpr const char* kLeasedExpiryField = "e";  // model/types/elements.h

// Replaces all earlier leases.
lattice::Record RecordOfLeaseActor(uint64_t last, std::vector<lattice::Sibling> siblings) {
  lattice::CausalContext context;
  context.Add({wire::kRestoreLeaseActor, 0, last});
  return *lattice::Record::FromParts(std::move(context), std::move(siblings));
}

}  // namespace

RestoreLease::RestoreLease(lattice::Record* own, const lattice::CausalContext& there, WallTime now,
                           Duration deadline)
    : margin_(std::chrono::ceil<std::chrono::milliseconds>(deadline) + kRestoreLeaseSlack),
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
  const lattice::Sibling expiry{.dot = {wire::kRestoreLeaseActor, counter_},
                                .timestamp = {},
                                .expires_at = WallTime(std::chrono::milliseconds(end_ms)),
                                .value = "",
                                .field = kLeasedExpiryField};
  return RecordOfLeaseActor(counter_, {expiry});
}

lattice::Record RestoreLease::Release() const {
  // They need new dots, because the key's context covers their old ones.
  std::vector<lattice::Sibling> expiries = expiries_;
  uint64_t last = counter_;
  for (lattice::Sibling& expiry : expiries) expiry.dot = {wire::kRestoreLeaseActor, ++last};
  return RecordOfLeaseActor(last + last % 2, std::move(expiries));
}

}  // namespace eddy::tools

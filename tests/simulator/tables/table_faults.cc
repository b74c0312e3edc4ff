#include "tests/simulator/tables/table_faults.h"

#include <chrono>
#include <variant>

#include "base/ordered_bucket.h"
#include "storage/records/key.h"

namespace eddy::sim {

bool TableFaults::Delays(MonotonicTime now, wire::ClientRequest* request,
                         server::Front::Done* done) {
  if (!are_on_ || !IsOrderedBucket(request->bucket) || !request->IsWrite()) return false;
  if (!random_.Chance(1, 10)) return false;
  delayed_.emplace(now + std::chrono::milliseconds(random_.Below(800)),
                   std::pair(std::move(*request), std::move(*done)));
  return true;
}

std::optional<std::pair<wire::ClientRequest, server::Front::Done>> TableFaults::TakeDue(
    MonotonicTime now) {
  if (delayed_.empty() || delayed_.begin()->first > now) return std::nullopt;
  return std::move(delayed_.extract(delayed_.begin()).mapped());
}

bool TableFaults::Refuses(MonotonicTime now, Spell* spell, Duration longest) {
  if (!stalls_) return random_.Chance(1, 6);
  if (now >= spell->until) {
    *spell = {now + Duration(random_.Below(static_cast<uint64_t>(longest.count()))),
              random_.Chance(1, 3)};
  }
  return spell->refuses;
}

std::optional<storage::StoreResult> TableFaults::Refusal(MonotonicTime now,
                                                         const storage::StoreVerb& verb) {
  if (!are_on_) return std::nullopt;
  const auto* const scan = std::get_if<storage::ScanVerb>(&verb.action);
  const bool joins =
      std::holds_alternative<storage::JoinVerb>(verb.action) && storage::IsOrderedKey(verb.key);
  using std::chrono::milliseconds;
  const bool refuses = scan != nullptr ? scan->is_strict && Refuses(now, &lists_, milliseconds(60))
                                       : joins && Refuses(now, &writes_, milliseconds(300));
  if (!refuses) return std::nullopt;
  return storage::StoreResult{.id = verb.id,
                              .record = Fail(Code::kBusy, "the simulated store is busy")};
}

}  // namespace eddy::sim

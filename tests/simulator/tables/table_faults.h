// Faults of single requests and storage operations on tables, at one process. Each could happen in
// eddyd under load. They widen races that faults of whole nodes and links would hardly ever open.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "base/random.h"
#include "base/time.h"
#include "server/api/front.h"
#include "storage/verb.h"

namespace eddy::sim {

class TableFaults {
 public:
  // They happen only while `*are_on`, which outlives this. A store that `stalls` refuses all writes
  // or all lists for a while. Writes then stay at a minority, and replicas list at different times.
  TableFaults(const bool* are_on, bool stalls, Random random)
      : are_on_(*are_on), stalls_(stalls), random_(random) {}

  // True: it has taken the request, which TakeDue gives back.
  bool Delays(MonotonicTime now, wire::ClientRequest* request, server::Front::Done* done);
  std::optional<std::pair<wire::ClientRequest, server::Front::Done>> TakeDue(MonotonicTime now);

  // The result of a write or a list for which the store is too busy; nullopt: it runs.
  std::optional<storage::StoreResult> Refusal(MonotonicTime now, const storage::StoreVerb& verb);

 private:
  // A stretch of time in which one kind of operation is refused, or runs.
  struct Spell {
    MonotonicTime until;
    bool refuses = false;
  };

  bool Refuses(MonotonicTime now, Spell* spell, Duration longest);

  const bool& are_on_;
  const bool stalls_;
  Spell writes_;
  Spell lists_;
  Random random_;
  std::multimap<MonotonicTime, std::pair<wire::ClientRequest, server::Front::Done>> delayed_;
};

}  // namespace eddy::sim

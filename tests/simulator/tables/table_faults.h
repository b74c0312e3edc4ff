// Faults of single requests and storage operations on tables, at one process. Each could happen in
// eddyd under load. They widen races that faults of whole nodes and links would hardly ever open.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "base/random.h"
#include "base/time.h"
#include "server/front.h"
#include "storage/verb.h"

namespace eddy::sim {

class TableFaults {
 public:
  // They happen only while `*are_on`, which outlives this.
  TableFaults(const bool* are_on, Random random) : are_on_(*are_on), random_(random) {}

  // True: it has taken the request, which TakeDue gives back.
  bool Delays(MonotonicTime now, wire::ClientRequest* request, server::Front::Done* done);
  std::optional<std::pair<wire::ClientRequest, server::Front::Done>> TakeDue(MonotonicTime now);

  // The result of a write or a list for which the store is too busy; nullopt: it runs.
  std::optional<storage::StoreResult> Refusal(const storage::StoreVerb& verb);

 private:
  const bool& are_on_;
  Random random_;
  std::multimap<MonotonicTime, std::pair<wire::ClientRequest, server::Front::Done>> delayed_;
};

}  // namespace eddy::sim

#include "server/insight/doctor/doctor_keys.h"

#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/figures.h"
#include "server/insight/key_loads.h"

namespace eddy::insight {

void ExamineKeys(Diagnosis* diagnosis, std::string& good) {
  // Of a load that three nodes feel: a lone health check asks for one key, too.
  constexpr double kShare = 0.2;
  constexpr double kRequests = 500;
  std::vector<nlohmann::ordered_json> answers;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.keys) answers.push_back(*node.keys);
  }
  const KeyLoads loads = MergeKeyLoads(answers);
  for (const KeyLoad& key : loads.keys) {
    if (loads.ShareOf(key) < kShare || key.requests() < kRequests) break;
    diagnosis->Warning(
        fmt::format("{:.0f} % of all requests are for one key, {} in bucket {}: {} reads and {} "
                    "writes a second",
                    100 * loads.ShareOf(key), Quoted(key.key), Quoted(key.bucket),
                    FormatCount(static_cast<uint64_t>(key.reads)),
                    FormatCount(static_cast<uint64_t>(key.writes))),
        {"only its replicas serve this key, so more nodes do not help: cache it in the clients or "
         "split it into several keys; to list other hot keys, run: {}",
         Command("eddyctl top --keys")});
  }
  if (answers.empty()) good = "not checked: no node reported its busiest keys";
}

}  // namespace eddy::insight

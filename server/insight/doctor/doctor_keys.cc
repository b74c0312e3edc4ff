#include "server/insight/doctor/doctor_keys.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "server/insight/keys/key_loads.h"

namespace eddy::insight {

namespace {

void ExamineFullKeys(const std::vector<nlohmann::ordered_json>& answers, Diagnosis* diagnosis) {
  std::set<std::pair<std::string, std::string>> keys;
  for (const auto& answer : answers) {
    for (const auto& full : answer.value("full_keys", nlohmann::ordered_json::array())) {
      const auto bytes_of = [&](const char* name) {
        return DecodeBase64(full.value(name, ""), Base64::kStandard).value_or("");
      };
      keys.emplace(bytes_of("bucket_base64"), bytes_of("key_base64"));
    }
  }
  for (const auto& [bucket, key] : keys) {
    diagnosis->Warning(
        fmt::format("the key {} in bucket {} refuses writes, because its siblings have reached "
                    "siblings_max or the size limit of a key",
                    DescribeKey(key), Quoted(bucket)),
        {"merge its values and write the result with the context of the read, and make its writers "
         "do the same; to list the keys with the most siblings, run: {}",
         Command("eddyctl siblings top")});
  }
}

}  // namespace

void ExamineKeys(Diagnosis* diagnosis, std::string& good) {
  // Of a load that three nodes feel: a lone health check asks for one key, too.
  constexpr double kShare = 0.2;
  constexpr double kRequests = 500;
  std::vector<nlohmann::ordered_json> answers;
  for (const NodeFacts& node : diagnosis->nodes()) {
    if (node.keys) answers.push_back(*node.keys);
    constexpr uint64_t kLongSweepMinutes = 10;
    const uint64_t minutes = CounterOf(node.view, "now_log_sweep_seconds").value_or(0) / 60;
    if (minutes < kLongSweepMinutes) continue;
    diagnosis->Warning(
        fmt::format(
            "{} is still removing the records of a flush or a large delete after {} minutes",
            node.view.member.name, minutes),
        "this is expected for tens of millions of keys; until it ends, KEYS and DBSIZE are slow "
        "and a cache evicts nothing, so avoid restarting this node, and check the load on its "
        "disk");
  }
  const KeyLoads loads = MergeKeyLoads(answers);
  for (const KeyLoad& key : loads.keys) {
    if (loads.ShareOf(key) < kShare || key.requests() < kRequests) break;
    diagnosis->Warning(
        fmt::format("{:.0f} % of all requests are for one key, {} in bucket {}: {} reads and {} "
                    "writes a second",
                    100 * loads.ShareOf(key), DescribeKey(key.key), Quoted(key.bucket),
                    FormatCount(static_cast<uint64_t>(key.reads)),
                    FormatCount(static_cast<uint64_t>(key.writes))),
        {"only its replicas serve this key, so more nodes do not help: cache it in the clients or "
         "split it into several keys; to list other hot keys, run: {}",
         Command("eddyctl top --keys")});
  }
  ExamineFullKeys(answers, diagnosis);
  if (answers.empty()) good = "not checked: no node reported its busiest keys";
}

}  // namespace eddy::insight

#include "server/admin/admin_slow.h"

#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "server/config/cluster_buckets.h"
#include "server/metrics/slow_operations.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

AdminAnswer ShowSlowOperations(const ProcessSubject& process,
                               const nlohmann::ordered_json& /*none*/) {
  if (process.slow == nullptr) return Fail(Code::kUnsupported, "this node has no slow log");
  const insight::HiddenNames names = HiddenNamesOf(process.cluster.settings());
  Json operations = Json::array();
  for (const SlowOperation& each : process.slow->all()) {
    const bool waited = !each.awaited.node.IsNone();
    operations.push_back(
        {{"at_ms", each.at.time_since_epoch().count()},
         {"door", kDoorNames[static_cast<size_t>(each.what.door)]},
         {"command", ShownCommand(each.what.command.shown())},
         {"bucket_base64", EncodeBase64(each.what.bucket.shown(), Base64::kStandard)},
         {"key_base64", EncodeBase64(each.what.key.shown(), Base64::kStandard)},
         {"key_bytes", each.what.key.size()},
         {"bytes", each.bytes},
         {"us", each.took.count()},
         {"queued_us", each.queued.count()},
         {"awaited", waited ? NameOfMember(process.cluster, each.awaited.node) : ""},
         {"awaited_us", each.awaited.took.count()},
         {"ending", each.ending}});
    NameItem(names, each.what.bucket.shown(), each.what.key.shown(), &operations.back());
  }
  return Json{{"slower_than_us", process.slow->limits().slower_than_us},
              {"operations", std::move(operations)}};
}

}  // namespace eddy::server

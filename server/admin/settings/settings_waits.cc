#include "server/admin/settings/settings_waits.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/admin/admin_calls.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

void SettingsWaits::Add(wire::AdminReply reply, Front::Answered answered) {
  const Json result = Json::parse(reply.result);
  if (result.contains("waits_for")) {
    reply.result.clear();
    reply.error = Error{Code::kUnknownOutcome,
                        "the change is accepted, but waits for " + result.value("waits_for", "")};
    return answered(std::move(reply));
  }
  std::string order = result.at("order").get<std::string>();
  waiting_.push_back({std::move(order), std::move(reply), std::move(answered)});
}

void SettingsWaits::Look(const cluster::Cluster& cluster) {
  std::vector<Waiting> decided;
  std::erase_if(waiting_, [&](Waiting& each) {
    if (!cluster.settings().HasMade(each.order) && cluster.Waits(each.order)) return false;
    decided.push_back(std::move(each));
    return true;
  });
  for (Waiting& each : decided) {
    if (!cluster.settings().HasMade(each.order)) {
      each.reply.result.clear();
      each.reply.error =
          Error{Code::kUnknownOutcome,
                "another client changed the same setting, or no majority of the members agreed in "
                "time: check whether the change took effect, and repeat it if not"};
    }
    each.answered(std::move(each.reply));
  }
}

bool WantsToWait(const wire::AdminRequest& request) {
  const AdminAnswer arguments = AdminArgumentsOf(request);
  return arguments && arguments->value("wait", Json()) == true &&
         arguments->value("plan", Json()) != true;
}

}  // namespace eddy::server

#include "tools/ctl/data/recovery_calls.h"

#include <algorithm>
#include <cstdint>

#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "server/insight/verdict/liveness.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

Result<nlohmann::ordered_json> AskRecovery(const GlobalOptions& global,
                                           const wire::NodeStatus& status,
                                           const std::vector<std::string>& leaving) {
  auto arguments = nlohmann::ordered_json::object();
  arguments["leaving"] = leaving;
  return AskJson(global, AddressOfSelf(status), "cluster.recovery", arguments);
}

nlohmann::ordered_json AskRecoveryIfKept(const GlobalOptions& global,
                                         const wire::NodeStatus& status,
                                         const std::vector<insight::NodeView>& members) {
  const auto keeps_history = [](const insight::NodeView& member) {
    return insight::CounterOf(member, "now_undo_window_seconds").value_or(0) > 0 ||
           insight::CounterOf(member, "now_undo_shortened").value_or(0) > 0;
  };
  if (std::ranges::none_of(members, keeps_history)) return nlohmann::ordered_json::object();
  return AskRecovery(global, status).value_or(nlohmann::ordered_json::object());
}

ExitCode ListRecoveryWindows(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto recovery = AskRecovery(global, *status);
  if (!recovery) return output.Fail(recovery.error());
  if (!recovery->contains("buckets")) {
    return output.Fail(
        {Code::kDenied, "this user may not see the names of buckets: log in as an administrator"});
  }
  if (output.json()) {
    output.Json(*recovery);
    return ExitCode::kOk;
  }
  std::vector<std::vector<std::string>> rows = {
      {"bucket", "point_in_time", "uncompressed", "window"}};
  for (const auto& bucket : recovery->at("buckets")) {
    rows.push_back({bucket.value("name", ""), bucket.value("state", ""),
                    FormatBytes(bucket.value("bytes", uint64_t{0})), bucket.value("text", "")});
  }
  if (rows.size() == 1) {
    output.Note("No bucket or table has point_in_time=true.");
    return ExitCode::kOk;
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  return ExitCode::kOk;
}

}  // namespace eddy::tools

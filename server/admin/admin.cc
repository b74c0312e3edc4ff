#include "server/admin/admin.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ranges>
#include <string_view>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "server/admin/admin_calls.h"
#include "server/api/admin_table.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using Answer = AdminAnswer;

// By the node's own clock: to be compared with what the same node says, and nothing else.
int64_t Microseconds(MonotonicTime time) {
  return std::chrono::duration_cast<std::chrono::microseconds>(time.time_since_epoch()).count();
}

Answer Run(const AdminSubject& subject, const wire::AdminRequest& request) {
  const auto arguments = AdminArgumentsOf(request);
  if (!arguments) return std::unexpected(arguments.error());
  const bool of_faults = request.call.starts_with("fault.");
  if (of_faults && subject.faults == nullptr) {
    return Fail(Code::kUnsupported,
                "fault injection is off on this node: only a test cluster should be started with "
                "--enable-fault-injection");
  }
  if (const auto handler = FindAdminHandler<NodeHandler>(request.call)) {
    return handler(subject, *arguments);
  }
  if (of_faults) {
    return Fail(Code::kUnsupported,
                "this node does not know that call; of faults it knows fault.set, fault.show");
  }
  return Fail(Code::kUnsupported,
              fmt::format("this node does not know that call; it knows {}",
                          fmt::join(AdminTable() | std::views::transform(&AdminCall::name), ", ")));
}

}  // namespace

AdminAnswer RepairStatus(const AdminSubject& subject, const Json& /*none*/) {
  Json partitions = Json::array();
  for (const node::SyncState& state : subject.node.SyncStates()) {
    Json row = {{"partition", state.partition}, {"equal_ms_ago", nullptr}};
    if (state.equal_at) {
      row["equal_ms_ago"] = std::chrono::duration_cast<std::chrono::milliseconds>(
                                subject.now.monotonic - *state.equal_at)
                                .count();
    }
    if (state.begun_equal_at != MonotonicTime::max()) {
      row["begun_equal_at_us"] = nullptr;
      if (state.begun_equal_at) row["begun_equal_at_us"] = Microseconds(*state.begun_equal_at);
    }
    row["under_way"] = state.under_way;
    partitions.push_back(std::move(row));
  }
  const node::NodeReport report = subject.node.Describe();
  // The count of trees includes partitions that the node has given up.
  const size_t trees_known = std::min(report.trees_known, partitions.size());
  return Json{{"compares", report.compares},
              {"trees_known", trees_known},
              {"background_percent", subject.node.background_percent()},
              {"partitions", std::move(partitions)}};
}

AdminAnswer PromoteRegion(const AdminSubject& subject, const Json& /*none*/) {
  return Json{{"promoted", subject.node.Promote()}};
}

AdminAnswer RepairStart(const AdminSubject& subject, const Json& arguments) {
  const auto partition =
      NumberWithin(arguments, "partition", 0, subject.node.layout().partition_count() - 1);
  if (!partition) return std::unexpected(partition.error());
  if (!subject.node.Describe().compares) {
    return Fail(Code::kConflict,
                "nothing was started: this node keeps no Merkle trees; set anti_entropy_seconds in "
                "[background] of its configuration and restart it");
  }
  return Json{{"begun", subject.node.StartSync(subject.now, *partition)},
              {"begun_at_us", Microseconds(subject.now.monotonic)}};
}

Status CheckAdminNames(const nlohmann::ordered_json& arguments,
                       const std::vector<std::string_view>& known) {
  for (const auto& [name, value] : arguments.items()) {
    if (std::ranges::find(known, name) != known.end()) continue;
    return Fail(Code::kInvalidArgument,
                known.empty()
                    ? fmt::format("this call takes no arguments, and '{}' was given", name)
                    : fmt::format("unknown argument '{}': expected one of {}", name,
                                  fmt::join(known, ", ")));
  }
  return {};
}

Result<std::optional<uint64_t>> NumberWithin(const nlohmann::ordered_json& arguments,
                                             const char* name, uint64_t least, uint64_t most) {
  const auto found = arguments.find(name);
  if (found == arguments.end()) return std::nullopt;
  if (!found->is_number_unsigned() || found->get<uint64_t>() < least ||
      found->get<uint64_t>() > most) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} must be an integer within {} to {}", name, least, most));
  }
  return found->get<uint64_t>();
}

wire::AdminReply AdminReplyOf(const wire::AdminRequest& request, const AdminAnswer& answer) {
  wire::AdminReply reply{.id = request.id, .error = {}, .result = {}};
  if (!answer) {
    reply.error = answer.error();
    return reply;
  }
  // Names and paths may be any bytes.
  reply.result = answer->dump(-1, ' ', false, Json::error_handler_t::replace);
  if (reply.result.size() > wire::kAdminResultBytesMax) {
    reply.error = Error{Code::kTooLarge, "the reply exceeds the maximum frame size"};
    reply.result.clear();
  }
  return reply;
}

wire::AdminReply RunAdminCall(const wire::AdminRequest& request,
                              const std::function<AdminAnswer()>& run) {
  try {
    return AdminReplyOf(request, run());
  } catch (const Json::exception& error) {
    return AdminReplyOf(request,
                        Fail(Code::kInvalidArgument,
                             fmt::format("an argument has the wrong type: {}", error.what())));
  }
}

wire::AdminReply RunAdmin(const AdminSubject& subject, const wire::AdminRequest& request) {
  return RunAdminCall(request, [&] { return Run(subject, request); });
}

}  // namespace eddy::server

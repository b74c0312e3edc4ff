// tasks.show, tasks.cancel, buckets.pace: this node's long-running tasks.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/text/base64.h"
#include "ring/partition.h"
#include "server/admin/admin_calls.h"
#include "server/store/drop_passes.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

// What becomes of one that cannot be cancelled.
struct TaskKind {
  std::string_view name;
  std::string_view why_not;  // empty: it can be
};
constexpr std::array<TaskKind, 8> kTaskKinds = {{
    {"repair", ""},
    {"transfer", "it belongs to a layout change, which 'eddyctl cluster cancel' takes back"},
    {"handover", "a handover cannot be cancelled: the new replicas need this node's data"},
    {"hints",
     "hinted handoff ends when the replica has the hints, or has been removed from the cluster"},
    {"trees",
     "anti-entropy needs this node's Merkle trees; bytes_per_second limits how fast they are "
     "built"},
    {"scrub",
     "it is periodic: scrub_hours and reap_minutes set its interval, and bytes_per_second its "
     "speed"},
    {"mend", "this node serves no reads for the corrupt records until they are repaired"},
    {"drop", "interrupt the 'eddyctl bucket drop' that runs it"},
}};

Json TaskJson(std::string_view kind, Json progress) {
  Json task = {{"kind", kind}};
  task.update(progress);
  for (const TaskKind& each : kTaskKinds) {
    if (each.name == kind) task["can_be_cancelled"] = each.why_not.empty();
  }
  return task;
}

}  // namespace

AdminAnswer ShowTasks(const AdminSubject& subject, const Json& /*none*/) {
  const node::Node& node = subject.node;
  const ring::LayoutHistory* layouts = subject.cluster.layouts();
  Json tasks = Json::array();
  const node::NodeReport report = node.Describe();
  if (const size_t left = report.syncs_left; left > 0) {
    const size_t asked = std::max(report.syncs_asked, left);
    tasks.push_back(
        TaskJson("repair", {{"done", asked - left}, {"total", asked}, {"unit", "comparisons"}}));
  }
  if (report.filled < report.fills) {
    tasks.push_back(TaskJson(
        "transfer", {{"done", report.filled}, {"total", report.fills}, {"unit", "comparisons"}}));
  }
  if (layouts != nullptr && !node.handed_over()) {
    tasks.push_back(TaskJson("handover", Json::object()));
  }
  if (const size_t missing = report.trees_missing; missing > 0) {
    const size_t wanted = report.trees_wanted;
    tasks.push_back(
        TaskJson("trees", {{"done", wanted - missing}, {"total", wanted}, {"unit", "partitions"}}));
  }
  if (const auto partition = report.scrubbing) {
    tasks.push_back(
        TaskJson("scrub", {{"done", *partition},
                           {"total", ring::PartitionCount(node.layout().partition_bits())},
                           {"unit", "partitions"},
                           {"recurs", true}}));
  }
  if (const size_t partitions = node.health_figures().damaged_partitions; partitions > 0) {
    tasks.push_back(TaskJson("mend", {{"left", partitions}, {"unit", "partitions"}}));
  }
  const DropPasses* const drops = subject.drops;
  if (const auto token = drops == nullptr ? std::nullopt : drops->Position(subject.now.monotonic)) {
    const unsigned bits = node.layout().partition_bits();
    tasks.push_back(TaskJson("drop", {{"done", ring::PartitionOf(ring::Token{*token}, bits).value},
                                      {"total", ring::PartitionCount(bits)},
                                      {"unit", "partitions"}}));
  }
  for (const auto& [owner, usage] : subject.hints.usage()) {
    const ring::Member* member = layouts == nullptr ? nullptr : layouts->newest().Find(owner);
    tasks.push_back(TaskJson("hints", {{"for", member == nullptr ? owner.ToHex() : member->name},
                                       {"waits", member != nullptr && !node.Reachable(owner)},
                                       {"left", usage.rows},
                                       {"unit", "keys"}}));
  }
  return Json{{"tasks", std::move(tasks)}};
}

AdminAnswer CancelTask(const AdminSubject& subject, const Json& arguments) {
  const auto given = arguments.find("kind");
  const std::string name =
      given != arguments.end() && given->is_string() ? given->get<std::string>() : "";
  for (const TaskKind& kind : kTaskKinds) {
    if (kind.name != name) continue;
    if (!kind.why_not.empty()) {
      return Fail(Code::kConflict,
                  fmt::format("{} cannot be cancelled: {}", kind.name, kind.why_not));
    }
    return Json{{"cancelled", subject.node.StopSyncs(subject.now)}};
  }
  std::vector<std::string_view> names;
  for (const TaskKind& kind : kTaskKinds) names.push_back(kind.name);
  return Fail(Code::kInvalidArgument,
              fmt::format("kind must be one of {}", fmt::join(names, ", ")));
}

AdminAnswer PaceDrop(const AdminSubject& subject, const Json& arguments) {
  const auto bucket = DecodeBase64(arguments.value("bucket_base64", ""), Base64::kStandard);
  if (!bucket) return Fail(Code::kInvalidArgument, "bucket_base64 must be a name in Base64");
  const node::Node& node = subject.node;
  // A drop closes its bucket first. So there are no more passes than closed buckets.
  if (subject.drops == nullptr || !node.buckets().Find(*bucket).closed) {
    return Json{{"pause_ms", 0}};
  }
  const DropPasses::Rate rate{.bytes_per_second = node.Describe().background_bytes_per_second,
                              .percent = node.background_percent()};
  return Json{{"pause_ms", subject.drops->Pause(subject.now.monotonic, *bucket, rate).count()}};
}

}  // namespace eddy::server

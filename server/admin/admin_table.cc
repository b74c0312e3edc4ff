#include "server/api/admin_table.h"

#include <algorithm>
#include <vector>

#include "server/admin/admin_backups.h"
#include "server/admin/admin_buckets.h"
#include "server/admin/admin_calls.h"
#include "server/admin/admin_compact.h"
#include "server/admin/admin_history.h"
#include "server/admin/admin_keys.h"
#include "server/admin/admin_looks.h"
#include "server/admin/admin_process.h"
#include "server/admin/admin_slow.h"
#include "server/admin/admin_undo.h"
#include "server/admin/backup_keeper.h"
#include "server/admin/cluster_answers.h"
#include "server/admin/cluster_links.h"
#include "server/admin/settings/admin_settings.h"
#include "server/admin/settings/bucket_plan.h"
#include "server/api/json_input.h"

namespace eddy::server {

namespace {

using Reveals = AdminCall::Reveals;
using ArgumentKind = AdminArgument::Kind;

constexpr AdminArgument kBucketArgument{"bucket_base64", ArgumentKind::kBytes};
constexpr AdminArgument kKeyArgument{"key_base64", ArgumentKind::kBytes};
constexpr AdminArgument kCursorArgument{"cursor", ArgumentKind::kBytes};
constexpr AdminArgument kPartition{"partition", ArgumentKind::kNumber};
constexpr AdminArgument kChanges{"changes", ArgumentKind::kOther};
constexpr AdminArgument kBucketNames{"bucket_names", ArgumentKind::kOther};
constexpr bool kLooks = false;
constexpr bool kChangesIt = true;

AdminAnswer ListStoredKeys(storage::Engine* engine, const LookSubject&,
                           const nlohmann::ordered_json& arguments) {
  return ListStoredKeysPage(engine, arguments);
}

AdminAnswer CountBuckets(storage::Engine* engine, const LookSubject& subject,
                         const nlohmann::ordered_json& arguments) {
  return CountBucketsPage(engine, subject.now, arguments);
}

constexpr std::array kTable = {
    AdminCall{"backup.begin",
              &BackupKeeper::Begin,
              kChangesIt,
              "creates a checkpoint of the node's files",
              {{{"id"},
                {"supersede", ArgumentKind::kOther},
                {"tick", ArgumentKind::kNumber},
                {"format", ArgumentKind::kNumber},
                {"existing", ArgumentKind::kOther}}},
              Reveals::kAnyKey},
    AdminCall{"backup.digest",
              &BackupKeeper::Digest,
              kLooks,
              "returns the hash of a file of the checkpoint",
              {{{"id"}, {"file"}}},
              Reveals::kAnyKey},
    AdminCall{"backup.last", ShowLastBackup, kLooks,
              "shows the cluster's last good backup, verification and failed round"},
    AdminCall{"backup.read",
              &BackupKeeper::Read,
              kLooks,
              "returns part of a file of the checkpoint",
              {{{"id"}, {"file"}, {"offset", ArgumentKind::kNumber}}},
              Reveals::kAnyKey},
    AdminCall{"backup.record",
              RecordBackup,
              kChangesIt,
              "adds to what backup.last shows",
              {{{"record", ArgumentKind::kOther}}}},
    AdminCall{
        "backup.release", &BackupKeeper::Release, kChangesIt, "deletes the checkpoint", {{{"id"}}}},
    AdminCall{"backup.show", &BackupKeeper::Show, kLooks, "describes the current checkpoint"},
    AdminCall{"buckets.pace",
              PaceDrop,
              kLooks,
              "returns how long the drop of a closed bucket should pause, and shows it as a task",
              {{kBucketArgument}}},
    AdminCall{"buckets.page",
              CountBuckets,
              kLooks,
              "live keys and bytes per bucket on this node or on the member `node`, by pages",
              {{{"slots", ArgumentKind::kOther},
                {"buckets_base64", ArgumentKind::kOther},
                kCursorArgument,
                {"node"}}},
              Reveals::kAnyKey},
    AdminCall{"buckets.plan",
              PlanBucketChange,
              kLooks,
              "lists a bucket's properties, and previews a change of them",
              {{{"bucket"},
                {"properties", ArgumentKind::kOther},
                {"vacant", ArgumentKind::kOther},
                {"counts", ArgumentKind::kOther}}},
              Reveals::kSettings},
    AdminCall{"buckets.rules",
              ShowBucketRules,
              kLooks,
              "returns the live layouts, and the regions and quorums of each bucket in them",
              {{kBucketNames}}},
    AdminCall{"buckets.stored",
              ListStoredKeys,
              kLooks,
              "keys for which this node stores values, also expired ones and in hints, by pages",
              {{{"buckets_base64", ArgumentKind::kOther}, kCursorArgument, {"node"}}},
              Reveals::kAnyKey},
    AdminCall{"changes.next",
              ChangeFeedHandler{},
              kLooks,
              "returns the keys of a bucket that changed after a position",
              {{kBucketArgument,
                kKeyArgument,
                {"prefix_base64", ArgumentKind::kBytes},
                {"rows", ArgumentKind::kOther},
                {"since"},
                {"wait_ms", ArgumentKind::kNumber}}}},
    AdminCall{"cluster.cancel",
              CancelClusterChange,
              kChangesIt,
              "cancels the change in progress and all waiting ones",
              {{{"plan", ArgumentKind::kOther}, {"by"}}}},
    AdminCall{"cluster.clear", ClearCluster, kChangesIt, "discards the staged membership changes"},
    AdminCall{"cluster.commit",
              CommitCluster,
              kChangesIt,
              "commits the staged changes if the plan still has this digest",
              {{{"digest"}, {"by"}}}},
    AdminCall{"cluster.doctor",
              &kClusterDoctorCall,
              kLooks,
              "lists problems of the cluster, with advice",
              {{{"hot_keys", ArgumentKind::kOther}, kBucketNames}}},
    AdminCall{"cluster.events",
              &kClusterEventsCall,
              kLooks,
              "lists restarts, outages and faults recorded by all members",
              {{{"after_ms", ArgumentKind::kNumber}}}},
    AdminCall{"cluster.force",
              ForceCluster,
              kChangesIt,
              "removes permanently lost nodes without a majority",
              {{kChanges, {"insist", ArgumentKind::kOther}, {"by"}}}},
    AdminCall{"cluster.found", FoundCluster, kChangesIt,
              "bootstraps a cluster although some seeds are unreachable"},
    AdminCall{"cluster.history", ShowLayoutLog, kLooks,
              "lists past membership changes and who requested them"},
    AdminCall{"cluster.links", &kClusterLinksCall, kLooks,
              "shows which members reach each other, and the hints that they hold for each other"},
    AdminCall{"cluster.order",
              OrderCluster,
              kChangesIt,
              "applies membership changes without staging them",
              {{kChanges, {"by"}}}},
    AdminCall{"cluster.plan",
              PlanCluster,
              kLooks,
              "previews the given or the staged membership changes",
              {{kChanges, {"staged", ArgumentKind::kOther}}}},
    AdminCall{"cluster.preview", &kClusterPreviewCall, kLooks,
              "previews the staged membership changes, with sizes and the members' warnings"},
    AdminCall{"cluster.recovery",
              &kClusterRecoveryCall,
              kLooks,
              "shows how far back each bucket and table can be restored",
              {{{"leaving", ArgumentKind::kOther}, kBucketNames}}},
    AdminCall{"cluster.repair", &kClusterRepairCall, kLooks,
              "shows when the replicas of each partition were last found equal"},
    AdminCall{"cluster.ring",
              ShowRing,
              kLooks,
              "lists the replicas of each partition in each live layout",
              {{kPartition, {"replicas", ArgumentKind::kNumber}}}},
    AdminCall{"cluster.show", ShowCluster, kLooks,
              "lists the members, the live layouts and each member's progress"},
    AdminCall{"cluster.stage",
              StageCluster,
              kChangesIt,
              "stages membership changes and returns the resulting plan",
              {{kChanges}}},
    AdminCall{"cluster.status",
              &kClusterStatusCall,
              kLooks,
              "returns the health of the cluster and the status of every member",
              {{kBucketNames}}},
    AdminCall{"cluster.tasks", &kClusterTasksCall, kLooks,
              "lists long-running tasks and data transfers on all members"},
    AdminCall{"cluster.trace",
              &kClusterTraceCall,
              kLooks,
              "traces this node's next HTTP request for a key on all members, or returns the trace",
              {{{"id"}, kBucketArgument, kKeyArgument, {"end", ArgumentKind::kNumber}}},
              Reveals::kKey},
    AdminCall{"cluster.transfers", ShowTransfers, kLooks,
              "shows the data that this node is receiving and handing over"},
    AdminCall{"compact.start",
              StartCompaction,
              kChangesIt,
              "starts to free the disk space of deleted and expired keys on this node",
              {{{"purge", ArgumentKind::kOther}, {"keep_history", ArgumentKind::kOther}}}},
    AdminCall{"compact.status", ShowCompaction, kLooks,
              "shows the progress or result of the last compact.start"},
    AdminCall{"config.show", ShowSettings, kLooks, "returns the effective configuration"},
    AdminCall{"events.show", ShowEvents, kLooks,
              "lists restarts, outages and faults recorded by this node"},
    AdminCall{"fault.set",
              SetFaults,
              kChangesIt,
              "injects network, clock or disk faults into a test node",
              {{{"rules", ArgumentKind::kOther},
                {"clock_offset_ms", ArgumentKind::kOther},
                {"disk_full", ArgumentKind::kOther}}}},
    AdminCall{"fault.show", ShowFaults, kLooks, "lists the injected faults"},
    AdminCall{"hints.show", ShowHints, kLooks,
              "shows the hints stored for each unreachable replica"},
    AdminCall{"key.explain",
              &kExplainKeyCall,
              kLooks,
              "compares every member's copy of a key",
              {{kBucketArgument, kKeyArgument, {"values", ArgumentKind::kOther}}},
              Reveals::kKey},
    AdminCall{"key.show",
              ShowKey,
              kLooks,
              "returns this node's record and hints for a key",
              {{kBucketArgument, kKeyArgument, {"values", ArgumentKind::kOther}}},
              Reveals::kKey},
    AdminCall{"key.trace",
              TraceKey,
              kLooks,
              "starts tracing requests for a key, or returns the trace",
              {{{"id"}, kBucketArgument, kKeyArgument, {"end", ArgumentKind::kNumber}}},
              Reveals::kKey},
    AdminCall{"keys.top",
              ShowKeyLoads,
              kLooks,
              "lists the most requested and the largest keys on this node, or on `node`; "
              "`crowded` adds what fills an oversized partition",
              {{{"most", ArgumentKind::kNumber}, {"node"}, {"crowded", ArgumentKind::kOther}}},
              Reveals::kAnyKey},
    AdminCall{"log.level",
              LevelOfLog,
              kChangesIt,
              "returns the log level, and sets it until the next restart if one is given",
              {{{"level"}}}},
    AdminCall{"process.show", ShowProcess, kLooks,
              "returns the version, the clock, and disk, memory and file usage"},
    AdminCall{"region.promote", PromoteRegion, kChangesIt,
              "lets this node serve buckets with failover = vote until it has the vote again"},
    AdminCall{"repair.start",
              RepairStart,
              kChangesIt,
              "starts anti-entropy for one partition or for all",
              {{kPartition}}},
    AdminCall{"repair.status", RepairStatus, kLooks,
              "shows when this node last found each partition equal on its replicas"},
    AdminCall{
        "requests.history",
        ShowRequestHistory,
        kLooks,
        "requests, latencies and resource usage of the last hour, here or on the member `node`",
        {{{"node"}}}},
    AdminCall{"requests.show", ShowRequests, kLooks,
              "returns latency histograms and failures of this node's client requests"},
    AdminCall{"settings.change",
              ChangeClusterSettings,
              kChangesIt,
              "changes cluster-wide settings; needs a majority of the members",
              {{kChanges,
                {"by"},
                {"unused", ArgumentKind::kOther},
                {"wait", ArgumentKind::kOther},
                {"plan", ArgumentKind::kOther}}}},
    AdminCall{"settings.show",
              ShowClusterSettings,
              kLooks,
              "returns the cluster-wide settings and their history",
              {{{"order"}, {"passwords", ArgumentKind::kOther}}},
              Reveals::kSettings},
    AdminCall{"siblings.page",
              PageOfSiblings,
              kLooks,
              "lists keys with at least `least` siblings, on this node or on `node`",
              {{{"least", ArgumentKind::kNumber}, kBucketArgument, kCursorArgument, {"node"}}},
              Reveals::kBucket},
    AdminCall{"slow.show",
              ShowSlowOperations,
              kLooks,
              "returns the slow log of this node, or of the member `node`",
              {{{"node"}}},
              Reveals::kAnyKey},
    AdminCall{"staleness.show", ShowStaleness, kLooks,
              "returns the predicted and observed share of stale reads per bucket"},
    AdminCall{"tasks.cancel",
              CancelTask,
              kChangesIt,
              "cancels a repair that repair.start began",
              {{{"kind"}}}},
    AdminCall{"tasks.show", ShowTasks, kLooks, "lists long-running tasks on this node"},
    AdminCall{"undo.save",
              SaveForBackup,
              kChangesIt,
              "keeps undo pages for all buckets until the backup `id` has its checkpoint",
              {{{"id"}}}},
    AdminCall{
        "undo.show", ShowUndo, kLooks,
        "shows how far back each bucket can be restored, and the seconds with the most deletes"},
    AdminCall{"upgrade.finish",
              FinishUpgrade,
              kChangesIt,
              "begins the new disk format, after which no node can return to the previous release",
              {{{"plan", ArgumentKind::kOther}, {"by"}}}},
    AdminCall{"upgrade.hold",
              HoldUpgrade,
              kChangesIt,
              "keeps the disk format of the previous release until upgrade.finish",
              {{{"by"}}}},
};
static_assert(std::ranges::is_sorted(kTable, {}, &AdminCall::name));

}  // namespace

std::span<const AdminArgument> AdminCall::arguments() const {
  const auto end = std::ranges::find(taken, std::string_view(), &AdminArgument::name);
  return {taken.begin(), end};
}

bool AdminCall::Takes(std::string_view argument) const {
  return std::ranges::count(arguments(), argument, &AdminArgument::name) > 0;
}

std::span<const AdminCall> AdminTable() { return kTable; }

const AdminCall* FindAdminCall(std::string_view name) {
  const auto found = std::ranges::lower_bound(kTable, name, {}, &AdminCall::name);
  return found != kTable.end() && found->name == name ? &*found : nullptr;
}

AdminAnswer AdminArgumentsOf(const wire::AdminRequest& request) {
  if (request.arguments.empty()) return nlohmann::ordered_json::object();
  AdminAnswer arguments = ParseJsonInput(request.arguments);
  if (!arguments && arguments.error().code == Code::kTooLarge) return arguments;
  if (!arguments || !arguments->is_object()) {
    return Fail(Code::kInvalidArgument, "the arguments must be a JSON object");
  }
  const AdminCall* const call = FindAdminCall(request.call);
  if (call == nullptr) return arguments;
  std::vector<std::string_view> known;
  for (const AdminArgument& argument : call->arguments()) known.push_back(argument.name);
  if (Status ok = CheckAdminNames(*arguments, known); !ok) return std::unexpected(ok.error());
  return arguments;
}

}  // namespace eddy::server

// The admin calls by subject. Each takes a JSON object whose members server/api/admin_table.h
// names, and gives one; kInvalidArgument for values that make no sense.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "ring/layout.h"
#include "server/admin/admin.h"
#include "server/api/admin_table.h"
#include "server/insight/verdict/health.h"
#include "wire/admin.h"

namespace eddy::server {

wire::AdminReply AdminReplyOf(const wire::AdminRequest& request, const AdminAnswer& answer);
// The reply of what `run` answers. An argument of a type that the call does not expect makes the
// JSON library throw, and that is kInvalidArgument.
wire::AdminReply RunAdminCall(const wire::AdminRequest& request,
                              const std::function<AdminAnswer()>& run);
// Replicas of the default number: what people mean by a member's share.
inline constexpr size_t kShownReplicas = 3;
// How many replicas each member holds, of that many of each partition.
std::map<NodeId, uint64_t> ReplicasByMember(const ring::Layout& layout);

Status CheckIsMember(const cluster::Cluster& cluster);
// Requires a member. The port has put the authenticated user into `by` (server/api/door_access.h).
cluster::Orderer OrdererOf(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Adds the `verdict` and the `headline` that a plan would cause.
void AddVerdict(const std::optional<insight::Health>& health, nlohmann::ordered_json* plan);

// Refuses an argument that is not among these, by name.
Status CheckAdminNames(const nlohmann::ordered_json& arguments,
                       const std::vector<std::string_view>& known);

// A number of an object; nullopt: it is not there.
Result<std::optional<uint64_t>> NumberWithin(const nlohmann::ordered_json& arguments,
                                             const char* name, uint64_t least, uint64_t most);

// By owner: keys and bytes of the hints that are kept here, and how many were noted and delivered
// in this life of the node (node/hinted_handoff/hint_book.h).
AdminAnswer ShowHints(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

// When each partition was last found equal on its replicas; and starts anti-entropy for
// `partition`, or for all.
AdminAnswer RepairStatus(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
AdminAnswer RepairStart(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

// `promoted` is false if the node has the vote.
AdminAnswer PromoteRegion(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

// What this node does now that takes long: `tasks`, objects with kind (repair: comparisons that
// somebody has begun; transfer: filling it with what the newest layout gives it; handover; mend:
// bringing back what its disk has lost; hints: for one owner), how far it is, and whether it can be
// cancelled. Only a repair can: `kind`.
AdminAnswer ShowTasks(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
AdminAnswer CancelTask(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Makes the listing of the closed bucket `bucket_base64` the task "drop". `pause_ms`: how long to
// wait before asking again; 0: the next page may be listed (server/store/drop_passes.h).
AdminAnswer PaceDrop(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

// The layouts as this node knows them, every member's progress, and the orders that wait here.
AdminAnswer ShowCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// What this node copies because of the newest layout, from whom and how far it is, and what it has
// to hand over.
AdminAnswer ShowTransfers(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Who holds which partition, by each live layout, oldest first: its members, and for each partition
// (or the one of the argument `partition`) the preference list as indices into them. `replicas`:
// the lists' length, 3 if it is missing.
AdminAnswer ShowRing(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// `changes`: objects with kind (join, leave, remove, replace, replace_lost, weight, zone), node (a
// name), and by (the name of what replaces it), weight or zone. Or, for all nodes of a region:
// kind (join, leave, remove, rename), region, and to (its new name). What they would make of the
// cluster; with `staged`, they and what is staged; without `changes`, what is staged.
AdminAnswer PlanCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Stages them, and says what all that is staged would make.
AdminAnswer StageCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Orders all that is staged, if its plan is still the one of the argument `digest`; or drops it.
AdminAnswer CommitCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
AdminAnswer ClearCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Takes back the change in progress and all that wait; with `plan`, only says what that does.
AdminAnswer CancelClusterChange(const AdminSubject& subject,
                                const nlohmann::ordered_json& arguments);
// The order to make `changes` now, whatever is staged.
AdminAnswer OrderCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Removals alone, without a vote if there is no majority, or with `insist`.
AdminAnswer ForceCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Who has ordered the layouts, when and from where: `made`, oldest first.
AdminAnswer ShowLayoutLog(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// Both return the common `format`. With `plan`, FinishUpgrade only checks that it could finish.
AdminAnswer HoldUpgrade(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
AdminAnswer FinishUpgrade(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
// A cluster, though seeds are missing: `members`, the names of those who begin it.
AdminAnswer FoundCluster(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

// What is in the fault table, which the subject must have. Setting it takes the place of all
// before: `rules`, objects with peer (a member's name, or the HOST:PORT of its peer door), way (in,
// out, or both, which is the default), and drop, tunnel, lose_per_mille, delay_ms;
// clock_offset_ms and disk_full of the node itself, 0 and false if they are missing.
AdminAnswer ShowFaults(const AdminSubject& subject, const nlohmann::ordered_json& arguments);
AdminAnswer SetFaults(const AdminSubject& subject, const nlohmann::ordered_json& arguments);

}  // namespace eddy::server

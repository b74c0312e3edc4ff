// The admin calls about the whole cluster: what each member is asked for one, and the one answer
// that is made of theirs, by the judgements of server/insight/, which eddyctl shares. Pure
// functions.
//
//   cluster.status   as 'eddyctl status --json', and its sentences; of each node also how long its
//                    clients' requests took
//   cluster.doctor   as 'eddyctl doctor --json'
//   cluster.events   as the events of 'eddyctl history --json'
//   cluster.tasks    as 'eddyctl tasks --json' and 'eddyctl transfers --json'
//   cluster.recovery as 'eddyctl bucket list --recovery --json'
//   cluster.preview  as 'eddyctl cluster plan --json', and its sentences
//   cluster.repair   as 'eddyctl repair status --json'
//   cluster.trace    as 'eddyctl trace --next --json', for this node's HTTP clients
//   key.explain      as 'eddyctl explain --json'
//
// A call that takes the argument `node` is forwarded to that member.
#pragma once

#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/node.h"
#include "node/routing/bucket.h"
#include "ring/layout.h"
#include "ring/layout_history.h"
#include "server/admin/member_rounds.h"
#include "server/api/admin_table.h"
#include "server/api/native/call_relay.h"
#include "wire/admin.h"
#include "wire/hello.h"

namespace eddy::server {

// The answer to kStatusQuestion.
wire::AdminReply StatusAnswer(RequestId id, const wire::NodeStatus& status);

// Whether others are asked for it.
bool IsForMembers(const wire::AdminRequest& request);
// Whether a node answers it to another one: what only looks, and gives no files.
bool IsForNodes(std::string_view call);

// How this node sees the cluster.
struct ClusterSubject {
  const wire::NodeStatus& status;
  const ring::Layout& layout;
  const node::BucketTable& buckets;
  const ring::LayoutHistory* layouts = nullptr;  // null: the node knows no cluster
  const node::Node* router = nullptr;            // null: leaders are not named
};

// The handler of a call about the whole cluster. `merge` gets each member's answers in the order of
// `questions`.
struct ClusterCall {
  Result<std::vector<wire::AdminRequest>> (*questions)(const ClusterSubject& subject,
                                                       const nlohmann::ordered_json& arguments);
  AdminAnswer (*merge)(const ClusterSubject& subject, const nlohmann::ordered_json& arguments,
                       const std::vector<MemberAnswers>& answers);
};
extern const ClusterCall kClusterStatusCall;
extern const ClusterCall kClusterDoctorCall;
extern const ClusterCall kClusterEventsCall;
extern const ClusterCall kClusterTasksCall;
extern const ClusterCall kClusterRecoveryCall;
extern const ClusterCall kClusterPreviewCall;
extern const ClusterCall kClusterRepairCall;
extern const ClusterCall kClusterTraceCall;
extern const ClusterCall kExplainKeyCall;

// A member's answer to one of the questions, or why there is none.
Result<nlohmann::ordered_json> JsonOf(const MemberAnswers& member, size_t question);

struct MemberQuestions {
  std::vector<wire::MemberStatus> members;
  std::vector<wire::AdminRequest> questions;
};
// Requires IsForMembers.
Result<MemberQuestions> QuestionsFor(const ClusterSubject& subject,
                                     const wire::AdminRequest& request);
wire::AdminReply AnswerOfMembers(const ClusterSubject& subject, const wire::AdminRequest& request,
                                 const std::vector<MemberAnswers>& answers);

}  // namespace eddy::server

#include "server/admin/cluster_answers.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/version.h"
#include "ring/machine.h"
#include "server/admin/admin_calls.h"
#include "server/api/admin_table.h"
#include "server/api/http/http_json.h"
#include "server/config/version.h"
#include "server/insight/cluster_view.h"
#include "server/insight/doctor/doctor.h"
#include "server/insight/events.h"
#include "server/insight/keys/explain.h"
#include "server/insight/keys/trace.h"
#include "server/insight/keys/vector_clocks.h"
#include "server/insight/layout_estimates.h"
#include "server/insight/repair.h"
#include "server/insight/tasks.h"
#include "server/insight/transfers.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/recovery_window.h"
#include "server/insight/verdict/regions.h"
#include "server/insight/verdict/restore_verdict.h"
#include "server/insight/verdict/safety.h"
#include "server/monitor/bucket_rules.h"
#include "wire/codec.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

Error UnreadableAnswer() { return {Code::kCorruption, "this node cannot read its reply"}; }

Result<wire::NodeStatus> StatusOf(const MemberAnswers& member) {
  const auto& said = member.said.front();
  if (!said) return std::unexpected(said.error());
  const auto frame = wire::ParseFrame(said->data, wire::kPayloadBytesMax);
  if (!frame || !*frame) return std::unexpected(UnreadableAnswer());
  auto status = wire::DecodeStatusReply((*frame)->payload);
  if (!status) return std::unexpected(UnreadableAnswer());
  return std::move(status->second);
}

std::optional<Json> KnownJson(const MemberAnswers& member, size_t question) {
  auto json = JsonOf(member, question);
  return json ? std::optional(*std::move(json)) : std::nullopt;
}

using Questions = Result<std::vector<wire::AdminRequest>>;

std::vector<wire::AdminRequest> WithoutArguments(std::initializer_list<std::string_view> calls) {
  std::vector<wire::AdminRequest> questions;
  for (const std::string_view call : calls) {
    questions.push_back({.call = std::string(call), .arguments = {}});
  }
  return questions;
}

// ---- cluster.status

Questions StatusQuestions(const ClusterSubject&, const Json&) {
  return WithoutArguments({kStatusQuestion, "process.show", "requests.show"});
}

// What a node says of its machine that people look at with its status.
constexpr const char* kFiguresOfProcess[] = {"disk", "resident_bytes", "processor_us"};

std::optional<insight::BucketRules> RulesOfSubject(const ClusterSubject& subject,
                                                   const Json& arguments) {
  return BucketRulesOf(subject.layouts, subject.buckets, BucketNamingOf(arguments), subject.router);
}

AdminAnswer StatusOfAll(const ClusterSubject& subject, const Json& arguments,
                        const std::vector<MemberAnswers>& answers) {
  insight::ClusterView view{
      .first = subject.status, .layout = subject.layout, .members = {}, .hints = {}};
  std::vector<std::optional<Json>> processes;
  for (const MemberAnswers& member : answers) {
    view.members.push_back({member.member, StatusOf(member)});
    processes.push_back(KnownJson(member, 1));
    if (processes.back()) {
      view.hints.push_back(insight::ReadHints(member.member.name, *processes.back()));
      insight::AddStreamsOfProcess(*processes.back(), &view.streams);
      if (arguments.value("bucket_names", Json()) != false)
        insight::AddRestoresOfProcess(*processes.back(), &view.restores);
    }
  }
  std::vector<Json> shown;
  for (const std::optional<Json>& process : processes) shown.push_back(process.value_or(Json()));
  view.backups = insight::BackupView::OfProcesses(shown);
  if (view.backups && BucketNamingOf(arguments) == BucketNaming::kHidden)
    view.backups->HideDetails();
  insight::ClusterVerdict verdict =
      insight::JudgeCluster(view.layout, view.members, RulesOfSubject(subject, arguments));
  insight::JudgeRestores(view.restores, &verdict.health);
  const insight::Safety& safety = verdict.safety;
  Json said = insight::ToJson(view, verdict);
  said["said_by"] = subject.status.name;
  said["sentences"] = {{"serving", insight::SayServing(safety)},
                       {"kept", insight::SayKept(safety)},
                       {"proven", insight::SayProven(safety)},
                       {"hints", insight::SayHints(view.hints)}};
  if (!verdict.lag.empty()) said["sentences"]["lag"] = verdict.lag;
  for (size_t i = 0; i < answers.size(); ++i) {
    Json& node = said["nodes"][i];
    for (const char* figure : kFiguresOfProcess) {
      if (processes[i]) node[figure] = processes[i]->value(figure, Json());
    }
    if (auto requests = KnownJson(answers[i], 2)) node["requests"] = *std::move(requests);
  }
  return said;
}

// The questions from `first` on are undo.show and cluster.history.
AdminAnswer RecoveryIn(const ClusterSubject& subject, const Json& arguments,
                       const std::vector<MemberAnswers>& answers, size_t first) {
  auto rules = RulesOfSubject(subject, Json::object());
  if (!rules) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
  }
  insight::RecoveryFacts facts;
  facts.rules = *std::move(rules);
  for (const Json& name : arguments.value("leaving", Json::array())) {
    facts.leaving.insert(name.get<std::string>());
  }
  for (const MemberAnswers& member : answers) {
    facts.members.push_back({member.member, KnownJson(member, first)});
    if (member.member.id != subject.status.node) continue;
    if (const auto history = JsonOf(member, first + 1)) facts.changes = history->at("made");
  }
  if (!answers.empty()) facts.now = answers.front().asked;
  Json described = insight::DescribeRecovery(facts);
  if (BucketNamingOf(arguments) == BucketNaming::kHidden) described.erase("buckets");
  return described;
}

// ---- cluster.doctor

Questions DoctorQuestions(const ClusterSubject&, const Json& arguments) {
  auto questions = WithoutArguments({kStatusQuestion, "process.show", "config.show", "cluster.show",
                                     "undo.show", "cluster.history"});
  if (arguments.value("hot_keys", Json()) == false) return questions;
  questions.push_back({.call = "keys.top", .arguments = R"({"crowded":true})"});
  return questions;
}

AdminAnswer FindingsOfAll(const ClusterSubject& subject, const Json& arguments,
                          const std::vector<MemberAnswers>& answers) {
  std::vector<insight::NodeFacts> nodes;
  for (const MemberAnswers& member : answers) {
    insight::NodeFacts node{.view = {member.member, StatusOf(member)},
                            .process = {},
                            .config = KnownJson(member, 2),
                            .cluster = KnownJson(member, 3),
                            .clock = {},
                            .keys = member.said.size() > 6 ? KnownJson(member, 6) : std::nullopt};
    const auto since_epoch = [](WallTime time) {
      return std::chrono::duration_cast<milliseconds>(time.time_since_epoch());
    };
    if (auto process = KnownJson(member, 1)) {
      insight::TakeProcess(*std::move(process), since_epoch(member.asked),
                           since_epoch(member.answered[1]), &node);
    }
    nodes.push_back(std::move(node));
  }
  return insight::ToJson(
      insight::Diagnose(nodes, FullVersion(), RulesOfSubject(subject, arguments),
                        RecoveryIn(subject, arguments, answers, 4).value_or(Json())));
}

// ---- cluster.events

Questions EventsQuestions(const ClusterSubject&, const Json&) {
  return WithoutArguments({"events.show"});
}

AdminAnswer EventsOfAll(const ClusterSubject&, const Json& arguments,
                        const std::vector<MemberAnswers>& answers) {
  const auto after = NumberWithin(arguments, "after_ms", 0, INT64_MAX);
  if (!after) return std::unexpected(after.error());
  Json shown = {{"events", Json::array()}, {"silent", Json::array()}};
  std::vector<insight::Event> events;
  for (const MemberAnswers& member : answers) {
    const auto said = JsonOf(member, 0);
    if (!said) {
      shown["silent"].push_back(member.member.name);
      continue;
    }
    for (const Json& each : said->at("events")) {
      if (auto event = insight::EventIn(each)) events.push_back(*std::move(event));
    }
  }
  for (const insight::Event& event : insight::MergeEvents(std::move(events))) {
    if (event.at > WallTime(milliseconds(after->value_or(0))))
      shown["events"].push_back(insight::ToJson(event));
  }
  return shown;
}

// ---- cluster.tasks

Questions TasksQuestions(const ClusterSubject&, const Json&) {
  return WithoutArguments({"tasks.show", "cluster.transfers"});
}

AdminAnswer TasksOfAll(const ClusterSubject&, const Json&,
                       const std::vector<MemberAnswers>& answers) {
  Json tasks = Json::array();
  std::vector<std::pair<std::string, Json>> transfers;
  for (const MemberAnswers& member : answers) {
    const std::string& name = member.member.name;
    if (const auto said = JsonOf(member, 0)) {
      for (const insight::LongTask& task : insight::ReadTasks(name, *said)) {
        tasks.push_back(insight::ToJson(task));
        tasks.back()["progress"] = insight::SayProgress(task);
      }
    }
    transfers.emplace_back(name, KnownJson(member, 1).value_or(Json()));
  }
  return Json{{"tasks", std::move(tasks)}, {"transfers", insight::MergeTransfers(transfers)}};
}

// ---- cluster.recovery

Questions RecoveryQuestions(const ClusterSubject&, const Json& arguments) {
  const Json leaving = arguments.value("leaving", Json::array());
  const auto is_name = [](const Json& name) { return name.is_string(); };
  if (!leaving.is_array() || !std::all_of(leaving.begin(), leaving.end(), is_name)) {
    return Fail(Code::kInvalidArgument, "leaving must be a list of member names");
  }
  return WithoutArguments({"undo.show", "cluster.history"});
}

AdminAnswer RecoveryOfAll(const ClusterSubject& subject, const Json& arguments,
                          const std::vector<MemberAnswers>& answers) {
  return RecoveryIn(subject, arguments, answers, 0);
}

// ---- cluster.preview

Questions PreviewQuestions(const ClusterSubject&, const Json&) {
  return WithoutArguments(
      {kStatusQuestion, "process.show", "undo.show", "cluster.history", "cluster.plan"});
}

// The average over the members that answer; nullopt if they hold no replica.
std::optional<uint64_t> AverageReplicaBytes(const Json& plan,
                                            const std::vector<MemberAnswers>& answers) {
  uint64_t bytes = 0;
  uint64_t replicas = 0;
  for (const MemberAnswers& member : answers) {
    const auto status = StatusOf(member);
    if (!status) continue;
    bytes += status->data_bytes;
    for (const Json& row : plan.at("members")) {
      if (row.at("name") == status->name) replicas += row.at("replicas_before").get<uint64_t>();
    }
  }
  return replicas == 0 ? std::nullopt : std::optional(bytes / replicas);
}

void WarnOfShortages(const std::vector<MemberAnswers>& answers, Json* plan) {
  insight::WarnOfSmallNewNodes(plan);
  std::map<std::string, uint64_t> by_machine;  // whose cores share a disk
  for (const auto& [name, bytes] : insight::BytesReceivedIn(*plan)) {
    by_machine[std::string(ring::MachineOf(name))] += bytes;
  }
  for (const MemberAnswers& member : answers) {
    const auto received = by_machine.find(member.member.name);
    if (received == by_machine.end()) continue;
    const Json disk = KnownJson(member, 1).value_or(Json::object()).value("disk", Json());
    std::optional<uint64_t> free_bytes;
    if (disk.contains("bytes_free")) free_bytes = disk.at("bytes_free").get<uint64_t>();
    const bool is_full = insight::IsOutOfSpace({member.member, StatusOf(member)});
    if (auto text = insight::SayShortage(received->first, received->second, is_full, free_bytes)) {
      plan->at("warnings").push_back(*std::move(text));
    }
  }
}

AdminAnswer PreviewOfAll(const ClusterSubject& subject, const Json&,
                         const std::vector<MemberAnswers>& answers) {
  const auto own = std::ranges::find_if(
      answers, [&](const MemberAnswers& each) { return each.member.id == subject.status.node; });
  if (own == answers.end()) {
    return Fail(Code::kUnavailable, "this node is not a member of a cluster: ask one that is");
  }
  AdminAnswer planned = JsonOf(*own, 4);
  if (!planned) return planned;
  Json plan = insight::WithEstimates(*planned, AverageReplicaBytes(*planned, answers));
  plan.erase("databases");
  plan["summary"] = insight::SayMoves(plan);
  WarnOfShortages(answers, &plan);
  const std::vector<std::string> leaving = insight::LeavingIn(plan);
  const AdminAnswer recovery = RecoveryIn(subject, {{"leaving", leaving}}, answers, 2);
  if (!leaving.empty() && recovery && recovery->value("leaving_shortens", false)) {
    plan.at("warnings").push_back(insight::SayShorterRecovery(leaving));
  }
  if (plan.contains("lacks_majority")) plan.at("warnings").push_back(insight::kLacksMajority);
  return plan;
}

// ---- cluster.repair

Questions RepairQuestions(const ClusterSubject&, const Json&) {
  return WithoutArguments({"repair.status"});
}

AdminAnswer RepairOfAll(const ClusterSubject&, const Json&,
                        const std::vector<MemberAnswers>& answers) {
  std::vector<insight::NodeRepair> said;
  for (const MemberAnswers& member : answers) {
    insight::NodeRepair node{.node = member.member.name, .state = insight::RepairState{}};
    if (const auto json = JsonOf(member, 0)) {
      node.state = insight::ReadRepairState(*json, 0);
    } else {
      node.state = std::unexpected(json.error());
    }
    said.push_back(std::move(node));
  }
  return insight::ToJson(said);
}

// ---- key.explain

Result<insight::KeyAsked> KeyAskedBy(const ClusterSubject& subject, const Json& arguments) {
  const auto bytes = [&](const char* name) -> std::optional<std::string> {
    const auto found = arguments.find(name);
    if (found == arguments.end() || !found->is_string()) return std::nullopt;
    return DecodeBase64(found->get<std::string>(), Base64::kStandard);
  };
  auto bucket = bytes("bucket_base64");
  auto key = bytes("key_base64");
  if (!bucket || !key) {
    return Fail(Code::kInvalidArgument,
                "bucket_base64 and key_base64 must be given, as bytes in Base64");
  }
  if (Status ok = CheckKey(*bucket, *key); !ok) return std::unexpected(ok.error());
  const uint32_t partition = subject.layout.PartitionOf(ring::TokenOf(*bucket, *key)).value;
  const uint64_t n = subject.buckets.Find(*bucket).n;
  return insight::KeyAsked{
      .bucket = *std::move(bucket), .key = *std::move(key), .partition = partition, .n = n};
}

Questions ExplainQuestions(const ClusterSubject& subject, const Json& arguments) {
  const auto key = KeyAskedBy(subject, arguments);
  if (!key) return std::unexpected(key.error());
  auto questions = WithoutArguments({"key.show", "repair.status", "cluster.ring"});
  // Members of older versions refuse the argument, so this node removes the values itself.
  Json shown = arguments;
  shown.erase("values");
  questions[0].arguments = shown.dump();
  questions[2].arguments = Json{{"partition", key->partition}, {"replicas", key->n}}.dump();
  return questions;
}

AdminAnswer ExplainToAll(const ClusterSubject& subject, const Json& arguments,
                         const std::vector<MemberAnswers>& answers) {
  const auto asked = KeyAskedBy(subject, arguments);
  if (!asked) return std::unexpected(asked.error());
  std::vector<insight::NodeOfKey> nodes;
  std::optional<insight::OwnersOfKey> owners;
  for (const MemberAnswers& member : answers) {
    nodes.push_back(
        {.id = member.member.id, .name = member.member.name, .shown = JsonOf(member, 0)});
    if (auto& shown = nodes.back().shown; shown && !insight::WantsValues(arguments)) {
      insight::RemoveValues(&*shown);
    }
    if (const auto repair = JsonOf(member, 1)) {
      insight::ReadRepairStatus(*repair, asked->partition, &nodes.back());
    }
    const bool is_own = member.member.id == subject.status.node;
    if (const auto ring = JsonOf(member, 2); ring && (is_own || !owners)) {
      owners = insight::ReadOwners(*ring);
    }
  }
  if (!owners) return Fail(Code::kUnavailable, "no member reported the key's replicas");
  Json named = Json::object();
  SetBytesInJson("bucket", asked->bucket, &named);
  SetBytesInJson("key", asked->key, &named);
  return insight::ToJson(std::move(named), *asked, nodes, *owners,
                         insight::ExplainKey(*asked, nodes, *owners));
}

// ---- cluster.trace

Questions TraceQuestions(const ClusterSubject&, const Json& arguments) {
  auto questions = WithoutArguments({"key.trace"});
  questions[0].arguments = arguments.dump();
  return questions;
}

AdminAnswer TraceOfAll(const ClusterSubject& subject, const Json&,
                       const std::vector<MemberAnswers>& answers) {
  insight::TraceNotes notes;
  Json silent = Json::array();
  for (const MemberAnswers& member : answers) {
    const bool is_own = member.member.id == subject.status.node;
    auto said = JsonOf(member, 0);
    if (!said && is_own) return said;
    if (!said) silent.push_back(member.member.name);
    if (!said || !said->contains("requests")) continue;
    // The caller waits for the request that it sends here, not for those of other nodes' clients.
    std::erase_if(said->at("requests").get_ref<Json::array_t&>(), [&](const Json& request) {
      return request.contains("door") && (!is_own || request.at("door") != "http");
    });
    notes[member.member.name] = *std::move(said);
  }
  Json requests = insight::PutTogether(notes, "");
  const bool under_way = insight::IsUnderWay(requests);
  return Json{
      {"requests", std::move(requests)}, {"under_way", under_way}, {"silent", std::move(silent)}};
}

// ---- Calls with the argument `node`

Result<MemberQuestions> ForwardToNode(std::vector<wire::MemberStatus> members,
                                      const std::string& call, Json arguments) {
  const Json name = arguments.at("node");
  arguments.erase("node");
  std::erase_if(members, [&](const wire::MemberStatus& each) { return name != each.name; });
  if (members.empty()) {
    return Fail(Code::kInvalidArgument, fmt::format("no member is called {}", name.dump()));
  }
  return MemberQuestions{.members = std::move(members),
                         .questions = {{.call = call, .arguments = arguments.dump()}}};
}

AdminAnswer AnswerTo(const ClusterSubject& subject, const wire::AdminRequest& request,
                     const std::vector<MemberAnswers>& answers) {
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return arguments;
  try {
    const auto handler = FindAdminHandler<ClusterHandler>(request.call);
    return handler != nullptr ? handler->merge(subject, *arguments, answers)
                              : JsonOf(answers.front(), 0);
  } catch (const Json::exception&) {
    return Fail(Code::kCorruption, "this node cannot read another node's reply");
  }
}

}  // namespace

const ClusterCall kClusterStatusCall{StatusQuestions, StatusOfAll};
const ClusterCall kClusterDoctorCall{DoctorQuestions, FindingsOfAll};
const ClusterCall kClusterEventsCall{EventsQuestions, EventsOfAll};
const ClusterCall kClusterTasksCall{TasksQuestions, TasksOfAll};
const ClusterCall kClusterRecoveryCall{RecoveryQuestions, RecoveryOfAll};
const ClusterCall kClusterPreviewCall{PreviewQuestions, PreviewOfAll};
const ClusterCall kClusterRepairCall{RepairQuestions, RepairOfAll};
const ClusterCall kClusterTraceCall{TraceQuestions, TraceOfAll};
const ClusterCall kExplainKeyCall{ExplainQuestions, ExplainToAll};

Result<Json> JsonOf(const MemberAnswers& member, size_t question) {
  const auto& said = member.said.at(question);
  if (!said) return std::unexpected(said.error());
  Json json = Json::parse(said->result, nullptr, false);
  if (!json.is_object()) return std::unexpected(UnreadableAnswer());
  return json;
}

wire::AdminReply StatusAnswer(RequestId id, const wire::NodeStatus& status) {
  wire::AdminReply reply{.id = id, .error = {}, .result = {}, .data = {}};
  wire::Encoder().AppendStatusReply(id, status, &reply.data);
  return reply;
}

bool IsForMembers(const wire::AdminRequest& request) {
  const AdminCall* const call = FindAdminCall(request.call);
  if (call == nullptr) return false;
  if (call->Has<ClusterHandler>()) return true;
  if (!call->Takes("node")) return false;
  const AdminAnswer arguments = AdminArgumentsOf(request);
  return arguments && arguments->contains("node");
}

bool IsForNodes(std::string_view call) {
  const AdminCall* const known = FindAdminCall(call);
  return known != nullptr && !known->changes &&
         (known->Has<NodeHandler>() || known->Has<ProcessHandler>() || known->Has<RowsHandler>());
}

Result<MemberQuestions> QuestionsFor(const ClusterSubject& subject,
                                     const wire::AdminRequest& request) {
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return std::unexpected(arguments.error());
  auto members = insight::CurrentMembers(subject.status);
  std::ranges::sort(members, NaturalLess, &wire::MemberStatus::name);
  const auto handler = FindAdminHandler<ClusterHandler>(request.call);
  if (handler == nullptr) return ForwardToNode(std::move(members), request.call, *arguments);
  auto questions = handler->questions(subject, *arguments);
  if (!questions) return std::unexpected(questions.error());
  return MemberQuestions{.members = std::move(members), .questions = *std::move(questions)};
}

wire::AdminReply AnswerOfMembers(const ClusterSubject& subject, const wire::AdminRequest& request,
                                 const std::vector<MemberAnswers>& answers) {
  return AdminReplyOf(request, AnswerTo(subject, request, answers));
}

}  // namespace eddy::server

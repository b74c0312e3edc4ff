#include "server/admin/admin_router.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "ring/machine.h"
#include "server/admin/admin.h"
#include "server/admin/admin_buckets.h"
#include "server/admin/admin_looks.h"
#include "server/admin/admin_process.h"
#include "server/admin/admin_undo.h"
#include "server/admin/cluster_answers.h"
#include "server/admin/settings/database_use.h"
#include "server/api/admin_table.h"
#include "server/api/key_lister.h"
#include "server/store/narrowed_engine.h"

namespace eddy::server {

namespace {

wire::AdminReply RefusedAdminCall(RequestId id, Error error) {
  return {.id = id, .error = std::move(error), .result = {}, .data = {}};
}

wire::AdminReply RefusedMemberRound(RequestId id) {
  return RefusedAdminCall(
      id, {Code::kBusy, "too many admin calls are waiting for other members: try again later"});
}

// Runs `work` on the inspector's thread, and then `done` on the loop thread. If the inspector's
// queue is full, `done` gets kBusy at once.
template <class Request, class Reply>
void RunOnInspector(Inspector* inspector, Request request,
                    std::function<Reply(storage::Engine*, const Request&)> work,
                    std::move_only_function<void(Reply)> done) {
  struct Job {
    Request request;
    Reply reply;
    std::move_only_function<void(Reply)> done;
  };
  const auto job = std::make_shared<Job>(std::move(request), Reply{}, std::move(done));
  const bool begun =
      inspector->Begin([job, work = std::move(work)](
                           storage::Engine* engine) { job->reply = work(engine, job->request); },
                       [job] { job->done(std::move(job->reply)); });
  if (begun) return;
  job->reply.id = job->request.id;
  job->reply.error =
      Error{Code::kBusy, "too many admin calls are reading this node's disk: try again later"};
  job->done(std::move(job->reply));
}

}  // namespace

AdminRouter::AdminRouter(const ProcessContext& context, const Parts& parts, Random random)
    : context_(context),
      parts_(parts),
      random_(random),
      relay_(std::bind_front(&AdminRouter::SendRelayed, this)),
      settings_sync_(&parts.cluster, context.config.deadline,
                     std::bind_front(&PeerTransport::Ask, &parts.transport)),
      held_replies_(&parts.cluster),
      change_desk_(&parts.shard.changes(), [this] { return parts_.shard.node().equal_since(); }),
      change_hub_(this, parts.change_feed_front),
      backups_(context.config.data_dir, parts.directory.checkpoint()),
      backup_thread_(context.loop, parts.directory.engine()) {
  CHECK(backup_thread_.Begin([this](storage::Engine*) { backups_.RemoveLeftovers(); }, [] {}));
}

void AdminRouter::Run(wire::AdminRequest request, Front::Answered answered) {
  const AdminCall* const call = FindAdminCall(request.call);
  if (call != nullptr && call->Has<ChangeFeedHandler>()) {
    return change_hub_.AnswerNext(request, std::move(answered));
  }
  if (call != nullptr && call->changes) {
    if (auto late = parts_.shard.RefuseIfLate()) {
      return answered(RefusedAdminCall(request.id, *std::move(late)));
    }
  }
  if (NeedsDatabaseUse(request)) return RunWithDatabaseUse(std::move(request), std::move(answered));
  if (IsForMembers(request)) return RunOnMembers(std::move(request), std::move(answered));
  RunHere(std::move(request), std::move(answered));
}

void AdminRouter::ListKeys(wire::KeyListRequest request, Front::Listed listed) {
  const auto matches = [&](std::string_view bucket) { return bucket == request.bucket; };
  std::vector<storage::TokenSpan> spans = {{0, UINT64_MAX}};
  if (!request.bucket.empty()) {
    spans =
        parts_.shard.store().turns().census().AllSpansWhere(matches, /*skips_tombstones=*/false);
  }
  const auto bytes_scanned = std::make_shared<uint64_t>(0);
  auto done = [this, bytes_scanned, bucket = request.bucket,
               listed = std::move(listed)](wire::KeyListReply page) mutable {
    drops_.NotePage(bucket, page, *bytes_scanned);
    listed(std::move(page));
  };
  RunOnInspector<wire::KeyListRequest, wire::KeyListReply>(
      &parts_.inspector, std::move(request),
      [spans = std::move(spans), bytes_scanned](storage::Engine* engine,
                                                const wire::KeyListRequest& asked) {
        NarrowedEngine narrowed(engine, spans);
        wire::KeyListReply page = server::ListKeys(&narrowed, asked);
        *bytes_scanned = narrowed.bytes_scanned();
        return page;
      },
      std::move(done));
}

void AdminRouter::RunHere(wire::AdminRequest request, Front::Answered answered) {
  if (const AdminCall* const call = FindAdminCall(request.call)) {
    if (call->Has<ProcessHandler>()) return RunOnProcess(request, std::move(answered));
    if (call->Has<RowsHandler>()) return RunOnRows(std::move(request), std::move(answered));
    if (call->Has<BackupHandler>()) return RunOnBackup(std::move(request), std::move(answered));
  }
  const AdminSubject subject{.cluster = parts_.cluster,
                             .node = parts_.shard.node(),
                             .now = context_.clock.Read(),
                             .hints = parts_.shard.store().turns().hints(),
                             .faults = parts_.faults,
                             .drops = &drops_};
  // This also refuses unknown calls.
  const auto run = [&] { return RunAdmin(subject, request); };
  held_replies_.Run(subject.now.monotonic, request, run, std::move(answered));
}

void AdminRouter::RunWithDatabaseUse(wire::AdminRequest request, Front::Answered answered) {
  if (rounds_.full()) return answered(RefusedMemberRound(request.id));
  std::vector<wire::MemberStatus> members;
  for (const ring::Member& member : parts_.shard.node().layout().members()) {
    members.emplace_back().id = member.id;
  }
  const wire::AdminRequest question{
      .id = {}, .call = std::string(kDatabaseUseQuestion), .arguments = {}};
  // Even a short deadline leaves time for a round that waits for a silent member.
  const MonotonicTime until = context_.monotonic() + std::max<Duration>(context_.config.deadline,
                                                                        2 * MemberRounds::kWaitMax);
  rounds_.Begin(
      std::move(members), {question}, context_.clock.Read(),
      std::bind_front(&AdminRouter::AskMember, this),
      [this, until, request = std::move(request),
       answered = std::move(answered)](const std::vector<MemberAnswers>& answers) mutable {
        if (context_.monotonic() >= until) {
          return answered(RefusedAdminCall(
              request.id,
              {Code::kUnavailable,
               "not done: this node stalled for longer than the request could wait; try again"}));
        }
        RunOnProcess(request, std::move(answered), UnwrittenDatabases(Buckets(), answers));
      });
}

void AdminRouter::RunOnProcess(const wire::AdminRequest& request, Front::Answered answered,
                               std::set<std::string> unwritten_databases) {
  Shard& shard = parts_.shard;
  const Now now = context_.clock.Read();
  const ProcessSubject process{.cluster = parts_.cluster,
                               .node = shard.node(),
                               .engine = *parts_.directory.engine(),
                               .config = context_.config,
                               .buckets = shard.buckets(),
                               .random = random_,
                               .levels = parts_.levels,
                               .now = now,
                               .started_at = parts_.monitor.started_at(),
                               .clients_max = parts_.clients_max,
                               .founded_apart = parts_.transport.FoundedApart(now.monotonic),
                               .second_copies = parts_.transport.SecondCopies(now.monotonic),
                               .tunnels = parts_.transport.Tunnels(),
                               .latencies = &shard.latencies(),
                               .slow = &shard.slow(),
                               .authority = &parts_.authority,
                               .keys = &shard.keys(),
                               .full_keys = &shard.full_keys(),
                               .tracer = &shard.tracer(),
                               .reads = &shard.reads(),
                               .events = &parts_.monitor.events().log(),
                               .history = &parts_.monitor.request_history(),
                               .reclaimer = parts_.monitor.reclaimer(),
                               .tables = &parts_.tables,
                               .unwritten_databases = std::move(unwritten_databases),
                               .undo = &shard.undo(),
                               .hints = &shard.store().turns().hints(),
                               .last_backup = &parts_.monitor.last_backup()};
  const auto run = [&] {
    wire::AdminReply reply = RunProcessCall(process, request);
    parts_.monitor.last_backup().WriteOn(&backup_thread_, now.wall);
    return reply;
  };
  held_replies_.Run(now.monotonic, request, run, std::move(answered));
}

void AdminRouter::RunOnRows(wire::AdminRequest request, Front::Answered answered) {
  LookSubject subject{
      .now = context_.clock.Read().wall, .buckets = parts_.shard.buckets(), .hint_owners = {}};
  for (const auto& [owner, usage] : parts_.shard.store().turns().hints().usage()) {
    subject.hint_owners.push_back(owner);
  }
  subject.actor = parts_.shard.node().actor();
  subject.writers = parts_.monitor.writer_names().names();
  subject.writers[subject.actor] = context_.config.name;
  std::vector<storage::TokenSpan> spans = {{0, UINT64_MAX}};
  if (request.call == "buckets.stored" || request.call == "buckets.page") {
    spans = SpansOfNamedBuckets(parts_.shard.store().turns().census(), request);
  }
  RunOnInspector<wire::AdminRequest, wire::AdminReply>(
      &parts_.inspector, std::move(request),
      [subject = std::move(subject), spans = std::move(spans)](storage::Engine* engine,
                                                               const wire::AdminRequest& asked) {
        NarrowedEngine narrowed(engine, spans);
        return RunLook(&narrowed, subject, asked);
      },
      std::move(answered));
}

void AdminRouter::RunOnBackup(wire::AdminRequest request, Front::Answered answered) {
  storage::UndoLog* const undo = &parts_.shard.undo();
  const auto prepared = PrepareBackupCall(request, context_.clock.Read().wall, undo);
  if (!prepared) return answered(RefusedAdminCall(request.id, prepared.error()));
  // Earlier input of this turn may have staged writes before the cut, which the checkpoint needs.
  if (prepared->has_value()) parts_.shard.Commit();
  std::optional<Error> no_room;
  if (const DiskMonitor& disk = parts_.monitor.disk(); disk.out_of_space()) {
    no_room = Error{Code::kUnavailable,
                    fmt::format("only {} % of this node's disk are free, and a backup would keep "
                                "deleted files there: free some disk space first",
                                disk.free_percent())};
  }
  RunOnInspector<wire::AdminRequest, wire::AdminReply>(
      &backup_thread_, std::move(request),
      [this, now = context_.monotonic(), no_room = std::move(no_room)](
          storage::Engine*, const wire::AdminRequest& asked) {
        return backups_.Run(asked, now, no_room);
      },
      [undo, cut = *prepared, answered = std::move(answered)](wire::AdminReply reply) mutable {
        const Status ended = cut && !reply.error ? EndCheckpoint(*cut, undo) : Status();
        if (!ended) reply = RefusedAdminCall(reply.id, ended.error());
        answered(std::move(reply));
      });
}

void AdminRouter::AskMemberOfBackups() {
  constexpr std::chrono::seconds kAskEvery{10};
  if (stopping_ || rounds_.full() || context_.monotonic() < ask_of_backups_at_) return;
  std::vector<ChangeTail::Member> others = Followed();
  std::erase_if(others, [this](const ChangeTail::Member& each) {
    return !each.reachable || each.id == parts_.cluster.id();
  });
  if (others.empty()) return;
  ask_of_backups_at_ = context_.monotonic() + kAskEvery;
  std::vector<wire::MemberStatus> asked(1);
  asked.front().id = others[random_.Below(others.size())].id;
  const wire::AdminRequest question{.id = {}, .call = "backup.last", .arguments = {}};
  rounds_.Begin(std::move(asked), {question}, context_.clock.Read(),
                std::bind_front(&AdminRouter::AskMember, this),
                [this](const std::vector<MemberAnswers>& answers) {
                  const Result<wire::AdminReply>& reply = answers.front().said.front();
                  if (!reply) return;
                  const auto view = insight::BackupView::FromJson(
                      nlohmann::ordered_json::parse(reply->result, nullptr, false));
                  if (view)
                    parts_.monitor.last_backup().Note(view->record, context_.clock.Read().wall);
                });
}

void AdminRouter::CheckBackup() {
  AskMemberOfBackups();
  parts_.monitor.last_backup().WriteOn(&backup_thread_, context_.clock.Read().wall);
  parts_.monitor.NoteCheckpoint(backups_.holds());
  if (!backups_.holds() || checking_backup_) return;
  const auto dropped = std::make_shared<bool>(false);
  checking_backup_ = backup_thread_.Begin(
      [this, dropped, now = context_.monotonic(),
       out_of_space = parts_.monitor.disk().out_of_space()](storage::Engine*) {
        if (out_of_space) {
          *dropped = backups_.Drop("its disk was nearly full");
        } else {
          backups_.DropUnasked(now);
        }
      },
      [this, dropped] {
        checking_backup_ = false;
        if (!*dropped) return;
        context_.log.Log(LogLevel::kWarning,
                         "the disk is nearly full, so the running backup was abandoned to free the "
                         "deleted files that it kept");
      });
}

void AdminRouter::RunOnMembers(wire::AdminRequest request, Front::Answered answered) {
  if (rounds_.full()) return answered(RefusedMemberRound(request.id));
  const wire::NodeStatus status = parts_.monitor.Status();
  const Shard& shard = parts_.shard;
  auto asked = QuestionsFor(
      {.status = status, .layout = shard.node().layout(), .buckets = shard.buckets()}, request);
  if (!asked) return answered(RefusedAdminCall(request.id, asked.error()));
  const auto ask = [this](NodeId member, wire::AdminRequest question) {
    return AskMember(member, std::move(question));
  };
  rounds_.Begin(
      std::move(asked->members), std::move(asked->questions), context_.clock.Read(), ask,
      [this, &shard, status, request = std::move(request),
       answered = std::move(answered)](const std::vector<MemberAnswers>& answers) mutable {
        answered(AnswerOfMembers({.status = status,
                                  .layout = shard.node().layout(),
                                  .buckets = shard.buckets(),
                                  .layouts = parts_.cluster.layouts(),
                                  .router = &shard.node()},
                                 request, answers));
      });
}

std::vector<ChangeTail::Member> AdminRouter::Followed() {
  std::vector<ChangeTail::Member> members;
  const node::Node& node = parts_.shard.node();
  for (const ring::Member& member : node.layout().members()) {
    members.push_back({.id = member.id,
                       .reachable = member.id == node.id() || node.Reachable(member.id),
                       .machine = std::string(ring::MachineOf(member.name))});
  }
  return members;
}

std::optional<size_t> AdminRouter::KeepServing(std::string_view bucket,
                                               std::vector<ChangeTail::Member>* members) {
  const node::Node& node = parts_.shard.node();
  if (node.layout().regions().size() == 1) return std::nullopt;
  const node::Node::BucketMembers serving = node.MembersOf(bucket);
  std::erase_if(*members, [&](const ChangeTail::Member& member) {
    return std::ranges::count(serving.members, member.id) == 0;
  });
  return serving.replicas;
}

Status AdminRouter::AskMember(NodeId member, wire::AdminRequest question) {
  if (member != parts_.shard.node().id()) return parts_.transport.Ask(member, question);
  OnPeerAsks(member, std::move(question));
  return {};
}

Status AdminRouter::SendRelayed(NodeId member, const wire::AdminRequest& request) {
  const ring::LayoutHistory* const layouts = parts_.cluster.layouts();
  for (const NodeId node : {member, parts_.cluster.id()}) {
    if (layouts != nullptr && layouts->newest().Find(node) != nullptr) continue;
    return Fail(Code::kUnavailable, "calls are passed on only from one member to another");
  }
  return parts_.transport.Ask(member, request);
}

void AdminRouter::RunRelayed(const ring::Member& relay, wire::AdminRequest request,
                             Front::Answered answered) {
  if (stopping_) {
    return answered(RefusedAdminCall(request.id, {Code::kUnavailable, "the node is stopping"}));
  }
  if (request.call == kStatusQuestion) {
    wire::NodeStatus status = parts_.monitor.Status();
    // The client has the ring of the relaying node as well.
    if (status.owners.size() * sizeof(uint32_t) > wire::kAdminDataBytesMax / 2) status.owners = {};
    return answered(StatusAnswer(request.id, status));
  }
  if (request.call == CallRelay::kKeyListCall) {
    auto wanted = CallRelay::KeyListIn(request);
    if (!wanted) return answered(RefusedAdminCall(request.id, wanted.error()));
    return ListKeys(*std::move(wanted),
                    [answered = std::move(answered)](const wire::KeyListReply& reply) mutable {
                      answered(CallRelay::AnswerWith(reply));
                    });
  }
  if (const AdminCall* const call = FindAdminCall(request.call); call != nullptr && call->changes) {
    parts_.authority.Record({},
                            fmt::format("admin call {} by a client of {}", call->name, relay.name));
  }
  Run(std::move(request), std::move(answered));
}

void AdminRouter::OnPeerAsks(NodeId from, wire::AdminRequest request) {
  const RequestId id = request.id;
  const bool is_self = from == parts_.shard.node().id();
  const auto answer = [this, from, id, is_self](wire::AdminReply reply) {
    reply.id = id;
    if (is_self) return OnPeerAnswers(from, std::move(reply));
    parts_.transport.Answer(from, reply);
  };
  const ring::LayoutHistory* layouts = parts_.cluster.layouts();
  if (!is_self && (layouts == nullptr || layouts->newest().Find(from) == nullptr)) {
    return answer(
        RefusedAdminCall(id, {Code::kDenied, "a node answers only members of its cluster"}));
  }
  if (!is_self && CallRelay::IsMine(id)) {
    return RunRelayed(*layouts->newest().Find(from), std::move(request), answer);
  }
  // Only nodes ask these three, so the table has no rows for them.
  if (request.call == kStatusQuestion) {
    wire::NodeStatus status = parts_.monitor.Status();
    status.owners.clear();  // the node that asks has its own
    return answer(StatusAnswer(id, status));
  }
  if (request.call == kChangesQuestion) {
    return change_desk_.Ask(request, context_.monotonic(), answer);
  }
  if (request.call == kDatabaseUseQuestion) {
    return RunOnInspector<wire::AdminRequest, wire::AdminReply>(
        &parts_.inspector, std::move(request), AnswerDatabaseUse, answer);
  }
  if (!IsForNodes(request.call)) {
    return answer(RefusedAdminCall(
        id, {Code::kUnsupported, "this admin call is not available to other nodes"}));
  }
  RunHere(std::move(request), answer);
}

void AdminRouter::OnPeerAnswers(NodeId from, wire::AdminReply reply) {
  if (CallRelay::IsMine(reply.id)) return relay_.Take(from, std::move(reply));
  if (ChangeHub::IsMine(reply.id)) return change_hub_.Take(from, reply);
  if (SettingsSync::IsMine(reply.id)) return settings_sync_.Take(context_.monotonic(), from, reply);
  rounds_.Take(from, std::move(reply), context_.clock.Read().wall);
}

void AdminRouter::Tick(Now now) {
  settings_sync_.Tick(now.monotonic);
  rounds_.Look(now.monotonic);
  change_desk_.Look(now.monotonic);
  change_hub_.Tick(now);
}

}  // namespace eddy::server

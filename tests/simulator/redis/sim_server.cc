#include "tests/simulator/redis/sim_server.h"

#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/text/words.h"
#include "node/features/log/messages/log_messages.h"
#include "server/api/redis/connection/resp_session.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/net/session.h"
#include "server/shard/evictions.h"
#include "tests/simulator/bugs/read_run_bugs.h"
#include "tests/simulator/redis/redis_protocol.h"

namespace eddy::sim {

namespace {

// Virtual time stands still while a script runs, so its clock advances with each reading instead.
// Lua reads it every so many steps, which makes the time limit a limit of steps.
constexpr Duration kScriptClockStep = std::chrono::milliseconds(2);

std::string WithoutReservation(std::string_view packed) {
  auto program = server::RespProgram::Unpack(packed);
  CHECK(program.has_value());
  program->reserved_bytes.reset();
  return program->Pack();
}

}  // namespace

class SimServer::Connection final : public server::Outlet {
 public:
  Connection(SimServer* server, SimSocket* socket) : server_(*server), socket_(socket) {
    server::RespOptions options;
    options.clients = &server->clients_;
    if (socket->is_standalone) options.port = server::RespPort::kStandalone;
    session_ = server::MakeRespSession(server, this, std::move(options));
  }
  ~Connection() override {
    session_.reset();
    if (socket_ != nullptr) socket_->to_client({}, true);
  }

  void HangUp(const SimSocket* socket) {
    if (socket_ == socket) socket_ = nullptr;
  }

  // False: the connection has ended.
  bool Serve() {
    if (socket_ == nullptr) return ServeWithoutClient();
    if (!closing_ && !server_.stopping_) {
      if (server_.setting_.bug == PlantedBug::kFailedWatchIgnored &&
          socket_->to_server.starts_with(EncodeRedisCommand({"MULTI"}))) {
        socket_->to_server.insert(0, "CLIENT REPLY SKIP\r\nUNWATCH\r\n");
      }
      socket_->to_server.erase(0, session_->Consume(socket_->to_server));
    }
    if (!closing_) session_->BeforeSend();
    if (!output_.empty()) socket_->to_client(std::exchange(output_, {}), false);
    return !closing_;
  }

  std::string* out() override { return &output_; }
  bool HasHungUp() override { return socket_ == nullptr; }
  size_t UnreadBytes() override { return socket_ == nullptr ? 0 : socket_->to_server.size(); }
  void CloseAfterFlush() override {
    closing_ = true;
    server_.Wake();
  }
  void Wake() override { server_.Wake(); }

 private:
  // As in eddyd, the commands that have begun still end, unless one of them blocks.
  bool ServeWithoutClient() {
    if (closing_ || !session_->awaiting()) return false;
    session_->Consume({});
    output_.clear();
    return true;
  }

  SimServer& server_;
  SimSocket* socket_;  // null: the client has hung up
  std::string output_;
  bool closing_ = false;
  std::unique_ptr<server::Session> session_;
};

SimServer::SimServer(Setting setting, Random random)
    : setting_(std::move(setting)),
      node_(*setting_.node),
      random_(random),
      clients_([this] { return script_clock_ += kScriptClockStep; }),
      change_desk_(setting_.changes, [this] { return node_.equal_since(); }),
      change_hub_(this, this),
      table_bugs_(setting_.bug, [this](wire::ClientRequest request, Done done) {
        node_.Submit(now(), NewTicket(std::move(done)), std::move(request));
      }) {
  clients_.named_script_bytes_min = 0;
  // The other seeds send each read by itself, as a connection does whose runs do not pay.
  clients_.sends_read_runs = setting_.plan->seed % 3 != 0;
  // So that short pipelines take several batches, some of which stop early.
  if (setting_.plan->seed % 4 != 0) clients_.batch_limits = {.parts_max = 3, .reply_bytes_max = 11};
  for (uint32_t database = 0; database < node::BucketTable::kRedisDatabases; ++database) {
    const node::BucketProperties& bucket = Buckets().Find(node::BucketTable::RedisBucket(database));
    if (!bucket.one_order() && setting_.bug != PlantedBug::kConditionInSteps) {
      clients_.eventual_databases.insert(database);
    }
    clients_.logged_databases[database] = bucket.keeps_log();
  }
  // A scenario has no Redis plan, and sets the limits of its buckets itself.
  if (!setting_.plan->redis || setting_.plan->redis->has_log)
    clients_.size_limits().Follow(Buckets(), {}, {});
  if (setting_.plan->connections) {
    connection_faults_.emplace(
        setting_.bug, random_.Fork(), [this](wire::ClientRequest request, Done done) {
          node_.Submit(now(), NewTicket(std::move(done)), std::move(request));
        });
    // So that short pipelines have to take turns.
    if (setting_.plan->seed % 5 == 0) clients_.turns().limits = {.light = 2, .burst = 0, .turn = 2};
    // Its clients track only keys of logs, which need no change feed.
    clients_.tracking().Fed();
  }
  if (!setting_.plan->admission) return;
  admission_ =
      std::make_unique<SimAdmission>(SimAdmission::Setting{.node = &node_,
                                                           .buckets = setting_.buckets,
                                                           .plan = setting_.plan,
                                                           .first_ticket = kAdmittedTickets,
                                                           .now = setting_.now,
                                                           .fail = setting_.fail,
                                                           .bug = setting_.bug});
}

SimServer::~SimServer() {
  gone_ = true;
  connections_.clear();
}

void SimServer::Accept(SimSocket* socket) {
  connections_.push_back(std::make_unique<Connection>(this, socket));
}

void SimServer::HangUp(const SimSocket* socket) {
  for (const auto& connection : connections_) connection->HangUp(socket);
}

bool SimServer::Serve() {
  if (admission_ && admission_->Serve()) called_node_ = true;
  do {
    while (std::exchange(woken_, false)) {
      for (auto& connection : connections_) {
        if (!connection->Serve()) connection.reset();
      }
      std::erase(connections_, nullptr);
    }
    if (setting_.plan->connections) clients_.SendNotices(now().monotonic, setting_.send_notice);
  } while (woken_);
  return std::exchange(called_node_, false);
}

void SimServer::Tick() {
  for (auto& [request, done] : std::exchange(held_back_, {})) {
    done({});
    Serve();
    node_.Submit(now(), NewTicket([](wire::ClientReply&&) {}), std::move(request));
  }
  if (admission_) admission_->Tick();
  if (connection_faults_) {
    connection_faults_->Tick();
    for (const auto& late : std::exchange(late_messages_, {})) clients_.Deliver(late);
    if (setting_.bug != PlantedBug::kLeaderUnwatched && !stopping_)
      clients_.leader_watch().Tick(this);
  }
  clients_.turns().Tick(now().monotonic);
  table_bugs_.Tick();
  while (auto due = setting_.table_faults->TakeDue(now().monotonic)) {
    node_.Submit(now(), NewTicket(std::move(due->second)), std::move(due->first));
  }
  if (!stopping_) Evict();
  const Now at = now();
  change_desk_.Look(at.monotonic);
  change_hub_.Tick(at);
}

void SimServer::Evict() {
  const auto submit = [this](wire::ClientRequest&& request, Done done) {
    if (setting_.bug == PlantedBug::kEvictNever) return done({});
    if (setting_.bug == PlantedBug::kEvictsPersistent) request.action = wire::DeleteAction();
    node_.Submit(now(), NewTicket(std::move(done)), std::move(request));
  };
  server::SubmitEvictions(&node_, submit, [this](const wire::ListedKey& key) {
    if (auto put = first_puts_.extract(key.key)) {
      held_back_.emplace_back(std::move(put.mapped()), [](wire::ClientReply&&) {});
    }
  });
}

void SimServer::BeginStop() {
  stopping_ = true;
  change_hub_.Stop(now());
}

// --- Requests

uint64_t SimServer::NewTicket(Done done) {
  called_node_ = true;
  tickets_.emplace(next_ticket_, std::move(done));
  return next_ticket_++;
}

void SimServer::Submit(wire::ClientRequest&& request, Done done) {
  if (!PlantInRequest(&request, &done) || !table_bugs_.PlantInRequest(&request, &done)) return;
  const auto submit = [this](wire::ClientRequest planted, Done told) {
    node_.Submit(now(), NewTicket(std::move(told)), std::move(planted));
  };
  if (!setting_.stream_bugs->PlantInRequest(&request, &done, submit)) return;
  if (setting_.table_faults->Delays(now().monotonic, &request, &done)) return;
  if (connection_faults_) return connection_faults_->Take(std::move(request), std::move(done));
  if (admission_) {
    called_node_ = true;
    return admission_->Submit(std::move(request), std::move(done));
  }
  node_.Submit(now(), NewTicket(std::move(done)), std::move(request));
}

uint64_t SimServer::Block(wire::ClientRequest request, Duration wait_max, Done done) {
  const uint64_t ticket = NewTicket(std::move(done));
  node_.Block(now(), ticket, std::move(request), wait_max);
  return ticket;
}

void SimServer::Unblock(uint64_t ticket) {
  if (gone_) return;
  called_node_ = true;
  node_.Unblock(now(), ticket);
}

void SimServer::PutBack(wire::ClientRequest request) {
  if (setting_.bug == PlantedBug::kPopNotPutBack) return;
  node_.PutBack(now(), NewTicket([](wire::ClientReply&&) {}), std::move(request));
}

void SimServer::Answer(uint64_t ticket, wire::ClientReply reply) {
  if (ticket >= kAdmittedTickets) return admission_->Answer(ticket, std::move(reply));
  auto asked = tickets_.extract(ticket);
  CHECK(!asked.empty());
  asked.mapped()(std::move(reply));
}

void SimServer::Publish(wire::Publication publication) {
  if (!setting_.plan->connections) return;
  called_node_ = true;
  node_.Publish(now(), publication, [](NodeId) { return true; });
}

void SimServer::Deliver(const wire::Publication& published) {
  if (published.kind == wire::Publication::Kind::kMissed) {
    if (setting_.bug == PlantedBug::kMessageGapIgnored) return;
    clients_.CloseSubscribers(now().monotonic -
                              std::chrono::milliseconds(static_cast<int64_t>(published.op)));
  } else if ((setting_.bug == PlantedBug::kInvalidationLate &&
              published.channel.starts_with(node::kInvalidationPrefix)) ||
             (setting_.bug == PlantedBug::kMarkerLate &&
              published.channel == server::SubscriptionQueue::kChannel)) {
    late_messages_.push_back(published);
  } else {
    clients_.Deliver(published);
  }
}

void SimServer::PeerUp(NodeId peer) {
  if (setting_.plan->connections) clients_.channels().counts().PeerUp(peer, now().monotonic);
}

void SimServer::PeerDown(NodeId peer) { clients_.channels().counts().PeerDown(peer); }

void SimServer::ReceiveNotice(NodeId from, const wire::Publication& notice) {
  // A lease that was granted so long ago makes no subscription wait.
  const bool backdates = setting_.bug == PlantedBug::kLeaseIgnored &&
                         notice.kind == wire::Publication::Kind::kLeaseWanted;
  const Duration ago = backdates ? 2 * server::SubscriberCounts::kLease : Duration();
  clients_.channels().counts().Receive(from, notice, now().monotonic - ago);
}

wire::NodeStatus SimServer::Status() {
  wire::NodeStatus status;
  std::string_view reason;
  status.node = node_.id();
  status.ready = node_.Ready(&reason);
  return status;
}

node::ProgramOutput SimServer::RunProgram(const node::ProgramInput& input) {
  node::ProgramInput planted = input;
  std::string altered;
  if (setting_.bug == PlantedBug::kBatchTorn && random_.Chance(1, 4)) {
    auto program = server::RespProgram::Unpack(input.program);
    if (program->commands.size() == 3) {
      program->commands.back() = PackWords(std::vector<std::string_view>{"PING"});
      planted.program = altered = program->Pack();
    }
  }
  if (setting_.bug == PlantedBug::kReserveIgnored) {
    planted.program = altered = WithoutReservation(input.program);
  }
  node::ProgramOutput output =
      server::RunRespProgram({.front = this, .clients = &clients_, .authority = nullptr}, planted);
  if (setting_.bug == PlantedBug::kBatchFollowsPartial &&
      !server::RespRepliesInBatch(output.reply).empty()) {
    output.id = server::RespProgram::Unpack(input.program)->id;
  }
  return output;
}

bool SimServer::PlantInRequest(wire::ClientRequest* request, Done* done) {
  const auto* put = std::get_if<wire::PutAction>(&request->action);
  if (setting_.bug == PlantedBug::kEvictedReturns && put != nullptr)
    first_puts_.emplace(request->key, *request);
  PlantInReadRun(setting_.bug, *request, setting_.read_replica, now().wall, done);
  if (setting_.bug == PlantedBug::kLanesIgnored) request->connection = 0;
  if (setting_.bug == PlantedBug::kSetsNeedLeader) request->is_plain_batch = false;
  if (setting_.bug == PlantedBug::kWriteBehind && put != nullptr && random_.Chance(1, 4)) {
    held_back_.emplace_back(std::move(*request), std::move(*done));
    return false;
  }
  if (setting_.bug == PlantedBug::kSetKeepsOld && put != nullptr &&
      request->key.starts_with("overwritten")) {
    request->action =
        wire::EditAction{.words = PackWords(std::vector<std::string_view>{"SETNX", put->value})};
  }
  auto* const edit = std::get_if<wire::EditAction>(&request->action);
  if (setting_.bug == PlantedBug::kAddSkipsPresent && edit != nullptr) {
    auto words = *UnpackWords(edit->words);
    if (words.front() == "ZADD") words.insert(words.begin() + 1, "NX");
    edit->words = PackWords(words);
  }
  if (setting_.bug == PlantedBug::kMoveUnconditional && edit != nullptr &&
      request->key.starts_with("moved") && FirstWord(edit->words) == node::kProgramCommand) {
    auto step = *server::RespProgram::Unpack(UnpackWords(edit->words)->at(1));
    step.watched.clear();
    *request = server::RespRequestOf(step, {request->key});
  }
  if (setting_.bug == PlantedBug::kConditionInSteps && edit != nullptr &&
      request->key.starts_with("claim") && FirstWord(edit->words) == node::kProgramCommand) {
    const auto step = [whole = *request](decltype(request->action) action) {
      return wire::ClientRequest{
          .bucket = whole.bucket, .key = whole.key, .action = std::move(action)};
    };
    *done = [this, step, told = std::move(*done)](wire::ClientReply&& read) mutable {
      if (!read.siblings.empty()) return told({.result = ":0\r\n"});
      Submit(step(wire::PutAction{}),
             [told = std::move(told)](wire::ClientReply&&) mutable { told({.result = ":1\r\n"}); });
    };
    *request = step(wire::GetAction{});
    return true;
  }
  if (setting_.bug == PlantedBug::kGrowthUnreserved && edit != nullptr &&
      FirstWord(edit->words) == node::kProgramCommand) {
    auto words = *UnpackWords(edit->words);
    const std::string program = WithoutReservation(words.at(1));
    words[1] = program;
    edit->words = PackWords(words);
  }
  if (setting_.bug == PlantedBug::kLogReadTorn && edit != nullptr &&
      edit->words.contains(PackWords(std::vector<std::string_view>{"MGET", "left"}))) {
    // The limit on a program's size, which makes the Redis port go key by key.
    *done = [told = std::move(*done)](wire::ClientReply&& reply) mutable {
      reply.error = Error{Code::kTooLarge, "nothing done"};
      told(std::move(reply));
    };
  }
  if (setting_.bug == PlantedBug::kRunsBehindFailure && request->key.starts_with("{slot")) {
    *done = [told = std::move(*done)](wire::ClientReply&& reply) mutable {
      if (reply.error) reply.error->code = Code::kConflict;
      told(std::move(reply));
    };
  }
  if (setting_.bug == PlantedBug::kReplyLost && random_.Chance(1, 20)) {
    *done = [untold = std::move(*done)](wire::ClientReply&&) {};
  }
  if (setting_.bug == PlantedBug::kDoneIsBusy && request->IsWrite() && random_.Chance(1, 10)) {
    *done = [told = std::move(*done)](wire::ClientReply&& reply) mutable {
      reply.error = Error{Code::kBusy, "nothing done"};
      told(std::move(reply));
    };
  }
  return true;
}

// --- The change feed

std::vector<server::ChangeTail::Member> SimServer::Followed() {
  std::vector<server::ChangeTail::Member> members;
  for (const ring::Member& member : node_.layout().members()) {
    members.push_back(
        {.id = member.id, .reachable = member.id == node_.id() || node_.Reachable(member.id)});
  }
  return members;
}

Status SimServer::AskMember(NodeId member, wire::AdminRequest question) {
  Send(member, std::move(question));
  return {};
}

void SimServer::Send(NodeId to, AdminMessage message) {
  if (to == node_.id()) return Receive(to, std::move(message));
  setting_.send(to, std::move(message));
}

void SimServer::Receive(NodeId from, AdminMessage message) {
  if (const auto* reply = std::get_if<wire::AdminReply>(&message)) {
    return change_hub_.Take(from, *reply);
  }
  const auto& question = std::get<wire::AdminRequest>(message);
  change_desk_.Ask(question, now().monotonic,
                   [this, from, id = question.id](wire::AdminReply reply) {
                     reply.id = id;
                     if (setting_.bug == PlantedBug::kChangesDropped) reply.data.clear();
                     Send(from, std::move(reply));
                   });
}

}  // namespace eddy::sim

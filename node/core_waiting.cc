// Programs that wait for their keys: at the node of their client (node/requests/blocked_clients.h),
// and at the first owner of the keys (node/requests/waiting_room.h).
#include <algorithm>
#include <map>
#include <utility>

#include "base/words.h"
#include "node/core.h"
#include "ring/token.h"

namespace eddy::node {

namespace {

// How soon what has no answer is asked for again; and how often two nodes make sure that both know
// of the same clients.
constexpr Duration kReviewEvery = std::chrono::seconds(1);
constexpr size_t kReviewedMax = 1024;
constexpr uint32_t kReviewsPerRollCall = 10;

bool IsNotDone(const Error& error) {
  return error.code == Code::kUnavailable || error.code == Code::kBusy ||
         error.code == Code::kTimeout;
}

// Brings the program and its keys under the same name again.
wire::ClientRequest RequestFor(const ProgramOp& program, std::string_view program_bytes) {
  std::vector<std::string_view> words = {kProgramCommand, program_bytes};
  for (const ProgramOp::Key& key : program.keys()) words.push_back(key.client_key);
  const Coordination& coordination = program.coordination();
  return {.id = coordination.origin.request,
          .bucket = coordination.bucket,
          .key = coordination.client_key,
          .action = wire::EditAction{.words = PackWords(words)}};
}

}  // namespace

// --- At the node of the client

void Node::Core::Block(Now now, uint64_t ticket, wire::ClientRequest&& request, Duration wait_max) {
  OpContext context = Context(now);
  request.id = {lease.lease().boot, ticket};
  if (stops_ || blocked_.size() >= options_.operations_max) {
    counters.Add(Count::kRefusedBusy);
    effects.answers.push_back(
        {ticket,
         {.id = request.id,
          .error = Error{Code::kBusy, stops_ ? "nothing done: this node is stopping; try another"
                                             : "nothing done: too many clients wait at this node; "
                                               "try another one"}}});
    return;
  }
  const MonotonicTime until =
      wait_max == Duration{} ? MonotonicTime::max() : now.monotonic + wait_max;
  blocked_.Add(ticket, {.request = std::move(request), .since = now.monotonic, .until = until});
  AskFor(context, ticket);
  GoOn(context);
}

void Node::Core::Unblock(Now now, uint64_t ticket) {
  OpContext context = Context(now);
  EndClients(context, {ticket});
  GoOn(context);
}

void Node::Core::AskFor(OpContext& context, uint64_t ticket) {
  blocked_.Become(ticket, BlockedClients::Stage::kAsks);
  BlockedClients::Client& client = *blocked_.Find(ticket);
  client.at = kSelf;
  recent_.Forget(client.request.id);
  const Origin origin{.forwarder = std::nullopt,
                      .id = ticket,
                      .request = client.request.id,
                      .since = context.now.monotonic,
                      .waits_since = client.since};
  Coordinate(context.now, origin, wire::ClientRequest(client.request));
}

void Node::Core::EndBlocked(OpContext& context, wire::ClientReply&& reply) {
  const uint64_t ticket = reply.id.sequence;
  BlockedClients::Client* const client = blocked_.Find(ticket);
  if (client == nullptr) return;
  const bool not_done =
      reply.waiting == wire::Waiting::kOver || (reply.error && IsNotDone(*reply.error));
  if (reply.waiting == wire::Waiting::kBegun) {
    client->has_waited = true;
    if (!reply.result.empty()) {
      client->request.action = wire::EditAction{.words = std::move(reply.result)};
    }
    blocked_.Become(ticket, BlockedClients::Stage::kWaits);
    if (client->ends) TakeLeave(context, {ticket});
  } else if (not_done && client->ends) {
    AnswerBlocked(ticket, Over(reply.id));
  } else if (reply.waiting == wire::Waiting::kOver) {
    AskFor(context, ticket);
  } else if (not_done && client->has_waited) {
    blocked_.Become(ticket, BlockedClients::Stage::kLost);
  } else {
    AnswerBlocked(ticket, std::move(reply));
  }
}

wire::ClientReply Node::Core::Over(RequestId request) const {
  wire::ClientReply reply{.id = request, .waiting = wire::Waiting::kOver};
  if (stops_) reply.error = Error{Code::kUnavailable, "nothing done: this node is stopping"};
  return reply;
}

void Node::Core::AnswerBlocked(uint64_t ticket, wire::ClientReply&& reply) {
  blocked_.Remove(ticket);
  effects.answers.push_back({ticket, std::move(reply)});
}

bool Node::Core::TakeLateAnswer(OpContext& context, PeerIndex from, wire::ForwardReply* reply) {
  const RequestId request = reply->reply.id;
  if (request.client != lease.lease().boot) return false;
  BlockedClients::Client* const client = blocked_.Find(request.sequence);
  const bool is_there = client != nullptr && client->at == from &&
                        (client->stage == BlockedClients::Stage::kWaits ||
                         client->stage == BlockedClients::Stage::kLeaves);
  if (is_there) {
    EndBlocked(context, std::move(reply->reply));
    return true;
  }
  if (reply->reply.waiting != wire::Waiting::kBegun) return false;
  if (client != nullptr && operations_.Find(reply->op) != nullptr) {
    client->at = from;
    return false;
  }
  // Its question was given up.
  context.Send(from, wire::WaitNotice{.requests = {request}, .leave = true});
  return true;
}

void Node::Core::EndClients(OpContext& context, const std::vector<uint64_t>& tickets) {
  std::vector<uint64_t> leave;
  for (const uint64_t ticket : tickets) {
    BlockedClients::Client* const client = blocked_.Find(ticket);
    if (client == nullptr) continue;
    client->ends = true;
    if (client->stage == BlockedClients::Stage::kLost) {
      AnswerBlocked(ticket, Over(client->request.id));
    } else if (client->stage == BlockedClients::Stage::kWaits) {
      leave.push_back(ticket);
    }
  }
  TakeLeave(context, leave);
}

void Node::Core::TakeLeave(OpContext& context, const std::vector<uint64_t>& tickets) {
  std::map<PeerIndex, wire::WaitNotice> notices;
  for (const uint64_t ticket : tickets) {
    blocked_.Become(ticket, BlockedClients::Stage::kLeaves);
    const BlockedClients::Client& client = *blocked_.Find(ticket);
    notices[client.at].requests.push_back(client.request.id);
  }
  for (auto& [at, notice] : notices) {
    notice.leave = true;
    if (at != kSelf) {
      context.Send(at, std::move(notice));
      continue;
    }
    for (const RequestId request : notice.requests) LeaveRoom(context, std::nullopt, request);
  }
}

void Node::Core::LoseWaitingPlaces(OpContext& context, PeerIndex at) {
  std::vector<uint64_t> lost;
  for (const auto& [ticket, client] : blocked_.clients()) {
    const bool was_there = client.stage != BlockedClients::Stage::kAsks && client.at == at;
    if (was_there && client.stage != BlockedClients::Stage::kLost) lost.push_back(ticket);
  }
  for (const uint64_t ticket : lost) {
    EndBlocked(context, {.id = blocked_.Find(ticket)->request.id, .waiting = wire::Waiting::kOver});
  }
}

std::optional<PeerIndex> Node::Core::FirstOwnerFor(const wire::ClientRequest& request) const {
  const auto placed = topology.Place(ring::TokenOf(request.bucket, request.key),
                                     buckets.Find(request.bucket), request.quorum);
  return placed ? FirstOwner(placed->placement) : std::nullopt;
}

void Node::Core::TickWaiting(OpContext& context) {
  if (blocked_.empty() && room_.empty()) return;
  const MonotonicTime now = context.now.monotonic;
  if (stops_) {
    std::vector<uint64_t> all;
    for (const auto& [ticket, client] : blocked_.clients()) {
      if (!client.ends) all.push_back(ticket);
    }
    EndClients(context, all);
    EmptyRoom(context);
  }
  room_.Tick(now);
  EndClients(context, blocked_.TakeExpired(now));
  if (now < review_waiting_at_) return;
  review_waiting_at_ = now + kReviewEvery;
  ReviewBlocked(context);
}

void Node::Core::ReviewBlocked(OpContext& context) {
  std::vector<uint64_t> leave;
  for (const uint64_t ticket : blocked_.NextUnsettled(kReviewedMax)) {
    const BlockedClients::Client& client = *blocked_.Find(ticket);
    if (client.stage == BlockedClients::Stage::kLost) {
      AskFor(context, ticket);
    } else if (client.at == kSelf || topology.IsMember(client.at)) {
      leave.push_back(ticket);
    } else {
      // Another node has come for it, and nothing will be heard from there.
      EndBlocked(context, {.id = client.request.id, .waiting = wire::Waiting::kOver});
    }
  }
  if (std::exchange(first_owners_changed_, false)) {
    for (const auto& [ticket, client] : blocked_.clients()) {
      if (client.stage != BlockedClients::Stage::kWaits) continue;
      if (FirstOwnerFor(client.request).value_or(client.at) != client.at) leave.push_back(ticket);
    }
  }
  TakeLeave(context, leave);
  if (++reviews_ % kReviewsPerRollCall != 0) return;
  std::map<PeerIndex, wire::WaitNotice> notices;
  for (const auto& [ticket, client] : blocked_.clients()) {
    if (client.at != kSelf) notices[client.at];
  }
  for (auto& [at, notice] : notices) {
    for (const auto& [ticket, client] : blocked_.clients()) {
      // Whoever asks may be there already.
      const bool may_be_there = client.at == at || client.stage == BlockedClients::Stage::kAsks;
      if (may_be_there) notice.requests.push_back(client.request.id);
    }
    context.Send(at, std::move(notice));
  }
}

// --- At the first owner of the keys

bool Node::Core::EnterRoom(OpContext& context, const ProgramOp& program) {
  const Origin& origin = program.coordination().origin;
  if (WaitingRoom::Waiter* const known = room_.Find(origin.request)) {
    // Its place in the line stays the same.
    const auto since = std::exchange(known->origin, origin).waits_since;
    known->origin.waits_since = since;
    if (known->looks) {
      // Not woken, but asked for once more.
      known->told &= known->program == 0;
      known->program = program.id();
      return true;
    }
    // Its node has not heard that it waits here.
    Answer(context, origin, {.waiting = wire::Waiting::kBegun});
    return false;
  }
  if (stops_ || room_.size() >= options_.operations_max) {
    counters.Add(Count::kRefusedBusy);
    AnswerError(
        context, origin,
        {Code::kBusy, "nothing done: the key leader has as many blocked clients as it takes"}, 0,
        0);
    return false;
  }
  WaitingRoom::Waiter waiter{.origin = origin, .program = program.id()};
  for (const ProgramOp::Key& key : program.keys()) waiter.keys.push_back(key.key);
  room_.Enter(std::move(waiter));
  return true;
}

void Node::Core::SleepProgram(OpContext& context, uint64_t id, ProgramOutput&& output) {
  const ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  const RequestId name = program.coordination().origin.request;
  wire::ClientRequest again = RequestFor(program, *output.waits_as);
  WaitingRoom::Waiter& waiter = *room_.Find(name);
  const bool other = *output.waits_as != program.program();
  const bool told = std::exchange(waiter.told, true);
  wire::ClientReply reply{.waiting = wire::Waiting::kBegun};
  if (other) reply.result = std::get<wire::EditAction>(again.action).words;
  std::vector<std::string> keys;
  for (const ProgramOp::Key& key : program.keys()) keys.push_back(key.key);
  const std::vector<Origin> origins = program.origins();
  LetGo(context, id);
  operations_.Erase(id);
  recent_.Forget(name);
  room_.Sleep(name, std::move(again), std::move(keys), std::move(output.rivals));
  // Who has asked again waits for an answer.
  if (told && !other && origins.size() == 1) return;
  for (const Origin& origin : origins) Answer(context, origin, wire::ClientReply(reply));
}

void Node::Core::WakeWaiting(OpContext& context) {
  for (const RequestId name : room_.Wake()) {
    const WaitingRoom::Waiter& waiter = *room_.Find(name);
    Origin origin = waiter.origin;
    origin.since = context.now.monotonic;
    if (origin.forwarder && FirstOwnerFor(waiter.request) != kSelf) {
      // Two would act for its key; its node brings it to the other one.
      room_.Leave(name, false);
      Answer(context, origin, {.waiting = wire::Waiting::kOver});
      continue;
    }
    Coordinate(context.now, origin, wire::ClientRequest(waiter.request));
    // It was refused, or goes to another node.
    const WaitingRoom::Waiter* const still = room_.Find(name);
    if (still != nullptr && still->looks && still->program == 0) room_.Leave(name, false);
  }
}

void Node::Core::LeaveRoom(OpContext& context, std::optional<PeerIndex> from, RequestId name) {
  Coordination leaving;
  leaving.origin = {
      .forwarder = from, .id = 0, .request = name, .waits_since = context.now.monotonic};
  if (WaitingRoom::Waiter* const waiter = room_.Find(name)) {
    // Its program says how it ends.
    waiter->leaves = true;
    if (waiter->looks) return;
    room_.Leave(name, false);
  } else if (RecentWrite* const recent = recent_.Find(name)) {
    // It has taken something. That it was told so may be lost.
    if (recent->state != RecentWrite::State::kHandedOn) {
      RecogniseRetry(context, &leaving, recent);
      return;
    }
  }
  Answer(context, leaving.origin, {.waiting = wire::Waiting::kOver});
}

void Node::Core::EmptyRoom(OpContext& context) {
  for (PeerIndex peer{1}; peer.value < peers.size(); ++peer.value) {
    for (const RequestId name : room_.From(peer)) LeaveRoom(context, peer, name);
  }
}

void Node::Core::Handle(OpContext& context, PeerIndex from, const wire::WaitNotice& notice) {
  if (notice.leave) {
    for (const RequestId name : notice.requests) LeaveRoom(context, from, name);
    return;
  }
  std::vector<RequestId> theirs = notice.requests;
  std::ranges::sort(theirs);
  for (const RequestId name : room_.From(from)) {
    if (!std::ranges::binary_search(theirs, name)) LeaveRoom(context, from, name);
  }
  for (const RequestId name : theirs) {
    if (room_.Find(name) == nullptr) LeaveRoom(context, from, name);
  }
}

}  // namespace eddy::node

#include "node/features/commands/blocking/blocking.h"

#include <algorithm>
#include <map>
#include <utility>

#include "ring/token.h"

namespace eddy::node {

namespace {

// How soon what has no answer is asked for again; and how often two nodes make sure that both know
// of the same clients.
constexpr Duration kReviewEvery = std::chrono::seconds(1);
// How long a client who was called keeps its turn. Its node may be slow or cut off.
constexpr Duration kCallLasts = std::chrono::milliseconds(250);
constexpr size_t kReviewedMax = 1024;
constexpr uint32_t kReviewsPerRollCall = 10;

bool IsNotDone(const Error& error) {
  return error.code == Code::kUnavailable || error.code == Code::kBusy ||
         error.code == Code::kTimeout;
}

}  // namespace

// --- On the client's node

void Blocking::Block(OpContext& context, uint64_t ticket, wire::ClientRequest&& request,
                     Duration wait_max) {
  const Now now = context.now;
  request.id = {node_.lease.lease().boot, ticket};
  if (request.bucket.starts_with(ring::kTogetherPrefix)) queue_databases_.insert(request.bucket);
  if (room_.closed() || clients_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    context.effects.answers.push_back(
        {ticket,
         {.id = request.id,
          .error = Error{Code::kBusy, room_.closed()
                                          ? "nothing done: this node is stopping; try another"
                                          : "nothing done: too many clients wait at this node; "
                                            "try another one"}}});
    return;
  }
  const MonotonicTime until =
      wait_max == Duration{} ? MonotonicTime::max() : now.monotonic + wait_max;
  clients_.Add(ticket, {.request = std::move(request), .since = now.monotonic, .until = until});
  AskFor(context, ticket);
}

void Blocking::PutBack(OpContext& context, uint64_t ticket, wire::ClientRequest&& request) {
  request.id = {node_.lease.lease().boot, ticket};
  // As for a client that has waited, a refusal leads to another try.
  clients_.Add(ticket, {.request = std::move(request),
                        .since = context.now.monotonic,
                        .has_waited = true,
                        .puts_back = true});
  AskFor(context, ticket);
}

void Blocking::AskFor(OpContext& context, uint64_t ticket) {
  clients_.Become(ticket, BlockedClients::Stage::kAsks);
  BlockedClients::Client& client = *clients_.Find(ticket);
  client.at = kSelf;
  node_.operations.recent().Forget(client.request.id);
  Origin origin{.to = ToBlockedClient{},
                .request = client.request.id,
                .since = context.now.monotonic,
                .patient = true,
                .waits_since = client.since};
  wire::ClientRequest request = client.request;
  if (client.puts_back) {
    // It goes as an ordinary command, because a leader drops a blocking one if this node stops.
    origin.waits_since.reset();
    request.id = {};
  }
  node_.router.Coordinate(context.now, origin, std::move(request));
}

void Blocking::Take(OpContext& context, wire::ClientReply&& reply) {
  const uint64_t ticket = reply.id.sequence;
  BlockedClients::Client* const client = clients_.Find(ticket);
  if (client == nullptr) return;
  const bool not_done =
      reply.waiting == wire::Waiting::kOver || (reply.error && IsNotDone(*reply.error));
  if (reply.waiting == wire::Waiting::kBegun) {
    client->has_waited = true;
    if (!reply.result.empty()) {
      client->request.action = wire::EditAction{.words = std::move(reply.result)};
    }
    clients_.Become(ticket, BlockedClients::Stage::kWaits);
    if (client->ends) TakeLeave(context, {ticket});
  } else if (not_done && client->ends) {
    AnswerClient(context, ticket, Over(reply.id));
  } else if (reply.waiting == wire::Waiting::kOver) {
    AskFor(context, ticket);
  } else if (not_done && client->has_waited) {
    clients_.Become(ticket, BlockedClients::Stage::kLost);
  } else {
    AnswerClient(context, ticket, std::move(reply));
  }
}

wire::ClientReply Blocking::Over(RequestId request) const {
  wire::ClientReply reply{.id = request, .waiting = wire::Waiting::kOver};
  if (room_.closed()) {
    reply.error = Error{Code::kUnavailable, "nothing done: this node is stopping"};
  } else if (!node_.view.member) {
    reply.error = Error{Code::kUnavailable,
                        "nothing done: this node was removed from the cluster; use another node"};
  }
  return reply;
}

void Blocking::AnswerClient(OpContext& context, uint64_t ticket, wire::ClientReply&& reply) {
  clients_.Remove(ticket);
  context.effects.answers.push_back({ticket, std::move(reply)});
}

bool Blocking::TakeLateAnswer(OpContext& context, PeerIndex from, wire::ForwardReply* reply) {
  const RequestId request = reply->reply.id;
  if (request.client != node_.lease.lease().boot) return false;
  BlockedClients::Client* const client = clients_.Find(request.sequence);
  const bool is_there = client != nullptr && client->at == from &&
                        (client->stage == BlockedClients::Stage::kWaits ||
                         client->stage == BlockedClients::Stage::kLeaves);
  if (is_there) {
    Take(context, std::move(reply->reply));
    return true;
  }
  if (reply->reply.waiting != wire::Waiting::kBegun) return false;
  if (client != nullptr && node_.operations.Find(reply->op) != nullptr) {
    client->at = from;
    return false;
  }
  // Its question was given up.
  context.Send(from, wire::WaitNotice{.requests = {request}, .leave = true});
  return true;
}

void Blocking::EndClients(OpContext& context, const std::vector<uint64_t>& tickets) {
  std::vector<uint64_t> leave;
  for (const uint64_t ticket : tickets) {
    BlockedClients::Client* const client = clients_.Find(ticket);
    if (client == nullptr) continue;
    client->ends = true;
    if (client->stage == BlockedClients::Stage::kLost) {
      AnswerClient(context, ticket, Over(client->request.id));
    } else if (client->stage == BlockedClients::Stage::kWaits) {
      leave.push_back(ticket);
    }
  }
  TakeLeave(context, leave);
}

void Blocking::TakeLeave(OpContext& context, const std::vector<uint64_t>& tickets) {
  std::map<PeerIndex, wire::WaitNotice> notices;
  for (const uint64_t ticket : tickets) {
    BlockedClients::Client& client = *clients_.Find(ticket);
    if (client.stage != BlockedClients::Stage::kLeaves) {
      client.leaves_until = context.now.monotonic + node_.options.leave_wait;
      leaves_.emplace_back(client.leaves_until, ticket);
    }
    clients_.Become(ticket, BlockedClients::Stage::kLeaves);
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

void Blocking::EndLeaves(OpContext& context) {
  while (!leaves_.empty() && leaves_.front().first <= context.now.monotonic) {
    const auto [until, ticket] = leaves_.front();
    leaves_.pop_front();
    const BlockedClients::Client* const client = clients_.Find(ticket);
    if (client == nullptr || client->stage != BlockedClients::Stage::kLeaves ||
        client->leaves_until != until) {
      continue;
    }
    Take(context, {.id = client->request.id, .waiting = wire::Waiting::kOver});
  }
}

void Blocking::PeerDown(OpContext& context, PeerIndex peer) {
  room_.LeaveFrom(peer);
  LeaderFailed(context, peer);
}

void Blocking::LeaderFailed(OpContext& context, PeerIndex peer) {
  leaders_changed_ = true;
  std::vector<uint64_t> lost;
  for (const auto& [ticket, client] : clients_.clients()) {
    const bool was_there = client.stage != BlockedClients::Stage::kAsks && client.at == peer;
    if (was_there && client.stage != BlockedClients::Stage::kLost) lost.push_back(ticket);
  }
  for (const uint64_t ticket : lost) {
    Take(context, {.id = clients_.Find(ticket)->request.id, .waiting = wire::Waiting::kOver});
  }
}

void Blocking::Tick(OpContext& context) {
  EndLeaves(context);
  if (clients_.empty() && room_.empty()) return;
  const MonotonicTime now = context.now.monotonic;
  if (room_.closed() || !node_.view.member) {
    std::vector<uint64_t> all;
    for (const auto& [ticket, client] : clients_.clients()) {
      if (!client.ends) all.push_back(ticket);
    }
    EndClients(context, all);
    for (PeerIndex peer{1}; peer.value < context.peers.size(); ++peer.value) {
      for (const RequestId name : room_.From(peer)) LeaveRoom(context, peer, name);
    }
  }
  room_.Tick(now);
  EndClients(context, clients_.TakeExpired(now));
  if (now < review_at_) return;
  review_at_ = now + kReviewEvery;
  Review(context);
}

void Blocking::Review(OpContext& context) {
  std::vector<uint64_t> leave;
  for (const uint64_t ticket : clients_.NextUnsettled(kReviewedMax)) {
    const BlockedClients::Client& client = *clients_.Find(ticket);
    if (client.stage == BlockedClients::Stage::kLost) {
      AskFor(context, ticket);
    } else if (client.at == kSelf || node_.topology.IsMember(client.at)) {
      leave.push_back(ticket);
    } else {
      // Another node has come for it, and nothing will be heard from there.
      Take(context, {.id = client.request.id, .waiting = wire::Waiting::kOver});
    }
  }
  if (std::exchange(leaders_changed_, false)) {
    for (const auto& [ticket, client] : clients_.clients()) {
      if (client.stage != BlockedClients::Stage::kWaits) continue;
      const auto placed = node_.router.PlaceNow(client.request);
      const auto leader = placed ? node_.router.LeaderOf(placed->placement) : std::nullopt;
      if (leader.value_or(client.at) != client.at) leave.push_back(ticket);
    }
  }
  TakeLeave(context, leave);
  if (++reviews_ % kReviewsPerRollCall == 0) CallRoll(context);
}

void Blocking::CallRoll(OpContext& context) {
  std::map<PeerIndex, wire::WaitNotice> notices;
  for (const auto& [ticket, client] : clients_.clients()) {
    if (client.at != kSelf) notices[client.at];
  }
  for (auto& [at, notice] : notices) {
    for (const auto& [ticket, client] : clients_.clients()) {
      // Whoever asks may be there already.
      const bool may_be_there = client.at == at || client.stage == BlockedClients::Stage::kAsks;
      if (may_be_there) notice.requests.push_back(client.request.id);
    }
    context.Send(at, std::move(notice));
  }
}

// --- On the leader

void Blocking::Wake(OpContext& context) {
  for (const RequestId name : room_.Wake(context.now.monotonic + kCallLasts)) {
    // The client's node takes this as "you wait here no longer", and asks again.
    Answer(context, room_.Find(name)->origin, {.waiting = wire::Waiting::kOver});
  }
}

void Blocking::LeaveRoom(OpContext& context, std::optional<PeerIndex> from, RequestId name) {
  WaitingRoom::Waiter* const waiter = room_.Find(name);
  if (waiter != nullptr && waiter->run != 0) {
    // Its run says how it ends.
    waiter->leaves = true;
    return;
  }
  room_.Leave(name, false);
  Origin origin{.to = ToBlockedClient{}, .request = name, .waits_since = context.now.monotonic};
  if (from) origin.to = ToForwarder{*from};
  Answer(context, origin, {.waiting = wire::Waiting::kOver});
}

void Blocking::Receive(OpContext& context, PeerIndex from, const wire::WaitNotice& notice) {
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

// Blocking commands. A client's node sends the command to the leader of its keys. If it finds
// nothing, the leader keeps the client in its waiting room, and tells that node to ask again when a
// key has changed.
//
// The leader never takes an element by itself. Only a request in flight can take one, so a timeout
// means that nothing was taken, and a node that is cut off takes nothing. Part of the node, on its
// thread.
//
// Polling would not serve clients in order, and broadcasting pushes would mostly reach nobody.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/features/commands/blocking/blocked_clients.h"
#include "node/features/commands/blocking/waiting_room.h"
#include "node/services.h"

namespace eddy::node {

class Blocking {
 public:
  // Borrows the room, into which the executor puts the programs that find nothing.
  Blocking(const Services& services, WaitingRoom* room) : node_(services), room_(*room) {}

  // --- On the client's node. See Node::Block.

  void Block(OpContext& context, uint64_t ticket, wire::ClientRequest&& request, Duration wait_max);
  void Unblock(OpContext& context, uint64_t ticket) { EndClients(context, {ticket}); }
  void PutBack(OpContext& context, uint64_t ticket, wire::ClientRequest&& request);
  // The answer to a client's request.
  void Take(OpContext& context, wire::ClientReply&& reply);
  // True: it was a further answer about a client who waits there, and is dealt with.
  bool TakeLateAnswer(OpContext& context, PeerIndex from, wire::ForwardReply* reply);
  const BlockedClients& clients() const { return clients_; }

  // --- On the leader.

  // Calls the clients whose keys have changed.
  void Wake(OpContext& context);
  void Receive(OpContext& context, PeerIndex from, const wire::WaitNotice& notice);

  // --- On both.

  void PeerDown(OpContext& context, PeerIndex peer);
  // Clients that wait at this peer ask again elsewhere.
  void LeaderFailed(OpContext& context, PeerIndex peer);
  // Some keys may have another leader now.
  void NoteNewLeaders() { leaders_changed_ = true; }
  // This node stops: its clients are answered, and those of other nodes wait elsewhere.
  void BeginStop() { room_.Close(); }
  void Tick(OpContext& context);

  // The colocated databases in which a client of this node has run a blocking command.
  const std::set<std::string>& queue_databases() const { return queue_databases_; }

 private:
  void AskFor(OpContext& context, uint64_t ticket);
  void AnswerClient(OpContext& context, uint64_t ticket, wire::ClientReply&& reply);
  // The answer to a client who has got nothing.
  wire::ClientReply Over(RequestId request) const;
  // These are to be answered, with nothing if need be.
  void EndClients(OpContext& context, const std::vector<uint64_t>& tickets);
  // Asks the nodes where these wait to let them go.
  void TakeLeave(OpContext& context, const std::vector<uint64_t>& tickets);
  // Goes on without the confirmations that are overdue.
  void EndLeaves(OpContext& context);
  // Asks again where nothing was heard, and moves clients to new leaders.
  void Review(OpContext& context);
  // Tells each leader who waits there, in case a message was lost.
  void CallRoll(OpContext& context);
  // `from`: the client's node; nullopt: this one.
  void LeaveRoom(OpContext& context, std::optional<PeerIndex> from, RequestId name);

  const Services node_;
  WaitingRoom& room_;
  BlockedClients clients_;
  std::deque<std::pair<MonotonicTime, uint64_t>> leaves_;  // until when, and the ticket; ascending
  bool leaders_changed_ = false;                           // since the last review
  MonotonicTime review_at_;
  uint32_t reviews_ = 0;
  std::set<std::string> queue_databases_;
};

}  // namespace eddy::node

// A client of a cluster. It sends each request to a node that holds the key, goes to another node
// when one fails, is busy or silent, and tries again with the same request id until the answer or
// the deadline.
//
//   client::Client client({.nodes = {{"127.0.0.1", 7400}}, .cluster = "eddy"});
//   auto cart = client.Get("carts", "alice");
//   if (!cart) return Complain(cart.error());
//   auto done = client.Put("carts", "alice", Merge(cart->siblings), cart->context);
//   if (!done) return Complain(done.error());
//
// Many at once, from one thread:
//
//   for (Line& line : lines) client.Submit(RequestOf(line), [&](wire::ClientReply reply) { ... });
//   client.Drain();
//
// Errors have the three classes of the protocol: done (no error), not done, and
// Code::kUnknownOutcome: a write that may be stored. A retry goes to the same coordinator as long
// as that can be reached, and it makes no second write of it. After a coordinator fell silent the
// retry goes to another; a value that the first had stored may then be there twice, as a sibling of
// itself.
//
// Of the replicas of a key the first one is asked, but for those whose answers usually take far
// longer than another one's. Such a one is asked again now and then, in case it is well again.
//
// In a cluster with regions it stays in that of the first given node, and moves to the next one
// while no node there answers (client/region_choice.h). A write of unknown outcome is never
// repeated in another region, which could not recognise it.
//
// It stays in one cluster (client/cluster_pin.h). One reachable node is enough, because nodes
// forward requests.
//
// One thread at a time. Connects on first use.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "client/address.h"
#include "ring/layout.h"
#include "wire/client_message.h"
#include "wire/hello.h"
#include "wire/tls/context.h"

namespace eddy::client {

class ClusterPin;
class NameLookups;

struct ClientOptions {
  std::vector<Address> nodes;  // some of the cluster; the others are found through them
  std::string cluster;         // refuse any other; empty: any
  std::string software = "eddy client";
  std::string user;  // who logs in; empty: nobody
  std::string password;
  const tls::Context* tls = nullptr;  // borrowed; null: without TLS
  // Send each request to a replica of its key. False: to the given nodes only, and to the first of
  // them that works.
  bool ring_aware = true;
  wire::QuorumOptions quorum;  // for what a request does not say itself

  Duration timeout = std::chrono::seconds(5);  // of an operation, all attempts together
  // Of an attempt, and a second more for each kBytesPerSecond of its request: then the node counts
  // as silent, unless its answer is coming in. A node that is well says by then how far it came.
  Duration attempt_timeout = std::chrono::milliseconds(1200);
  Duration connect_timeout = std::chrono::seconds(1);
  int attempts_max = 6;
  // Before the second attempt; doubles with each further one.
  Duration backoff_min = std::chrono::milliseconds(10);
  Duration backoff_max = std::chrono::milliseconds(500);
  // Who usually takes more than twice as long as another replica, and this besides, is asked after
  // it.
  Duration slack = std::chrono::milliseconds(10);
  // How old the client's picture of the ring may grow.
  Duration layout_refresh = std::chrono::seconds(30);
  // How long all nodes of its region must be down before it moves to the next; nullopt: for ever.
  std::optional<Duration> region_patience = std::chrono::seconds(2);

  // Of the slowest network that large values are sent through.
  static constexpr size_t kBytesPerSecond = 8 * 1024 * 1024;

  // Operations, and bytes of their requests, that are under way at once.
  size_t window = 128;
  size_t window_bytes = 64 * 1024 * 1024;

  // To share these with other clients; null: the client has its own.
  std::shared_ptr<ClusterPin> pin = nullptr;
  std::shared_ptr<NameLookups> lookups = nullptr;
};

class Client {
 public:
  using Done = std::move_only_function<void(wire::ClientReply)>;

  explicit Client(ClientOptions options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // One operation, blocking. The error is the reply's, or says why there is none. An absent key is
  // no error: it has no siblings.
  [[nodiscard]] Result<wire::ClientReply> Get(std::string bucket, std::string key);
  [[nodiscard]] Result<wire::ClientReply> Put(std::string bucket, std::string key,
                                              std::string value, std::string context = {});
  [[nodiscard]] Result<wire::ClientReply> Delete(std::string bucket, std::string key,
                                                 std::string context = {});
  // A command of the Redis door on one key (docs/develop/redis.md), in its words without the key:
  //
  //   auto sum = client.Run("redis", "cart", {"HINCRBY", "apples", "2"});
  //   if (sum) Show(types::ReplyReader(sum->result).Next()->number);
  //
  // What the command itself refuses is kInvalidArgument, in Redis's words. It is done once at most;
  // after kUnknownOutcome it may have been done, and an increment that is sent again counts twice.
  // That is rare in a linearizable bucket: another node knows what the one that died has done.
  [[nodiscard]] Result<wire::ClientReply> Run(std::string bucket, std::string key,
                                              const std::vector<std::string_view>& words);
  // The same for any request; quorum and deadline come from the options where it has none, and an
  // id where it has none. A reply with an error still says how many replicas answered. `once`: a
  // command that a node may have done before it fell silent is done by another one only where that
  // one can tell that it was not (wire::ClientRequest::sent_ago); else the outcome is unknown.
  wire::ClientReply Execute(wire::ClientRequest request, bool once = false);

  // Many operations. `done` is called once, from inside Poll, Drain or a blocking call; it may call
  // Submit, and nothing else. When the window is full Submit polls until there is room; from inside
  // `done` it answers kBusy instead, but one Submit there always finds room.
  void Submit(wire::ClientRequest request, Done done, bool once = false);
  // Submitted and not called back.
  size_t in_flight() const;
  // Moves everything on, waiting up to `wait` for something to happen. `wakes`: a descriptor that
  // ends the wait when it can be read; -1: none.
  void Poll(Duration wait, int wakes = -1);
  // Until everything is answered. What is not, when the client goes, is never called back.
  void Drain();

  // What the node at that address, or the first that can be reached, says of the cluster. One
  // attempt for each, on a connection of its own.
  [[nodiscard]] Result<wire::NodeStatus> Status(const Address& address);
  [[nodiscard]] Result<wire::NodeStatus> Status();

  // By which requests are routed now; null until a node told it. Valid until the next call.
  const ring::Layout* layout() const;

 private:
  class Core;
  std::unique_ptr<Core> core_;
};

}  // namespace eddy::client

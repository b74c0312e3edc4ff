// The native protocol's server side: a hello each way, then requests, pipelined, answered in the
// order in which they are done. Bytes that are no message of ours get a refusal frame, and the
// connection closes. A client whose hello names another member gets that member's hello, status,
// key listings and admin replies (server/api/native/call_relay.h). Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "server/api/front.h"
#include "server/api/native/call_relay.h"
#include "server/auth/authority.h"
#include "server/net/session.h"
#include "wire/codec.h"
#include "wire/frame.h"
#include "wire/hello.h"

namespace eddy::server {

struct NativeOptions {
  wire::Hello hello;  // what this node says of itself
  size_t pipeline_max = 1024;
  // Requests of one connection that have been taken while others of it were in flight: their
  // values are in memory until they are done.
  size_t pipeline_bytes_max = 32 * 1024 * 1024;
  Authority* authority = nullptr;  // borrowed; null: everybody may do everything
};

class NativeSession;

// What the sessions of the door share. Outlives them.
class NativeDoor {
 public:
  NativeDoor(Front* front, NativeOptions options) : front_(front), options_(std::move(options)) {}

  // Who this node is: before the loop runs, where the options did not say it yet.
  void SetSelf(NodeId self) { options_.hello.node = self; }
  void SetCluster(Digest origin) { options_.hello.layout = origin; }
  const wire::Hello& hello() const { return options_.hello; }
  // It outlives the sessions. Without one, the node answers every client as itself.
  void SetRelay(CallRelay* relay) { relay_ = relay; }
  const CallRelay* relay() const { return relay_; }
  // `from`: the client's address.
  std::unique_ptr<Session> MakeSession(Outlet* outlet, std::string from = {});

  // The refusal frame for a client over the limit of connections.
  std::string FullReply();
  // After users have changed: ends the logins of those that were revoked.
  void ReviewConnections(const RevokedUsers& revoked);

 private:
  friend class NativeSession;

  Front* const front_;
  NativeOptions options_;
  CallRelay* relay_ = nullptr;
  wire::Encoder encoder_;
  // By number, for replies that come when the client may have left.
  std::unordered_map<uint64_t, NativeSession*> sessions_;
  uint64_t next_session_ = 1;
};

class NativeSession final : public Session {
 public:
  NativeSession(NativeDoor* door, Outlet* outlet, std::string from);
  ~NativeSession() override;

  size_t Consume(std::string_view input) override;
  size_t MessageBytes(std::string_view left) const override { return wire::FrameBytes(left); }
  bool paused() const override;
  // A relayed call has no deadline, so it must not keep the connection of a client that has left.
  bool awaiting() const override { return in_flight_ > 0 && !relays(); }
  void Review(const RevokedUsers& revoked);

 private:
  // Of one whole frame; an error ends the session.
  Status OnFrame(const wire::Frame& frame);
  Status OnHello(std::string_view payload);
  void Greet(const wire::Hello& hello);
  void GreetAsMember(const Result<wire::NodeStatus>& status);
  void Refuse(const Error& error);
  bool relays() const { return !member_.IsNone(); }
  CallRelay::Route route() const { return {.session = number_, .member = member_}; }
  Status OnRequest(std::string_view payload);
  Status OnStatusRequest(std::string_view payload);
  Status OnKeyListRequest(std::string_view payload);
  Status OnAdminRequest(std::string_view payload);
  Status MayDo(const wire::ClientRequest& request);
  Status MayList(const wire::KeyListRequest& request);
  void OnReply(const wire::ClientReply& reply, bool reads);
  void OnKeyList(const wire::KeyListReply& reply);
  // `poll`: the request, if it was a long poll, during which the rights may have changed.
  void OnAdmin(wire::AdminReply reply, const std::optional<wire::AdminRequest>& poll);
  // Sends what was appended, and closes if that was the last reply to a revoked user.
  void Send();
  // One of those in flight is done; whether its answer still has a way.
  bool Land();

  NativeDoor* const door_;
  Outlet* const outlet_;
  const uint64_t number_;
  const std::string from_;
  std::string user_;
  NodeId member_;  // that the client wants, if that is not this node
  bool greeted_ = false;
  bool ended_ = false;
  bool revoked_ = false;  // it takes no more requests
  size_t in_flight_ = 0;
  size_t reads_in_flight_ = 0;
  size_t pipeline_bytes_ = 0;  // taken since nothing was in flight
};

}  // namespace eddy::server

#include "server/api/native/native_door.h"

#include <functional>
#include <utility>

#include <fmt/core.h>

#include "server/api/admin_table.h"
#include "server/api/changes/change_hub.h"
#include "server/api/door_access.h"
#include "server/peers/handshake.h"

namespace eddy::server {

std::unique_ptr<Session> NativeDoor::MakeSession(Outlet* outlet, std::string from) {
  return std::make_unique<NativeSession>(this, outlet, std::move(from));
}

std::string NativeDoor::FullReply() {
  std::string reply;
  encoder_.AppendRefusal(
      Error{Code::kBusy,
            fmt::format(
                "node {} has reached its limit of clients: close some, ask another node, or raise "
                "connections_max or the limit of open files (eddyctl doctor says which)",
                options_.hello.node_name)},
      &reply);
  return reply;
}

void NativeDoor::ReviewConnections(const RevokedUsers& revoked) {
  for (const auto& [number, session] : sessions_) session->Review(revoked);
}

NativeSession::NativeSession(NativeDoor* door, Outlet* outlet, std::string from)
    : door_(door),
      outlet_(outlet),
      number_(door->next_session_++),
      from_(std::move(from)),
      user_(kDefaultUser) {
  door_->sessions_.emplace(number_, this);
}

NativeSession::~NativeSession() {
  door_->sessions_.erase(number_);
  if (relays()) door_->relay_->Forget(number_);
}

void NativeSession::Review(const RevokedUsers& revoked) {
  if (!greeted_ || !revoked.contains(user_)) return;
  // A client that has not logged in keeps its connection, and is told to log in.
  revoked_ = user_ != kDefaultUser;
  user_.clear();
  if (revoked_) Send();
}

bool NativeSession::paused() const {
  if (relays() && in_flight_ >= CallRelay::kCallsPerSessionMax) return true;
  return revoked_ || in_flight_ >= door_->options_.pipeline_max ||
         pipeline_bytes_ >= door_->options_.pipeline_bytes_max ||
         (in_flight_ > 0 && outlet_->crowded()) || !outlet_->MayStart(reads_in_flight_);
}

size_t NativeSession::Consume(std::string_view input) {
  size_t used = 0;
  while (!paused() && !ended_) {
    const size_t payload_max =
        greeted_ ? wire::kRequestPayloadBytesMax : wire::kHelloPayloadBytesMax;
    const auto frame = wire::ParseFrame(input.substr(used), payload_max);
    Status ok;
    if (!frame) {
      ok = std::unexpected(frame.error());
    } else if (!*frame) {
      break;
    } else {
      used += (*frame)->size;
      ok = OnFrame(**frame);
    }
    if (!ok) Refuse(ok.error());
  }
  return used;
}

void NativeSession::Refuse(const Error& error) {
  ended_ = true;
  door_->encoder_.AppendRefusal(error, outlet_->out());
  outlet_->CloseAfterFlush();
}

Status NativeSession::OnFrame(const wire::Frame& frame) {
  if (greeted_ != (frame.kind != wire::FrameKind::kHello) || (relays() && !greeted_)) {
    return Fail(Code::kInvalidArgument,
                "a connection begins with one hello: is this a client of the native protocol?");
  }
  pipeline_bytes_ += frame.size;
  // A client that has not logged in is `default` as soon as that needs no password.
  if (user_.empty()) user_ = door_->options_.authority->UserOf({});
  switch (frame.kind) {
    case wire::FrameKind::kHello:
      return OnHello(frame.payload);
    case wire::FrameKind::kClientRequest:
      return OnRequest(frame.payload);
    case wire::FrameKind::kStatusRequest:
      return OnStatusRequest(frame.payload);
    case wire::FrameKind::kKeyListRequest:
      return OnKeyListRequest(frame.payload);
    case wire::FrameKind::kAdminRequest:
      return OnAdminRequest(frame.payload);
    default:
      return Fail(Code::kUnsupported,
                  fmt::format("the native port takes no frames of kind {}: nodes use the peer port",
                              static_cast<uint32_t>(frame.kind)));
  }
}

Status NativeSession::OnHello(std::string_view payload) {
  const auto hello = wire::DecodeHello(payload);
  if (!hello) return std::unexpected(hello.error());
  if (auto ok = JudgeClient(door_->options_.hello, *hello); !ok) return ok;
  // A node that has dialled the wrong port gives its own id, and also its name.
  const bool wants_member = !hello->node.IsNone() && hello->node_name.empty();
  if (wants_member && hello->node != door_->hello().node && door_->relay_ != nullptr) {
    member_ = hello->node;
    door_->relay_->AskStatus(route(), std::bind_front(&NativeSession::GreetAsMember, this));
  } else {
    Greet(door_->hello());
  }
  return {};
}

// Only once the member has answered, so that a hello proves that the whole route works.
void NativeSession::GreetAsMember(const Result<wire::NodeStatus>& status) {
  if (ended_) return;
  if (!status) return Refuse(status.error());
  Greet({.cluster = status->cluster,
         .software = status->software,
         .node = status->node,
         .node_name = status->name,
         .layout = door_->hello().layout});
  outlet_->Wake();
}

void NativeSession::Greet(const wire::Hello& hello) {
  greeted_ = true;
  if (door_->options_.authority != nullptr) {
    user_ = door_->options_.authority->UserOf(outlet_->certified_name());
  }
  pipeline_bytes_ = 0;
  door_->encoder_.AppendHello(hello, outlet_->out());
}

Status NativeSession::OnRequest(std::string_view payload) {
  RequestId id;
  auto request = wire::DecodeClientRequest(payload, &id);
  if (!request) {
    if (request.error().code == Code::kCorruption) return std::unexpected(request.error());
    // Well formed, and not to be served: the connection is sound.
    door_->encoder_.AppendClientReply({.id = id, .error = std::move(request.error())},
                                      outlet_->out());
    return {};
  }
  if (Status ok = MayDo(*request); !ok) {
    door_->encoder_.AppendClientReply({.id = id, .error = std::move(ok.error())}, outlet_->out());
    return {};
  }
  // The client's clock may be wrong.
  if (auto* const put = std::get_if<wire::PutAction>(&request->action);
      put != nullptr && put->ttl.count() > 0) {
    const WallTime now = door_->front_->now().wall;
    if (put->ttl < WallTime::max() - now) put->expires_at = now + put->ttl;
  }
  ++in_flight_;
  const bool reads = !request->IsWrite();
  if (reads) ++reads_in_flight_;
  // Small enough to need no allocation.
  door_->front_->Submit(*std::move(request),
                        [door = door_, number = number_, reads](const wire::ClientReply& reply) {
                          const auto session = door->sessions_.find(number);
                          if (session == door->sessions_.end()) return;
                          session->second->OnReply(reply, reads);
                        });
  return {};
}

Status NativeSession::OnStatusRequest(std::string_view payload) {
  const auto id = wire::DecodeStatusRequest(payload);
  if (!id) return std::unexpected(id.error());
  if (relays()) {
    ++in_flight_;
    door_->relay_->AskStatus(route(), [this, asked = *id](const Result<wire::NodeStatus>& status) {
      if (!Land()) return;
      if (!status) return Refuse(status.error());
      door_->encoder_.AppendStatusReply(asked, *status, outlet_->out());
      Send();
    });
    return {};
  }
  door_->encoder_.AppendStatusReply(*id, door_->front_->StatusFor(from_), outlet_->out());
  if (in_flight_ == 0) pipeline_bytes_ = 0;
  return {};
}

Status NativeSession::OnKeyListRequest(std::string_view payload) {
  auto request = wire::DecodeKeyListRequest(payload);
  if (!request) return std::unexpected(request.error());
  if (Status ok = MayList(*request); !ok) {
    door_->encoder_.AppendKeyListReply({.id = request->id, .error = std::move(ok.error())},
                                       outlet_->out());
    return {};
  }
  ++in_flight_;
  if (relays()) {
    door_->relay_->ListKeys(route(), *request, std::bind_front(&NativeSession::OnKeyList, this));
    return {};
  }
  door_->front_->ListKeys(*std::move(request),
                          [door = door_, number = number_](const wire::KeyListReply& reply) {
                            const auto session = door->sessions_.find(number);
                            if (session != door->sessions_.end()) session->second->OnKeyList(reply);
                          });
  return {};
}

Status NativeSession::OnAdminRequest(std::string_view payload) {
  auto request = wire::DecodeAdminRequest(payload);
  if (!request) return std::unexpected(request.error());
  const bool logs_in = request->call == kLogInCall;
  Authority* const authority = door_->options_.authority;
  if (!logs_in) DropBodyUnlessLoggedIn(authority, {user_, from_}, &request->arguments);
  if (Status ok = logs_in ? LogInBy(authority, *request, from_, &user_)
                          : AuthorizeCall(authority, user_, &*request, from_);
      !ok || logs_in) {
    wire::AdminReply reply{.id = request->id, .result = "{}"};
    if (!ok) reply.error = std::move(ok.error());
    door_->encoder_.AppendAdminReply(reply, outlet_->out());
    return {};
  }
  ++in_flight_;
  auto poll = request->call == kNextChangesCall ? std::optional(*request) : std::nullopt;
  auto answered = [door = door_, number = number_, poll = std::move(poll)](wire::AdminReply reply) {
    const auto session = door->sessions_.find(number);
    if (session != door->sessions_.end()) session->second->OnAdmin(std::move(reply), poll);
  };
  // This node refuses unknown calls itself, because it cannot tell which rights they need.
  const AdminCall* const relayed = relays() ? FindAdminCall(request->call) : nullptr;
  if (relayed == nullptr) {
    door_->front_->Admin(*std::move(request), std::move(answered));
  } else if (auto late = relayed->changes ? door_->front_->RefuseIfLate() : std::nullopt) {
    answered({.id = request->id, .error = std::move(late)});
  } else {
    door_->relay_->Admin(route(), *std::move(request), std::move(answered));
  }
  return {};
}

Status NativeSession::MayDo(const wire::ClientRequest& request) {
  return MayRequest(door_->options_.authority, user_, request, from_);
}

Status NativeSession::MayList(const wire::KeyListRequest& request) {
  return MayListKeys(door_->options_.authority, user_, request.bucket, from_);
}

void NativeSession::Send() {
  if (!revoked_ || in_flight_ > 0) return outlet_->Wake();
  ended_ = true;
  outlet_->CloseAfterFlush();
}

bool NativeSession::Land() {
  --in_flight_;
  if (in_flight_ == 0) pipeline_bytes_ = 0;
  return !ended_;
}

void NativeSession::OnReply(const wire::ClientReply& reply, bool reads) {
  if (reads) --reads_in_flight_;
  if (!Land()) return;
  const size_t before = outlet_->out()->size();
  door_->encoder_.AppendClientReply(reply, outlet_->out());
  if (reads) outlet_->NoteReply(outlet_->out()->size() - before);
  Send();
}

void NativeSession::OnAdmin(wire::AdminReply reply, const std::optional<wire::AdminRequest>& poll) {
  if (!Land()) return;
  if (const Status ok = poll ? MayCall(door_->options_.authority, user_, *poll, from_) : Status();
      !ok) {
    reply = {.id = reply.id, .error = ok.error()};
  }
  door_->encoder_.AppendAdminReply(reply, outlet_->out());
  Send();
}

void NativeSession::OnKeyList(const wire::KeyListReply& reply) {
  if (!Land()) return;
  door_->encoder_.AppendKeyListReply(reply, outlet_->out());
  Send();
}

}  // namespace eddy::server

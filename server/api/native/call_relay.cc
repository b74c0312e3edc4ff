#include "server/api/native/call_relay.h"

#include <string>
#include <vector>

#include "wire/admin_arguments.h"
#include "wire/codec.h"
#include "wire/frame.h"

namespace eddy::server {

namespace {

Result<std::string_view> PayloadOfRelayedFrame(std::string_view bytes) {
  const auto frame = wire::ParseFrame(bytes, wire::kPayloadBytesMax).value_or(std::nullopt);
  if (!frame) return Fail(Code::kCorruption, "a member sent a message that cannot be read");
  return frame->payload;
}

}  // namespace

void CallRelay::Admin(Route route, wire::AdminRequest request, Done<wire::AdminReply> done) {
  const RequestId id = std::exchange(request.id, {.client = kClient, .sequence = sent_ + 1});
  if (calls_.size() >= kCallsMax) {
    ++refused_;
    return done({.id = id,
                 .error = Error{Code::kBusy, "too many calls wait for other members: try again"}});
  }
  // The caller's name may have been added to arguments that were at the limit.
  if (request.arguments.size() > wire::AdminArgumentsBytesMaxOf(request.call)) {
    return done({.id = id, .error = Error{Code::kTooLarge, "the call's arguments are too long"}});
  }
  if (Status asked = ask_(route.member, request); !asked) {
    return done({.id = id, .error = std::move(asked.error())});
  }
  calls_.emplace(++sent_, Call{.route = route, .id = id, .done = std::move(done)});
}

void CallRelay::AskStatus(Route route, Done<Result<wire::NodeStatus>> done) {
  Admin(route, {.call = std::string(kStatusQuestion)},
        [done = std::move(done)](const wire::AdminReply& reply) mutable {
          if (reply.error) return done(std::unexpected(*reply.error));
          const auto payload = PayloadOfRelayedFrame(reply.data);
          auto status =
              payload ? wire::DecodeStatusReply(*payload) : std::unexpected(payload.error());
          if (!status) return done(std::unexpected(status.error()));
          done(std::move(status->second));
        });
}

void CallRelay::ListKeys(Route route, const wire::KeyListRequest& request,
                         Done<wire::KeyListReply> done) {
  wire::AdminRequest call{.id = request.id, .call = std::string(kKeyListCall)};
  wire::Encoder().AppendKeyListRequest(request, &call.arguments);
  Admin(route, std::move(call), [done = std::move(done)](const wire::AdminReply& reply) mutable {
    if (reply.error) return done({.id = reply.id, .error = reply.error});
    const auto payload = PayloadOfRelayedFrame(reply.result);
    auto keys = payload ? wire::DecodeKeyListReply(*payload) : std::unexpected(payload.error());
    if (!keys) return done({.id = reply.id, .error = keys.error()});
    done(*std::move(keys));
  });
}

void CallRelay::Forget(uint64_t session) {
  std::erase_if(calls_, [&](const auto& entry) { return entry.second.route.session == session; });
}

void CallRelay::Take(NodeId from, wire::AdminReply reply) {
  const auto found = calls_.find(reply.id.sequence);
  if (found == calls_.end() || found->second.route.member != from) return;
  Call call = std::move(found->second);
  calls_.erase(found);
  reply.id = call.id;
  call.done(std::move(reply));
}

void CallRelay::PeerDown(NodeId peer) {
  std::vector<uint64_t> lost;
  for (const auto& [sequence, call] : calls_) {
    if (call.route.member == peer) lost.push_back(sequence);
  }
  const Error error{Code::kUnavailable,
                    "the node that passed the call on lost its connection with the member"};
  for (const uint64_t sequence : lost) Take(peer, {.id = {kClient, sequence}, .error = error});
}

Result<wire::KeyListRequest> CallRelay::KeyListIn(const wire::AdminRequest& request) {
  const auto payload = PayloadOfRelayedFrame(request.arguments);
  return payload ? wire::DecodeKeyListRequest(*payload) : std::unexpected(payload.error());
}

wire::AdminReply CallRelay::AnswerWith(const wire::KeyListReply& reply) {
  wire::AdminReply answer;
  wire::Encoder().AppendKeyListReply(reply, &answer.result);
  return answer;
}

}  // namespace eddy::server

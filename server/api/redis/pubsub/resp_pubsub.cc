// Publish and subscribe. A message takes its place in the log of its client's database, or goes
// straight to the other nodes (docs/internals/decisions/connection-order.md#messages).
#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/words.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/pubsub/resp_channels.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using Kind = RespChannels::Kind;

Kind KindOf(const RespCommand& command) {
  if (command.name.starts_with('P') && command.name != "PUBLISH") return Kind::kPattern;
  const bool sharded = command.name.starts_with("SS") || command.name.starts_with("SU") ||
                       command.name.starts_with("SP");
  return sharded && command.name != "SUBSCRIBE" ? Kind::kSharded : Kind::kChannel;
}

// What stands behind a subscription: how many there are, of both kinds where they are counted
// together.
int64_t CountAll(const RespCall& call, Kind kind) {
  const RespChannels& channels = call.clients.channels();
  if (kind == Kind::kSharded) {
    return static_cast<int64_t>(channels.CountOf(&call.client, Kind::kSharded));
  }
  return static_cast<int64_t>(channels.CountOf(&call.client, Kind::kChannel) +
                              channels.CountOf(&call.client, Kind::kPattern));
}

void Tell(const RespCall& call, Kind kind, std::optional<std::string_view> name) {
  RespWriter writer = call.pipeline.Answer();
  writer.Push(3);
  writer.Bulk(call.command.LowerName());
  name ? writer.Bulk(*name) : writer.Null();
  writer.Integer(CountAll(call, kind));
}

// SSUBSCRIBE of channels that other nodes do not send here yet: it takes effect once they do.
void SubscribeWhenAnnounced(const RespCall& call) {
  // The client is touched only while its pipeline is there to take the reply.
  const auto subscribe = [client = &call.client, channels = &call.clients.channels(),
                          command = &call.command, authority = call.options.authority](
                             const std::vector<std::string>& words, RespWriter* writer) {
    const std::vector<std::string_view> views(words.begin(), words.end());
    const std::string denied = RespDenial(authority, RespAskerOf(*client), *command, views);
    if (!denied.empty()) return writer->Error(denied);
    for (const std::string& name : std::span(words).subspan(1)) {
      channels->Subscribe(client, Kind::kSharded, name);
      writer->Push(3);
      writer->Bulk("ssubscribe");
      writer->Bulk(name);
      writer->Integer(static_cast<int64_t>(channels->CountOf(client, Kind::kSharded)));
    }
  };
  call.pipeline.RunAlone(
      [subscribe, front = &call.front, interest = &call.clients.channels().interest(),
       words = std::vector<std::string>(call.arguments.begin(), call.arguments.end())](
          RespPipeline::Finish finish) {
        for (const std::string& name : std::span(words).subspan(1)) interest->Add(name);
        interest->WhenAnnounced(front->now().monotonic,
                                [subscribe, interest, words, reply = std::move(finish)] mutable {
                                  reply([&](RespWriter* writer) { subscribe(words, writer); });
                                  for (const std::string& name : std::span(words).subspan(1))
                                    interest->Remove(name);
                                });
      });
}

void RespRunSubscribe(const RespCall& call) {
  const Kind kind = KindOf(call.command);
  const auto arrives = [&](std::string_view name) {
    return call.clients.channels().interest().Receives(name);
  };
  if (kind == Kind::kSharded && !std::ranges::all_of(call.arguments.subspan(1), arrives)) {
    return SubscribeWhenAnnounced(call);
  }
  for (const std::string_view name : call.arguments.subspan(1)) {
    call.clients.channels().Subscribe(&call.client, kind, name);
    call.clients.sentinel().NoteSubscription(&call.front, name);
    Tell(call, kind, name);
  }
}

void RespRunUnsubscribe(const RespCall& call) {
  const Kind kind = KindOf(call.command);
  RespChannels& channels = call.clients.channels();
  for (const std::string_view name : call.arguments.subspan(1)) {
    channels.Unsubscribe(&call.client, kind, name);
    Tell(call, kind, name);
  }
  if (call.arguments.size() > 1) return;
  const std::vector<std::string> all = channels.Of(&call.client, kind);
  if (all.empty()) return Tell(call, kind, std::nullopt);
  for (const std::string& name : all) {
    channels.Unsubscribe(&call.client, kind, name);
    Tell(call, kind, name);
  }
}

// Whether a subscriber could tell if the message went past the log.
bool PublishNeedsLog(const RespCall& call, bool sharded) {
  if (!call.pipeline.has_log() || call.clients.closed_databases[call.client.database]) return false;
  if (call.pipeline.Awaits()) return true;
  const std::string bucket = node::BucketTable::RedisBucket(call.client.database);
  RespChannels& channels = call.clients.channels();
  const std::string_view channel = call.arguments[1];
  const bool is_only_local =
      channels.counts().connected_peers() + 1 >= call.front.layout().members().size() &&
      channels.counts().CountRemote(channel, sharded) == 0;
  if (is_only_local && (channels.Receivers(channel, sharded) == 0 || call.front.Leads(bucket))) {
    return false;
  }
  // As in Redis Cluster, the other ports publish without a majority.
  return call.client.port == RespPort::kStandalone || call.front.HasQuorum(bucket);
}

void RespRunPublish(const RespCall& call) {
  const bool sharded = call.command.name == "SPUBLISH";
  if (RespChannels::IsReserved(call.arguments[1], sharded)) {
    return call.Error(RespChannels::kReservedError);
  }
  if (PublishNeedsLog(call, sharded)) {
    return RespRunProgram(call, {.commands = {PackWords(call.arguments)}},
                          {std::string(kRespAnyKey)});
  }
  const std::string channel = RespChannels::PublishedAs(call.client, call.arguments[1]);
  const std::string_view message = call.arguments[2];
  const int64_t remote =
      call.clients.channels().RemoteReceivers(call.client, call.arguments[1], sharded);
  // A subscriber of one Redis server finds what the publisher has written before.
  const bool keeps_order = call.client.port == RespPort::kStandalone || call.pipeline.has_log();
  if (keeps_order && call.pipeline.Awaits()) {
    return call.pipeline.RunAlone([remote, front = &call.front, channels = &call.clients.channels(),
                                   publication = wire::Publication{.channel = channel,
                                                                   .message = std::string(message),
                                                                   .sharded = sharded}](
                                      RespPipeline::Finish finish) {
      if (const auto late = front->RefuseIfLate()) {
        return finish(
            [&](RespWriter* writer) { writer->Error(RespErrorText({.error = late}, false)); });
      }
      front->Publish(publication);
      const auto receivers =
          remote + channels->Deliver(publication.channel, publication.message, publication.sharded);
      finish([receivers](RespWriter* writer) { writer->Integer(receivers); });
    });
  }
  call.front.Publish({.channel = channel, .message = std::string(message), .sharded = sharded});
  call.pipeline.Answer().Integer(remote +
                                 call.clients.channels().Deliver(channel, message, sharded));
}

// PUBSUB CHANNELS, SHARDCHANNELS, NUMSUB, SHARDNUMSUB and NUMPAT: of this node.
void RespRunPubSub(const RespCall& call) {
  const RespChannels& channels = call.clients.channels();
  const bool sharded = call.command.name.find("|SHARD") != std::string_view::npos;
  const Kind kind = sharded ? Kind::kSharded : Kind::kChannel;
  RespWriter writer = call.pipeline.Answer();
  if (call.command.name == "PUBSUB|NUMPAT") {
    return writer.Integer(static_cast<int64_t>(channels.patterns()));
  }
  if (call.command.name.ends_with("NUMSUB")) {
    const auto names = call.arguments.subspan(2);
    writer.Array(2 * names.size());
    for (const std::string_view name : names) {
      writer.Bulk(name);
      writer.Integer(static_cast<int64_t>(channels.Subscribers(name, kind)));
    }
    return;
  }
  const auto matching =
      channels.Matching(call.arguments.size() > 2 ? call.arguments[2] : "*", kind);
  writer.Array(matching.size());
  for (const std::string& name : matching) writer.Bulk(name);
}

}  // namespace

std::span<const RespCommand> RespPubSubCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"PSUBSCRIBE", -2, kDoor, kNoKeys, RespRunSubscribe, "pubsub", "2.0.0",
       "Subscribes to channels that match patterns."},
      {"PUBLISH", 3, kDoor | kFast, kNoKeys, RespRunPublish, "pubsub", "2.0.0",
       "Publishes a message to subscribers on all nodes."},
      {"PUBSUB", -2, kNoFlags, kNoKeys, nullptr, "pubsub", "2.8.0",
       "Inspects subscriptions on this node."},
      {"PUBSUB|CHANNELS", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Lists the channels with subscribers on this node."},
      {"PUBSUB|NUMPAT", 2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Counts the pattern subscriptions on this node."},
      {"PUBSUB|NUMSUB", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Counts the subscribers of channels on this node."},
      {"PUBSUB|SHARDCHANNELS", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "7.0.0",
       "Lists the shard channels with subscribers on this node."},
      {"PUBSUB|SHARDNUMSUB", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "7.0.0",
       "Counts the subscribers of shard channels on this node."},
      {"PUNSUBSCRIBE", -1, kDoor, kNoKeys, RespRunUnsubscribe, "pubsub", "2.0.0",
       "Unsubscribes from patterns."},
      {"SPUBLISH", 3, kDoor | kFast, kNoKeys, RespRunPublish, "pubsub", "7.0.0",
       "Publishes a message to a shard channel."},
      {"SSUBSCRIBE", -2, kDoor, kNoKeys, RespRunSubscribe, "pubsub", "7.0.0",
       "Subscribes to shard channels."},
      {"SUBSCRIBE", -2, kDoor, kNoKeys, RespRunSubscribe, "pubsub", "2.0.0",
       "Subscribes to channels."},
      {"SUNSUBSCRIBE", -1, kDoor, kNoKeys, RespRunUnsubscribe, "pubsub", "7.0.0",
       "Unsubscribes from shard channels."},
      {"UNSUBSCRIBE", -1, kDoor, kNoKeys, RespRunUnsubscribe, "pubsub", "2.0.0",
       "Unsubscribes from channels."},
  });
  return kCommands;
}

}  // namespace eddy::server

// Publish and subscribe. A message takes its place in the log of its client's database, or goes
// straight to the other nodes (node/features/log/messages/log_messages.h).
#include <array>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "node/features/commands/write_size.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/pubsub/resp_channels.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_handlers.h"
#include "storage/identity.h"

namespace eddy::server {

namespace {

using Kind = RespChannels::Kind;

Kind KindOf(const RespCommand& command) {
  if (command.name.starts_with('P') && command.name != "PUBLISH") return Kind::kPattern;
  const bool sharded = command.name.starts_with("SS") || command.name.starts_with("SU") ||
                       command.name.starts_with("SP");
  return sharded && command.name != "SUBSCRIBE" ? Kind::kSharded : Kind::kChannel;
}

void RespRunSubscribe(const RespCall& call) {
  call.clients.subscriptions().Run(call, KindOf(call.command), /*subscribes=*/true);
}

void RespRunUnsubscribe(const RespCall& call) {
  call.clients.subscriptions().Run(call, KindOf(call.command), /*subscribes=*/false);
}

bool MessagesUseLog(const RespCall& call) {
  return call.pipeline.has_log() && !call.clients.closed_databases[call.client.database];
}

// Whether no subscriber could tell if this node alone handled the message.
bool PublishStaysHere(const RespCall& call, bool sharded) {
  RespChannels& channels = call.clients.channels();
  const std::string_view channel = call.arguments[1];
  return !call.pipeline.Awaits() &&
         (channels.Receivers(channel, sharded) == 0 ||
          call.front.Leads(node::BucketTable::RedisBucket(call.client.database))) &&
         channels.counts().ProvesNoneRemote(channel, sharded, call.front.layout(),
                                            call.front.now().monotonic);
}

// As in Redis Cluster, the other ports publish without a majority.
bool PublishNeedsLog(const RespCall& call) {
  return call.pipeline.Awaits() || call.client.port == RespPort::kStandalone ||
         call.front.HasQuorum(node::BucketTable::RedisBucket(call.client.database));
}

void RespRunPublish(const RespCall& call) {
  const bool sharded = call.command.name == "SPUBLISH";
  if (RespChannels::IsReserved(call.arguments[1], sharded)) {
    return call.Error(RespChannels::kReservedError);
  }
  const std::string channel = RespChannels::PublishedAs(call.client, call.arguments[1]);
  const std::string_view message = call.arguments[2];
  if (MessagesUseLog(call) && PublishStaysHere(call, sharded)) {
    const int64_t receivers = call.clients.channels().Deliver(channel, message, sharded);
    return call.pipeline.Answer().Integer(receivers);
  }
  if (MessagesUseLog(call) && PublishNeedsLog(call)) {
    return RespRunProgram(call, {.commands = {PackWords(call.arguments)}},
                          {std::string(kRespAnyKey)});
  }
  const int64_t remote =
      call.clients.channels().RemoteReceivers(call.client, call.arguments[1], sharded);
  // A subscriber finds what the publisher has written before.
  if (call.pipeline.Awaits()) {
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

// PUBSUB CHANNELS, SHARDCHANNELS, NUMSUB, SHARDNUMSUB and NUMPAT, by what this node knows.
void WritePubSubReply(const RespChannels& channels, const RespCommand& command,
                      std::span<const std::string_view> words, bool of_all_nodes,
                      RespWriter* writer) {
  if (command.name == "PUBSUB|NUMPAT") {
    return writer->Integer(std::ssize(channels.Matching("*", Kind::kPattern, of_all_nodes)));
  }
  const Kind kind = command.name.contains("|SHARD") ? Kind::kSharded : Kind::kChannel;
  if (command.name.ends_with("NUMSUB")) {
    writer->Array(2 * (words.size() - 2));
    for (const std::string_view name : words.subspan(2)) {
      writer->Bulk(name);
      writer->Integer(static_cast<int64_t>(channels.Subscribers(name, kind, of_all_nodes)));
    }
    return;
  }
  const auto matching = channels.Matching(words.size() > 2 ? words[2] : "*", kind, of_all_nodes);
  writer->Array(matching.size());
  for (const std::string& name : matching) writer->Bulk(name);
}

// Only the leader is sure to know of every confirmed subscription. A client that cannot reach it
// gets this node's answer, because PUBSUB needs no majority.
RespSteps AskLeaderForPubSub(RespSteps::Way way, const RespChannels* channels,
                             RespProgram program) {
  wire::ClientRequest request = RespRequestOfViews(program, {&kRespAnyKey, 1});
  node::ForbidGrowth(&request);
  const auto replies = co_await way.Ask(std::move(request));
  way.Finish([&](RespWriter* writer) {
    if (!replies[0].error) return writer->Raw(replies[0].result);
    const std::vector<std::string_view> words = *UnpackWords(program.commands[0]);
    WritePubSubReply(*channels, *FindRespCommand(words), words, /*of_all_nodes=*/true, writer);
  });
}

void RespRunPubSub(const RespCall& call) {
  const RespChannels& channels = call.clients.channels();
  const bool is_standalone = call.client.port == RespPort::kStandalone;
  if (is_standalone && MessagesUseLog(call) &&
      call.front.HasQuorum(node::BucketTable::RedisBucket(call.client.database))) {
    return RespRunInOrder(
        call, RespProgramOf(call, {.commands = {PackWords(call.arguments)}}),
        {std::string(kRespAnyKey)},
        [&](RespProgram program, const std::vector<std::string>& /*keys*/) {
          return StepsOf(call, AskLeaderForPubSub, &channels, std::move(program));
        },
        /*prefers_alone=*/true);
  }
  RespWriter writer = call.pipeline.Answer();
  WritePubSubReply(channels, call.command, call.arguments,
                   RespChannels::CountsAllNodes(call.client), &writer);
}

}  // namespace

std::span<const RespCommand> RespPubSubCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"PSUBSCRIBE", -2, kDoor, kNoKeys, RespRunSubscribe, "pubsub", "2.0.0",
       "Subscribes to channels that match patterns."},
      {"PUBLISH", 3, kDoor | kFast, kNoKeys, RespRunPublish, "pubsub", "2.0.0",
       "Publishes a message to subscribers on all nodes."},
      {"PUBSUB", -2, kNoFlags, kNoKeys, nullptr, "pubsub", "2.8.0", "Inspects subscriptions."},
      {"PUBSUB|CHANNELS", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Lists the channels with subscribers."},
      {"PUBSUB|NUMPAT", 2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Counts the pattern subscriptions."},
      {"PUBSUB|NUMSUB", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "2.8.0",
       "Counts the subscribers of channels."},
      {"PUBSUB|SHARDCHANNELS", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "7.0.0",
       "Lists the shard channels with subscribers."},
      {"PUBSUB|SHARDNUMSUB", -2, kDoor, kNoKeys, RespRunPubSub, "pubsub", "7.0.0",
       "Counts the subscribers of shard channels."},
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

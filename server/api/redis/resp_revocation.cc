#include "server/api/redis/resp_revocation.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_transaction.h"
#include "server/api/redis/programs/resp_wait.h"
#include "server/api/redis/resp_access.h"

namespace eddy::server {

namespace {

using CommandWords = std::vector<std::string>;

// The commands by which the client has asked for everything that is pushed to it.
std::vector<CommandWords> StandingCommandsOf(const RespClient& client, RespClients* clients) {
  using enum RespChannels::Kind;
  std::vector<CommandWords> commands;
  for (const auto& [kind, name] :
       {std::pair(kChannel, "SUBSCRIBE"), {kPattern, "PSUBSCRIBE"}, {kSharded, "SSUBSCRIBE"}}) {
    for (std::string& channel : clients->channels().Of(&client, kind)) {
      commands.push_back({name, std::move(channel)});
    }
  }
  if (client.is_monitor) commands.push_back({"MONITOR"});
  if (clients->tracking().ModeOf(client) != nullptr)
    commands.push_back({"CLIENT", "TRACKING", "ON"});
  return commands;
}

void ReviewConnection(Authority* authority, bool revoked, RespClients* clients,
                      RespClient* client) {
  RespPipeline& pipeline = *client->pipeline;
  for (const CommandWords& command : StandingCommandsOf(*client, clients)) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    if (revoked ||
        !RespDenial(authority, RespAskerOf(*client), *FindRespCommand(words), words).empty()) {
      RespGiveUpWait(client);
      return pipeline.Close();
    }
  }
  if (revoked && client->user == kDefaultUser) {
    // It stays open, because the operator who turns `default` off logs in on it next.
    client->user.clear();
  } else if (revoked) {
    // Commands under way are answered first: one of them may be the ACL DELUSER itself.
    pipeline.AnswerAndClose({});
  }
  if (client->transaction != nullptr) client->transaction->rights_changed = true;
  if (client->waits == nullptr) return;
  // They were checked when they arrived, which may be long ago.
  pipeline.RefuseQueued("the access rules changed while it was blocked");
  client->waits->CheckRights(authority);
}

}  // namespace

void RespReviewConnections(Authority* authority, const RevokedUsers& revoked,
                           RespClients* clients) {
  for (const auto& [id, client] : clients->clients()) {
    if (client->pipeline->closed()) continue;
    ReviewConnection(authority, revoked.contains(client->user), clients, client);
  }
}

}  // namespace eddy::server

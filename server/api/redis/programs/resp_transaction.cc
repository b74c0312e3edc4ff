// MULTI, EXEC, DISCARD, WATCH and UNWATCH.
#include "server/api/redis/programs/resp_transaction.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "server/api/redis/programs/resp_eval.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

// Of one transaction or script.
constexpr size_t kCommandsMax = 100'000;
// It goes to another node in one message.
constexpr size_t kTransactionBytesMax = 2 * kValueBytesMax;

bool IsOpen(const RespClient& client) {
  return client.transaction != nullptr && client.transaction->open;
}

RespTransaction& TransactionOf(RespClient* client) {
  if (client->transaction == nullptr) client->transaction = std::make_shared<RespTransaction>();
  return *client->transaction;
}

// The connection may be gone before the keys are read, so it holds the transaction itself.
RespSteps Watch(RespSteps::Way way, std::shared_ptr<RespTransaction> transaction,
                std::vector<std::string> keys) {
  std::vector<wire::ClientRequest> looks;
  for (const std::string& key : keys) looks.push_back(way.Command(key, {"EDDY.REVISION"}));
  const auto states = co_await way.Ask(std::move(looks));
  if (way.Failed(states)) co_return;
  for (size_t i = 0; i < keys.size(); ++i) {
    transaction->watched.push_back({keys[i], states[i].result});
  }
  --transaction->watches_missing;
  way.Ok();
}

// As RespProgram::on_commit. The transaction runs at its keys' leader, which lacks the connection.
std::function<void()> EffectOnConnection(const RespCall& call, const RespTransaction& transaction) {
  bool has_effect = false;
  std::optional<std::string> name;
  for (size_t i = 0; i < transaction.commands.size(); ++i) {
    has_effect |= RespIsOnlyForTransactions(*transaction.sent_as[i]);
    if (transaction.sent_as[i]->name != "CLIENT|SETNAME") continue;
    const std::string_view given = UnpackWords(transaction.commands[i])->at(2);
    if (RespIsClientName(given)) name = given;
  }
  if (!has_effect) return nullptr;
  return [clients = &call.clients.clients(), id = call.client.id, name] {
    const auto client = clients->find(id);
    if (name && client != clients->end()) client->second->name = *name;
  };
}

// Empty: the client may still run all that it has queued.
std::string DenialOfQueued(const RespCall& call, const RespTransaction& transaction) {
  if (!transaction.rights_changed) return {};
  for (size_t i = 0; i < transaction.commands.size(); ++i) {
    const std::vector<std::string_view> words = *UnpackWords(transaction.commands[i]);
    std::string denied = RespDenial(call.options.authority, RespAskerOf(call.client),
                                    *transaction.sent_as[i], words);
    if (!denied.empty()) return denied;
  }
  return {};
}

}  // namespace

bool RespIsQueued(const RespClient& client, const RespCommand& command) {
  static constexpr auto kEnds =
      std::to_array<std::string_view>({"DISCARD", "EXEC", "MULTI", "QUIT", "RESET", "WATCH"});
  return IsOpen(client) && std::ranges::find(kEnds, command.name) == kEnds.end();
}

size_t RespTransactionBytes(const RespClient& client) {
  constexpr size_t kBytesOfEntry = 64;
  const RespTransaction* const held = client.transaction.get();
  if (held == nullptr) return 0;
  return held->bytes + held->watched_bytes +
         kBytesOfEntry * (held->commands.size() + held->keys.size() + 2 * held->watched.size());
}

void RespDropQueued(RespClient* client) {
  if (IsOpen(*client)) *client->transaction = {.open = true, .spoilt = true};
}

bool RespQueue(const RespCall& call) {
  if (!RespIsQueued(call.client, call.command)) return false;
  RespTransaction& transaction = *call.client.transaction;
  const auto refuse = [&](std::string_view error) {
    RespDropQueued(&call.client);
    call.Error(error);
    return true;
  };
  if (!RespIsForPrograms(call.command)) {
    return refuse(fmt::format("ERR {} is not allowed in a transaction", call.command.LowerName()));
  }
  if (call.command.name == "SELECT" && !RespSelectsOwnDatabase(call.client, call.arguments[1])) {
    return refuse("ERR a transaction stays in its database: SELECT before MULTI");
  }
  if (transaction.commands.size() >= kCommandsMax) {
    return refuse(fmt::format("ERR a transaction has {} commands at most", kCommandsMax));
  }
  auto packed = RespIsScript(call.command) ? RespPackScript(call) : PackWords(call.arguments);
  if (!packed) return refuse(packed.error().text);
  transaction.bytes += packed->size();
  const std::vector<RespKey> keys = RespKeysOf(call.command, call.arguments);
  for (const RespKey& key : keys) transaction.bytes += key.key.size();
  if (transaction.bytes > kTransactionBytesMax) {
    return refuse(fmt::format("ERR a transaction has {} MiB at most", kTransactionBytesMax >> 20));
  }
  for (const RespKey& key : keys) transaction.keys.emplace_back(key.key);
  transaction.commands.push_back(*std::move(packed));
  transaction.sent_as.push_back(&call.command);
  if (transaction.spoilt) RespDropQueued(&call.client);
  call.pipeline.Answer().Simple("QUEUED");
  return true;
}

void RespSpoil(RespClient* client) {
  if (IsOpen(*client)) client->transaction->spoilt = true;
}

void RespNoteRefusedWatch(RespClient* client) { ++TransactionOf(client).watches_missing; }

bool RespSelectsOwnDatabase(const RespClient& client, std::string_view index) {
  const auto number = types::ParseInteger(index);
  return number && *number >= 0 && *number < node::BucketTable::kRedisDatabases &&
         RespDatabaseAt(client.port, *number) == client.database;
}

static void RespRunMulti(const RespCall& call) {
  if (IsOpen(call.client)) return call.Error("ERR MULTI calls can not be nested");
  TransactionOf(&call.client).open = true;
  call.Ok();
}

static void RespRunDiscard(const RespCall& call) {
  if (!IsOpen(call.client)) return call.Error("ERR DISCARD without MULTI");
  call.client.transaction.reset();
  call.Ok();
}

static void RespRunExec(const RespCall& call) {
  if (!IsOpen(call.client)) return call.Error("ERR EXEC without MULTI");
  const auto transaction = std::exchange(call.client.transaction, nullptr);
  if (transaction->spoilt) {
    return call.Error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (const std::string denied = DenialOfQueued(call, *transaction); !denied.empty()) {
    return call.Error(denied + "; the rights changed after MULTI, so the transaction is discarded");
  }
  transaction->watched_in.erase(call.client.database);
  if (!transaction->watched_in.empty()) {
    return call.Error("EXECABORT a transaction stays in its database: SELECT before WATCH");
  }
  // As if a key had changed, so that the client begins again.
  if (transaction->watches_missing > 0) return call.pipeline.Answer().NoArray();
  // Their time is that of EXEC.
  for (const RespCommand* queued : transaction->sent_as) call.clients.times().Count(*queued, {});
  std::function<void()> on_commit = EffectOnConnection(call, *transaction);
  std::vector<std::string> keys = std::move(transaction->keys);
  for (const RespWatched& watched : transaction->watched) keys.push_back(watched.key);
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  RespRunProgram(call,
                 {.is_transaction = true,
                  .watched = std::move(transaction->watched),
                  .commands = std::move(transaction->commands),
                  .on_commit = std::move(on_commit)},
                 std::move(keys));
}

static void RespRunWatch(const RespCall& call) {
  if (IsOpen(call.client)) return call.Error("ERR WATCH inside MULTI is not allowed");
  const auto keys = call.arguments.subspan(1);
  TransactionOf(&call.client).watched_in.insert(call.client.database);
  for (const std::string_view key : keys) call.client.transaction->watched_bytes += key.size();
  ++call.client.transaction->watches_missing;
  RunSteps(call, Watch, call.client.transaction,
           std::vector<std::string>(keys.begin(), keys.end()));
}

static void RespRunUnwatch(const RespCall& call) {
  call.client.transaction.reset();
  call.Ok();
}

std::span<const RespCommand> RespTransactionCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"DISCARD", 1, kDoor | kFast, kNoKeys, RespRunDiscard, "transactions", "2.0.0",
       "Discards a transaction."},
      {"EXEC", 1, kNoFlags, kNoKeys, RespRunExec, "transactions", "1.2.0", "Runs a transaction."},
      {"MULTI", 1, kDoor | kFast, kNoKeys, RespRunMulti, "transactions", "1.2.0",
       "Begins a transaction."},
      {"UNWATCH", 1, kDoor | kFast, kNoKeys, RespRunUnwatch, "transactions", "2.2.0",
       "Stops watching all keys."},
      {"WATCH", -2, kFast, kAllKeys, RespRunWatch, "transactions", "2.2.0",
       "Makes the next EXEC abort if one of the keys changes."},
  });
  return kCommands;
}

}  // namespace eddy::server

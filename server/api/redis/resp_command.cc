#include "server/api/redis/resp_command.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text/name_table.h"
#include "base/text/text.h"
#include "model/types/run.h"
#include "server/api/redis/commands/resp_dump.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_other_commands.h"
#include "server/api/redis/resp_secrets.h"

namespace eddy::server {

namespace {

RespHandler HandlerOnKey(const types::Command& command) {
  if (command.name == "DUMP") return RespRunDump;
  return command.name == "RESTORE" ? RespRunRestore : RespRunOnKey;
}

std::vector<RespCommand> CollectRespCommands() {
  std::vector<RespCommand> all;
  for (const auto table :
       {RespAclCommands(),        RespBitOpCommands(),         RespBlockingCommands(),
        RespCachingCommands(),    RespClusterCommands(),       RespConnectionCommands(),
        RespDataCommands(),       RespEddyCommands(),          RespEvalCommands(),
        RespFunctionCommands(),   RespGeoCommands(),           RespHyperLogLogCommands(),
        RespInfoCommands(),       RespIntrospectionCommands(), RespLcsCommands(),
        RespListMoveCommands(),   RespMultiKeyCommands(),      RespMonitorCommands(),
        RespMoveCommands(),       RespPubSubCommands(),        RespSentinelCommands(),
        RespSetAlgebraCommands(), RespSlowLogCommands(),       RespSnapshotCommands(),
        RespSortCommands(),       RespStreamCommands(),        RespTransactionCommands(),
        RespUsersCommands(),      RespWalkCommands()}) {
    all.insert(all.end(), table.begin(), table.end());
  }
  for (const types::Command* command : types::Commands()) {
    if ((command->flags & RespCommand::kStep) == 0)
      all.emplace_back(*command, HandlerOnKey(*command));
  }
  std::ranges::sort(all, {}, &RespCommand::name);
  CHECK(std::ranges::adjacent_find(all, {}, &RespCommand::name) == all.end());
  return all;
}

constexpr std::string_view kWhyNoLayout =
    "the ring's layout is not changed through this port; use eddyctl";
constexpr std::string_view kWhyNoOperator =
    "clients cannot do this; see the configuration file and eddyctl";
constexpr std::string_view kWhyNoMemory = "use INFO memory, MEMORY USAGE or eddyctl doctor";
constexpr std::string_view kWhyNoModules =
    "Eddy has no modules; use FUNCTION LOAD for your own code";
constexpr std::string_view kWhyNoSentinel =
    "every node is a Sentinel and needs no configuration; see sentinel_names in [listeners] and "
    "eddyctl status";
constexpr std::string_view kWhyNoShards =
    "every node is a master of some slots and a replica of others; use CLUSTER SHARDS or eddyctl "
    "status";
constexpr std::string_view kWhyNoSketch = "it tests Redis's internals; use PFCOUNT or DUMP";
constexpr std::string_view kWhyNoSwap =
    "each database is a separate bucket; use MOVE key n to move a key";
constexpr std::string_view kWhyNoUsers =
    "users are stored in the cluster, not in a file; every change is already durable";

struct AbsentCommand {
  std::string_view name;
  std::string_view why;
};

constexpr auto kAbsent = std::to_array<AbsentCommand>({
    {"ACL|LOAD", kWhyNoUsers},
    {"ACL|SAVE", kWhyNoUsers},
    {"BGREWRITEAOF",
     "Eddy rewrites its files by itself; to free disk space now, use eddyctl compact"},
    {"CLUSTER|ADDSLOTS", kWhyNoLayout},
    {"CLUSTER|ADDSLOTSRANGE", kWhyNoLayout},
    {"CLUSTER|BUMPEPOCH", kWhyNoLayout},
    {"CLUSTER|COUNT-FAILURE-REPORTS", kWhyNoShards},
    {"CLUSTER|DELSLOTS", kWhyNoLayout},
    {"CLUSTER|DELSLOTSRANGE", kWhyNoLayout},
    {"CLUSTER|FAILOVER", kWhyNoLayout},
    {"CLUSTER|FLUSHSLOTS", kWhyNoLayout},
    {"CLUSTER|FORGET", kWhyNoLayout},
    {"CLUSTER|LINKS", kWhyNoShards},
    {"CLUSTER|MEET", kWhyNoLayout},
    {"CLUSTER|REPLICAS", kWhyNoShards},
    {"CLUSTER|REPLICATE", kWhyNoLayout},
    {"CLUSTER|RESET", kWhyNoLayout},
    {"CLUSTER|SAVECONFIG", kWhyNoLayout},
    {"CLUSTER|SET-CONFIG-EPOCH", kWhyNoLayout},
    {"CLUSTER|SETSLOT", kWhyNoLayout},
    {"CLUSTER|SLAVES", kWhyNoShards},
    {"COMMAND|GETKEYSANDFLAGS", "use COMMAND GETKEYS, or ACL DRYRUN to test permissions"},
    {"CONFIG|REWRITE", kWhyNoOperator},
    {"DEBUG", kWhyNoOperator},
    {"FAILOVER", kWhyNoLayout},
    {"LATENCY|GRAPH", "use LATENCY HISTORY"},
    {"LOLWUT", "for the version, use INFO server"},
    {"MEMORY|DOCTOR", kWhyNoMemory},
    {"MEMORY|MALLOC-STATS", kWhyNoMemory},
    {"MEMORY|PURGE", kWhyNoMemory},
    {"MIGRATE", "use DUMP here and RESTORE on the other server, or redis-cli --rdb for all keys"},
    {"MODULE|LOAD", kWhyNoModules},
    {"MODULE|LOADEX", kWhyNoModules},
    {"MODULE|UNLOAD", kWhyNoModules},
    {"PFDEBUG", kWhyNoSketch},
    {"PFSELFTEST", kWhyNoSketch},
    {"PSYNC", "Eddy cannot feed a Redis replica; copy the data with redis-cli --rdb"},
    {"RESTORE-ASKING", "use RESTORE, because every node accepts every key"},
    {"SAVE",
     "writes are already on disk; for a copy, use eddyctl backup create or redis-cli --rdb"},
    {"SCRIPT|DEBUG", "debug the script on a Redis server, or return values from it"},
    {"SENTINEL|CONFIG", kWhyNoSentinel},
    {"SENTINEL|DEBUG", kWhyNoSentinel},
    {"SENTINEL|FLUSHCONFIG", kWhyNoSentinel},
    {"SENTINEL|INFO-CACHE", kWhyNoSentinel},
    {"SENTINEL|IS-MASTER-DOWN-BY-ADDR", kWhyNoSentinel},
    {"SENTINEL|MONITOR", kWhyNoSentinel},
    {"SENTINEL|MYID", kWhyNoSentinel},
    {"SENTINEL|PENDING-SCRIPTS", kWhyNoSentinel},
    {"SENTINEL|REMOVE", kWhyNoSentinel},
    {"SENTINEL|RESET", kWhyNoSentinel},
    {"SENTINEL|SET", kWhyNoSentinel},
    {"SENTINEL|SIMULATE-FAILURE", kWhyNoSentinel},
    {"SHUTDOWN", kWhyNoOperator},
    {"SWAPDB", kWhyNoSwap},
});
static_assert(std::ranges::is_sorted(kAbsent, {}, &AbsentCommand::name));

constexpr size_t kShownBytesMax = 128;

// One or two words as the tables have them, without allocating.
class TableName {
 public:
  explicit TableName(std::string_view word) { Append(word); }

  void AppendSubcommand(std::string_view word) {
    Append("|");
    Append(word);
  }
  // Empty for what is longer than any name.
  std::string_view view() const {
    return fits_ ? std::string_view(bytes_.data(), size_) : std::string_view();
  }

 private:
  void Append(std::string_view word) {
    fits_ = fits_ && word.size() <= bytes_.size() - size_;
    if (!fits_) return;
    for (const char c : word) {
      bytes_[size_++] = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    }
  }

  std::array<char, 32> bytes_;
  size_t size_ = 0;
  bool fits_ = true;
};

template <class Table>
auto Find(const Table& table, std::string_view name) -> decltype(table.data()) {
  const auto found =
      std::ranges::lower_bound(table, name, {}, [](const auto& row) { return row.name; });
  return found == table.end() || found->name != name ? nullptr : &*found;
}

// For every command of every client.
const RespCommand* FindByHash(std::string_view name) {
  static const auto kByName = [] {
    NameTable<RespCommand> all;
    for (const RespCommand& command : RespCommands()) all.Add(&command);
    return all;
  }();
  return kByName.Find(name);
}

bool HasSubcommands(const RespCommand& command) {
  const RespCommand* next = &command + 1;
  return next != std::to_address(RespCommands().end()) && next->name.size() > command.name.size() &&
         next->name.starts_with(command.name) && next->name[command.name.size()] == '|';
}

}  // namespace

bool RespCommand::TakesArguments(size_t words) const {
  const auto count = static_cast<int>(std::min(words, size_t{INT32_MAX}));
  return arity < 0 ? count >= -arity : count == arity;
}

std::string RespCommand::LowerName() const { return LowerCase(name); }

std::span<const RespCommand> RespCommands() {
  static const std::vector<RespCommand> kAll = CollectRespCommands();
  return kAll;
}

const RespCommand* FindRespCommand(std::span<const std::string_view> words) {
  const RespCommand* command = words[0].contains('|') ? nullptr : FindByHash(words[0]);
  if (command == nullptr || words.size() < 2 || !HasSubcommands(*command)) return command;
  TableName name(words[0]);
  name.AppendSubcommand(words[1]);
  return FindByHash(name.view());
}

bool IsRespCommandName(std::string_view name) {
  const std::string_view first = name.substr(0, name.find('|'));
  const TableName whole(name);
  const RespCommand* const container = Find(RespCommands(), TableName(first).view());
  const bool names_argument = container != nullptr && !HasSubcommands(*container);  // select|0
  return names_argument || Find(RespCommands(), whole.view()) != nullptr ||
         Find(kAbsent, whole.view()) != nullptr ||
         Find(kAbsent, TableName(first).view()) != nullptr || IsOtherRedisCommand(name);
}

std::string RespUnknownCommandText(std::span<const std::string_view> words) {
  TableName name(words[0]);
  const AbsentCommand* absent = Find(kAbsent, name.view());
  const bool is_container = absent == nullptr && Find(RespCommands(), name.view()) != nullptr;
  if (is_container && words.size() > 1) {
    name.AppendSubcommand(words[1]);
    absent = Find(kAbsent, name.view());
  }
  if (absent != nullptr) {
    std::string shown(absent->name);
    std::ranges::replace(shown, '|', ' ');
    return fmt::format("ERR {} is not supported: {}", shown, absent->why);
  }
  if (is_container && words.size() > 1) {
    const std::string_view typed = words[1].substr(0, words[1].find(' '));
    return fmt::format("ERR unknown subcommand '{}' of {}", typed.substr(0, kShownBytesMax),
                       Find(RespCommands(), TableName(words[0]).view())->name);
  }
  // A whole line in one word, "AUTH secret", is a common mistake.
  const std::string_view typed = words[0].substr(0, words[0].find(' '));
  std::string text = fmt::format("ERR unknown command '{}{}', with args beginning with: ",
                                 typed.substr(0, kShownBytesMax), typed == words[0] ? "" : " ...");
  const size_t secrets = RespSecretsFrom(nullptr, words);
  for (size_t i = 1; i < words.size() && text.size() < 2 * kShownBytesMax; ++i) {
    text += fmt::format("'{}' ", i < secrets ? words[i].substr(0, kShownBytesMax) : kRespRedacted);
  }
  return text;
}

}  // namespace eddy::server

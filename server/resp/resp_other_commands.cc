#include "server/resp/resp_other_commands.h"

#include <string>

#include "base/text.h"

namespace eddy::server {

namespace {

// A name without a subcommand stands for all of its subcommands.
constexpr std::string_view kOtherCommands =
    " acl|help arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems "
    "arlen armget armset arnext arop arring arscan arseek arset client|capa client|help "
    "client|import-source cluster|addslotsrange cluster|bumpepoch "
    "cluster|count-failure-reports cluster|delslotsrange cluster|flushslots cluster|help "
    "cluster|links cluster|migration cluster|myshardid cluster|replicas cluster|saveconfig "
    "cluster|set-config-epoch cluster|slaves cluster|slot-stats cluster|syncslots commandlog "
    "command|getkeysandflags command|help config|help hgetdel hgetex host: hotkeys hsetex "
    "increx lastsave latency|graph lolwut memory|doctor memory|malloc-stats memory|purge "
    "memory|stats migrate module msetex pfdebug pfselftest post psync pubsub|help replconf "
    "restore-asking script|debug script|help script|show sentinel sflush stralgo sync "
    "trimslots vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem "
    "vsetattr vsim waitaof xackdel xcfgset xdelex xidmprecord xnack ";

bool IsListedAsOther(const std::string& name) {
  return !name.contains(' ') && kOtherCommands.contains(" " + name + " ");
}

}  // namespace

bool IsOtherRedisCommand(std::string_view name) {
  const std::string lower = LowerCase(name);
  // Modules name their commands JSON.GET, FT.SEARCH and so on.
  const bool of_module = lower.contains('.') && !lower.starts_with("eddy.");
  return of_module || IsListedAsOther(lower) || IsListedAsOther(lower.substr(0, lower.find('|')));
}

}  // namespace eddy::server

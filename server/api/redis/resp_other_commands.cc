#include "server/api/redis/resp_other_commands.h"

#include <string>

#include "base/text/text.h"

namespace eddy::server {

namespace {

// A name without a subcommand stands for all of its subcommands.
constexpr std::string_view kOtherCommands =
    " arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
    "armset arnext arop arring arscan arseek arset client|import-source "
    "cluster|migration cluster|slot-stats cluster|syncslots commandlog host: "
    "hotkeys increx post script|show sflush stralgo trimslots vadd vcard vdim vemb "
    "vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim xcfgset "
    "xidmprecord xnack ";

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

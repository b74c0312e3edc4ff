#include "tools/ctl/backup/import_functions.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include <fmt/format.h>

#include "base/text/text.h"
#include "model/rdb/file.h"
#include "tools/ctl/cluster_access.h"
#include "tools/ctl/session.h"
#include "tools/migrate/redis_client.h"

namespace eddy::tools {

namespace {

Result<std::shared_ptr<RedisClient>> OpenOwnRedisPort(const GlobalOptions& global,
                                                      const Wait& wait) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  RedisAccess access{.tls = global.tls, .wait = wait};
  if (!global.password.empty())
    access.logins = {{.user = global.user, .password = global.password}};
  Result<std::shared_ptr<RedisClient>> node = Fail(Code::kUnavailable, "no node has a Redis port");
  for (const wire::MemberStatus& member : status->members) {
    if (!member.reachable || member.doors.resp == 0) continue;
    const auto port = global.access->FindPort(global, member, wire::PortSwitch::Protocol::kRedis);
    if (port) access.preamble = port->preamble;
    node = port ? RedisClient::Open(port->address, access) : std::unexpected(port.error());
    if (node || node.error().code == Code::kDenied) break;
  }
  return node;
}

Status LoadFunctionLibrary(RedisClient* node, const std::vector<std::string>& present,
                           const std::string& code, bool dry_run) {
  const std::string_view name = rdb::LibraryName(code);
  if (std::ranges::find(present, name, rdb::LibraryName) != present.end()) {
    return Fail(Code::kConflict,
                "the cluster has other code under this name. To replace it, remove it with "
                "FUNCTION DELETE and import again");
  }
  if (dry_run) return {};
  const auto loaded = node->Ask({"FUNCTION", "LOAD", code});
  if (!loaded) return std::unexpected(loaded.error());
  return {};
}

}  // namespace

uint64_t ImportFunctions(const GlobalOptions& global, const std::vector<std::string>& libraries,
                         bool dry_run, const Wait& wait, std::vector<std::string>* left_out) {
  if (libraries.empty()) return 0;
  const auto node = OpenOwnRedisPort(global, wait);
  const Result<RedisReply> listed =
      node ? (*node)->Ask({"FUNCTION", "LIST", "WITHCODE"}) : std::unexpected(node.error());
  const std::vector<std::string> present = LibrariesInFunctionList(listed.value_or(RedisReply()));
  uint64_t count = 0;
  for (const std::string& code : libraries) {
    if (std::ranges::find(present, code) != present.end()) continue;
    const Status loaded = listed ? LoadFunctionLibrary(node->get(), present, code, dry_run)
                                 : std::unexpected(listed.error());
    if (loaded) {
      ++count;
    } else {
      left_out->push_back(fmt::format("the function library {}: {}", Quoted(rdb::LibraryName(code)),
                                      loaded.error().text));
    }
  }
  return count;
}

}  // namespace eddy::tools

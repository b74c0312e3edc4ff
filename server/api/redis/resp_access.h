// What the RESP door asks of the authority: each command by its row in the table, so that none can
// be without a check.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_command.h"
#include "server/auth/acl/user.h"
#include "server/auth/authority.h"

namespace eddy::server {

// Its name and categories, which are those of Redis 7.
const access::Command& AccessOf(const RespCommand& command);

// A key among the words of a command, and what that does with it.
struct RespKey {
  std::string_view key;
  access::Touch touch = access::Touch::kReads;
};
// The key that an option STORE names, which SORT and GEORADIUS have.
std::optional<std::string_view> RespStoredKey(const RespCommand& command,
                                              std::span<const std::string_view> words);
std::vector<RespKey> RespKeysOf(const RespCommand& command,
                                std::span<const std::string_view> words);

// The permission that the first key needs, for a command that comes by another protocol.
access::Touch RespPermissionOf(const RespCommand& command, std::span<const std::string_view> words);

struct RespAsker {
  Caller caller;
  uint32_t database = 0;
  RespPort port = RespPort::kCluster;
};
RespAsker RespAskerOf(const RespClient& client);

// Empty: the command may run. Otherwise the error, with Redis's own first word.
std::string RespDenial(Authority* authority, const RespAsker& asker, const RespCommand& command,
                       std::span<const std::string_view> words);
// The same for ACL DRYRUN: whether the user is on does not matter, and nothing is noted.
std::string RespDryRun(std::string_view name, const access::User& user, const RespAsker& asker,
                       const RespCommand& command, std::span<const std::string_view> words);
// Which keys of the client's database it may see the names of; null: all.
std::function<bool(std::string_view key)> RespVisible(const Authority* authority,
                                                      const RespAsker& asker);
std::function<bool(std::string_view key)> RespVisible(const RespCall& call);
// Makes the connection that user's, or answers why not: false.
bool RespLogIn(const RespCall& call, std::string_view user, std::string_view password);
// Of an error of the authority's.
std::string RespDenialText(const Error& error);

}  // namespace eddy::server

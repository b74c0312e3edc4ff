// What the native and the HTTP door ask of the authority, each by the names that rules have for it:
//
//   eddy.get eddy.put eddy.del   as at the Redis door
//   eddy.restore                 a record of a backup, as it was stored
//   eddy.keys                    lists keys, and so is for who may read all of them
//   admin|CALL                   an admin call
//
// Without an authority everything is allowed, but what nodes ask of each other alone.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/auth/authority.h"
#include "storage/features/change_log.h"
#include "wire/admin.h"
#include "wire/client_message.h"

namespace eddy::server {

// The admin call by which a connection of the native door logs in: arguments `user_base64` and
// `password_base64`.
inline constexpr std::string_view kLogInCall = "login";

// Whether rules may name it: a command of a door, or an admin call.
bool IsCommandName(std::string_view name);

Status LogInBy(Authority* authority, const wire::AdminRequest& request, std::string_view from,
               std::string* user);
Status MayRequest(Authority* authority, std::string_view user, const wire::ClientRequest& request,
                  std::string_view from);
Status MayListKeys(Authority* authority, std::string_view user, std::string_view bucket,
                   std::string_view from);
// Whether a listing may show this key, to a user who may not list all of them.
bool MayListKey(const Authority* authority, const Caller& caller, std::string_view bucket,
                std::string_view key);
// Whether the status and the metrics may name buckets and tables.
bool MaySeeBucketNames(const Authority* authority, const Caller& caller);
// What follows a bucket is for who may read what it tells of: the key, or all of them.
Status MayFollow(Authority* authority, std::string_view user, const storage::ChangesWanted& wanted,
                 std::string_view from);

// Before a body is parsed: kDenied if the client has to log in first.
Status MayEnter(Authority* authority, std::string_view user, std::string_view command,
                std::string_view from);
// Before the body of an admin call is parsed. The calls that need no login take no arguments.
void DropBodyUnlessLoggedIn(const Authority* authority, const Caller& caller, std::string* body);
// What can be checked of an admin call without parsing its arguments.
Status MayBeginCall(Authority* authority, std::string_view user, std::string_view call,
                    std::string_view from);
// That, and the keys which the call reveals.
Status MayCall(Authority* authority, std::string_view user, const wire::AdminRequest& request,
               std::string_view from);
// MayCall, and then sets the arguments that the client does not get to choose: `by` names the
// authenticated user, and an answer leaves out password hashes and hot keys that it may not see.
Status AuthorizeCall(Authority* authority, std::string_view user, wire::AdminRequest* request,
                     std::string_view from);

}  // namespace eddy::server

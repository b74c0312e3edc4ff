// AUTH and ACL ..: who a connection is, and what users may do. resp_users.cc changes them.
#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/auth/acl/hashed/password.h"
#include "server/auth/acl/user.h"
#include "server/auth/authority.h"

namespace eddy::server {

namespace {

std::string ShownRules(const access::User& user) { return access::HidePasswords(user.Rules()); }

// The fields commands, keys and channels of ACL GETUSER.
void WriteSelector(const access::Selector& selector, RespWriter* writer) {
  const std::vector<std::string> rules = selector.Rules();
  for (const auto& [field, signs] :
       {std::pair("commands", "+-"), {"keys", "~%"}, {"channels", "&"}}) {
    std::string text;
    for (const std::string& rule : rules) {
      if (rule.find_first_of(signs) == 0) text.append(text.empty() ? "" : " ").append(rule);
    }
    writer->Bulk(field);
    writer->Bulk(text);
  }
}

std::string_view ReasonName(Denial::Reason reason) {
  switch (reason) {
    case Denial::Reason::kPassword:
      return "auth";
    case Denial::Reason::kCommand:
      return "command";
    case Denial::Reason::kKey:
      return "key";
    case Denial::Reason::kChannel:
      return "channel";
  }
  return "";
}

}  // namespace

bool RespLogIn(const RespCall& call, std::string_view user, std::string_view password) {
  if (call.options.authority == nullptr) {
    call.Error(kRespNoAuthority);
    return false;
  }
  const Status ok = call.options.authority->LogIn(user, password, call.client.peer_address);
  if (ok) {
    call.client.user = user;
    return true;
  }
  if (ok.error().code == Code::kBusy) {
    call.Error(RespDenialText(ok.error()));
  } else {
    call.Error("WRONGPASS invalid username-password pair or user is disabled.");
  }
  return false;
}

static void RespRunAuth(const RespCall& call) {
  const auto words = call.arguments;
  if (words.size() > 3) return call.SyntaxError();
  const std::string_view user = words.size() == 3 ? words[1] : kDefaultUser;
  if (RespLogIn(call, user, words.back())) call.Ok();
}

static void RespRunAclWhoAmI(const RespCall& call) {
  call.pipeline.Answer().Bulk(call.client.user.empty() ? kDefaultUser : call.client.user);
}

static void RespRunAclGenPass(const RespCall& call) {
  std::string password = access::NewPassword();
  if (call.arguments.size() > 3) return call.WrongArity();
  if (call.arguments.size() == 3) {
    const auto bits = types::ParseInteger(call.arguments[2]);
    if (!bits || *bits < 1 || *bits > 4096) {
      return call.Error("ERR ACL GENPASS argument must be the number of bits, 1 to 4096");
    }
    const size_t digits = (static_cast<size_t>(*bits) + 3) / 4;
    while (password.size() < digits) password += access::NewPassword();
    password.resize(digits);
  }
  call.pipeline.Answer().Bulk(password);
}

static void RespRunAclCat(const RespCall& call) {
  if (call.arguments.size() > 3) return call.WrongArity();
  if (call.arguments.size() == 2) {
    RespWriter writer = call.pipeline.Answer();
    writer.Array(access::kCategoryNames.size());
    for (const std::string_view name : access::kCategoryNames) writer.Bulk(name);
    return;
  }
  std::vector<std::string> names;
  const auto category = access::User::Parse(fmt::format("+@{}", call.arguments[2]));
  if (!category) return call.Error(fmt::format("ERR {}", category.error().text));
  for (const RespCommand& command : RespCommands()) {
    if (command.handler != nullptr && category->MayRun(AccessOf(command))) {
      names.push_back(command.LowerName());
    }
  }
  RespWriter writer = call.pipeline.Answer();
  writer.Array(names.size());
  for (const std::string& name : names) writer.Bulk(name);
}

static void RespRunAclList(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const auto& users = call.options.authority->users();
  const bool has_default = users.contains(kDefaultUser);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(users.size() + (has_default ? 0 : 1));
  if (!has_default) writer.Bulk(fmt::format("user default {}", kOpenDefault));
  for (const auto& [name, user] : users) {
    writer.Bulk(fmt::format("user {} {}", name, ShownRules(user)));
  }
}

static void RespRunAclUsers(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const auto& users = call.options.authority->users();
  const bool has_default = users.contains(kDefaultUser);
  RespWriter writer = call.pipeline.Answer();
  writer.Array(users.size() + (has_default ? 0 : 1));
  if (!has_default) writer.Bulk(kDefaultUser);
  for (const auto& [name, user] : users) writer.Bulk(name);
}

static void RespRunAclGetUser(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const access::User* const found = call.options.authority->Find(call.arguments[2]);
  RespWriter writer = call.pipeline.Answer();
  if (found == nullptr) return writer.Null();
  const access::User& user = *found;
  writer.Map(7);
  writer.Bulk("flags");
  writer.Array(user.no_password() ? 2 : 1);
  writer.Bulk(user.on() ? "on" : "off");
  if (user.no_password()) writer.Bulk("nopass");
  writer.Bulk("passwords");
  writer.Array(0);
  writer.Bulk("rules");
  writer.Bulk(ShownRules(user));
  WriteSelector(user.selectors().front(), &writer);
  writer.Bulk("selectors");
  writer.Array(user.selectors().size() - 1);
  for (const access::Selector& selector : std::span(user.selectors()).subspan(1)) {
    writer.Map(3);
    WriteSelector(selector, &writer);
  }
}

static void RespRunAclDryRun(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  const std::string_view name = call.arguments[2];
  const access::User* const user = call.options.authority->Find(name);
  if (user == nullptr) return call.Error(fmt::format("ERR User '{}' not found", name));
  const auto words = call.arguments.subspan(3);
  const RespCommand* const command = FindRespCommand(words);
  if (command == nullptr) return call.Error(RespUnknownCommandText(words));
  if (!command->TakesArguments(words.size())) {
    return call.Error(
        fmt::format("ERR wrong number of arguments for '{}' command", command->LowerName()));
  }
  const std::string denied = RespDryRun(name, *user, RespAskerOf(call.client), *command, words);
  if (denied.empty()) return call.Ok();
  call.pipeline.Answer().Bulk(denied);
}

static void RespRunAclLog(const RespCall& call) {
  if (call.options.authority == nullptr) return call.Error(kRespNoAuthority);
  Authority& authority = *call.options.authority;
  size_t count = 10;
  if (call.arguments.size() > 3) return call.WrongArity();
  if (call.arguments.size() == 3) {
    if (WordIs(call.arguments[2], "RESET")) {
      authority.ForgetDenials();
      return call.Ok();
    }
    const auto asked = types::ParseInteger(call.arguments[2]);
    if (!asked || *asked < 0) return call.Error(types::kNotAnInteger);
    count = static_cast<size_t>(*asked);
  }
  const auto& denials = authority.denials();
  count = std::min(count, denials.size());
  const WallTime now = call.front.now().wall;
  RespWriter writer = call.pipeline.Answer();
  writer.Array(count);
  for (size_t i = 0; i < count; ++i) {
    const Denial& denial = denials[i];
    writer.Map(6);
    writer.Bulk("count");
    writer.Integer(static_cast<int64_t>(denial.count));
    writer.Bulk("reason");
    writer.Bulk(ReasonName(denial.reason));
    writer.Bulk("object");
    writer.Bulk(denial.what);
    writer.Bulk("username");
    writer.Bulk(denial.user);
    writer.Bulk("age-seconds");
    writer.Bulk(fmt::format("{:.3f}", static_cast<double>((now - denial.at).count()) / 1000));
    writer.Bulk("client-info");
    writer.Bulk(fmt::format("addr={}", denial.from));
  }
}

std::span<const RespCommand> RespAclCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"ACL", -2, kNoFlags, kNoKeys, nullptr, "server", "6.0.0", "Manages users and permissions."},
      {"ACL|CAT", -2, kDoor, kNoKeys, RespRunAclCat, "server", "6.0.0",
       "Lists the ACL categories, or the commands in one."},
      {"ACL|DRYRUN", -4, kDoor | kAdmin, kNoKeys, RespRunAclDryRun, "server", "7.0.0",
       "Tests whether a user may run a command."},
      {"ACL|GENPASS", -2, kDoor, kNoKeys, RespRunAclGenPass, "server", "6.0.0",
       "Generates a random password."},
      {"ACL|GETUSER", 3, kDoor | kAdmin, kNoKeys, RespRunAclGetUser, "server", "6.0.0",
       "Returns the rules of a user."},
      {"ACL|LIST", 2, kDoor | kAdmin, kNoKeys, RespRunAclList, "server", "6.0.0",
       "Lists all users with their rules."},
      {"ACL|LOG", -2, kDoor | kAdmin, kNoKeys, RespRunAclLog, "server", "6.0.0",
       "Lists recent access denials on this node."},
      {"ACL|USERS", 2, kDoor | kAdmin, kNoKeys, RespRunAclUsers, "server", "6.0.0",
       "Lists the names of all users."},
      {"ACL|WHOAMI", 2, kDoor, kNoKeys, RespRunAclWhoAmI, "server", "6.0.0",
       "Returns the user of this connection."},
      {"AUTH", -2, kDoor | kFast | kNoAuth, kNoKeys, RespRunAuth, "connection", "1.0.0",
       "Authenticates the connection."},
  });
  return kCommands;
}

}  // namespace eddy::server

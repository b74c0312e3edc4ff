// user list, set, drop: who may do what, for all nodes at once, in the words of Redis's ACL.
#include <algorithm>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "server/auth/acl/hashed/password.h"
#include "server/auth/acl/hashed/typed_rules.h"
#include "server/auth/acl/user.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_usage.h"
#include "tools/ctl/session.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

constexpr const char* kUserPrefix = "user/";

struct UserOptions {
  std::string name;
  std::vector<std::string> rules;
  bool new_password = false;
  bool ask_password = false;
  bool yes = false;
};

// Stored rules without their passwords, which the node may have hidden, and how many those are.
std::pair<std::string, size_t> Shown(const std::string& stored) {
  std::string rules;
  size_t passwords = 0;
  std::istringstream words(stored);
  for (std::string word; words >> word;) {
    if (access::IsPasswordRule(word)) {
      ++passwords;
    } else {
      rules += word + " ";
    }
  }
  const auto user = access::User::Parse(rules);
  return {user ? user->Rules() : rules, passwords};
}

ExitCode ListUsers(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  Json users = Json::array();
  std::vector<std::vector<std::string>> rows = {{"user", "passwords", "rules"}};
  const auto add = [&](const std::string& name, const std::string& rules) {
    const auto [shown, passwords] = Shown(rules);
    users.push_back({{"name", name}, {"passwords", passwords}, {"rules", shown}});
    rows.push_back({name, fmt::format("{}", passwords), shown});
  };
  if (!FindSetting(*settings, std::string(kUserPrefix) + "default").there) {
    add("default", std::string(access::kOpenDefault));
  }
  for (const auto& [name, value] : settings->at("values").items()) {
    if (!name.starts_with(kUserPrefix)) continue;
    add(name.substr(std::string(kUserPrefix).size()), value.at("value").get<std::string>());
  }
  if (output.json()) {
    output.Json({{"users", std::move(users)}});
    return ExitCode::kOk;
  }
  for (const std::string& line : FormatTable(rows)) output.Line(line);
  output.Note("A client that does not log in is the user default.");
  return ExitCode::kOk;
}

Result<access::User> UserBefore(const std::string& name, const SettingSeen& seen) {
  if (!seen.there) {
    return name == access::kDefaultUser ? access::User::Parse(access::kOpenDefault)
                                        : access::User();
  }
  const std::string rules = seen.value.get<std::string>();
  if (rules.contains("#(hidden)")) {
    return Fail(Code::kDenied, "this user has no permissions to run 'admin|settings.change'");
  }
  return access::User::Parse(rules);
}

bool NeedsNoPassword(const access::User& user) {
  return user.on() && user.no_password() &&
         !std::ranges::all_of(user.selectors(), &access::Selector::allows_no_command);
}

// Whether the change lets a client without any password do more than before.
bool OpensAccess(const Json& settings, const access::User& before, const access::User& after,
                 const std::vector<std::string>& rules) {
  if (!NeedsNoPassword(after) || after == before) return false;
  const std::string name(access::kDefaultUser);
  const auto anonymous = UserBefore(name, FindSetting(settings, kUserPrefix + name));
  if (anonymous && NeedsNoPassword(*anonymous) && anonymous->unlimited()) return false;
  return !NeedsNoPassword(before) || std::ranges::any_of(rules, [](const std::string& rule) {
    return rule.find_first_of("+~%&(") == 0 || LowerCase(rule).starts_with("all");
  });
}

std::string SayOpening(const GlobalOptions& global, const std::string& name,
                       const access::User& user) {
  std::string text = fmt::format(
      "Anybody who can reach the cluster can then act as user {} without a password: {}.",
      Quoted(name), Shown(user.Stored()).first);
  const auto status = AskStatus(global);
  const auto terms = AskTerms(global);
  if (!status || !terms) return text;
  const auto usage = EstimateUsage(global, *status, terms->buckets);
  if (!usage) return text;
  BucketUsage all;
  for (const auto& [bucket, held] : *usage) {
    all.keys += held.keys;
    all.bytes += held.bytes;
  }
  return text + fmt::format(" The cluster holds {}.", SayKeys(all.keys, all.bytes));
}

ExitCode SetUser(const GlobalOptions& global, const UserOptions& options) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const std::string setting = kUserPrefix + options.name;
  const SettingSeen seen = FindSetting(*settings, setting);
  const Result<access::User> before = UserBefore(options.name, seen);
  if (!before) return output.Fail(before.error());
  std::string drawn;
  std::vector<std::string> rules = options.rules;
  if (options.new_password) {
    drawn = access::NewPassword();
    rules.push_back("#" + access::HashDrawn(drawn));
  }
  if (options.ask_password) {
    output.Note("Password, one line:");
    std::string password;
    std::getline(std::cin, password);
    if (password.empty()) {
      return output.Fail({Code::kInvalidArgument, "nothing was changed: no password was entered"});
    }
    rules.push_back(">" + password);
  }
  const auto user =
      access::ApplyTypedRules(*before, std::vector<std::string_view>(rules.begin(), rules.end()));
  if (!user) return output.Fail(user.error());
  if (!options.yes && OpensAccess(*settings, *before, *user, rules)) {
    const std::string loss = SayOpening(global, options.name, *user);
    if (const auto ended = ConfirmLosses(output, false, {loss}, "require a password"))
      return *ended;
  }
  const auto version = ChangeSetting(global, setting, seen, user->Stored());
  if (!version) return output.Fail(version.error());
  const auto [shown, passwords] = Shown(user->Stored());
  if (output.json()) {
    Json answer = {
        {"name", options.name}, {"version", *version}, {"rules", shown}, {"passwords", passwords}};
    if (!drawn.empty()) answer["password"] = drawn;
    output.Json(answer);
    return ExitCode::kOk;
  }
  output.Line(fmt::format("{}: {}, {} password{}", options.name, shown, passwords,
                          passwords == 1 ? "" : "s"));
  if (!drawn.empty()) output.Line(fmt::format("password {}", drawn));
  return ExitCode::kOk;
}

ExitCode DropUser(const GlobalOptions& global, const UserOptions& options) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, kUserPrefix + options.name);
  if (!seen.there) {
    return output.Fail({Code::kInvalidArgument, fmt::format("there is no user {}", options.name)});
  }
  if (options.name == access::kDefaultUser) {
    return output.Fail(
        {Code::kInvalidArgument,
         "the user default cannot be dropped, because without its rules everybody could do "
         "everything. To make every client log in: 'eddyctl user set default off'"});
  }
  const auto version = ChangeSetting(global, kUserPrefix + options.name, seen, Json());
  if (!version) return output.Fail(version.error());
  if (output.json()) {
    output.Json({{"name", options.name}, {"version", *version}});
  } else {
    output.Line(fmt::format("dropped the user {}; its connections are closed", options.name));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddUserCommands(Verb app) {
  const Verb user = app.Add("user", "Manage users and their permissions on all nodes");
  user.RequirePart();
  user.Add("list", "List all users and their ACL rules").Does(ListUsers);

  const Verb set = user.Add("set", "Create a user, or add rules to it");
  const auto options = std::make_shared<UserOptions>();
  set.Take("NAME", &options->name, "The user; default is for clients that do not log in")
      .Required();
  set.Take(
      "RULE", &options->rules,
      "Redis ACL rules: on, off, '~cart:*', '&news.*', +@read, -del, '(+get ~a:*)', reset, ..; "
      "'~@BUCKET/*' for the keys of another bucket");
  set.Flag("--new-password", &options->new_password, "Generate a password and print it once");
  set.Flag("--ask-password", &options->ask_password, "Read a password from standard input");
  set.Flag("--yes", &options->yes,
           "Do not ask for confirmation when clients without a password gain access");
  set.TakeWordsWithDash();
  set.Does([options](const GlobalOptions& global) { return SetUser(global, *options); });

  const Verb drop = user.Add("drop", "Delete a user and close its connections");
  const auto dropped = std::make_shared<UserOptions>();
  drop.Take("NAME", &dropped->name, "The user").Required();
  drop.Does([dropped](const GlobalOptions& global) { return DropUser(global, *dropped); });
  AddAccessKeyCommands(user);
}

}  // namespace eddy::tools

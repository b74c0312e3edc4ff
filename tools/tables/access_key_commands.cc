// user key add, list, remove: the access keys with which DynamoDB clients sign their requests.
#include <algorithm>
#include <cctype>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/table.h"
#include "base/text/text.h"
#include "tools/backup/restore/restore_settings.h"
#include "tools/backup/store/encryption.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

Status ChangeAccessKey(const GlobalOptions& global, const std::string& id, const SettingSeen& seen,
                       Json value) {
  const bool removes = value.is_null();
  const auto version = ChangeSetting(global, kAccessKeySettings + id, seen, std::move(value));
  if (!version) return std::unexpected(version.error());
  const Status known = WaitForSettings(global, *version);
  // The secret of a new key must be printed even if a member is slow to learn it.
  return removes ? known : Status();
}

ExitCode AddAccessKey(const GlobalOptions& global, const std::string& user) {
  // As long as Amazon's, which some clients check.
  constexpr size_t kIdRandomBytes = 8;
  constexpr size_t kSecretRandomBytes = 20;
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  if (user != "default" && !FindSetting(*settings, "user/" + user).there) {
    return output.Fail(
        {Code::kInvalidArgument,
         fmt::format("there is no user {}: 'eddyctl user list' shows the users", Quoted(user))});
  }
  std::string id = "EDDY" + RandomHex(kIdRandomBytes);
  for (char& c : id) c = static_cast<char>(std::toupper(c));
  const std::string secret = RandomHex(kSecretRandomBytes);
  if (Status added = ChangeAccessKey(global, id, {}, {{"user", user}, {"secret", secret}});
      !added) {
    return output.Fail(added.error());
  }
  if (output.json()) {
    output.Json({{"id", id}, {"user", user}, {"secret", secret}});
    return ExitCode::kOk;
  }
  output.Line("AWS_ACCESS_KEY_ID=" + id);
  output.Line("AWS_SECRET_ACCESS_KEY=" + secret);
  output.Note(fmt::format("This key acts as the user {}. Its secret is not shown again.", user));
  return ExitCode::kOk;
}

ExitCode ListAccessKeys(const GlobalOptions& global, const std::string& only) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  Json keys = Json::array();
  std::vector<std::vector<std::string>> rows = {{"access key", "user"}};
  for (const auto& [name, setting] : settings->at("values").items()) {
    if (!name.starts_with(kAccessKeySettings)) continue;
    const std::string id = name.substr(name.find('/') + 1);
    const std::string user = setting.at("value").at("user").get<std::string>();
    if (!only.empty() && user != only) continue;
    keys.push_back({{"id", id}, {"user", user}});
    rows.push_back({id, user});
  }
  if (output.json()) {
    output.Json({{"keys", std::move(keys)}});
  } else if (keys.empty()) {
    output.Note("There are no access keys.");
  } else {
    for (const std::string& line : FormatTable(rows)) output.Line(line);
  }
  return ExitCode::kOk;
}

ExitCode RemoveAccessKey(const GlobalOptions& global, const std::string& id) {
  const Output& output = global.output;
  const auto settings = AskSettings(global);
  if (!settings) return output.Fail(settings.error());
  const SettingSeen seen = FindSetting(*settings, kAccessKeySettings + id);
  if (!seen.there) {
    // The word is not repeated, because it may be the secret.
    return output.Fail({Code::kInvalidArgument,
                        "there is no access key with this id: 'eddyctl user key list' shows them"});
  }
  if (Status removed = ChangeAccessKey(global, id, seen, Json()); !removed) {
    return output.Fail(removed.error());
  }
  if (output.json()) {
    output.Json({{"id", id}});
  } else {
    output.Line("removed the access key " + id);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddAccessKeyCommands(Verb user) {
  const Verb key = user.Add("key", "Manage the access keys of DynamoDB clients");
  key.RequirePart();
  const auto word = std::make_shared<std::string>();
  const Verb add = key.Add("add", "Generate an access key for a user, and print its secret once");
  add.Take("NAME", word.get(), "The user").Required();
  add.Does([word](const GlobalOptions& global) { return AddAccessKey(global, *word); });
  const Verb list = key.Add("list", "List the access keys, without their secrets");
  list.Take("NAME", word.get(), "Only the keys of this user");
  list.Does([word](const GlobalOptions& global) { return ListAccessKeys(global, *word); });
  const Verb remove = key.Add("remove", "Revoke an access key");
  remove.Take("ID", word.get(), "The key's id").Required();
  remove.Does([word](const GlobalOptions& global) { return RemoveAccessKey(global, *word); });
}

}  // namespace eddy::tools

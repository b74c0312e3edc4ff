#include "server/api/door_access.h"

#include <algorithm>
#include <variant>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "model/types/run.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/leaders/copy_count.h"
#include "node/features/log/database_logs.h"
#include "node/routing/bucket.h"
#include "server/api/admin_table.h"
#include "server/api/changes/change_hub.h"
#include "server/api/changes/change_question.h"
#include "server/api/dynamodb/api.h"
#include "server/api/json_input.h"
#include "server/api/redis/resp_access.h"
#include "storage/records/record_codec.h"
#include "wire/restore_request.h"

namespace eddy::server {

using node::BucketTable;

namespace {

constexpr std::string_view kAdminPrefix = "admin";
constexpr access::Command kGet{"eddy.get", access::kRead | access::kString | access::kSlow};
constexpr access::Command kPut{"eddy.put", access::kWrite | access::kString | access::kSlow};
constexpr access::Command kDelete{"eddy.del", access::kWrite | access::kKeyspace | access::kSlow};
constexpr access::Command kRestore{
    "eddy.restore", access::kWrite | access::kSlow | access::kAdmin | access::kDangerous};
constexpr access::Command kKeys{
    "eddy.keys", access::kRead | access::kKeyspace | access::kSlow | access::kDangerous};
// A login is parsed before anybody is known.
constexpr JsonLimits kLogInLimits{.depth_max = 2, .values_max = 16};

// What a request is to the rules.
struct Asked {
  access::Command command;
  access::Touch touch = access::Touch::kReads;
};

// A command of the Redis door that came by another one, and what it does with its key.
Asked OfWords(std::string_view packed, std::string_view key) {
  auto words = UnpackWords(packed);
  if (!words) return {kRestore, access::Touch::kBoth};
  words->insert(words->begin() + 1, key);
  const RespCommand* const command = FindRespCommand(*words);
  if (command == nullptr) {
    // A key as a whole: what COPY and RENAME are made of.
    const types::Manner manner = types::MannerOf(words->front());
    if (manner == types::Manner::kUnknown) return {kRestore, access::Touch::kBoth};
    if (manner == types::Manner::kLooks) return {kGet, access::Touch::kReads};
    const bool deletes = manner == types::Manner::kShrinks;
    const bool shows = (types::FindCommand(words->front())->flags & RespCommand::kShows) != 0;
    return {deletes ? kDelete : kPut, shows ? access::Touch::kBoth : access::Touch::kWrites};
  }
  return {AccessOf(*command), RespPermissionOf(*command, *words)};
}

Asked AskedBy(const wire::ClientRequest& request) {
  if (wire::IsRestoreRead(request)) return {kRestore, access::Touch::kBoth};
  if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
    return get->words.empty() ? Asked{kGet} : OfWords(get->words, request.key);
  }
  if (std::holds_alternative<wire::PutAction>(request.action)) {
    return {kPut, access::Touch::kWrites};
  }
  if (std::holds_alternative<wire::DeleteAction>(request.action)) {
    return {kDelete, access::Touch::kWrites};
  }
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    return OfWords(edit->words, request.key);
  }
  return {kRestore, access::Touch::kWrites};
}

// Commands that clients have no use for: a key that one of them holds is held for ever.
Status MayAsk(const wire::ClientRequest& request) {
  if (wire::IsRestoreOfItems(request)) return {};
  // A backup brings items back as they were stored: plain values, without fields or chunks.
  const auto* const restore = std::get_if<wire::RestoreAction>(&request.action);
  const bool restores_item = restore != nullptr
                                 ? restore->chunk.empty() && !storage::HasFields(restore->record)
                                 : wire::IsRestoreRead(request);
  if (restores_item && IsOrderedBucket(request.bucket) && !IsIndexBucket(request.bucket) &&
      !IsStreamBucket(request.bucket)) {
    return {};
  }
  if (Status ok = BucketTable::IsForClients(request.bucket); !ok) return ok;
  // Their replies show other keys than the request's.
  if (const auto* const get = std::get_if<wire::GetAction>(&request.action);
      get != nullptr && !get->words.empty() &&
      (FirstWord(get->words) == node::kAwaitApplyCommand || node::IsReadRun(request) ||
       node::IsRequestForCopies(request))) {
    return Fail(Code::kUnsupported, "nothing done: only nodes use this command");
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) return {};
  if (const auto steps = types::UnpackSteps(edit->words)) {
    for (const types::KeyStep& step : *steps) {
      if (Status ok = BucketTable::IsForClients(step.bucket); !ok) return ok;
    }
    return {};
  }
  // The node says what is wrong with a command that cannot be read.
  const std::string_view name = FirstWord(edit->words);
  if (name == types::kStepsCommand || types::MannerOf(name) != types::Manner::kUnknown) return {};
  return Fail(
      Code::kUnsupported,
      "nothing done: this node has no such command for clients; upgrade it if the client is "
      "newer");
}

Status MayUseRange(Authority* authority, const Caller& caller, const wire::ClientRequest& request,
                   wire::RangeAction::Kind kind) {
  using Kind = wire::RangeAction::Kind;
  const bool is_of_index = kind == Kind::kLookUp || kind == Kind::kRepair;
  const access::KeyUse use{request.bucket, request.key,
                           request.IsWrite() ? access::Touch::kWrites : access::Touch::kReads,
                           is_of_index};
  const access::Command& command = kind == Kind::kRepair   ? kPut
                                   : kind == Kind::kDelete ? kDelete
                                                           : kGet;
  return authority->Check(caller, {.command = command, .keys = {&use, 1}});
}

// It shows no more than what each node says of itself to everybody.
bool IsPublicCall(std::string_view call) {
  return call == "cluster.status" || call == "buckets.rules";
}

bool NeedsNoCheck(const Authority* authority, const Caller& caller) {
  return authority == nullptr || authority->IsUnlimited(caller);
}

// Bytes in Base64; empty where they are missing or malformed, which the call itself refuses.
std::string BytesArgument(const nlohmann::ordered_json& arguments, const char* name) {
  const auto found = arguments.find(name);
  if (found == arguments.end() || !found->is_string()) return {};
  return DecodeBase64(found->get<std::string>(), Base64::kStandard).value_or("");
}

// An admin call in the terms of ACL rules. The request borrows from this object.
class AdminAccess {
 public:
  explicit AdminAccess(std::string_view call)
      : name_(fmt::format("{}|{}", kAdminPrefix, call)), row_(FindAdminCall(call)) {}

  bool reveals_keys() const { return row_ != nullptr && row_->reveals >= Reveals::kKey; }

  access::Request WithoutKeys() const {
    const bool harmless = row_ != nullptr && !row_->changes && row_->reveals == Reveals::kNothing;
    const uint32_t danger = harmless ? 0U : uint32_t{access::kDangerous};
    return {.command = {.name = name_, .categories = access::kAdmin | access::kSlow | danger}};
  }

  // Requires reveals_keys().
  access::Request WithKeys(const nlohmann::ordered_json& arguments) {
    if (row_->reveals != Reveals::kAnyKey) bucket_ = BytesArgument(arguments, "bucket_base64");
    key_ = BytesArgument(arguments, "key_base64");
    use_ = {.bucket = bucket_, .key = key_, .every_key = row_->reveals != Reveals::kKey};
    access::Request request = WithoutKeys();
    request.keys = {&use_, 1};
    return request;
  }

 private:
  using Reveals = AdminCall::Reveals;

  const std::string name_;
  const AdminCall* const row_;
  std::string bucket_;
  std::string key_;
  access::KeyUse use_;
};

// The right to a call about a key does not include its value.
bool MayGetKeyOfCall(const Authority* authority, const Caller& caller,
                     const wire::AdminRequest& request) {
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return false;
  AdminAccess call(request.call);
  access::Request read = call.WithKeys(*arguments);
  read.command = kGet;
  return authority->Allows(caller, read);
}

// Everybody shares the user `default`, so there what the client says of itself is worth keeping.
// So is any user's claim to be a restore, which the review of settings and the next restore read.
std::string AuthorOf(const Caller& caller, const nlohmann::ordered_json& claim) {
  const bool is_shared = caller.user.empty() || caller.user == kDefaultUser;
  if (!claim.is_string() || !(is_shared || claim.get<std::string>().starts_with("restore"))) {
    return NameForAudit(caller);
  }
  return fmt::format("{} (calls itself {})", NameForAudit(caller),
                     Quoted(claim.get<std::string>()));
}

}  // namespace

bool IsCommandName(std::string_view name) {
  if (name == kRestore.name || name == kKeys.name || name == kAdminPrefix) return true;
  if (dynamodb::IsCommandName(name)) return true;
  if (!name.starts_with(kAdminPrefix)) return IsRespCommandName(name);
  const std::string_view call = name.substr(name.find('|') + 1);
  // The call is gone, but users that are stored or restored may have a rule for it.
  if (call == "backup.pause") return true;
  return std::ranges::any_of(AdminTable(),
                             [&](const AdminCall& each) { return each.name == call; });
}

Status LogInBy(Authority* authority, const wire::AdminRequest& request, std::string_view from,
               std::string* user) {
  const auto arguments = ParseJsonInput(request.arguments, kLogInLimits);
  const std::string name = arguments ? BytesArgument(*arguments, "user_base64") : "";
  if (name.empty()) {
    return Fail(Code::kInvalidArgument, "login needs user_base64 and password_base64");
  }
  if (authority != nullptr) {
    const std::string password = BytesArgument(*arguments, "password_base64");
    if (Status ok = authority->LogIn(name, password, from); !ok) return ok;
  }
  *user = name;
  return {};
}

Status MayRequest(Authority* authority, std::string_view user, const wire::ClientRequest& request,
                  std::string_view from) {
  const bool needs_check = !NeedsNoCheck(authority, {user, from});
  // The words of a command are unpacked only for a client that has logged in.
  if (needs_check && std::holds_alternative<wire::EditAction>(request.action)) {
    if (Status ok = authority->CheckLoggedIn({user, from}, kPut.name); !ok) return ok;
  }
  if (Status ok = MayAsk(request); !ok || !needs_check) return ok;
  if (request.restore_run != 0) {
    const bool lists = std::holds_alternative<wire::ListAction>(request.action);
    const access::KeyUse restored{
        request.bucket, request.key,
        request.IsWrite() ? access::Touch::kWrites : access::Touch::kReads, lists};
    Status ok = authority->Check({user, from}, {.command = kRestore, .keys = {&restored, 1}});
    if (!ok || wire::IsRestoreOfItems(request)) return ok;
  }
  if (std::holds_alternative<wire::ListAction>(request.action)) {
    return MayListKeys(authority, user, request.bucket, from);
  }
  if (const auto* range = std::get_if<wire::RangeAction>(&request.action)) {
    return MayUseRange(authority, {user, from}, request, range->kind);
  }
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    // Each step by itself.
    const auto steps = types::UnpackSteps(edit->words);
    for (const types::KeyStep& step : steps ? *steps : std::vector<types::KeyStep>()) {
      const std::vector<std::string_view> words(step.words.begin(), step.words.end());
      const wire::ClientRequest one{.id = {},
                                    .bucket = step.bucket,
                                    .key = step.key,
                                    .action = wire::EditAction{.words = PackWords(words)}};
      if (Status ok = MayRequest(authority, user, one, from); !ok) return ok;
    }
    if (steps) return {};
  }
  const Asked asked = AskedBy(request);
  // What has no row may reach other keys as well.
  const bool reaches_all = std::holds_alternative<wire::EditAction>(request.action) &&
                           asked.command.name == kRestore.name;
  const access::KeyUse use{request.bucket, request.key, asked.touch, reaches_all};
  return authority->Check({user, from}, {.command = asked.command, .keys = {&use, 1}});
}

Status MayListKeys(Authority* authority, std::string_view user, std::string_view bucket,
                   std::string_view from) {
  if (authority == nullptr) return {};
  const access::KeyUse use{.bucket = bucket, .every_key = true};
  return authority->Check({user, from}, {.command = kKeys, .keys = {&use, 1}});
}

bool MayListKey(const Authority* authority, const Caller& caller, std::string_view bucket,
                std::string_view key) {
  const access::KeyUse use{.bucket = bucket, .key = key};
  return authority == nullptr || authority->Allows(caller, {.command = kKeys, .keys = {&use, 1}});
}

Status MayFollow(Authority* authority, std::string_view user, const storage::ChangesWanted& wanted,
                 std::string_view from) {
  if (Status ok = BucketTable::IsForClients(wanted.bucket); !ok) return ok;
  if (wanted.key.empty()) return MayListKeys(authority, user, wanted.bucket, from);
  return MayRequest(authority, user,
                    {.id = {}, .bucket = wanted.bucket, .key = wanted.key, .action = {}}, from);
}

Status MayEnter(Authority* authority, std::string_view user, std::string_view command,
                std::string_view from) {
  return authority == nullptr ? Status() : authority->CheckLoggedIn({user, from}, command);
}

void DropBodyUnlessLoggedIn(const Authority* authority, const Caller& caller, std::string* body) {
  if (authority != nullptr && authority->RightsOf(caller) == nullptr) body->clear();
}

Status MayBeginCall(Authority* authority, std::string_view user, std::string_view call,
                    std::string_view from) {
  if (authority == nullptr || IsPublicCall(call)) return {};
  // These two are for applications, and their arguments decide.
  if (call == kNextChangesCall || call == "keys.page")
    return MayEnter(authority, user, kKeys.name, from);
  return authority->Check({user, from}, AdminAccess(call).WithoutKeys());
}

bool MaySeeBucketNames(const Authority* authority, const Caller& caller) {
  return authority == nullptr ||
         authority->Allows(caller, AdminAccess("config.show").WithoutKeys());
}

Status MayCall(Authority* authority, std::string_view user, const wire::AdminRequest& request,
               std::string_view from) {
  if (Status ok = MayBeginCall(authority, user, request.call, from); !ok) return ok;
  if (request.call == kNextChangesCall) {
    const auto wanted = ChangesWantedIn(request);
    return wanted ? MayFollow(authority, user, *wanted, from) : std::unexpected(wanted.error());
  }
  AdminAccess access(request.call);
  if (NeedsNoCheck(authority, {user, from}) || !access.reveals_keys()) return {};
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (!arguments) return std::unexpected(arguments.error());
  return authority->Check({user, from}, access.WithKeys(*arguments));
}

Status AuthorizeCall(Authority* authority, std::string_view user, wire::AdminRequest* request,
                     std::string_view from) {
  if (Status ok = MayCall(authority, user, *request, from); !ok) return ok;
  const AdminCall* const call = FindAdminCall(request->call);
  if (authority == nullptr || call == nullptr) return {};
  const Caller caller{user, from};
  if (call->changes) {
    authority->Record({}, fmt::format("admin call {} by {}", call->name, NameForAudit(caller)));
  }
  // Whoever may change users needs their hashes for that, and could set any password anyway.
  const bool hides_passwords =
      call->Takes("passwords") &&
      !authority->Allows(caller, AdminAccess("settings.change").WithoutKeys());
  const bool hides_keys =
      call->Takes("hot_keys") &&
      !authority->Allows(caller, AdminAccess("keys.top").WithKeys(nlohmann::ordered_json()));
  const bool hides_buckets = call->Takes("bucket_names") && !MaySeeBucketNames(authority, caller);
  const bool hides_values = call->Takes("values") && !MayGetKeyOfCall(authority, caller, *request);
  if (!hides_passwords && !hides_keys && !hides_buckets && !hides_values && !call->Takes("by")) {
    return {};
  }
  AdminAnswer arguments = AdminArgumentsOf(*request);
  if (!arguments) return std::unexpected(arguments.error());
  if (hides_passwords) (*arguments)["passwords"] = false;
  if (hides_keys) (*arguments)["hot_keys"] = false;
  if (hides_values) (*arguments)["values"] = false;
  if (hides_buckets) (*arguments)["bucket_names"] = false;
  if (call->Takes("by")) {
    std::string author = AuthorOf(caller, (*arguments)["by"]);
    (*arguments)["by"] = std::move(author);
  }
  request->arguments = arguments->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return {};
}

}  // namespace eddy::server

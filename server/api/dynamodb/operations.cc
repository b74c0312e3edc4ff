#include "server/api/dynamodb/operations.h"

#include <algorithm>
#include <array>

#include "model/tables/number.h"

namespace eddy::dynamodb {

namespace {

constexpr std::array kCommandsOfStatements = {
    kGetAction,    kQueryCommand, kScanCommand,        kPutAction,
    kUpdateAction, kDeleteAction, kTransactGetCommand, kTransactWriteCommand};

ApiError AccessDenied(std::string_view user, std::string_view command, std::string_view table,
                      std::string_view rule) {
  return {ErrorType::kAccessDenied,
          fmt::format("User {} has no permissions to run '{}'{}{}: that needs the ACL rule {}",
                      user, command, table.empty() ? "" : " on table ", table, rule)};
}

std::string RuleForKey(const access::KeyUse& use) {
  const std::string_view limit = use.touch == access::Touch::kReads ? "%R" : "%W";
  return fmt::format("{}~@{}/{}", use.touch == access::Touch::kBoth ? "" : limit, use.bucket,
                     use.every_key ? "*" : use.key);
}

}  // namespace

bool Call::MayBegin() const {
  if (is_unlimited()) return true;
  const auto may_run = [this](const access::Command& operation) {
    return authority->Allows({user, from}, {.command = operation});
  };
  if (command.categories == kRunsStatements)
    return std::ranges::any_of(kCommandsOfStatements, may_run);
  if (may_run(command)) return true;
  if ((command.categories & access::kTransaction) == 0) return false;
  const auto allows = [this](const access::Command& action) {
    return authority->Allows({user, from}, {.command = action, .within = &command});
  };
  if ((command.categories & access::kWrite) == 0) return allows(kGetAction);
  return allows(kPutAction) || allows(kUpdateAction) || allows(kDeleteAction);
}

ApiError Call::Deny(std::string_view table) const {
  const Status may = authority->Check({user, from}, {.command = command});
  if (!may && may.error().reason == Reason::kMustLogIn)
    return {ErrorType::kAccessDenied, may.error().text};
  return AccessDenied(user, command.name, table,
                      command.categories == kRunsStatements
                          ? "of the operation that the statement becomes, such as +dynamodb|query"
                          : fmt::format("+{}", command.name));
}

Checked<void> Call::Authorize(const Use& use) const {
  if (is_unlimited()) return {};
  const std::string bucket = fmt::format("table:{}", use.table);
  const std::string key = use.partition.type() == tables::Type::kNumber
                              ? tables::FormatNumber(use.partition.payload())
                              : std::string(use.partition.payload());
  const access::KeyUse key_use{
      .bucket = bucket, .key = key, .touch = use.touch, .every_key = !use.partition};
  access::Request request{.command = use.action != nullptr ? *use.action : command,
                          .keys = {&key_use, 1},
                          .within = &command};
  if (authority->Check({user, from}, request)) return {};
  request.keys = {};
  const std::string_view name = request.command.name;
  const std::string rule =
      authority->Allows({user, from}, request) ? RuleForKey(key_use) : fmt::format("+{}", name);
  return std::unexpected(AccessDenied(user, name, use.table, rule));
}

ApiError Call::ErrorOf(const Error& error) const {
  // A client of tables cannot choose a quorum. The text may come from a node of an older version.
  const size_t quorum_advice = error.text.rfind(" or ask for a smaller ");
  ApiError reply{ErrorType::kInternalServerError, error.text.substr(0, quorum_advice)};
  if (error.code == Code::kInvalidArgument || error.code == Code::kTooLarge ||
      error.code == Code::kUnsupported) {
    reply.type = ErrorType::kValidation;
  } else if (error.code == Code::kConflict) {
    reply = {ErrorType::kResourceNotFound, std::string(kNoSuchResource)};
  } else if (error.code == Code::kDenied) {
    reply.type = ErrorType::kAccessDenied;
  } else if (error.code == Code::kBusy && invocation.attempt == 1) {
    reply.type = ErrorType::kThrottling;
  } else if (error.code == Code::kBusy || error.code == Code::kUnavailable ||
             error.code == Code::kTimeout) {
    // A 400 would promise that nothing was written, and an earlier attempt may have been.
    reply.type = ErrorType::kServiceUnavailable;
  }
  return reply;
}

}  // namespace eddy::dynamodb

#include "server/dynamodb/operations.h"

#include <vector>

#include "model/tables/number.h"

namespace eddy::dynamodb {

Checked<void> Call::Authorize(std::span<const Use> uses) const {
  if (is_unlimited()) return {};
  std::vector<std::string> names;
  names.reserve(2 * uses.size());
  std::vector<access::KeyUse> keys;
  for (const auto& [table, touch, partition] : uses) {
    const std::string& bucket = names.emplace_back(fmt::format("table:{}", table));
    std::string_view key = partition.payload();
    if (partition.type() == tables::Type::kNumber)
      key = names.emplace_back(tables::FormatNumber(key));
    keys.push_back({.bucket = bucket, .key = key, .touch = touch, .every_key = !partition});
  }
  const Status may = authority->Check({user, from}, {.command = command, .keys = keys});
  if (may) return {};
  return Refusal(ErrorType::kAccessDenied, may.error().text);
}

ApiError Call::ErrorOf(const Error& error) const {
  ApiError reply{ErrorType::kInternalServerError, error.text};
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

// DynamoDB's errors, and the first one that the checks of a request find. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/status.h"

namespace eddy::dynamodb {

enum class ErrorType : uint8_t {
  kValidation,
  kSerialization,
  kUnknownOperation,
  kResourceNotFound,
  kExpiredIterator,
  kTrimmedDataAccess,
  kResourceInUse,
  kTableNotFound,
  kPolicyNotFound,
  kLimitExceeded,
  kIdempotentParameterMismatch,
  kDuplicateItem,
  kConditionalCheckFailed,
  kTransactionCanceled,
  kAccessDenied,
  kMissingAuthenticationToken,
  kUnrecognizedClient,
  kIncompleteSignature,
  kInvalidSignature,
  kThrottling,
  kInternalServerError,
  kServiceUnavailable,
};

struct ApiError {
  // 400 promises that nothing was written.
  int HttpStatus() const;
  std::string Body() const;
  // Valid UTF-8 of bounded length, because a message may quote a header, a part of a character, or
  // any amount of the request.
  std::string PrintableMessage() const;

  ErrorType type = ErrorType::kValidation;
  std::string message;
  std::string members = {};        // more of the body, as JSON without braces
  std::string missing_table = {};  // the name of the table, if this node does not know it
};

template <class T>
using Checked = std::expected<T, ApiError>;

inline std::unexpected<ApiError> Refusal(ErrorType type, std::string message) {
  return std::unexpected(ApiError{type, std::move(message)});
}

// Keeps the first error, so checks are written one after the other, in DynamoDB's order. What a
// function returns after an error is safe to pass on, and means nothing.
class Validation {
 public:
  bool ok() const { return !error_; }
  // Requires !ok().
  std::unexpected<ApiError> error() const { return std::unexpected(*error_); }

  void Refuse(ApiError error) {
    if (ok()) error_ = std::move(error);
  }
  // A ValidationException.
  template <class... Arguments>
  void Refuse(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    RefuseWith("", format, fmt::make_format_args(arguments...));
  }
  // The same, after the words with which many of them begin.
  template <class... Arguments>
  void RefuseParameter(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    RefuseWith("One or more parameter values were invalid: ", format,
               fmt::make_format_args(arguments...));
  }

  // Their errors become ValidationExceptions.
  void Check(const Status& status) {
    if (!status) Refuse("{}", status.error().text);
  }
  template <class T>
  T Take(Result<T> result) {
    if (result) return *std::move(result);
    Refuse("{}", result.error().text);
    return {};
  }

 private:
  void RefuseWith(std::string_view prefix, fmt::string_view format, fmt::format_args arguments);

  std::optional<ApiError> error_;
};

// "[a, b]", as DynamoDB's messages show a list.
template <class Texts>
std::string Bracketed(const Texts& texts) {
  std::string list;
  for (const auto& text : texts) list.append(list.empty() ? "[" : ", ").append(text);
  return list.empty() ? "[]" : list + "]";
}

}  // namespace eddy::dynamodb

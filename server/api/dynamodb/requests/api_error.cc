#include "server/api/dynamodb/requests/api_error.h"

#include <algorithm>
#include <array>

#include "base/text/text.h"
#include "server/api/dynamodb/requests/json.h"

namespace eddy::dynamodb {

namespace {

constexpr std::string_view kOfFramework = "com.amazon.coral.service";
constexpr std::string_view kOfService = "com.amazonaws.dynamodb.v20120810";

struct ErrorName {
  std::string_view space;
  std::string_view name;
  std::string_view message_member = "message";
};

// In the order of ErrorType.
constexpr auto kErrorNames = std::to_array<ErrorName>({
    {"com.amazon.coral.validate", "ValidationException"},
    {kOfFramework, "SerializationException", "Message"},
    {kOfFramework, "UnknownOperationException"},
    {kOfService, "ResourceNotFoundException"},
    {kOfService, "ExpiredIteratorException"},
    {kOfService, "TrimmedDataAccessException"},
    {kOfService, "ResourceInUseException"},
    {kOfService, "TableNotFoundException"},
    {kOfService, "PolicyNotFoundException"},
    {kOfService, "LimitExceededException"},
    {kOfService, "IdempotentParameterMismatchException", "Message"},
    {kOfService, "DuplicateItemException"},
    {kOfService, "ConditionalCheckFailedException"},
    {kOfService, "TransactionCanceledException", "Message"},
    {kOfFramework, "AccessDeniedException", "Message"},
    {kOfFramework, "MissingAuthenticationTokenException"},
    {kOfFramework, "UnrecognizedClientException"},
    {kOfFramework, "IncompleteSignatureException"},
    {kOfFramework, "InvalidSignatureException"},
    {"com.amazon.coral.availability", "ThrottlingException"},
    {kOfService, "InternalServerError"},
    {kOfFramework, "ServiceUnavailable"},
});
static_assert(kErrorNames.size() == static_cast<size_t>(ErrorType::kServiceUnavailable) + 1);

}  // namespace

int ApiError::HttpStatus() const {
  if (type == ErrorType::kInternalServerError) return 500;
  return type == ErrorType::kServiceUnavailable ? 503 : 400;
}

std::string ApiError::Body() const {
  const ErrorName& names = kErrorNames[static_cast<size_t>(type)];
  JsonWriter out;
  out.BeginObject().Name("__type").String(fmt::format("{}#{}", names.space, names.name));
  if (!members.empty()) out.Raw(members);
  return out.Name(names.message_member).String(PrintableMessage()).EndObject().Take();
}

std::string ApiError::PrintableMessage() const {
  constexpr size_t kMessageBytesMax = 64 * 1024;
  std::string text;
  for (std::string_view rest = message; !rest.empty() && text.size() < kMessageBytesMax;) {
    const size_t bytes = Utf8CharacterBytes(rest);
    text.append(bytes == 0 ? "?" : rest.substr(0, bytes));
    rest.remove_prefix(std::max<size_t>(bytes, 1));
  }
  return text;
}

void Validation::RefuseWith(std::string_view prefix, fmt::string_view format,
                            fmt::format_args arguments) {
  if (ok()) error_ = ApiError{.message = std::string(prefix) + fmt::vformat(format, arguments)};
}

}  // namespace eddy::dynamodb

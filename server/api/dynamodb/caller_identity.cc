#include "server/api/dynamodb/caller_identity.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/text/text.h"
#include "server/api/dynamodb/table_description.h"

namespace eddy::dynamodb {

namespace {

constexpr std::string_view kStsNamespace = "https://sts.amazonaws.com/doc/2011-06-15/";

// Any byte but printable ASCII becomes a question mark, because a user's name need not be UTF-8.
std::string XmlText(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '&' || c == '<' || c == '>') {
      escaped += fmt::format("&#{};", int{c});
    } else {
      escaped += c >= ' ' && c <= '~' ? c : '?';
    }
  }
  return escaped;
}

// SDKs decide by the code whether to retry, or to correct their clock.
std::string_view StsCodeOf(ErrorType type) {
  switch (type) {
    case ErrorType::kUnknownOperation:
      return "InvalidAction";
    case ErrorType::kMissingAuthenticationToken:
      return "MissingAuthenticationToken";
    case ErrorType::kUnrecognizedClient:
      return "InvalidClientTokenId";
    case ErrorType::kIncompleteSignature:
      return "IncompleteSignature";
    case ErrorType::kInvalidSignature:
      return "SignatureDoesNotMatch";
    case ErrorType::kThrottling:
      return "Throttling";
    default:
      return "AccessDenied";
  }
}

}  // namespace

std::string_view ActionOfForm(const Request& request) {
  constexpr std::string_view kAction = "Action=";
  if (request.path != "/" || !request.Header(kTargetHeader).empty() ||
      !request.Header("content-type").starts_with("application/x-www-form-urlencoded")) {
    return {};
  }
  for (std::string_view rest = request.body; !rest.empty();) {
    const std::string_view pair = rest.substr(0, rest.find('&'));
    if (pair.starts_with(kAction)) return pair.substr(kAction.size());
    rest.remove_prefix(std::min(pair.size() + 1, rest.size()));
  }
  return {};
}

Checked<std::string> AnswerForm(std::string_view action, std::string_view user) {
  if (action != kCallerIdentityAction) {
    return Refusal(ErrorType::kUnknownOperation,
                   fmt::format("Eddy does not support the action {}: besides DynamoDB's API it "
                               "answers only GetCallerIdentity",
                               Quoted(action)));
  }
  return fmt::format(
      R"(<GetCallerIdentityResponse xmlns="{0}"><GetCallerIdentityResult>)"
      "<Arn>arn:aws:iam::{1}:user/{2}</Arn><UserId>{2}</UserId><Account>{1}</Account>"
      "</GetCallerIdentityResult></GetCallerIdentityResponse>",
      kStsNamespace, kAccount, XmlText(user));
}

std::string FormErrorBody(const ApiError& error) {
  return fmt::format(R"(<ErrorResponse xmlns="{}"><Error><Type>Sender</Type><Code>{}</Code>)"
                     "<Message>{}</Message></Error></ErrorResponse>",
                     kStsNamespace, StsCodeOf(error.type), XmlText(error.PrintableMessage()));
}

}  // namespace eddy::dynamodb

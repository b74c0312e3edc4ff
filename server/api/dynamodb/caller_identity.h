// GetCallerIdentity of Amazon's Security Token Service (STS), which Terraform and other tools call
// at their start to learn their account. STS takes a form and answers in XML. Pure.
#pragma once

#include <string>
#include <string_view>

#include "server/api/dynamodb/request.h"
#include "server/api/dynamodb/requests/api_error.h"

namespace eddy::dynamodb {

inline constexpr std::string_view kCallerIdentityAction = "GetCallerIdentity";

// The action that a POST names in its form, as calls of STS and IAM do. Empty: it names none.
std::string_view ActionOfForm(const Request& request);

// Refuses every action but GetCallerIdentity, which needs no permission, as in AWS.
Checked<std::string> AnswerForm(std::string_view action, std::string_view user);
// The body of a refusal.
std::string FormErrorBody(const ApiError& error);

}  // namespace eddy::dynamodb

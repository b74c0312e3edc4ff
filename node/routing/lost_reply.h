// The error of a command that has run, but whose long reply is no longer stored. Its code is
// kUnknownOutcome, yet sending the command again would only get the same error.
#pragma once

#include <string_view>

namespace eddy::node {

inline constexpr std::string_view kLostReply =
    "it was done, and the record of its reply is gone; read the key before you repeat it";

}  // namespace eddy::node

#include "tools/ctl/confirm.h"

#include <unistd.h>

#include <iostream>

#include <fmt/format.h>

namespace eddy::tools {

std::optional<ExitCode> AskToGoOn(const Output& output, bool yes, const std::string& question,
                                  const std::string& to_look) {
  if (yes) return std::nullopt;
  if (isatty(STDIN_FILENO) == 0) {
    return output.Fail(ExitCode::kUsage, "invalid_argument",
                       fmt::format("nothing was changed: pass --yes to confirm, or {}", to_look));
  }
  std::cerr << question << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return std::nullopt;
  output.Note("Nothing was changed.");
  return ExitCode::kOk;
}

}  // namespace eddy::tools

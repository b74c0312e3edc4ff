#include "tools/ctl/confirm.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace eddy::tools {

namespace {

Status AskOperator(const Output& output, const std::vector<std::string>& losses,
                   const std::string& question, const std::string& alternative) {
  if (isatty(STDIN_FILENO) == 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("nothing was changed: pass --yes to confirm, or {}{}{}", alternative,
                            losses.empty() ? "" : ". ", fmt::join(losses, " ")));
  }
  std::fflush(stdout);
  for (const std::string& loss : losses) output.Aside(loss);
  std::cerr << question << " [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return {};
  return Fail(Code::kConflict, "nothing was changed, because you did not confirm it");
}

}  // namespace

Status AskAboutLosses(const Output& output, bool yes, const std::vector<std::string>& losses,
                      const std::string& alternative) {
  if (yes || losses.empty()) return {};
  return AskOperator(output, losses, "Continue?", alternative);
}

std::optional<ExitCode> ConfirmLosses(const Output& output, bool yes,
                                      const std::vector<std::string>& losses,
                                      const std::string& alternative) {
  const Status confirmed = AskAboutLosses(output, yes, losses, alternative);
  if (confirmed) return std::nullopt;
  return output.Fail(confirmed.error());
}

std::optional<ExitCode> AskToContinue(const Output& output, bool yes, const std::string& question,
                                      const std::string& to_look) {
  const Status confirmed = yes ? Status() : AskOperator(output, {}, question, to_look);
  if (confirmed) return std::nullopt;
  return output.Fail(confirmed.error());
}

}  // namespace eddy::tools

// Asks the operator before a change that is hard to take back.
//
// A command that can delete data or open it to more readers passes what it has counted to one of
// these functions. tests/tools/cli_risks_test.py lists these commands.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/ctl/exit_code.h"
#include "tools/ctl/output.h"

namespace eddy::tools {

// Shows `losses`, one sentence each, and asks at the terminal: kConflict if the answer is no, and
// kInvalidArgument without a terminal. Does nothing if there are no losses, or with `yes`.
// `alternative` completes "pass --yes to confirm, or".
[[nodiscard]] Status AskAboutLosses(const Output& output, bool yes,
                                    const std::vector<std::string>& losses,
                                    const std::string& alternative);

// The same, and reports the failure. nullopt: the command may continue.
std::optional<ExitCode> ConfirmLosses(const Output& output, bool yes,
                                      const std::vector<std::string>& losses,
                                      const std::string& alternative);

// Likewise for a change whose plan has been printed.
std::optional<ExitCode> AskToContinue(const Output& output, bool yes, const std::string& question,
                                      const std::string& to_look);

}  // namespace eddy::tools

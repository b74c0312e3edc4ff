// shell, completion, man: eddyctl for people who type.
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/version.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_tree.h"
#include "tools/ctl/completion.h"
#include "tools/ctl/shell.h"

namespace eddy::tools {

namespace {

std::string HistoryFile() {
  const char* const home = std::getenv("HOME");
  return home == nullptr || *home == '\0' ? "" : std::string(home) + "/.eddyctl_history";
}

ExitCode Complete(const Output& output, Verb app, const std::string& shell) {
  const CommandTree tree = app.Tree();
  if (shell == "bash") {
    output.Value(BashCompletion(tree));
  } else if (shell == "zsh") {
    output.Value(ZshCompletion(tree));
  } else {
    output.Value(FishCompletion(tree));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddShellCommands(Verb app, const std::string& footer) {
  const Verb shell = app.Add("shell", "Start an interactive shell with history and completion");
  shell.Does([app](const GlobalOptions& global) {
    ShellOptions options;
    options.tree = app.Tree();
    options.globals = GlobalWords(global);
    options.history = HistoryFile();
    options.greeting = {
        fmt::format("Using {}. Type help, or Ctrl-D to leave.", fmt::join(global.nodes, ", "))};
    return RunShell(options, global.output);
  });

  const Verb completion = app.Add("completion", "Print the completion script for a shell");
  const auto name = std::make_shared<std::string>();
  completion.Take("SHELL", name.get(), "bash, zsh or fish")
      .Required()
      .OneOf({"bash", "zsh", "fish"});
  completion.Does(
      [app, name](const GlobalOptions& global) { return Complete(global.output, app, *name); });

  const Verb man = app.Add("man", "Print the manual page: eddyctl man | man -l -");
  man.Does([app, footer](const GlobalOptions& global) {
    global.output.Value(ManualPage(app.Tree(), std::string(Version()), footer));
    return ExitCode::kOk;
  });
}

std::vector<std::string> GlobalWords(const GlobalOptions& global) {
  std::vector<std::string> words;
  if (!global.nodes.empty()) words = {"--node", fmt::format("{}", fmt::join(global.nodes, ","))};
  // As it was given: it holds for members as well then.
  if (global.timeout == global.member_timeout) {
    words.insert(words.end(),
                 {"--timeout", fmt::format("{}ms", global.timeout / std::chrono::milliseconds(1))});
  }
  if (!global.cluster.empty()) words.insert(words.end(), {"--cluster", global.cluster});
  // An empty user must replace the variable too.
  const char* const variable = std::getenv("EDDY_USER");
  if (!global.user.empty() || (variable != nullptr && *variable != '\0')) {
    words.insert(words.end(), {"--user", global.user});
  }
  words.insert(words.end(), global.credential_words.begin(), global.credential_words.end());
  if (global.output.json()) words.emplace_back("--json");
  if (global.output.quiet()) words.emplace_back("--quiet");
  return words;
}

}  // namespace eddy::tools

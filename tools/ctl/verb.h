// The command line of a program with verbs: what there is to type, and what was typed. CLI11 reads
// it; verb.cc alone knows that, since its headers take ten seconds to compile wherever they are
// included.
//
//   Verb put = app.Add("put", "Store a value");
//   put.Take("--bucket", &options->bucket, "The bucket [default]").Value("NAME");
//   put.Does([options](const GlobalOptions& global) { return Put(global, *options); });
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "tools/ctl/command_tree.h"
#include "tools/ctl/exit_code.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace eddy::tools {

struct GlobalOptions;
using Command = std::function<ExitCode(const GlobalOptions&)>;

// One option, or one word that stands at its place. All of this returns the option itself.
class Option {
 public:
  explicit Option(CLI::Option* option) : option_(option) {}

  // What the help calls the value: "COUNT"; " " for a word, whose name says it.
  Option& Value(const std::string& text);
  Option& Required();
  // One word holds several values, with commas.
  Option& List();
  Option& Within(uint64_t least, uint64_t most);
  Option& OneOf(std::vector<std::string> names);
  // `wrong` says what is wrong with a value; nothing: it is good.
  Option& Check(std::function<std::string(const std::string&)> wrong);
  Option& Needs(Option other);
  Option& Excludes(Option other);
  // Where its value comes from when nobody types it. Only for options of the program itself.
  Option& FromEnvironment(const std::string& variable);

  bool given() const;  // once the line was read

 private:
  CLI::Option* option_;
};

// An option as it was given.
struct GivenOption {
  std::string name;  // "--node", "-w"; of a word at its place: "FILE"
  std::vector<std::string> values;
  bool is_word = false;
  bool is_flag = false;
  bool typed = false;  // and not left out, or said by the environment
};

// The program itself, a verb of it, or a part of a verb. A handle: the CommandLine owns all of
// them.
class Verb {
 public:
  Verb Add(const std::string& name, const std::string& about) const;
  void Alias(const std::string& name) const;
  // It does nothing by itself, but one of its parts must be named.
  void RequirePart() const;
  // A word with one leading dash, such as the ACL rule -hdel, is an argument unless it is exactly
  // one of the short options.
  void TakeWordsWithDash() const;

  // Names are such as "-n,--count", or "FILE" for a word at its place. `*into` is what holds when
  // nothing is given. For strings, whole numbers, and vectors and optionals of these.
  template <class T>
  Option Take(const std::string& names, T* into, const std::string& about) const;
  // `read` takes the text, or says what is wrong with it. It may be called several times.
  Option Read(const std::string& names, std::function<Status(const std::string&)> read,
              const std::string& about) const;
  // "--fill,!--no-fill": the second one says no.
  Option Flag(const std::string& names, bool* into, const std::string& about) const;

  void Does(Command command) const;

  std::string name() const;
  // With everything that belongs to it.
  CommandTree Tree() const;
  // The words by which it is called, from the program's name on.
  std::vector<std::string> Path() const;
  // Its own options and those of all that it belongs to, its own first.
  std::vector<GivenOption> Given() const;

 private:
  friend class CommandLine;
  struct Commands;
  Verb(CLI::App* app, Commands* commands) : app_(app), commands_(commands) {}

  CLI::App* app_;
  Commands* commands_;
};

// Commands that the program's help lists together, in this order.
struct CommandGroup {
  std::string title;
  std::vector<std::string> names;
};

class CommandLine {
 public:
  CommandLine(const std::string& name, const std::string& about, const std::string& footer);
  ~CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  Verb program() const;
  // Commands that are in no group are listed last.
  void SetGroups(std::vector<CommandGroup> groups) { groups_ = std::move(groups); }

  struct Reading {
    bool asks_for_help = false;
    std::string wrong;                // what is wrong with it; empty: nothing
    std::string variable_error;       // the same for the variables of options that were not typed
    std::vector<std::string> verb;    // "backup", "restore"; empty: none was named
    std::vector<std::string> extras;  // words and options that nobody takes
  };
  // When all verbs are there. `verb_footer` is what their help says last.
  Reading Read(int argc, const char* const* argv, const std::string& verb_footer);

  // Of a verb that there is, or of the program where none is named.
  std::string Help(const std::vector<std::string>& verb) const;
  // What Read has found.
  ExitCode Run(const GlobalOptions& options) const;

 private:
  const std::unique_ptr<Verb::Commands> commands_;
  const std::unique_ptr<CLI::App> app_;
  std::vector<CommandGroup> groups_;
};

}  // namespace eddy::tools

#include "tools/ctl/verb.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <type_traits>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "base/text/nearest.h"
#include "base/text/text.h"

namespace eddy::tools {

namespace {

template <class T>
constexpr bool kIsVector = false;
template <class T>
constexpr bool kIsVector<std::vector<T>> = true;

CommandOption DescribeOption(const CLI::Option& option) {
  CommandOption result;
  for (const std::string& name : option.get_snames()) result.names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) result.names.push_back("--" + name);
  if (option.get_type_size() != 0) {
    const std::string text = option.get_option_text();
    // What stands behind it is the default, which is for the help.
    result.value = text.substr(0, text.find(" ["));
    if (result.names.empty()) result.value = option.get_name();
    if (result.value.empty()) result.value = "VALUE";
  }
  result.about = option.get_description();
  return result;
}

CommandTree DescribeVerb(const CLI::App& app) {
  CommandTree tree{.name = app.get_name(),
                   .about = app.get_description(),
                   .options = {},
                   .arguments = {},
                   .parts = {}};
  for (const CLI::Option* option : app.get_options()) {
    CommandOption made = DescribeOption(*option);
    (made.names.empty() ? tree.arguments : tree.options).push_back(std::move(made));
  }
  for (const CLI::App* part : app.get_subcommands(nullptr)) {
    tree.parts.push_back(DescribeVerb(*part));
  }
  return tree;
}

GivenOption DescribeGiven(const CLI::Option& option) {
  GivenOption given{.name = option.get_name(true),
                    .values = option.results(),
                    .is_word = option.get_positional(),
                    .is_flag = option.get_items_expected_max() == 0,
                    .typed = option.count() > 0};
  if (!given.is_word) {
    given.name = option.get_lnames().empty() ? "-" + option.get_snames().front()
                                             : "--" + option.get_lnames().front();
  }
  const char* const said =
      option.get_envname().empty() ? nullptr : std::getenv(option.get_envname().c_str());
  if (said != nullptr && fmt::format("{}", fmt::join(given.values, ",")) == said) {
    given.typed = false;
  }
  return given;
}

// Without a description of what is checked, which the help would print.
CLI::Validator Silent(std::function<std::string(const std::string&)> wrong) {
  return CLI::Validator([wrong = std::move(wrong)](std::string& text) { return wrong(text); }, "");
}

// Put before a word that CLI11 must not read as an option. No argument can contain it.
constexpr char kLiteralMark = '\0';

void RemoveLiteralMark(std::string* word) {
  if (word->starts_with(kLiteralMark)) word->erase(0, 1);
}

const CLI::Option* FindOptionOf(const CLI::App* verb, const std::string& name) {
  for (; verb != nullptr; verb = verb->get_parent()) {
    if (const CLI::Option* option = verb->get_option_no_throw(name)) return option;
  }
  return nullptr;
}

// Marks the words behind "--", which CLI11 would offer to the parent verb once the required
// arguments are there, and the dashed arguments of `dash_verbs`.
std::vector<std::string> MarkLiterals(const CLI::App* verb, std::span<const char* const> given,
                                      const std::set<const CLI::App*>& dash_verbs) {
  std::vector<std::string> words;
  bool behind_dashes = false;
  bool is_value = false;
  for (const char* const text : given) {
    const std::string word = text;
    bool is_literal = behind_dashes;
    if (behind_dashes || std::exchange(is_value, false)) {
      // It is no option and no verb.
    } else if (word == "--") {
      behind_dashes = true;
      continue;
    } else if (word.size() > 1 && word.starts_with('-')) {
      const CLI::Option* const option = FindOptionOf(verb, word);
      is_value = option != nullptr && option->get_items_expected_max() > 0;
      is_literal = option == nullptr && dash_verbs.contains(verb) && word[1] != '-' &&
                   word != "-ojson" && word != "-otable";
    } else {
      for (const CLI::App* part : verb->get_subcommands(nullptr)) {
        if (part->check_name(word)) verb = part;
      }
    }
    words.push_back(is_literal ? kLiteralMark + word : word);
  }
  return words;
}

using OptionVariables = std::vector<std::pair<CLI::Option*, std::string>>;

// Hides the options' variables from CLI11, whose version 2.4 ignores one with an invalid value. A
// mistyped EDDY_CA would then turn TLS off.
OptionVariables DetachVariables(CLI::App* program) {
  OptionVariables variables;
  for (CLI::Option* option : program->get_options()) {
    if (option->get_envname().empty()) continue;
    variables.emplace_back(option, option->get_envname());
    option->envname("");
  }
  return variables;
}

// Gives each option that was not typed its variable's value. Returns the first error, or nothing.
std::string ApplyVariables(const OptionVariables& variables) {
  std::string first_error;
  for (const auto& [option, name] : variables) {
    option->envname(name);
    const char* const value = std::getenv(name.c_str());
    if (option->count() > 0 || value == nullptr || *value == '\0') continue;
    try {
      option->add_result(std::string(value))->run_callback();
    } catch (const CLI::ParseError& error) {
      // The text begins with the flag, which the user did not type.
      std::string_view text = error.what();
      const std::string flag = option->get_name() + ": ";
      if (text.starts_with(flag)) text.remove_prefix(flag.size());
      if (first_error.empty()) first_error = fmt::format("{}: {}", name, text);
    }
  }
  return first_error;
}

// Why help is not what was meant, although CLI11 has seen -h; empty if it is. Help exits with 0, so
// a script would believe that its command was carried out.
std::string WhyNoHelp(const std::vector<std::string>& words, bool has_arguments) {
  if (std::ranges::count(words, "--help") > 0) return {};
  if (std::ranges::count(words, "-h") == 0) {
    return "unknown option that begins with -h (a value that begins with - goes after --)";
  }
  if (!has_arguments) return {};
  return "nothing was done: -h shows the help, and takes no arguments; a host goes after --node";
}

// CLI11 would list the options first, and the commands in the order of their declaration.
std::string GroupedHelp(const CLI::App& program, const std::vector<CommandGroup>& groups) {
  const CLI::Formatter formatter;
  std::string help =
      formatter.make_description(&program) + formatter.make_usage(&program, program.get_name());
  std::vector<const CLI::App*> others = program.get_subcommands(nullptr);
  for (const CommandGroup& group : groups) {
    help += fmt::format("\n{}:\n", group.title);
    for (const std::string& name : group.names) {
      const CLI::App* const command = program.get_subcommand(name);
      help += formatter.make_subcommand(command);
      std::erase(others, command);
    }
  }
  if (!others.empty()) help += "\nOther commands:\n";
  for (const CLI::App* command : others) help += formatter.make_subcommand(command);
  return help + formatter.make_groups(&program, CLI::AppFormatMode::Normal) + program.get_footer() +
         "\n";
}

}  // namespace

struct Verb::Commands {
  std::map<const CLI::App*, Command> of;
  std::set<const CLI::App*> dash_verbs;
};

// --- Option

Option& Option::Value(const std::string& text) {
  option_->option_text(text);
  return *this;
}

Option& Option::Required() {
  option_->required();
  return *this;
}

Option& Option::List() {
  option_->delimiter(',');
  return *this;
}

Option& Option::Within(uint64_t least, uint64_t most) {
  option_->check(CLI::Range(least, most).description(""));
  return *this;
}

Option& Option::OneOf(std::vector<std::string> names) {
  // In any case, because users copy names such as KEYS_ONLY from other tools.
  option_->transform([names](const std::string& typed) {
    const auto name = std::ranges::find(names, LowerCase(typed));
    return name == names.end() ? typed : *name;
  });
  return Check([names = std::move(names)](const std::string& name) {
    if (std::ranges::find(names, name) != names.end()) return std::string();
    const auto nearest = name.size() > 1 ? Nearest(name, names) : std::nullopt;
    return fmt::format("{} is unknown{}: there are {}", Quoted(name),
                       nearest ? fmt::format("; did you mean {}?", *nearest) : std::string(),
                       fmt::join(names, ", "));
  });
}

Option& Option::Check(std::function<std::string(const std::string&)> wrong) {
  option_->check(Silent(std::move(wrong)));
  return *this;
}

Option& Option::Needs(Option other) {
  option_->needs(other.option_);
  return *this;
}

Option& Option::Excludes(Option other) {
  option_->excludes(other.option_);
  return *this;
}

Option& Option::FromEnvironment(const std::string& variable) {
  option_->envname(variable);
  return *this;
}

bool Option::given() const { return option_->count() > 0; }

// --- Verb

Verb Verb::Add(const std::string& name, const std::string& about) const {
  return {app_->add_subcommand(name, about), commands_};
}

void Verb::Alias(const std::string& name) const { app_->alias(name); }

void Verb::RequirePart() const { app_->require_subcommand(1); }

void Verb::TakeWordsWithDash() const { commands_->dash_verbs.insert(app_); }

template <class T>
Option Verb::Take(const std::string& names, T* into, const std::string& about) const {
  CLI::Option* const option = app_->add_option(names, *into, about);
  if constexpr (kIsVector<T>) {
    // Or it would take the words behind its own.
    if (names.starts_with('-')) option->allow_extra_args(false);
  }
  if (!names.starts_with('-')) option->option_text(" ");
  return Option(option);
}

template Option Verb::Take(const std::string&, std::string*, const std::string&) const;
template Option Verb::Take(const std::string&, uint32_t*, const std::string&) const;
template Option Verb::Take(const std::string&, uint64_t*, const std::string&) const;
template Option Verb::Take(const std::string&, int64_t*, const std::string&) const;
template Option Verb::Take(const std::string&, std::optional<std::string>*,
                           const std::string&) const;
template Option Verb::Take(const std::string&, std::optional<uint8_t>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::optional<uint32_t>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::optional<uint64_t>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::vector<std::string>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::vector<int>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::vector<uint32_t>*, const std::string&) const;
template Option Verb::Take(const std::string&, std::vector<uint64_t>*, const std::string&) const;

Option Verb::Read(const std::string& names, std::function<Status(const std::string&)> read,
                  const std::string& about) const {
  const auto take = [read = std::move(read)](const std::string& text) {
    const Status taken = read(text);
    return taken ? std::string() : taken.error().text;
  };
  return Option(app_->add_option_function<std::string>(
                        names, [](const std::string&) {}, about)
                    ->check(Silent(take)));
}

Option Verb::Flag(const std::string& names, bool* into, const std::string& about) const {
  // Or the help would name what it excludes, as if that were its value.
  return Option(app_->add_flag(names, *into, about)->option_text(" "));
}

void Verb::Does(Command command) const { commands_->of[app_] = std::move(command); }

std::string Verb::name() const { return app_->get_name(); }

CommandTree Verb::Tree() const { return DescribeVerb(*app_); }

std::vector<std::string> Verb::Path() const {
  std::vector<std::string> path;
  for (const CLI::App* app = app_; app != nullptr; app = app->get_parent()) {
    path.insert(path.begin(), app->get_name());
  }
  return path;
}

std::vector<GivenOption> Verb::Given() const {
  std::vector<GivenOption> given;
  for (const CLI::App* app = app_; app != nullptr; app = app->get_parent()) {
    for (const CLI::Option* option : app->get_options()) given.push_back(DescribeGiven(*option));
  }
  return given;
}

// --- CommandLine

CommandLine::CommandLine(const std::string& name, const std::string& about,
                         const std::string& footer)
    : commands_(std::make_unique<Verb::Commands>()), app_(std::make_unique<CLI::App>(about, name)) {
  app_->footer(footer);
  app_->require_subcommand(0, 1);
}

CommandLine::~CommandLine() = default;

Verb CommandLine::program() const { return {app_.get(), commands_.get()}; }

CommandLine::Reading CommandLine::Read(int argc, const char* const* argv,
                                       const std::string& verb_footer) {
  // What nobody takes is left for whoever explains it.
  const std::function<void(CLI::App*)> prepare = [&](CLI::App* app) {
    app->allow_extras();
    for (CLI::Option* option : app->get_options()) {
      if (option->get_items_expected_max() == 0) continue;
      option->transform(CLI::Validator(
          [](std::string& word) {
            RemoveLiteralMark(&word);
            return std::string();
          },
          ""));
    }
    for (CLI::App* part : app->get_subcommands(nullptr)) {
      part->fallthrough()->footer(verb_footer);
      prepare(part);
    }
  };
  prepare(app_.get());
  Reading reading;
  const std::vector<std::string> words = MarkLiterals(
      app_.get(), std::span(argv, static_cast<size_t>(argc)).subspan(1), commands_->dash_verbs);
  const OptionVariables variables = DetachVariables(app_.get());
  try {
    app_->parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const CLI::CallForHelp&) {
    reading.asks_for_help = true;
  } catch (const CLI::ParseError& error) {
    reading.wrong = error.what();
  }
  reading.variable_error = ApplyVariables(variables);
  bool has_arguments = false;
  for (auto verbs = app_->get_subcommands(); !verbs.empty();
       verbs = verbs.front()->get_subcommands()) {
    reading.verb.push_back(verbs.front()->get_name());
    for (const CLI::Option* option : verbs.front()->get_options()) {
      has_arguments = has_arguments || (option->get_positional() && option->count() > 0);
    }
  }
  reading.extras = app_->remaining(true);
  for (std::string& word : reading.extras) RemoveLiteralMark(&word);
  if (reading.asks_for_help) {
    reading.wrong = WhyNoHelp(words, has_arguments || !reading.extras.empty());
    reading.asks_for_help = reading.wrong.empty();
    reading.extras.clear();
  }
  return reading;
}

std::string CommandLine::Help(const std::vector<std::string>& verb) const {
  if (verb.empty()) return GroupedHelp(*app_, groups_);
  const CLI::App* app = app_.get();
  std::string path = app->get_name();
  for (const std::string& name : verb) {
    app = app->get_subcommand(name);
    path += " " + app->get_name();
  }
  // Not app->help(), which would be that of the verb that was typed.
  return app->get_formatter()->make_help(app, path, CLI::AppFormatMode::Normal);
}

ExitCode CommandLine::Run(const GlobalOptions& options) const {
  const CLI::App* verb = app_.get();
  for (auto verbs = verb->get_subcommands(); !verbs.empty(); verbs = verb->get_subcommands()) {
    verb = verbs.front();
  }
  return commands_->of.at(verb)(options);
}

}  // namespace eddy::tools

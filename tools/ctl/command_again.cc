#include "tools/ctl/command_again.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"

namespace eddy::tools {

namespace {

std::string TextOf(const GivenOption& option) {
  if (option.is_flag) return " " + option.name;
  return fmt::format(" {} {}", option.name,
                     ShellQuoted(fmt::format("{}", fmt::join(option.values, ","))));
}

}  // namespace

CommandAgain& CommandAgain::With(const std::string& name, std::optional<std::string> value) {
  with_.emplace_back(name, std::move(value));
  return *this;
}

CommandAgain& CommandAgain::Without(const std::string& name) {
  without_.push_back(name);
  return *this;
}

std::string CommandAgain::Text() const {
  std::string words;
  std::string options;
  // One that begins with a dash is an option to whoever reads it, but behind --.
  bool behind = false;
  const auto add_word = [&](const std::string& word) {
    words += " " + ShellQuoted(word);
    behind = behind || (word.size() > 1 && word.starts_with('-'));
  };
  const auto with = [&](const std::string& name) {
    return std::ranges::find(with_, name, &decltype(with_)::value_type::first);
  };
  for (const GivenOption& option : verb_.Given()) {
    if (std::ranges::find(without_, option.name) != without_.end()) continue;
    if (const auto changed = with(option.name); changed != with_.end()) {
      if (option.is_word) add_word(changed->second.value_or(""));
      continue;  // an option comes last
    }
    if (!option.typed) continue;
    if (option.is_word) {
      for (const std::string& word : option.values) add_word(word);
    } else {
      options += TextOf(option);
    }
  }
  for (const auto& [name, value] : with_) {
    if (!name.starts_with('-')) continue;
    options += " " + name;
    if (value) options += " " + ShellQuoted(*value);
  }
  const std::string path = fmt::format("{}", fmt::join(verb_.Path(), " "));
  return path + (behind ? options + " --" + words : words + options);
}

std::string ClusterOptionsOf(Verb program) {
  std::string options;
  for (const GivenOption& option : program.Given()) {
    const bool says_cluster = std::ranges::count(kConnectionOptions, option.name) > 0;
    if (says_cluster && option.typed) options += TextOf(option);
  }
  return options;
}

}  // namespace eddy::tools

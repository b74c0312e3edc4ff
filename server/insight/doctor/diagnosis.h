// The findings of a doctor's visit, subject by subject.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "server/insight/doctor/doctor.h"
#include "server/insight/verdict/liveness.h"

namespace eddy::insight {

// A figure that a node gave, or nothing.
inline std::optional<uint64_t> ReportedFigure(const std::optional<nlohmann::ordered_json>& object,
                                              const char* name) {
  if (!object) return std::nullopt;
  const auto found = object->find(name);
  if (found == object->end() || !found->is_number_unsigned()) return std::nullopt;
  return found->get<uint64_t>();
}

inline std::vector<NodeView> ViewsOf(const std::vector<NodeFacts>& nodes) {
  std::vector<NodeView> views;
  views.reserve(nodes.size());
  for (const NodeFacts& node : nodes) views.push_back(node.view);
  return views;
}

// A shell command that a finding proposes. Each argument becomes one shell-quoted word.
class Command {
 public:
  template <class... Words>
  explicit Command(std::string_view pattern, const Words&... words)
      : text_(fmt::format(fmt::runtime(pattern), ShellQuoted(fmt::to_string(words))...)) {}
  // `line` is quoted already.
  static Command Whole(std::string line) {
    Command command("");
    command.text_ = std::move(line);
    return command;
  }

  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// What to do about a finding: a formatted text that remembers which arguments were commands.
class Advice {
 public:
  template <class... Parts>
  Advice(const char* pattern, const Parts&... parts)  // NOLINT(google-explicit-constructor)
      : text_(fmt::format(fmt::runtime(pattern), TextOf(parts)...)) {
    (Remember(parts), ...);
  }

  const std::string& text() const { return text_; }
  const std::vector<std::string>& commands() const { return commands_; }

 private:
  static std::string TextOf(const Command& command) { return command.text(); }
  static std::string TextOf(const std::vector<Command>& commands) {
    std::string text;
    for (const Command& command : commands) text += (text.empty() ? "" : " && ") + command.text();
    return text;
  }
  static std::string TextOf(const auto& part) { return fmt::to_string(part); }
  void Remember(const Command& command) { commands_.push_back(command.text()); }
  void Remember(const std::vector<Command>& commands) {
    for (const Command& command : commands) Remember(command);
  }
  void Remember(const auto&) {}

  std::string text_;
  std::vector<std::string> commands_;
};

class Diagnosis {
 public:
  explicit Diagnosis(const std::vector<NodeFacts>& nodes) : nodes_(nodes) {}

  // One subject: what `examine` finds, or that it is good.
  template <class Examine>
  void Subject(std::string_view name, std::string good, Examine examine) {
    subject_ = name;
    const size_t before = findings_.size();
    examine(good);
    if (findings_.size() == before) findings_.push_back({Weight::kGood, subject_, good, ""});
  }
  void Warning(std::string text, const Advice& advice) {
    findings_.push_back(
        {Weight::kWarning, subject_, std::move(text), advice.text(), advice.commands()});
  }
  void Problem(std::string text, const Advice& advice) {
    findings_.push_back(
        {Weight::kProblem, subject_, std::move(text), advice.text(), advice.commands()});
  }

  std::vector<Finding> Take() { return std::move(findings_); }
  const std::vector<NodeFacts>& nodes() const { return nodes_; }

 private:
  const std::vector<NodeFacts>& nodes_;
  std::string subject_;
  std::vector<Finding> findings_;
};

}  // namespace eddy::insight

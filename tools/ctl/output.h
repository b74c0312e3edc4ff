// Where a command's answer goes: values and results to standard output, everything else to standard
// error. A value is written as it is when somebody else reads it, and gets a newline on a terminal.
// With --json standard output carries JSON and nothing else, also for errors. One thread.
//
// This is the one place that keeps users' bytes from controlling a terminal: every text is escaped
// (tools/ctl/terminal_text.h) on standard error, and on standard output if that is a terminal. So
// callers pass names as they are, and never put line breaks or colours into a text themselves.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/status.h"
#include "tools/ctl/exit_code.h"

namespace eddy::tools {

enum class Paint { kGood, kWarning, kBad };

class Output {
 public:
  Output();

  void SetJson(bool json) { json_ = json; }
  void SetQuiet(bool quiet) { quiet_ = quiet; }
  bool json() const { return json_; }
  bool quiet() const { return quiet_; }
  bool out_is_terminal() const { return out_is_terminal_; }
  bool err_is_terminal() const { return err_is_terminal_; }
  // The present width of standard output; nullopt if that is no terminal, or does not say.
  static std::optional<size_t> Columns();

  // Advice names commands, such as 'eddyctl status', and whoever types one that he is shown means
  // the same cluster: so those options that say which are put into it. `verbs`: what can follow the
  // word eddyctl and asks a node. Aside, Note and Fail do so by themselves.
  void SetAdvice(std::string options, std::vector<std::string> verbs);
  std::string Typed(std::string_view text) const;

  // A stored value: byte for byte, except that a terminal gets no controls but line breaks.
  void Value(std::string_view bytes) const;
  // A line of the answer; Advice: one that may name commands.
  void Line(std::string_view text) const;
  void Advice(std::string_view text) const { Line(Typed(text)); }
  // A line of prose, wrapped to the terminal's width. The overload colours its beginning, `head`,
  // unless NO_COLOR is set.
  void Paragraph(std::string_view text) const;
  void Paragraph(Paint paint, std::string_view head, std::string_view rest = {}) const;
  // Several lines that hold no user's text, such as help.
  void Page(std::string_view text) const;
  // On a terminal only.
  void ClearScreen() const;
  void Json(const nlohmann::ordered_json& json) const;
  // What was asked for beside the answer, to standard error.
  void Aside(std::string_view text) const;
  // To people: what is going on. Not with --quiet.
  void Note(std::string_view text) const;

  // Says what went wrong (with --json also as an object) and gives the exit code for it.
  ExitCode Fail(const Error& error) const { return Fail(error, ExitCodeOf(error.code)); }
  // `details` are further lines, such as the next step. A refused login gets one by default.
  ExitCode Fail(const Error& error, ExitCode exit_code,
                std::vector<std::string> details = {}) const;
  // For an error that no node has sent, such as one of S3 or of an import's source: a refusal gets
  // no advice about logging in to the cluster.
  ExitCode FailOutsideCluster(const Error& error, ExitCode exit_code,
                              const std::vector<std::string>& details = {}) const {
    return Fail(exit_code, CodeName(error.code), error.text, details);
  }
  ExitCode FailOutsideCluster(const Error& error) const {
    return FailOutsideCluster(error, ExitCodeOf(error.code));
  }
  ExitCode Fail(ExitCode exit_code, std::string_view code_name, std::string_view text,
                const std::vector<std::string>& details = {}) const;

  // Ends the answer: kFailed, with a word on standard error, where a part of it could not be
  // written (a full disk, a reader that left).
  [[nodiscard]] ExitCode Finish(ExitCode exit_code) const;

 private:
  const bool out_is_terminal_;
  const bool err_is_terminal_;
  bool json_ = false;
  bool quiet_ = false;
  std::string advice_options_;  // " --node n1"; empty: none are needed
  std::vector<std::string> advice_verbs_;
};

}  // namespace eddy::tools

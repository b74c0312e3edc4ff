#include "tools/ctl/output.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "tools/backup/export/json_lines.h"
#include "tools/ctl/terminal_text.h"
#include "tools/ctl/wrap.h"

namespace eddy::tools {

namespace {

void Write(std::FILE* stream, std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stream);
}

void WriteLine(std::FILE* stream, std::string_view text) {
  Write(stream, text);
  Write(stream, "\n");
}

std::string FitToTerminal(std::string_view text) {
  const std::optional<size_t> columns = Output::Columns();
  return columns ? Wrapped(text, *columns) : std::string(text);
}

std::string Painted(Paint paint, std::string_view text) {
  const char* const no_color = std::getenv("NO_COLOR");
  if (no_color != nullptr && *no_color != '\0') return std::string(text);
  const int code = paint == Paint::kGood ? 32 : paint == Paint::kWarning ? 33 : 31;
  return fmt::format("\033[{}m{}\033[0m", code, text);
}

// A node refuses a failed TLS handshake and a missing right with the same code.
std::string HowToGetAccess(std::string_view refusal) {
  if (refusal.contains("certificate of the other side was rejected")) {
    return "Check that --ca or EDDY_CA names this cluster's CA, and that the node's certificate is "
           "valid for the address that you use (see --tls-name).";
  }
  if (refusal.contains("alert unknown ca") ||
      (refusal.contains(" alert ") && refusal.contains("certificate"))) {
    return "Check that --cert or EDDY_CERT names a valid client certificate from this cluster's "
           "CA.";
  }
  if (refusal.contains("no such user and password")) {
    return "Check --user NAME or EDDY_USER, and that --password-file or EDDY_PASSWORD gives its "
           "password. To log in with a certificate instead, add --user ''.";
  }
  if (refusal.contains("TLS") || refusal.contains("certificate")) {
    return "To connect with TLS, pass --ca FILE, and --cert FILE for a client certificate.";
  }
  return "The node refused the request. Log in as a user who has this right: --user NAME with "
         "--password-file FILE or EDDY_PASSWORD, or --cert FILE with that user's certificate.";
}

}  // namespace

Output::Output()
    : out_is_terminal_(isatty(STDOUT_FILENO) == 1), err_is_terminal_(isatty(STDERR_FILENO) == 1) {}

std::optional<size_t> Output::Columns() {
  winsize window{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) != 0 || window.ws_col == 0) return std::nullopt;
  return window.ws_col;
}

void Output::Value(std::string_view bytes) const {
  if (!out_is_terminal_) return Write(stdout, bytes);
  if (bytes.ends_with('\n')) bytes.remove_suffix(1);
  WriteLine(stdout, TerminalText(bytes, LineBreaks::kKeep));
}

void Output::Line(std::string_view text) const {
  if (!out_is_terminal_) return WriteLine(stdout, text);
  WriteLine(stdout, TerminalText(text));
}

void Output::Paragraph(std::string_view text) const {
  if (!out_is_terminal_) return WriteLine(stdout, text);
  WriteLine(stdout, FitToTerminal(TerminalText(text)));
}

void Output::Paragraph(Paint paint, std::string_view head, std::string_view rest) const {
  if (!out_is_terminal_) return WriteLine(stdout, fmt::format("{}{}", head, rest));
  WriteLine(stdout, FitToTerminal(Painted(paint, TerminalText(head)) + TerminalText(rest)));
}

void Output::Page(std::string_view text) const {
  WriteLine(stdout, FitToTerminal(TerminalText(text, LineBreaks::kKeep)));
}

void Output::ClearScreen() const {
  if (out_is_terminal_) Write(stdout, "\033[H\033[J");
}

void Output::Json(const nlohmann::ordered_json& json) const { Line(ToText(json)); }

void Output::SetAdvice(std::string options, std::vector<std::string> verbs) {
  advice_options_ = std::move(options);
  advice_verbs_ = std::move(verbs);
}

std::string Output::Typed(std::string_view text) const {
  constexpr std::string_view kProgram = "eddyctl ";
  std::string typed(text);
  // A command that says itself whom it asks is whole.
  const std::string first_option = advice_options_.substr(0, advice_options_.find(' ', 1) + 1);
  if (advice_options_.empty() || text.contains("--node") || text.contains(first_option))
    return typed;
  for (size_t at = typed.find(kProgram); at != std::string::npos; at = typed.find(kProgram, at)) {
    at += kProgram.size();
    const size_t end =
        std::min(typed.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", at), typed.size());
    const std::string_view verb = std::string_view(typed).substr(at, end - at);
    if (std::ranges::find(advice_verbs_, verb) == advice_verbs_.end()) continue;
    typed.insert(at - 1, advice_options_);
    at += advice_options_.size();
  }
  return typed;
}

void Output::Aside(std::string_view text) const { WriteLine(stderr, TerminalText(Typed(text))); }

void Output::Note(std::string_view text) const {
  if (!quiet_) Aside(text);
}

ExitCode Output::Fail(const Error& error, ExitCode exit_code,
                      std::vector<std::string> details) const {
  if (error.code == Code::kDenied) details.push_back(HowToGetAccess(error.text));
  return Fail(exit_code, CodeName(error.code), error.text, details);
}

ExitCode Output::Fail(ExitCode exit_code, std::string_view code_name, std::string_view untyped,
                      const std::vector<std::string>& details) const {
  std::string text = Typed(untyped);
  std::string shown =
      TerminalText(text, err_is_terminal_ ? LineBreaks::kEscape : LineBreaks::kKeep);
  for (const std::string& detail : details) {
    text += "\n" + Typed(detail);
    shown += "\n" + TerminalText(Typed(detail));
  }
  if (json_) {
    Json({{"error",
           {{"code", code_name}, {"exit_code", static_cast<int>(exit_code)}, {"text", text}}}});
  }
  Write(stderr, fmt::format("eddyctl: {}\n", shown));
  return exit_code;
}

ExitCode Output::Finish(ExitCode exit_code) const {
  const bool failed = std::ferror(stdout) != 0;
  if (std::fflush(stdout) == 0 && !failed) return exit_code;
  Write(stderr, fmt::format("eddyctl: cannot write the output: {}\n", std::strerror(errno)));
  return exit_code == ExitCode::kOk ? ExitCode::kFailed : exit_code;
}

}  // namespace eddy::tools

#include "tools/migrate/url.h"

#include <charconv>
#include <utility>

#include <fmt/format.h>

namespace eddy::tools {

namespace {

constexpr std::string_view kSchemeEnd = "://";

}  // namespace

std::string_view SchemeOf(std::string_view text) {
  const size_t end = text.find(kSchemeEnd);
  return end == std::string_view::npos ? std::string_view() : text.substr(0, end);
}

std::string WithoutPassword(std::string_view word) {
  constexpr std::string_view kHidden = "***";
  if (word.size() > 1 && (word.starts_with('>') || word.starts_with('<'))) {
    return fmt::format("{}{}", word.front(), kHidden);
  }
  // Also a URL with a mistyped or missing scheme, such as redis:/:pw@host or :pw@host.
  const size_t colon = word.find(':');
  const size_t at = word.rfind('@');
  if (at == std::string_view::npos || colon > at) return std::string(word);
  const size_t kept = word.substr(colon).starts_with(kSchemeEnd) ? kSchemeEnd.size() : 1;
  return fmt::format("{}{}{}", word.substr(0, colon + kept), kHidden, word.substr(at));
}

std::optional<std::string> Unescaped(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      bytes += text[at];
      continue;
    }
    unsigned byte = 0;
    const std::string_view digits = text.substr(at + 1, 2);
    const char* const end = digits.data() + digits.size();
    const auto [stop, error] = std::from_chars(digits.data(), end, byte, 16);
    if (digits.size() != 2 || error != std::errc() || stop != end) return std::nullopt;
    bytes += static_cast<char>(byte);
    at += 2;
  }
  return bytes;
}

Result<Url> ParseUrl(std::string_view url, uint16_t port_default) {
  Url parsed{.scheme = std::string(SchemeOf(url))};
  std::string_view rest = url.substr(parsed.scheme.size() + kSchemeEnd.size());
  // The path of a Redis URL is a number, so a slash before the last @ belongs to the password.
  const size_t last_at = parsed.scheme != "riak" ? rest.rfind('@') : std::string_view::npos;
  const size_t slash = rest.find('/', last_at == std::string_view::npos ? 0 : last_at);
  const auto path = Unescaped(slash == std::string_view::npos ? "" : rest.substr(slash + 1));
  rest = rest.substr(0, slash);
  const size_t at = rest.rfind('@');
  const std::string_view who = at == std::string_view::npos ? "" : rest.substr(0, at);
  const size_t colon = who.find(':');
  // A password that was pasted without encoding may hold a stray %.
  const auto decoded = [](std::string_view text) {
    return Unescaped(text).value_or(std::string(text));
  };
  if (!path) {
    return Fail(
        Code::kInvalidArgument,
        "a % in a URL must be followed by two hexadecimal digits: write %25 for the sign itself");
  }
  const std::string_view host = at == std::string_view::npos ? rest : rest.substr(at + 1);
  auto address = client::ParseAddress(host, port_default);
  // Not the parser's message: it repeats the text, which may be a misplaced password.
  if (!address || host.contains('?')) {
    return Fail(
        Code::kInvalidArgument,
        fmt::format("the URL has no valid HOST[:PORT]: write {}://[USER:PASSWORD@]HOST[:PORT], "
                    "with %2F for a slash in the password, or set REDISCLI_AUTH",
                    parsed.scheme));
  }
  parsed.user = decoded(who.substr(0, colon));
  parsed.password = decoded(colon == std::string_view::npos ? "" : who.substr(colon + 1));
  parsed.typed_login = who;
  parsed.address = *std::move(address);
  parsed.path = *path;
  return parsed;
}

}  // namespace eddy::tools

#include "server/api/http/http_conditions.h"

#include <algorithm>
#include <ranges>

#include <fmt/core.h>

namespace eddy::server {

namespace {

constexpr size_t kVersionDigits = 16;

bool IsVersion(std::string_view tag) {
  return tag.size() == kVersionDigits && std::ranges::all_of(tag, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

bool IsAmong(std::string_view version, std::string_view versions) {
  if (version.empty()) return false;
  return versions == "*" || versions.find(version) != std::string_view::npos;
}

std::string_view WithoutSpaceBefore(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t,"), text.size()));
  return text;
}

// All headers of this name as one list of versions; nullopt: there is none. Tags that are not ours
// are left out, since they match nothing. Weak ones count, although RFC 9110 has them fail
// If-Match: a proxy that compresses a value weakens its tag, which still names the stored version.
Result<std::optional<std::string>> ReadTags(const HttpRequest& request, std::string_view header) {
  std::optional<std::string> versions;
  for (const auto& [name, value] : request.headers) {
    if (name != header) continue;
    if (!versions) versions.emplace();
    std::string_view rest = WithoutSpaceBefore(value);
    if (rest == "*") {
      versions = "*";
      continue;
    }
    while (!rest.empty()) {
      if (rest.starts_with("W/")) rest.remove_prefix(2);
      const size_t end = rest.starts_with('"') ? rest.find('"', 1) : std::string_view::npos;
      if (end == std::string_view::npos) {
        return Fail(Code::kInvalidArgument,
                    fmt::format("{} takes * or the ETag of a GET, with its quotes", header));
      }
      const std::string_view tag = rest.substr(1, end - 1);
      if (IsVersion(tag) && *versions != "*") {
        if (!versions->empty()) *versions += ',';
        *versions += tag;
      }
      rest = WithoutSpaceBefore(rest.substr(end + 1));
    }
  }
  return versions;
}

}  // namespace

Result<HttpConditions> HttpConditions::Of(const HttpRequest& request) {
  HttpConditions conditions;
  auto match = ReadTags(request, "if-match");
  if (!match) return std::unexpected(match.error());
  auto none_match = ReadTags(request, "if-none-match");
  if (!none_match) return std::unexpected(none_match.error());
  conditions.match_ = *std::move(match);
  conditions.none_match_ = *std::move(none_match);
  return conditions;
}

Result<HttpConditions> HttpConditions::OfVersions(std::optional<std::string> match,
                                                  std::optional<std::string> none_match) {
  for (const auto& version : {match, none_match}) {
    if (version && *version != "*" && !IsVersion(*version)) {
      return Fail(Code::kInvalidArgument, "a condition takes the version of a read, or *");
    }
  }
  HttpConditions conditions;
  conditions.match_ = std::move(match);
  conditions.none_match_ = std::move(none_match);
  return conditions;
}

std::vector<std::string> HttpConditions::Words() const {
  std::vector<std::string> words;
  if (match_) words.push_back("=" + *match_);
  if (none_match_) words.push_back("!" + *none_match_);
  return words;
}

std::vector<std::string> HttpConditions::KnownVersions() const {
  std::vector<std::string> versions;
  if (!none_match_) return versions;
  for (const auto version : std::views::split(*none_match_, ',')) {
    versions.emplace_back(version.begin(), version.end());
  }
  return versions;
}

std::optional<int> HttpConditions::Judge(std::string_view version) const {
  if (match_ && !IsAmong(version, *match_)) return 412;
  if (none_match_ && IsAmong(version, *none_match_)) return 304;
  return std::nullopt;
}

}  // namespace eddy::server

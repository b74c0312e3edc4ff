#include "server/api/http/http_metadata.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/text/text.h"

namespace eddy::server {

namespace {

constexpr std::string_view kMetadataPrefix = "X-Eddy-Meta-";
// With `sandbox` a document has an origin of its own, and runs no script.
constexpr std::string_view kStoredValuePolicy =
    "sandbox; default-src 'none'; style-src 'unsafe-inline'";

std::string_view WithoutOuterSpace(std::string_view text) {
  const size_t first = text.find_first_not_of(" \t");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t") + 1 - first);
}

}  // namespace

lattice::Metadata::Fields MetadataIn(const HttpRequest& request) {
  lattice::Metadata::Fields fields;
  if (const std::string* const type = request.Header("content-type")) {
    fields.content_type = WithoutOuterSpace(*type);
  }
  constexpr std::string_view prefix = "x-eddy-meta-";
  for (const auto& [name, value] : request.headers) {
    if (!name.starts_with(prefix)) continue;
    const auto [entry, is_first] = fields.entries.try_emplace(name.substr(prefix.size()));
    const std::string_view text = WithoutOuterSpace(value);
    if (!is_first && !text.empty() && !entry->second.empty()) entry->second += ", ";
    entry->second += text;
  }
  return fields;
}

void AddValueHeaders(const lattice::Metadata& metadata, HttpReply* reply) {
  lattice::Metadata::Fields fields = metadata.Shown();
  reply->headers.emplace_back("X-Content-Type-Options", "nosniff");
  if (fields.content_type.empty()) {
    fields.content_type = "application/octet-stream";
  } else {
    reply->headers.emplace_back("Content-Security-Policy", kStoredValuePolicy);
    // So that a client can tell a stored application/octet-stream from none.
    reply->headers.emplace_back("X-Eddy-Typed", "true");
  }
  // The parts have headers of their own, which some browsers let override the policy.
  if (LowerCase(fields.content_type).contains("multipart/")) {
    reply->headers.emplace_back("Content-Disposition", "attachment");
  }
  reply->headers.emplace_back("Content-Type", std::move(fields.content_type));
  for (auto& [name, value] : fields.entries) {
    reply->user_headers.emplace_back(std::string(kMetadataPrefix) + name, std::move(value));
  }
}

}  // namespace eddy::server

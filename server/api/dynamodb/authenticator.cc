#include "server/api/dynamodb/authenticator.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>
#include <vector>

#include "base/text/encodings.h"
#include "server/api/dynamodb/caller_identity.h"
#include "server/auth/acl/hashed/signature_v4.h"

namespace eddy::dynamodb {

namespace {

using SignedHeaders = std::vector<std::pair<std::string_view, std::string>>;

constexpr std::string_view kTimeHeader = "x-amz-date";
constexpr size_t kSignedHeadersMax = 100;
constexpr size_t kRegionBytesMax = 64;

// The service that the request must be signed for.
std::string_view ServiceOf(const Request& request) {
  return ActionOfForm(request).empty() ? "dynamodb" : "sts";
}

// What comes before the first `separator`, which is then removed from `text` too.
std::string_view TakeUntil(std::string_view* text, char separator) {
  const std::string_view part = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(part.size() + 1, text->size()));
  return part;
}

// AWS4-HMAC-SHA256 Credential=ID/DAY/REGION/SERVICE/aws4_request, SignedHeaders=a;b, Signature=HEX
struct Authorization {
  explicit Authorization(std::string_view header) {
    if (TakeUntil(&header, ' ') != access::kSignatureAlgorithm) return;
    while (!header.empty()) {
      std::string_view value = TakeUntil(&header, ',');
      value.remove_prefix(std::min(value.find_first_not_of(' '), value.size()));
      const std::string_view name = TakeUntil(&value, '=');
      if (name == "Credential") scope = value;
      if (name == "SignedHeaders") header_names = value;
      if (name == "Signature") signature = value;
    }
    access_key = TakeUntil(&scope, '/');
    service = scope;
    day = TakeUntil(&service, '/');
    region = TakeUntil(&service, '/');
  }

  std::string_view access_key;
  std::string_view scope;
  std::string_view day;
  std::string_view region;
  std::string_view service;  // and the end of the scope
  std::string_view header_names;
  std::string_view signature;
};

// 20260131T235959Z. Such texts sort as their times do.
std::string SignatureTime(WallTime at) {
  namespace chrono = std::chrono;
  const auto days = chrono::floor<chrono::days>(at.time_since_epoch());
  const chrono::year_month_day date{chrono::sys_days(days)};
  const chrono::hh_mm_ss time(at.time_since_epoch() - days);
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     time.hours().count(), time.minutes().count(), time.seconds().count());
}

// From X-Amz-Date, or else from Date, which may also have HTTP's format.
std::string TimeOfSigning(const Request& request) {
  if (const auto time = request.Header(kTimeHeader); !time.empty()) return std::string(time);
  std::string date(request.Header("date"));
  std::tm parts{};
  if (strptime(date.c_str(), "%a, %d %b %Y %H:%M:%S", &parts) == nullptr) return date;
  return SignatureTime(WallTime(std::chrono::seconds(timegm(&parts))));
}

// Without empty and relative segments, and percent-encoded once more.
std::string CanonicalPath(std::string_view path) {
  std::string canonical;
  for (std::string_view rest = path; !rest.empty();) {
    const std::string_view segment = TakeUntil(&rest, '/');
    if (segment == ".." && !canonical.empty()) canonical.resize(canonical.rfind('/'));
    if (segment.empty() || segment == "." || segment == "..") continue;
    canonical += '/';
    canonical += EncodePercent(segment);
  }
  return canonical.empty() || path.ends_with('/') ? canonical + "/" : canonical;
}

std::string CanonicalQuery(std::string_view query) {
  std::vector<std::pair<std::string_view, std::string_view>> parameters;
  while (!query.empty()) {
    std::string_view value = TakeUntil(&query, '&');
    const std::string_view name = TakeUntil(&value, '=');
    parameters.emplace_back(name, value);
  }
  std::ranges::sort(parameters);
  std::string canonical;
  for (const auto& [name, value] : parameters) {
    canonical.append(canonical.empty() ? "" : "&").append(name).append("=").append(value);
  }
  return canonical;
}

// All headers of that name, with commas between them and single spaces within them.
std::string CanonicalValue(const Request& request, std::string_view name, std::string_view blanks) {
  std::string joined;
  bool is_first = true;
  for (const auto& [each, value] : request.headers) {
    if (each != name) continue;
    if (!std::exchange(is_first, false)) joined.push_back(',');
    bool is_first_word = true;
    for (std::string_view rest = value; !rest.empty();) {
      const std::string_view word = rest.substr(0, rest.find_first_of(blanks));
      rest.remove_prefix(std::min(word.size() + 1, rest.size()));
      if (!word.empty()) joined.append(std::exchange(is_first_word, false) ? "" : " ").append(word);
    }
  }
  return joined;
}

Checked<SignedHeaders> ReadSignedHeaders(const Request& request, std::string_view names,
                                         std::string_view blanks) {
  SignedHeaders headers;
  while (!names.empty()) {
    const std::string_view name = TakeUntil(&names, ';');
    if (headers.size() == kSignedHeadersMax || (!headers.empty() && name <= headers.back().first)) {
      return Refusal(ErrorType::kIncompleteSignature,
                     "'SignedHeaders' must list at most 100 headers, in ascending order.");
    }
    headers.emplace_back(name, CanonicalValue(request, name, blanks));
  }
  // Without the target, an eavesdropper could replay a GetItem as a DeleteItem.
  for (const std::string_view name : {std::string_view("host"), kTargetHeader}) {
    if (name == kTargetHeader && !ActionOfForm(request).empty()) continue;
    if (std::ranges::count(headers, name, &SignedHeaders::value_type::first) > 0) continue;
    return Refusal(ErrorType::kIncompleteSignature,
                   fmt::format("'{}' must be a 'SignedHeader' in the AWS Authorization.", name));
  }
  return headers;
}

// SDKs recognize the texts about time, and correct their clocks by the reply's Date.
Checked<void> CheckScope(const Authorization& given, std::string_view service,
                         std::string_view time, WallTime now) {
  const auto invalid = [](std::string text) {
    return Refusal(ErrorType::kInvalidSignature, std::move(text));
  };
  const std::string earliest = SignatureTime(now - Authenticator::kSkewMax);
  const std::string latest = SignatureTime(now + Authenticator::kSkewMax);
  if (given.signature.empty() || time.size() != earliest.size()) {
    return Refusal(ErrorType::kIncompleteSignature,
                   "Authorization header requires a 'Signature' parameter, and an 'X-Amz-Date' "
                   "header in ISO-8601 'basic format'.");
  }
  if (time < earliest) {
    return invalid(fmt::format("Signature expired: {} is now earlier than {} ({} - 15 min.)", time,
                               earliest, SignatureTime(now)));
  }
  if (time > latest) {
    return invalid(
        fmt::format("Signature not yet current: {} is still later than {} ({} + 15 min.)", time,
                    latest, SignatureTime(now)));
  }
  if (given.day != time.substr(0, time.find('T'))) {
    return invalid("Date in Credential scope does not match YYYYMMDD from 'X-Amz-Date'.");
  }
  if (given.region.size() > kRegionBytesMax) {
    return invalid("Credential should be scoped to a valid region.");
  }
  if (!given.service.starts_with(service) ||
      given.service.substr(service.size()) != "/aws4_request") {
    return invalid(fmt::format("Credential should be scoped to correct service: '{}'.", service));
  }
  return {};
}

Checked<void> Verify(const Request& request, const Authorization& given,
                     std::string_view signing_key) {
  const std::string body_hash = access::HashOfBody(request.body);
  const std::string time = TimeOfSigning(request);
  // Some clients sign the request as they send it, and others normalize it first.
  for (const bool normalizes : {false, true}) {
    const Checked<SignedHeaders> headers =
        ReadSignedHeaders(request, given.header_names, normalizes ? " \t" : " ");
    if (!headers) return std::unexpected(headers.error());
    const std::string path = normalizes ? CanonicalPath(request.path) : std::string(request.path);
    const std::string query =
        normalizes ? CanonicalQuery(request.query) : std::string(request.query);
    const std::string signature = access::Sign({.method = "POST",
                                                .path = path,
                                                .query = query,
                                                .headers = *headers,
                                                .body_hash = body_hash,
                                                .time = time,
                                                .scope = given.scope},
                                               signing_key);
    if (access::SignaturesAreEqual(signature, given.signature)) return {};
  }
  return Refusal(
      ErrorType::kInvalidSignature,
      fmt::format("The request signature we calculated does not match the signature you provided. "
                  "Check your AWS Secret Access Key and signing method. A proxy must pass on the "
                  "Host header unchanged, with its port; this node received '{}'.",
                  request.Header("host")));
}

}  // namespace

std::string_view AccessKeyIn(const Request& request) {
  return Authorization(request.Header("authorization")).access_key;
}

Checked<Identity> Authenticator::Authenticate(const Request& request, WallTime now) {
  const std::string_view header = request.Header("authorization");
  const Authorization given(header);
  Identity identity{std::string(server::kDefaultUser), given.access_key, given.region};
  if (authority_ == nullptr) return identity;
  const server::AccessKey* const key = authority_->FindAccessKey(given.access_key);
  if (key != nullptr) {
    Checked<void> ok = CheckScope(given, ServiceOf(request), TimeOfSigning(request), now);
    if (ok) ok = Verify(request, given, SigningKeyOf(given.access_key, key->secret, given.scope));
    if (!ok) {
      authority_->NoteBadSignature(key->user, request.from, "wrong or stale signature");
      return std::unexpected(ok.error());
    }
    identity.user = key->user;
  } else if (request.login) {
    identity.user = *request.login;
  } else {
    const bool is_busy = request.login.error().code == Code::kBusy;
    return Refusal(is_busy ? ErrorType::kThrottling : ErrorType::kUnrecognizedClient,
                   request.login.error().text);
  }
  if (authority_->RightsOf({identity.user, request.from}) != nullptr) return identity;
  if (header.empty()) {
    return Refusal(ErrorType::kMissingAuthenticationToken,
                   "Request is missing Authentication Token");
  }
  authority_->NoteBadSignature(key != nullptr ? identity.user : "", request.from,
                               key != nullptr ? "the user is off" : "unknown access key");
  return Refusal(ErrorType::kUnrecognizedClient,
                 "The security token included in the request is invalid.");
}

const std::string& Authenticator::SigningKeyOf(std::string_view id, std::string_view secret,
                                               std::string_view scope) {
  auto found = derived_.find(id);
  if (found == derived_.end()) {
    if (derived_.size() == kDerivedKeysMax) derived_.clear();
    found = derived_.emplace(id, DerivedKey()).first;
  }
  DerivedKey& derived = found->second;
  if (derived.secret != secret || derived.scope != scope) {
    derived = {std::string(secret), std::string(scope), access::SigningKey(secret, scope)};
  }
  return derived.key;
}

}  // namespace eddy::dynamodb

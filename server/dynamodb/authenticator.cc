#include "server/dynamodb/authenticator.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "server/auth/acl/hashed/signature_v4.h"

namespace eddy::dynamodb {

namespace {

using SignedHeaders = std::vector<std::pair<std::string_view, std::string>>;

constexpr std::string_view kTimeHeader = "x-amz-date";
constexpr size_t kSignedHeadersMax = 100;
constexpr size_t kRegionBytesMax = 64;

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

// All headers of that name, with commas between them and single spaces within them.
std::string CanonicalValue(const Request& request, std::string_view name) {
  std::string joined;
  bool is_first = true;
  for (const auto& [each, value] : request.headers) {
    if (each != name) continue;
    if (!std::exchange(is_first, false)) joined.push_back(',');
    bool is_first_word = true;
    for (std::string_view rest = value; !rest.empty();) {
      const std::string_view word = TakeUntil(&rest, ' ');
      if (!word.empty()) joined.append(std::exchange(is_first_word, false) ? "" : " ").append(word);
    }
  }
  return joined;
}

Checked<SignedHeaders> ReadSignedHeaders(const Request& request, std::string_view names) {
  SignedHeaders headers;
  while (!names.empty()) {
    const std::string_view name = TakeUntil(&names, ';');
    if (headers.size() == kSignedHeadersMax || (!headers.empty() && name <= headers.back().first)) {
      return Refusal(ErrorType::kIncompleteSignature,
                     "'SignedHeaders' must list at most 100 headers, in ascending order.");
    }
    headers.emplace_back(name, CanonicalValue(request, name));
  }
  // Without the target, an eavesdropper could replay a GetItem as a DeleteItem.
  for (const std::string_view name : {std::string_view("host"), kTargetHeader}) {
    if (std::ranges::count(headers, name, &SignedHeaders::value_type::first) > 0) continue;
    return Refusal(ErrorType::kIncompleteSignature,
                   fmt::format("'{}' must be a 'SignedHeader' in the AWS Authorization.", name));
  }
  return headers;
}

// SDKs recognize the texts about time, and correct their clocks by the reply's Date.
Checked<void> CheckScope(const Authorization& given, std::string_view time, WallTime now) {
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
  if (given.service != "dynamodb/aws4_request") {
    return invalid("Credential should be scoped to correct service: 'dynamodb'.");
  }
  return {};
}

Checked<void> Verify(const Request& request, const Authorization& given,
                     std::string_view signing_key) {
  const Checked<SignedHeaders> headers = ReadSignedHeaders(request, given.header_names);
  if (!headers) return std::unexpected(headers.error());
  const std::string body_hash = access::HashOfBody(request.body);
  const std::string signature = access::Sign({.method = "POST",
                                              .path = request.path,
                                              .query = request.query,
                                              .headers = *headers,
                                              .body_hash = body_hash,
                                              .time = request.Header(kTimeHeader),
                                              .scope = given.scope},
                                             signing_key);
  if (access::SignaturesAreEqual(signature, given.signature)) return {};
  return Refusal(ErrorType::kInvalidSignature,
                 "The request signature we calculated does not match the signature you provided. "
                 "Check your AWS Secret Access Key and signing method. Consult the service "
                 "documentation for details.");
}

}  // namespace

Checked<Identity> Authenticator::Authenticate(const Request& request, WallTime now) {
  const std::string_view header = request.Header("authorization");
  const Authorization given(header);
  Identity identity{std::string(server::kDefaultUser), given.access_key, given.region};
  if (authority_ == nullptr) return identity;
  const server::AccessKey* const key = authority_->FindAccessKey(given.access_key);
  if (key != nullptr) {
    Checked<void> ok = CheckScope(given, request.Header(kTimeHeader), now);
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

#include "tools/backup/store/s3_client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <pugixml.hpp>

#include "base/check.h"
#include "base/text/base64.h"
#include "base/text/encodings.h"
#include "tools/backup/store/connection_pool.h"
#include "tools/backup/store/s3_signature.h"

namespace eddy::tools {

namespace {

constexpr std::chrono::milliseconds kS3FirstPause{100};
constexpr std::chrono::milliseconds kStsFirstPause{500};  // because it gets fewer attempts
constexpr std::chrono::milliseconds kS3PauseMax{10'000};
constexpr std::chrono::milliseconds kS3CancelCheck{20};
constexpr long kS3CleanupSeconds = 5;
constexpr long kS3StalledBytesPerSecond = 1024;
constexpr int kS3Attempts = 10;
// As in botocore. A stalled attempt is slow, and a server that has never answered is probably
// misnamed.
constexpr int kS3FewAttempts = 5;
constexpr size_t kS3ErrorTextMax = 300;

// Those that AWS's tools repeat in any of their retry modes, and damage on the way to the server.
constexpr auto kS3TemporaryErrors =
    std::to_array<std::string_view>({"BadDigest",
                                     "BandwidthLimitExceeded",
                                     "EC2ThrottledException",
                                     "IDPCommunicationError",
                                     "InternalError",
                                     "LimitExceededException",
                                     "PriorRequestNotComplete",
                                     "ProvisionedThroughputExceededException",
                                     "RequestLimitExceeded",
                                     "RequestThrottled",
                                     "RequestThrottledException",
                                     "RequestTimeout",
                                     "RequestTimeoutException",
                                     "SlowDown",
                                     "ThrottledException",
                                     "Throttling",
                                     "ThrottlingException",
                                     "TooManyRequestsException",
                                     "TransactionInProgressException",
                                     "XAmzContentSHA256Mismatch"});

// In the form that SignS3Request requires.
std::string CanonicalS3Url(const S3Config& config, const S3Request& request) {
  std::string url = config.bucket_url + "/";
  for (const char c : request.key) url += c == '/' ? "/" : EncodePercent({&c, 1});
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    url += fmt::format("{}{}={}", std::exchange(separator, '&'), name, EncodePercent(value));
  }
  return url;
}

// A bucket with Object Lock refuses an upload without it. Empty if OpenSSL forbids MD5.
std::string ContentMd5(std::string_view body) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest = {};
  unsigned size = 0;
  if (EVP_Digest(body.data(), body.size(), digest.data(), &size, EVP_md5(), nullptr) != 1) {
    return {};
  }
  return EncodeBase64(std::string(digest.begin(), digest.begin() + size), Base64::kStandard);
}

using CurlHeaders = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

// Strict servers refuse a header that is not signed, so libcurl may add none of its own.
CurlHeaders S3HeadersOf(const S3Config& config, const AwsCredentials& credentials,
                        const S3Request& request, std::string_view url) {
  std::map<std::string, std::string> headers;
  if (request.creates_object) headers = config.upload_headers;
  headers["user-agent"] = "eddyctl";
  if (!request.range.empty()) headers["range"] = "bytes=" + request.range;
  if (request.method == "PUT") {
    headers["content-type"] = "application/octet-stream";
    const std::string md5 = request.omits_checksum ? "" : ContentMd5(request.body);
    if (!md5.empty()) headers["content-md5"] = md5;
  } else if (request.method == "POST") {
    headers["content-type"] =
        config.service == "s3" ? "application/xml" : "application/x-www-form-urlencoded";
  }
  if (headers.contains("content-type"))
    headers["content-length"] = std::to_string(request.body.size());
  std::vector<std::string> lines;
  if (credentials.access_key.empty()) {
    for (const auto& [name, value] : headers) lines.push_back(fmt::format("{}: {}", name, value));
  } else {
    lines = SignS3Request(config, credentials, request.method, url, request.body, headers,
                          std::chrono::system_clock::now());
  }
  lines.insert(lines.end(), {"accept:", "expect:"});
  curl_slist* list = nullptr;
  for (const std::string& line : lines) list = curl_slist_append(list, line.c_str());
  return {list, &curl_slist_free_all};
}

struct S3Download {
  std::string* body;
  size_t bytes_max;
};

size_t TakeS3Bytes(char* bytes, size_t, size_t count, void* download) {
  const auto& [body, bytes_max] = *static_cast<S3Download*>(download);
  if (body->size() + count > bytes_max) return 0;
  body->append(bytes, count);
  return count;
}

int AbortIfCancelled(void* cancelled, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return (*static_cast<const std::function<bool()>*>(cancelled))() ? 1 : 0;
}

std::string ResponseHeader(CURL* curl, const char* name) {
  curl_header* header = nullptr;
  if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK) return {};
  return header->value;
}

}  // namespace

struct S3Client::Attempt {
  CURLcode transport = CURLE_OK;
  S3Response response;
  std::string message;  // from libcurl or from the server
  std::string bucket_region;
  std::chrono::seconds retry_after{0};

  bool succeeded() const {
    return transport == CURLE_OK && response.status / 100 == 2 && response.error.empty();
  }
  bool refuses_credentials() const {
    return response.status == 401 || response.status == 403 || response.error.contains("Token");
  }
  bool store_is_full() const {
    return response.status == 507 || response.error.contains("Quota") ||
           response.error.contains("StorageFull");
  }
  bool is_temporary() const {
    const long status = response.status;
    return !store_is_full() &&
           ((status >= 500 && status != 501) || status == 408 || status == 429 ||
            std::ranges::count(kS3TemporaryErrors, response.error) > 0);
  }
  // Completing a multipart upload can fail after the server has sent status 200.
  void ReadErrorDocument(const S3Request& request) {
    if (response.status / 100 == 2 && request.method != "POST") return;
    pugi::xml_document document;
    document.load_buffer(response.body.data(), response.body.size());
    pugi::xml_node error = document.child("Error");
    if (!error) error = document.child("ErrorResponse").child("Error");
    response.error = std::string_view(error.child_value("Code")).substr(0, kS3ErrorTextMax);
    message = std::string_view(error.child_value("Message")).substr(0, kS3ErrorTextMax);
    // Amazon pads that response with white space while it works, and may end it there.
    if (response.status == 200 && request.query.contains("uploadId") &&
        !document.document_element())
      response.error = "InternalError";
    if (bucket_region.empty()) bucket_region = error.child_value("Region");
  }
};

S3Client::S3Client(S3Config config, std::function<bool()> cancelled, LogIn log_in)
    : config_(std::move(config)),
      cancelled_(std::move(cancelled)),
      log_in_(std::move(log_in)),
      connections_(std::make_unique<ConnectionPool>()),
      session_{.config = config_} {}

S3Client::~S3Client() = default;

Result<S3Client::Session> S3Client::CurrentSession(const AwsCredentials* refused) {
  using SystemClock = std::chrono::system_clock;
  constexpr SystemClock::duration kRenewBefore = std::chrono::minutes(15);
  const std::lock_guard lock(mutex_);
  AwsCredentials& credentials = session_.credentials;
  if (SystemClock::now() < renew_at_ && (refused == nullptr || *refused != credentials))
    return session_;
  auto renewed = log_in_();
  const SystemClock::time_point now = SystemClock::now();
  if (!renewed && credentials.expires_at.value_or(now) <= now)
    return std::unexpected(renewed.error());
  if (renewed) credentials = *std::move(renewed);
  const SystemClock::time_point end =
      credentials.expires_at.value_or(SystemClock::time_point::max());
  renew_at_ = end - std::min(kRenewBefore, (end - now) / 2);
  return session_;
}

bool S3Client::FollowToRegion(const Session& session, const Attempt& attempt) {
  const bool is_misdirected = attempt.response.status / 100 == 3 || attempt.response.status == 400;
  if (config_.service != "s3" || !is_misdirected || attempt.bucket_region == session.config.region)
    return false;
  const std::lock_guard lock(mutex_);
  return session_.config.MoveToRegion(attempt.bucket_region);
}

Result<S3Response> S3Client::Send(const S3Request& request) {
  bool was_refused = false;
  bool was_redirected = false;
  for (int failures = 0; request.cleanup || !cancelled_();) {
    const auto session = CurrentSession();
    if (!session) return std::unexpected(session.error());
    Attempt attempt = Perform(*session, request);
    if (attempt.response.status != 0) answered_ = true;
    if (attempt.succeeded() ||
        std::ranges::count(request.expected_errors, attempt.response.error) > 0) {
      return std::move(attempt.response);
    }
    if (attempt.transport == CURLE_ABORTED_BY_CALLBACK) break;
    if (!was_redirected && FollowToRegion(*session, attempt)) {
      was_redirected = true;
      continue;
    }
    if (attempt.refuses_credentials() && !std::exchange(was_refused, true)) {
      const auto renewed = CurrentSession(&session->credentials);
      if (renewed && renewed->credentials != session->credentials) continue;
    }
    if (++failures >= AttemptsFor(request, attempt))
      return std::unexpected(Explain(session->config, request, attempt, failures));
    BackOff(failures, attempt);
  }
  return Fail(Code::kUnavailable, "interrupted");
}

S3Client::Attempt S3Client::Perform(const Session& session, const S3Request& request) {
  Attempt attempt;
  const std::string url = CanonicalS3Url(session.config, request);
  const CurlHeaders headers = S3HeadersOf(session.config, session.credentials, request, url);
  S3Download download{.body = &attempt.response.body, .bytes_max = request.response_bytes_max};
  std::array<char, CURL_ERROR_SIZE> message = {};
  const auto stall_seconds = static_cast<long>(config_.stall_timeout.count());

  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(),
                                                                   &curl_easy_cleanup);
  CURL* const curl = handle.get();
  CHECK(curl != nullptr);
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (!config_.ca_bundle.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, config_.ca_bundle.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  if (request.method == "PUT" || request.method == "POST") {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &TakeS3Bytes);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &download);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, message.data());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, stall_seconds);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, kS3StalledBytesPerSecond);
  curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, stall_seconds);
  if (request.cleanup) {
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, std::min(kS3CleanupSeconds, stall_seconds));
  } else {
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &AbortIfCancelled);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &cancelled_);
  }

  attempt.transport = connections_->Perform(curl);
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &attempt.response.status);
  if (attempt.transport == CURLE_OK) {
    curl_off_t retry_after = 0;
    curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry_after);
    attempt.retry_after = std::chrono::seconds(std::clamp<curl_off_t>(retry_after, 0, 3600));
    attempt.response.etag = ResponseHeader(curl, "etag");
    const std::string version = ResponseHeader(curl, "x-amz-version-id");
    if (!version.empty() && version != "null") has_seen_versions_ = true;
    attempt.bucket_region = ResponseHeader(curl, "x-amz-bucket-region");
    attempt.response.content_range = ResponseHeader(curl, "content-range");
    attempt.ReadErrorDocument(request);
    if (request.creates_object && request.method == "PUT" && attempt.succeeded() &&
        !config_.upload_headers.empty() &&
        ResponseHeader(curl, "x-amz-server-side-encryption").empty())
      ignores_encryption_ = true;
  } else if (attempt.transport == CURLE_WRITE_ERROR) {
    attempt.message = "the response is larger than an S3 server would send";
  } else {
    attempt.message = message[0] != '\0' ? message.data() : curl_easy_strerror(attempt.transport);
  }
  return attempt;
}

int S3Client::AttemptsFor(const S3Request& request, const Attempt& attempt) const {
  if (request.cleanup) return 1;
  const int few = config_.attempts_max.value_or(kS3FewAttempts);
  const int many = request.optional ? few : config_.attempts_max.value_or(kS3Attempts);
  switch (attempt.transport) {
    case CURLE_OK:
      return attempt.is_temporary() ? many : 1;
    case CURLE_OPERATION_TIMEDOUT:
      return few;
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_URL_MALFORMAT:
    case CURLE_WRITE_ERROR:
      return 1;
    default:
      return answered_ ? many : few;
  }
}

void S3Client::BackOff(int failures, const Attempt& last) const {
  const std::chrono::milliseconds first = config_.service == "s3" ? kS3FirstPause : kStsFirstPause;
  const std::chrono::milliseconds ceiling =
      std::min(kS3PauseMax, first * (1 << std::min(failures - 1, 10)));
  // Random, so that clients which were throttled together do not return together.
  std::random_device random;
  const std::chrono::milliseconds jittered(
      std::uniform_int_distribution<int64_t>(ceiling.count() / 2, ceiling.count())(random));
  const auto until = std::chrono::steady_clock::now() +
                     std::clamp<std::chrono::milliseconds>(last.retry_after, jittered, kS3PauseMax);
  while (std::chrono::steady_clock::now() < until && !cancelled_()) {
    std::this_thread::sleep_for(kS3CancelCheck);
  }
}

Error S3Client::Explain(const S3Config& config, const S3Request& request, const Attempt& last,
                        int attempts) const {
  const long status = last.response.status;
  const std::string& error = last.response.error;
  std::string cause = last.message;
  if (cause.ends_with('.')) cause.pop_back();
  if (last.transport == CURLE_OK) {
    cause = fmt::format("HTTP {}{}{}", status, error.empty() ? "" : " " + error,
                        cause.empty() ? "" : " (" + cause + ")");
  }
  const auto failed = [&](Code code, const std::string& advice) {
    return Error{
        code,
        fmt::format("{} {}/{} failed{}: {}; {}", request.method, config.bucket_url, request.key,
                    attempts > 1 ? fmt::format(" {} times", attempts) : "", cause, advice)};
  };
  if (last.transport == CURLE_PEER_FAILED_VERIFICATION ||
      last.transport == CURLE_SSL_CACERT_BADFILE) {
    return failed(Code::kDenied,
                  "set AWS_CA_BUNDLE to the file of the server's certificate authority");
  }
  if (last.transport == CURLE_OPERATION_TIMEDOUT) {
    return failed(Code::kUnavailable, "check the S3 server and the network, or raise --s3-timeout");
  }
  if (last.transport != CURLE_OK) {
    return failed(Code::kUnavailable, "check the S3 endpoint and the network");
  }
  if (last.store_is_full()) {
    return failed(Code::kIo, "the store is full: free some space, such as with backup prune");
  }
  if (last.is_temporary()) return failed(Code::kUnavailable, "try again later");
  if (!last.bucket_region.empty() && last.bucket_region != config.region) {
    return failed(Code::kInvalidArgument,
                  "set AWS_REGION=" + EncodePercent(last.bucket_region.substr(0, kS3ErrorTextMax)));
  }
  if (error == "NoSuchBucket") {
    return failed(Code::kInvalidArgument, "create the bucket, or check its name and the endpoint");
  }
  if (error == "RequestTimeTooSkewed") return failed(Code::kDenied, "set this machine's clock");
  if (config_.service != "s3" && status / 100 == 4)
    return failed(Code::kDenied,
                  "check the role's trust policy, and the token or the source profile");
  if (error.starts_with("KMS.")) return failed(Code::kDenied, "check the KMS key and its policy");
  if (last.refuses_credentials()) {
    return failed(
        Code::kDenied,
        fmt::format("check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or the "
                    "profile or role, and the bucket's policy{}",
                    request.creates_object && config_.upload_headers.empty()
                        ? ", which may require --s3-sse"
                        : ""));
  }
  if (status == 501) {
    return failed(Code::kUnsupported,
                  request.query.contains("versions")
                      ? "this server keeps no versions, so omit --s3-deleted and --s3-as-of"
                      : "this server does not support that request");
  }
  return failed(Code::kIo, "check the S3 endpoint and AWS_REGION");
}

}  // namespace eddy::tools

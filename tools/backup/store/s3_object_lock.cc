#include "tools/backup/store/s3_object_lock.h"

#include <algorithm>
#include <cstdint>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <pugixml.hpp>

namespace eddy::tools {

Result<S3ObjectLock::DefaultRetention> S3ObjectLock::AskDefault() {
  constexpr int64_t kDaysMax = 36'525;  // S3's limit of 100 years
  const auto response = client_.Send(
      {.method = "GET",
       .query = {{"object-lock", ""}},
       .expected_errors = {"ObjectLockConfigurationNotFoundError",
                           "ObjectLockConfigurationNotFound", "NoSuchObjectLockConfiguration",
                           "NotImplemented", "MethodNotAllowed"},
       .optional = true});
  if (!response) return std::unexpected(response.error());
  pugi::xml_document document;
  document.load_buffer(response->body.data(), response->body.size());
  const pugi::xml_node rule =
      document.first_element_by_path("ObjectLockConfiguration/Rule/DefaultRetention");
  const int64_t years = rule.child("Years").text().as_uint();
  const int64_t days = rule.child("Days").text().as_uint() + 365 * years + (years + 3) / 4;
  return DefaultRetention{rule.child_value("Mode"), std::chrono::days(std::min(days, kDaysMax))};
}

// Amazon refuses an upload without a checksum if, and only if, the object would be locked.
bool S3ObjectLock::SeemsLocked() {
  const std::string key = client_.config().prefix + "leases/lock-probe";
  const auto response = client_.Send({.method = "PUT",
                                      .key = key,
                                      .body = "\n",
                                      .expected_errors = {"InvalidRequest", "MissingContentMD5"},
                                      .optional = true,
                                      .creates_object = true,
                                      .omits_checksum = true});
  if (!response || !response->error.empty()) return true;
  (void)client_.Send({.method = "DELETE", .key = key, .cleanup = true});
  return false;
}

bool S3ObjectLock::IsLockedUntil(const std::string& key, std::string_view time) {
  const auto response =
      client_.Send({.method = "GET", .key = key, .query = {{"retention", ""}}, .optional = true});
  pugi::xml_document document;
  // Such times sort like their texts.
  return response && document.load_buffer(response->body.data(), response->body.size()) &&
         document.child("Retention").child_value("RetainUntilDate") >= time;
}

Result<RetentionRenewal> S3ObjectLock::Renew(const std::string& key) {
  // Object Lock needs versioning.
  if (!client_.has_seen_versions()) return RetentionRenewal();
  // Objects are locked this much longer than needed, so that most rounds need no request for them.
  const auto margin_of = [](std::chrono::seconds period) {
    return std::min<std::chrono::seconds>(period / 4, std::chrono::days(1));
  };
  std::call_once(asks_, [this] {
    default_ = AskDefault();
    seems_locked_ = !default_ && SeemsLocked();
  });
  const Result<DefaultRetention>& retention = default_;
  if (!retention) {
    constexpr std::chrono::days kPeriodMin{1};
    return RetentionRenewal{
        .needs_upload = seems_locked_,
        .warning = fmt::format(
            "the bucket's Object Lock settings could not be read, so {}. Allow "
            "s3:GetBucketObjectLockConfiguration ({})",
            seems_locked_ ? "unchanged files are uploaded again" : "no retention was extended",
            retention.error().text),
        .lasts = seems_locked_ ? margin_of(kPeriodMin) : std::chrono::seconds(0)};
  }
  if (retention->mode.empty()) return RetentionRenewal();
  const std::chrono::seconds margin = margin_of(retention->period);
  const auto end =
      std::chrono::system_clock::now() + retention->period + margin + std::chrono::seconds(1);
  const std::string until =
      fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::chrono::system_clock::to_time_t(end)));
  const std::string body =
      fmt::format(R"(<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>{}</Mode>)"
                  "<RetainUntilDate>{}</RetainUntilDate></Retention>",
                  retention->mode, until);
  const auto renewed = client_.Send({.method = "PUT",
                                     .key = key,
                                     .query = {{"retention", ""}},
                                     .body = body,
                                     .expected_errors = {"AccessDenied", "NotImplemented"}});
  if (renewed && renewed->error.empty()) return RetentionRenewal{.lasts = margin};
  if (!renewed && renewed.error().code == Code::kUnavailable) {
    return std::unexpected(renewed.error());
  }
  // After the bucket's period was lowered, the server refuses to shorten a lock.
  if (IsLockedUntil(key, until)) return RetentionRenewal{.lasts = margin};
  return RetentionRenewal{
      .needs_upload = true,
      .warning = fmt::format("unchanged files are uploaded again, because their Object Lock "
                             "retention could not be extended. Allow s3:PutObjectRetention ({})",
                             renewed ? renewed->error : renewed.error().text),
      .lasts = margin};
}

}  // namespace eddy::tools

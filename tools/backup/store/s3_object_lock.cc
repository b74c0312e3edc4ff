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

Result<RetentionRenewal> S3ObjectLock::Renew(const std::string& key) {
  if (!default_) default_ = AskDefault();
  const Result<DefaultRetention>& retention = *default_;
  if (!retention) {
    // Object Lock needs versioning.
    const bool may_be_locked = client_.has_seen_versions();
    return RetentionRenewal{
        .needs_upload = may_be_locked,
        .warning = fmt::format(
            "the bucket's Object Lock settings could not be read, so {}. Allow "
            "s3:GetBucketObjectLockConfiguration ({})",
            may_be_locked ? "all files were uploaded again" : "no retention was extended",
            retention.error().text)};
  }
  if (retention->mode.empty()) return RetentionRenewal();
  const auto until = std::chrono::system_clock::now() + retention->period + std::chrono::seconds(1);
  const std::string body =
      fmt::format(R"(<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>{}</Mode>)"
                  "<RetainUntilDate>{:%Y-%m-%dT%H:%M:%SZ}</RetainUntilDate></Retention>",
                  retention->mode, fmt::gmtime(std::chrono::system_clock::to_time_t(until)));
  const auto renewed = client_.Send({.method = "PUT",
                                     .key = key,
                                     .query = {{"retention", ""}},
                                     .body = body,
                                     .expected_errors = {"AccessDenied", "NotImplemented"}});
  if (renewed && renewed->error.empty()) return RetentionRenewal();
  if (!renewed && renewed.error().code == Code::kUnavailable) {
    return std::unexpected(renewed.error());
  }
  return RetentionRenewal{
      .needs_upload = true,
      .warning = fmt::format("unchanged files were uploaded again, because their Object Lock "
                             "retention could not be extended. Allow s3:PutObjectRetention ({})",
                             renewed ? renewed->error : renewed.error().text)};
}

}  // namespace eddy::tools

#include "server/monitor/last_backup.h"

#include <chrono>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>

#include <nlohmann/json.hpp>

#include "server/metrics/metrics.h"
#include "server/store/inspector.h"
#include "storage/rocks/durable_file.h"

namespace eddy::server {

LastBackup::LastBackup(const std::string& directory)
    : path_(directory.empty() ? "" : directory + "/last-backup.json") {
  const std::ifstream file(path_);
  if (!file) return;
  std::ostringstream text;
  text << file.rdbuf();
  const auto view =
      insight::BackupView::FromJson(nlohmann::ordered_json::parse(text.str(), nullptr, false));
  if (view) stored_ = record_ = view->record;
}

void LastBackup::Note(insight::BackupRecord news, WallTime now) {
  news.ForgetFuture(now);
  // If it is this node's clock that is wrong, the record stays.
  if (news == insight::BackupRecord()) return;
  record_.ForgetFuture(now);
  record_.Join(news);
}

void LastBackup::WriteOn(Inspector* thread, WallTime now) {
  if (path_.empty() || is_writing_ || stored_ == record_) return;
  const auto succeeded = std::make_shared<bool>(false);
  is_writing_ = thread->Begin(
      [succeeded, path = path_, text = View(now).ToJson().dump()](storage::Engine* /*engine*/) {
        *succeeded = storage::WriteFileDurably(path, text).has_value();
      },
      [this, succeeded, written = record_] {
        is_writing_ = false;
        if (*succeeded) stored_ = written;
      });
}

std::vector<wire::Counter> LastBackup::Gauges(WallTime now) const {
  const auto unix_seconds = [](const std::optional<insight::BackupEvent>& event) {
    return event ? static_cast<uint64_t>(event->at.time_since_epoch() / std::chrono::seconds(1))
                 : 0;
  };
  const insight::BackupView view = View(now);
  return {{"now_backup_timestamp_seconds", unix_seconds(record_.made)},
          {"now_backup_age_seconds", record_.made ? view.AgeSeconds(*record_.made) : 0},
          {"now_backup_verified_timestamp_seconds", unix_seconds(record_.verified)},
          {"now_backup_overdue", view.IsOverdue() ? 1U : 0U},
          {"now_backup_damaged", view.IsDamaged() ? 1U : 0U},
          {"now_backup_failing", view.IsFailing() ? 1U : 0U}};
}

std::string LastBackup::BucketMetrics(WallTime now, bool with_names) const {
  MetricsPage page;
  page.Family("eddy_backup_bucket_age_seconds", "gauge",
              "Age of the last good backup of a bucket that the current backups do not cover; 0 if "
              "it has none. Label: bucket, which is (defaults) for those without properties, and "
              "(other) for the worst one if the caller may not see names.");
  const insight::BackupView view = View(now);
  // Then no bucket is backed up, which another metric says.
  if (!record_.latest() || view.HasStopped()) return page.text();
  const uint64_t age = view.AgeSeconds(*record_.latest());
  std::optional<uint64_t> worst;
  for (const insight::BackupGap& gap : record_.latest()->gaps) {
    const uint64_t seconds = gap.behind_seconds ? *gap.behind_seconds + age : 0;
    for (const std::string& bucket : gap.buckets) {
      if (with_names) page.Sample({{"bucket", bucket.empty() ? "(defaults)" : bucket}}, seconds);
      worst = worst == 0U || seconds == 0 ? 0 : std::max(worst.value_or(0), seconds);
    }
  }
  if (worst && !with_names) page.Sample({{"bucket", "(other)"}}, *worst);
  return page.text();
}

}  // namespace eddy::server

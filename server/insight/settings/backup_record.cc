#include "server/insight/settings/backup_record.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

constexpr auto kBackupEventKinds =
    std::to_array<std::pair<const char*, std::optional<BackupEvent> BackupRecord::*>>(
        {{"made", &BackupRecord::made},
         {"verified", &BackupRecord::verified},
         {"failed", &BackupRecord::failed}});
// Backups without a known schedule are expected daily.
constexpr uint64_t kBackupDaySeconds = 86'400;

// Small enough for sums. Throws what the JSON library throws.
int64_t BackupNumberIn(const Json& json, const char* name) {
  return std::clamp<int64_t>(json.at(name).get<int64_t>(), 0, int64_t{1} << 48);
}

BackupEvent BackupEventIn(const Json& json) {
  return {.at = WallTime(std::chrono::milliseconds(BackupNumberIn(json, "at_ms"))),
          .id = json.at("id").get<std::string>(),
          .destination = json.at("destination").get<std::string>(),
          .without = json.at("without").get<std::vector<std::string>>(),
          .every_seconds = static_cast<uint64_t>(BackupNumberIn(json, "every_seconds")),
          .error = json.at("error").get<std::string>()};
}

}  // namespace

void BackupRecord::Join(const BackupRecord& other) {
  for (const auto& [name, kind] : kBackupEventKinds) {
    if (this->*kind < other.*kind) this->*kind = other.*kind;
  }
}

void BackupRecord::ForgetFuture(WallTime now) {
  constexpr std::chrono::minutes kSkewMax{1};
  for (const auto& [name, kind] : kBackupEventKinds) {
    std::optional<BackupEvent>& event = this->*kind;
    if (event && event->at > now + kSkewMax) event.reset();
  }
}

std::optional<BackupView> BackupView::FromJson(const Json& json) {
  try {
    BackupView view{.now = WallTime(std::chrono::milliseconds(BackupNumberIn(json, "now_ms")))};
    for (const auto& [name, kind] : kBackupEventKinds) {
      if (!json.at(name).is_null()) view.record.*kind = BackupEventIn(json.at(name));
    }
    return view;
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

std::optional<BackupView> BackupView::OfProcesses(const std::vector<Json>& processes) {
  std::vector<BackupView> views;
  for (const Json& process : processes) {
    if (!process.contains("backups")) continue;
    if (auto view = FromJson(process.at("backups"))) views.push_back(*std::move(view));
  }
  if (views.empty()) return std::nullopt;
  std::ranges::sort(views, {}, &BackupView::now);
  BackupView merged{.now = views[views.size() / 2].now};
  for (BackupView& view : views) {
    view.record.ForgetFuture(merged.now);
    merged.record.Join(view.record);
  }
  return merged;
}

Json BackupView::ToJson() const {
  Json json = {{"text", Say()},
               {"overdue", IsOverdue()},
               {"damaged", IsDamaged()},
               {"failing", IsFailing()},
               {"now_ms", now.time_since_epoch().count()}};
  for (const auto& [name, kind] : kBackupEventKinds) {
    const std::optional<BackupEvent>& event = record.*kind;
    json[name] = nullptr;
    if (!event) continue;
    json[name] = {{"at_ms", event->at.time_since_epoch().count()},
                  {"age_seconds", AgeSeconds(*event)},
                  {"id", event->id},
                  {"destination", event->destination},
                  {"without", event->without},
                  {"every_seconds", event->every_seconds},
                  {"error", event->error}};
  }
  return json;
}

BackupRecord BackupView::RecordAt(WallTime other_now) const {
  BackupRecord moved = record;
  for (const auto& [name, kind] : kBackupEventKinds) {
    if (std::optional<BackupEvent>& event = moved.*kind) event->at += other_now - now;
  }
  return moved;
}

void BackupView::HideDetails() {
  for (const auto& [name, kind] : kBackupEventKinds) {
    std::optional<BackupEvent>& event = record.*kind;
    if (!event) continue;
    event->destination.clear();
    if (!event->error.empty()) event->error = "log in to see the error";
  }
}

uint64_t BackupView::AgeSeconds(const BackupEvent& event) const {
  return static_cast<uint64_t>((now - std::min(now, event.at)) / std::chrono::seconds(1));
}

bool BackupView::IsOverdue() const {
  constexpr uint64_t kLateSecondsMin = 10;
  constexpr uint64_t kLateSecondsMax = 7200;
  if (!record.made) return false;
  const uint64_t every =
      record.made->every_seconds > 0 ? record.made->every_seconds : kBackupDaySeconds;
  return AgeSeconds(*record.made) > every + std::clamp(2 * every, kLateSecondsMin, kLateSecondsMax);
}

bool BackupView::IsFailing() const {
  if (!record.failed) return false;
  // Without any backup, a trial that somebody has given up would count for ever.
  return record.made ? record.failed->at > record.made->at
                     : AgeSeconds(*record.failed) < kBackupDaySeconds;
}

std::string BackupView::Say() const {
  const char* const failure = IsFailing() ? "; the last round had an error" : "";
  if (!record.made)
    return fmt::format("no backup is known, so losing all nodes would cost all data{}", failure);
  const BackupEvent& made = *record.made;
  const std::string verification =
      !record.verified
          ? "never verified"
          : fmt::format("{} {} ago",
                        IsDamaged() ? "backup " + record.verified->id + " was found DAMAGED"
                                    : "last verified",
                        FormatSeconds(AgeSeconds(*record.verified)));
  // Two nodes that are only cut off can form a sloppy quorum.
  const bool may_cost_more = IsDamaged() || made.without.size() > 1;
  return fmt::format(
      "{0}the last {6}backup is {1} old{2}; {3}; losing all nodes now would cost {4}the writes "
      "of the last {1}{5}",
      IsOverdue() ? "OVERDUE: " : "", FormatSeconds(AgeSeconds(made)),
      made.without.empty() ? "" : ", without " + Listed(made.without), verification,
      may_cost_more ? "at least " : "", failure,
      // Backups share their files.
      IsDamaged() ? "" : "good ");
}

}  // namespace eddy::insight

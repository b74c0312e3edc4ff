#include "server/insight/settings/backup_record.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "server/insight/verdict/bucket_names.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

constexpr auto kBackupEventKinds =
    std::to_array<std::pair<const char*, std::optional<BackupEvent> BackupRecord::*>>(
        {{"made", &BackupRecord::made},
         {"round", &BackupRecord::round},
         {"verified", &BackupRecord::verified},
         {"failed", &BackupRecord::failed},
         {"partial", &BackupRecord::partial},
         {"restored", &BackupRecord::restored}});
// Backups without a known schedule are expected daily.
constexpr uint64_t kBackupDaySeconds = 86'400;

// Small enough for sums. Throws what the JSON library throws.
int64_t BackupNumberIn(const Json& json, const char* name) {
  return std::clamp<int64_t>(json.at(name).get<int64_t>(), 0, int64_t{1} << 48);
}

std::vector<BackupGap> BackupGapsIn(const Json& event) {
  std::vector<BackupGap> gaps;
  for (const Json& json : event.value("gaps", Json::array())) {
    BackupGap& gap = gaps.emplace_back();
    gap.buckets = json.at("buckets").get<std::vector<std::string>>();
    gap.count = static_cast<uint64_t>(BackupNumberIn(json, "count"));
    if (!json.at("behind_seconds").is_null())
      gap.behind_seconds = static_cast<uint64_t>(BackupNumberIn(json, "behind_seconds"));
  }
  return gaps;
}

Json BackupGapsObject(const std::vector<BackupGap>& gaps, uint64_t age_seconds) {
  Json list = Json::array();
  for (const BackupGap& gap : gaps) {
    const std::optional<uint64_t> behind = gap.behind_seconds;
    list.push_back({{"buckets", gap.buckets},
                    {"count", gap.count},
                    {"behind_seconds", behind ? Json(*behind) : Json()},
                    {"age_seconds", behind ? Json(*behind + age_seconds) : Json()}});
  }
  return list;
}

std::string SayBucketsOfGap(const BackupGap& gap) {
  std::string named = SayBuckets(gap.buckets, gap.count);
  if (gap.buckets.empty() || gap.count <= gap.buckets.size()) return named;
  return fmt::format("{} ({} in all)", named, FormatCount(gap.count));
}

// Version 0.5 has no members after "error".
BackupEvent BackupEventIn(const Json& json) {
  using Texts = std::map<std::string, std::string>;
  return {.at = WallTime(std::chrono::milliseconds(BackupNumberIn(json, "at_ms"))),
          .id = json.at("id").get<std::string>(),
          .destination = json.at("destination").get<std::string>(),
          .without = json.at("without").get<std::vector<std::string>>(),
          .every_seconds = static_cast<uint64_t>(BackupNumberIn(json, "every_seconds")),
          .error = json.at("error").get<std::string>(),
          .options = json.value("options", Texts()),
          .gaps = BackupGapsIn(json),
          .rivals = json.value("rivals", std::vector<std::string>()),
          .ancestors = json.value("ancestors", Texts()),
          .took_seconds = static_cast<uint64_t>(
              json.contains("took_seconds") ? BackupNumberIn(json, "took_seconds") : 0)};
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
      if (json.contains(name) && !json.at(name).is_null())
        view.record.*kind = BackupEventIn(json.at(name));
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
  Json json = {{"text", Say()},          {"overdue", IsOverdue()},
               {"damaged", IsDamaged()}, {"failing", IsFailing()},
               {"slow", IsSlow()},       {"now_ms", now.time_since_epoch().count()}};
  for (const auto& [name, kind] : kBackupEventKinds) {
    const std::optional<BackupEvent>& event = record.*kind;
    json[name] = nullptr;
    if (!event) continue;
    json[name] = {{"at_ms", event->at.time_since_epoch().count()},
                  {"age_seconds", AgeSeconds(*event)},
                  {"id", event->id},
                  {"destination", event->destination},
                  {"without", event->without},
                  {"took_seconds", event->took_seconds},
                  {"every_seconds", event->every_seconds},
                  {"error", event->error},
                  {"options", event->options},
                  {"gaps", BackupGapsObject(event->gaps, AgeSeconds(*event))},
                  {"rivals", event->rivals},
                  {"ancestors", event->ancestors}};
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
    event->options.clear();
    for (BackupGap& gap : event->gaps) gap.buckets.clear();
    if (!event->error.empty()) event->error = "log in to see the error";
  }
}

uint64_t BackupView::AgeSeconds(const BackupEvent& event) const {
  return static_cast<uint64_t>((now - std::min(now, event.at)) / std::chrono::seconds(1));
}

bool BackupView::IsLate(const BackupEvent& backup) const {
  constexpr uint64_t kLateSecondsMin = 10;
  constexpr uint64_t kLateSecondsMax = 7200;
  const uint64_t every = backup.every_seconds > 0 ? backup.every_seconds : kBackupDaySeconds;
  return AgeSeconds(backup) > every + std::clamp(2 * every, kLateSecondsMin, kLateSecondsMax);
}

bool BackupView::IsSlow() const {
  constexpr uint64_t kPatienceSeconds = 60;
  const std::optional<BackupEvent>& round = record.round;
  return round && round->took_seconds > round->every_seconds &&
         AgeSeconds(*round) < 3 * round->took_seconds + kPatienceSeconds;
}

bool BackupView::IsFailing() const {
  if (!record.failed) return false;
  // Without any backup, a trial that somebody has given up would count for ever.
  return record.latest() ? record.failed->at > record.latest()->at
                         : AgeSeconds(*record.failed) < kBackupDaySeconds;
}

std::string BackupView::Say() const {
  const char* const failure = IsFailing() ? "; the last round had an error" : "";
  if (!record.latest())
    return fmt::format("no backup is known, so losing all nodes would cost all data{}", failure);
  const BackupEvent& made = *record.latest();
  const std::string verification =
      !record.verified
          ? "never verified"
          : fmt::format("{} {} ago",
                        IsDamaged() ? "backup " + record.verified->id + " was found DAMAGED"
                                    : "last verified",
                        FormatSeconds(AgeSeconds(*record.verified)));
  // Two nodes that are only cut off can form a sloppy quorum.
  const bool may_cost_more = IsDamaged() || made.without.size() > 1 || !made.gaps.empty();
  return fmt::format(
      "{0}the last {6}backup is {1} old{2}; {3}; losing all nodes now would cost {4}the writes "
      "of the last {1}{7}{5}",
      HasStopped() ? "OVERDUE: " : "", FormatSeconds(AgeSeconds(made)),
      made.without.empty() ? "" : ", without " + Listed(made.without), verification,
      may_cost_more ? "at least " : "", failure,
      // Backups share their files.
      IsDamaged() || !made.gaps.empty() ? "" : "good ", made.gaps.empty() ? "" : "; " + SayGaps());
}

std::string BackupView::SayGaps() const {
  if (!record.latest()) return "";
  std::vector<std::string> parts;
  for (const BackupGap& gap : record.latest()->gaps) {
    if (!gap.behind_seconds) {
      parts.push_back("there is no good backup of " + SayBucketsOfGap(gap));
      continue;
    }
    parts.push_back(fmt::format("the last good backup of {} is {} old", SayBucketsOfGap(gap),
                                FormatSeconds(*gap.behind_seconds + AgeSeconds(*record.latest()))));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace eddy::insight

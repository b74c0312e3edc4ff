#include "tools/ctl/backup/restore_recorder.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <optional>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "server/insight/verdict/regions.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

// Gets a member's status, and the time that had passed when it was asked.
using ObstacleOfMember =
    std::function<std::optional<std::string>(const wire::NodeStatus&, std::chrono::milliseconds)>;

// Until no reachable member has an obstacle.
Status AwaitEachMember(const GlobalOptions& global, const ObstacleOfMember& obstacle_of) {
  constexpr std::chrono::milliseconds kPause{50};
  for (const auto began = std::chrono::steady_clock::now();; std::this_thread::sleep_for(kPause)) {
    const auto status = AskStatus(global);
    if (!status) return std::unexpected(status.error());
    std::vector<client::Address> addresses;
    for (const wire::MemberStatus& member : MembersByName(*status)) {
      if (member.reachable) addresses.push_back(AddressOf(member));
    }
    const auto waited =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
    std::optional<std::string> obstacle;
    for (const auto& member : AskStatusOfAll(global, addresses)) {
      if (!obstacle) obstacle = member ? obstacle_of(*member, waited) : member.error().text;
    }
    if (!obstacle) return {};
    if (waited > 3 * global.timeout || Interrupted()) return Fail(Code::kUnavailable, *obstacle);
  }
}

}  // namespace

Status RestoreRecorder::Begin(const insight::RestoreRecord& wanted) {
  const auto admit = [&](insight::Restores* restores) {
    record_ = wanted;
    record_.updated_at = clock_.Now();
    return insight::AdmitRestore(&record_, clock_.Now(), restores);
  };
  const auto version = ChangeRestores(global_, {.apply = admit});
  if (!version) return std::unexpected(version.error());
  version_ = *version;
  heartbeats_ = std::jthread([this](const std::stop_token& stop) { Beat(stop); });
  return {};
}

Status RestoreRecorder::AwaitMembers() const {
  // A member that has just failed no longer counts the second time.
  const uint64_t version = version_;
  return WaitForSettings(global_, version) ? Status() : WaitForSettings(global_, version);
}

Status RestoreRecorder::AwaitLocks() {
  if (Status known = AwaitMembers(); !known || !Record().is_exact()) return known;
  return AwaitEachMember(
      global_,
      [](const wire::NodeStatus& member, std::chrono::milliseconds) -> std::optional<std::string> {
        const auto earlier =
            std::ranges::find(member.counters, "now_requests_before_restore", &wire::Counter::name);
        if (earlier == member.counters.end() || earlier->value == 0) return std::nullopt;
        return fmt::format("{} still runs requests that began before the restore", member.name);
      });
}

Status RestoreRecorder::AwaitRegions() const {
  return AwaitEachMember(global_, insight::WhyBehind);
}

insight::RestoreRecord RestoreRecorder::Record() const {
  const std::scoped_lock lock(mutex_);
  return record_;
}

void RestoreRecorder::NoteProgress(uint64_t keys, uint64_t percent, uint64_t token) {
  const std::scoped_lock lock(mutex_);
  record_.keys = keys;
  record_.percent = percent;
  record_.token = token;
}

Status RestoreRecorder::Hold(const std::vector<Key>& keys) {
  {
    const std::scoped_lock lock(mutex_);
    record_.held_keys.insert(keys.begin(), keys.end());
  }
  Status held = Publish();
  if (held) held = AwaitMembers();
  if (held) return held;
  for (const Key& key : keys) Release(key);
  return held;
}

void RestoreRecorder::Release(const Key& key) {
  const std::scoped_lock lock(mutex_);
  if (record_.held_keys.erase(key) > 0) has_released_ = true;
}

Status RestoreRecorder::Stop() {
  heartbeats_ = {};
  record_.has_stopped = true;
  if (Status stopped = Publish(); !stopped) return stopped;
  return AwaitMembers();
}

Status RestoreRecorder::Finish() {
  heartbeats_ = {};
  if (Status removed = Publish(/*removes=*/true); !removed) return removed;
  // A member that is late only refuses its clients a little longer.
  std::ignore = WaitForSettings(global_, version_);
  return {};
}

Result<nlohmann::ordered_json> RestoreRecorder::PlanFinish() {
  heartbeats_ = {};
  return PlanRestoresChange(global_, EditOfRecord(/*removes=*/true));
}

RestoresEdit RestoreRecorder::EditOfRecord(bool removes) {
  const auto apply = [this, removes](insight::Restores* restores) -> Status {
    has_released_ = false;
    insight::RestoreRecord record = Record();
    const auto own = std::ranges::find(*restores, record.run, &insight::RestoreRecord::run);
    if (own == restores->end()) {
      is_superseded_ = true;
      return Fail(Code::kConflict,
                  "this restore was abandoned, or continued elsewhere: see 'eddyctl status'");
    }
    record.updated_at = clock_.Now();
    *own = std::move(record);
    if (removes) restores->erase(own);
    return {};
  };
  return {.apply = apply, .version_min = version_};
}

Status RestoreRecorder::Publish(bool removes) {
  const std::scoped_lock lock(publishing_);
  const auto version = ChangeRestores(global_, EditOfRecord(removes));
  if (!version) return std::unexpected(version.error());
  version_ = *version;
  return {};
}

void RestoreRecorder::Beat(const std::stop_token& stop) {
  constexpr std::chrono::milliseconds kReleaseDelay{500};
  std::mutex unused;
  std::unique_lock lock(unused);
  std::condition_variable_any stopped;
  auto due = std::chrono::steady_clock::now() + kReleaseDelay;
  while (!is_superseded_ &&
         !stopped.wait_for(lock, stop, kReleaseDelay, [&] { return stop.stop_requested(); })) {
    if (!has_released_ && std::chrono::steady_clock::now() < due) continue;
    if (Publish()) due = std::chrono::steady_clock::now() + insight::kRestoreHeartbeat;
  }
}

}  // namespace eddy::tools

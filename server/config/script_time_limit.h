// How much CPU time a script may use, and how often scripts were stopped for it. The cluster's
// setting, which CONFIG SET lua-time-limit changes, overrides the node's configuration. Loop thread
// only.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "model/types/structures/number.h"
#include "node/cluster/settings.h"

namespace eddy::server {

class ScriptTimeLimit {
 public:
  using Milliseconds = std::chrono::milliseconds;

  static constexpr std::string_view kSetting = "redis/lua-time-limit";
  static constexpr Milliseconds kDefault{5'000};
  // There must be a limit, because nothing else can stop a script.
  static constexpr Milliseconds kMost{60'000};

  // Nullopt: the text is no valid value of the setting.
  static std::optional<Milliseconds> Parse(std::string_view text) {
    const Milliseconds time(types::ParseInteger(text).value_or(0));
    return time.count() > 0 && time <= kMost ? std::optional(time) : std::nullopt;
  }

  void Follow(const cluster::Settings& settings, Milliseconds configured) {
    const auto* const value = settings.Find(kSetting);
    const Milliseconds before = total_;
    total_ = value == nullptr ? configured : Parse(value->text).value_or(configured);
    version_ = value == nullptr ? 0 : value->version;
    if (total_ > before) timed_out_at_.reset();
  }
  cluster::SettingsChange ChangeTo(Milliseconds time) const {
    return {.name = std::string(kSetting), .value = std::to_string(time.count()), .seen = version_};
  }

  Milliseconds total() const { return total_; }
  Milliseconds beyond_default() const { return std::max(total_, kDefault) - kDefault; }

  void NoteTimeout(MonotonicTime now) {
    ++timeouts_;
    timed_out_at_ = now;
  }
  uint64_t timeouts() const { return timeouts_; }
  // Within the last hour, and since the limit was last raised.
  bool HasRecentTimeout(MonotonicTime now) const {
    return timed_out_at_ && now - *timed_out_at_ < std::chrono::hours(1);
  }

 private:
  Milliseconds total_ = kDefault;
  uint64_t version_ = 0;
  uint64_t timeouts_ = 0;
  std::optional<MonotonicTime> timed_out_at_;
};

}  // namespace eddy::server

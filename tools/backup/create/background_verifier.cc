#include "tools/backup/create/background_verifier.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>

#include "tools/backup/create/backup_verification.h"

namespace eddy::tools {

namespace {

Result<std::vector<BackupFlaw>> VerifyUnlessRemoved(const BackupLocation& location,
                                                    const FoundBackup& backup) {
  const auto place = OpenBackupPlace(location);
  if (!place) return std::unexpected(place.error());
  Progress hidden("MiB", false);
  auto flaws = VerifyBackup(place->get(), backup, &hidden);
  if (!flaws || flaws->empty()) return flaws;
  // Another eddyctl may have pruned it.
  const auto list = (*place)->List();
  if (!list) return std::unexpected(list.error());
  if (std::ranges::count(list->backups, backup.path, &FoundBackup::path) > 0) return flaws;
  return Fail(Code::kConflict, backup.path + " was just removed");
}

}  // namespace

void BackgroundVerifier::Offer(FoundBackup backup) {
  if (running_.valid() || std::chrono::steady_clock::now() < due_at_) return;
  reading_id_ = backup.manifest->id;
  try {
    running_ = std::async(std::launch::async, [this, backup = std::move(backup)] {
      constexpr int kNiceness = 5;
      (void)::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNiceness);
      return Outcome{backup, VerifyUnlessRemoved(location_, backup)};
    });
  } catch (const std::system_error&) {
    // No thread can start now. The next backup is offered too.
    reading_id_.clear();
  }
}

void BackgroundVerifier::ContinueAfter(std::string sound_id, std::chrono::seconds age) {
  if (!reading_id_.empty() || due_at_ != std::chrono::steady_clock::time_point() || age >= every_)
    return;
  due_at_ = std::chrono::steady_clock::now() + every_ - age;
  sound_id_ = std::move(sound_id);
}

std::optional<BackgroundVerifier::Outcome> BackgroundVerifier::TakeOutcome() {
  // Each attempt may download a whole backup.
  constexpr std::chrono::milliseconds kRetryAfter = std::chrono::hours(1);
  if (!running_.valid() || running_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    return std::nullopt;
  Outcome outcome = running_.get();
  const bool is_sound = outcome.flaws && outcome.flaws->empty();
  due_at_ = std::chrono::steady_clock::now();
  if (is_sound || !was_sound_) due_at_ += is_sound ? every_ : std::min(every_, kRetryAfter);
  was_sound_ = is_sound;
  if (is_sound) sound_id_ = reading_id_;
  reading_id_.clear();
  return outcome;
}

}  // namespace eddy::tools

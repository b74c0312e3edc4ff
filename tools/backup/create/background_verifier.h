// Verifies backups on a thread of low priority, so that no round of `backup run` waits for it.
// Call it from one thread. Its destructor waits for a verification, which ends once Interrupted().
#pragma once

#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/backup/backup_location.h"

namespace eddy::tools {

class BackgroundVerifier {
 public:
  struct Outcome {
    FoundBackup backup;
    Result<std::vector<BackupFlaw>> flaws;
  };

  BackgroundVerifier(BackupLocation location, std::chrono::milliseconds every)
      : location_(std::move(location)), every_(every) {}

  // Begins with this backup if a verification is due. The first one is, and so is the one that
  // follows the first sign of damage.
  void Offer(FoundBackup backup);
  // Before Offer: another process found this backup sound that long ago, so the first verification
  // is due only an interval after that.
  void ContinueAfter(std::string sound_id, std::chrono::seconds age);
  // Of a verification that has ended since the last call.
  std::optional<Outcome> TakeOutcome();
  // The backup that is being read, and the last one that was sound.
  std::vector<std::string> PinnedIds() const { return {reading_id_, sound_id_}; }

 private:
  const BackupLocation location_;
  const std::chrono::milliseconds every_;
  std::chrono::steady_clock::time_point due_at_;
  bool was_sound_ = true;
  std::string reading_id_;
  std::string sound_id_;
  std::future<Outcome> running_;
};

}  // namespace eddy::tools

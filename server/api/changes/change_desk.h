// Questions of members after what has changed here (server/api/changes/change_question.h): each is
// answered once there is something, or it has waited long enough. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/changes/change_question.h"
#include "server/api/front.h"
#include "storage/features/change_log.h"

namespace eddy::server {

class ChangeDesk {
 public:
  // Beyond so many that wait, the oldest is answered without news.
  static constexpr size_t kWaitingMax = 16 * 1024;

  // Since when all that this node holds is known to be on the other owners, too; nullopt: unknown.
  using EqualSince = std::function<std::optional<MonotonicTime>()>;

  // `log` outlives the desk.
  ChangeDesk(storage::ChangeLog* log, EqualSince equal_since)
      : log_(*log), equal_since_(std::move(equal_since)) {}

  // `answered` is called once, perhaps from inside.
  void Ask(const wire::AdminRequest& request, MonotonicTime now, Front::Answered answered);
  // Answers those for whom there is news, or who have waited long enough.
  void Look(MonotonicTime now);
  // Something was noted that Look has not seen, and somebody waits.
  bool has_news() const { return !waiting_.empty() && log_.noted() != looked_at_; }

 private:
  struct Waiting {
    ChangeQuestion question;
    MonotonicTime until;
    Front::Answered answered;
  };

  // Whether it was answered.
  bool TryAnswer(Waiting* waiting, MonotonicTime now);

  storage::ChangeLog& log_;
  const EqualSince equal_since_;
  std::vector<Waiting> waiting_;  // the oldest first
  uint64_t looked_at_ = 0;        // of log_.noted()
  MonotonicTime next_until_ = MonotonicTime::max();
  MonotonicTime ticked_at_;
};

}  // namespace eddy::server

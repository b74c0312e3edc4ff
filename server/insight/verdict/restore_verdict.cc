#include "server/insight/verdict/restore_verdict.h"

#include <fmt/core.h>

namespace eddy::insight {

void JudgeRestores(const std::vector<RestoreView>& restores, Health* health) {
  for (const RestoreView& restore : restores) {
    if (restore.locked.empty() || health->verdict == Verdict::kImpaired) continue;
    health->verdict = restore.is_running ? Verdict::kDegraded : Verdict::kImpaired;
    health->headline = fmt::format(
        "{}: {}{}{}, and clients cannot use {}.", restore.is_running ? "DEGRADED" : "NOT SAFE",
        health->state, health->state.empty() ? "" : "; ",
        restore.is_running ? "a restore is running" : "a restore has stopped unfinished",
        restore.locked);
  }
}

}  // namespace eddy::insight

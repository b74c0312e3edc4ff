#include "node/features/commands/programs/long_scripts.h"

#include <chrono>
#include <cstddef>
#include <utility>

#include "node/features/leaders/hang_detector.h"

namespace eddy::node {

namespace {

constexpr size_t kLongScriptKeysMin = 10'000;
// A busy machine may stop a script at its time limit before it has found that many.
constexpr size_t kStoppedScriptKeysMin = 1'000;
// Long enough for the other requests that have arrived meanwhile to be voted on.
constexpr Duration kLongScriptPause = std::chrono::milliseconds(30);

// Reading and storing all that the script has touched takes long too.
void AllowTimeForLongScript(OpContext& context, Run& run) {
  constexpr Duration kTime = 2 * HangDetector::kBusyFor;
  run.MoveDeadline(context.now.monotonic + kTime);
  ReportQueued(context, run.coordination().origin, kTime);
}

}  // namespace

bool LongScripts::Pause(OpContext& context, Run& run, Keys* lacking) {
  if (run.slow_evaluations > 0 && !run.outcome.taken_back) {
    AllowTimeForLongScript(context, run);
    // The commands that follow it wait for that too.
    if (run.coordination().logged) context.hangs.AnnounceBusy(context, node_.topology.others());
  }
  const size_t many = run.outcome.taken_back ? kStoppedScriptKeysMin : kLongScriptKeysMin;
  if (lacking->size() < many || !run.coordination().logged || run.is_group()) return false;
  context.hangs.AnnounceBusy(context, node_.topology.others());
  if (std::exchange(run.is_long, true)) {
    paused_.push_back({.run = run.id(), .keys = std::move(*lacking)});
    return true;
  }
  AllowTimeForLongScript(context, run);
  run.outcome = {};
  paused_.push_back({.run = run.id()});
  return true;
}

std::vector<LongScripts::Paused> LongScripts::TakeDue(MonotonicTime now) {
  std::vector<Paused> due;
  for (Paused& each : std::exchange(paused_, {})) {
    // The node's clock has stood still while the script ran, so the pause begins only now.
    if (!each.until) each.until = now + kLongScriptPause;
    (now >= *each.until ? due : paused_).push_back(std::move(each));
  }
  return due;
}

}  // namespace eddy::node

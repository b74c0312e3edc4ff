#include "server/api/client_turns.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace eddy::server {

namespace {

constexpr ClientTurns::Limits kUsualTurnLimits = {.light = 32, .burst = 2048, .turn = 64};
constexpr size_t kBytesPerWorkUnit = 1024;
constexpr size_t kWordsPerWorkUnit = 8;
// As many commands as a connection has in flight without turns.
constexpr size_t kTurnUnitsMax = 1024;
// A busy connection stays so for up to two seconds.
constexpr Duration kExcessUnitLasts = std::chrono::milliseconds(4);
constexpr size_t kExcessBeyondBurstMax = 512;
constexpr Duration kQuietClientCountsFor = std::chrono::seconds(1);
// So that a slow reader, or a database without a leader, does not stop the other connections.
constexpr Duration kTurnTimeMax = std::chrono::milliseconds(100);

constexpr int64_t kTurnsPerPeriod = 4;
constexpr uint64_t kPeriodsPerProbe = 16;
// How long turns may take, compared with the smallest one by itself.
constexpr int64_t kTurnTimePercent = 150;

}  // namespace

ClientTurns::Connection::~Connection() {
  if (is_in_line_) std::erase(turns_.line_, this);
  // The next tick passes it on.
  if (has_turn()) turns_.Release(this);
}

bool ClientTurns::Connection::MayRun(MonotonicTime now, const Command& command) {
  const size_t units = last_units_ = 1 + command.queued +
                                     (command.bytes + reply_bytes_) / kBytesPerWorkUnit +
                                     command.words / kWordsPerWorkUnit;
  const bool is_light = (command.unanswered + 1) * units <= turns_.limits.light;
  if (is_light && excess_ == 0 && !is_in_line_ && !has_turn()) return true;
  // A pool may have lent the connection to another caller.
  const bool is_brief = is_light && command.bytes_behind < kBytesPerWorkUnit;
  const bool takes_turns = IsBusy(now) && !is_brief && now < turns_.quiet_until_;
  if ((takes_turns || is_in_line_ || has_turn()) && !TakeFromTurn(now, units, command.unanswered)) {
    return false;
  }
  if (!is_light) excess_ = std::min(excess_ + units, turns_.limits.burst + kExcessBeyondBurstMax);
  return true;
}

bool ClientTurns::Connection::TakeFromTurn(MonotonicTime now, size_t units, size_t unanswered) {
  if (used_ >= granted_) {
    if (unanswered > 0 || is_in_line_) return false;
    EndTurn(now);
    is_in_line_ = true;
    turns_.line_.push_back(this);
    turns_.Grant(now);
    if (is_in_line_) return false;
  }
  used_ += units;
  return true;
}

bool ClientTurns::Connection::IsBusy(MonotonicTime now) {
  if (const int64_t over = (now - excess_at_) / kExcessUnitLasts; over > 0) {
    excess_ -= std::min(excess_, static_cast<size_t>(over));
    excess_at_ += over * kExcessUnitLasts;
  }
  return excess_ > turns_.limits.burst;
}

void ClientTurns::Connection::NoteWaiting(MonotonicTime now, size_t unanswered) {
  if (unanswered * last_units_ > turns_.limits.light || excess_ > turns_.limits.burst / 2) return;
  turns_.quiet_until_ = now + kQuietClientCountsFor;
}

void ClientTurns::Connection::NoteReplies(size_t commands, size_t bytes) {
  if (commands > 0) reply_bytes_ = (reply_bytes_ + bytes / commands) / 2;
}

void ClientTurns::Connection::EndTurn(MonotonicTime now) {
  if (!has_turn()) return;
  if (period_ == turns_.period_ && has_used_turn()) turns_.Adapt(now - began_at_);
  turns_.Release(this);
  turns_.Grant(now);
}

ClientTurns::ClientTurns() : limits(kUsualTurnLimits) {}

void ClientTurns::Tick(MonotonicTime now) {
  while (!running_.empty() && now >= running_.front()->began_at_ + kTurnTimeMax) {
    running_.front()->EndTurn(now);
  }
  Grant(now);
}

void ClientTurns::Grant(MonotonicTime now) {
  const size_t budget = is_probing() ? limits.turn : budget_;
  while (!line_.empty() && (granted_ + limits.turn <= budget || now >= quiet_until_)) {
    Connection& next = *line_.front();
    next.granted_ = std::max(limits.turn, budget / (line_.size() + running_.size()));
    next.began_at_ = now;
    next.period_ = period_;
    next.is_in_line_ = false;
    line_.pop_front();
    running_.push_back(&next);
    granted_ += next.granted_;
    ++turns_taken_;
    next.wake_();
  }
}

void ClientTurns::Release(Connection* connection) {
  granted_ -= std::exchange(connection->granted_, 0);
  connection->used_ = 0;
  std::erase(running_, connection);
}

bool ClientTurns::is_probing() const { return period_ % kPeriodsPerProbe == 0; }

void ClientTurns::Adapt(Duration turn_took) {
  samples_took_ += turn_took;
  // A probe costs throughput, so a slow one is short.
  const bool is_enough = samples_took_ >= kTurnTimeMax / 2;
  if (++samples_ < kTurnsPerPeriod && !is_enough) return;
  const Duration mean = std::exchange(samples_took_, {}) / std::exchange(samples_, 0) + Duration(1);
  if (is_probing()) {
    smallest_takes_ = mean;
  } else {
    const int64_t percent = std::min(kTurnTimePercent * smallest_takes_ / mean, kTurnTimePercent);
    budget_ = budget_ * static_cast<size_t>(percent) / 100;
  }
  budget_ = std::clamp(budget_, limits.turn, kTurnUnitsMax * (line_.size() + running_.size()));
  ++period_;
}

}  // namespace eddy::server

#include "node/features/log/move_holds.h"

#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/text/words.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/commands/write_size.h"

namespace eddy::node {

namespace {

constexpr std::string_view kMoveMarkPrefix = "__eddy__:move:";
constexpr size_t kMoveMarkBytes = kMoveMarkPrefix.size() + sizeof(uint64_t) + 1;

// Empty: it is no step of a MOVE.
std::string_view MoveMarkIn(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr || edit->words.size() < kMoveMarkBytes) return {};
  const auto mark = std::string_view(edit->words).substr(edit->words.size() - kMoveMarkBytes);
  return mark.starts_with(kMoveMarkPrefix) && RunsProgram(request) ? mark : std::string_view();
}

std::vector<std::string_view> KeysThatAwaitMoves(const wire::ClientRequest& request) {
  if (IsReadRun(request)) {
    std::vector<std::string_view> keys;
    for (const KeyOfReadRun& each : KeysOfReadRun(request)) keys.push_back(each.key);
    return keys;
  }
  if (const auto* const get = std::get_if<wire::GetAction>(&request.action)) {
    // The MOVE itself reads with these.
    const std::string_view command = FirstWord(get->words);
    if (command == "EDDY.DUMP" || command == "EDDY.REVISION") return {};
  }
  if (!RunsProgram(request)) return {request.key};
  const auto words = UnpackWords(std::get<wire::EditAction>(request.action).words);
  if (!words || words->size() < 2) return {};
  return {words->begin() + 2, words->end()};
}

std::string NameOfMoveHold(const std::string& bucket, std::string_view key) {
  return (bucket + ' ').append(key);
}

}  // namespace

std::string MoveHolds::MarkOf(uint64_t token, Step step) {
  std::string mark(kMoveMarkPrefix);
  AppendBigEndian64(&mark, token);
  return mark + std::to_underlying(step);
}

std::optional<std::string> MoveHolds::Admit(MonotonicTime now, const wire::ClientRequest& request) {
  if (const std::string_view mark = MoveMarkIn(request); !mark.empty()) {
    return AdmitStep(now, NameOfMoveHold(request.bucket, request.key), mark);
  }
  if (holds_.empty()) return std::nullopt;
  for (const std::string_view key : KeysThatAwaitMoves(request)) {
    const auto hold = holds_.find(NameOfMoveHold(request.bucket, key));
    if (hold == holds_.end()) continue;
    hold->second.has_waiters = true;
    return hold->first;
  }
  return std::nullopt;
}

std::optional<std::string> MoveHolds::AdmitStep(MonotonicTime now, std::string name,
                                                std::string_view mark) {
  const auto step = static_cast<Step>(mark.back());
  const std::string_view token = mark.substr(kMoveMarkPrefix.size(), sizeof(uint64_t));
  const auto found = holds_.find(name);
  if (found == holds_.end()) {
    const Duration length = step == Step::kUse ? kHoldAfterWrite : kHoldMax;
    if (step != Step::kRelease) holds_[std::move(name)] = {std::string(token), now + length};
    return std::nullopt;
  }
  Hold& hold = found->second;
  if (step == Step::kHold && hold.token != token) {
    hold.has_waiters = true;
    return name;
  }
  if (step == Step::kUse && hold.token == token) hold.until = now + kHoldAfterWrite;
  if (step == Step::kRelease && hold.token == token) {
    // With waiters it lasts until the next tick, so that the next MOVE cannot overtake them.
    hold.until = now;
    if (!hold.has_waiters) holds_.erase(found);
  }
  return std::nullopt;
}

void MoveHolds::Tick(MonotonicTime now) {
  std::erase_if(holds_, [now](const auto& each) { return each.second.until <= now; });
}

}  // namespace eddy::node

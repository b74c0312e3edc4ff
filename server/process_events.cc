// What the daemon notes for `eddyctl history`.
#include <utility>

#include <fmt/core.h>

#include "server/process.h"
#include "server/version.h"

namespace eddy::server {

void Process::Note(std::string kind, std::string text, std::optional<std::string> member) {
  events_.Note({.at = now().wall,
                .kind = std::move(kind),
                .node = member.value_or(config_.name),
                .text = std::move(text),
                .by = {config_.name}});
}

void Process::NoteStart(bool crashed) {
  if (config_.engine != EngineKind::kMemory) events_.Open(config_.data_dir);
  Note(crashed ? "recovered" : "started",
       fmt::format("started{}, as {}", crashed ? " after a crash" : "", Software()));
  if (events_.unwritten()) events_.TakeWrite()();
}

void Process::NoteSighting(gossip::EventKind seen, const std::string& member) {
  if (member == config_.name) return;
  const std::string_view before = events_.LastKindOf(member);
  const bool was_away = before == "dead" || before == "stopped";
  if (seen == gossip::EventKind::kAlive && was_away) Note("back", "is back", member);
  if (seen == gossip::EventKind::kDead && !was_away) Note("dead", "is dead, or cut off", member);
  if (seen == gossip::EventKind::kLeft && !was_away) Note("stopped", "stopped", member);
}

void Process::WriteEvents() {
  if (!events_.unwritten()) return;
  (void)inspector_->Begin([write = events_.TakeWrite()](storage::Engine*) { write(); }, [] {});
}

}  // namespace eddy::server

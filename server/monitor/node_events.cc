#include "server/monitor/node_events.h"

#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "server/config/version.h"

namespace eddy::server {

void NodeEvents::NoteStart(bool crashed) {
  if (context_.config.engine != EngineKind::kMemory) log_.Open(context_.config.data_dir);
  Note(crashed ? "recovered" : "started",
       fmt::format("started{}, as {}", crashed ? " after a crash" : "", Software()));
  if (log_.unwritten()) log_.TakeWrite()();
}

void NodeEvents::NoteStop() {
  Note("stopped", "stopped");
  if (log_.unwritten()) log_.TakeWrite()();
}

void NodeEvents::Note(std::string kind, std::string text) {
  NoteOf(context_.config.name, std::move(kind), std::move(text));
}

void NodeEvents::NoteOf(const std::string& member, std::string kind, std::string text) {
  log_.Note({.at = context_.clock.Read().wall,
             .kind = std::move(kind),
             .node = member,
             .text = std::move(text),
             .by = {context_.config.name}});
}

void NodeEvents::NoteFlush(std::string_view command, std::string_view by) {
  const std::string text = fmt::format("received {} from {}", command, by);
  context_.limited_log.Log(context_.monotonic(), "flush", LogLevel::kInfo, "this node " + text);
  Note(std::string(EventLog::kFlush), text);
}

void NodeEvents::NoteSighting(const std::string& member, const gossip::Event& sighting) {
  using Kind = gossip::EventKind;
  if (member != context_.config.name) {
    const std::string_view before = log_.LastKindOf(member);
    const bool was_away = before == "dead" || before == "stopped";
    if (sighting.kind == Kind::kAlive && was_away) NoteOf(member, "back", "is back");
    if (sighting.kind == Kind::kDead && !was_away) NoteOf(member, "dead", "is dead, or cut off");
    if (sighting.kind == Kind::kLeft && !was_away) NoteOf(member, "stopped", "stopped");
  }
  const auto say = [&](LogLevel level, std::string_view what) {
    const gossip::Address& address = sighting.member.address;
    context_.limited_log.Log(
        context_.monotonic(), fmt::format("sighting {} {}", member, what), level,
        fmt::format("gossip: {} at {} port {} {}", member, address.host, address.port, what));
  };
  switch (sighting.kind) {
    case Kind::kAlive:
      return say(LogLevel::kInfo, "is alive");
    case Kind::kAddressChanged:
      return say(LogLevel::kInfo, "has a new address");
    case Kind::kSuspect:
      return say(LogLevel::kInfo, "does not answer probes");
    case Kind::kDead:
      return say(LogLevel::kWarning,
                 "is dead: other nodes keep hints for it until it is back; start it, or if its "
                 "disk is lost start a new node with --replace");
    case Kind::kLeft:
      return say(LogLevel::kInfo, "has stopped cleanly");
  }
}

void NodeEvents::NoteClockOff(const std::string& member, const cluster::ClockOff& off) {
  const int64_t seconds = off.ahead.count() / 1000;
  context_.limited_log.Log(
      context_.monotonic(), fmt::format("clock {}", member), LogLevel::kWarning,
      fmt::format("the clock of {} is {} s {} this node's: synchronise both clocks with NTP "
                  "(chrony, or timedatectl set-ntp true); otherwise keys expire early or late, and "
                  "last-writer-wins can keep the older write",
                  member, std::abs(seconds), seconds < 0 ? "behind" : "ahead of"));
}

void NodeEvents::WriteOn(Inspector* thread) {
  if (!log_.unwritten()) return;
  // If the thread is busy, the write after the next event includes these.
  (void)thread->Begin([write = log_.TakeWrite()](storage::Engine*) { write(); }, [] {});
}

}  // namespace eddy::server

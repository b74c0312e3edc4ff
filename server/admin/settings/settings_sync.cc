#include "server/admin/settings/settings_sync.h"

#include <set>

#include <nlohmann/json.hpp>

namespace eddy::server {

void SettingsSync::Begin(MonotonicTime now, Front::Synced synced) {
  if (waits_.size() >= kWaitsMax) {
    return synced(Fail(Code::kUnavailable, "too many requests wait for other members; try again"));
  }
  const uint64_t number = next_++;
  waits_.emplace(number, Wait{.until = now + deadline_, .synced = std::move(synced)});
  Advance(now, number);
}

void SettingsSync::Take(MonotonicTime now, NodeId from, const wire::AdminReply& reply) {
  const auto wait = waits_.find(reply.id.sequence);
  if (wait == waits_.end() || reply.error) return;
  const auto shown = nlohmann::ordered_json::parse(reply.result, nullptr, false);
  const auto version = shown.find("version");
  if (version == shown.end() || !version->is_number_unsigned()) return;
  wait->second.versions[from] = version->get<uint64_t>();
  Advance(now, wait->first);
}

void SettingsSync::Tick(MonotonicTime now) {
  for (auto wait = waits_.begin(); wait != waits_.end();) Advance(now, (wait++)->first);
}

bool SettingsSync::Poll(uint64_t number, Wait* wait) {
  if (cluster_.layouts() == nullptr) return false;
  // With the id of a request, a member returns its version without the values.
  const wire::AdminRequest question{
      .id = {kClient, number}, .call = "settings.show", .arguments = R"({"order":"none"})"};
  const ring::Layout& layout = cluster_.layouts()->newest();
  std::set<NodeId> confirmed;
  for (const ring::Member& member : layout.members()) {
    if (member.id == cluster_.id()) {
      confirmed.insert(member.id);
      continue;
    }
    const auto asked = wait->versions.find(member.id);
    if (asked == wait->versions.end()) {
      if (ask_(member.id, question)) wait->versions.emplace(member.id, std::nullopt);
    } else if (asked->second > cluster_.settings().version()) {
      return false;
    } else if (asked->second) {
      confirmed.insert(member.id);
    }
  }
  return layout.IsMajority(confirmed);
}

void SettingsSync::Advance(MonotonicTime now, uint64_t number) {
  Wait& wait = waits_.at(number);
  const bool is_late = now >= wait.until;
  if (!is_late && !Poll(number, &wait)) return;
  Front::Synced synced = std::move(wait.synced);
  waits_.erase(number);
  if (!is_late) return synced({});
  synced(Fail(Code::kUnavailable,
              "this node reaches no majority of the members; try another node, and check "
              "'eddyctl status'"));
}

}  // namespace eddy::server

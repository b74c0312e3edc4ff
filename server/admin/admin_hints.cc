// hints.show: what this node keeps for others, and how far it is delivered.
#include <map>
#include <utility>

#include "server/admin/admin_calls.h"

namespace eddy::server {

AdminAnswer ShowHints(const AdminSubject& subject, const nlohmann::ordered_json& /*none*/) {
  struct Kept {
    storage::HintUsage usage;
    node::HintBook::Notes notes;
  };
  std::map<NodeId, Kept> owners;
  for (const auto& [owner, usage] : subject.hints.usage()) owners[owner].usage = usage;
  for (const auto& [owner, notes] : subject.node.hint_book().notes()) owners[owner].notes = notes;
  nlohmann::ordered_json shown = nlohmann::ordered_json::array();
  for (const auto& [owner, kept] : owners) {
    shown.push_back({{"owner", owner.ToHex()},
                     {"keys", kept.usage.rows},
                     {"bytes", kept.usage.bytes},
                     {"keys_without_value", kept.usage.notes},
                     {"has_dropped", subject.hints.HasDropped(owner)},
                     {"noted", kept.notes.noted},
                     {"delivered", kept.notes.delivered}});
  }
  return nlohmann::ordered_json{{"life", subject.node.life()},
                                {"bytes_max", subject.hints.bytes_max()},
                                {"refused", subject.hints.refused()},
                                {"owners", std::move(shown)}};
}

}  // namespace eddy::server

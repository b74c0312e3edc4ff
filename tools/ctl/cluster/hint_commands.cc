// hints, hints wait: what nodes keep for others that cannot be reached, and waiting until what is
// kept now has been delivered.
#include "tools/ctl/cluster/hint_commands.h"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "tools/ctl/command.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"
#include "tools/ctl/wait.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// What a node keeps for one other.
struct Kept {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t noted = 0;      // hints are numbered as they are written, in this life of the holder
  uint64_t delivered = 0;  // those up to this one are gone from there
};
// A node's answer to hints.show.
struct HintsHeld {
  uint64_t life = 0;
  uint64_t bytes_max = 0;
  uint64_t refused = 0;
  std::map<NodeId, Kept> owners;
};

std::vector<Result<HintsHeld>> AskHints(const GlobalOptions& global,
                                        const std::vector<AskedMember>& members) {
  return AskEach<HintsHeld>(
      global, members, "hints.show", Json::object(), [](const Json& json, size_t) {
        HintsHeld held{.life = json.at("life").get<uint64_t>(),
                       .bytes_max = json.at("bytes_max").get<uint64_t>(),
                       .refused = json.at("refused").get<uint64_t>(),
                       .owners = {}};
        for (const Json& row : json.at("owners")) {
          const auto owner = NodeId::FromHex(row.at("owner").get<std::string>());
          if (!owner) continue;
          held.owners[*owner] = {.keys = row.at("keys").get<uint64_t>(),
                                 .bytes = row.at("bytes").get<uint64_t>(),
                                 .noted = row.at("noted").get<uint64_t>(),
                                 .delivered = row.at("delivered").get<uint64_t>()};
        }
        return held;
      });
}

// Names and reachability by id; an id that is no member's is shown by its first digits.
class Owners {
 public:
  explicit Owners(const wire::NodeStatus& status) {
    for (const wire::MemberStatus& member : status.members) members_[member.id] = member;
  }
  std::string Name(NodeId id) const {
    const auto found = members_.find(id);
    return found != members_.end() ? found->second.name : id.ToHex().substr(0, 8);
  }
  std::string State(NodeId id) const {
    const auto found = members_.find(id);
    if (found == members_.end() || found->second.standing == wire::Standing::kRemoved) {
      return "has left: goes to the current replicas of its keys";
    }
    return found->second.reachable ? "being delivered" : "waits for the replica";
  }

 private:
  std::map<NodeId, wire::MemberStatus> members_;
};

// Across a cut link, only the holder of a hint knows that it does not reach the replica.
std::map<NodeId, Owners> AskHoldersViews(const GlobalOptions& global,
                                         const std::vector<AskedMember>& members,
                                         const std::vector<Result<HintsHeld>>& held) {
  std::vector<client::Address> holders;
  for (size_t i = 0; i < members.size(); ++i) {
    if (held[i] && !held[i]->owners.empty()) holders.push_back(members[i].address);
  }
  std::map<NodeId, Owners> views;
  if (holders.empty()) return views;
  for (const Result<wire::NodeStatus>& status : AskStatusOfAll(global, holders)) {
    if (status) views.emplace(status->node, Owners(*status));
  }
  return views;
}

ExitCode ShowHints(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const Owners owners(*status);
  const std::vector<AskedMember> members = MembersOf(*status);
  const auto said = AskHints(global, members);
  if (const auto refusal = RefusalAmong(said)) return output.Fail(*refusal);
  const std::map<NodeId, Owners> views = AskHoldersViews(global, members, said);

  Json rows = Json::array();
  Json silent = Json::array();
  std::vector<std::vector<std::string>> table = {{"held by", "for", "keys", "bytes", "state"}};
  std::vector<std::string> notes;
  for (size_t i = 0; i < members.size(); ++i) {
    const std::string& holder = members[i].name;
    if (!said[i]) {
      silent.push_back({{"name", holder}, {"error", said[i].error().text}});
      notes.push_back(fmt::format("{}  {}", holder, said[i].error().text));
      continue;
    }
    const auto view = views.find(members[i].id);
    for (const auto& [owner, kept] : said[i]->owners) {
      if (kept.keys == 0) continue;
      const std::string state = (view != views.end() ? view->second : owners).State(owner);
      rows.push_back({{"holder", holder},
                      {"owner", owners.Name(owner)},
                      {"owner_id", owner.ToHex()},
                      {"keys", kept.keys},
                      {"bytes", kept.bytes},
                      {"bytes_max", said[i]->bytes_max},
                      {"state", state}});
      table.push_back(
          {holder, owners.Name(owner), FormatCount(kept.keys), FormatBytes(kept.bytes), state});
    }
    if (said[i]->refused > 0) {
      notes.push_back(
          fmt::format("{} has refused {} hints since it started, because it holds at most {} per "
                      "node (hint_bytes_max). The replicas repair those writes.",
                      holder, FormatCount(said[i]->refused), FormatBytes(said[i]->bytes_max)));
    }
  }
  if (output.json()) {
    output.Json({{"hints", std::move(rows)}, {"silent", silent}});
  } else {
    if (table.size() > 1) {
      for (const std::string& line : FormatTable(table)) output.Line(line);
    } else {
      output.Line(silent.empty() ? "no node holds hints" : "no node that answers holds hints");
    }
    for (const std::string& note : notes) output.Line(note);
  }
  return silent.empty() ? ExitCode::kOk : ExitCode::kUnhealthy;
}

// The hints that a holder kept for an owner when this command began.
struct Mark {
  uint64_t life = 0;
  uint64_t noted = 0;
  bool gone = false;
};

// Notes what is gone, and returns how many marks are not yet. A holder that has started anew
// numbers its hints anew: what it keeps is marked again.
size_t Compare(const HintsHeld& held, std::map<NodeId, Mark>* marks) {
  size_t left = 0;
  for (auto& [owner, mark] : *marks) {
    if (mark.gone) continue;
    const auto found = held.owners.find(owner);
    if (found == held.owners.end()) {
      mark.gone = true;
    } else if (held.life != mark.life) {
      mark = {.life = held.life, .noted = found->second.noted};
    } else {
      mark.gone = found->second.delivered >= mark.noted;
    }
    if (!mark.gone) ++left;
  }
  return left;
}

ExitCode WaitForHints(const GlobalOptions& global) {
  const Output& output = global.output;
  const auto status = AskStatus(global);
  if (!status) return output.Fail(status.error());
  const auto look = TrackHintDelivery(global, MembersOf(*status));
  uint64_t total = 0;
  const auto waited = WaitFor(output, "replicas", [&] {
    Result<HowFar> far = look();
    if (far) total = far->total;
    return far;
  });
  if (!waited) return output.Fail(waited.error());
  if (waited->interrupted) {
    output.Note(
        "not all hints are delivered yet; hinted handoff continues in the background: 'eddyctl "
        "hints' shows what is left");
    return ExitCode::kInterrupted;
  }
  if (output.json()) {
    output.Json({{"delivered", true}, {"seconds", waited->seconds}});
  } else {
    output.Line(
        total == 0
            ? "no node held hints"
            : fmt::format(
                  "all hints that existed when this command started were delivered, after {:.1f} s",
                  waited->seconds));
  }
  return ExitCode::kOk;
}

}  // namespace

std::function<Result<HowFar>()> TrackHintDelivery(const GlobalOptions& global,
                                                  std::vector<AskedMember> holders) {
  // By holder; those of one that is away are taken when it is back.
  std::vector<std::optional<std::map<NodeId, Mark>>> marks(holders.size());
  return [&global, holders, marks, total = size_t{0}]() mutable -> Result<HowFar> {
    const auto said = AskHints(global, holders);
    if (const auto refusal = RefusalAmong(said)) return std::unexpected(*refusal);
    size_t left = 0;
    for (size_t i = 0; i < holders.size(); ++i) {
      if (!said[i]) {
        ++left;
        continue;
      }
      if (!marks[i]) {
        marks[i].emplace();
        for (const auto& [owner, kept] : said[i]->owners) {
          (*marks[i])[owner] = {.life = said[i]->life, .noted = kept.noted};
        }
        total += marks[i]->size();
      }
      left += Compare(*said[i], &*marks[i]);
    }
    return HowFar{.done = total - std::min(left, total), .total = total, .ended = left == 0};
  };
}

void AddHintCommands(Verb app) {
  const Verb hints = app.Add(
      "hints", "Show hints: writes that nodes hold for unreachable replicas (hinted handoff)");
  hints.Does(ShowHints);
  const Verb wait = hints.Add("wait", "Wait until all current hints have been delivered");
  wait.Does(WaitForHints);
}

}  // namespace eddy::tools

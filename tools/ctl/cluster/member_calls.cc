#include "tools/ctl/cluster/member_calls.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/wait.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

// How things are, over all members that answer.
struct Moving {
  uint64_t fills = 0;
  uint64_t filled = 0;
  bool settled = true;
  uint64_t version = 0;
  std::set<std::string> awaited;
  std::set<std::string> unreachable;  // see NamesOfUnreachable
  std::set<std::string> full;         // awaited members without disk space
  bool can_cancel = true;
  bool keeps_surplus = false;          // of a cancelled change, until those are back
  std::string verification_waits_for;  // not empty: it cannot end now, so it is not awaited
};

// As membership commands name them: whole machines, or else single cores.
std::set<std::string> NamesOfUnreachable(const Json& members) {
  std::set<std::string> machines_up;
  for (const Json& member : members) {
    if (member.value("reachable", true))
      machines_up.emplace(ring::MachineOf(member.at("name").get<std::string>()));
  }
  std::set<std::string> names;
  for (const Json& member : members) {
    if (member.value("reachable", true)) continue;
    const auto name = member.at("name").get<std::string>();
    const std::string machine(ring::MachineOf(name));
    const std::string core = name == machine ? machine + ".core1" : name;
    names.insert(machines_up.contains(machine) ? core : machine);
  }
  return names;
}

// While partitions move one at a time, an absent member that they do not need is not waited for.
void NoteAwaitedMembers(const Json& moves, Moving* moving) {
  for (const Json& partition : moves.at("partitions")) {
    for (const char* const role : {"copying", "absent"}) {
      for (const Json& name : partition.at(role)) moving->awaited.insert(name.get<std::string>());
    }
  }
  for (const std::string& name : moves.value("full", std::set<std::string>())) {
    if (moving->awaited.contains(name)) moving->full.insert(name);
  }
  std::erase_if(moving->unreachable, [&](const std::string& name) {
    return std::ranges::none_of(moving->awaited, [&](const std::string& awaited) {
      return ring::MachineOf(awaited) == ring::MachineOf(name);
    });
  });
}

// A member keeps each record that it hands over until all new replicas have stored it.
void NoteFullReceivers(const Json& giver, Moving* moving) {
  const auto full = giver.value("full", std::set<std::string>());
  for (const Json& member : giver.at("members")) {
    const auto name = member.at("name").get<std::string>();
    if (full.contains(name) && member.at("id") != giver.at("id")) moving->full.insert(name);
  }
}

// After a removal without a handover, the members verify that all replicas have every write again.
void NoteVerification(const Json& verification, Moving* moving) {
  if (verification.is_null()) return;
  const auto blocked_by = verification.at("blocked_by").get<std::vector<std::string>>();
  if (verification.at("awaits_upgrade").get<bool>()) {
    moving->verification_waits_for = "all nodes run this version";
  } else if (!blocked_by.empty()) {
    moving->verification_waits_for = fmt::format("{} {} up and not full", Listed(blocked_by),
                                                 blocked_by.size() == 1 ? "is" : "are");
  } else {
    moving->settled = false;
  }
}

// How far a member's layouts have come.
std::pair<uint64_t, uint64_t> NewestAndOldest(const Json& answer) {
  const Json& versions = answer.at("versions");
  return {versions.back().get<uint64_t>(), versions.front().get<uint64_t>()};
}

// Whether the member has missed decisions because it is cut off, although this program reaches it.
// It then counts like one that is down.
bool IsLeftBehind(const Json& answer, const Json& newest) {
  const auto is_cut_off = [&](const Json& member) {
    return member.value("id", Json()) == answer.at("id") && !member.value("reachable", true);
  };
  return NewestAndOldest(answer) < NewestAndOldest(newest) &&
         std::ranges::any_of(newest.at("members"), is_cut_off);
}

// kUnavailable if no member answers.
Result<Moving> LookAtMoves(const GlobalOptions& global,
                           const std::vector<client::Address>& addresses) {
  Moving moving;
  std::vector<Json> answers;
  const auto replies = AskAdminOfAll(global, addresses, "cluster.show", "{}");
  for (size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i]) continue;
    Json json = ParseNodeAnswer(*replies[i]);
    if (!json.is_object() || !json.value("member", false)) continue;
    json["id"] = addresses[i].node.ToHex();
    answers.push_back(std::move(json));
  }
  // A replacement refuses every login until it has the cluster's users, so the refusal of one node
  // says nothing. The others report its progress.
  if (answers.empty()) {
    return std::unexpected(
        RefusalAmong(replies).value_or(Error{Code::kUnavailable, "no member answers"}));
  }
  const auto newest = std::ranges::max_element(answers, {}, NewestAndOldest);
  moving.version = NewestAndOldest(*newest).first;
  bool is_handed_over = true;
  bool is_cancelled = false;
  for (const Json& answer : answers) {
    moving.settled = moving.settled && answer.at("orders").empty();
    if (IsLeftBehind(answer, *newest)) continue;
    moving.fills += answer.at("fills").get<uint64_t>();
    moving.filled += answer.at("filled").get<uint64_t>();
    moving.settled = moving.settled && answer.at("versions").size() == 1 &&
                     answer.at("versions").back().get<uint64_t>() == moving.version;
    if (!answer.at("handed_over").get<bool>()) {
      is_handed_over = false;
      if (answer.at("versions").size() == 1) NoteFullReceivers(answer, &moving);
    }
    is_cancelled = is_cancelled || answer.value("cancelled", false);
  }
  moving.unreachable = NamesOfUnreachable(newest->at("members"));
  // A node deletes a surplus copy only when all replicas have confirmed the record. A cancellation
  // is complete without that, because the former replicas have never stopped taking the writes.
  moving.keeps_surplus = !is_handed_over && is_cancelled && !moving.unreachable.empty();
  moving.settled = moving.settled && (is_handed_over || moving.keeps_surplus);
  NoteVerification(newest->value("verification", Json()), &moving);
  moving.can_cancel = newest->value("can_cancel", true);
  const Json moves = newest->value("moves", Json());
  if (!moves.is_null()) NoteAwaitedMembers(moves, &moving);
  for (const Json& member : newest->at("members")) {
    const bool done = member.at("reading").get<uint64_t>() == moving.version;
    if (!done && moves.is_null()) moving.awaited.insert(member.at("name").get<std::string>());
    moving.settled = moving.settled && done && !member.at("leaving").get<bool>();
  }
  return moving;
}

// A replacement has a new id even at the old address, and only it knows how much it has received.
void AddNewMembers(const GlobalOptions& global, std::vector<client::Address>* addresses) {
  const auto status = AskStatus(global);
  if (!status) return;
  for (client::Address& member : AddressesOfMembers(*status)) {
    if (std::ranges::count(*addresses, member.node, &client::Address::node) > 0) continue;
    addresses->push_back(std::move(member));
  }
}

// Names each of them once, and not for a brief absence. `looks` counts how often each was missed.
void NoteObstacles(const Output& output, const Moving& moving, std::map<std::string, int>* looks) {
  constexpr int kLooksMissed = 8;
  for (const std::string& name : moving.unreachable) {
    if (++(*looks)[name] != kLooksMissed) continue;
    output.Note(fmt::format(
        "Waiting for {0}, which is unreachable. Start it, or repair its network. If it is "
        "permanently lost, check 'eddyctl doctor' first; its replacement ends this wait, and so "
        "does its removal with "
        "'eddyctl cluster leave {0} --force --yes'.",
        name));
  }
  for (const std::string& name : moving.full) {
    if (++(*looks)[name + " is full"] != kLooksMissed) continue;
    output.Note(fmt::format("Waiting for disk space on {}. Free some{}.", name,
                            moving.can_cancel ? ", or run 'eddyctl cluster cancel'" : ""));
  }
}

void PrintSettled(const Output& output, const Moving& moving) {
  const std::vector<std::string> absent(moving.unreachable.begin(), moving.unreachable.end());
  if (output.json()) {
    Json answer = {{"layout_version", moving.version}, {"settled", true}};
    if (!moving.verification_waits_for.empty()) answer["verified"] = false;
    if (moving.keeps_surplus) answer["surplus_waits_for"] = absent;
    output.Json(answer);
  } else if (moving.keeps_surplus) {
    output.Line(fmt::format(
        "Layout {} is in force. Surplus copies from the cancelled change may take disk space until "
        "{} {} back or removed.",
        moving.version, Listed(absent), absent.size() == 1 ? "is" : "are"));
  } else {
    output.Line(fmt::format("Layout {} is in force, and all data has moved.", moving.version));
  }
  if (moving.verification_waits_for.empty()) return;
  output.Aside(
      fmt::format("The replicas are verified once {}. Until then, removing a further dead node may "
                  "mark a loss.",
                  moving.verification_waits_for));
}

struct EndedOrders {
  std::set<std::pair<int64_t, std::string>> logged;  // with the time of the end
  std::set<std::string> failed;
};

EndedOrders AskEndedOrders(const GlobalOptions& global,
                           const std::vector<client::Address>& addresses) {
  EndedOrders ended;
  for (const auto& said : AskEachJson(global, addresses, "cluster.show", Json::object())) {
    if (!said) continue;
    ended.failed.merge(said->value("failed_orders", std::set<std::string>()));
    for (const Json& each : said->value("ended_orders", Json::array())) {
      ended.logged.emplace(each.value("at_ms", int64_t{0}), each.value("text", ""));
    }
  }
  return ended;
}

}  // namespace

std::vector<client::Address> AddressesOfMembers(const wire::NodeStatus& status) {
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    addresses.push_back(AddressOf(member));
  }
  return addresses;
}

client::Address AddressOfSelf(const wire::NodeStatus& status) {
  for (const wire::MemberStatus& member : status.members) {
    if (member.id == status.node) return AddressOf(member);
  }
  // A node that has left still knows the members.
  const std::vector<client::Address> members = AddressesOfMembers(status);
  return members.empty() ? client::Address() : members.front();
}

static ExitCode AwaitMoves(const GlobalOptions& global,
                           const std::vector<client::Address>& addresses, Moving& moving) {
  const Output& output = global.output;
  // An order begins to show only a moment after it was given.
  constexpr int kLooksSettled = 3;
  // Nodes that move data can be slow to answer.
  constexpr std::chrono::seconds kSilenceMax{30};
  auto answered_at = std::chrono::steady_clock::now();
  std::vector<client::Address> members = addresses;
  int settled = 0;
  std::map<std::string, int> looks_missed;
  const auto waited = WaitFor(output, "comparisons", [&]() -> Result<HowFar> {
    try {
      auto now = LookAtMoves(global, members);
      if (!now && now.error().code == Code::kUnavailable &&
          std::chrono::steady_clock::now() - answered_at < kSilenceMax) {
        return HowFar{.done = moving.filled, .total = moving.fills, .ended = false};
      }
      if (!now) return std::unexpected(now.error());
      answered_at = std::chrono::steady_clock::now();
      if (now->version != moving.version) AddNewMembers(global, &members);
      moving = *std::move(now);
    } catch (const Json::exception&) {
      return std::unexpected(kUnreadable);
    }
    if (!moving.settled) NoteObstacles(output, moving, &looks_missed);
    settled = moving.settled ? settled + 1 : 0;
    return HowFar{.done = moving.filled, .total = moving.fills, .ended = settled == kLooksSettled};
  });
  if (!waited && waited.error().code == Code::kUnavailable) {
    return output.Fail(waited.error(), ExitCode::kUnhealthy);
  }
  if (!waited) return output.Fail(waited.error());
  if (waited->interrupted) {
    output.Note(fmt::format("Not finished; the change continues in the background. Waiting for {}",
                            moving.awaited.empty()
                                ? "the members to hand over and verify their data"
                                : fmt::format("{}", fmt::join(moving.awaited, ", "))));
    return ExitCode::kInterrupted;
  }
  return ExitCode::kOk;
}

ExitCode AwaitSettled(const GlobalOptions& global, const std::vector<client::Address>& addresses) {
  Moving moving;
  return AwaitMoves(global, addresses, moving);
}

ExitCode WaitUntilSettled(const GlobalOptions& global,
                          const std::vector<client::Address>& addresses,
                          const FinalStep& final_step) {
  Moving moving;
  ExitCode code = AwaitMoves(global, addresses, moving);
  if (code == ExitCode::kOk && final_step) code = final_step();
  if (code == ExitCode::kOk) PrintSettled(global.output, moving);
  return code;
}

ExitCode WaitForAllOrders(const GlobalOptions& global,
                          const std::vector<client::Address>& addresses) {
  const EndedOrders before = AskEndedOrders(global, addresses);
  return WaitUntilSettled(global, addresses, [&] {
    std::vector<client::Address> members = addresses;
    AddNewMembers(global, &members);
    auto [logged, texts] = AskEndedOrders(global, members);
    for (const auto& each : logged) {
      if (!before.logged.contains(each)) texts.insert(each.second);
    }
    if (texts.empty()) return ExitCode::kOk;
    return global.output.Fail(
        {Code::kConflict,
         fmt::format("{}. No data is moving. Give the order again if you still want it, or "
                     "dismiss it with 'eddyctl cluster clear'",
                     fmt::join(texts, "; "))});
  });
}

void NoteEndedOrders(const Output& output, const Json& answer) {
  for (const std::string& order : answer.value("ended", std::vector<std::string>())) {
    output.Aside(fmt::format("This withdraws a waiting change ({}).", order));
  }
}

ExitCode Watch(const GlobalOptions& global, const std::function<ExitCode()>& show) {
  constexpr int kLooksBetween = 4;
  CatchInterrupt();
  for (bool first = true; !Interrupted(); first = false) {
    if (global.output.out_is_terminal() && !global.output.json()) {
      global.output.ClearScreen();
    } else if (!first && !global.output.json()) {
      global.output.Line("");
    }
    if (show() == ExitCode::kRefused) return ExitCode::kRefused;
    std::fflush(stdout);
    for (int look = 0; look < kLooksBetween && !Interrupted(); ++look) {
      std::this_thread::sleep_for(kLookEvery);
    }
  }
  return ExitCode::kOk;
}

}  // namespace eddy::tools

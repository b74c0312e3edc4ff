#include "tools/ctl/cluster/settings_calls.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "server/insight/verdict/health.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/member_calls.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kAskAgainEvery{20};

}  // namespace

std::string Somebody() {
  std::array<char, 256> host{};
  if (gethostname(host.data(), host.size() - 1) != 0) host[0] = '\0';
  const char* const user = std::getenv("USER");
  return fmt::format("{}@{}", user == nullptr || *user == '\0' ? "somebody" : user, host.data());
}

Result<Json> AskSettings(const GlobalOptions& global) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  return AskJson(global, AddressOfSelf(*status), "settings.show", Json::object());
}

SettingSeen FindSetting(const Json& settings, const std::string& name) {
  const auto values = settings.find("values");
  if (values == settings.end() || !values->contains(name)) return {};
  const Json& found = values->at(name);
  return {.value = found.value("value", Json::object()),
          .version = found.value("version", uint64_t{0}),
          .there = true};
}

bool AnyKeepsHistory(const Json& settings) {
  for (const Json& setting : settings.value("values", Json::object())) {
    const Json value = setting.value("value", Json());
    if (value.is_object() && value.value("point_in_time", Json()) == true) return true;
  }
  return false;
}

Result<uint64_t> ChangeSetting(const GlobalOptions& global, const std::string& name,
                               const SettingSeen& seen, Json value,
                               const std::vector<std::string>& unused) {
  const Json change = {{"name", name}, {"value", std::move(value)}, {"seen", seen.version}};
  return ChangeSettings(global, Json::array({change}), unused, Somebody());
}

Result<uint64_t> ChangeSettings(const GlobalOptions& global, Json changes,
                                const std::vector<std::string>& unused, const std::string& by,
                                std::string* waits_for) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  const client::Address node = AddressOfSelf(*status);
  const auto ordered = AskJson(global, node, "settings.change",
                               {{"changes", std::move(changes)}, {"by", by}, {"unused", unused}});
  if (!ordered) return std::unexpected(ordered.error());
  NoteEndedOrders(global.output, *ordered);
  const std::string order = ordered->value("order", "");
  const std::string obstacle = ordered->value("waits_for", "");
  const bool waits = !obstacle.empty();
  if (waits) {
    global.output.Aside(
        fmt::format("Accepted, but the change waits for {}. It begins by itself, also after "
                    "this command has ended; 'eddyctl cluster cancel' withdraws it.",
                    obstacle));
    if (waits_for != nullptr) {
      *waits_for = obstacle;
      return 0;
    }
  }
  for (const auto end = Clock::now() + global.timeout; waits || Clock::now() < end;
       std::this_thread::sleep_for(kAskAgainEvery * (waits ? 10 : 1))) {
    const auto now = AskJson(global, node, "settings.show", {{"order", order}});
    // Whoever takes his own rights away has seen it made.
    if (!now && now.error().code == Code::kDenied) return ordered->value("version", uint64_t{0});
    if (!now) continue;
    for (const Json& made : now->value("made", Json::array())) {
      if (made.value("order", "") == order) return made.value("version", uint64_t{0});
    }
    if (now->value("waits", true)) continue;
    if (waits) {
      return Fail(Code::kConflict,
                  "nothing was changed: the waiting change was withdrawn or overtaken; 'eddyctl "
                  "history' says why");
    }
    return Fail(Code::kConflict,
                "nothing was changed: someone else changed the settings at the same time; check "
                "'eddyctl settings show' and try again");
  }
  return Fail(Code::kUnknownOutcome,
              "the change was not committed in time, which needs a majority of the members. Start "
              "the nodes that are down ('eddyctl members'), or ask another node if this one is "
              "slow. The change may still take effect, which 'eddyctl settings show' tells");
}

Status WaitForSettings(const GlobalOptions& global, uint64_t version, bool locks_out) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : MembersByName(*status)) {
    if (member.reachable) addresses.push_back(AddressOf(member));
  }
  for (const auto end = Clock::now() + global.timeout; Clock::now() < end;
       std::this_thread::sleep_for(kAskAgainEvery)) {
    // Of an order that nobody gave there is little to say but the version.
    const auto said = AskEachJson(global, addresses, "settings.show", {{"order", "none"}});
    if (const auto refusal = RefusalAmong(said); refusal && !locks_out) {
      return std::unexpected(*refusal);
    }
    const bool all = std::ranges::all_of(said, [&](const auto& settings) {
      return settings ? settings->value("version", uint64_t{0}) >= version : IsRefusal(settings);
    });
    if (all) return {};
    // Such a member serves nothing, and accepts no settings from the others.
    const auto statuses = AskStatusOfAll(global, addresses);
    for (size_t i = statuses.size(); i-- > 0;) {
      if (insight::CounterOf({.member = {}, .status = statuses[i]}, "now_missed_removal") > 0U)
        addresses.erase(addresses.begin() + static_cast<std::ptrdiff_t>(i));
    }
    if (addresses.empty()) break;
  }
  return Fail(Code::kUnavailable,
              "a member has not applied the new settings yet: check 'eddyctl doctor', then run "
              "this command again");
}

}  // namespace eddy::tools

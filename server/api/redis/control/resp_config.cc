// CONFIG SET. The members decide keyspace events, size limits and the time of scripts together, and
// the answer comes when they have. What SLOWLOG and LATENCY record is set for this node.
#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/database_properties.h"
#include "base/text/size_text.h"
#include "server/api/redis/control/resp_settings.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

struct ClientSettings {
  RespEvents events;
  RespSizeLimits::Limit limit;
  ScriptTimeLimit::Milliseconds script_time{};
  SlowLimits slow;
  int64_t latency_ms_min = 0;
  bool is_rdb_for_valkey = false;
};

template <class Number>
Status ReadConfigNumber(std::string_view text, int64_t least, int64_t most, Number* number) {
  const auto value = types::ParseInteger(text);
  if (!value) return Fail(Code::kInvalidArgument, "argument couldn't be parsed into an integer");
  if (*value < least || *value > most) {
    return Fail(Code::kInvalidArgument,
                fmt::format("argument must be between {} and {} inclusive", least, most));
  }
  *number = static_cast<Number>(*value);
  return {};
}

Status ReadConfigEvents(std::string_view text, ClientSettings* settings) {
  const auto events = RespEvents::Parse(text);
  if (!events) {
    return Fail(Code::kInvalidArgument, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
  }
  settings->events = *events;
  return {};
}

Status ReadConfigLimit(std::string_view text, ClientSettings* settings) {
  const auto bytes = ParseTypedSize(text);
  if (!bytes) return Fail(Code::kInvalidArgument, "argument must be a memory value, such as 100mb");
  settings->limit.bytes = *bytes;
  return {};
}

Status ReadConfigPolicy(std::string_view text, ClientSettings* settings) {
  const auto& names = node::kEvictionPolicyNames;
  const auto* const name =
      std::ranges::find_if(names, [&](std::string_view each) { return WordIs(text, each); });
  if (name == names.end()) {
    return Fail(Code::kInvalidArgument, fmt::format("argument(s) must be one of the following: {}",
                                                    fmt::join(names, ", ")));
  }
  settings->limit.policy = static_cast<node::EvictionPolicy>(name - names.begin());
  return {};
}

Status ReadConfigRdbFormat(std::string_view text, ClientSettings* settings) {
  settings->is_rdb_for_valkey = WordIs(text, "VALKEY");
  if (settings->is_rdb_for_valkey || WordIs(text, "REDIS")) return {};
  return Fail(Code::kInvalidArgument, "argument(s) must be one of the following: redis, valkey");
}

Status ReadConfigScriptTime(std::string_view text, ClientSettings* settings) {
  return ReadConfigNumber(text, 1, ScriptTimeLimit::kMost.count(), &settings->script_time);
}

struct SettableParameter {
  std::string_view name;
  Status (*read)(std::string_view text, ClientSettings* settings);
};
constexpr int64_t kConfigNumberMax = std::numeric_limits<int64_t>::max();
constexpr auto kSettable = std::to_array<SettableParameter>({
    {"busy-reply-threshold", ReadConfigScriptTime},
    {"latency-monitor-threshold",
     [](std::string_view text, ClientSettings* settings) {
       return ReadConfigNumber(text, 0, kConfigNumberMax, &settings->latency_ms_min);
     }},
    {"lua-time-limit", ReadConfigScriptTime},
    {"maxmemory", ReadConfigLimit},
    {"maxmemory-policy", ReadConfigPolicy},
    {"notify-keyspace-events", ReadConfigEvents},
    {"rdb-format", ReadConfigRdbFormat},
    {"slowlog-log-slower-than",
     [](std::string_view text, ClientSettings* settings) {
       return ReadConfigNumber(text, -1, kConfigNumberMax, &settings->slow.slower_than_us);
     }},
    {"slowlog-max-len",
     [](std::string_view text, ClientSettings* settings) {
       return ReadConfigNumber(text, 0, SlowLimits::kEntriesMax, &settings->slow.entries_max);
     }},
});

std::unexpected<Error> RefuseParameter(std::string_view name, std::string_view why) {
  return Fail(
      Code::kInvalidArgument,
      fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why));
}

Status ReadParameters(std::span<const std::string_view> pairs, ClientSettings* settings) {
  for (size_t at = 0; at < pairs.size(); at += 2) {
    const auto* const parameter = std::ranges::find_if(
        kSettable, [&](const SettableParameter& each) { return WordIs(pairs[at], each.name); });
    if (parameter == kSettable.end()) {
      std::vector<std::string_view> names;
      for (const SettableParameter& each : kSettable) names.push_back(each.name);
      return Fail(Code::kInvalidArgument,
                  fmt::format("ERR CONFIG SET is not supported: clients can set only {}; for other "
                              "settings, see the configuration file and eddyctl",
                              fmt::join(names, ", ")));
    }
    if (Status ok = parameter->read(pairs[at + 1], settings); !ok) {
      return RefuseParameter(parameter->name, ok.error().text);
    }
  }
  return {};
}

Status CheckNewLimit(const RespSizeLimits::Limit& limit) {
  if (!limit.evicts() || limit.bytes >= kEvictingLimitBytesMin) return {};
  return RefuseParameter("maxmemory",
                         fmt::format("a limit of {} bytes would evict nearly every key; "
                                     "give maxmemory a unit, such as 100mb",
                                     limit.bytes));
}

}  // namespace

void RespRunConfigSet(const RespCall& call) {
  const auto pairs = call.arguments.subspan(2);
  if (pairs.size() % 2 != 0) return call.SyntaxError();
  RespClients& clients = call.clients;
  const uint32_t database = call.client.database;
  ClientSettings wanted{.events = clients.events(),
                        .limit = clients.size_limits().Of(database),
                        .script_time = clients.script_time().total(),
                        .slow = clients.times().limits(),
                        .latency_ms_min = clients.times().latency_ms_min,
                        .is_rdb_for_valkey = clients.is_rdb_for_valkey};
  if (Status ok = ReadParameters(pairs, &wanted); !ok) return call.Error(ok.error().text);
  const auto has_events = [&clients, letters = wanted.events.Letters()] {
    return clients.events().Letters() == letters;
  };
  const auto has_limit = [&clients, database, limit = wanted.limit] {
    return clients.size_limits().Of(database) == limit;
  };
  const auto has_script_time = [&clients, time = wanted.script_time] {
    return clients.script_time().total() == time;
  };
  // Applications repeat their settings at each start, which needs no decision.
  std::vector<cluster::SettingsChange> changes;
  if (!has_limit()) {
    if (Status ok = CheckNewLimit(wanted.limit); !ok) return call.Error(ok.error().text);
    changes = clients.size_limits().ChangesFor(database, wanted.limit);
  }
  if (!has_events()) {
    changes.push_back({.name = std::string(kEventsName),
                       .value = fmt::format("\"{}\"", wanted.events.Letters()),
                       .seen = clients.events().version});
  }
  if (!has_script_time()) changes.push_back(clients.script_time().ChangeTo(wanted.script_time));
  clients.times().SetLimits(wanted.slow);
  clients.times().latency_ms_min = wanted.latency_ms_min;
  clients.is_rdb_for_valkey = wanted.is_rdb_for_valkey;
  RespDecide(call, changes, RespWriteOk,
             [=] { return has_events() && has_limit() && has_script_time(); });
}

}  // namespace eddy::server

// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

using TrackedKeys = RespTrackingMode::Keys;

// Each change is held against all of them.
constexpr size_t kPrefixesMax = 256;

// `mode`: with the prefixes that the client has. The error is a reply.
Status ReadTrackingOptions(const RespCall& call, RespTrackingMode* mode) {
  const auto refuse = [](std::string_view why) {
    return Fail(Code::kInvalidArgument, fmt::format("ERR {}", why));
  };
  const auto words = call.arguments;
  for (size_t at = 3; at < words.size(); ++at) {
    const std::string word = LowerCase(words[at]);
    const bool has_value = at + 1 < words.size();
    if (word == "bcast" || word == "optin" || word == "optout") {
      if (mode->keys != TrackedKeys::kRead)
        return refuse("BCAST, OPTIN and OPTOUT are not compatible");
      mode->keys = word == "bcast"   ? TrackedKeys::kBroadcast
                   : word == "optin" ? TrackedKeys::kOptIn
                                     : TrackedKeys::kOptOut;
    } else if (word == "noloop") {
      mode->no_loop = true;
    } else if (word == "prefix" && has_value) {
      const std::string_view prefix = words[++at];
      if (std::ranges::count(mode->prefixes, prefix) == 0) mode->prefixes.emplace_back(prefix);
      if (mode->prefixes.size() > kPrefixesMax || prefix.size() > kKeyBytesMax) {
        return refuse(
            fmt::format("a client has {} prefixes at most, none longer than a key", kPrefixesMax));
      }
    } else if (word == "redirect" && has_value) {
      mode->redirect = static_cast<uint64_t>(types::ParseInteger(words[++at]).value_or(0));
      if (!call.clients.clients().contains(mode->redirect)) {
        return refuse("The client ID you want redirect to does not exist");
      }
    } else {
      return refuse("syntax error");
    }
  }
  return {};
}

int64_t RedirectOf(const RespTrackingMode* mode) {
  return mode == nullptr ? -1 : static_cast<int64_t>(mode->redirect);
}

void RespRunClientTracking(const RespCall& call) {
  RespTracking& tracking = call.clients.tracking();
  if (WordIs(call.arguments[2], "OFF")) {
    tracking.End(call.client);
    return call.Ok();
  }
  if (!WordIs(call.arguments[2], "ON")) return call.SyntaxError();
  const RespTrackingMode* const before = tracking.ModeOf(call.client);
  RespTrackingMode mode;
  if (before != nullptr) mode.prefixes = before->prefixes;
  if (Status ok = ReadTrackingOptions(call, &mode); !ok) return call.Error(ok.error().text);
  if (before != nullptr && before->keys != mode.keys) {
    return call.Error("ERR You can't switch the mode before disabling tracking for this client");
  }
  const bool broadcast = mode.keys == TrackedKeys::kBroadcast;
  if (!broadcast && !mode.prefixes.empty()) {
    return call.Error("ERR PREFIX option requires BCAST mode to be enabled");
  }
  if (broadcast && mode.prefixes.empty()) mode.prefixes.emplace_back();
  tracking.Begin(call, std::move(mode));
}

void RespRunClientCaching(const RespCall& call) {
  const bool yes = WordIs(call.arguments[2], "YES");
  if (!yes && !WordIs(call.arguments[2], "NO")) return call.SyntaxError();
  RespTrackingMode* const mode = call.clients.tracking().ModeOf(call.client);
  if (mode == nullptr || mode->keys != (yes ? TrackedKeys::kOptIn : TrackedKeys::kOptOut)) {
    return call.Error(
        fmt::format("ERR CLIENT CACHING {} is only valid when tracking is enabled in {} mode.",
                    yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT"));
  }
  mode->opted = true;
  call.Ok();
}

void RespRunClientGetRedir(const RespCall& call) {
  call.pipeline.Answer().Integer(RedirectOf(call.clients.tracking().ModeOf(call.client)));
}

void RespRunClientTrackingInfo(const RespCall& call) {
  const RespTrackingMode* const on = call.clients.tracking().ModeOf(call.client);
  const RespTrackingMode mode = on == nullptr ? RespTrackingMode() : *on;
  std::vector<std::string_view> flags = {on == nullptr ? "off" : "on"};
  if (mode.keys == TrackedKeys::kBroadcast) flags.emplace_back("bcast");
  if (mode.keys == TrackedKeys::kOptIn) flags.emplace_back("optin");
  if (mode.keys == TrackedKeys::kOptOut) flags.emplace_back("optout");
  if (mode.opted)
    flags.emplace_back(mode.keys == TrackedKeys::kOptIn ? "caching-yes" : "caching-no");
  if (mode.no_loop) flags.emplace_back("noloop");
  if (mode.redirect != 0 && !call.clients.clients().contains(mode.redirect))
    flags.emplace_back("broken_redirect");
  RespWriter writer = call.pipeline.Answer();
  writer.Map(3);
  writer.Bulk("flags");
  writer.Set(flags.size());
  for (const std::string_view flag : flags) writer.Bulk(flag);
  writer.Bulk("redirect");
  writer.Integer(RedirectOf(on));
  writer.Bulk("prefixes");
  writer.Array(mode.prefixes.size());
  for (const std::string& prefix : mode.prefixes) writer.Bulk(prefix);
}

}  // namespace

std::span<const RespCommand> RespCachingCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"CLIENT|CACHING", 3, kDoor, kNoKeys, RespRunClientCaching, "connection", "6.0.0",
       "Turns key tracking on or off for the next command."},
      {"CLIENT|GETREDIR", 2, kDoor, kNoKeys, RespRunClientGetRedir, "connection", "6.0.0",
       "Returns the id of the client that receives invalidations."},
      {"CLIENT|TRACKING", -3, kDoor, kNoKeys, RespRunClientTracking, "connection", "6.0.0",
       "Turns invalidations for client-side caching on or off."},
      {"CLIENT|TRACKINGINFO", 2, kDoor, kNoKeys, RespRunClientTrackingInfo, "connection", "6.2.0",
       "Describes the tracking settings of this connection."},
  });
  return kCommands;
}

}  // namespace eddy::server

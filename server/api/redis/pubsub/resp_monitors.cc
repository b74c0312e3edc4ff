#include "server/api/redis/pubsub/resp_monitors.h"

#include <array>
#include <string>

#include <fmt/format.h>

#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_handlers.h"
#include "server/api/redis/resp_secrets.h"

namespace eddy::server {

namespace {

// As Redis quotes a word, so that any bytes are one line.
void AppendQuotedWord(std::string_view word, std::string* out) {
  *out += '"';
  for (const char c : word) {
    switch (c) {
      case '\\':
      case '"':
        *out += '\\';
        *out += c;
        break;
      case '\n':
        *out += "\\n";
        break;
      case '\r':
        *out += "\\r";
        break;
      case '\t':
        *out += "\\t";
        break;
      case '\a':
        *out += "\\a";
        break;
      case '\b':
        *out += "\\b";
        break;
      default:
        if (c >= ' ' && c <= '~') {
          *out += c;
        } else {
          *out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
        }
    }
  }
  *out += '"';
}

}  // namespace

void RespMonitors::Show(const RespClient& by, const RespCommand& command,
                        std::span<const std::string_view> words, WallTime now) const {
  if ((command.flags & RespCommand::kAdmin) != 0) return;
  const auto ms = now.time_since_epoch().count();
  std::string line = fmt::format("{}.{:03}000 [{} {}]", ms / 1000, ms % 1000,
                                 RespIndexOf(by.database), by.peer_address);
  const size_t secrets = RespSecretsFrom(&command, words);
  for (size_t i = 0; i < words.size(); ++i) {
    line += ' ';
    AppendQuotedWord(i < secrets ? words[i] : kRespRedacted, &line);
  }
  for (RespClient* const monitor : monitors_) {
    monitor->pipeline->Push([&](RespWriter* writer) { writer->Simple(line); });
  }
}

static void RespRunMonitor(const RespCall& call) {
  call.clients.monitors().Add(&call.client);
  call.client.is_monitor = true;
  call.Ok();
}

std::span<const RespCommand> RespMonitorCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"MONITOR", 1, kDoor | kAdmin, kNoKeys, RespRunMonitor, "server", "1.0.0",
       "Streams every command that this node receives."},
  });
  return kCommands;
}

}  // namespace eddy::server

// CONFIG SET notify-keyspace-events: the members decide together which events are told, and the
// answer comes when they have.
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "server/resp/commands/resp_settings.h"
#include "server/resp/resp_call.h"
#include "server/resp/resp_handlers.h"

namespace eddy::server {

void RespSetEvents(const RespCall& call, std::string_view letters) {
  const auto events = RespEvents::Parse(letters);
  if (!events) {
    return call.Error(
        "ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - Invalid "
        "event class character. Use 'Ag$lshzxeKEtmdn'.");
  }
  const RespEvents& told = call.clients.events();
  const auto is_so = [&told, wanted = events->Letters()] { return told.Letters() == wanted; };
  // Applications say it at each start.
  if (is_so()) return call.Ok();
  RespDecide(call,
             {{.name = std::string(kEventsName),
               .value = fmt::format("\"{}\"", events->Letters()),
               .seen = told.version}},
             RespWriteOk, is_so);
}

}  // namespace eddy::server

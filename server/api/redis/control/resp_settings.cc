#include "server/api/redis/control/resp_settings.h"

#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

void RespDecide(const RespCall& call, const std::vector<cluster::SettingsChange>& changes,
                RespPipeline::Write done, std::function<bool()> is_so) {
  if (changes.empty()) {
    RespWriter writer = call.pipeline.Answer();
    return done(&writer);
  }
  nlohmann::ordered_json arguments = {{"by", NameForAudit(RespAskerOf(call.client).caller)},
                                      {"wait", true}};
  for (const cluster::SettingsChange& change : changes) {
    arguments["changes"].push_back(
        {{"name", change.name},
         {"value", nlohmann::ordered_json::parse(change.value.value_or("null"))},
         {"seen", change.seen}});
  }
  call.pipeline.RunAlone([front = &call.front, text = arguments.dump(), done = std::move(done),
                          is_so = std::move(is_so),
                          pipeline = call.pipeline.handle()](RespPipeline::Finish finish) {
    front->Admin(
        {.id = {}, .call = "settings.change", .arguments = text},
        [finish = std::move(finish), done, is_so, pipeline](const wire::AdminReply& reply) mutable {
          if (!reply.error || (is_so && is_so())) return finish(done);
          if (RespIsTemporary(*reply.error)) pipeline.NoteFailure(reply.error->text);
          finish([&](RespWriter* writer) { writer->Error("ERR " + reply.error->text); });
        });
  });
}

}  // namespace eddy::server

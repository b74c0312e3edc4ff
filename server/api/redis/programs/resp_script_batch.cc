// Scripts in a pipeline. One may touch keys that it does not name, so it must not pass a command
// before it unless the two cannot meet:
//
//   database 0            a script stays in its hash slot: those of other slots run side by side
//     if linearizable     a script may touch any key: one at a time
//   colocated databases   all keys share a slot: scripts that have come together are one program
//     with a log          they join the batches of server/api/redis/connection/resp_order.h
#include <memory>
#include <utility>

#include "ring/token.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

struct RespScriptBatch {
  RespProgramHost host;
  RespProgram program;  // without commands
  std::vector<RespScriptCall> scripts = {};
  size_t bytes = 0;
  bool is_for_cache = false;
  bool closes_on_unknown = false;  // the connection does
};

namespace {

constexpr size_t kBatchScriptsMax = 64;
// Larger scripts run one at a time, so a connection holds few of them.
constexpr size_t kBesideBytesMax = size_t{64} << 10;

// `replies`: of those before the next.
void BringOneByOne(RespSteps::Way way, std::unique_ptr<RespScriptBatch> batch, size_t next,
                   std::string replies) {
  if (next == batch->scripts.size()) {
    return way.Finish([&](RespWriter* writer) { writer->Raw(replies); });
  }
  const RespProgramHost host = batch->host;
  RespProgram program = batch->program;
  RespScriptCall script = std::move(batch->scripts[next]);
  program.commands.push_back(std::move(script.packed));
  program.named = std::move(script.named);
  const RespPipeline::Handle pipeline = way.pipeline();
  RespSteps::Way own(host.front, program.database, pipeline,
                     [way = std::move(way), batch = std::move(batch), next,
                      replies = std::move(replies)](const RespPipeline::Write& write) mutable {
                       const size_t start = replies.size();
                       RespWriter writer(&replies, batch->program.version);
                       write(&writer);
                       if (batch->closes_on_unknown &&
                           RespEndsStandaloneConnection(std::string_view(replies).substr(start))) {
                         return way.Finish(write);
                       }
                       // The pipeline does this for the first reply.
                       if (start > 0) RespUnquoteScriptReply(&replies, start);
                       BringOneByOne(std::move(way), std::move(batch), next + 1,
                                     std::move(replies));
                     });
  RespBringProgram(std::move(own), host, std::move(program), std::move(script.keys));
}

// Whether nothing was done, for a reason that may lie with one of the scripts or with their number.
bool NeedsOneByOne(const RespScriptBatch& batch, const wire::ClientReply& reply) {
  if (!reply.error) {
    return reply.result == kRespOneByOne || reply.result == kRespLacksScript ||
           RespPatternLackingIn(reply.result);
  }
  const Code code = reply.error->code;
  return batch.scripts.size() > 1 &&
         (code == Code::kInvalidArgument || code == Code::kTooLarge || code == Code::kBusy);
}

RespSteps BringBatch(RespSteps::Way way, std::unique_ptr<RespScriptBatch> batch) {
  std::vector<std::string> keys;
  RespProgram program = batch->program;
  for (const RespScriptCall& script : batch->scripts) {
    keys.insert(keys.end(), script.keys.begin(), script.keys.end());
    program.commands.push_back(script.packed);
  }
  // Scripts that add more than they bring come again one by one, each with its own credit.
  if (batch->is_for_cache && batch->scripts.size() > 1) program.reserved_bytes = 0;
  wire::ClientRequest request = RespRequestOf(program, keys);
  program.commands = {};
  const auto replies = co_await way.Ask(std::move(request));
  const wire::ClientReply& reply = replies[0];
  if (NeedsOneByOne(*batch, reply))
    co_return BringOneByOne(std::move(way), std::move(batch), 0, {});
  if (reply.error && RespIsTemporary(*reply.error)) way.pipeline().NoteFailure(reply.error->text);
  way.Finish([&](RespWriter* writer) {
    if (!reply.error) return writer->Raw(reply.result);
    const bool starting =
        reply.error->code == Code::kUnavailable && IsStarting(way.front().Status());
    for (size_t i = 0; i < batch->scripts.size(); ++i)
      writer->Error(RespErrorText(reply, starting));
  });
}

}  // namespace

void RespRunScript(const RespCall& call, std::string packed, std::vector<std::string> keys,
                   std::shared_ptr<const RespCachedScript> named) {
  RespScriptCall script{std::move(packed), std::move(named)};
  // Libraries pass the empty key as a placeholder, which must not choose the hash slot. A script
  // that does use it gets it like any undeclared key.
  std::erase(keys, "");
  // Only a program of its own tells a tracking client which keys it has read.
  if (call.pipeline.has_log() || call.clients.tracking().ModeOf(call.client) != nullptr) {
    return RespRunProgram(
        call, {.commands = {std::move(script.packed)}, .named = std::move(script.named)},
        std::move(keys));
  }
  const RespProgramHost host{&call.front, &call.clients, call.options.authority};
  const bool has_slot =
      !keys.empty() && call.clients.eventual_databases.contains(call.client.database);
  const RespBatchLimits& limits = *call.clients.BatchingOf(call.client.database);
  if (!keys.empty() && call.client.database != 0 && !call.pipeline.gathers()) {
    auto batch = std::make_unique<RespScriptBatch>(host, RespProgramOf(call, {}));
    batch->is_for_cache = limits.is_cache;
    batch->closes_on_unknown = call.client.port == RespPort::kStandalone;
    call.client.batch = batch.get();
    call.pipeline.Gather(StepsOf(call, BringBatch, std::move(batch)));
  }
  if (call.pipeline.gathers()) {
    RespScriptBatch& batch = *call.client.batch;
    batch.bytes += script.bytes();
    script.keys = std::move(keys);
    batch.scripts.push_back(std::move(script));
    if (batch.scripts.size() == kBatchScriptsMax || batch.bytes >= limits.bytes_max) {
      call.pipeline.EndGathering();
    }
    return;
  }
  const bool runs_beside = has_slot && script.bytes() <= kBesideBytesMax;
  const uint16_t slot = runs_beside ? ring::SlotOf(keys[0]) : uint16_t{0};
  RespProgram program = RespProgramOf(call, {});
  program.commands.push_back(std::move(script.packed));
  program.named = std::move(script.named);
  auto steps = StepsOf(call, RespBringProgram, host, std::move(program), std::move(keys));
  runs_beside ? call.pipeline.RunInSlot(slot, std::move(steps))
              : call.pipeline.RunAlone(std::move(steps));
}

}  // namespace eddy::server

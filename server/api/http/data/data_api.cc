#include "server/api/http/data/data_api.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "server/api/door_access.h"
#include "server/api/http/data/batch_call.h"
#include "server/api/http/data/batch_run.h"
#include "server/api/http/data/command_call.h"
#include "server/api/http/data/frames.h"
#include "server/api/http/data/range_call.h"
#include "server/api/http/http_browser.h"
#include "server/api/http/http_json.h"
#include "server/api/http/http_request_id.h"

namespace eddy::server {

namespace {

constexpr std::string_view kBatchPath = "/batch";

HttpReply NoMemoryForReply() {
  return KvErrorReply(
      {.error = Error{Code::kBusy,
                      "nothing done: this node's memory for large replies is in use; try again"}});
}

}  // namespace

bool DataApi::Takes(const HttpRequest& request) {
  const std::string_view path = request.path();
  return IsKvPath(path) ? request.method == HTTP_POST : path == kBatchPath || IsRangePath(path);
}

void DataApi::Handle(HttpRequest request, const Caller& caller,
                     const std::shared_ptr<BatchTurn>& turn, Done done) const {
  // A body is parsed only for a client that has logged in.
  const std::string_view command = request.method == HTTP_GET ? "eddy.get" : "eddy.put";
  if (Status may = MayEnter(parts_.authority, caller.user, command, caller.from); !may) {
    return done(HttpDenied(may.error(), IsFromPage(request)));
  }
  if (IsRangePath(request.path())) return RunRange(std::move(request), caller, std::move(done));
  if (request.path() == kBatchPath) return RunBatch(request, caller, turn, std::move(done));
  RunCommand(request, caller, std::move(done));
}

void DataApi::RunCommand(const HttpRequest& request, const Caller& caller, Done done) const {
  auto call = ReadCommandCall(request, caller.user);
  if (!call) return done(call.error());
  if (Status may = MayRequest(parts_.authority, caller.user, *call, caller.from); !may) {
    return done(HttpDenied(may.error(), IsFromPage(request)));
  }
  parts_.front->Submit(*std::move(call),
                       [done = std::move(done)](const wire::ClientReply& reply) mutable {
                         done(CommandReply(reply));
                       });
}

void DataApi::RunBatch(const HttpRequest& request, const Caller& caller,
                       const std::shared_ptr<BatchTurn>& turn, Done done) const {
  auto calls = ReadBatch(request, parts_.front->now().wall, parts_.traits_of);
  if (!calls) return done(calls.error());
  const auto id = HttpRequestId::Of(request, caller.user);
  if (!id) return done(RefuseInJson(id.error()));
  auto session = ReadSessionHeader(request);
  if (!session) return done(RefuseInJson(session.error()));
  bool has_gets = false;
  for (Result<KvCall>& call : *calls) {
    if (!call) continue;
    id->AddTo(&call->request);
    has_gets |= !call->reply.is_write;
    if (Status may = MayRequest(parts_.authority, caller.user, call->request, caller.from); !may) {
      call = std::unexpected(may.error());
    }
  }
  const auto run =
      std::make_shared<BatchRun>(parts_.front, turn, *std::move(calls), *std::move(session),
                                 AcceptsFrames(request), std::move(done));
  if (!has_gets || !parts_.admit_reply) return run->Begin(nullptr);
  parts_.admit_reply([run](std::unique_ptr<ReplyMemory::Charge> charge) {
    charge ? run->Begin(std::move(charge)) : run->Refuse(NoMemoryForReply());
  });
}

void DataApi::RunRange(HttpRequest request, const Caller& caller, Done done) const {
  struct Range {
    wire::ClientRequest request;
    Done done;
  };
  const bool has_frames = AcceptsFrames(request);
  const bool from_page = IsFromPage(request);
  auto call = ReadRangeCall(std::move(request));
  if (!call) return done(call.error());
  if (Status may = MayRequest(parts_.authority, caller.user, *call, caller.from); !may) {
    return done(HttpDenied(may.error(), from_page));
  }
  const auto kind = std::get<wire::RangeAction>(call->action).kind;
  const auto range = std::make_shared<Range>(Range{*std::move(call), std::move(done)});
  const auto begin = [=, front = parts_.front](std::unique_ptr<ReplyMemory::Charge> charge) {
    front->Submit(std::move(range->request),
                  [=, held = std::move(charge)](const wire::ClientReply& reply) {
                    if (held) held->GrowTo(reply.result.size());
                    range->done(RangeReply(reply, kind, has_frames, front->now().wall));
                  });
  };
  if (!parts_.admit_reply) return begin(nullptr);
  parts_.admit_reply([begin, range](std::unique_ptr<ReplyMemory::Charge> charge) {
    charge ? begin(std::move(charge)) : range->done(NoMemoryForReply());
  });
}

}  // namespace eddy::server

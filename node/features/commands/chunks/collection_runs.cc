#include "node/features/commands/chunks/collection_runs.h"

#include <cstddef>
#include <utility>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "node/features/commands/chunks/large_command.h"
#include "node/features/commands/chunks/order_builds.h"
#include "node/quorum/shown_record.h"

namespace eddy::node {

namespace {

// Node::LimitReads, for a read of a large collection that needs `bytes`.
bool HandBackIfOversized(OpContext& context, Run::Request* request, size_t bytes) {
  Origin& origin = request->edit.coordination.origin;
  if (!request->edit.look || !IsOversizedRead(origin, bytes)) return false;
  HandBackRead(context, request->edit.coordination, *request->edit.look, bytes);
  origin = {.to = ToNobody{}, .since = origin.since};
  request->reply = wire::ClientReply();
  return true;
}

// A read that names no command shows the stored record's context and value, and the changes of a
// run are not in that record yet.
bool NeedsStoredChanges(const Run::Request& request, const types::ChunkedKey& chunked) {
  return request.edit.look && request.edit.look->words.empty() && chunked.changed();
}

}  // namespace

Run& CollectionRuns::Begin(std::vector<EditQueue::Edit>&& edits) {
  Coordination coordination = edits.front().coordination;
  coordination.op = runs_.NextId();
  Commit& commit = commits_.For(coordination);
  Run& run = runs_.Insert(Run(Run::Kind::kCommands, std::move(coordination), &commit));
  CHECK(run.AddKey(run.coordination().client_key).has_value());
  run.requests.reserve(edits.size());
  for (EditQueue::Edit& edit : edits) {
    const RequestId id = edit.coordination.origin.request;
    if (!edit.look) node_.operations.recent().Begin(id, run.id(), {}, true);
    run.requests.push_back({.edit = std::move(edit), .random = node_.random.Next()});
  }
  return run;
}

Run* CollectionRuns::BeginLook(OpContext& context, const LargeRequest& request) {
  if (!request.words.empty() || request.record.empty() || request.look.words.empty() ||
      request.coordination.linearizable() || runs_.full()) {
    return nullptr;
  }
  const auto words = UnpackWords(request.look.words);
  if (types::MannerOf(*words) != types::Manner::kLooks) return nullptr;
  std::vector<EditQueue::Edit> look(1);
  look.front() = {.coordination = request.coordination, .words = {}, .look = request.look};
  Run& run = Begin(std::move(look));
  Run::Key& key = run.keys().front();
  key.opened.record = request.record;
  chunks_.Open(context, run, &key);
  Run::Request& own = run.requests.front();
  own.reply = RunOnLargeKey(context.now.wall, key, own);
  if (!own.reply && !key.large->chunked->lacking().any()) {
    runs_.Erase(run.id());
    return nullptr;
  }
  return &run;
}

bool CollectionRuns::Advance(OpContext& context, Run& run, SlicedRuns* sliced) {
  Run::Key& key = run.keys().front();
  if (!key.large) chunks_.Open(context, run, &key);
  types::ChunkedKey& chunked = *key.large->chunked;
  for (Run::Request& request : run.requests) {
    const bool is_first = &request == &run.requests.front();
    if (!request.reply) {
      // The command would make all changes at once that the last one has left.
      if (sliced->PauseAfterSlice(context, run, SlicedRuns::Step::kRead)) return false;
      if (!is_first && NeedsStoredChanges(request, chunked)) break;
      const size_t reached = chunked.reached().bytes;
      request.reply = RunOnLargeKey(run.time, key, request);
      const bool lacks = !request.reply;
      const size_t bytes = lacks ? chunked.reached().bytes - reached : request.reply->result.size();
      // The run ends then, so that the chunks which that read lacks are not fetched.
      if (HandBackIfOversized(context, &request, bytes) && lacks) break;
    }
    if (request.reply) {
      run.outcome.grows |= !request.edit.look && request.edit.grows;
      continue;
    }
    if (!chunked.lacking().any()) {
      // A read by names that cannot be served after all takes its turn.
      context.inbox.large.push_back(
          {.coordination = request.edit.coordination, .look = *request.edit.look});
      runs_.Erase(run.id());
      return false;
    }
    // The run is full. The rest waits for the next one, unless it is too much by itself.
    if (!is_first && chunked.reached().bytes > node_.options.chunks.reach_bytes) break;
    if (!chunked.lacking().to_order.empty()) {
      // The commands before it need not wait for the score order.
      if (!is_first && OrderBuilds::MayYield(context, run)) break;
      chunks_.Fetch(context, run);
      return false;
    }
    if (auto error = chunks_.WhyTooFar(chunked.reached()); error && is_first) {
      request.reply = wire::ClientReply{.error = *std::move(error)};
      break;
    }
    for (const Run::Request& later : run.requests) {
      if (later.reply || later.edit.words.empty()) continue;
      chunked.Foresee(later.edit.words.unpacked());
    }
    chunks_.Fetch(context, run);
    return false;
  }
  return true;
}

void CollectionRuns::PutBack(OpContext& context, Run& run) {
  std::vector<EditQueue::Edit> edits;
  for (Run::Request& request : run.requests) {
    if (request.reply) continue;
    const Coordination& coordination = request.edit.coordination;
    // Its client has gone on without it, and a late write would pass for the latest.
    if (context.IsLate(coordination)) {
      request.reply = wire::ClientReply{
          .error = Error{Code::kTimeout,
                         "nothing done: the commands before it on this large collection took "
                         "until its deadline; send fewer at a time"}};
      continue;
    }
    if (!request.edit.look) node_.operations.recent().Forget(coordination.origin.request);
    edits.push_back(std::move(request.edit));
  }
  std::erase_if(run.requests, [](const Run::Request& request) { return !request.reply; });
  if (!edits.empty()) queue_.PutBack(run.keys().front().key, std::move(edits));
}

}  // namespace eddy::node

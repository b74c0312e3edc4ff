// MOVE: a key goes to another database.
//
// Two databases have two logs, and MOVE is too rare to justify a commit protocol between them. It
// creates the copy if the destination is absent, and deletes the source if that is unchanged. Both
// leaders also hold other requests for the key back, so that nobody sees two keys and a busy key
// can move (node/features/log/move_holds.h).
//
// If the source changes nevertheless, the copy stays, because it cannot be told from a client's
// write of the same content. Only in a destination without a log is an unchanged copy removed, so
// that the MOVE can begin again.
#include "server/api/redis/commands/resp_move.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "model/types/reply.h"
#include "model/types/whole.h"
#include "node/features/commands/write_size.h"
#include "node/features/log/move_holds.h"
#include "node/routing/bucket.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

constexpr int kMoveTriesMax = 8;

// The key of a MOVE in one of its two databases.
class MovedKey {
 public:
  using Reply = Future<wire::ClientReply>;

  // `token`: as in node::MoveHolds; 0: the database's leader holds no keys.
  MovedKey(Front* front, uint32_t database, std::string key, uint64_t token)
      : front_(front),
        database_(database),
        key_(std::move(key)),
        token_(token),
        has_conditions_(std::make_shared<bool>(true)) {}

  uint32_t database() const { return database_; }
  bool is_held() const { return token_ != 0; }
  // Whether the conditions of all its writes were checked.
  bool has_conditions() const { return *has_conditions_; }
  // For the commands that pass a hold.
  Reply Read(std::string_view command) const {
    Reply reply;
    front_->Submit(Request(command), reply.Callback());
    return reply;
  }
  // Answers as EXISTS.
  Reply Hold() const {
    return token_ == 0 ? Read("EXISTS") : Run(Step::kHold, Request("EXISTS"), {});
  }
  void Release() const {
    if (token_ == 0) return;
    front_->Submit(BatchOf(Step::kRelease, Request("EXISTS"), {}), [](wire::ClientReply&&) {});
  }
  void NoteWrite(const RespPipeline::Handle& pipeline, const wire::ClientReply& reply) const {
    pipeline.NoteRequest(node::BucketTable::RedisBucket(database_), key_);
    pipeline.NoteWrite(reply);
  }
  // The result of these two is kRespBatchAborted if their condition fails.
  Reply CreateIfAbsent(const wire::ClientReply& dump) const {
    std::string absent;
    types::ReplyWriter(&absent).Integer(0);
    return Run(Step::kUse, LoadDumped(database_, key_, dump), absent);
  }
  Reply DeleteIfAt(const wire::ClientReply& revision) const {
    return Run(Step::kUse, Request("DEL"), revision.result);
  }

 private:
  using Step = node::MoveHolds::Step;

  wire::ClientRequest Request(std::string_view command) const {
    return RespSteps::Way::Command(database_, key_, {command});
  }

  wire::ClientRequest BatchOf(Step step, const wire::ClientRequest& request,
                              const std::string& state) const {
    RespProgram batch;
    batch.database = database_;
    batch.parts.push_back(RespBatchPartOf(request));
    if (!state.empty()) batch.watched.push_back({key_, state});
    std::vector<std::string> keys = {key_};
    if (token_ != 0) keys.push_back(node::MoveHolds::MarkOf(token_, step));
    wire::ClientRequest packed = RespRequestOf(batch, keys);
    if (!node::MayGrow(request)) node::ForbidGrowth(&packed);
    return packed;
  }

  Reply Run(Step step, wire::ClientRequest request, const std::string& state) const {
    Reply future;
    wire::ClientRequest batch = BatchOf(step, request, state);
    front_->Submit(
        std::move(batch), [front = front_, is_held = token_ != 0, has_conditions = has_conditions_,
                           request = std::move(request),
                           resolve = future.Callback()](wire::ClientReply&& reply) mutable {
          // A closed bucket runs no batch, so its delete has no condition.
          const bool needs_request = reply.error ? reply.error->code == Code::kTooLarge ||
                                                       reply.error->code == Code::kInvalidArgument
                                                 : reply.result.starts_with('-');
          if (needs_request && !is_held && !node::MayGrow(request)) {
            *has_conditions = false;
            return front->Submit(std::move(request), std::move(resolve));
          }
          // Otherwise that could replace an acknowledged write.
          if (needs_request && !reply.error) {
            reply.error = Error{Code::kTooLarge, "the key is too large to move; copy it in parts"};
          }
          const std::vector<std::string_view> results = RespRepliesInBatch(reply.result);
          if (!results.empty()) reply.result = std::string(results.front());
          resolve(std::move(reply));
        });
    return future;
  }

  Front* front_;
  uint32_t database_;
  std::string key_;
  uint64_t token_;
  std::shared_ptr<bool> has_conditions_;  // shared with the callbacks of its requests
};

// A copy may list its elements in another order than the original.
std::vector<std::string> ContentOfDump(const wire::ClientReply& dump) {
  const WholeKey whole = WholeKeyIn(dump);
  const size_t width = types::WordsOfElement(types::TypeNamed(whole.type));
  std::vector<std::string> content;
  for (size_t i = 0; i < whole.elements.size(); ++i) {
    if (i % width == 0) content.emplace_back();
    AppendBytes(&content.back(), whole.elements[i]);
  }
  if (whole.type != "list") std::ranges::sort(content);
  content.push_back(whole.type + std::to_string(whole.expires_ms));
  return content;
}

RespSteps MoveHeldKey(RespSteps::Way way, MovedKey from, MovedKey to) {
  // All moves hold their keys in the same order, so that none waits for another in a circle.
  std::array<const MovedKey*, 2> sides = {&from, &to};
  std::ranges::sort(sides, {}, &MovedKey::database);
  for (const MovedKey* side : sides) {
    const wire::ClientReply exists = co_await side->Hold();
    if (way.Failed(exists)) co_return;
    if ((NumberIn(exists) != 0) != (side == &from)) co_return way.Integer(0);
  }
  constexpr std::string_view kRevision = "EDDY.REVISION";
  constexpr std::string_view kDump = "EDDY.DUMP";
  for (int tries = 0; tries < kMoveTriesMax; ++tries) {
    const wire::ClientReply revision = co_await from.Read(kRevision);
    if (way.Failed(revision)) co_return;
    const wire::ClientReply dump = co_await from.Read(kDump);
    if (way.Failed(dump)) co_return;
    if (IsDumpOfNoKey(dump)) co_return way.Integer(0);
    // The copy comes first, so that an interruption leaves two keys instead of none.
    const wire::ClientReply created = co_await to.CreateIfAbsent(dump);
    if (created.result == kRespBatchAborted) co_return way.Integer(0);
    if (way.Failed(created)) co_return;
    const wire::ClientReply deleted = co_await from.DeleteIfAt(revision);
    from.NoteWrite(way.pipeline(), deleted);
    to.NoteWrite(way.pipeline(), created);
    if (deleted.error) {
      co_return way.TemporaryError(
          "EDDYUNKNOWN the key was copied, and may be in both databases; read both. Its deletion "
          "failed with: " +
          deleted.error->text);
    }
    // A deletion without a condition finds nothing if another MOVE was first.
    if (deleted.result != kRespBatchAborted && NumberIn(deleted) != 0) co_return way.Integer(1);
    // Another MOVE, or a client of a new leader, may have written the same content there. With a
    // log, the holds make it rare that the source changes, so no such write is risked.
    if (to.has_conditions() && !to.is_held()) {
      const wire::ClientReply copy_revision = co_await to.Read(kRevision);
      const wire::ClientReply copy = co_await to.Read(kDump);
      if (!copy_revision.error && !copy.error && ContentOfDump(copy) == ContentOfDump(dump)) {
        const wire::ClientReply undone = co_await to.DeleteIfAt(copy_revision);
        if (!undone.error && undone.result != kRespBatchAborted) continue;
      }
    }
    co_return way.TemporaryError(
        "EDDYUNKNOWN the key changed while it was moved, and may be in both databases; read both");
  }
  way.TemporaryError("TRYAGAIN nothing done: the key changed each time that it was copied");
}

void MoveKey(RespSteps::Way way, const MovedKey& from, const MovedKey& to) {
  Front* const front = &way.front();
  const RespPipeline::Handle pipeline = way.pipeline();
  auto finish = [outer = std::move(way), from, to](const RespPipeline::Write& write) mutable {
    from.Release();
    to.Release();
    outer.Finish(write);
  };
  MoveHeldKey({front, from.database(), pipeline, std::move(finish)}, from, to);
}

void RespRunMove(const RespCall& call) {
  const auto database = types::ParseInteger(call.arguments[2]);
  if (!database) return call.Error(types::kNotAnInteger);
  if (*database < 0 || *database >= node::BucketTable::kRedisDatabases) {
    return call.Error("ERR DB index is out of range");
  }
  const uint32_t target = RespDatabaseAt(call.client.port, *database);
  if (target == call.client.database) {
    return call.Error("ERR source and destination objects are the same");
  }
  if (call.client.is_forwarded)
    return call.Error("ERR a transaction or script stays in its database");
  const uint64_t token =
      Hash64(call.client.local_address + call.client.peer_address, call.clients.commands_total()) |
      1;
  const auto key_in = [&](uint32_t each) {
    // A closed database runs no batch, and the requests in its place would wait for their own hold.
    const bool holds =
        call.clients.logged_databases.test(each) && !call.clients.closed_databases[each];
    return MovedKey(&call.front, each, std::string(call.arguments[1]), holds ? token : 0);
  };
  RunSteps(call, MoveKey, key_in(call.client.database), key_in(target));
}

}  // namespace

Future<wire::ClientReply> RespCreateIfAbsent(RespSteps::Way* way, uint32_t database,
                                             std::string key, const wire::ClientReply& dump) {
  return MovedKey(&way->front(), database, std::move(key), 0).CreateIfAbsent(dump);
}

std::span<const RespCommand> RespMoveCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"MOVE", 3, kWrite | kFast | kShows, kOneKey, RespRunMove, "generic", "1.0.0",
       "Moves a key to another database."},
  });
  return kCommands;
}

}  // namespace eddy::server

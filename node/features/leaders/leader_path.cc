#include "node/features/leaders/leader_path.h"

#include <utility>
#include <variant>

#include "base/ordered_bucket.h"
#include "node/routing/parked_requests.h"

namespace eddy::node {

bool LeaderPath::Takes(const PlacedRequest& write) {
  return write.bucket.one_order() || std::holds_alternative<wire::EditAction>(write.request.action);
}

void LeaderPath::Write(OpContext& context, PlacedRequest& write) {
  if (steps_.CoordinatesHere(context, write, steps_.TargetOf(write))) Run(context, write);
}

void LeaderPath::Run(OpContext& context, PlacedRequest& write) {
  wire::ClientRequest& request = write.request;
  Coordination coordination = steps_.CoordinationOf(context, write);
  if (!steps_.AcceptsWrite(context, write, &coordination)) return;
  if (auto* const edit = std::get_if<wire::EditAction>(&request.action)) {
    return commands_.Begin(context, std::move(coordination), std::move(*edit));
  }
  // An index entry is written once and removed once, so it needs no vote.
  if (IsIndexBucket(coordination.bucket)) {
    return writes_.Begin(context, write.bucket, std::move(coordination), std::move(request));
  }
  auto command = writes_.AsCommand(coordination, request);
  if (!command) return AnswerError(context, coordination.origin, command.error(), 0, 0);
  command->only_deletes = Writes::OnlyDeletes(request);
  commands_.Begin(context, std::move(coordination), *std::move(command));
}

void LeaderPath::Queue(OpContext& context, const PlacedRequest& write,
                       Coordination&& coordination) {
  auto command = writes_.AsCommand(coordination, write.request);
  if (!command) return AnswerError(context, coordination.origin, command.error(), 0, 0);
  commands_.Begin(context, std::move(coordination), wire::EditAction{std::move(command->words)});
}

}  // namespace eddy::node

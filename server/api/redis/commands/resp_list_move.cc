// LMOVE and RPOPLPUSH. Within a program they pop and push. Between lists that have different
// leaders they claim the element, push it, and only then remove it
// (model/types/commands/list_claims.cc), so that a failure leaves it in at least one list.
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "model/types/reply.h"
#include "server/api/redis/programs/resp_atomic.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"

namespace eddy::server {

namespace {

struct ListEnd {
  std::string key;
  bool left = false;

  // For example "LPUSH" or "EDDY.RTAKE".
  std::string Named(std::string_view verb, std::string_view prefix = "") const {
    return std::string(prefix).append(left ? "L" : "R").append(verb);
  }
  std::string Internal(std::string_view verb) const { return Named(verb, "EDDY."); }
};

// Only within a program, which stores both steps or neither. Requires two different lists.
RespSteps PopAndPush(RespSteps::Way way, ListEnd from, ListEnd to) {
  wire::ClientRequest look = way.Command(to.key, {"LLEN"});
  const auto target = co_await way.Ask(std::move(look));
  if (IsFailedStep(target[0])) {
    // Without a source, the type of the target does not matter.
    wire::ClientRequest exists = way.Command(from.key, {"EXISTS"});
    const auto source = co_await way.Ask(std::move(exists));
    if (source[0].error || NumberIn(source[0]) != 0) co_return way.Answer(target[0]);
    co_return way.Finish([](RespWriter* writer) { writer->Null(); });
  }
  wire::ClientRequest pop = way.Command(from.key, {from.Named("POP")});
  const auto popped = co_await way.Ask(std::move(pop));
  if (way.Failed(popped)) co_return;
  const auto element = types::ReplyReader(popped[0].result).Next();
  if (element && element->kind == types::ReplyKind::kBulk) {
    wire::ClientRequest push = way.Command(to.key, {to.Named("PUSH"), element->text});
    const auto pushed = co_await way.Ask(std::move(push));
    if (NumberIn(pushed[0]) == 0) {
      wire::ClientRequest back = way.Command(from.key, {from.Named("PUSH"), element->text});
      co_await way.Ask(std::move(back));
    }
    if (way.FailedMidway(pushed)) co_return;
  }
  way.Answer(popped[0]);
}

RespSteps ClaimAndPush(RespSteps::Way way, ListEnd from, ListEnd to) {
  constexpr int kAttemptsMax = 32;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    wire::ClientRequest ask = way.Command(from.key, {from.Internal("CLAIM")});
    const auto claimed = co_await way.Ask(std::move(ask));
    if (way.Failed(claimed)) co_return;
    types::ReplyReader reader(claimed[0].result);
    if (reader.Next()->kind != types::ReplyKind::kArray) co_return way.Answer(claimed[0]);
    const std::string claim = std::to_string(reader.Next()->number);
    const std::string_view value = reader.Next()->text;

    wire::ClientRequest push = way.Command(to.key, {to.Named("PUSH"), value});
    const auto pushed = co_await way.Ask(std::move(push));
    if (NumberIn(pushed[0]) == 0) {
      // If this fails too, the claim expires.
      wire::ClientRequest release = way.Command(from.key, {from.Internal("RELEASE"), claim, value});
      co_await way.Ask(std::move(release));
      co_return way.Answer(pushed[0]);
    }

    wire::ClientRequest take = way.Command(from.key, {from.Internal("TAKE"), claim, value});
    const auto taken = co_await way.Ask(std::move(take));
    if (way.FailedMidway(taken)) co_return;
    if (NumberIn(taken[0]) == 0) {
      // Another command has removed the element meanwhile, so the copy has to go.
      wire::ClientRequest undo = way.Command(to.key, {to.Internal("TAKE"), "0", value});
      const auto undone = co_await way.Ask(std::move(undo));
      if (way.FailedMidway(undone)) co_return;
      if (NumberIn(undone[0]) != 0) continue;
    }
    co_return way.Finish([&](RespWriter* writer) { writer->Bulk(value); });
  }
  way.TemporaryError(
      "TRYAGAIN nothing done: other clients keep removing the element that is being moved");
}

std::optional<bool> IsLeftEnd(std::string_view word) {
  if (WordIs(word, "LEFT")) return true;
  if (WordIs(word, "RIGHT")) return false;
  return std::nullopt;
}

void RespRunLMove(const RespCall& call) {
  const bool has_ends = call.command.name == "LMOVE";
  const auto from_left = IsLeftEnd(has_ends ? call.arguments[3] : "RIGHT");
  const auto to_left = IsLeftEnd(has_ends ? call.arguments[4] : "LEFT");
  if (!from_left || !to_left) return call.SyntaxError();
  ListEnd from{std::string(call.arguments[1]), *from_left};
  ListEnd to{std::string(call.arguments[2]), *to_left};
  if (from.key == to.key) {
    return call.pipeline.Run(RespSteps::Way::Command(
        call.client.database, from.key,
        {"LMOVE", from.left ? "LEFT" : "RIGHT", to.left ? "LEFT" : "RIGHT"}));
  }
  RunAtomically(call, call.client.is_forwarded ? PopAndPush : ClaimAndPush, std::move(from),
                std::move(to));
}

}  // namespace

std::span<const RespCommand> RespListMoveCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"LMOVE", 5, kStore | kHandsOn | kShows, kTwoKeys, RespRunLMove, "list", "6.2.0",
       "Moves an element from one list to another."},
      {"RPOPLPUSH", 3, kStore | kHandsOn | kShows, kTwoKeys, RespRunLMove, "list", "1.2.0",
       "Moves the last element of a list to the beginning of another."},
  });
  return kCommands;
}

}  // namespace eddy::server

// The record of a transaction (node/features/commands/transactions/transaction_op.h): a string in a
// bucket of its own, that says what becomes of the keys that the transaction holds.
//
//   EDDY.BEGIN beat      makes it, or says that its coordinator is there still: a status; null
//                        where it has been ended, since what was ended never begins again
//   EDDY.COMMIT keys     ends it: what was held becomes the keys' value
//   EDDY.ABORT           ends it, unless it was committed: what was held comes to nothing
//   EDDY.FORGET          of one that was committed: nothing is held any more
//
// The latter ones answer what it says then: a string, where it was committed, and null otherwise.
#include <array>
#include <chrono>
#include <string>
#include <string_view>

#include "model/types/run.h"
#include "model/types/verdict.h"

namespace eddy::types {

namespace {

// Nobody ends one whose coordinator has died before it held anything.
constexpr auto kPendingMax = std::chrono::hours(1);
// So that its coordinator, whose question was lost, still finds the answer.
constexpr auto kForgottenAfter = std::chrono::minutes(2);

void ShowVerdict(const Call& call) {
  const bool committed = call.key.type() == Type::kString && VerdictIn(call.key.text()).committed();
  if (!committed) return call.reply.Null();
  call.reply.Bulk(call.key.text());
}

bool IsPending(const Call& call) {
  return call.key.type() == Type::kString && VerdictIn(call.key.text()).pending();
}

void RunBegin(const Call& call) {
  const auto beat = call.Integer(call.words[1]);
  if (!beat) return;
  // A request that comes late must not make anew what was aborted meanwhile.
  const bool fresh = *beat == 0 && call.key.record().context().empty();
  if (!fresh && !IsPending(call)) return call.reply.Null();
  call.key.SetString(PendingText(static_cast<uint64_t>(*beat)), call.key.now() + kPendingMax);
  call.reply.Status("OK");
}

void RunCommit(const Call& call) {
  if (!IsPending(call)) return ShowVerdict(call);
  const std::string committed = CommittedText(call.words[1]);
  call.key.SetString(committed, lattice::Sibling::kNever);
  call.reply.Bulk(committed);
}

void RunAbort(const Call& call) {
  if (IsPending(call)) {
    call.key.Clear();
    return call.reply.Null();
  }
  ShowVerdict(call);
}

void RunForget(const Call& call) {
  ShowVerdict(call);
  if (call.key.type() != Type::kNone && !IsPending(call)) {
    call.key.Expire(call.key.now() + kForgottenAfter);
  }
}

}  // namespace

std::span<const Command> VerdictCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      Step("EDDY.ABORT", 1, kWrite, Scope::kWhole, kNoGrowth, kNoEvent, RunAbort),
      Step("EDDY.BEGIN", 2, kStore, Scope::kWhole, kNoGrowth, kNoEvent, RunBegin),
      Step("EDDY.COMMIT", 2, kStore, Scope::kWhole, kNoGrowth, kNoEvent, RunCommit),
      Step("EDDY.FORGET", 1, kWrite, Scope::kWhole, kNoGrowth, kNoEvent, RunForget),
  });
  return kCommands;
}

}  // namespace eddy::types

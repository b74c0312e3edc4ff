// EDDY.LOCK key ms: takes a lock of which its holder can prove that he is the last one
// (docs/develop/transactions.md#locks). The key becomes a string with the lock's token and expires
// by itself, so the commands on strings give it back and extend it: DELIFEQ, SET .. IFEQ.
//
// A token is the number of a round (model/record/round.h) that begins with the change that takes
// the lock, so it is greater than those of all who held the lock before, whatever the clocks say.
#include <array>
#include <string>

#include "model/record/round.h"
#include "model/types/expiry.h"
#include "model/types/run.h"

namespace eddy::types {

namespace {

void RunLock(const Call& call) {
  const EditTerms& terms = call.key.terms();
  const auto until =
      ReadExpiry(call.name(), call.words[1], {.seconds = false}, ExpirySign::kPositive, terms.now);
  if (!until) return call.reply.Error(until.error());
  if (call.words.size() > 2) return call.SyntaxError();
  if (terms.new_round == 0) {
    return call.reply.Error(
        "ERR EDDY.LOCK needs a linearizable bucket, and cannot run in a transaction or script: "
        "'eddyctl bucket create redis:5 consistency=linearizable' makes database 5 such a bucket");
  }
  if (call.key.type() != Type::kNone) return call.reply.Null();
  const uint64_t token = terms.new_round / lattice::Round::kStep;
  call.key.SetString(std::to_string(token), *until);
  call.reply.Integer(static_cast<int64_t>(token));
}

}  // namespace

std::span<const Command> LockCommands() {
  using enum Command::Flag;
  static constexpr auto kCommands = std::to_array<Command>({
      {kLock, 3, kStore | kFast, kOneKey, Scope::kWhole, kNoGrowth, kNoEvent, RunLock, "eddy",
       "0.1.0", "Acquires a lock for a time in milliseconds, and returns a fencing token."},
  });
  return kCommands;
}

}  // namespace eddy::types

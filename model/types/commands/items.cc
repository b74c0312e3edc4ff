// The commands of tables (model/tables/item_edit.h). Each replies with a status, or with an error
// where it cancels a transaction.
//
//   EDDY.TOKEN use|cancel request invocation attempt
//
// keeps a transaction's idempotency token for ten minutes. "use" is a step of the transaction.
// "cancel" records that an attempt was canceled, so that no earlier one of its invocation commits
// afterwards. The errors are "same" and "other", for a token that has committed this request or
// another one, and "over" for such an earlier attempt.
//
// A transaction without a token of its own uses its invocation as one, with a request of zeros. The
// status is "reused" if an earlier transaction has committed with the same invocation.
//
//   EDDY.ROWADD value     stores it unless the key exists; the error is "taken"
//   EDDY.ROWLAST value    the same, also on a full disk; needs format 19
//   EDDY.ROWRAISE value   stores it if it is greater than the key's, by its bytes
//
// keep the rows of a stream's shards (server/api/dynamodb/streams/stream_shard.h).
#include <array>
#include <chrono>
#include <utility>

#include "base/text/words.h"
#include "model/tables/attempt.h"
#include "model/tables/item_edit.h"
#include "model/types/run.h"
#include "model/types/structures/number.h"

namespace eddy::types {

namespace {

void ReplyOfItem(const Call& call, const tables::ItemEffect& effect) {
  effect.is_done ? call.reply.Status(effect.reply) : call.reply.Error(effect.reply);
}

void RunItemCheck(const Call& call) {
  ReplyOfItem(call, tables::RunItemCommand(call.words[2], call.key.record(), {}));
}

void RunItemEdit(const Call& call) {
  using Change = tables::ItemEffect::Change;
  if (!call.Is(Type::kString)) return;
  tables::ItemEffect effect =
      tables::RunItemCommand(call.words[2], call.key.record(),
                             {.random = call.random.Next(),
                              .is_provisional = call.key.terms().is_provisional,
                              .now = call.key.now()});
  ReplyOfItem(call, effect);
  if (effect.change == Change::kNone) return;
  // In a global table the last writer wins, with its whole item.
  call.key.Overwrite();
  if (effect.change == Change::kClear) return call.key.Clear();
  call.key.SetString(std::move(effect.value),
                     effect.change == Change::kMark ? WallTime() : lattice::Sibling::kNever);
}

void RunToken(const Call& call) {
  constexpr std::chrono::minutes kKeptFor{10};
  if (!call.Is(Type::kString)) return;
  const auto asked = call.arguments().first(4);
  bool is_reused = false;
  if (const auto stored = UnpackWords(call.key.text()); stored && stored->size() == asked.size()) {
    using enum tables::AttemptKind;
    const tables::AttemptKind kind = tables::KindOfAttempt(ParseInteger(asked[3]).value_or(1),
                                                           ParseInteger((*stored)[3]).value_or(1));
    const bool has_token = asked[1].find_first_not_of('\0') != std::string_view::npos;
    is_reused = (*stored)[0] == "use";
    if (is_reused && (has_token || kind == kRetry)) {
      return call.reply.Error((*stored)[1] == asked[1] ? "same" : "other");
    }
    if ((*stored)[2] == asked[2] && kind == kOvertaken) return call.reply.Error("over");
  }
  call.key.SetString(PackWords(asked), call.key.now() + kKeptFor);
  call.reply.Status(is_reused ? "reused" : "OK");
}

void SetRow(const Call& call) {
  call.key.Overwrite();
  call.key.SetString(std::string(call.words[1]), lattice::Sibling::kNever);
}

void RunAddRow(const Call& call) {
  if (call.key.type() != Type::kNone) return call.reply.Error("taken");
  SetRow(call);
  call.reply.Status("OK");
}

void RunRaiseRow(const Call& call) {
  if (!call.Is(Type::kString)) return;
  if (call.words[1] > call.key.text()) SetRow(call);
  call.reply.Status("OK");
}

}  // namespace

std::span<const Command> ItemCommands() {
  using enum Command::Flag;
  constexpr auto step = [](std::string_view name, int words, uint32_t flags, Run run) {
    return Step(name, words, flags | kShows, Scope::kWhole, kNoGrowth, kNoEvent, run);
  };
  static constexpr auto kCommands = std::to_array<Command>({
      step(tables::kItemCommand, 3, kStore, RunItemEdit),
      step(tables::kItemShrinkCommand, 3, kWrite, RunItemEdit),
      step(tables::kItemCheckCommand, 3, kReadOnly, RunItemCheck),
      // A full disk has to take transactions that only delete.
      step(tables::kTokenCommand, 5, kWrite, RunToken),
      step(tables::kAddRowCommand, 2, kStore, RunAddRow),
      // Likewise, it has to let batches expire.
      step(tables::kRaiseRowCommand, 2, kWrite, RunRaiseRow),
      // And a deleted table frees its space only when its stream has ended.
      step(tables::kAddLastRowCommand, 2, kWrite, RunAddRow),
  });
  return kCommands;
}

}  // namespace eddy::types

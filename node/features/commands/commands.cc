#include "node/features/commands/commands.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "base/text/words.h"
#include "node/features/commands/request_kind.h"
#include "node/features/log/database_logs.h"
#include "node/quorum/put_op.h"
#include "node/quorum/shown_record.h"
#include "storage/records/key.h"
#include "wire/context_token.h"

namespace eddy::node {

using ChunkWork = EditQueue::ChunkWork;

void Commands::Begin(OpContext& context, Coordination&& coordination, wire::EditAction&& action) {
  ParsedCommand words(std::move(action.words));
  std::optional<lattice::CausalContext> seen;
  if (words.unpacked().size() == 2 && words.unpacked().front() == kDeleteSeenCommand) {
    auto decoded = wire::DecodeMarkedContextToken(words.unpacked().back(), coordination.bucket,
                                                  coordination.client_key);
    if (!decoded) return AnswerError(context, coordination.origin, decoded.error(), 0, 0);
    seen = *std::move(decoded);
    words = PackWords(std::array<std::string_view, 1>{"DEL"});
  }
  RequestKind kind = DecodeEdit(words.unpacked(), coordination.linearizable());
  if (coordination.logged && (std::holds_alternative<storage::HoldWords>(kind) ||
                              std::holds_alternative<storage::SettleWords>(kind))) {
    kind = UnknownCommand{};
  }
  if (coordination.repeats_since && (SpansKeys(kind) || !coordination.linearizable())) {
    return AnswerError(context, coordination.origin,
                       {Code::kUnknownOutcome,
                        "another node may have run the command; read the key before you repeat it"},
                       0, 0);
  }
  // The first try may have failed because this node's round is outdated.
  if (coordination.origin.command.repeated && coordination.one_order) {
    executor_.reader().Outbid(coordination.key, 1);
  }
  if (auto* const program = std::get_if<ProgramCommand>(&kind)) {
    return executor_.BeginProgram(context, std::move(coordination), std::string(program->program),
                                  std::move(program->keys));
  }
  EditQueue::Edit edit{.coordination = std::move(coordination), .words = {}};
  if (const auto* const command = std::get_if<KeyCommand>(&kind)) {
    edit.alone = edit.coordination.new_round = command->locks;
    edit.alone |= seen.has_value();
    edit.seen = std::move(seen);
    edit.grows = command->manner == types::Manner::kGrows;
    edit.tends = command->tends;
    edit.dots = command->dots;
  } else if (const auto* const hold = std::get_if<storage::HoldWords>(&kind)) {
    edit.alone = true;
    edit.intent = EditQueue::Intent::kHold;
    edit.transaction = hold->transaction;
    if (hold->mode != storage::HoldWords::Mode::kRecord) edit.work = ChunkWork::kTransaction;
  } else if (std::holds_alternative<storage::SettleWords>(kind)) {
    edit.alone = true;
    edit.intent = EditQueue::Intent::kSettle;
  } else if (std::holds_alternative<NewRoundCommand>(kind) && edit.coordination.logged) {
    edit.alone = true;
    edit.grows = false;
    edit.work = ChunkWork::kExpire;
  } else if (const auto* const round = std::get_if<NewRoundCommand>(&kind)) {
    executor_.reader().Outbid(edit.coordination.key, round->greater_than);
    words = PackWords({&types::kSeveral, 1});
    edit.grows = false;  // reads wait for it, also on full disks
    edit.dots = 1;       // for its ballot, because it may clear what has expired
  } else if (std::holds_alternative<RestoredCommand>(kind)) {
    executor_.chunks().InvalidateIndex(edit.coordination.key);
    return edit.Answer(context, {});
  } else if (std::holds_alternative<UnknownCommand>(kind)) {
    return edit.Answer(
        context, {.error = Error{Code::kUnsupported,
                                 "nothing done: this node does not know the command; upgrade it"}});
  }
  edit.words = std::move(words);
  if (std::holds_alternative<StepsCommand>(kind)) {
    return transactions_.BeginSteps(context, std::move(edit));
  }
  executor_.Queue(context, std::move(edit));
}

void Commands::Begin(OpContext& context, Coordination&& coordination, wire::GetAction&& action) {
  const auto words = UnpackWords(action.words);
  if (words && words->front() == kAwaitApplyCommand) {
    return node_.logs.AnswerAfterApply(context, coordination, *words);
  }
  if (words && words->front() == kTrackCommand) {
    return node_.logs.Of(coordination.bucket)
        .Track(context, {coordination.origin, {}, coordination.deadline});
  }
  if (!action.words.empty() &&
      (!words || types::MannerOf(words->front()) != types::Manner::kLooks)) {
    return AnswerError(context, coordination.origin, CommandDoesNotOnlyRead(), 0, 0);
  }
  executor_.Queue(
      context, {.coordination = std::move(coordination), .words = {}, .look = std::move(action)});
}

void Commands::Begin(OpContext& context, Coordination&& coordination, Writes::Command&& command) {
  coordination.shows_context = true;
  const bool logged = coordination.logged;
  const ChunkWork restore = command.has_chunks && !logged ? ChunkWork::kRestore : ChunkWork::kJoin;
  ParsedCommand words(std::move(command.words));
  if (logged && command.restores) {
    // A log changes chunks like any other records.
    const std::string_view chunk = words.unpacked()[1];
    if (!chunk.empty()) coordination.key = storage::KeyOfChunk(coordination.key, chunk);
  }
  const bool alone = logged && (command.restores || command.seen);
  executor_.Queue(context, {.coordination = std::move(coordination),
                            .words = std::move(words),
                            .seen = std::move(command.seen),
                            .alone = alone,
                            .grows = !command.only_deletes || !logged,
                            .work = command.restores ? restore : ChunkWork::kNone});
}

void Commands::TakeInbox(OpContext& context) {
  Inbox& inbox = context.inbox;
  for (const OpenedKey& opened : inbox.opened) {
    if (opened.program == 0) executor_.Expect(opened);
  }
  while (HasWork(context)) {
    for (const AppendResult& result : std::exchange(inbox.appended, {})) {
      node_.logs.Take(context, result);
    }
    for (EndedPart& part : std::exchange(inbox.parts, {})) {
      if (part.reader) {
        AnswerAndCount(context, *part.reader, std::move(part.reply));
      } else if (part.program == 0) {
        blocking_.Take(context, std::move(part.reply));
      } else if (!node_.logs.Take(context, &part) && !transactions_.Take(context, &part)) {
        executor_.Take(context, std::move(part));
      }
    }
    executor_.ResumeGated(context);
    for (LargeRequest& large : std::exchange(inbox.large, {})) {
      executor_.Take(context, std::move(large));
    }
    for (ChunkPage& page : std::exchange(inbox.pages, {})) {
      if (!sweeps_.Take(context, page)) executor_.Take(context, std::move(page));
    }
    for (Executor::Spread& program : executor_.TakeSpread()) {
      transactions_.Begin(context, std::move(program));
    }
    for (const auto& [key, holder] : executor_.TakeHeld())
      transactions_.NoteBlocker(context, key, holder);
    if (room_.HasChanged()) blocking_.Wake(context);
    if (executor_.HasUngrouped()) executor_.BeginUngrouped(context);
    if (inbox.opened.empty()) continue;
    OpenedKey opened = std::move(inbox.opened.back());
    inbox.opened.pop_back();
    if (read_runs_.Take(context, opened) || sweeps_.Take(opened)) continue;
    if (!node_.logs.Take(context, opened)) executor_.Take(context, std::move(opened));
  }
}

void Commands::Tick(OpContext& context) {
  transactions_.Tick(context);
  executor_.Tick(context);
  blocking_.Tick(context);
  Advance(context);
  sweeps_.Tick(context);
}

std::vector<uint64_t> Commands::Ids() const {
  std::vector<uint64_t> ids = executor_.runs().Ids();
  for (const uint64_t id : transactions_.Ids()) ids.push_back(id);
  return ids;
}

}  // namespace eddy::node

// What an edit asks of the key's leader. Besides Redis commands, edits carry internal commands that
// drive programs, Paxos, two-phase commit and chunks. They are all recognised here, once.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "model/types/command.h"
#include "storage/features/voted/intent.h"

namespace eddy::node {

// Changes nothing, in a new Paxos round. Its argument is a round number that the new one exceeds.
inline constexpr std::string_view kNewRoundCommand = "EDDY.ROUND";

// A command on one key (model/types/command.h).
struct KeyCommand {
  types::Manner manner = types::Manner::kGrows;
  uint64_t dots = 0;
  bool locks = false;  // it needs a Paxos round of its own, whose number is the fencing token
  bool tends = false;  // types::kTend
};
// EXEC, a script or a blocking command (node/features/commands/programs/program.h).
struct ProgramCommand {
  std::string_view program;
  std::vector<std::string> keys;
};
// A transaction across buckets (model/types/key_steps.h).
struct StepsCommand {};
struct NewRoundCommand {
  uint64_t greater_than = 0;
};
// kRestoredCommand (node/inbox.h).
struct RestoredCommand {};
struct UnknownCommand {};

using RequestKind =
    std::variant<UnknownCommand, KeyCommand, ProgramCommand, StepsCommand, NewRoundCommand,
                 RestoredCommand, storage::HoldWords, storage::SettleWords>;

// Both borrow from the command. The commands of Paxos and two-phase commit are unknown in a bucket
// that is not linearizable.
RequestKind DecodeEdit(std::string_view packed, bool linearizable);
RequestKind DecodeEdit(std::span<const std::string_view> words, bool linearizable);

// A script, EXEC or transaction, which may change several keys.
inline bool SpansKeys(const RequestKind& kind) {
  return std::holds_alternative<ProgramCommand>(kind) || std::holds_alternative<StepsCommand>(kind);
}

}  // namespace eddy::node

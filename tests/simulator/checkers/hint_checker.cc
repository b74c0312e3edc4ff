#include "tests/simulator/checkers/hint_checker.h"

#include <variant>

#include "node/operation.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_note.h"
#include "storage/records/record_patch.h"

namespace eddy::sim {

std::string_view HintChecker::CheckVerb(const storage::StoreVerb& verb) {
  const auto* const join = std::get_if<storage::JoinVerb>(&verb.action);
  if (join == nullptr) return {};
  if (storage::IsHintNote(join->record)) return "hint: a note is joined like a record";
  if (!verb.hint_owner) {
    if (verb.uses_reserve && !verb.background) {
      applied_.emplace(verb.key, storage::IsPatch(join->record) ? 0 : Hash64(join->record));
    }
    return {};
  }
  if (storage::IsLogKey(verb.key)) return "hint: a log's row is hinted";
  const bool counts_for_nothing =
      verb.hint_overflow != storage::HintOverflow::kRefuse || storage::IsVoted(join->record);
  if (counts_for_nothing && verb.id != node::kNobodyWaits) {
    return "hint: an operation waits for a hint that must not count";
  }
  if (verb.hint_overflow == storage::HintOverflow::kNote && !applied_.contains({verb.key, 0}) &&
      !applied_.contains({verb.key, Hash64(join->record)})) {
    return "hint: a logged record is hinted before a vote has applied it";
  }
  return {};
}

std::string_view HintChecker::CheckSend(const wire::PeerMessage& message) {
  std::string_view record;
  if (const auto* const write = std::get_if<wire::WriteRequest>(&message)) record = write->record;
  if (const auto* const read = std::get_if<wire::ReadReply>(&message)) record = read->record;
  return storage::IsHintNote(record) ? "hint: a note has left its node" : "";
}

}  // namespace eddy::sim

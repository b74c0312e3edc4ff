#include "tests/simulator/checkers/redis/row_checker.h"

#include <variant>

#include "base/bytes.h"
#include "node/features/log/messages/log_pages.h"
#include "storage/features/log/log_row.h"

namespace eddy::sim {

size_t RowChecker::OldBytesIn(const storage::StoreVerb& verb) {
  // A vote that only applies a large entry moves nothing, and may follow each of the others.
  constexpr size_t kVotesMax = 2 * node::LogPages::kVotesInRow + 1;
  const auto* const join = std::get_if<storage::JoinVerb>(&verb.action);
  // Only the leader's own vote has both marks.
  if (join == nullptr || !join->shows_record || join->minted == 0 || !storage::IsLogKey(verb.key)) {
    return 0;
  }
  const auto row = storage::DecodeLogRow(join->record);
  Term& term = terms_[verb.key];
  if (!row || std::exchange(term.last_op, verb.id) == verb.id) return 0;
  if (std::exchange(term.round, row->ballot.round) != row->ballot.round) term.votes.clear();

  std::map<Item, size_t> before = std::exchange(term.votes, {});
  size_t old_bytes = 0;
  const auto count = [&](Item item, size_t bytes) {
    const size_t votes = term.votes[item] = before[item] + 1;
    if (votes > kVotesMax) old_bytes += bytes;
  };
  // By the grammar in storage/features/log/log_outcomes.h, which offers no way to list the replies.
  ByteReader outcomes(row->outcomes);
  outcomes.Varint();
  outcomes.Varint();
  while (outcomes.ok() && !outcomes.AtEnd()) {
    const uint64_t client = outcomes.BigEndian64();
    outcomes.U8();
    outcomes.Varint();
    uint64_t sequence = outcomes.Varint();
    for (uint64_t left = outcomes.Varint(); left > 0; --left) {
      sequence += outcomes.Varint();
      count({client, sequence}, outcomes.Bytes().size());
    }
  }
  const auto unconfirmed = node::LogMessages::Decode(row->messages);
  for (const wire::Publication& message : unconfirmed->messages) {
    count({0, message.op}, message.channel.size() + message.message.size());
  }
  return old_bytes;
}

}  // namespace eddy::sim

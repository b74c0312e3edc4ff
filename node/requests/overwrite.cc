#include "node/requests/overwrite.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "model/record/record.h"
#include "storage/record_codec.h"

namespace eddy::node {

namespace {

// What the overwrite has missed.
struct Missed {
  std::set<lattice::Dot> to_drop;
  // Of the strings that would win over it. They are outranked and not dropped, because two puts
  // that dropped each other would leave no value at all.
  std::optional<Timestamp> to_outrank;
};

// `put`: the sibling that was written; null for a delete.
void FindMissed(const Overwrite& overwrite, const lattice::Record& written,
                const lattice::Sibling* put, const lattice::Record& held, Missed* missed) {
  // Read repair or a command has brought it there first, and some siblings may build on it.
  const bool arrived_before = put != nullptr && held.context().Covers(put->dot);
  for (const lattice::Sibling& sibling : held.siblings()) {
    const lattice::Dot dot = sibling.dot;
    if (written.context().Covers(dot) ||
        (dot.actor == overwrite.newest.actor && dot.counter > overwrite.newest.counter) ||
        (arrived_before && sibling.timestamp > put->timestamp)) {
      continue;
    }
    if (put == nullptr || !sibling.field.empty() || sibling.chain != 0) {
      missed->to_drop.insert(dot);
    } else if (sibling.timestamp.wall() >
               put->timestamp.wall() +
                   std::chrono::ceil<std::chrono::milliseconds>(overwrite.age)) {
      // Only clocks that differ can explain this timestamp. A lesser one may belong to a concurrent
      // put, and outranking that would show readers this value, the other, and this one again.
      missed->to_outrank = std::max(missed->to_outrank.value_or(Timestamp()), sibling.timestamp);
    }
  }
}

}  // namespace

std::optional<std::string> CompleteOverwrite(const Overwrite& overwrite,
                                             std::span<const std::string> held) {
  const Result<lattice::Record> written = storage::DecodeRecord(overwrite.written);
  if (!written) return std::nullopt;
  const lattice::Sibling* const put =
      written->siblings().empty() ? nullptr : &written->siblings()[0];
  Missed missed;
  lattice::Record all = *written;
  for (const std::string& encoded : held) {
    const Result<lattice::Record> record = storage::DecodeRecord(encoded);
    if (!record) continue;
    FindMissed(overwrite, *written, put, *record, &missed);
    all.Join(*record);
  }
  if (missed.to_drop.empty() && !missed.to_outrank) return std::nullopt;
  if (missed.to_outrank) {
    // Of two copies of one dot, the one with the greater timestamp survives a join.
    lattice::Sibling raised = *put;
    raised.timestamp = {missed.to_outrank->value + 1};
    all.Join(*lattice::Record::FromParts(written->context(), {std::move(raised)}));
  }
  std::vector<size_t> places;
  for (size_t place = 0; place < all.siblings().size(); ++place) {
    if (missed.to_drop.contains(all.siblings()[place].dot)) places.push_back(place);
  }
  all.Edit({}, places, {});
  return storage::EncodeRecord(all);
}

}  // namespace eddy::node

#include "node/requests/overwrite.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <tuple>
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
  bool is_guess = false;
};

// `put`: the sibling that was written; null for a delete.
Missed FindMissed(const Overwrite& overwrite, const lattice::Record& written,
                  const lattice::Sibling* put, std::span<const lattice::Record> held) {
  // Read repair or a command has brought it there first, and some siblings may build on it.
  const auto arrived_before = [&](const lattice::Record& record) {
    return put != nullptr && record.context().Covers(put->dot);
  };
  Missed missed;
  for (const lattice::Record& record : held) {
    for (const lattice::Sibling& sibling : record.siblings()) {
      const lattice::Dot dot = sibling.dot;
      if (written.context().Covers(dot) ||
          (dot.actor == overwrite.newest.actor && dot.counter > overwrite.newest.counter) ||
          (arrived_before(record) && sibling.timestamp > put->timestamp)) {
        continue;
      }
      if (put == nullptr || !sibling.field.empty() || sibling.chain != 0) {
        missed.to_drop.insert(dot);
        continue;
      }
      if (std::tie(sibling.timestamp, dot) < std::tie(put->timestamp, put->dot)) continue;
      // A string that a majority had first may have been acknowledged, and has hidden the put from
      // every reader so far. Any other is concurrent, and outranking it could show readers the put,
      // the string, and the put again.
      const auto holders =
          static_cast<size_t>(std::ranges::count_if(held, [&](const lattice::Record& other) {
            return other.context().Covers(dot) && !arrived_before(other);
          }));
      if (holders + overwrite.unanswered < overwrite.majority) continue;
      missed.is_guess |= holders < overwrite.majority;
      missed.to_outrank = std::max(missed.to_outrank.value_or(Timestamp()), sibling.timestamp);
    }
  }
  return missed;
}

}  // namespace

std::optional<SecondRound> CompleteOverwrite(const Overwrite& overwrite,
                                             std::span<const std::string> held) {
  const Result<lattice::Record> written = storage::DecodeRecord(overwrite.written);
  if (!written) return std::nullopt;
  const lattice::Sibling* const put =
      written->siblings().empty() ? nullptr : &written->siblings()[0];
  std::vector<lattice::Record> records;
  for (const std::string& encoded : held) {
    if (auto record = storage::DecodeRecord(encoded)) records.push_back(*std::move(record));
  }
  const Missed missed = FindMissed(overwrite, *written, put, records);
  if (missed.to_drop.empty() && !missed.to_outrank) return std::nullopt;
  lattice::Record all = *written;
  for (const lattice::Record& record : records) all.Join(record);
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
  return SecondRound{storage::EncodeRecord(all), missed.is_guess};
}

}  // namespace eddy::node

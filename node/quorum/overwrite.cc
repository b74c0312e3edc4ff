#include "node/quorum/overwrite.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "model/record/record.h"
#include "model/types/string_notes.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// What the overwrite has missed.
struct Missed {
  std::set<lattice::Dot> to_drop;
  // The strings that win over the put. They are outranked and not dropped, because two puts that
  // dropped each other would leave no value at all.
  std::vector<types::StringRank> winners;
  // A replica may have deleted such a string, which the others still show.
  bool has_delete = false;
};

// Whether a put replaces this sibling only by dropping it. The others lose by their rank.
bool NeedsDropping(const lattice::Sibling& sibling, const lattice::Sibling& put) {
  if (types::IsString(sibling) || sibling.field == types::kOriginNoteField) return false;
  const bool changes_string = sibling.field.empty() || sibling.field == types::kExpiryNoteField;
  return !changes_string || types::OutlastsSet(sibling, put.timestamp);
}

// `put`: the sibling that was written; null for a delete.
Missed FindMissed(const Overwrite& overwrite, const lattice::Record& written,
                  const lattice::Sibling* put, std::span<const lattice::Record> held) {
  Missed missed;
  for (const lattice::Record& record : held) {
    // Read repair or a command has brought the put there first, and some siblings may build on it.
    const bool arrived_before = put != nullptr && record.context().Covers(put->dot);
    if (arrived_before &&
        std::ranges::count(record.siblings(), put->dot, &lattice::Sibling::dot) == 0) {
      continue;
    }
    const lattice::Sibling* const shown = types::WinningString(record);
    missed.has_delete |= put != nullptr && !arrived_before &&
                         (shown == nullptr || types::RankOf(record, *shown).origin.IsNone());
    for (const lattice::Sibling& sibling : record.siblings()) {
      const lattice::Dot dot = sibling.dot;
      if (written.context().Covers(dot) ||
          (dot.actor == overwrite.newest.actor && dot.counter > overwrite.newest.counter)) {
        continue;
      }
      if (put != nullptr && types::IsString(sibling)) {
        const types::StringRank rank = types::RankOf(record, sibling);
        if (rank > types::RankOf(written, *put)) missed.winners.push_back(rank);
      } else if (put == nullptr || NeedsDropping(sibling, *put)) {
        if (!arrived_before || sibling.timestamp <= put->timestamp) missed.to_drop.insert(dot);
      }
    }
  }
  return missed;
}

// For each replica that had seen one of the winners, the greatest such origin; the greatest first.
std::vector<Timestamp> HidingTimestamps(std::span<const types::StringRank> winners,
                                        std::span<const lattice::Record> held) {
  std::vector<Timestamp> hiding;
  for (const lattice::Record& record : held) {
    std::optional<Timestamp> greatest;
    for (const types::StringRank& winner : winners) {
      if (record.context().Covers(winner.dot)) {
        greatest = std::max(greatest, std::optional(winner.origin.timestamp));
      }
    }
    if (greatest) hiding.push_back(*greatest);
  }
  std::ranges::sort(hiding, std::greater());
  return hiding;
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
  // If a majority had a winner first, that may have been acknowledged, and no reader has seen the
  // put. Otherwise the winners are concurrent, and outranking one could show readers the put, the
  // winner, and the put again. An acknowledged string is on at least `needed` of these replicas.
  const std::vector<Timestamp> hiding = HidingTimestamps(missed.winners, records);
  const size_t needed = overwrite.majority - std::min(overwrite.unanswered, overwrite.majority - 1);
  const bool is_hidden = hiding.size() >= needed;
  if (missed.to_drop.empty() && !missed.has_delete && !is_hidden) return std::nullopt;
  lattice::Record all = *written;
  for (const lattice::Record& record : records) all.Join(record);
  std::vector<size_t> places;
  for (size_t place = 0; place < all.siblings().size(); ++place) {
    if (missed.to_drop.contains(all.siblings()[place].dot)) places.push_back(place);
  }
  all.Edit({}, places, {});
  SecondRound round;
  const lattice::Sibling* const winner = types::WinningString(all);
  if (is_hidden && winner != nullptr && winner->dot != put->dot) {
    // Of two copies of one dot, the one with the greater timestamp survives a join.
    lattice::Sibling raised = *put;
    raised.timestamp = {hiding[needed - 1].value + 1};
    round.raised_to = raised.timestamp;
    round.is_guess = hiding.size() < overwrite.majority;
    all.Join(*lattice::Record::FromParts(written->context(), {std::move(raised)}));
  }
  round.record = storage::EncodeRecord(all);
  return round;
}

bool ShowsOverwrite(const lattice::Record& read) {
  const lattice::Sibling* const shown = types::WinningString(read);
  return shown != nullptr && !types::RankOf(read, *shown).IsDerived();
}

bool HidesOverwrite(const lattice::Record& read, std::string_view held) {
  if (held.empty() || !ShowsOverwrite(read)) return false;
  Result<lattice::Record> all = storage::DecodeRecord(held);
  if (!all) return false;
  all->Join(read);
  const lattice::Dot put = types::WinningString(read)->dot;
  // A put that has been replaced is never raised.
  return std::ranges::count(all->siblings(), put, &lattice::Sibling::dot) > 0 &&
         types::WinningString(*all)->dot != put;
}

}  // namespace eddy::node

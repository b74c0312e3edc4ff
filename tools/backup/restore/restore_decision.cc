#include "tools/backup/restore/restore_decision.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "model/tables/stored_item.h"
#include "model/types/collection.h"
#include "model/types/string_notes.h"
#include "tools/backup/export/shown_values.h"
#include "tools/backup/restore/returned_record.h"
#include "tools/backup/restore/value_summary.h"

namespace eddy::tools {

namespace {

using lattice::Record;
using lattice::Sibling;
using types::Type;

bool HoldsSibling(const Record& record, const Sibling& sibling) {
  return std::ranges::binary_search(record.siblings(), sibling.dot, {}, &Sibling::dot);
}

bool HasRemovedAnyOf(const Record& there, const Record& saved) {
  return std::ranges::any_of(saved.siblings(), [&](const Sibling& sibling) {
    return there.context().Covers(sibling.dot) && !HoldsSibling(there, sibling);
  });
}

// Whether the cluster has a string that was written after the backup's, and independently of it. A
// join would not always keep it, because a value from SET NX or a script ranks below a plain SET.
bool IsLaterString(const Record& there, const Record& backup) {
  const Sibling* const present = types::WinningString(there);
  const Sibling* const saved = types::WinningString(backup);
  return present != nullptr && saved != nullptr && present->timestamp > saved->timestamp &&
         !there.context().Covers(saved->dot) && !backup.context().Covers(present->dot);
}

// What the record shows, as siblings that do not refer to each other's dots and so can be renamed.
std::vector<Sibling> StandaloneSiblings(const Record& record, const KeyRules& rules, WallTime now) {
  if (types::HasParts(record)) return SettledSiblings(record, now);
  const Record values = types::WithNotesApplied(record, rules.last_writer_wins);
  if (!rules.last_writer_wins) return values.siblings();
  const Sibling* const winner = values.LastWriter(now);
  return winner == nullptr ? std::vector<Sibling>() : std::vector{*winner};
}

bool MayJoinLiveKey(const Record& saved, const Record& there, const KeyRules& rules, WallTime now) {
  const bool is_earlier = HasSeenAllOf(saved.context(), there);
  if (rules.linearizable) return is_earlier && !HasRemovedAnyOf(there, saved);
  if (rules.last_writer_wins && IsLaterString(there, saved)) return false;
  return is_earlier || TypeShown(there, now) == TypeShown(saved, now);
}

bool ShowsMoreThan(const Record& joined, const Record& there, const KeyRules& rules) {
  if (rules.last_writer_wins && !types::HasParts(joined)) {
    const Sibling* const winner = types::WinningString(joined);
    return winner != nullptr && !HoldsSibling(there, *winner);
  }
  return !std::ranges::all_of(joined.siblings(),
                              [&](const Sibling& sibling) { return HoldsSibling(there, sibling); });
}

bool HidesString(const Record& saved, const Record& joined, const KeyRules& rules) {
  const Sibling* const winner = types::WinningString(joined);
  if (winner == nullptr || !(rules.last_writer_wins || types::HasParts(joined))) return false;
  if (const Sibling* const own = types::WinningString(saved)) return own->dot != winner->dot;
  // A plain SET discards increments.
  return !types::RankOf(joined, *winner).origin.IsNone();
}

std::set<std::tuple<std::string, std::string, double>> NamedElementsOf(const Record& record,
                                                                       WallTime now) {
  std::set<std::tuple<std::string, std::string, double>> elements;
  const types::Collection collection = types::CollectionOf(types::Elements(record, now));
  for (const auto& each : collection.elements) elements.emplace(each.name, each.value, each.score);
  return elements;
}

}  // namespace

Type TypeShown(const Record& record, WallTime now) {
  if (types::HasParts(record)) return types::Elements(record, now).type();
  return types::WinningString(record) == nullptr ? Type::kNone : Type::kString;
}

bool HasSeenAllOf(const lattice::CausalContext& context, const Record& record) {
  return std::ranges::all_of(record.siblings(),
                             [&](const Sibling& sibling) { return context.Covers(sibling.dot); });
}

bool HasSeenValueOf(const lattice::CausalContext& context, const Record& record) {
  return record.siblings().empty() ? context.Covers(record.context())
                                   : HasSeenAllOf(context, record);
}

bool HasSeenAnyOf(const lattice::CausalContext& context, const Record& record) {
  return std::ranges::any_of(record.siblings(),
                             [&](const Sibling& sibling) { return context.Covers(sibling.dot); });
}

bool CanHideElements(Type type) {
  return type == Type::kHash || type == Type::kSortedSet || type == Type::kStream;
}

bool JoinHidesValue(const Record& saved, const Record& there, const KeyRules& rules, WallTime now) {
  const Type type = TypeShown(saved, now);
  Record joined = there;
  joined.Join(saved);
  if (types::HasParts(joined) &&
      types::Elements(joined, now).expires_at() < types::Elements(saved, now).expires_at())
    return true;
  if (type == Type::kString) return HidesString(saved, joined, rules);
  // Trimming and the positions of groups apply to the backup's entries too.
  if (type == Type::kStream) return !HasSeenAllOf(saved.context(), there);
  return CanHideElements(type) &&
         !std::ranges::includes(NamedElementsOf(joined, now), NamedElementsOf(saved, now));
}

bool ShowSameValue(const Record& saved, const Record& there, const KeyRules& rules, WallTime now) {
  if (saved.siblings() == there.siblings() && saved.marks() == there.marks()) return true;
  const std::vector<Sibling> ours = StandaloneSiblings(saved, rules, now);
  const std::vector<Sibling> theirs = StandaloneSiblings(there, rules, now);
  if (!rules.is_item) return ValueSummary(theirs, now).Matches(ValueSummary(ours, now));
  // The upkeep of indexes rewrites an item without changing its attributes.
  return std::ranges::equal(ours, theirs, [](const Sibling& one, const Sibling& other) {
    return tables::StoredItem(one.value).item() == tables::StoredItem(other.value).item();
  });
}

bool HasExpiry(const Record& record) {
  return std::ranges::any_of(record.siblings(), [](const Sibling& sibling) {
    return sibling.expires_at != Sibling::kNever;
  });
}

Record WithLaterExpiries(const Record& record, std::chrono::milliseconds shift) {
  std::vector<Sibling> siblings = record.siblings();
  for (Sibling& sibling : siblings) {
    if (sibling.expires_at < Sibling::kNever - shift) sibling.expires_at += shift;
  }
  return *Record::FromParts(record.context(), std::move(siblings), record.marks());
}

Record RewrittenRecord(const Record& saved, lattice::CausalContext there, const KeyRules& rules,
                       WallTime now) {
  there.Join(saved.context());
  return ReturnedRecord(there, StandaloneSiblings(saved, rules, now), now);
}

RestoreDecision DecideRestore(const Record& saved, const Record& there, const KeyRules& rules,
                              WallTime now) {
  const bool is_live = TypeShown(there, now) != Type::kNone;
  if (!is_live && !HasSeenAnyOf(there.context(), saved)) {
    // An expired value, such as the mark of an absent item, would hide the restored one.
    Record replacing = saved;
    replacing.Delete(there.context());
    return {KeyOutcome::kRestored, std::move(replacing)};
  }
  if (!is_live && rules.linearizable && HasRemovedAnyOf(there, saved)) {
    return {KeyOutcome::kDeleted};
  }
  RestoreDecision decision{ShowSameValue(saved, there, rules, now) ? KeyOutcome::kEqual
                                                                   : KeyOutcome::kNewer};
  if (is_live && !MayJoinLiveKey(saved, there, rules, now)) return decision;
  Record joined = there;
  joined.Join(saved);
  if (TypeShown(joined, now) == Type::kNone) {
    decision.outcome = KeyOutcome::kDeleted;
  } else if (ShowsMoreThan(joined, there, rules) ||
             (decision.outcome == KeyOutcome::kNewer && ShowSameValue(saved, joined, rules, now))) {
    decision.outcome = KeyOutcome::kRestored;
  }
  if (!there.Includes(saved)) decision.record = saved;
  return decision;
}

}  // namespace eddy::tools

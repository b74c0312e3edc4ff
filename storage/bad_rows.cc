#include "storage/bad_rows.h"

#include <set>
#include <variant>

#include "storage/features/voted/voted.h"
#include "storage/records/delete_round.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

Error BeingRepaired() {
  return {Code::kUnavailable,
          "this replica has lost records near this key and is being repaired from the others"};
}

std::optional<Error> RefusalByDamage(const Damage& damage, const StoreVerb& verb) {
  if (!damage.any() || verb.hint_owner.has_value()) return std::nullopt;
  // It may have forgotten what it has promised.
  bool answers = !std::holds_alternative<PromiseVerb>(verb.action);
  if (const auto* join = std::get_if<JoinVerb>(&verb.action)) {
    answers = (verb.background || !IsVoted(join->record)) && !ConsultsForDelete(*join);
  }
  if (const auto* read = std::get_if<ReadVerb>(&verb.action)) answers = read->despite_damage;
  if (const auto* remove = std::get_if<DeleteVerb>(&verb.action))
    answers = remove->seen.has_value();
  if (answers || !damage.Holds(TokenOfKey(verb.key))) return std::nullopt;
  return BeingRepaired();
}

std::optional<FoundDamage> BadRows::NoteBad(std::string_view key) {
  // The outline of what cannot be read any more is of no record, and trees leave that out.
  rows_->cached().Erase(key);
  if (trees_ != nullptr) {
    trees_->FoundRotten(key);
    if (trees_->ReplicasOf(key) <= 1) return std::nullopt;
  }
  bool to_write = false;
  const FoundDamage found = rows_->damage().Found(key, &to_write);
  const TokenRange range = TokenRangeOf(found.token);
  if (to_write) rows_->StageMeta(DamageRowKey(range), DamageRowValue(range));
  return found;
}

bool BadRows::LookAgain(const std::string& key, Fetch* fetch, std::optional<Digest>* sound,
                        std::optional<FoundDamage>* damage) {
  // What this turn has written takes the row's place, and is newer than what the cache has.
  if (const StagedWrite* const staged = rows_->turn().FindRecord(Space::kData, key)) {
    const auto& value = staged->write.value;
    if (value.has_value()) *sound = RecordDigest(*value);
    return true;
  }
  RecordCache::Found cached;
  if (rows_->cached().cache().Find(key, &cached) && !cached.is_outline && !cached.record.empty()) {
    *sound = RecordDigest(cached.record);
    census_->Forget(key);
    rows_->StageRecord(RowPlace{Space::kData, key}, std::string(cached.record),
                       cached.remembered_since, Logging::kLogged, 0);
    return true;
  }
  std::string row;
  const auto now = rows_->Load(RowPlace{Space::kData, key}, fetch, &row);
  if (!now.has_value()) {
    if (now.error().code != Code::kCorruption) return true;
    if (const auto found = NoteBad(key)) *damage = found;
    return true;
  }
  if (!now->has_value()) return false;
  if (!(*now)->record.empty()) *sound = RecordDigest((*now)->record);
  return true;
}

void BadRows::DropIfBad(const std::string& key) {
  census_->Forget(key);
  std::string row;
  const auto now = rows_->Load(RowPlace{Space::kData, key}, nullptr, &row);
  if (now.has_value()) {
    // A disk may read well today what it could not read yesterday.
    const auto record = TreeDigestOf((*now)->record);
    if (trees_ != nullptr) trees_->Change(key, record, record);
  } else if (now.error().code == Code::kCorruption) {
    if (trees_ != nullptr) trees_->Change(key, {}, {});
    rows_->StageRecord(RowPlace{Space::kData, key}, {}, 0, Logging::kLogged, 0);
  }
}

bool BadRows::EndDamage(const MendVerb& mend) {
  return rows_->damage().End(TokenRangeOf(mend.first), TokenRangeOf(mend.last), mend.as_of,
                             [&](TokenRange range, const std::set<std::string>& bad) {
                               rows_->StageMeta(DamageRowKey(range), std::nullopt);
                               for (const std::string& key : bad) {
                                 if (mend.drop_bad) DropIfBad(key);
                               }
                             });
}

FoundDamage BadRows::DamageAll() {
  rows_->undo().DropAll();
  const FoundDamage found = rows_->damage().FoundEverywhere();
  for (TokenRange range = 0; range < kTokenRanges; ++range) {
    rows_->StageMeta(DamageRowKey(range), DamageRowValue(range));
  }
  return found;
}

}  // namespace eddy::storage

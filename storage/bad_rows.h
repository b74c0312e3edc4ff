// What a store does about rows that fail their checksum (storage/damage.h). It keeps the damaged
// ranges, the caches, the Merkle trees and the census in agreement about them. On the store's
// thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/status.h"
#include "storage/buffered_rows.h"
#include "storage/census/census.h"
#include "storage/damage.h"
#include "storage/fetch.h"
#include "storage/trees/tree_keeper.h"
#include "storage/verb.h"

namespace eddy::storage {

Error BeingRepaired();
// Why this replica does not answer the verb; nullopt: it does.
std::optional<Error> RefusalByDamage(const Damage& damage, const StoreVerb& verb);

// Borrows its arguments, and has no state of its own.
class BadRows {
 public:
  // `trees` may be null.
  BadRows(BufferedRows* rows, TreeKeeper* trees, Census* census)
      : rows_(rows), trees_(trees), census_(census) {}

  // A row of Space::kData is bad. nullopt: nobody else has what it had, so there is nothing to do.
  std::optional<FoundDamage> NoteBad(std::string_view key);
  // What CheckVerb does, false when the row has to be fetched first (see BufferedRows::Load).
  // `*sound`: the digest of the record where it is sound.
  bool LookAgain(const std::string& key, Fetch* fetch, std::optional<Digest>* sound,
                 std::optional<FoundDamage>* damage);
  // Any record may be outdated.
  FoundDamage DamageAll();
  // False: a range stays damaged, because more was found in it meanwhile.
  bool EndDamage(const MendVerb& mend);

 private:
  // What ends the damage of a row that nobody else holds: it goes, unless it reads well after all.
  void DropIfBad(const std::string& key);

  BufferedRows* const rows_;
  TreeKeeper* const trees_;
  Census* const census_;
};

}  // namespace eddy::storage

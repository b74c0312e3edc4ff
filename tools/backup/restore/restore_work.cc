#include "tools/backup/restore/restore_work.h"

#include <cstdint>
#include <string_view>

#include "base/ordered_bucket.h"
#include "tools/backup/restore/returned_record.h"

namespace eddy::tools {

bool NeedsLease(const KeyWork& work) {
  // A live key must not expire if the restore stops.
  return work.IsExposedInParts() && !work.before;
}

uint64_t UndeleteOf(const lattice::Record& saved, const lattice::CausalContext& there) {
  const uint64_t undelete = UndeletesIn(there);
  const bool is_of_saved = undelete > UndeletesIn(saved.context()) &&
                           HasSeenAllOf(there, UndeletedRecord(saved, undelete));
  return is_of_saved ? undelete : 0;
}

std::string_view MarkedBucketOf(std::string_view bucket) {
  const auto table = OrderedBucket::Parse(bucket);
  return table ? ListedParent(table->parent) : bucket;
}

Error RestoreWasCutShort() {
  return {Code::kTimeout,
          "an unfinished restore of the key cannot be continued: restore again in two minutes, "
          "when its remains have expired"};
}

}  // namespace eddy::tools

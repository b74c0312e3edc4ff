#include "tools/backup/restore/restored_item.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/hash.h"
#include "model/tables/stored_item.h"

namespace eddy::tools {

namespace {

// Its counter is that of the write by `writer`.
ActorId ActorOfOrigin(const lattice::Sibling& item, ActorId writer) {
  return {.high = 0x6f726967696e0000,
          .low = Hash64(tables::StoredItem(item.value).item().encoded(), writer.high ^ writer.low)};
}

}  // namespace

void StripStreamEvents(lattice::Record* record) {
  const auto has_events = [](const lattice::Sibling& sibling) {
    return !tables::StoredItem(sibling.value).events().empty();
  };
  if (std::ranges::none_of(record->siblings(), has_events)) return;
  std::vector<lattice::Sibling> kept;
  for (lattice::Sibling sibling : record->siblings()) {
    if (auto plain = tables::StoredItem::WithoutEvents(sibling.value)) {
      if (plain->empty()) continue;
      sibling.value = *std::move(plain);
    }
    kept.push_back(std::move(sibling));
  }
  auto stripped = lattice::Record::FromParts(record->context(), std::move(kept), record->marks());
  CHECK(stripped.has_value());
  *record = *std::move(stripped);
}

lattice::Record OriginOfItem(const lattice::Record& saved) {
  lattice::CausalContext context = saved.context();
  if (const lattice::Sibling* const item = saved.LastWriter(WallTime::min())) {
    context.Add({ActorOfOrigin(*item, item->dot.actor), 0, item->dot.counter});
  }
  return *lattice::Record::FromParts(std::move(context), {});
}

void UseOriginalDot(const lattice::Record& saved, lattice::Record* there) {
  if (there->siblings().size() != 1) return;
  lattice::Sibling item = there->siblings().front();
  for (const lattice::Interval& interval : saved.context().intervals()) {
    item.dot = {interval.actor, there->context().LastOf(ActorOfOrigin(item, interval.actor)).last};
    if (item.dot.counter == 0 || !saved.context().Covers(item.dot)) continue;
    if (auto original = lattice::Record::FromParts(there->context(), {item}))
      *there = *std::move(original);
    return;
  }
}

}  // namespace eddy::tools

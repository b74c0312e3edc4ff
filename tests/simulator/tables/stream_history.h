// Whether the records that a stream shows of one item agree with the item's operations. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/tables/stream_record.h"
#include "tests/simulator/tables/item_history.h"

namespace eddy::sim {

// What a consumer has learnt of one item. Items are encoded, and an empty one is absent.
struct ItemInStream {
  tables::StreamView view = tables::StreamView::kBothImages;  // one with new images
  std::vector<tables::StreamRecord> records = {};
  // The stream must show each write that began and was answered within this span.
  VirtualTime complete_from = VirtualTime::max();
  VirtualTime complete_until = VirtualTime::max();
  // Of a stream that is still enabled: the item at some time after `complete_from`, and now.
  std::optional<std::string> snapshot = {};
  std::optional<std::string> now = {};
};

// Empty, or the rule that is broken. Requires that all operations have ended.
std::string CheckItemInStream(const ItemInStream& stream,
                              const std::vector<ItemOperation>& history);

}  // namespace eddy::sim

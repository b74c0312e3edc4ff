// A page of the items or index entries of a table, as a RangePage lists them. It is the result of a
// wire::ListAction with bounds, and stays within its node. Pure.
//
//   list = is_last(1 byte) (state(1 byte) key(bytes) value(bytes))*
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/listing/range_page.h"

namespace eddy::node {

struct ItemList {
  enum class State : uint8_t {
    // An item: a quorum holds this value, settled and unlocked. An entry: no replica that has sent
    // its record has removed it.
    kLive,
    kDeleted,
    // The item has to be read by itself. An entry: only some replicas have removed it.
    kUncertain,
  };
  struct Row {
    State state = State::kLive;
    std::string_view record_key;  // storage/records/key.h
    std::string_view value;       // of a live item

    std::string_view key() const;
  };

  std::vector<Row> rows;  // in the direction of the range; empty only if it is the last
  bool is_last = false;

  static std::string Encode(const RangePage::Listing& listing, RangePage::Kind kind, WallTime now);
  // Borrows from what Encode has returned.
  static ItemList Decode(std::string_view encoded);
};

RangePage::Range RangeOfItems(std::string_view bucket, wire::ListAction&& action,
                              const NodeOptions& options);

}  // namespace eddy::node

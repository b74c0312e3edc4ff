// The result of a RangeAction: a page of rows, or of the keys that a look-up has found. Pure.
//
//   page    = changed(varint) has-next(1 byte) next(bytes) row*
//   row     = name(bytes) term(bytes) is-read(1 byte) [context(bytes) result(bytes)
//             sibling-count(varint) sibling*]
//   sibling = actor(u64 u64) counter(varint) timestamp(u64) expires-at-ms(u64) value(bytes)
//             left-out-bytes + 1 (varint) metadata(bytes)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "wire/client_message.h"

namespace eddy::wire {

struct RowPage {
  struct Row {
    std::string name;       // of the row (base/rows/row_key.h), or the key that was found
    std::string term = {};  // by which it was found
    // As a read of the record would answer. nullopt, within a node only: the replicas differ.
    std::optional<ClientReply> read = {};

    // Roughly what it adds to a page.
    size_t bytes() const;
  };

  std::vector<Row> rows = {};
  // For RangeAction::after. nullopt: this is the last page.
  std::optional<std::string> next = {};
  // Rows that a range delete has removed; entries that a repair has added or removed.
  uint64_t changed = 0;

  // What an encoded page says of itself, without a copy of its rows.
  struct Outline {
    size_t rows = 0;
    bool has_only_values = true;                // each row was read, and has a sibling
    std::optional<std::string_view> next = {};  // borrowed
  };

  std::string Encode() const;
  // nullopt: the page is malformed.
  static std::optional<Outline> OutlineOf(std::string_view encoded);
  [[nodiscard]] static Result<RowPage> Decode(std::string_view encoded);
};

}  // namespace eddy::wire

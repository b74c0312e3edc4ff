// What a client asks of one item, and what comes of it. Plain values; items are encoded
// (model/tables/value.h), and an empty one is absent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "model/tables/expression.h"

namespace eddy::tables {

struct ItemWrite {
  // Numbers travel; never renumber.
  enum class Kind : uint8_t { kPut, kUpdate, kDelete, kCheck };
  enum class Returns : uint8_t { kNone, kAllOld, kUpdatedOld, kAllNew, kUpdatedNew };

  Kind kind = Kind::kPut;
  std::string item;  // of a put, the whole item; otherwise the attributes of its key
  std::optional<Expression> condition = {};
  std::optional<Expression> update = {};  // nullopt: an update only creates a missing item
  Returns returns = Returns::kNone;
  bool returns_old_on_failure = false;
  bool returns_images = false;  // for the capacity that indexes consume
};

struct ItemResult {
  // Numbers are stored; never renumber.
  enum class Outcome : uint8_t {
    kDone,
    kConditionFailed,
    kInvalid,
    kBacklogged,  // too many events wait in the item; server::ItemWriter turns it into kBusy
  };

  Outcome outcome = Outcome::kDone;
  std::string message = {};     // with kInvalid: the text of the ValidationException
  std::string attributes = {};  // what the write asked to be returned
  uint64_t old_bytes = 0;       // as Value::StoredBytes
  uint64_t new_bytes = 0;
  std::string old_image = {};
  std::string new_image = {};
};

}  // namespace eddy::tables

// The hidden buckets of tables (base/ordered_bucket.h) and their keys, as people read them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "server/insight/settings/table_definition.h"

namespace eddy::insight {

class HiddenNames {
 public:
  explicit HiddenNames(const std::map<std::string, Table>& defined);

  // "table orders", "index by-state of orders" or "stream of orders"; any other bucket in quotes.
  std::string Bucket(std::string_view bucket) const;
  // "'ann', 7": of an item its key, and of an index entry the index's. nullopt for any other key.
  std::optional<std::string> Key(std::string_view bucket, std::string_view key) const;

 private:
  struct Named {
    std::string name;
    tables::KeySchema keys;
  };
  // By id, because the slow log keeps only the beginning of a bucket's name.
  std::map<uint64_t, Named> buckets_;
};

}  // namespace eddy::insight

// The hidden buckets of tables (base/ordered_bucket.h) and their keys, as people read them.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tools/tables/table_settings.h"

namespace eddy::tools {

class HiddenNames {
 public:
  explicit HiddenNames(const TablesByName& defined);

  // "table orders" or "index by-state of orders"; any other bucket in quotes.
  std::string Bucket(std::string_view bucket) const;
  // "'ann', 7": of an item its key, and of an index entry the index's. nullopt for any other key.
  std::optional<std::string> Key(std::string_view bucket, std::string_view key) const;

 private:
  struct Named {
    std::string name;
    tables::KeySchema keys;
  };
  std::map<std::string, Named, std::less<>> buckets_;
};

}  // namespace eddy::tools

// Names groups of buckets in messages. Pure functions and plain values.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "server/insight/verdict/bucket_rules.h"

namespace eddy::insight {

// "bucket 'a'", "buckets 'a', 'b' and 'c'" or, with hidden names, "3 buckets".
std::string SayBuckets(std::vector<std::string> names, size_t count);

// Capitalises a text that is not empty, and appends a full stop.
std::string AsSentence(std::string text);

struct BucketNames {
  void Add(const BucketClass& buckets) {
    names.insert(names.end(), buckets.names.begin(), buckets.names.end());
    count += buckets.count;
  }
  bool is_one() const { return count == 1 && (names.empty() || !names.front().empty()); }
  std::string Say() const { return count == 0 ? "" : SayBuckets(names, count); }
  // As the argument of a proposed command.
  std::string Argument() const {
    return is_one() && !names.empty() && !names.front().starts_with('-') ? names.front() : "NAME";
  }

  std::vector<std::string> names;
  size_t count = 0;
};

}  // namespace eddy::insight

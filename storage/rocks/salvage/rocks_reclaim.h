// What a column family whose tables have partly rotted still says of a range of keys, brought to
// another one that has its sound tables alone (storage/rocks/salvage/rocks_salvage.h): that one
// lacks what the bad tables added, and shows what they had replaced or removed.
#pragma once

#include <set>
#include <string>
#include <vector>

#include <rocksdb/db.h>

#include "base/status.h"
#include "storage/damage.h"
#include "storage/engine.h"

namespace eddy::storage {

// Keys from `first` to `last`, both included.
struct KeyRange {
  std::string first;
  std::string last;
};

// The ranges of these tables, those that overlap joined.
std::vector<KeyRange> Disjoint(const std::vector<rocksdb::LiveFileMetaData>& tables);

// The ranges of tokens that these keys of a space lie in.
void AddRanges(Space space, const KeyRange& keys, std::set<TokenRange>* ranges);

// Makes the rows of `to` in this range those of `from`. Those of which `from` cannot say what they
// are go; `*lost`: the ranges of tokens in which some have, or may have. Not durable.
[[nodiscard]] Status Reclaim(rocksdb::DB* db, Space space, const KeyRange& keys,
                             const std::vector<rocksdb::LiveFileMetaData>& bad_tables,
                             rocksdb::ColumnFamilyHandle* from, rocksdb::ColumnFamilyHandle* to,
                             std::set<TokenRange>* lost);

}  // namespace eddy::storage

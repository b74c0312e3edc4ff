// What the conditions of a statement say about keys. The functions require trees as
// TermReader::Condition gives them, and refuse a key value of the wrong type or length. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "model/tables/expression.h"
#include "model/tables/item_key.h"
#include "server/api/dynamodb/requests/api_error.h"

namespace eddy::dynamodb::partiql {

inline constexpr size_t kPartitionsMax = 50;

// If an equality is given for each attribute of the key, removes those from the conditions and
// returns the key's attributes.
std::optional<std::string> TakeKey(const tables::KeySchema& keys,
                                   std::vector<tables::Expression>* conditions,
                                   Validation* validation);

struct Partition {
  std::string key;                            // encoded
  std::vector<tables::KeyRange> ranges = {};  // ascending and disjoint
};
// Where the items are for which the condition can hold, ascending by partition key. Others may be
// there too, so the condition is still needed as a filter. nullopt: they can be anywhere.
std::optional<std::vector<Partition>> PartitionsToRead(const tables::KeySchema& keys,
                                                       const tables::Expression& condition,
                                                       Validation* validation);

}  // namespace eddy::dynamodb::partiql

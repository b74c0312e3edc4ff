// The parts of EDDY.DUMP and EDDY.LOAD, for collections that are copied a slice at a time. Pure.
//
//   the reply of a dump:   type expires-ms element*
//   the words of a load:   EDDY.LOAD type expires-ms element*
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "model/types/elements.h"
#include "model/types/reply.h"

namespace eddy::types {

inline constexpr size_t kLoadHeadWords = 3;

// A member of a sorted set has its score, an element of a stream its value, and a field of a hash
// its value and expiry.
size_t WordsOfElement(Type type);

void WriteDumpHead(Type type, WallTime expires_at, size_t elements, ReplyWriter* reply);
void WriteDumpedElement(Type type, const Elements::Element& element, ReplyWriter* reply);

// Adds elements to a collection of this type. `position`: of the next element of a list.
void LoadElements(Type type, std::span<const std::string_view> words, std::string* position,
                  Elements* key);
WallTime ExpiryOfLoad(int64_t expires_ms);

}  // namespace eddy::types

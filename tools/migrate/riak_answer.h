// What Riak's HTTP API answers to a get, and to a question for names. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/export/json_lines.h"
#include "tools/migrate/http_client.h"

namespace eddy::tools {

// What objects have that is not imported, such as "links", and how often.
using RiakOmissions = std::map<std::string, uint64_t>;

// The values of an object, decompressed: of several siblings the one that was written last comes
// last. None: Riak has a tombstone for it. kUnavailable: Riak could not read it now, or found
// nothing at all; kUnsupported: it is a data type, or not as documented.
[[nodiscard]] Result<std::vector<Entry::Value>> ValuesOf(HttpAnswer answer, RiakOmissions* omitted);
// "riak_counter", "riak_set" and so on; empty for an ordinary object.
std::string DataTypeOf(const HttpAnswer& answer);

// {"keys":["a",..]}, as often as it comes; `member`: "keys" or "buckets".
[[nodiscard]] Result<std::vector<std::string>> NamesIn(std::string_view body,
                                                       const std::string& member);

// The length of the first object of a listing; 0 if it has not arrived completely.
size_t FirstObjectBytes(std::string_view body);

}  // namespace eddy::tools

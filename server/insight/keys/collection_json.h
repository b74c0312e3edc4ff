// Redis's collections as JSON, as eddyctl and the HTTP API show them:
//
//   hash         {"apples":"2","pears":"1"}
//   set, list    ["apples","pears"]
//   sorted set   [["ann",5],["bob",7.5],["cleo","inf"]]
//   stream       {"last_id":"7-0","entries":[{"id":"7-0","fields":[["fruit","apples"]]}],
//                 "groups":[{"name":"workers","last_delivered_id":"7-0","consumers":1,
//                            "pending":1}]}
//   HyperLogLog  {"count":2}
//
// Bytes that are no text stand as {"base64":"/wE="}. Where the name of a field is none, the hash is
// a list of [name, value], as it always is in an export. Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "model/types/collection.h"

namespace eddy::insight {

// UTF-8 without control characters other than tab and line ends: in JSON each would become six.
bool IsText(std::string_view bytes);

enum class HashAs : uint8_t { kObject, kPairs };
// kPairs is the lossless form of an export: streams and HyperLogLogs keep their stored parts.
// As pairs, a field that expires has the moment as its third, in milliseconds since 1970.
nlohmann::ordered_json ToJson(const types::Collection& collection, HashAs hash = HashAs::kObject);

}  // namespace eddy::insight

// What other commands need of the walk over the keys of a database (resp_walk.cc).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "server/api/front.h"

namespace eddy::server {

struct RespKeyCount {
  int64_t keys = 0;
  int64_t expires = 0;  // of them, those with an expiry
  int64_t bytes = 0;    // as bytes_max counts them
};

// Counts the keys of a database as DBSIZE does. `counted` is called once, with nothing where too
// few nodes answer; not at all where the node stops first.
using RespCounted = std::move_only_function<void(std::optional<RespKeyCount> count)>;
void RespCountKeys(Front* front, uint32_t database, RespCounted counted);

// A listing begins again when its database gets another leader, but only so often.
inline constexpr int kRespListingTriesMax = 8;
inline constexpr std::string_view kRespListingFailed =
    "TRYAGAIN nothing done: the database's leader or keys changed too often; try again, or use "
    "SCAN";

struct RespCall;
// The arguments of SCAN; nullopt: they are wrong, and the call is answered.
struct RespScan {
  uint64_t cursor = 0;
  std::string pattern = "*";
  std::string type = {};  // empty: any
  std::optional<size_t> count = {};
};
std::optional<RespScan> RespReadScan(const RespCall& call);
// Whether the arguments are those of FLUSHDB and FLUSHALL.
bool RespIsFlush(const RespCall& call);
// Puts such a command into the history of the node behind `front`.
void RespNoteFlush(const RespCall& call, Front* front);

}  // namespace eddy::server

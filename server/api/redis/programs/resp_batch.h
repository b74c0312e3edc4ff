// A batch is one request to the leader of a replicated log that holds consecutive commands,
// transactions and scripts of one connection. The leader runs them in order, and may stop between
// two of them. It runs a batch that names a predecessor only if that has run to its end, and one
// with RespProgram::watched only if EDDY.REVISION or EXISTS of each key still gives that state.
// In a cache it also stops once it has added more than RespProgram::reserved_bytes allows.
//
//   part  = words(program) | words(key command)      in RespProgram::parts
//   reply = "=" bytes*                               one reply for each part that has run
//
// Any other reply means that nothing was done. Pure, except for the clock that limits scripts.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/commands/programs/program.h"
#include "wire/client_message.h"

namespace eddy::server {

struct RespProgram;
struct RespProgramHost;

struct RespBatchLimits {
  // Each key of a program counts as this many bytes, which bounds the keys of a batch.
  static constexpr size_t kBytesOfKey = 256;
  // Of the commands and their expected replies. Both are replicated, because a resent batch has to
  // return what it saw the first time.
  static constexpr size_t kBytesMax = size_t{1} << 20;

  size_t parts_max = 256;
  // A larger command fills most of a vote by itself.
  size_t part_bytes_max = 2 * kBytesMax;
  // The last part may exceed these two.
  size_t bytes_max = kBytesMax;
  size_t reply_bytes_max = kBytesMax;
  size_t in_flight_max = 4;  // batches of one connection

  // For a database with a size limit, whether it evicts keys or not.
  bool is_cache = false;
  size_t bytes_of_command = 0;  // besides its key and its words
  // Its leader publishes the keyspace events of batches only.
  bool takes_all_writes = false;
  bool evicts = false;

  size_t reserved_bytes_max() const { return bytes_max / 2; }
};

// The whole reply of a batch whose watched keys have changed.
inline constexpr std::string_view kRespBatchAborted = "*-1\r\n";

// Its reply is RESP.
std::string RespBatchPartOf(const RespProgram& program);
// Requires a get, a put or an edit. Its reply is that of a command (model/types/reply.h).
std::string RespBatchPartOf(const wire::ClientRequest& request);
// The replies of the parts that have run, borrowed from the reply of their batch.
std::vector<std::string_view> RespRepliesInBatch(std::string_view reply);

// At the leader.
node::ProgramOutput RunRespBatch(const RespProgramHost& host, const node::ProgramInput& input,
                                 const RespProgram& batch);

}  // namespace eddy::server

// What EXEC and EVAL bring to the first owner of their keys
// (node/features/commands/programs/program.h): commands of this door, run one after the other by
// their own handlers on a front that answers from what the keys hold.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/commands/programs/program.h"
#include "server/api/front.h"
#include "server/api/redis/programs/resp_scripts.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_call.h"
#include "server/auth/authority.h"

namespace eddy::server {

// A key that must be as it was when its client looked: by EDDY.REVISION.
struct RespWatched {
  std::string key;
  std::string state;
};

// What KEYS has found just before the program runs: it cannot look for them itself.
struct RespListed {
  std::string pattern;
  std::vector<std::string> keys;
  uint64_t listing = 0;  // as in RespKeysListed
  int tries = 1;         // stays on the client's node
};

// Takes a program without keys to the leader of a replicated log.
inline constexpr std::string_view kRespAnyKey = "*";

// For a client that tracks with NOLOOP, and for the scripts of other tracking clients
// (server/api/redis/pubsub/own_writes.h).
struct RespDigested {
  std::vector<std::string> keys = {};  // the reply begins with their digests
  // These stay on the client's node.
  uint64_t client = 0;
  bool needs_history = false;
  // Without NOLOOP, for each key: whether the client may have cached it before.
  std::vector<bool> were_read = {};
};

struct RespProgram {
  RespVersion version = RespVersion::k2;
  uint32_t database = 0;
  // Whose rights the commands of a script are held to.
  std::string user;
  std::string from;
  bool is_transaction = false;  // answers an array; otherwise one reply after the other
  std::vector<RespWatched> watched = {};
  std::vector<std::string> commands = {};  // packed
  std::vector<RespListed> listed = {};
  RespDigested digested = {};
  // For a tracking client: the reply begins with RespReadsLine. The value stays on its node.
  std::optional<RespTracking::ScriptStart> tracked = {};
  bool peeks = false;                   // answers as it would, and changes nothing
  bool may_block = false;               // its batch stops before it if it would have to wait
  bool may_grow = true;                 // false by node::kNoGrowthMark, which Pack omits
  bool has_steps = false;               // its sender, of format 15, goes key by key after kTooLarge
  std::vector<std::string> parts = {};  // of a batch, which has no commands (resp_batch.h)
  // In a database with a size limit: what it may add beyond its own size. It is packed as
  // node::kReserveMark.
  std::optional<uint32_t> reserved_bytes = {};
  // With a replicated log, as in node::ProgramOutput::id. It runs only if the program `after` has.
  uint64_t id = 0;
  uint64_t after = 0;
  // Not 0: it only gives this group a place (server/api/redis/pubsub/subscription_queue.h).
  uint64_t subscriptions = 0;
  // The script that its only command names. It stays on the client's node.
  std::shared_ptr<const RespCachedScript> named = {};
  // Of a transaction that changes more than keys, so that later commands must wait for it. The
  // client's node calls it if the transaction has run.
  std::function<void()> on_commit = nullptr;

  std::string Pack() const;
  static std::optional<RespProgram> Unpack(std::string_view packed);
};

// One EVAL, EVALSHA or FCALL.
struct RespScriptCall {
  std::string packed;
  std::shared_ptr<const RespCachedScript> named = {};  // null: `packed` has the source
  std::vector<std::string> keys = {};

  size_t bytes() const { return packed.size() + (named ? named->source.size() : 0); }
};

// What a program runs in besides its keys; borrowed.
struct RespProgramHost {
  Front* front;
  RespClients* clients;
  Authority* authority;
};

// The node's runner.
node::ProgramOutput RunRespProgram(const RespProgramHost& host, const node::ProgramInput& input);
// Its part for a program that is no batch, and whose turn has come.
node::ProgramOutput RunRespCommands(const RespProgramHost& host, const node::ProgramInput& input,
                                    const RespProgram& program);
// The Overlay::added_bytes at which a program that begins now has used up its reserved bytes.
int64_t RespAddedBytesMax(const node::ProgramInput& input, const RespProgram& program);
// The node does nothing else while it runs commands and scripts that have come together.
inline constexpr Duration kRespBatchTimeMax = std::chrono::milliseconds(100);

// Whether that is the whole reply of a program which has failed for the size of its true reply.
bool RespSaysReplyIsTooLarge(std::string_view reply);
// The whole reply of several scripts that are no transaction: nothing was done, and each is to come
// by itself.
inline constexpr std::string_view kRespOneByOne = "-EDDYALONE\r\n";
// The whole reply of a program that names a script which the node lacks: nothing was done.
inline constexpr std::string_view kRespLacksScript = "-EDDYSOURCE\r\n";
// The start of the reply of a script or transaction that has added more than it has reserved:
// nothing was done. The number of bytes follows.
inline constexpr std::string_view kRespReserveMore = "-EDDYRESERVE ";
// The whole reply of a program whose predecessor is not known to have run: nothing was done.
inline constexpr std::string_view kRespTooEarly = "-EDDYEARLY\r\n";
// Of its reply: the keys of this pattern are to be listed, and it is to run again with them.
std::optional<std::string> RespPatternLackingIn(std::string_view reply);

// The start of a reply: for each digested key, what kDigestCommand answered before and after. With
// RespProgram::tracked, a last word has a '1' for each key that was written after a read of it.
std::string RespDigestsLine(std::span<const std::string> digests);

// The start of a reply, before that: the keys that scripts have read without declaring them.
std::string RespReadsLine(const std::set<std::string>& keys);

// Of the client of this call.
RespProgram RespProgramOf(const RespCall& call, RespProgram program);
bool RespLieTogether(uint32_t database, const std::vector<std::string>& keys);
// What brings it to the first owner of its keys.
wire::ClientRequest RespRequestOf(const RespProgram& program, const std::vector<std::string>& keys);
wire::ClientRequest RespRequestOfViews(const RespProgram& program,
                                       std::span<const std::string_view> keys);

// Whether a command may be part of a transaction or a script: what is about keys, and a few others.
bool RespIsForPrograms(const RespCommand& command);
// Of those, the ones that a script may not call.
bool RespIsOnlyForTransactions(const RespCommand& command);
bool RespIsScript(const RespCommand& command);
// Whether it needs a RespListed there.
bool RespWalksKeys(const RespCommand& command);

// Brings it to the first owner of its keys, and answers the call. Keys that are not named are found
// out; all must lie together.
void RespRunProgram(const RespCall& call, RespProgram program, std::vector<std::string> keys);
using RespStepsOfProgram =
    std::function<RespPipeline::Steps(RespProgram, std::vector<std::string>)>;
// Runs it in a batch if it can, and otherwise by `alone`. Requires a program of RespProgramOf.
// `prefers_alone`: a batch is worthwhile only with other commands.
void RespRunInOrder(const RespCall& call, RespProgram program, std::vector<std::string> keys,
                    const RespStepsOfProgram& alone, bool prefers_alone = false);
// Whether the command only reads, removes or publishes.
bool RespNeedsNoRoom(const RespCall& call);
// The steps of RespRunProgram, for a program of RespProgramOf.
RespSteps RespBringProgram(RespSteps::Way way, RespProgramHost host, RespProgram program,
                           std::vector<std::string> keys);
// Runs a write of a client that tracks with NOLOOP as a program, which tells what it has written.
// False: the call is not such a write, or has to be left to its handler.
bool RespRunOwnWrite(const RespCall& call);
// A script, which shares its time with those around it in a pipeline (resp_script_batch.cc).
void RespRunScript(const RespCall& call, std::string packed, std::vector<std::string> keys,
                   std::shared_ptr<const RespCachedScript> named = {});

}  // namespace eddy::server

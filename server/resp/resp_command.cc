#include "server/resp/resp_command.h"

#include <algorithm>
#include <array>
#include <optional>
#include <unordered_map>

#include <fmt/format.h>

#include "base/text.h"
#include "server/resp/resp_handlers.h"
#include "server/resp/resp_other_commands.h"
#include "server/resp/resp_secrets.h"

namespace eddy::server {

namespace {

using enum RespCommand::Flag;

// Answered by the door itself, whatever the state of the node.
constexpr uint16_t kDoor = kLoading | kStale;
constexpr uint16_t kRead = kReadOnly | kFast;
constexpr uint16_t kStore = kWrite | kDenyOom;

// A container has the flags of none.
constexpr uint16_t kNoFlags = 0;

constexpr auto kCommands = std::to_array<RespCommand>({
    {"ACL", -2, kNoFlags, 0, 0, 0, nullptr, "server", "6.0.0", "Manages users and permissions."},
    {"ACL|CAT", -2, kDoor, 0, 0, 0, RespRunAclCat, "server", "6.0.0",
     "Lists the ACL categories, or the commands in one."},
    {"ACL|DELUSER", -3, kDoor | kAdmin, 0, 0, 0, RespRunAclDelUser, "server", "6.0.0",
     "Deletes users on all nodes."},
    {"ACL|DRYRUN", -4, kDoor | kAdmin, 0, 0, 0, RespRunAclDryRun, "server", "7.0.0",
     "Tests whether a user may run a command."},
    {"ACL|GENPASS", -2, kDoor, 0, 0, 0, RespRunAclGenPass, "server", "6.0.0",
     "Generates a random password."},
    {"ACL|GETUSER", 3, kDoor | kAdmin, 0, 0, 0, RespRunAclGetUser, "server", "6.0.0",
     "Returns the rules of a user."},
    {"ACL|LIST", 2, kDoor | kAdmin, 0, 0, 0, RespRunAclList, "server", "6.0.0",
     "Lists all users with their rules."},
    {"ACL|LOG", -2, kDoor | kAdmin, 0, 0, 0, RespRunAclLog, "server", "6.0.0",
     "Lists recent access denials on this node."},
    {"ACL|SETUSER", -3, kDoor | kAdmin, 0, 0, 0, RespRunAclSetUser, "server", "6.0.0",
     "Creates or changes a user on all nodes."},
    {"ACL|USERS", 2, kDoor | kAdmin, 0, 0, 0, RespRunAclUsers, "server", "6.0.0",
     "Lists the names of all users."},
    {"ACL|WHOAMI", 2, kDoor, 0, 0, 0, RespRunAclWhoAmI, "server", "6.0.0",
     "Returns the user of this connection."},
    {"APPEND", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "string", "2.0.0",
     "Appends to a string, creating the key if necessary."},
    {"ASKING", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Has no effect, because every node accepts every command."},
    {"AUTH", -2, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunAuth, "connection", "1.0.0",
     "Authenticates the connection."},
    {"BITCOUNT", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "bitmap", "2.6.0",
     "Counts the set bits of a string."},
    {"BITFIELD", -2, kStore | kShows, 1, 1, 1, RespRunOnKey, "bitmap", "3.2.0",
     "Reads, sets and increments integer fields within a string."},
    {"BITFIELD_RO", -2, kRead, 1, 1, 1, RespRunOnKey, "bitmap", "6.0.0",
     "Reads integer fields within a string."},
    {"BITOP", -4, kStore | kCombines, 2, -1, 1, RespRunBitOp, "bitmap", "2.6.0",
     "Stores the result of a bitwise operation on strings."},
    {"BITPOS", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "bitmap", "2.8.7",
     "Returns the position of the first set or clear bit."},
    {"BLMOVE", 6, kStore | kHandsOn | kShows | kBlocks, 1, 2, 1, RespRunBlocking, "list", "6.2.0",
     "Like LMOVE, but blocks until an element is available."},
    {"BLMPOP", -5, kWrite | kShows | kBlocks, 0, 0, 0, RespRunBlocking, "list", "7.0.0",
     "Like LMPOP, but blocks until an element is available.", 2},
    {"BLPOP", -3, kWrite | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "list", "2.0.0",
     "Pops the head of the first non-empty list, blocking until there is one."},
    {"BRPOP", -3, kWrite | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "list", "2.0.0",
     "Pops the tail of the first non-empty list, blocking until there is one."},
    {"BRPOPLPUSH", 4, kStore | kHandsOn | kShows | kBlocks, 1, 2, 1, RespRunBlocking, "list",
     "2.2.0", "Like RPOPLPUSH, but blocks until an element is available."},
    {"BZMPOP", -5, kWrite | kShows | kBlocks, 0, 0, 0, RespRunBlocking, "sorted-set", "7.0.0",
     "Like ZMPOP, but blocks until a member is available.", 2},
    {"BZPOPMAX", -3, kWrite | kFast | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "sorted-set",
     "5.0.0", "Pops the member with the highest score, blocking until there is one."},
    {"BZPOPMIN", -3, kWrite | kFast | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "sorted-set",
     "5.0.0", "Pops the member with the lowest score, blocking until there is one."},
    {"CLIENT", -2, kNoFlags, 0, 0, 0, nullptr, "connection", "2.4.0",
     "Manages client connections."},
    {"CLIENT|CACHING", 3, kDoor, 0, 0, 0, RespRunClientCaching, "connection", "6.0.0",
     "Turns key tracking on or off for the next command."},
    {"CLIENT|GETNAME", 2, kDoor, 0, 0, 0, RespRunClientGetName, "connection", "2.6.9",
     "Returns the name of this connection."},
    {"CLIENT|GETREDIR", 2, kDoor, 0, 0, 0, RespRunClientGetRedir, "connection", "6.0.0",
     "Returns the id of the client that receives invalidations."},
    {"CLIENT|ID", 2, kDoor, 0, 0, 0, RespRunClientId, "connection", "5.0.0",
     "Returns the id of this connection."},
    {"CLIENT|INFO", 2, kDoor, 0, 0, 0, RespRunClientInfo, "connection", "6.2.0",
     "Describes this connection."},
    {"CLIENT|KILL", -3, kDoor | kAdmin, 0, 0, 0, RespRunClientKill, "connection", "2.4.0",
     "Closes connections to this node."},
    {"CLIENT|LIST", -2, kDoor | kAdmin, 0, 0, 0, RespRunClientList, "connection", "2.4.0",
     "Lists the connections to this node."},
    {"CLIENT|NO-EVICT", 3, kDoor | kAdmin, 0, 0, 0, RespRunClientNoEvict, "connection", "7.0.0",
     "Accepted for compatibility; has no effect."},
    {"CLIENT|NO-TOUCH", 3, kDoor, 0, 0, 0, RespRunClientNoTouch, "connection", "7.2.0",
     "Accepted for compatibility; has no effect."},
    {"CLIENT|SETINFO", 4, kDoor, 0, 0, 0, RespRunClientSetInfo, "connection", "7.2.0",
     "Sets the name or version of the client library."},
    {"CLIENT|SETNAME", 3, kDoor, 0, 0, 0, RespRunClientSetName, "connection", "2.6.9",
     "Names this connection."},
    {"CLIENT|TRACKING", -3, kDoor, 0, 0, 0, RespRunClientTracking, "connection", "6.0.0",
     "Turns invalidations for client-side caching on or off."},
    {"CLIENT|TRACKINGINFO", 2, kDoor, 0, 0, 0, RespRunClientTrackingInfo, "connection", "6.2.0",
     "Describes the tracking settings of this connection."},
    {"CLIENT|UNBLOCK", -3, kDoor | kAdmin, 0, 0, 0, RespRunClientUnblock, "connection", "5.0.0",
     "Unblocks a client that waits in a blocking command."},
    {"CLUSTER", -2, kNoFlags, 0, 0, 0, nullptr, "cluster", "3.0.0",
     "Describes the ring in Redis Cluster's formats."},
    {"CLUSTER|COUNTKEYSINSLOT", 3, kNoFlags, 0, 0, 0, RespRunClusterCountKeysInSlot, "cluster",
     "3.0.0", "Counts the keys in a hash slot."},
    {"CLUSTER|GETKEYSINSLOT", 4, kNoFlags, 0, 0, 0, RespRunClusterGetKeysInSlot, "cluster", "3.0.0",
     "Returns keys of a hash slot."},
    {"CLUSTER|INFO", 2, kDoor, 0, 0, 0, RespRunClusterInfo, "cluster", "3.0.0",
     "Returns the state of the cluster."},
    {"CLUSTER|KEYSLOT", 3, kDoor, 0, 0, 0, RespRunClusterKeySlot, "cluster", "3.0.0",
     "Returns the hash slot of a key."},
    {"CLUSTER|MYID", 2, kDoor, 0, 0, 0, RespRunClusterMyId, "cluster", "3.0.0",
     "Returns the id of this node."},
    {"CLUSTER|NODES", 2, kDoor, 0, 0, 0, RespRunClusterNodes, "cluster", "3.0.0",
     "Lists the nodes and the hash slots that each leads."},
    {"CLUSTER|SHARDS", 2, kDoor, 0, 0, 0, RespRunClusterShards, "cluster", "7.0.0",
     "Lists the hash slots, grouped by their replicas."},
    {"CLUSTER|SLOTS", 2, kDoor, 0, 0, 0, RespRunClusterSlots, "cluster", "3.0.0",
     "Lists the replicas of each range of hash slots."},
    {"COMMAND", -1, kDoor, 0, 0, 0, RespRunCommand, "server", "2.8.13", "Describes all commands."},
    {"COMMAND|COUNT", 2, kDoor, 0, 0, 0, RespRunCommandCount, "server", "2.8.13",
     "Returns the number of commands."},
    {"COMMAND|DOCS", -2, kDoor, 0, 0, 0, RespRunCommandDocs, "server", "7.0.0",
     "Returns the documentation of commands."},
    {"COMMAND|GETKEYS", -3, kDoor, 0, 0, 0, RespRunCommandGetKeys, "server", "2.8.13",
     "Extracts the keys from a command."},
    {"COMMAND|INFO", -2, kDoor, 0, 0, 0, RespRunCommandInfo, "server", "2.8.13",
     "Describes the given commands."},
    {"COMMAND|LIST", -2, kDoor, 0, 0, 0, RespRunCommandList, "server", "7.0.0",
     "Lists the names of the commands."},
    {"CONFIG", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.0.0",
     "Reads and changes Redis-style settings."},
    {"CONFIG|GET", -3, kDoor | kAdmin, 0, 0, 0, RespRunConfigGet, "server", "2.0.0",
     "Returns settings under their Redis names."},
    {"CONFIG|RESETSTAT", 2, kDoor | kAdmin, 0, 0, 0, RespRunConfigResetStat, "server", "2.0.0",
     "Resets the statistics of this node."},
    {"CONFIG|SET", -4, kDoor | kAdmin, 0, 0, 0, RespRunConfigSet, "server", "2.0.0",
     "Configures keyspace events on all nodes, or SLOWLOG and LATENCY on this one."},
    {"COPY", -3, kStore | kHandsOn, 1, 2, 1, RespRunCopy, "generic", "6.2.0", "Copies a key."},
    {"DBSIZE", 1, kRead, 0, 0, 0, RespRunDbSize, "server", "1.0.0",
     "Returns the number of keys, estimated above 10,000."},
    {"DECR", 2, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Decrements an integer by one."},
    {"DECRBY", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Decrements an integer by a given amount."},
    {"DEL", -2, kWrite, 1, -1, 1, RespRunDel, "generic", "1.0.0", "Deletes keys."},
    {"DELEX", -2, kWrite | kFast, 1, 1, 1, RespRunOnKey, "string", "8.4.0",
     "Deletes a key if its value meets a condition."},
    {"DELIFEQ", 3, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "9.0.0",
     "Deletes a key if it has this value."},
    {"DIGEST", 2, kRead, 1, 1, 1, RespRunOnKey, "string", "8.4.0",
     "Returns the XXH3 hash of a string."},
    {"DISCARD", 1, kDoor | kFast, 0, 0, 0, RespRunDiscard, "transactions", "2.0.0",
     "Discards a transaction."},
    {"DUMP", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Serialises a key for RESTORE on an Eddy cluster."},
    {"ECHO", 2, kDoor | kFast, 0, 0, 0, RespRunEcho, "connection", "1.0.0",
     "Returns its argument."},
    {"EDDY.DEL", -3, kWrite, 2, 2, 1, RespRunEddyDel, "eddy", "0.1.0",
     "Deletes the siblings that a causal context covers, in any bucket."},
    {"EDDY.GET", -3, kReadOnly, 2, 2, 1, RespRunEddyGet, "eddy", "0.1.0",
     "Returns the causal context and the siblings of a key, in any bucket."},
    {"EDDY.LOCK", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "eddy", "0.1.0",
     "Acquires a lock for a time in milliseconds, and returns a fencing token."},
    {"EDDY.PUT", -4, kStore, 2, 2, 1, RespRunEddyPut, "eddy", "0.1.0",
     "Writes a value that replaces the siblings of a causal context, in any bucket."},
    {"EVAL", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "2.6.0", "Runs a script.", 2},
    {"EVALSHA", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "2.6.0",
     "Runs a cached script by its SHA-1.", 2},
    {"EVALSHA_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "Runs a cached read-only script by its SHA-1.", 2},
    {"EVAL_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "Runs a script that only reads.", 2},
    {"EXEC", 1, kNoFlags, 0, 0, 0, RespRunExec, "transactions", "1.2.0", "Runs a transaction."},
    {"EXISTS", -2, kRead, 1, -1, 1, RespRunExists, "generic", "1.0.0",
     "Counts how many of the given keys exist."},
    {"EXPIRE", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "1.0.0",
     "Sets the time to live of a key, in seconds."},
    {"EXPIREAT", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "1.2.0",
     "Sets the expiry of a key to a Unix time in seconds."},
    {"EXPIRETIME", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "7.0.0",
     "Returns the expiry of a key as a Unix time in seconds."},
    {"FCALL", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "7.0.0", "Calls a function.", 2},
    {"FCALL_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "Calls a function that only reads.", 2},
    {"FLUSHALL", -1, kWrite | kDangerous, 0, 0, 0, RespRunFlushAll, "server", "1.0.0",
     "Deletes all keys of all databases."},
    {"FLUSHDB", -1, kWrite | kDangerous, 0, 0, 0, RespRunFlushDb, "server", "1.0.0",
     "Deletes all keys of the current database."},
    {"FUNCTION", -2, kNoFlags, 0, 0, 0, nullptr, "scripting", "7.0.0",
     "Manages function libraries."},
    {"FUNCTION|DELETE", 3, kWrite, 0, 0, 0, RespRunFunctionDelete, "scripting", "7.0.0",
     "Deletes a library on all nodes."},
    {"FUNCTION|DUMP", 2, kDoor, 0, 0, 0, RespRunFunctionDump, "scripting", "7.0.0",
     "Serialises all libraries for FUNCTION RESTORE."},
    {"FUNCTION|FLUSH", -2, kWrite, 0, 0, 0, RespRunFunctionFlush, "scripting", "7.0.0",
     "Deletes all libraries on all nodes."},
    {"FUNCTION|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "scripting", "7.0.0",
     "Lists the subcommands."},
    {"FUNCTION|KILL", 2, kDoor, 0, 0, 0, RespRunScriptKill, "scripting", "7.0.0",
     "Has no effect, because functions stop at their time limit."},
    {"FUNCTION|LIST", -2, kDoor, 0, 0, 0, RespRunFunctionList, "scripting", "7.0.0",
     "Lists the libraries and their functions."},
    {"FUNCTION|LOAD", -3, kStore, 0, 0, 0, RespRunFunctionLoad, "scripting", "7.0.0",
     "Adds or replaces a library on all nodes."},
    {"FUNCTION|RESTORE", -3, kStore, 0, 0, 0, RespRunFunctionRestore, "scripting", "7.0.0",
     "Loads libraries from the output of FUNCTION DUMP."},
    {"FUNCTION|STATS", 2, kDoor, 0, 0, 0, RespRunFunctionStats, "scripting", "7.0.0",
     "Returns the number of libraries and functions."},
    {"GEOADD", -5, kStore, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "Adds members with coordinates, or updates them."},
    {"GEODIST", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "Returns the distance between two members."},
    {"GEOHASH", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "Returns the geohashes of members."},
    {"GEOPOS", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "Returns the longitude and latitude of members."},
    {"GEORADIUS", -6, kStore | kMayStore, 1, 1, 1, RespRunGeoRadius, "geo", "3.2.0",
     "Returns or stores the members within a radius of a point."},
    {"GEORADIUSBYMEMBER", -5, kStore | kMayStore, 1, 1, 1, RespRunGeoRadius, "geo", "3.2.0",
     "Returns or stores the members within a radius of a member."},
    {"GEORADIUSBYMEMBER_RO", -5, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.10",
     "Returns the members within a radius of a member."},
    {"GEORADIUS_RO", -6, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.10",
     "Returns the members within a radius of a point."},
    {"GEOSEARCH", -7, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "6.2.0",
     "Returns the members within a circle or a box."},
    {"GEOSEARCHSTORE", -8, kStore | kCombines, 1, 2, 1, RespRunStoreFound, "geo", "6.2.0",
     "Stores the members within a circle or a box."},
    {"GET", 2, kRead, 1, 1, 1, RespRunGet, "string", "1.0.0", "Returns the value of a key."},
    {"GETBIT", 3, kRead, 1, 1, 1, RespRunOnKey, "bitmap", "2.2.0", "Returns one bit of a string."},
    {"GETDEL", 2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "6.2.0",
     "Returns the value of a key and deletes the key."},
    {"GETEX", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "6.2.0",
     "Returns the value of a key and changes its expiry."},
    {"GETRANGE", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "string", "2.4.0", "Returns a substring."},
    {"GETSET", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Sets a key and returns its previous value."},
    {"HDEL", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Deletes fields."},
    {"HELLO", -1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunHello, "connection", "6.0.0",
     "Selects the protocol version, and optionally authenticates."},
    {"HEXISTS", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Tests whether a field exists."},
    {"HEXPIRE", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Sets the time to live of fields, in seconds."},
    {"HEXPIREAT", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Sets the expiry of fields to a Unix time in seconds."},
    {"HEXPIRETIME", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Returns the expiry of fields as a Unix time in seconds."},
    {"HGET", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Returns the value of a field."},
    {"HGETALL", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Returns all fields and values."},
    {"HINCRBY", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Increments the integer in a field."},
    {"HINCRBYFLOAT", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "hash", "2.6.0",
     "Increments a field by a floating-point amount."},
    {"HKEYS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Returns the names of all fields."},
    {"HLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Returns the number of fields."},
    {"HMGET", -3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Returns the values of several fields."},
    {"HMSET", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Sets fields."},
    {"HPERSIST", -5, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Removes the expiry of fields."},
    {"HPEXPIRE", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Sets the time to live of fields, in milliseconds."},
    {"HPEXPIREAT", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Sets the expiry of fields to a Unix time in milliseconds."},
    {"HPEXPIRETIME", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Returns the expiry of fields as a Unix time in milliseconds."},
    {"HPTTL", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Returns the time to live of fields, in milliseconds."},
    {"HRANDFIELD", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "6.2.0", "Returns random fields."},
    {"HSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.8.0",
     "Iterates over fields and values."},
    {"HSET", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Sets fields."},
    {"HSETNX", 4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Sets a field if it does not exist."},
    {"HSTRLEN", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "3.2.0",
     "Returns the length of a field's value."},
    {"HTTL", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Returns the time to live of fields, in seconds."},
    {"HVALS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Returns the values of all fields."},
    {"INCR", 2, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Increments an integer by one."},
    {"INCRBY", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Increments an integer by a given amount."},
    {"INCRBYFLOAT", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "2.6.0",
     "Increments a number by a floating-point amount."},
    {"INFO", -1, kDoor | kDangerous, 0, 0, 0, RespRunInfo, "server", "1.0.0",
     "Returns information and statistics about this node."},
    {"KEYS", 2, kReadOnly | kDangerous, 0, 0, 0, RespRunKeys, "generic", "1.0.0",
     "Returns all keys that match a pattern."},
    {"LATENCY", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.8.13",
     "Inspects command latency on this node."},
    {"LATENCY|DOCTOR", 2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyDoctor, "server", "2.8.13",
     "Returns a latency report as text."},
    {"LATENCY|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "2.8.13", "Lists the subcommands."},
    {"LATENCY|HISTOGRAM", -2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyHistogram, "server", "7.0.0",
     "Returns latency histograms of commands."},
    {"LATENCY|HISTORY", 3, kDoor | kAdmin, 0, 0, 0, RespRunLatencyHistory, "server", "2.8.13",
     "Returns the latency samples of an event."},
    {"LATENCY|LATEST", 2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyLatest, "server", "2.8.13",
     "Returns the latest latency sample of each event."},
    {"LATENCY|RESET", -2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyReset, "server", "2.8.13",
     "Clears latency samples."},
    {"LCS", -3, kReadOnly, 1, 2, 1, RespRunLcs, "string", "7.0.0",
     "Returns the longest common subsequence of two strings."},
    {"LINDEX", 3, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Returns the element at an index."},
    {"LINSERT", 5, kStore, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Inserts an element before or after another."},
    {"LLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "Returns the length of a list."},
    {"LMOVE", 5, kStore | kHandsOn | kShows, 1, 2, 1, RespRunLMove, "list", "6.2.0",
     "Moves an element from one list to another."},
    {"LMPOP", -4, kWrite | kShows, 0, 0, 0, RespRunMPop, "list", "7.0.0",
     "Pops elements from the first non-empty list.", 1},
    {"LPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Pops elements from the head of a list."},
    {"LPOS", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "6.0.6",
     "Returns the index of an element."},
    {"LPUSH", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Pushes elements onto the head of a list."},
    {"LPUSHX", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Pushes elements onto the head of a list if the list exists."},
    {"LRANGE", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Returns a range of elements."},
    {"LREM", 4, kWrite, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Removes elements that equal a value."},
    {"LSET", 4, kStore, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "Sets the element at an index."},
    {"LTRIM", 4, kWrite, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Removes all elements outside a range."},
    {"MEMORY", -2, kNoFlags, 0, 0, 0, nullptr, "server", "4.0.0", "Inspects memory use."},
    {"MEMORY|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "4.0.0", "Lists the subcommands."},
    {"MEMORY|USAGE", -3, kReadOnly, 2, 2, 1, RespRunAboutKey, "server", "4.0.0",
     "Estimates the bytes that a key takes on each replica."},
    {"MGET", -2, kRead, 1, -1, 1, RespRunMGet, "string", "1.0.0",
     "Returns the values of several keys."},
    {"MONITOR", 1, kDoor | kAdmin, 0, 0, 0, RespRunMonitor, "server", "1.0.0",
     "Streams every command that this node receives."},
    {"MOVE", 3, kWrite | kFast | kShows, 1, 1, 1, RespRunMove, "generic", "1.0.0",
     "Moves a key to another database."},
    {"MSET", -3, kStore, 1, -1, 2, RespRunMSet, "string", "1.0.1",
     "Sets several keys. Not atomic."},
    {"MSETNX", -3, kStore, 1, -1, 2, RespRunMSetNx, "string", "1.0.1",
     "Sets several keys if none of them exists. Not atomic."},
    {"MULTI", 1, kDoor | kFast, 0, 0, 0, RespRunMulti, "transactions", "1.2.0",
     "Begins a transaction."},
    {"OBJECT", -2, kNoFlags, 0, 0, 0, nullptr, "generic", "2.2.3", "Inspects keys."},
    {"OBJECT|ENCODING", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "Returns the encoding that Redis would use for the value."},
    {"OBJECT|FREQ", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "4.0.0",
     "Returns an error, because Eddy does not track access frequency."},
    {"OBJECT|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "generic", "6.2.0", "Lists the subcommands."},
    {"OBJECT|IDLETIME", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "Returns the seconds since the key was last written."},
    {"OBJECT|REFCOUNT", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "Returns 1 for an existing key."},
    {"PERSIST", 2, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.2.0",
     "Removes the expiry of a key."},
    {"PEXPIRE", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Sets the time to live of a key, in milliseconds."},
    {"PEXPIREAT", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Sets the expiry of a key to a Unix time in milliseconds."},
    {"PEXPIRETIME", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "7.0.0",
     "Returns the expiry of a key as a Unix time in milliseconds."},
    {"PFADD", -2, kStore | kFast, 1, 1, 1, RespRunOnKey, "hyperloglog", "2.8.9",
     "Adds elements to a HyperLogLog."},
    {"PFCOUNT", -2, kReadOnly, 1, -1, 1, RespRunPfCount, "hyperloglog", "2.8.9",
     "Estimates the number of distinct elements."},
    {"PFMERGE", -2, kStore | kCombines, 1, -1, 1, RespRunPfMerge, "hyperloglog", "2.8.9",
     "Merges HyperLogLogs into a key."},
    {"PING", -1, kDoor | kFast, 0, 0, 0, RespRunPing, "connection", "1.0.0",
     "Tests the connection."},
    {"PSETEX", 4, kStore, 1, 1, 1, RespRunSetEx, "string", "2.6.0",
     "Sets a key with a time to live in milliseconds."},
    {"PSUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "2.0.0",
     "Subscribes to channels that match patterns."},
    {"PTTL", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Returns the time to live of a key, in milliseconds."},
    {"PUBLISH", 3, kDoor | kFast, 0, 0, 0, RespRunPublish, "pubsub", "2.0.0",
     "Publishes a message to subscribers on all nodes."},
    {"PUBSUB", -2, kNoFlags, 0, 0, 0, nullptr, "pubsub", "2.8.0",
     "Inspects subscriptions on this node."},
    {"PUBSUB|CHANNELS", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "Lists the channels with subscribers on this node."},
    {"PUBSUB|NUMPAT", 2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "Counts the pattern subscriptions on this node."},
    {"PUBSUB|NUMSUB", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "Counts the subscribers of channels on this node."},
    {"PUBSUB|SHARDCHANNELS", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "7.0.0",
     "Lists the shard channels with subscribers on this node."},
    {"PUBSUB|SHARDNUMSUB", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "7.0.0",
     "Counts the subscribers of shard channels on this node."},
    {"PUNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "2.0.0",
     "Unsubscribes from patterns."},
    {"QUIT", -1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunQuit, "connection", "1.0.0",
     "Closes this connection."},
    {"RANDOMKEY", 1, kReadOnly, 0, 0, 0, RespRunRandomKey, "generic", "1.0.0",
     "Returns a random key."},
    {"READONLY", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Has no effect, because every node accepts every command."},
    {"READWRITE", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Has no effect, because every node accepts every command."},
    {"RENAME", 3, kWrite | kHandsOn | kShows, 1, 2, 1, RespRunRename, "generic", "1.0.0",
     "Renames a key. Not atomic."},
    {"RENAMENX", 3, kWrite | kFast | kHandsOn | kShows, 1, 2, 1, RespRunRename, "generic", "1.0.0",
     "Renames a key if the new name is unused. Not atomic."},
    {"RESET", 1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunReset, "connection", "6.2.0",
     "Resets this connection to its initial state."},
    {"RESTORE", -4, kStore | kDangerous, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Creates a key from the output of Eddy's DUMP."},
    {"RPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Pops elements from the tail of a list."},
    {"RPOPLPUSH", 3, kStore | kHandsOn | kShows, 1, 2, 1, RespRunLMove, "list", "1.2.0",
     "Moves the last element of a list to the beginning of another."},
    {"RPUSH", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Pushes elements onto the tail of a list."},
    {"RPUSHX", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Pushes elements onto the tail of a list if the list exists."},
    {"SADD", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Adds members."},
    {"SCAN", -2, kReadOnly, 0, 0, 0, RespRunScan, "generic", "2.8.0",
     "Iterates over the keys of the whole cluster."},
    {"SCARD", 2, kRead, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Returns the number of members."},
    {"SCRIPT", -2, kNoFlags, 0, 0, 0, nullptr, "scripting", "2.6.0",
     "Manages this node's script cache."},
    {"SCRIPT|EXISTS", -3, kDoor, 0, 0, 0, RespRunScriptExists, "scripting", "2.6.0",
     "Tests whether scripts are in this node's cache."},
    {"SCRIPT|FLUSH", -2, kDoor, 0, 0, 0, RespRunScriptFlush, "scripting", "2.6.0",
     "Empties this node's script cache."},
    {"SCRIPT|KILL", 2, kDoor, 0, 0, 0, RespRunScriptKill, "scripting", "2.6.0",
     "Has no effect, because scripts stop at their time limit."},
    {"SCRIPT|LOAD", 3, kDoor, 0, 0, 0, RespRunScriptLoad, "scripting", "2.6.0",
     "Adds a script to this node's cache."},
    {"SDIFF", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Returns the difference of sets."},
    {"SDIFFSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Stores the difference of sets."},
    {"SELECT", 2, kDoor | kFast, 0, 0, 0, RespRunSelect, "connection", "1.0.0",
     "Selects a database from 0 to 15."},
    {"SET", -3, kStore, 1, 1, 1, RespRunSet, "string", "1.0.0", "Sets a key."},
    {"SETBIT", 4, kStore | kShows, 1, 1, 1, RespRunOnKey, "bitmap", "2.2.0",
     "Sets a bit of a string."},
    {"SETEX", 4, kStore, 1, 1, 1, RespRunSetEx, "string", "2.0.0",
     "Sets a key with a time to live in seconds."},
    {"SETNX", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Sets a key if it does not exist."},
    {"SETRANGE", 4, kStore, 1, 1, 1, RespRunOnKey, "string", "2.2.0",
     "Overwrites part of a string."},
    {"SINTER", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Returns the intersection of sets."},
    {"SINTERCARD", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "set", "7.0.0",
     "Returns the size of the intersection of sets.", 1},
    {"SINTERSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Stores the intersection of sets."},
    {"SISMEMBER", 3, kRead, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Tests whether a value is a member."},
    {"SLOWLOG", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.2.12",
     "Inspects the slow log of this node."},
    {"SLOWLOG|GET", -2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogGet, "server", "2.2.12",
     "Returns entries of the slow log."},
    {"SLOWLOG|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "6.2.0", "Lists the subcommands."},
    {"SLOWLOG|LEN", 2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogLen, "server", "2.2.12",
     "Returns the number of entries in the slow log."},
    {"SLOWLOG|RESET", 2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogReset, "server", "2.2.12",
     "Clears the slow log."},
    {"SMEMBERS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Returns all members."},
    {"SMISMEMBER", -3, kRead, 1, 1, 1, RespRunOnKey, "set", "6.2.0",
     "Tests whether each of several values is a member."},
    {"SMOVE", 4, kWrite | kFast | kHandsOn | kShows, 1, 2, 1, RespRunSMove, "set", "1.0.0",
     "Moves a member from one set to another."},
    {"SORT", -2, kStore | kMayStore | kDangerous, 1, 1, 1, RespRunSort, "generic", "1.0.0",
     "Sorts a list, set or sorted set, and returns or stores the result."},
    {"SORT_RO", -2, kReadOnly | kDangerous, 1, 1, 1, RespRunSort, "generic", "7.0.0",
     "Sorts a list, set or sorted set, and returns the result."},
    {"SPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Removes and returns random members."},
    {"SPUBLISH", 3, kDoor | kFast, 0, 0, 0, RespRunPublish, "pubsub", "7.0.0",
     "Publishes a message to a shard channel."},
    {"SRANDMEMBER", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Returns random members."},
    {"SREM", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Removes members."},
    {"SSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "2.8.0", "Iterates over members."},
    {"SSUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "7.0.0",
     "Subscribes to shard channels."},
    {"STRLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "string", "2.2.0",
     "Returns the length of a string."},
    {"SUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "2.0.0",
     "Subscribes to channels."},
    {"SUBSTR", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "string", "1.0.0", "Returns a substring."},
    {"SUNION", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Returns the union of sets."},
    {"SUNIONSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "Stores the union of sets."},
    {"SUNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "7.0.0",
     "Unsubscribes from shard channels."},
    {"TIME", 1, kDoor | kFast, 0, 0, 0, RespRunTime, "server", "2.6.0",
     "Returns the time of this node."},
    {"TOUCH", -2, kRead, 1, -1, 1, RespRunExists, "generic", "3.2.1",
     "Counts how many of the given keys exist."},
    {"TTL", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "1.0.0",
     "Returns the time to live of a key, in seconds."},
    {"TYPE", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "1.0.0", "Returns the type of a key."},
    {"UNLINK", -2, kWrite | kFast, 1, -1, 1, RespRunDel, "generic", "4.0.0", "Deletes keys."},
    {"UNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "2.0.0",
     "Unsubscribes from channels."},
    {"UNWATCH", 1, kDoor | kFast, 0, 0, 0, RespRunUnwatch, "transactions", "2.2.0",
     "Stops watching all keys."},
    {"WAIT", 3, kNoFlags, 0, 0, 0, RespRunWait, "generic", "3.0.0",
     "Returns how many replicas acknowledged this connection's last write."},
    {"WATCH", -2, kFast, 1, -1, 1, RespRunWatch, "transactions", "2.2.0",
     "Makes the next EXEC abort if one of the keys changes."},
    {"XACK", -4, kWrite | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Acknowledges entries, which removes them from the group's pending list."},
    {"XADD", -5, kStore | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Adds an entry at the end."},
    {"XAUTOCLAIM", -6, kWrite | kFast | kShows, 1, 1, 1, RespRunStream, "stream", "6.2.0",
     "Transfers idle pending entries to a consumer."},
    {"XCLAIM", -6, kWrite | kFast | kShows, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Transfers the given pending entries to a consumer."},
    {"XDEL", -3, kWrite | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0", "Deletes entries."},
    {"XGROUP", -2, kNoFlags, 0, 0, 0, nullptr, "stream", "5.0.0", "Manages consumer groups."},
    {"XGROUP|CREATE", -5, kStore, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Creates a consumer group."},
    {"XGROUP|CREATECONSUMER", 5, kStore, 2, 2, 1, RespRunStream, "stream", "6.2.0",
     "Adds a consumer to a group."},
    {"XGROUP|DELCONSUMER", 5, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Removes a consumer and its pending entries from a group."},
    {"XGROUP|DESTROY", 4, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0", "Deletes a group."},
    {"XGROUP|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "stream", "5.0.0", "Lists the subcommands."},
    {"XGROUP|SETID", -5, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Sets the last delivered id of a group."},
    {"XINFO", -2, kNoFlags, 0, 0, 0, nullptr, "stream", "5.0.0", "Inspects streams."},
    {"XINFO|CONSUMERS", 4, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Lists the consumers of a group."},
    {"XINFO|GROUPS", 3, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Lists the consumer groups of a stream."},
    {"XINFO|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "stream", "5.0.0", "Lists the subcommands."},
    {"XINFO|STREAM", -3, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Describes a stream."},
    {"XLEN", 2, kRead, 1, 1, 1, RespRunStream, "stream", "5.0.0", "Returns the number of entries."},
    {"XPENDING", -3, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Lists entries that were delivered but not acknowledged."},
    {"XRANGE", -4, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Returns the entries in a range of ids."},
    {"XREAD", -4, kReadOnly | kBlocks, 0, 0, 0, RespRunXRead, "stream", "5.0.0",
     "Returns the entries after given ids, optionally blocking."},
    {"XREADGROUP", -7, kWrite | kShows | kBlocks, 0, 0, 0, RespRunXRead, "stream", "5.0.0",
     "Delivers entries to a consumer of a group, optionally blocking."},
    {"XREVRANGE", -4, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Returns the entries in a range of ids, in reverse order."},
    {"XSETID", -3, kStore | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Sets the last id of a stream."},
    {"XTRIM", -4, kWrite, 1, 1, 1, RespRunStream, "stream", "5.0.0", "Deletes the oldest entries."},
    {"ZADD", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Adds members, or changes their scores."},
    {"ZCARD", 2, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Returns the number of members."},
    {"ZCOUNT", 4, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "Counts the members in a range of scores."},
    {"ZDIFF", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "Returns the difference of sorted sets.", 1},
    {"ZDIFFSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "Stores the difference of sorted sets.", 2},
    {"ZINCRBY", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Increments the score of a member."},
    {"ZINTER", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "Returns the intersection of sorted sets.", 1},
    {"ZINTERCARD", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "7.0.0",
     "Returns the size of the intersection of sorted sets.", 1},
    {"ZINTERSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "2.0.0",
     "Stores the intersection of sorted sets.", 2},
    {"ZLEXCOUNT", 4, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Counts the members in a lexicographical range."},
    {"ZMPOP", -4, kWrite | kShows, 0, 0, 0, RespRunMPop, "sorted-set", "7.0.0",
     "Pops members from the first non-empty sorted set.", 1},
    {"ZMSCORE", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "6.2.0",
     "Returns the scores of several members."},
    {"ZPOPMAX", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "5.0.0",
     "Pops the members with the highest scores."},
    {"ZPOPMIN", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "5.0.0",
     "Pops the members with the lowest scores."},
    {"ZRANDMEMBER", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "6.2.0",
     "Returns random members."},
    {"ZRANGE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Returns a range of members by rank, score or name."},
    {"ZRANGEBYLEX", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Returns the members in a lexicographical range."},
    {"ZRANGEBYSCORE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.0.5",
     "Returns the members in a range of scores."},
    {"ZRANGESTORE", -5, kStore | kCombines, 1, 2, 1, RespRunStoreFound, "sorted-set", "6.2.0",
     "Stores members by rank, score or name."},
    {"ZRANK", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "Returns the rank of a member, lowest score first."},
    {"ZREM", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0", "Removes members."},
    {"ZREMRANGEBYLEX", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Removes members by name."},
    {"ZREMRANGEBYRANK", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "Removes members by rank."},
    {"ZREMRANGEBYSCORE", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Removes members by score."},
    {"ZREVRANGE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Returns a range of members by rank, highest score first."},
    {"ZREVRANGEBYLEX", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Returns the members in a lexicographical range, in reverse order."},
    {"ZREVRANGEBYSCORE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.2.0",
     "Returns the members in a range of scores, highest first."},
    {"ZREVRANK", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "Returns the rank of a member, highest score first."},
    {"ZSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.0",
     "Iterates over members and scores."},
    {"ZSCORE", 3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Returns the score of a member."},
    {"ZUNION", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "Returns the union of sorted sets.", 1},
    {"ZUNIONSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "2.0.0",
     "Stores the union of sorted sets.", 2},
});
static_assert(std::ranges::is_sorted(kCommands, {}, &RespCommand::name));

constexpr std::string_view kWhyNoLayout =
    "the ring's layout is not changed through this port; use eddyctl";
constexpr std::string_view kWhyNoOperator =
    "this is the operator's business, not a client's; see the configuration file and eddyctl";
constexpr std::string_view kWhyNoSilence =
    "every command is answered; send them without waiting, and read the replies later";
constexpr std::string_view kWhyNoSwap =
    "databases are buckets of their own; MOVE key n brings a key to another";
constexpr std::string_view kWhyNoUsers =
    "users are not in a file: every change is kept by all members";

struct AbsentCommand {
  std::string_view name;
  std::string_view why;
};

constexpr auto kAbsent = std::to_array<AbsentCommand>({
    {"ACL|LOAD", kWhyNoUsers},
    {"ACL|SAVE", kWhyNoUsers},
    {"BGREWRITEAOF", kWhyNoOperator},
    {"BGSAVE", kWhyNoOperator},
    {"CLIENT|REPLY", kWhyNoSilence},
    {"CLUSTER|ADDSLOTS", kWhyNoLayout},
    {"CLUSTER|DELSLOTS", kWhyNoLayout},
    {"CLUSTER|FAILOVER", kWhyNoLayout},
    {"CLUSTER|FORGET", kWhyNoLayout},
    {"CLUSTER|MEET", kWhyNoLayout},
    {"CLUSTER|REPLICATE", kWhyNoLayout},
    {"CLUSTER|RESET", kWhyNoLayout},
    {"CLUSTER|SETSLOT", kWhyNoLayout},
    {"CONFIG|REWRITE", kWhyNoOperator},
    {"DEBUG", kWhyNoOperator},
    {"FAILOVER", kWhyNoLayout},
    {"REPLICAOF", kWhyNoLayout},
    {"SAVE", kWhyNoOperator},
    {"SHUTDOWN", kWhyNoOperator},
    {"SLAVEOF", kWhyNoLayout},
    {"SWAPDB", kWhyNoSwap},
});
static_assert(std::ranges::is_sorted(kAbsent, {}, &AbsentCommand::name));

constexpr size_t kShownBytesMax = 128;

// One or two words as the tables have them, without allocating.
class TableName {
 public:
  explicit TableName(std::string_view word) { Append(word); }

  void AppendSubcommand(std::string_view word) {
    Append("|");
    Append(word);
  }
  // Empty for what is longer than any name.
  std::string_view view() const {
    return fits_ ? std::string_view(bytes_.data(), size_) : std::string_view();
  }

 private:
  void Append(std::string_view word) {
    fits_ = fits_ && word.size() <= bytes_.size() - size_;
    if (!fits_) return;
    for (const char c : word) {
      bytes_[size_++] = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    }
  }

  std::array<char, 32> bytes_;
  size_t size_ = 0;
  bool fits_ = true;
};

template <class Table>
auto Find(const Table& table, std::string_view name) -> decltype(table.data()) {
  const auto found =
      std::ranges::lower_bound(table, name, {}, [](const auto& row) { return row.name; });
  return found == table.end() || found->name != name ? nullptr : &*found;
}

// For every command of every client.
const RespCommand* FindByHash(std::string_view name) {
  static const auto kByName = [] {
    std::unordered_map<std::string_view, const RespCommand*> all;  // lookup only
    for (const RespCommand& command : kCommands) all.emplace(command.name, &command);
    return all;
  }();
  const auto found = kByName.find(name);
  return found == kByName.end() ? nullptr : found->second;
}

bool HasSubcommands(const RespCommand& command) {
  const RespCommand* next = &command + 1;
  return next != kCommands.data() + kCommands.size() && next->name.size() > command.name.size() &&
         next->name.starts_with(command.name) && next->name[command.name.size()] == '|';
}

}  // namespace

bool RespCommand::TakesArguments(size_t words) const {
  const auto count = static_cast<int>(std::min(words, size_t{INT32_MAX}));
  return arity < 0 ? count >= -arity : count == arity;
}

std::string RespCommand::LowerName() const { return LowerCase(name); }

std::span<const RespCommand> RespCommands() { return kCommands; }

const RespCommand* FindRespCommand(std::span<const std::string_view> words) {
  TableName name(words[0]);
  const RespCommand* command =
      words[0].find('|') == std::string_view::npos ? FindByHash(name.view()) : nullptr;
  if (command == nullptr || words.size() < 2 || !HasSubcommands(*command)) return command;
  name.AppendSubcommand(words[1]);
  return FindByHash(name.view());
}

bool IsRespCommandName(std::string_view name) {
  const std::string_view first = name.substr(0, name.find('|'));
  const TableName whole(name);
  const RespCommand* const container = Find(kCommands, TableName(first).view());
  const bool names_argument = container != nullptr && !HasSubcommands(*container);  // select|0
  return names_argument || Find(kCommands, whole.view()) != nullptr ||
         Find(kAbsent, whole.view()) != nullptr ||
         Find(kAbsent, TableName(first).view()) != nullptr || IsOtherRedisCommand(name);
}

std::string RespUnknownCommandText(std::span<const std::string_view> words) {
  TableName name(words[0]);
  const AbsentCommand* absent = Find(kAbsent, name.view());
  const bool is_container = absent == nullptr && Find(kCommands, name.view()) != nullptr;
  if (is_container && words.size() > 1) {
    name.AppendSubcommand(words[1]);
    absent = Find(kAbsent, name.view());
  }
  if (absent != nullptr) {
    std::string shown(absent->name);
    std::ranges::replace(shown, '|', ' ');
    return fmt::format("ERR {} is not supported: {}", shown, absent->why);
  }
  if (is_container && words.size() > 1) {
    const std::string_view typed = words[1].substr(0, words[1].find(' '));
    return fmt::format("ERR unknown subcommand '{}' of {}", typed.substr(0, kShownBytesMax),
                       Find(kCommands, TableName(words[0]).view())->name);
  }
  // A whole line in one word, "AUTH secret", is a common mistake.
  const std::string_view typed = words[0].substr(0, words[0].find(' '));
  std::string text = fmt::format("ERR unknown command '{}{}', with args beginning with: ",
                                 typed.substr(0, kShownBytesMax), typed == words[0] ? "" : " ...");
  const size_t secrets = RespSecretsFrom(nullptr, words);
  for (size_t i = 1; i < words.size() && text.size() < 2 * kShownBytesMax; ++i) {
    text += fmt::format("'{}' ", i < secrets ? words[i].substr(0, kShownBytesMax) : kRespRedacted);
  }
  return text;
}

}  // namespace eddy::server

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
    {"ACL", -2, kNoFlags, 0, 0, 0, nullptr, "server", "6.0.0",
     "Commands about users and what they may do."},
    {"ACL|CAT", -2, kDoor, 0, 0, 0, RespRunAclCat, "server", "6.0.0",
     "The categories of commands, or the commands of one."},
    {"ACL|DELUSER", -3, kDoor | kAdmin, 0, 0, 0, RespRunAclDelUser, "server", "6.0.0",
     "Takes users away, at all nodes."},
    {"ACL|DRYRUN", -4, kDoor | kAdmin, 0, 0, 0, RespRunAclDryRun, "server", "7.0.0",
     "Whether a user may run a command."},
    {"ACL|GENPASS", -2, kDoor, 0, 0, 0, RespRunAclGenPass, "server", "6.0.0",
     "A password that nobody can guess."},
    {"ACL|GETUSER", 3, kDoor | kAdmin, 0, 0, 0, RespRunAclGetUser, "server", "6.0.0",
     "What a user may do."},
    {"ACL|LIST", 2, kDoor | kAdmin, 0, 0, 0, RespRunAclList, "server", "6.0.0",
     "All users and what they may do."},
    {"ACL|LOG", -2, kDoor | kAdmin, 0, 0, 0, RespRunAclLog, "server", "6.0.0",
     "What this node has refused lately."},
    {"ACL|SETUSER", -3, kDoor | kAdmin, 0, 0, 0, RespRunAclSetUser, "server", "6.0.0",
     "Makes a user, or adds to his rules, at all nodes."},
    {"ACL|USERS", 2, kDoor | kAdmin, 0, 0, 0, RespRunAclUsers, "server", "6.0.0",
     "The names of all users."},
    {"ACL|WHOAMI", 2, kDoor, 0, 0, 0, RespRunAclWhoAmI, "server", "6.0.0",
     "As which user this connection is logged in."},
    {"APPEND", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "string", "2.0.0",
     "Appends to a string, making it if absent."},
    {"ASKING", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Does nothing: every node takes every command."},
    {"AUTH", -2, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunAuth, "connection", "1.0.0", "Logs in."},
    {"BITCOUNT", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "bitmap", "2.6.0",
     "How many bits of a string are set."},
    {"BITFIELD", -2, kStore | kShows, 1, 1, 1, RespRunOnKey, "bitmap", "3.2.0",
     "Reads, sets and adds to numbers among the bits of a string."},
    {"BITFIELD_RO", -2, kRead, 1, 1, 1, RespRunOnKey, "bitmap", "6.0.0",
     "Reads numbers among the bits of a string."},
    {"BITOP", -4, kStore | kCombines, 2, -1, 1, RespRunBitOp, "bitmap", "2.6.0",
     "Combines the bits of strings."},
    {"BITPOS", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "bitmap", "2.8.7",
     "The first bit of a string that is set, or is not."},
    {"BLMOVE", 6, kStore | kHandsOn | kShows | kBlocks, 1, 2, 1, RespRunBlocking, "list", "6.2.0",
     "Moves an element from one list to another, and waits for one."},
    {"BLMPOP", -5, kWrite | kShows | kBlocks, 0, 0, 0, RespRunBlocking, "list", "7.0.0",
     "Takes elements out of the first list that has any, and waits for them.", 2},
    {"BLPOP", -3, kWrite | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "list", "2.0.0",
     "Takes the first element out of the first list that has any, and waits for it."},
    {"BRPOP", -3, kWrite | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "list", "2.0.0",
     "Takes the last element out of the first list that has any, and waits for it."},
    {"BRPOPLPUSH", 4, kStore | kHandsOn | kShows | kBlocks, 1, 2, 1, RespRunBlocking, "list",
     "2.2.0", "Moves the last element of a list to the beginning of another, and waits for one."},
    {"BZMPOP", -5, kWrite | kShows | kBlocks, 0, 0, 0, RespRunBlocking, "sorted-set", "7.0.0",
     "Takes members out of the first sorted set that has any, and waits for them.", 2},
    {"BZPOPMAX", -3, kWrite | kFast | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "sorted-set",
     "5.0.0", "Takes out the highest member of the first sorted set that has any, and waits."},
    {"BZPOPMIN", -3, kWrite | kFast | kShows | kBlocks, 1, -2, 1, RespRunBlocking, "sorted-set",
     "5.0.0", "Takes out the lowest member of the first sorted set that has any, and waits."},
    {"CLIENT", -2, kNoFlags, 0, 0, 0, nullptr, "connection", "2.4.0",
     "Commands about connections."},
    {"CLIENT|CACHING", 3, kDoor, 0, 0, 0, RespRunClientCaching, "connection", "6.0.0",
     "Whether the client keeps what it reads next."},
    {"CLIENT|GETNAME", 2, kDoor, 0, 0, 0, RespRunClientGetName, "connection", "2.6.9",
     "The name of this connection."},
    {"CLIENT|GETREDIR", 2, kDoor, 0, 0, 0, RespRunClientGetRedir, "connection", "6.0.0",
     "Which client is told what this one is to forget."},
    {"CLIENT|ID", 2, kDoor, 0, 0, 0, RespRunClientId, "connection", "5.0.0",
     "The number of this connection."},
    {"CLIENT|INFO", 2, kDoor, 0, 0, 0, RespRunClientInfo, "connection", "6.2.0",
     "What is known of this connection."},
    {"CLIENT|KILL", -3, kDoor | kAdmin, 0, 0, 0, RespRunClientKill, "connection", "2.4.0",
     "Closes connections to this node."},
    {"CLIENT|LIST", -2, kDoor | kAdmin, 0, 0, 0, RespRunClientList, "connection", "2.4.0",
     "The connections to this node."},
    {"CLIENT|NO-EVICT", 3, kDoor | kAdmin, 0, 0, 0, RespRunClientNoEvict, "connection", "7.0.0",
     "Remembered, without effect."},
    {"CLIENT|NO-TOUCH", 3, kDoor, 0, 0, 0, RespRunClientNoTouch, "connection", "7.2.0",
     "Remembered, without effect."},
    {"CLIENT|SETINFO", 4, kDoor, 0, 0, 0, RespRunClientSetInfo, "connection", "7.2.0",
     "Names the client's library, or its version."},
    {"CLIENT|SETNAME", 3, kDoor, 0, 0, 0, RespRunClientSetName, "connection", "2.6.9",
     "Names this connection."},
    {"CLIENT|TRACKING", -3, kDoor, 0, 0, 0, RespRunClientTracking, "connection", "6.0.0",
     "Has the client told when keys change that it keeps."},
    {"CLIENT|TRACKINGINFO", 2, kDoor, 0, 0, 0, RespRunClientTrackingInfo, "connection", "6.2.0",
     "How this connection is told of that."},
    {"CLIENT|UNBLOCK", -3, kDoor | kAdmin, 0, 0, 0, RespRunClientUnblock, "connection", "5.0.0",
     "Lets a client wait no longer for its keys."},
    {"CLUSTER", -2, kNoFlags, 0, 0, 0, nullptr, "cluster", "3.0.0",
     "Commands about the ring, told as Redis Cluster tells it."},
    {"CLUSTER|COUNTKEYSINSLOT", 3, kNoFlags, 0, 0, 0, RespRunClusterCountKeysInSlot, "cluster",
     "3.0.0", "How many keys a slot has."},
    {"CLUSTER|GETKEYSINSLOT", 4, kNoFlags, 0, 0, 0, RespRunClusterGetKeysInSlot, "cluster", "3.0.0",
     "Some keys of a slot."},
    {"CLUSTER|INFO", 2, kDoor, 0, 0, 0, RespRunClusterInfo, "cluster", "3.0.0",
     "The state of the ring."},
    {"CLUSTER|KEYSLOT", 3, kDoor, 0, 0, 0, RespRunClusterKeySlot, "cluster", "3.0.0",
     "The hash slot of a key."},
    {"CLUSTER|MYID", 2, kDoor, 0, 0, 0, RespRunClusterMyId, "cluster", "3.0.0",
     "The id of this node."},
    {"CLUSTER|NODES", 2, kDoor, 0, 0, 0, RespRunClusterNodes, "cluster", "3.0.0",
     "The nodes, and the slots for which each is asked first."},
    {"CLUSTER|SHARDS", 2, kDoor, 0, 0, 0, RespRunClusterShards, "cluster", "7.0.0",
     "The slots by the replicas that hold them."},
    {"CLUSTER|SLOTS", 2, kDoor, 0, 0, 0, RespRunClusterSlots, "cluster", "3.0.0",
     "The replicas of each range of slots."},
    {"COMMAND", -1, kDoor, 0, 0, 0, RespRunCommand, "server", "2.8.13",
     "What is known of every command."},
    {"COMMAND|COUNT", 2, kDoor, 0, 0, 0, RespRunCommandCount, "server", "2.8.13",
     "How many commands there are."},
    {"COMMAND|DOCS", -2, kDoor, 0, 0, 0, RespRunCommandDocs, "server", "7.0.0",
     "What commands do, for people."},
    {"COMMAND|GETKEYS", -3, kDoor, 0, 0, 0, RespRunCommandGetKeys, "server", "2.8.13",
     "The keys of a command."},
    {"COMMAND|INFO", -2, kDoor, 0, 0, 0, RespRunCommandInfo, "server", "2.8.13",
     "What is known of some commands."},
    {"COMMAND|LIST", -2, kDoor, 0, 0, 0, RespRunCommandList, "server", "7.0.0",
     "The names of the commands."},
    {"CONFIG", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.0.0",
     "Commands about the configuration."},
    {"CONFIG|GET", -3, kDoor | kAdmin, 0, 0, 0, RespRunConfigGet, "server", "2.0.0",
     "Settings that clients ask for, in Redis's words."},
    {"CONFIG|RESETSTAT", 2, kDoor | kAdmin, 0, 0, 0, RespRunConfigResetStat, "server", "2.0.0",
     "Counts commands and connections anew."},
    {"CONFIG|SET", -4, kDoor | kAdmin, 0, 0, 0, RespRunConfigSet, "server", "2.0.0",
     "Keyspace events at all nodes, and what SLOWLOG and LATENCY note at this one."},
    {"COPY", -3, kStore | kHandsOn, 1, 2, 1, RespRunCopy, "generic", "6.2.0", "Copies a key."},
    {"DBSIZE", 1, kRead, 0, 0, 0, RespRunDbSize, "server", "1.0.0", "How many keys there are."},
    {"DECR", 2, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Takes one from a number."},
    {"DECRBY", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Takes from a number."},
    {"DEL", -2, kWrite, 1, -1, 1, RespRunDel, "generic", "1.0.0", "Deletes keys."},
    {"DELEX", -2, kWrite | kFast, 1, 1, 1, RespRunOnKey, "string", "8.4.0",
     "Deletes a key if its value is as it must be."},
    {"DELIFEQ", 3, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "9.0.0",
     "Deletes a key if it has this value."},
    {"DIGEST", 2, kRead, 1, 1, 1, RespRunOnKey, "string", "8.4.0", "The XXH3 of a string."},
    {"DISCARD", 1, kDoor | kFast, 0, 0, 0, RespRunDiscard, "transactions", "2.0.0",
     "Forgets a transaction."},
    {"DUMP", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "A key as bytes, for RESTORE."},
    {"ECHO", 2, kDoor | kFast, 0, 0, 0, RespRunEcho, "connection", "1.0.0",
     "Answers what it was told."},
    {"EDDY.DEL", -3, kWrite, 2, 2, 1, RespRunEddyDel, "eddy", "0.1.0",
     "Deletes what a context has seen, in any bucket."},
    {"EDDY.GET", -3, kReadOnly, 2, 2, 1, RespRunEddyGet, "eddy", "0.1.0",
     "The context and every sibling of a key, in any bucket."},
    {"EDDY.LOCK", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "eddy", "0.1.0",
     "Takes a lock with a fencing token, for so many milliseconds."},
    {"EDDY.PUT", -4, kStore, 2, 2, 1, RespRunEddyPut, "eddy", "0.1.0",
     "Replaces what a context has seen, in any bucket."},
    {"EVAL", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "2.6.0", "Runs a script.", 2},
    {"EVALSHA", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "2.6.0",
     "Runs a script that the node knows.", 2},
    {"EVALSHA_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "The same, for one that only reads.", 2},
    {"EVAL_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "Runs a script that only reads.", 2},
    {"EXEC", 1, kNoFlags, 0, 0, 0, RespRunExec, "transactions", "1.2.0", "Runs a transaction."},
    {"EXISTS", -2, kRead, 1, -1, 1, RespRunExists, "generic", "1.0.0",
     "How many of the keys exist."},
    {"EXPIRE", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "1.0.0",
     "Lets a key expire, in seconds from now."},
    {"EXPIREAT", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "1.2.0",
     "Lets a key expire, at a time in seconds."},
    {"EXPIRETIME", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "7.0.0",
     "When a key expires, in seconds."},
    {"FCALL", -3, kNoFlags, 0, 0, 0, RespRunEval, "scripting", "7.0.0", "Calls a function.", 2},
    {"FCALL_RO", -3, kReadOnly, 0, 0, 0, RespRunEval, "scripting", "7.0.0",
     "Calls a function that only reads.", 2},
    {"FLUSHALL", -1, kWrite | kDangerous, 0, 0, 0, RespRunFlushAll, "server", "1.0.0",
     "Deletes all keys of all databases."},
    {"FLUSHDB", -1, kWrite | kDangerous, 0, 0, 0, RespRunFlushDb, "server", "1.0.0",
     "Deletes all keys."},
    {"FUNCTION", -2, kNoFlags, 0, 0, 0, nullptr, "scripting", "7.0.0",
     "Commands about libraries of functions."},
    {"FUNCTION|DELETE", 3, kWrite, 0, 0, 0, RespRunFunctionDelete, "scripting", "7.0.0",
     "Deletes a library, at all nodes."},
    {"FUNCTION|DUMP", 2, kDoor, 0, 0, 0, RespRunFunctionDump, "scripting", "7.0.0",
     "All libraries, for FUNCTION RESTORE."},
    {"FUNCTION|FLUSH", -2, kWrite, 0, 0, 0, RespRunFunctionFlush, "scripting", "7.0.0",
     "Deletes all libraries, at all nodes."},
    {"FUNCTION|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "scripting", "7.0.0",
     "What the subcommands do."},
    {"FUNCTION|KILL", 2, kDoor, 0, 0, 0, RespRunScriptKill, "scripting", "7.0.0",
     "Ends a function: none runs long enough for it."},
    {"FUNCTION|LIST", -2, kDoor, 0, 0, 0, RespRunFunctionList, "scripting", "7.0.0",
     "The libraries and their functions."},
    {"FUNCTION|LOAD", -3, kStore, 0, 0, 0, RespRunFunctionLoad, "scripting", "7.0.0",
     "Adds or replaces a library, at all nodes."},
    {"FUNCTION|RESTORE", -3, kStore, 0, 0, 0, RespRunFunctionRestore, "scripting", "7.0.0",
     "Loads what FUNCTION DUMP has answered."},
    {"FUNCTION|STATS", 2, kDoor, 0, 0, 0, RespRunFunctionStats, "scripting", "7.0.0",
     "How many libraries and functions there are."},
    {"GEOADD", -5, kStore, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "Adds members with their places, or moves them."},
    {"GEODIST", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "The distance between two members."},
    {"GEOHASH", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "The places of members as geohashes."},
    {"GEOPOS", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.0",
     "The places of members as longitude and latitude."},
    {"GEORADIUS", -6, kStore | kMayStore, 1, 1, 1, RespRunGeoRadius, "geo", "3.2.0",
     "The members around a place, shown or stored."},
    {"GEORADIUSBYMEMBER", -5, kStore | kMayStore, 1, 1, 1, RespRunGeoRadius, "geo", "3.2.0",
     "The members around another, shown or stored."},
    {"GEORADIUSBYMEMBER_RO", -5, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.10",
     "The members around another."},
    {"GEORADIUS_RO", -6, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "3.2.10",
     "The members around a place."},
    {"GEOSEARCH", -7, kReadOnly, 1, 1, 1, RespRunOnKey, "geo", "6.2.0",
     "The members within a circle or a box."},
    {"GEOSEARCHSTORE", -8, kStore | kCombines, 1, 2, 1, RespRunStoreFound, "geo", "6.2.0",
     "The same, stored."},
    {"GET", 2, kRead, 1, 1, 1, RespRunGet, "string", "1.0.0", "The value of a key."},
    {"GETBIT", 3, kRead, 1, 1, 1, RespRunOnKey, "bitmap", "2.2.0", "A bit of a string."},
    {"GETDEL", 2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "6.2.0",
     "The value of a key, which is then deleted."},
    {"GETEX", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "6.2.0",
     "The value of a key, whose expiry is then changed."},
    {"GETRANGE", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "string", "2.4.0", "A part of a string."},
    {"GETSET", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "The old value of a key, after giving it a new one."},
    {"HDEL", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Deletes fields."},
    {"HELLO", -1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunHello, "connection", "6.0.0",
     "Chooses the version of the protocol."},
    {"HEXISTS", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Whether there is a field."},
    {"HEXPIRE", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Lets fields expire, in seconds from now."},
    {"HEXPIREAT", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Lets fields expire, at a time in seconds."},
    {"HEXPIRETIME", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "When fields expire, in seconds."},
    {"HGET", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "The value of a field."},
    {"HGETALL", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "All fields and their values."},
    {"HINCRBY", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Adds to the number in a field."},
    {"HINCRBYFLOAT", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "hash", "2.6.0",
     "Adds to the number in a field, fractions too."},
    {"HKEYS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "The names of all fields."},
    {"HLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "How many fields there are."},
    {"HMGET", -3, kRead, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "The values of several fields."},
    {"HMSET", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Sets fields."},
    {"HPERSIST", -5, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Lets fields live as long as the key."},
    {"HPEXPIRE", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Lets fields expire, in milliseconds from now."},
    {"HPEXPIREAT", -6, kWrite | kFast, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "Lets fields expire, at a time in milliseconds."},
    {"HPEXPIRETIME", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "When fields expire, in milliseconds."},
    {"HPTTL", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "How long fields will live, in milliseconds."},
    {"HRANDFIELD", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "6.2.0",
     "Some of the fields, drawn at random."},
    {"HSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.8.0",
     "The fields and their values that match."},
    {"HSET", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "Sets fields."},
    {"HSETNX", 4, kStore | kFast, 1, 1, 1, RespRunOnKey, "hash", "2.0.0",
     "Sets a field if there is none."},
    {"HSTRLEN", 3, kRead, 1, 1, 1, RespRunOnKey, "hash", "3.2.0", "The length of a field's value."},
    {"HTTL", -5, kRead, 1, 1, 1, RespRunOnKey, "hash", "7.4.0",
     "How long fields will live, in seconds."},
    {"HVALS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "hash", "2.0.0", "The values of all fields."},
    {"INCR", 2, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Adds one to a number."},
    {"INCRBY", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Adds to a number."},
    {"INCRBYFLOAT", 3, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "string", "2.6.0",
     "Adds to a number, fractions too."},
    {"INFO", -1, kDoor | kDangerous, 0, 0, 0, RespRunInfo, "server", "1.0.0",
     "The state of this node."},
    {"KEYS", 2, kReadOnly | kDangerous, 0, 0, 0, RespRunKeys, "generic", "1.0.0",
     "The keys that match."},
    {"LATENCY", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.8.13",
     "Commands about how long commands take at this node."},
    {"LATENCY|DOCTOR", 2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyDoctor, "server", "2.8.13",
     "What was slow, in words."},
    {"LATENCY|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "2.8.13", "What these commands do."},
    {"LATENCY|HISTOGRAM", -2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyHistogram, "server", "7.0.0",
     "How many calls of commands took how long."},
    {"LATENCY|HISTORY", 3, kDoor | kAdmin, 0, 0, 0, RespRunLatencyHistory, "server", "2.8.13",
     "When an event was slow, and how slow."},
    {"LATENCY|LATEST", 2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyLatest, "server", "2.8.13",
     "When each event was slow last."},
    {"LATENCY|RESET", -2, kDoor | kAdmin, 0, 0, 0, RespRunLatencyReset, "server", "2.8.13",
     "Forgets slow events, all or those named."},
    {"LCS", -3, kReadOnly, 1, 2, 1, RespRunLcs, "string", "7.0.0",
     "The longest text that two strings have in common, with gaps."},
    {"LINDEX", 3, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "The element at a place."},
    {"LINSERT", 5, kStore, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Puts an element before or after another."},
    {"LLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "How many elements there are."},
    {"LMOVE", 5, kStore | kHandsOn | kShows, 1, 2, 1, RespRunLMove, "list", "6.2.0",
     "Moves an element from one list to another."},
    {"LMPOP", -4, kWrite | kShows, 0, 0, 0, RespRunMPop, "list", "7.0.0",
     "Takes elements out of the first list that has any.", 1},
    {"LPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Takes elements out at the beginning."},
    {"LPOS", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "6.0.6", "Where an element is."},
    {"LPUSH", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Adds elements at the beginning."},
    {"LPUSHX", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Adds elements at the beginning, if there are any."},
    {"LRANGE", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "The elements from one place to another."},
    {"LREM", 4, kWrite, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "Removes elements of a value."},
    {"LSET", 4, kStore, 1, 1, 1, RespRunOnKey, "list", "1.0.0", "Sets the element at a place."},
    {"LTRIM", 4, kWrite, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Keeps the elements from one place to another."},
    {"MEMORY", -2, kNoFlags, 0, 0, 0, nullptr, "server", "4.0.0", "Commands about memory."},
    {"MEMORY|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "4.0.0", "What these commands do."},
    {"MEMORY|USAGE", -3, kReadOnly, 2, 2, 1, RespRunAboutKey, "server", "4.0.0",
     "How many bytes a key takes at each of its owners."},
    {"MGET", -2, kRead, 1, -1, 1, RespRunMGet, "string", "1.0.0", "The values of many keys."},
    {"MONITOR", 1, kDoor | kAdmin, 0, 0, 0, RespRunMonitor, "server", "1.0.0",
     "Shows every command that this node is sent."},
    {"MOVE", 3, kWrite | kFast | kShows, 1, 1, 1, RespRunMove, "generic", "1.0.0",
     "Moves a key to another database."},
    {"MSET", -3, kStore, 1, -1, 2, RespRunMSet, "string", "1.0.1",
     "Sets many keys, each for itself."},
    {"MSETNX", -3, kStore, 1, -1, 2, RespRunMSetNx, "string", "1.0.1",
     "Sets many keys if there is none of them."},
    {"MULTI", 1, kDoor | kFast, 0, 0, 0, RespRunMulti, "transactions", "1.2.0",
     "Begins a transaction."},
    {"OBJECT", -2, kNoFlags, 0, 0, 0, nullptr, "generic", "2.2.3",
     "Commands about how a key is kept."},
    {"OBJECT|ENCODING", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "What Redis would call the encoding of such a value."},
    {"OBJECT|FREQ", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "4.0.0",
     "An error: reads are not counted."},
    {"OBJECT|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "generic", "6.2.0", "What these commands do."},
    {"OBJECT|IDLETIME", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "The seconds since a key was written."},
    {"OBJECT|REFCOUNT", 3, kReadOnly, 2, 2, 1, RespRunAboutKey, "generic", "2.2.3",
     "1 for a key that exists."},
    {"PERSIST", 2, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.2.0",
     "Lets a key live for ever."},
    {"PEXPIRE", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Lets a key expire, in milliseconds from now."},
    {"PEXPIREAT", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Lets a key expire, at a time in milliseconds."},
    {"PEXPIRETIME", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "7.0.0",
     "When a key expires, in milliseconds."},
    {"PFADD", -2, kStore | kFast, 1, 1, 1, RespRunOnKey, "hyperloglog", "2.8.9",
     "Adds elements that are to be counted."},
    {"PFCOUNT", -2, kReadOnly, 1, -1, 1, RespRunPfCount, "hyperloglog", "2.8.9",
     "About how many different elements were added."},
    {"PFMERGE", -2, kStore | kCombines, 1, -1, 1, RespRunPfMerge, "hyperloglog", "2.8.9",
     "Adds what other keys have counted."},
    {"PING", -1, kDoor | kFast, 0, 0, 0, RespRunPing, "connection", "1.0.0",
     "Answers that the door is open."},
    {"PSETEX", 4, kStore, 1, 1, 1, RespRunSetEx, "string", "2.6.0",
     "Sets a key that expires, in milliseconds from now."},
    {"PSUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "2.0.0",
     "Listens to the channels that match."},
    {"PTTL", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "How long a key will live, in milliseconds."},
    {"PUBLISH", 3, kDoor | kFast, 0, 0, 0, RespRunPublish, "pubsub", "2.0.0",
     "Tells all who listen to a channel."},
    {"PUBSUB", -2, kNoFlags, 0, 0, 0, nullptr, "pubsub", "2.8.0",
     "Commands about who listens at this node."},
    {"PUBSUB|CHANNELS", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "The channels that somebody listens to."},
    {"PUBSUB|NUMPAT", 2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "How many patterns there are."},
    {"PUBSUB|NUMSUB", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "2.8.0",
     "How many listen to channels."},
    {"PUBSUB|SHARDCHANNELS", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "7.0.0",
     "The channels of SPUBLISH that somebody listens to."},
    {"PUBSUB|SHARDNUMSUB", -2, kDoor, 0, 0, 0, RespRunPubSub, "pubsub", "7.0.0",
     "How many listen to channels of SPUBLISH."},
    {"PUNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "2.0.0",
     "Stops listening to patterns."},
    {"QUIT", -1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunQuit, "connection", "1.0.0",
     "Closes this connection."},
    {"RANDOMKEY", 1, kReadOnly, 0, 0, 0, RespRunRandomKey, "generic", "1.0.0", "Some key."},
    {"READONLY", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Does nothing: every replica takes every command."},
    {"READWRITE", 1, kDoor | kFast, 0, 0, 0, RespRunOk, "cluster", "3.0.0",
     "Does nothing: every replica takes every command."},
    {"RENAME", 3, kWrite | kHandsOn | kShows, 1, 2, 1, RespRunRename, "generic", "1.0.0",
     "Gives a key another name."},
    {"RENAMENX", 3, kWrite | kFast | kHandsOn | kShows, 1, 2, 1, RespRunRename, "generic", "1.0.0",
     "Gives a key another name, if nobody has that."},
    {"RESET", 1, kDoor | kFast | kNoAuth, 0, 0, 0, RespRunReset, "connection", "6.2.0",
     "Makes this connection as new."},
    {"RESTORE", -4, kStore | kDangerous, 1, 1, 1, RespRunOnKey, "generic", "2.6.0",
     "Makes a key of what DUMP has shown."},
    {"RPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Takes elements out at the end."},
    {"RPOPLPUSH", 3, kStore | kHandsOn | kShows, 1, 2, 1, RespRunLMove, "list", "1.2.0",
     "Moves the last element of a list to the beginning of another."},
    {"RPUSH", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "1.0.0",
     "Adds elements at the end."},
    {"RPUSHX", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "list", "2.2.0",
     "Adds elements at the end, if there are any."},
    {"SADD", -3, kStore | kFast, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Adds members."},
    {"SCAN", -2, kReadOnly, 0, 0, 0, RespRunScan, "generic", "2.8.0", "The next keys."},
    {"SCARD", 2, kRead, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "How many members there are."},
    {"SCRIPT", -2, kNoFlags, 0, 0, 0, nullptr, "scripting", "2.6.0", "Commands about scripts."},
    {"SCRIPT|EXISTS", -3, kDoor, 0, 0, 0, RespRunScriptExists, "scripting", "2.6.0",
     "Which scripts this node knows."},
    {"SCRIPT|FLUSH", -2, kDoor, 0, 0, 0, RespRunScriptFlush, "scripting", "2.6.0", "Forgets them."},
    {"SCRIPT|KILL", 2, kDoor, 0, 0, 0, RespRunScriptKill, "scripting", "2.6.0",
     "Ends a script: none runs long enough for it."},
    {"SCRIPT|LOAD", 3, kDoor, 0, 0, 0, RespRunScriptLoad, "scripting", "2.6.0",
     "Tells this node a script."},
    {"SDIFF", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The members of a set that are in no other."},
    {"SDIFFSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The same, stored."},
    {"SELECT", 2, kDoor | kFast, 0, 0, 0, RespRunSelect, "connection", "1.0.0",
     "Chooses the database, 0 to 15."},
    {"SET", -3, kStore, 1, 1, 1, RespRunSet, "string", "1.0.0", "Sets a key."},
    {"SETBIT", 4, kStore | kShows, 1, 1, 1, RespRunOnKey, "bitmap", "2.2.0",
     "Sets a bit of a string."},
    {"SETEX", 4, kStore, 1, 1, 1, RespRunSetEx, "string", "2.0.0",
     "Sets a key that expires, in seconds from now."},
    {"SETNX", 3, kStore | kFast, 1, 1, 1, RespRunOnKey, "string", "1.0.0",
     "Sets a key if a quorum shows none."},
    {"SETRANGE", 4, kStore, 1, 1, 1, RespRunOnKey, "string", "2.2.0",
     "Writes over a part of a string."},
    {"SINTER", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The members that all sets have."},
    {"SINTERCARD", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "set", "7.0.0",
     "How many members all sets have.", 1},
    {"SINTERSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The members that all sets have, stored."},
    {"SISMEMBER", 3, kRead, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Whether something is a member."},
    {"SLOWLOG", -2, kNoFlags, 0, 0, 0, nullptr, "server", "2.2.12",
     "Commands about what took long at this node."},
    {"SLOWLOG|GET", -2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogGet, "server", "2.2.12",
     "The last commands that took long."},
    {"SLOWLOG|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "server", "6.2.0", "What these commands do."},
    {"SLOWLOG|LEN", 2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogLen, "server", "2.2.12",
     "How many of them are remembered."},
    {"SLOWLOG|RESET", 2, kDoor | kAdmin, 0, 0, 0, RespRunSlowLogReset, "server", "2.2.12",
     "Forgets them."},
    {"SMEMBERS", 2, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "All members."},
    {"SMISMEMBER", -3, kRead, 1, 1, 1, RespRunOnKey, "set", "6.2.0",
     "Which of several are members."},
    {"SMOVE", 4, kWrite | kFast | kHandsOn | kShows, 1, 2, 1, RespRunSMove, "set", "1.0.0",
     "Moves a member from one set to another."},
    {"SORT", -2, kStore | kMayStore | kDangerous, 1, 1, 1, RespRunSort, "generic", "1.0.0",
     "The elements of a list, a set or a sorted set in order, shown or stored."},
    {"SORT_RO", -2, kReadOnly | kDangerous, 1, 1, 1, RespRunSort, "generic", "7.0.0",
     "The elements of a list, a set or a sorted set in order."},
    {"SPOP", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Takes members out, drawn at random."},
    {"SPUBLISH", 3, kDoor | kFast, 0, 0, 0, RespRunPublish, "pubsub", "7.0.0",
     "Tells all who listen by SSUBSCRIBE."},
    {"SRANDMEMBER", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "1.0.0",
     "Some of the members, drawn at random."},
    {"SREM", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "set", "1.0.0", "Removes members."},
    {"SSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "set", "2.8.0", "The members that match."},
    {"SSUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "7.0.0",
     "Listens to channels of SPUBLISH."},
    {"STRLEN", 2, kRead, 1, 1, 1, RespRunOnKey, "string", "2.2.0", "The length of a string."},
    {"SUBSCRIBE", -2, kDoor, 0, 0, 0, RespRunSubscribe, "pubsub", "2.0.0", "Listens to channels."},
    {"SUBSTR", 4, kReadOnly, 1, 1, 1, RespRunOnKey, "string", "1.0.0", "A part of a string."},
    {"SUNION", -2, kReadOnly, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The members of any of the sets."},
    {"SUNIONSTORE", -3, kStore | kCombines, 1, -1, 1, RespRunSetAlgebra, "set", "1.0.0",
     "The same, stored."},
    {"SUNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "7.0.0",
     "Stops listening to channels of SPUBLISH."},
    {"TIME", 1, kDoor | kFast, 0, 0, 0, RespRunTime, "server", "2.6.0", "The time of this node."},
    {"TOUCH", -2, kRead, 1, -1, 1, RespRunExists, "generic", "3.2.1",
     "How many of the keys exist."},
    {"TTL", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "1.0.0",
     "How long a key will live, in seconds."},
    {"TYPE", 2, kRead, 1, 1, 1, RespRunOnKey, "generic", "1.0.0", "The type of a key's value."},
    {"UNLINK", -2, kWrite | kFast, 1, -1, 1, RespRunDel, "generic", "4.0.0", "Deletes keys."},
    {"UNSUBSCRIBE", -1, kDoor, 0, 0, 0, RespRunUnsubscribe, "pubsub", "2.0.0",
     "Stops listening to channels."},
    {"UNWATCH", 1, kDoor | kFast, 0, 0, 0, RespRunUnwatch, "transactions", "2.2.0",
     "Lets all keys go."},
    {"WAIT", 3, kNoFlags, 0, 0, 0, RespRunWait, "generic", "3.0.0",
     "How many replicas acknowledged this connection's last write."},
    {"WATCH", -2, kFast, 1, -1, 1, RespRunWatch, "transactions", "2.2.0",
     "Has EXEC do nothing if one of the keys has changed."},
    {"XACK", -4, kWrite | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Acknowledges entries, so that their group has done with them."},
    {"XADD", -5, kStore | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Adds an entry at the end."},
    {"XAUTOCLAIM", -6, kWrite | kFast | kShows, 1, 1, 1, RespRunStream, "stream", "6.2.0",
     "Takes entries over that other consumers have had for too long."},
    {"XCLAIM", -6, kWrite | kFast | kShows, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Takes over these entries."},
    {"XDEL", -3, kWrite | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0", "Deletes entries."},
    {"XGROUP", -2, kNoFlags, 0, 0, 0, nullptr, "stream", "5.0.0", "Commands about groups."},
    {"XGROUP|CREATE", -5, kStore, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Makes a group of consumers."},
    {"XGROUP|CREATECONSUMER", 5, kStore, 2, 2, 1, RespRunStream, "stream", "6.2.0",
     "Adds a consumer to a group."},
    {"XGROUP|DELCONSUMER", 5, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Takes a consumer out of a group, with the entries that it has."},
    {"XGROUP|DESTROY", 4, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0", "Deletes a group."},
    {"XGROUP|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "stream", "5.0.0", "What these commands do."},
    {"XGROUP|SETID", -5, kWrite, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "Says up to which entry a group has read."},
    {"XINFO", -2, kNoFlags, 0, 0, 0, nullptr, "stream", "5.0.0", "Commands that show streams."},
    {"XINFO|CONSUMERS", 4, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "The consumers of a group."},
    {"XINFO|GROUPS", 3, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "The groups of a stream."},
    {"XINFO|HELP", 2, kDoor, 0, 0, 0, RespRunHelp, "stream", "5.0.0", "What these commands do."},
    {"XINFO|STREAM", -3, kReadOnly, 2, 2, 1, RespRunStream, "stream", "5.0.0",
     "What there is to know of a stream."},
    {"XLEN", 2, kRead, 1, 1, 1, RespRunStream, "stream", "5.0.0", "How many entries there are."},
    {"XPENDING", -3, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "The entries that consumers have and have not acknowledged."},
    {"XRANGE", -4, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "The entries from one id to another."},
    {"XREAD", -4, kReadOnly | kBlocks, 0, 0, 0, RespRunXRead, "stream", "5.0.0",
     "The entries behind an id, of several streams, and waits for them."},
    {"XREADGROUP", -7, kWrite | kShows | kBlocks, 0, 0, 0, RespRunXRead, "stream", "5.0.0",
     "Gives a consumer entries that nobody of its group has had, and waits for them."},
    {"XREVRANGE", -4, kReadOnly, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "The entries from one id back to another."},
    {"XSETID", -3, kStore | kFast, 1, 1, 1, RespRunStream, "stream", "5.0.0",
     "Says behind which id the next entry comes."},
    {"XTRIM", -4, kWrite, 1, 1, 1, RespRunStream, "stream", "5.0.0", "Deletes the oldest entries."},
    {"ZADD", -4, kStore | kFast, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Adds members, or changes their scores."},
    {"ZCARD", 2, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "How many members there are."},
    {"ZCOUNT", 4, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "How many members have a score within a range."},
    {"ZDIFF", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "The members of a sorted set that are in no other.", 1},
    {"ZDIFFSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "The same, stored.", 2},
    {"ZINCRBY", 4, kStore | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Adds to a member's score."},
    {"ZINTER", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "The members that all sorted sets have.", 1},
    {"ZINTERCARD", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "7.0.0",
     "How many members all sorted sets have.", 1},
    {"ZINTERSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "2.0.0",
     "The members that all sorted sets have, stored.", 2},
    {"ZLEXCOUNT", 4, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "How many members are within a range."},
    {"ZMPOP", -4, kWrite | kShows, 0, 0, 0, RespRunMPop, "sorted-set", "7.0.0",
     "Takes members out of the first sorted set that has any.", 1},
    {"ZMSCORE", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "6.2.0",
     "The scores of several members."},
    {"ZPOPMAX", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "5.0.0",
     "Takes the members with the highest scores out."},
    {"ZPOPMIN", -2, kWrite | kFast | kShows, 1, 1, 1, RespRunOnKey, "sorted-set", "5.0.0",
     "Takes the members with the lowest scores out."},
    {"ZRANDMEMBER", -2, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "6.2.0",
     "Some of the members, drawn at random."},
    {"ZRANGE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Members by rank, score or name."},
    {"ZRANGEBYLEX", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Members by name."},
    {"ZRANGEBYSCORE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.0.5",
     "Members by score."},
    {"ZRANGESTORE", -5, kStore | kCombines, 1, 2, 1, RespRunStoreFound, "sorted-set", "6.2.0",
     "Stores members by rank, score or name."},
    {"ZRANK", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "The rank of a member, from the lowest score."},
    {"ZREM", -3, kWrite | kFast, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0", "Removes members."},
    {"ZREMRANGEBYLEX", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Removes members by name."},
    {"ZREMRANGEBYRANK", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "Removes members by rank."},
    {"ZREMRANGEBYSCORE", 4, kWrite, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Removes members by score."},
    {"ZREVRANGE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0",
     "Members by rank, from the highest score."},
    {"ZREVRANGEBYLEX", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.9",
     "Members by name, from the last."},
    {"ZREVRANGEBYSCORE", -4, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.2.0",
     "Members by score, from the highest."},
    {"ZREVRANK", -3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "2.0.0",
     "The rank of a member, from the highest score."},
    {"ZSCAN", -3, kReadOnly, 1, 1, 1, RespRunOnKey, "sorted-set", "2.8.0",
     "The members that match, and their scores."},
    {"ZSCORE", 3, kRead, 1, 1, 1, RespRunOnKey, "sorted-set", "1.2.0", "The score of a member."},
    {"ZUNION", -3, kReadOnly, 0, 0, 0, RespRunCountedAlgebra, "sorted-set", "6.2.0",
     "The members of any of the sorted sets.", 1},
    {"ZUNIONSTORE", -4, kStore | kCombines, 1, 1, 1, RespRunCountedAlgebra, "sorted-set", "2.0.0",
     "The same, stored.", 2},
});
static_assert(std::ranges::is_sorted(kCommands, {}, &RespCommand::name));

constexpr std::string_view kWhyNoLayout =
    "the ring's layout is not changed through this door; use eddyctl";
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

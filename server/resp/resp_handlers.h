// The handlers that the command table names, by the file that defines them.
#pragma once

#include <string_view>

namespace eddy::server {

struct RespCall;

// resp_acl.cc
void RespRunAclCat(const RespCall& call);
void RespRunAclDryRun(const RespCall& call);
void RespRunAclGenPass(const RespCall& call);
void RespRunAclGetUser(const RespCall& call);
void RespRunAclList(const RespCall& call);
void RespRunAclLog(const RespCall& call);
void RespRunAclUsers(const RespCall& call);
void RespRunAclSetUser(const RespCall& call);
void RespRunAclDelUser(const RespCall& call);
void RespRunAclWhoAmI(const RespCall& call);
void RespRunAuth(const RespCall& call);

// resp_blocking.cc
void RespRunBlocking(const RespCall& call);  // BLPOP and its kin
void RespRunClientUnblock(const RespCall& call);

// resp_caching.cc
void RespRunClientCaching(const RespCall& call);
void RespRunClientGetRedir(const RespCall& call);
void RespRunClientTracking(const RespCall& call);
void RespRunClientTrackingInfo(const RespCall& call);

// resp_config.cc
void RespSetEvents(const RespCall& call, std::string_view letters);

// resp_data.cc
void RespRunAboutKey(const RespCall& call);  // subcommands on one key
void RespRunDel(const RespCall& call);       // UNLINK too
void RespRunExists(const RespCall& call);    // TOUCH too
void RespRunGet(const RespCall& call);
void RespRunMGet(const RespCall& call);
void RespRunMSet(const RespCall& call);
void RespRunOnKey(const RespCall& call);  // all others on one key
void RespRunSet(const RespCall& call);
void RespRunSetEx(const RespCall& call);  // PSETEX too

// resp_many.cc
void RespRunBitOp(const RespCall& call);
void RespRunLcs(const RespCall& call);
void RespRunCopy(const RespCall& call);
void RespRunCountedAlgebra(const RespCall& call);  // ZUNION and the like
void RespRunLMove(const RespCall& call);           // RPOPLPUSH too
void RespRunMPop(const RespCall& call);            // LMPOP, ZMPOP
void RespRunMSetNx(const RespCall& call);
void RespRunRename(const RespCall& call);  // RENAMENX too
void RespRunSMove(const RespCall& call);
void RespRunSetAlgebra(const RespCall& call);  // SUNION and the like

// resp_geo.cc
void RespRunGeoRadius(const RespCall& call);  // GEORADIUSBYMEMBER too
void RespRunStoreFound(const RespCall& call);

// resp_hyperloglog.cc
void RespRunPfCount(const RespCall& call);
void RespRunPfMerge(const RespCall& call);

// resp_move.cc
void RespRunMove(const RespCall& call);

// resp_sort.cc
void RespRunSort(const RespCall& call);  // SORT_RO too

// resp_streams.cc
void RespRunStream(const RespCall& call);  // on one stream
void RespRunXRead(const RespCall& call);   // XREADGROUP too

// resp_pubsub.cc
void RespRunPubSub(const RespCall& call);
void RespRunPublish(const RespCall& call);      // SPUBLISH too
void RespRunSubscribe(const RespCall& call);    // PSUBSCRIBE, SSUBSCRIBE too
void RespRunUnsubscribe(const RespCall& call);  // likewise

// resp_eval.cc
void RespRunEval(const RespCall& call);  // EVALSHA, FCALL, and those that only read
void RespRunScriptExists(const RespCall& call);
void RespRunScriptFlush(const RespCall& call);
void RespRunScriptKill(const RespCall& call);
void RespRunScriptLoad(const RespCall& call);

// resp_functions.cc
void RespRunFunctionDelete(const RespCall& call);
void RespRunFunctionDump(const RespCall& call);
void RespRunFunctionFlush(const RespCall& call);
void RespRunFunctionList(const RespCall& call);
void RespRunFunctionLoad(const RespCall& call);
void RespRunFunctionRestore(const RespCall& call);
void RespRunFunctionStats(const RespCall& call);

// resp_transaction.cc
void RespRunDiscard(const RespCall& call);
void RespRunExec(const RespCall& call);
void RespRunMulti(const RespCall& call);
void RespRunUnwatch(const RespCall& call);
void RespRunWatch(const RespCall& call);

// resp_walk.cc
void RespRunClusterCountKeysInSlot(const RespCall& call);
void RespRunClusterGetKeysInSlot(const RespCall& call);
void RespRunDbSize(const RespCall& call);
void RespRunFlushAll(const RespCall& call);
void RespRunFlushDb(const RespCall& call);
void RespRunKeys(const RespCall& call);
void RespRunRandomKey(const RespCall& call);
void RespRunScan(const RespCall& call);

// resp_eddy.cc
void RespRunEddyDel(const RespCall& call);
void RespRunEddyGet(const RespCall& call);
void RespRunEddyPut(const RespCall& call);

// resp_connection.cc
void RespRunClientGetName(const RespCall& call);
void RespRunClientId(const RespCall& call);
void RespRunClientInfo(const RespCall& call);
void RespRunClientKill(const RespCall& call);
void RespRunClientList(const RespCall& call);
void RespRunClientNoEvict(const RespCall& call);
void RespRunClientNoTouch(const RespCall& call);
void RespRunClientSetInfo(const RespCall& call);
void RespRunClientSetName(const RespCall& call);
void RespRunEcho(const RespCall& call);
void RespRunHello(const RespCall& call);
void RespRunOk(const RespCall& call);
void RespRunPing(const RespCall& call);
void RespRunQuit(const RespCall& call);
void RespRunReset(const RespCall& call);
void RespRunSelect(const RespCall& call);

// resp_info.cc
void RespRunConfigGet(const RespCall& call);
void RespRunConfigResetStat(const RespCall& call);
void RespRunInfo(const RespCall& call);
void RespRunTime(const RespCall& call);
void RespRunWait(const RespCall& call);

// resp_introspection.cc
void RespRunCommand(const RespCall& call);
void RespRunCommandCount(const RespCall& call);
void RespRunCommandDocs(const RespCall& call);
void RespRunCommandGetKeys(const RespCall& call);
void RespRunCommandInfo(const RespCall& call);
void RespRunCommandList(const RespCall& call);
void RespRunHelp(const RespCall& call);  // of any command with subcommands

// resp_monitors.cc
void RespRunMonitor(const RespCall& call);

// resp_slowlog.cc
void RespRunConfigSet(const RespCall& call);
void RespRunLatencyDoctor(const RespCall& call);
void RespRunLatencyHistogram(const RespCall& call);
void RespRunLatencyHistory(const RespCall& call);
void RespRunLatencyLatest(const RespCall& call);
void RespRunLatencyReset(const RespCall& call);
void RespRunSlowLogGet(const RespCall& call);
void RespRunSlowLogLen(const RespCall& call);
void RespRunSlowLogReset(const RespCall& call);

// resp_cluster.cc
void RespRunClusterInfo(const RespCall& call);
void RespRunClusterKeySlot(const RespCall& call);
void RespRunClusterMyId(const RespCall& call);
void RespRunClusterNodes(const RespCall& call);
void RespRunClusterShards(const RespCall& call);
void RespRunClusterSlots(const RespCall& call);

}  // namespace eddy::server

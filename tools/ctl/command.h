// The verbs of eddyctl: each declares its options and what it does (tools/ctl/verb.h). Those of one
// subject share a file.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "tools/ctl/output.h"
#include "tools/ctl/verb.h"
#include "wire/tls/context.h"

namespace eddy::tools {

class ClusterAccess;
std::shared_ptr<ClusterAccess> MakeClusterAccess();

// The options that stand before or after any verb.
struct GlobalOptions {
  std::vector<std::string> nodes;  // HOST[:PORT]
  std::string cluster;
  std::string user;  // who logs in; empty: nobody
  std::string password;
  std::shared_ptr<const tls::Context> tls;  // null: without TLS
  std::string tls_name;                     // in the certificates of `nodes`; empty: their hosts
  Duration timeout = std::chrono::seconds(5);
  // How long a member is waited for that is one of several to look at: so that what the others say
  // is not held up by one that hangs.
  Duration member_timeout = timeout;
  // Shared by all copies of these options, which therefore stay in one cluster.
  std::shared_ptr<ClusterAccess> access = MakeClusterAccess();
  Output output;
  // --ca, --cert, --tls-name and --password-file as they were given, for the eddyctl processes
  // that this one runs.
  std::vector<std::string> credential_words;
  // They read those files again, for a command that outlasts a certificate or a password.
  std::vector<std::function<Status(GlobalOptions*)>> credential_reloads;
};

// Declares an option that takes a duration (tools/text.h) and hands it over.
void AddDurationOption(Verb verb, const std::string& name, const std::string& about,
                       std::function<void(std::chrono::milliseconds)> take);

// Declares an option that takes a number of replicas.
void AddQuorumOption(Verb verb, const std::string& name, const std::string& about,
                     std::optional<uint8_t>* quorum);

// Declares the choice between tools/ctl/session.h's ways of routing.
void AddDirectFlag(Verb verb, bool* direct);

void AddKeyCommands(Verb app);         // put, get, del, command
void AddRangeCommands(Verb app);       // rows, find
void AddIndexCommands(Verb app);       // index repair
void AddTransactionCommand(Verb app);  // txn
void AddClusterCommands(Verb app);     // status, health
void AddRingCommand(Verb app);         // ring
void AddMemberCommands(Verb app);      // members
void AddTransfersCommand(Verb app);    // transfers
void AddChangeCommands(Verb app);      // cluster ..
void AddRegionCommands(Verb app);      // region ..
void AddRepairCommands(Verb app);      // repair, repair status
void AddCompactCommands(Verb app);     // compact, compact status
void AddHintCommands(Verb app);        // hints, hints wait
void AddWaitCommand(Verb app);         // wait --safe-to-stop
void AddExplainCommand(Verb app);      // explain
void AddKeysCommand(Verb app);         // keys
void AddWatchCommand(Verb app);        // watch
void AddSiblingsCommand(Verb app);     // siblings top
void AddImportCommand(Verb app);
void AddExportCommand(Verb app);
void AddRestoreCommand(Verb backup);  // backup restore
void AddBackupCommands(Verb app);     // backup ..
void AddInspectCommand(Verb app);
void AddBenchCommand(Verb app);
void AddChaosCommand(Verb app);
void AddConfigCommands(Verb app);    // config .., log-level
void AddLeaderCommands(Verb app);    // leader list, move, avoid, reset
void AddUpgradeCommands(Verb app);   // upgrade status, hold, finish
void AddSettingsCommands(Verb app);  // settings show, history
void AddHistoryCommand(Verb app);    // history
void AddSlowCommand(Verb app);       // slow
void AddTraceCommand(Verb app);      // trace
void AddCertCommands(Verb app);      // cert ..
void AddRotateCommand(Verb cert);    // cert rotate
void AddUserCommands(Verb app);      // user ..
void AddBucketCommands(Verb app);    // bucket ..
void AddDoctorCommand(Verb app);
void AddTaskCommands(Verb app);  // tasks list, wait, cancel
void AddTopCommand(Verb app);
void AddDebugCommands(Verb app);  // debug bundle
void AddDemoCommand(Verb app);
// shell, completion, man. `footer`: what the help says behind the verbs.
void AddShellCommands(Verb app, const std::string& footer);
// The global options as words, for a command line of their own.
std::vector<std::string> GlobalWords(const GlobalOptions& global);
void AddFaultCommands(Verb app);  // faults set, faults show

}  // namespace eddy::tools

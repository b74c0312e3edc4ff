// Tells the cluster about its backups (server/insight/settings/backup_record.h), and asks what it
// knows of itself. One thread.
#pragma once

#include <vector>

#include "server/insight/settings/backup_record.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/create/backup_check.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

// Sends `news`, whose times are by this machine's clock, to the members that can be reached. Sends
// nothing to a cluster other than that of `backup`, unless that is null. False: no member took it.
bool ReportToCluster(const GlobalOptions& global, insight::BackupRecord news,
                     const BackupManifest* backup);

// As the members that can be reached remember them.
ClusterAncestors AskAncestors(const GlobalOptions& global, const wire::NodeStatus& status);
// The id that the cluster's backups have in this list; empty if it has none.
std::string AskClusterId(const GlobalOptions& global, const wire::NodeStatus& status,
                         const BackupList& list);

// An event of this time at this place.
insight::BackupEvent EventAt(WallTime time, const BackupLocation& location);
insight::BackupEvent VerificationOf(const BackupLocation& location, const BackupManifest& backup,
                                    const std::vector<BackupFlaw>& flaws);

}  // namespace eddy::tools

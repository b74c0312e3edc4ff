// Whose each backup is, and which one was made last. Ids are times, but up to version 0.6 they came
// from the clock of eddyctl's machine, and a cluster's own clock can be set back. The tick of a
// backup's cut never falls, so it orders the backups of one cluster. Pure.
#pragma once

#include <string>

#include "tools/backup/backup_folder.h"

namespace eddy::tools {

// Eight digits of the identity, or of the id of the first node if the manifest has no identity.
std::string ClusterIdOf(const BackupManifest& manifest);

// Gives all backups of a cluster the `cluster_id` of its first one, corrects a `created_at` that
// the nodes' clocks contradict, and sorts the backups from the oldest.
void ArrangeBackups(BackupList* list);

// Whether its id shows another time than the one at which it was made.
bool IsMisdated(const BackupManifest& manifest);

}  // namespace eddy::tools

// Unencrypted backups in a local directory, laid out as tools/backup/backup_folder.h describes.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/backup/backup_place.h"
#include "tools/backup/create/backup_fetch.h"

namespace eddy::tools {

std::unique_ptr<BackupPlace> OpenFolderPlace(std::string directory,
                                             std::shared_ptr<PlaceMemory> memory);

// Writes one node's files into `directory`, which exists and is empty. A table that one of the
// `earlier` directories (best first) has with the same name, size and checksum is linked instead.
// The earlier file is read for that, so one that has become corrupt is fetched anew.
std::unique_ptr<BackupSink> MakeFolderSink(std::string directory, std::vector<std::string> earlier);

}  // namespace eddy::tools

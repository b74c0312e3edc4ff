// The admin calls about the record of backups (server/monitor/last_backup.h). Loop thread only.
#pragma once

#include "server/api/admin_table.h"

namespace eddy::server {

AdminAnswer ShowLastBackup(const ProcessSubject& process, const nlohmann::ordered_json& arguments);
AdminAnswer RecordBackup(const ProcessSubject& process, const nlohmann::ordered_json& arguments);

}  // namespace eddy::server

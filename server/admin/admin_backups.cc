#include "server/admin/admin_backups.h"

#include <nlohmann/json.hpp>

#include "server/admin/admin_process.h"
#include "server/monitor/last_backup.h"

namespace eddy::server {

AdminAnswer ShowLastBackup(const ProcessSubject& process,
                           const nlohmann::ordered_json& /*arguments*/) {
  if (process.last_backup == nullptr)
    return Fail(Code::kUnsupported, "this node keeps no record of backups");
  return process.last_backup->View(process.now.wall).ToJson();
}

AdminAnswer RecordBackup(const ProcessSubject& process, const nlohmann::ordered_json& arguments) {
  constexpr size_t kRecordBytesMax = size_t{128} << 10;
  const auto view =
      insight::BackupView::FromJson(arguments.value("record", nlohmann::ordered_json()));
  if (!view || arguments.dump().size() > kRecordBytesMax) {
    return Fail(Code::kInvalidArgument,
                "record must look like the result of backup.last, and have at most 128 KiB");
  }
  if (process.last_backup != nullptr)
    process.last_backup->Note(view->RecordAt(process.now.wall), process.now.wall);
  return ShowLastBackup(process, arguments);
}

}  // namespace eddy::server

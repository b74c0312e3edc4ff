#include "server/admin/admin_compact.h"

#include <nlohmann/json.hpp>

#include "server/admin/admin_process.h"
#include "server/monitor/space_reclaimer.h"

namespace eddy::server {

AdminAnswer StartCompaction(const ProcessSubject& process,
                            const nlohmann::ordered_json& arguments) {
  if (process.reclaimer != nullptr) {
    arguments.value("purge", false)
        ? process.reclaimer->RequestPurge(arguments.value("keep_history", false))
        : process.reclaimer->Request();
  }
  return ShowCompaction(process, arguments);
}

AdminAnswer ShowCompaction(const ProcessSubject& process, const nlohmann::ordered_json& /*none*/) {
  if (process.reclaimer == nullptr) {
    return Fail(Code::kUnsupported,
                "this node keeps its data in memory (engine = \"memory\") and has no files to "
                "compact");
  }
  const storage::CompactionProgress& progress = process.reclaimer->progress();
  return nlohmann::ordered_json{
      {"running", process.reclaimer->phase() != SpaceReclaimer::Phase::kIdle},
      {"requested", process.reclaimer->requested()},
      {"handing_over", process.reclaimer->phase() == SpaceReclaimer::Phase::kHandingOver},
      {"bytes_total", progress.bytes_total},
      {"bytes_checked", progress.bytes_checked},
      {"bytes_freed", progress.bytes_freed},
      {"files_rewritten", progress.files_rewritten},
      {"file_bytes", process.engine.Usage().files_bytes},
      {"error",
       progress.error ? nlohmann::ordered_json(progress.error->text) : nlohmann::ordered_json()}};
}

}  // namespace eddy::server

// What eddyctl asks of one node beside keys and health: calls by name (wire/admin.h). Everything
// here is looked up or begun at once; whatever takes time is asked about again. Calls that read the
// rows are in server/admin/admin_looks.h.
#pragma once

#include "base/time.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/runtime/fault_table.h"
#include "storage/hints/hint_ledger.h"
#include "wire/admin.h"

namespace eddy::server {

class DropPasses;

// What is looked at. Without `faults` the calls for them are refused, also kUnsupported.
struct AdminSubject {
  cluster::Cluster& cluster;
  node::Node& node;
  Now now;
  const storage::HintLedger& hints;
  FaultTable* faults = nullptr;
  DropPasses* drops = nullptr;  // null: it lists no keys
};

// kUnsupported for a call that is not known, kInvalidArgument for arguments that it does not take;
// both name what would be right.
wire::AdminReply RunAdmin(const AdminSubject& subject, const wire::AdminRequest& request);

}  // namespace eddy::server

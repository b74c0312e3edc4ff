// The admin calls that read a node's rows (server/store/inspector.h runs them): what it holds of
// one key, and which keys have many siblings. Pure functions of the engine, on any thread.
//
//   key.show       bucket_base64, key_base64, values (false: without them): the N of its bucket,
//                  the record that is held here, the hints that are kept here of it, by owner, and
//                  the names of the writers that this node knows
//   siblings.page  least, bucket_base64 (all buckets if it is missing), cursor (the last answer's;
//                  the beginning if it is missing): the keys of a page that have so many siblings,
//                  and the cursor of the next page, if there is one
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/routing/bucket.h"
#include "server/api/admin_table.h"
#include "storage/engine.h"
#include "wire/admin.h"

namespace eddy::server {

// What a page reads at most.
inline constexpr size_t kLookRecordsMax = 10'000;
inline constexpr size_t kLookBytesMax = size_t{4} << 20;
// How much key.show returns of one value, and of all values of one record.
inline constexpr size_t kShownValueBytesMax = 1024;
inline constexpr size_t kShownValuesBytesMax = size_t{128} << 10;

// What a look goes by beside the rows. `now` says which siblings have expired.
struct LookSubject {
  WallTime now;
  node::BucketTable buckets;
  std::vector<NodeId> hint_owners;  // for whom there may be hints here
  ActorId actor = {};               // of this node
  std::map<ActorId, std::string> writers = {};
};

AdminAnswer ShowKey(storage::Engine* engine, const LookSubject& subject,
                    const nlohmann::ordered_json& arguments);
AdminAnswer PageOfSiblings(storage::Engine* engine, const LookSubject& subject,
                           const nlohmann::ordered_json& arguments);

// Requires a call with a RowsHandler (server/api/admin_table.h). Errors as with RunAdmin.
wire::AdminReply RunLook(storage::Engine* engine, const LookSubject& subject,
                         const wire::AdminRequest& request);

}  // namespace eddy::server

// What tables need of the process that they run in. eddyd and the simulator implement it. Loop
// thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "node/cluster/settings.h"
#include "node/routing/bucket.h"
#include "ring/partition.h"
#include "server/api/front.h"
#include "server/memory/reply_memory.h"
#include "storage/features/event_marks.h"

namespace eddy::server {

class TableHost {
 public:
  virtual ~TableHost() = default;

  // Only for Submit, SyncSettings, layout and now.
  virtual Front& front() = 0;
  virtual const node::BucketTable& buckets() = 0;
  // As AdmissionStage::AdmitReply.
  virtual void AdmitReply(ReplyMemory::Admitted admitted) = 0;

  // `done` is called once, perhaps from inside. kConflict: a setting has changed since it was seen.
  using Changed = std::move_only_function<void(Status)>;
  virtual void ChangeSettings(std::vector<cluster::SettingsChange> changes, std::string by,
                              Changed done) = 0;
  struct Member {
    std::string name;
    bool is_reachable = false;
  };
  // The members, this one included, that are not known to have this version on their disks.
  virtual std::vector<Member> MembersWithoutSettings(uint64_t version) = 0;

  // Whether this node does the background work of a partition: node::Node::IsFirstReplica.
  virtual bool Tends(std::string_view bucket, ring::PartitionId partition) = 0;
  // The share of its time that background work may use now, as node::Node has it.
  virtual unsigned BackgroundPercent() = 0;
  // Whether this region has all writes that other regions had acknowledged so long ago.
  virtual bool HasWritesOfOtherRegions(Duration ago) = 0;

  // As storage::ListMarks, of this node's store. `done` is called at most once, maybe inside.
  using MarksListed = std::function<void(Result<storage::MarkPage>)>;
  virtual void ListMarks(std::string from, size_t marks_max, MarksListed done) = 0;
};

}  // namespace eddy::server

// The tables of an eddyd process, and their link to its node and its cluster. Loop thread only.
#pragma once

#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/memory/admission_stage.h"
#include "server/store/inspector.h"

namespace eddy::server {

class ProcessTables final : private TableHost {
 public:
  // The pointers outlive it.
  ProcessTables(Front* front, const cluster::Cluster* cluster, const node::Node* node,
                AdmissionStage* admission, Inspector* inspector, Duration deadline, Random random)
      : front_(*front),
        cluster_(*cluster),
        node_(*node),
        admission_(*admission),
        inspector_(*inspector),
        service_(this, deadline, random) {}

  TableService& service() { return service_; }

 private:
  Front& front() override { return front_; }
  const node::BucketTable& buckets() override { return node_.buckets(); }
  void AdmitReply(ReplyMemory::Admitted admitted) override;
  void ChangeSettings(std::vector<cluster::SettingsChange> changes, std::string by,
                      Changed done) override;
  std::vector<Member> MembersWithoutSettings(uint64_t version) override;
  bool Tends(std::string_view bucket, ring::PartitionId partition) override;
  unsigned BackgroundPercent() override { return node_.background_percent(); }
  bool HasWritesOfOtherRegions(Duration ago) override;
  void ListMarks(std::string from, size_t marks_max, MarksListed done) override;

  Front& front_;
  const cluster::Cluster& cluster_;
  const node::Node& node_;
  AdmissionStage& admission_;
  Inspector& inspector_;
  TableService service_;
};

}  // namespace eddy::server

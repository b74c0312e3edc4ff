// The tables of one simulated process. It runs eddyd's own server::TableService, and replaces what
// server/process_tables.h and the HTTP port do around it.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "node/cluster/cluster.h"
#include "node/node.h"
#include "server/api/dynamodb/tables/table_service.h"
#include "server/api/front.h"
#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/rows/sim_rows.h"
#include "tests/simulator/tables/stream_bugs.h"

namespace eddy::sim {

// With which the ids of its changes of the settings begin.
inline constexpr std::string_view kTableOrderPrefix = "tables ";

// Tells the buckets of the tables that these settings have.
void SetTablesOf(const cluster::Settings& settings, PlantedBug bug, node::BucketTable* buckets);
std::vector<std::string> ItemBucketsOf(const cluster::Settings& settings);

class SimTables final : private server::TableHost {
 public:
  // All of it outlives the tables.
  struct Setting {
    server::Front* front = nullptr;
    cluster::Cluster* cluster = nullptr;
    const node::Node* node = nullptr;
    const StreamBugs* stream_bugs = nullptr;
    Duration deadline{};
    unsigned background_percent = 100;
    PlantedBug bug = PlantedBug::kNone;
  };
  // A client's request. `ended` is called when it has run, or when the process ends before that.
  struct Call {
    std::function<server::Task<bool>(SimTables*)> run;
    std::function<void()> ended;
  };

  SimTables(const Setting& setting, Random random);
  ~SimTables() override { service_.context().Close(); }

  void Begin(Call call);
  // Ends the calls that have run, and those that wait for a change of the settings that is decided.
  void Serve();
  void AbandonCalls();
  // As storage::Store::ReportEventsTo.
  void EventsChanged(std::string_view key, const storage::WaitingEvents* events, bool is_leader);
  bool idle() const { return running_.empty(); }

  server::TableService& service() { return service_; }
  SimRows& rows() { return rows_; }

 private:
  struct Running {
    Call call;
    server::Task<bool> task;
  };

  // server::TableHost.
  server::Front& front() override { return *setting_.front; }
  const node::BucketTable& buckets() override { return setting_.node->buckets(); }
  void AdmitReply(server::ReplyMemory::Admitted admitted) override {
    replies_.Admit(MonotonicTime::max(), std::move(admitted));
  }
  void ChangeSettings(std::vector<cluster::SettingsChange> changes, std::string by,
                      Changed done) override;
  std::vector<Member> MembersWithoutSettings(uint64_t version) override;
  bool Tends(std::string_view bucket, ring::PartitionId partition) override;
  unsigned BackgroundPercent() override { return setting_.background_percent; }
  bool HasWritesOfOtherRegions(Duration ago) override;
  void ListMarks(std::string from, size_t marks_max, MarksListed done) override;

  const Setting setting_;
  Random random_;
  server::ReplyMemory replies_{SIZE_MAX, [] { return true; }};
  server::TableService service_;
  SimRows rows_{setting_.front, setting_.node, setting_.bug, Random(random_).Next()};
  std::map<std::string, Changed> orders_;  // by id
  std::list<Running> running_;
};

}  // namespace eddy::sim

// Reads all that the store holds, a page at a time and within the background budget: after a start,
// and then once every scrub period. That checks every row (storage/damage.h), and builds the
// store's census (storage/census/census.h). A partition that the census has forgotten is read again
// at once.
//
// It also keeps the census supplied with the time and the buckets. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/upkeep/errand.h"
#include "storage/census/census_verb.h"

namespace eddy::node {

class Scrubber final : public Activity {
 public:
  Scrubber(const Setting& setting, const NodeOptions& options, unsigned partition_bits);

  void Start(OpContext& context) override;

  // The partition that is being read; nullopt: none.
  std::optional<uint32_t> reading() const { return reading_; }
  // The latest survey, by partition, and how many there have been.
  const std::vector<storage::PartitionSurvey>& survey() const { return survey_; }
  uint64_t surveys() const { return surveys_; }
  bool all_counted() const;
  // Every tombstone that has no time of death is older than this; nullopt before the first survey.
  std::optional<WallTime> undated_until() const { return undated_until_; }

 private:
  static constexpr uint32_t kPageRows = 512;
  static constexpr size_t kPageBytes = size_t{1} << 20;

  void Survey(OpContext& context);
  void BeginPartition(OpContext& context);
  void ScanPage(OpContext& context);
  void Feed(OpContext& context, storage::StoreResult page);

  const Setting setting_;
  const unsigned partition_bits_;
  const Duration scrub_period_;
  const Duration survey_period_;
  const size_t schedule_entries_max_;

  MonotonicTime survey_at_;
  bool surveying_ = false;
  std::vector<storage::PartitionSurvey> survey_;
  uint64_t surveys_ = 0;
  std::optional<WallTime> undated_until_;

  MonotonicTime scrub_at_;
  bool scrubbing_ = false;
  std::set<uint32_t> unread_;
  uint32_t next_partition_ = 0;  // in turn, so that one that cannot be read holds up no other
  std::optional<uint32_t> reading_;
  std::string from_;  // where its next page begins
  bool awaits_store_ = false;
};

}  // namespace eddy::node

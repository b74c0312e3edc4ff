// Reads all that the store holds (node/background/partition_scan.h): after a start,
// and then once every scrub period. That checks every row (storage/damage.h), and builds the
// store's census (storage/census/census.h). A partition that the census lacks something of is
// read again at once.
//
// It also keeps the census supplied with the time and the buckets. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/background/partition_scan.h"
#include "storage/census/census_verb.h"

namespace eddy::node {

class Scrubber final : public Activity, public ScanConsumer {
 public:
  Scrubber(const Setting& setting, const NodeOptions& options);

  // Takes a survey, if one is due.
  void Start(OpContext& context) override;
  void SurveySoon() { survey_at_ = {}; }

  Rows rows() const override { return Rows::kRecords; }
  std::optional<uint32_t> Due(MonotonicTime now) override;
  std::optional<Verbs> Join(MonotonicTime now, uint32_t partition) override;
  Verbs Feed(OpContext& context, std::vector<storage::ScannedRow> rows,
             const std::string& next) override;
  void End(OpContext& /*context*/, bool /*is_complete*/) override { reading_.reset(); }

  // The partition that is being read; nullopt: none.
  std::optional<uint32_t> reading() const { return reading_; }
  // The latest survey, by partition, and how many there have been.
  const std::vector<storage::PartitionSurvey>& survey() const { return survey_; }
  uint64_t surveys() const { return surveys_; }
  bool all_counted() const;
  // Of the partition's keys and records here; nullopt: not counted yet.
  std::optional<uint64_t> BytesOf(uint32_t partition) const;
  // Every tombstone that has no time of death is older than this; nullopt before the first survey.
  std::optional<WallTime> undated_until() const { return undated_until_; }

 private:
  const Setting setting_;
  const Duration scrub_period_;
  const Duration survey_period_;
  const size_t schedule_entries_max_;
  const size_t list_bytes_max_;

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
};

}  // namespace eddy::node

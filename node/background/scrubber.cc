#include "node/background/scrubber.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/records/key.h"

namespace eddy::node {

namespace {

// Tombstones get the time of the next survey as their time of death.
Duration SurveyPeriodFor(Duration reap_after) {
  constexpr Duration kMax = std::chrono::seconds(1);
  return reap_after == Duration{} ? kMax : std::min(kMax, reap_after / 4);
}

}  // namespace

Scrubber::Scrubber(const Setting& setting, const NodeOptions& options)
    : setting_(setting),
      scrub_period_(options.scrub_period),
      survey_period_(SurveyPeriodFor(options.reap_after)),
      schedule_entries_max_(options.garbage_entries_max),
      list_bytes_max_(options.cache_lists_bytes_max) {}

bool Scrubber::all_counted() const {
  return surveys_ > 0 && std::ranges::all_of(survey_, &storage::PartitionSurvey::counted);
}

std::optional<uint64_t> Scrubber::BytesOf(uint32_t partition) const {
  if (partition >= survey_.size() || !survey_[partition].counted) return std::nullopt;
  return survey_[partition].bytes;
}

void Scrubber::Start(OpContext& context) {
  if (setting_.errands.full() || surveying_ || context.now.monotonic < survey_at_) return;
  surveying_ = true;
  survey_at_ = context.now.monotonic + survey_period_;
  const WallTime died_at =
      context.now.wall + std::chrono::ceil<std::chrono::milliseconds>(survey_period_);
  storage::CensusSettings settings{.buckets = {},
                                   .now = context.now.wall,
                                   .died_at = died_at,
                                   .schedule_entries_max = schedule_entries_max_,
                                   .list_bytes_max = list_bytes_max_,
                                   .dropped = setting_.buckets.dropped_tables()};
  for (std::string& name : setting_.buckets.Counted()) {
    const BucketProperties& bucket = setting_.buckets.Find(name);
    settings.buckets.push_back({std::move(name), bucket.is_cache(), bucket.log});
  }
  // The minimum follows a clock that is set back.
  undated_until_ = std::min(undated_until_.value_or(died_at), died_at);
  setting_.errands.Ask(
      context, {.key = {}, .action = storage::CensusVerb{std::move(settings)}},
      [this](OpContext& /*later*/, const storage::StoreResult& result) {
        surveying_ = false;
        if (!result.record) return;
        survey_ = storage::DecodeSurvey(result.reply);
        ++surveys_;
        for (uint32_t partition = 0; partition < survey_.size(); ++partition) {
          const bool is_lacking = !survey_[partition].counted || survey_[partition].outdated;
          if (is_lacking && reading_ != partition) unread_.insert(partition);
        }
      },
      Errands::Lasts::kForAny);
}

std::optional<uint32_t> Scrubber::Due(MonotonicTime now) {
  if (surveys_ == 0) return std::nullopt;
  if (scrubbing_ && unread_.empty()) {
    scrubbing_ = false;
    scrub_at_ = now + scrub_period_;
  } else if (!scrubbing_ && scrub_period_ > Duration{} && now >= scrub_at_) {
    scrubbing_ = true;
    for (uint32_t partition = 0; partition < survey_.size(); ++partition) unread_.insert(partition);
  }
  if (unread_.empty()) return std::nullopt;
  const auto next = unread_.lower_bound(next_partition_);
  return next == unread_.end() ? *unread_.begin() : *next;
}

std::optional<ScanConsumer::Verbs> Scrubber::Join(MonotonicTime now, uint32_t partition) {
  if (!Due(now) || unread_.erase(partition) == 0) return std::nullopt;
  reading_ = partition;
  next_partition_ = partition + 1;
  return Verbs{{.action = storage::CensusVerb{storage::CensusBegin{partition}}}};
}

ScanConsumer::Verbs Scrubber::Feed(OpContext& context, std::vector<storage::ScannedRow> rows,
                                   const std::string& next) {
  for (const storage::ScannedRow& row : rows) {
    if (!row.record && storage::DecodeKey(row.key)) context.Check(row.key);
  }
  Verbs verbs;
  verbs.push_back({.action = storage::CensusVerb{storage::CensusFeed{std::move(rows), next}}});
  return verbs;
}

}  // namespace eddy::node

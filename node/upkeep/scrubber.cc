#include "node/upkeep/scrubber.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/upkeep/partition_page.h"
#include "ring/partition.h"
#include "storage/key.h"

namespace eddy::node {

namespace {

// Tombstones get the time of the next survey as their time of death.
Duration SurveyPeriodFor(Duration reap_after) {
  constexpr Duration kMax = std::chrono::seconds(1);
  return reap_after == Duration{} ? kMax : std::min(kMax, reap_after / 4);
}

}  // namespace

Scrubber::Scrubber(const Setting& setting, const NodeOptions& options, unsigned partition_bits)
    : setting_(setting),
      partition_bits_(partition_bits),
      scrub_period_(options.scrub_period),
      survey_period_(SurveyPeriodFor(options.reap_after)),
      schedule_entries_max_(options.garbage_entries_max) {}

bool Scrubber::all_counted() const {
  return surveys_ > 0 && std::ranges::all_of(survey_, &storage::PartitionSurvey::counted);
}

void Scrubber::Start(OpContext& context) {
  if (setting_.errands.full()) return;
  if (!surveying_ && context.now.monotonic >= survey_at_) return Survey(context);
  if (awaits_store_ || surveys_ == 0) return;
  reading_ ? ScanPage(context) : BeginPartition(context);
}

void Scrubber::Survey(OpContext& context) {
  surveying_ = true;
  survey_at_ = context.now.monotonic + survey_period_;
  const WallTime died_at =
      context.now.wall + std::chrono::ceil<std::chrono::milliseconds>(survey_period_);
  storage::CensusSettings settings{.buckets = {},
                                   .now = context.now.wall,
                                   .died_at = died_at,
                                   .schedule_entries_max = schedule_entries_max_};
  for (std::string& name : setting_.buckets.Counted()) {
    const bool is_cache = setting_.buckets.Find(name).is_cache();
    settings.buckets.push_back({std::move(name), is_cache});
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
          if (!survey_[partition].counted && reading_ != partition) unread_.insert(partition);
        }
      },
      Errands::Lasts::kForAny);
}

void Scrubber::BeginPartition(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  if (scrubbing_ && unread_.empty()) {
    scrubbing_ = false;
    scrub_at_ = now + scrub_period_;
  } else if (!scrubbing_ && scrub_period_ > Duration{} && now >= scrub_at_) {
    scrubbing_ = true;
    for (uint32_t partition = 0; partition < survey_.size(); ++partition) unread_.insert(partition);
  }
  if (unread_.empty()) return;
  const auto next = unread_.lower_bound(next_partition_);
  reading_ = unread_.extract(next == unread_.end() ? unread_.begin() : next).value();
  next_partition_ = *reading_ + 1;
  from_.clear();
  awaits_store_ = true;
  setting_.errands.Ask(
      context, {.key = {}, .action = storage::CensusVerb{storage::CensusBegin{*reading_}}},
      [this](OpContext& /*later*/, const storage::StoreResult& result) {
        awaits_store_ = false;
        if (!result.record) reading_.reset();
      },
      Errands::Lasts::kForAny);
}

void Scrubber::ScanPage(OpContext& context) {
  if (!context.budget.Take(context.now.monotonic, kPageBytes)) return;
  awaits_store_ = true;
  setting_.errands.Ask(
      context, PartitionPage(*reading_, partition_bits_, from_, kPageRows, kPageBytes),
      [this](OpContext& later, storage::StoreResult page) { Feed(later, std::move(page)); },
      Errands::Lasts::kForAny);
}

void Scrubber::Feed(OpContext& context, storage::StoreResult page) {
  size_t used = 0;
  for (const storage::ScannedRow& row : page.rows) {
    used += row.key.size() + row.bytes;
    if (!row.record && storage::DecodeKey(row.key)) context.Check(row.key);
  }
  context.budget.Return(kPageBytes, std::min(used, kPageBytes));
  if (!page.record) {
    awaits_store_ = false;
    return reading_.reset();
  }
  from_ = page.next;
  storage::CensusFeed feed{.rows = std::move(page.rows), .next = std::move(page.next)};
  // The errand that has just ended has left room for this one.
  setting_.errands.Ask(
      context, {.key = {}, .action = storage::CensusVerb{std::move(feed)}},
      [this](OpContext& /*later*/, const storage::StoreResult& result) {
        awaits_store_ = false;
        if (!result.record || from_.empty()) reading_.reset();
      },
      Errands::Lasts::kForAny);
}

}  // namespace eddy::node

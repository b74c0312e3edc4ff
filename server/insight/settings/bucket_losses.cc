#include "server/insight/settings/bucket_losses.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "base/text/size_text.h"

namespace eddy::insight {

namespace {

// Which keys a limit may evict.
enum class EvictionReach : uint8_t { kNoKeys, kExpiringKeys, kAllKeys };
EvictionReach EvictionReachOf(const PropertyText& settings, const std::string& bucket) {
  const std::string policy = settings(bucket, "eviction");
  if (policy == "noeviction") return EvictionReach::kNoKeys;
  return policy.starts_with("volatile") ? EvictionReach::kExpiringKeys : EvictionReach::kAllKeys;
}

uint64_t SizeLimitOf(const PropertyText& settings, const std::string& bucket) {
  return ParseTypedSize(settings(bucket, "bytes_max")).value_or(0);
}

uint64_t ReplicasOfBucket(const PropertyText& settings, const std::string& bucket) {
  const std::string text = settings(bucket, "n");
  uint64_t n = 0;
  std::from_chars(text.data(), text.data() + text.size(), n);
  return n;
}

// The losses of one bucket that has keys.
class BucketLosses {
 public:
  BucketLosses(const BucketChange& change, std::vector<std::string>* losses)
      : before_(change.before), after_(change.after), regions_(change.regions), losses_(*losses) {}

  void Add(const std::string& bucket, const BucketUsage& usage) {
    AddEviction(bucket, usage);
    if (usage.siblings > 0 && before_(bucket, "conflict") != "lww" &&
        after_(bucket, "conflict") == "lww") {
      losses_.push_back(fmt::format(
          "Bucket {} holds {}, {} of them with siblings: conflict=lww discards all but the latest "
          "value of each.",
          Quoted(bucket), SayKeys(usage.keys, usage.bytes), FormatCount(usage.siblings)));
    }
    if (ReplicasOfBucket(after_, bucket) < ReplicasOfBucket(before_, bucket)) {
      losses_.push_back(fmt::format("Bucket {} holds {}: n={} deletes some of their {} replicas.",
                                    Quoted(bucket), SayKeys(usage.keys, usage.bytes),
                                    ReplicasOfBucket(after_, bucket),
                                    ReplicasOfBucket(before_, bucket)));
    }
    const auto changed = regions_.find(regions_.contains(bucket) ? bucket : std::string());
    if (changed == regions_.end()) return;
    for (const auto& [region, begins] : changed->second) {
      losses_.push_back(fmt::format("Bucket {} holds {}: they are {} region {}{}.", Quoted(bucket),
                                    SayKeys(usage.keys, usage.bytes),
                                    begins ? "copied to" : "deleted from", region,
                                    begins ? ", which may not store them now" : ""));
    }
  }

 private:
  void AddEviction(const std::string& bucket, const BucketUsage& usage) {
    const uint64_t was = SizeLimitOf(before_, bucket);
    const uint64_t limit = SizeLimitOf(after_, bucket);
    if (limit == 0 || EvictionReachOf(after_, bucket) == EvictionReach::kNoKeys) return;
    const bool reaches_further =
        was != 0 && EvictionReachOf(after_, bucket) > EvictionReachOf(before_, bucket);
    if (usage.stored_bytes <= limit || (was != 0 && limit >= was && !reaches_further)) return;
    const uint64_t excess = usage.stored_bytes - limit;
    const double share = static_cast<double>(excess) / static_cast<double>(usage.stored_bytes);
    const auto keys = static_cast<uint64_t>(std::ceil(share * static_cast<double>(usage.keys)));
    losses_.push_back(fmt::format("Bucket {} holds {}: a limit of {} deletes about {} at once.",
                                  Quoted(bucket), SayKeys(usage.keys, usage.stored_bytes),
                                  FormatBytes(limit), SayKeys(keys, excess)));
  }

  const PropertyText& before_;
  const PropertyText& after_;
  const RegionChanges& regions_;
  std::vector<std::string>& losses_;
};

}  // namespace

std::string SayKeys(uint64_t keys, uint64_t bytes) {
  return fmt::format("{} key{} ({})", FormatCount(keys), keys == 1 ? "" : "s", FormatBytes(bytes));
}

void AddRegionUsage(const std::vector<UsageByBucket>& counted, size_t members,
                    const std::function<uint64_t(const std::string& bucket)>& replicas_of,
                    UsageByBucket* usage) {
  for (const auto figure : {&BucketUsage::keys, &BucketUsage::bytes, &BucketUsage::stored_bytes,
                            &BucketUsage::siblings}) {
    std::map<std::string, uint64_t> sums;
    for (const UsageByBucket& member : counted) {
      for (const auto& [bucket, held] : member) {
        sums[bucket] += held.*figure;
        // One member has all of a colocated database, however far the others are behind.
        uint64_t& estimate = (*usage)[bucket].*figure;
        estimate = std::max(estimate, held.*figure);
      }
    }
    for (const auto& [bucket, sum] : sums) {
      const uint64_t copies = std::clamp<uint64_t>(replicas_of(bucket), 1, members);
      uint64_t& estimate = (*usage)[bucket].*figure;
      estimate = std::max(estimate, sum * members / (counted.size() * copies));
    }
  }
}

std::vector<std::string> LossesOf(const BucketChange& change, const UsageByBucket& usage) {
  std::vector<std::string> losses;
  BucketLosses finder(change, &losses);
  for (const auto& [bucket, held] : usage) {
    if (held.keys > 0) finder.Add(bucket, held);
  }
  return losses;
}

bool MayLoseData(const BucketChange& change) {
  constexpr BucketUsage kWorst{.keys = 1, .bytes = 1, .stored_bytes = UINT64_MAX, .siblings = 1};
  UsageByBucket usage = {{"", kWorst}, {"redis", kWorst}};
  for (const std::string& bucket : change.buckets) usage.emplace(bucket, kWorst);
  for (const auto& [bucket, regions] : change.regions) usage.emplace(bucket, kWorst);
  return !LossesOf(change, usage).empty();
}

std::string SayUncounted(const Error& error) {
  return fmt::format("This may delete keys, which could not be counted: {}.", error.text);
}

std::optional<std::string> SayEndOfHistory(const BucketChange& change) {
  const auto ends = [&](const std::string& bucket) {
    return change.before(bucket, "point_in_time") == "true" &&
           change.after(bucket, "point_in_time") != "true";
  };
  if (std::ranges::none_of(change.buckets, ends)) return std::nullopt;
  return "After the next write, new backups cannot be restored to an earlier time.";
}

}  // namespace eddy::insight

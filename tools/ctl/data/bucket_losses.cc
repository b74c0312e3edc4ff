#include "tools/ctl/data/bucket_losses.h"

#include <utility>

namespace eddy::tools {

insight::BucketChange ChangeBetween(const BucketSettings::Own& before,
                                    const BucketSettings::Own& after,
                                    insight::RegionChanges regions) {
  const auto text_of = [](const BucketSettings::Own& own) {
    return [settings = BucketSettings(own)](const std::string& bucket, std::string_view name) {
      return settings.TextOf(bucket, name);
    };
  };
  insight::BucketChange change{.before = text_of(before),
                               .after = text_of(after),
                               .buckets = {},
                               .regions = std::move(regions)};
  for (const auto* own : {&before, &after}) {
    for (const auto& [bucket, properties] : *own) change.buckets.insert(bucket);
  }
  return change;
}

}  // namespace eddy::tools

// Gives the bucket properties that eddyctl has read to the judgement of losses, which it shares
// with the nodes. Pure functions.
#pragma once

#include "server/insight/settings/bucket_losses.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

using insight::BucketUsage;
using insight::SayKeys;
using insight::SayUncounted;
using insight::UsageByBucket;

insight::BucketChange ChangeBetween(const BucketSettings::Own& before,
                                    const BucketSettings::Own& after,
                                    insight::RegionChanges regions = {});

}  // namespace eddy::tools

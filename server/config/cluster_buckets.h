// The buckets among the settings that the members decide together (node/cluster/settings.h): names,
// and JSON objects with the keys of [bucket.NAME] that are set.
//
//   bucket_defaults   {"r":1}
//   bucket/carts      {"n":5,"conflict":"lww"}
//   bucket/~tables    {"holds_tables":true,"n":5}           the tables that name no bucket
//   replicas_before   {"carts":3}              what n was before it was changed last; by the empty
//                                              name that of bucket_defaults
//                     {"carts":{"n":3,"regions":"eu"}}      where its regions have changed
//   undo_hours        48                       how long point_in_time keeps history
//   lost_buckets      see server/insight/settings/lost_buckets.h
//   renamed_region    {"from":"eu","to":"fra"}             see server/admin/changes/region_rename.h
//
// While nothing was ever decided, each node goes by its own configuration, which is also what the
// first version is made of.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/cluster/settings.h"
#include "node/routing/bucket.h"
#include "server/config/config.h"
#include "server/insight/keys/hidden_names.h"
#include "server/insight/settings/lost_buckets.h"
#include "server/insight/settings/lost_zones.h"
#include "server/insight/settings/restores.h"

namespace eddy::server {

inline constexpr std::string_view kBucketDefaultsName = "bucket_defaults";
inline constexpr std::string_view kBucketPrefixName = "bucket/";

inline std::string SettingOfBucket(std::string_view bucket) {
  return std::string(kBucketPrefixName).append(bucket);
}

// The texts of bucket_defaults and bucket/NAME, by these names.
using BucketValues = std::map<std::string, std::string>;
BucketValues BucketValuesInForce(const Config& config, const cluster::Settings& settings);
// Ignores the changes of other settings.
void ApplyToValues(const std::vector<cluster::SettingsChange>& changes, BucketValues* values);
// As BucketsOf, without tables, losses and moves.
Result<node::BucketTable> BucketsOfValues(const BucketValues& values);

// What the configuration says of buckets, as such settings.
BucketValues BucketSettingsOf(const Config& config);
// Buckets that have another n or other regions in `after`, with the n that they have in `before`;
// but for those that are `unused`.
std::map<std::string, uint8_t> ReplicasChanged(const node::BucketTable& before,
                                               const node::BucketTable& after,
                                               const std::set<std::string>& unused);
// Of the bucket. The empty name stands for the defaults, and kBuiltInParent for its tables.
const node::BucketProperties& PropertiesNamed(const node::BucketTable& table,
                                              const std::string& name);
// The properties in `before` of the data that has the properties `after.Find(name)` afterwards.
const node::BucketProperties& FormerPropertiesOf(const node::BucketTable& before,
                                                 const node::BucketTable& after,
                                                 std::string_view name);
// The value of replicas_before for these buckets.
std::string ReplicasBeforeSetting(const std::map<std::string, uint8_t>& changed,
                                  const node::BucketTable& before, const node::BucketTable& after);

// How many replicas the bucket asks of the region; 0: it is not stored there.
size_t ReplicasIn(const ring::Layout& layout, const ring::Layout::Region& region,
                  const node::BucketProperties& bucket);
// The properties in this live layout, where n and regions may still be the former ones.
node::BucketProperties PropertiesIn(const ring::Layout& layout, const node::BucketTable& table,
                                    node::BucketProperties bucket);
// The empty name for the defaults, the buckets with properties, all Redis databases, and
// kBuiltInParent if a table uses it.
std::set<std::string> DistinctBuckets(const node::BucketTable& table);

insight::Restores RestoresOf(const cluster::Settings& settings);
insight::LostBuckets LostBucketsOf(const cluster::Settings& settings);
std::vector<insight::LostZone> LostZonesOf(const cluster::Settings& settings);
cluster::SettingsChange ChangeOfLostBuckets(const cluster::Settings& settings,
                                            const insight::LostBuckets& lost);

Result<node::RegionRename> ParseRegionRename(const std::string& text);

// The buckets that follow from the settings. kInvalidArgument: the text names what makes no sense.
Result<node::BucketTable> BucketsOf(const cluster::Settings& settings);

// For cluster::Options. kInvalidArgument if [bootstrap] contradicts the buckets' sections.
Result<std::vector<cluster::SettingsChange>> FirstSettingsOf(const Config& config);
// Those that a node goes by; where it can make nothing of the settings, `before`, with the reason
// in `*wrong`.
node::BucketTable BucketsInForce(const Config& config, const cluster::Settings& settings,
                                 const node::BucketTable& before, std::string* wrong);

// "bucket.carts.n = 5, and the cluster goes by 3": what the configuration says of buckets and is
// not obeyed.
std::vector<std::string> BucketsNotObeyed(const Config& config, const node::BucketTable& in_force);

// Whether `after` gives all buckets in use the n and regions from before the last change of them.
bool RestoresReplicas(const node::BucketTable& before, const node::BucketTable& after,
                      const std::set<std::string>& unused);

insight::HiddenNames HiddenNamesOf(const cluster::Settings& settings);

}  // namespace eddy::server

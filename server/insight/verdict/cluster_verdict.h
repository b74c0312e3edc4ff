// The verdict on a cluster, from the state of its members and the rules of each bucket. Pure
// functions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "ring/layout.h"
#include "server/insight/doctor/diagnosis.h"
#include "server/insight/verdict/bucket_health.h"
#include "server/insight/verdict/bucket_names.h"
#include "server/insight/verdict/bucket_rules.h"
#include "server/insight/verdict/health.h"
#include "server/insight/verdict/safety.h"

namespace eddy::insight {

struct ClusterVerdict {
  Health health;
  Safety safety;
  std::vector<BucketVerdict> buckets;
  std::string lag = {};  // between the regions, in words; empty with one region
};

// Without `rules`, which older nodes do not report, all buckets count as standard ones.
// A member without an answer is down only if no other member reaches it.
ClusterVerdict JudgeCluster(const ring::Layout& layout, const std::vector<NodeView>& answers,
                            const std::optional<BucketRules>& rules);

// Those that serve all requests now, and would not after one more failure.
BucketNames BucketsWithoutSpare(const std::vector<BucketVerdict>& verdicts);

// One cause that keeps buckets from serving requests.
struct BucketTrouble {
  std::string text;  // "bucket 'audit' refuses writes"
  Advice advice;
  bool is_closed = false;  // the operator has asked for it
};
std::vector<BucketTrouble> TroublesOf(const std::vector<BucketVerdict>& verdicts);
// `restore` is the command that the advice names for lost buckets.
std::vector<BucketTrouble> TroublesOf(const std::vector<BucketVerdict>& verdicts,
                                      const Command& restore);

// Of the bucket, by its listed name. Null if the user may not see the names.
const BucketVerdict* FindVerdict(const std::vector<BucketVerdict>& verdicts,
                                 const std::string& name);

// Gives each verdict the sum of its buckets, by their listed names. Hidden names give no size.
void SetSizes(const std::map<std::string, CountedSize>& sizes,
              std::vector<BucketVerdict>* verdicts);

// The description that every tool shows. `text` has the same in words.
nlohmann::ordered_json ToJson(const BucketVerdict& verdict);
nlohmann::ordered_json ToJson(const std::vector<BucketVerdict>& verdicts);

}  // namespace eddy::insight

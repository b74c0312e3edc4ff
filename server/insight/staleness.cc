#include "server/insight/staleness.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/base64.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// A mean that each node has a part in, by how many it has seen.
struct Mean {
  double sum = 0;
  double weight = 0;

  void Add(double share, double seen) {
    sum += share * seen;
    weight += seen;
  }
};

std::string Percent(double share) {
  if (share == 0) return "0 %";
  return share < 0.0001 ? "less than 0.01 %" : fmt::format("{:.2f} %", 100 * share);
}

}  // namespace

std::map<std::string, BucketStaleness> MergeStaleness(const std::vector<Json>& answers) {
  std::map<std::string, std::map<std::pair<uint64_t, uint64_t>, Mean>> predicted;
  std::map<std::string, Mean> observed;
  std::map<std::string, BucketStaleness> merged;
  for (const Json& said : answers) {
    for (const Json& bucket : said.at("buckets")) {
      const std::string name =
          DecodeBase64(bucket.at("bucket_base64").get<std::string>(), Base64::kStandard)
              .value_or("");
      BucketStaleness& one = merged[name];
      for (const Json& each : bucket.at("predicted")) {
        predicted[name][{each.at("r").get<uint64_t>(), each.at("after_ms").get<uint64_t>()}].Add(
            each.at("share").get<double>(), bucket.at("writes").get<double>());
      }
      if (!bucket.at("observed").is_null()) {
        observed[name].Add(bucket.at("observed").get<double>(), bucket.at("reads").get<double>());
      }
      if (const auto chosen = bucket.find("chosen"); chosen != bucket.end()) {
        one.chosen[{chosen->at("r").get<uint64_t>(), chosen->at("why").get<std::string>()}]
            .push_back(chosen->at("node").get<std::string>());
      }
      one.behind_ms = std::max(one.behind_ms, bucket.at("behind_ms").get<uint64_t>());
    }
  }
  for (auto& [name, bucket] : merged) {
    for (const auto& [of, mean] : predicted[name]) {
      bucket.predicted.push_back(
          {.r = of.first, .after_ms = of.second, .share = mean.sum / mean.weight});
    }
    const Mean& seen = observed[name];
    if (seen.weight > 0) bucket.observed = seen.sum / seen.weight;
  }
  return merged;
}

Json ToJson(const BucketStaleness& bucket) {
  Json predicted = Json::array();
  for (const BucketStaleness::Predicted& each : bucket.predicted) {
    predicted.push_back({{"r", each.r}, {"after_ms", each.after_ms}, {"share", each.share}});
  }
  Json chosen = Json::array();
  for (const auto& [choice, nodes] : bucket.chosen)
    chosen.push_back({{"r", choice.first}, {"why", choice.second}, {"nodes", nodes}});
  return {{"predicted", std::move(predicted)},
          {"observed", bucket.observed ? Json(*bucket.observed) : Json()},
          {"behind_ms", bucket.behind_ms},
          {"chosen", std::move(chosen)}};
}

std::string SayStaleness(const BucketStaleness& bucket) {
  std::vector<std::string> said;
  for (const BucketStaleness::Predicted& each : bucket.predicted) {
    if (each.r != 1) continue;
    said.push_back(fmt::format(
        "{} {}", Percent(each.share),
        each.after_ms == 0 ? std::string("at once") : fmt::format("{} ms later", each.after_ms)));
  }
  std::string text;
  if (!said.empty()) {
    text = fmt::format("a read with r = 1 misses a write that was just acknowledged: {}",
                       fmt::join(said, ", "));
  }
  if (bucket.observed) {
    text += fmt::format("{}{} of reads got an older value first", text.empty() ? "" : "; ",
                        Percent(*bucket.observed));
    if (bucket.behind_ms > 0) text += fmt::format(", by {} ms at most", bucket.behind_ms);
  }
  for (const auto& [choice, nodes] : bucket.chosen) {
    text += fmt::format("{}r = {} at {}: {}", text.empty() ? "" : "; ", choice.first,
                        fmt::join(nodes, ", "), choice.second);
  }
  return text;
}

}  // namespace eddy::insight

#include "tools/ctl/data/other_buckets.h"

#include <algorithm>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

constexpr size_t kTriedBucketsMax = 64;

// Only buckets with records, because a read of an unused Redis database would elect a leader.
std::set<std::string> SampledBuckets(const GlobalOptions& global) {
  auto status = AskStatus(global);
  if (!status) return {};
  std::erase_if(status->members, [](const wire::MemberStatus& each) { return !each.reachable; });
  std::set<std::string> sampled;
  const auto take_page = [&](const nlohmann::ordered_json& page, size_t) {
    for (const auto& bucket : page.at("buckets")) {
      const auto name = bucket.at("bucket_base64").get<std::string>();
      if (auto bytes = DecodeBase64(name, Base64::kStandard)) sampled.insert(*std::move(bytes));
    }
    return true;
  };
  AskEach<bool>(global, MembersOf(*status), "buckets.page", nlohmann::ordered_json::object(),
                take_page);
  return sampled;
}

std::vector<std::string> LikelyBuckets(const GlobalOptions& global) {
  std::set<std::string> sampled;
  if (global.output.err_is_terminal()) sampled = SampledBuckets(global);
  std::vector<std::string> buckets = {"default", "redis"};
  for (const std::string& name : buckets) sampled.erase(name);
  buckets.insert(buckets.end(), sampled.begin(), sampled.end());
  buckets.resize(std::min(buckets.size(), kTriedBucketsMax));
  return buckets;
}

}  // namespace

std::vector<std::string> OtherBucketsWith(const GlobalOptions& global, const std::string& bucket,
                                          const std::string& key) {
  GlobalOptions brief = global;
  brief.timeout = global.member_timeout;
  auto client = OpenClient(brief, Routing::kGivenNodes, kTriedBucketsMax);
  if (!client) return {};
  std::vector<std::string> found;
  for (const std::string& other : LikelyBuckets(brief)) {
    if (other == bucket) continue;
    wire::ClientRequest request{.bucket = other, .key = key};
    request.action = wire::GetAction{.all_siblings = true, .values = false};
    request.deadline = brief.timeout;
    (*client)->Submit(std::move(request), [&found, other](const wire::ClientReply& reply) {
      if (!reply.error && !reply.siblings.empty()) found.push_back(other);
    });
  }
  (*client)->Drain();
  std::ranges::sort(found, NaturalLess);
  return found;
}

}  // namespace eddy::tools

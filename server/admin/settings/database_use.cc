#include "server/admin/settings/database_use.h"

#include <algorithm>
#include <cstddef>

#include <nlohmann/json.hpp>

#include "base/database_properties.h"
#include "ring/partition.h"
#include "ring/token.h"
#include "server/admin/admin_calls.h"
#include "server/config/cluster_buckets.h"
#include "storage/records/key.h"

namespace eddy::server {

bool NeedsDatabaseUse(const wire::AdminRequest& request) {
  if (request.call != "settings.change" && request.call != "buckets.plan") return false;
  const AdminAnswer arguments = AdminArgumentsOf(request);
  if (arguments && arguments->contains("properties")) {
    return arguments->value("bucket", nlohmann::ordered_json()) == "redis";
  }
  if (!arguments || !arguments->contains("changes")) return false;
  const nlohmann::ordered_json& changes = arguments->at("changes");
  return std::any_of(changes.begin(), changes.end(), [](const nlohmann::ordered_json& change) {
    return change.contains("name") && change.at("name") == SettingOfBucket("redis");
  });
}

wire::AdminReply AnswerDatabaseUse(storage::Engine* engine, const wire::AdminRequest& question) {
  auto written = nlohmann::ordered_json::object();
  for (const std::string& database : ColocatedDatabases()) {
    const ring::TokenRange slot = ring::TokensOf(
        ring::PartitionOf(ring::TokenOf(database, ""), ring::kSlotBits), ring::kSlotBits);
    bool is_found = false;
    const auto visit = [&](std::string_view place, std::string_view /*row*/) {
      const auto key = storage::DecodeKey(place);
      is_found = key && !key->IsChunk() && key->bucket == database;
      return !is_found;
    };
    const Status scanned =
        engine->Scan(storage::Space::kData, storage::FirstKeyOf(slot.first.value),
                     storage::FirstKeyAfter(slot.last.value), visit);
    if (!scanned) return AdminReplyOf(question, std::unexpected(scanned.error()));
    written[database] = is_found;
  }
  return AdminReplyOf(question, written);
}

std::set<std::string> UnwrittenDatabases(const node::BucketTable& buckets,
                                         const std::vector<MemberAnswers>& answers) {
  std::set<std::string> written;
  size_t silent = 0;
  for (const MemberAnswers& member : answers) {
    const auto& reply = member.said.front();
    if (!reply) {
      ++silent;
      continue;
    }
    const auto result = nlohmann::ordered_json::parse(reply->result, nullptr, false);
    for (const auto& [database, is_written] : result.items()) {
      if (is_written == true) written.insert(database);
    }
  }
  std::set<std::string> unwritten;
  for (const std::string& database : ColocatedDatabases()) {
    const node::BucketProperties& bucket = buckets.Find(database);
    size_t replicas = std::min<size_t>(bucket.n, answers.size());
    for (const node::RegionShare& share : bucket.regions) {
      replicas = std::min<size_t>(replicas, bucket.QuorumSizeIn(share.region));
    }
    if (silent <= replicas / 2 && !written.contains(database)) unwritten.insert(database);
  }
  return unwritten;
}

}  // namespace eddy::server

#include "tools/backup/catalog/backup_notes.h"

#include <algorithm>
#include <cstdint>

#include <nlohmann/json.hpp>

#include "base/hash.h"
#include "base/ids.h"
#include "base/ordered_bucket.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/bucket_settings.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

constexpr uint64_t kNotesFormat = 1;

std::string TextOfNotes(const nlohmann::ordered_json& object) {
  return object.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

std::string ChecksumOfNotes(const nlohmann::ordered_json& object) {
  const Digest digest = Hash128(TextOfNotes(object));
  return IdToHex(digest.high, digest.low);
}

}  // namespace

void JoinAncestors(const ClusterAncestors& other, ClusterAncestors* ancestors) {
  for (const auto& [cluster, last] : other) {
    std::string& known = (*ancestors)[cluster];
    known = std::max(known, last);
  }
}

std::string BackupNotes::ListedNameOf(std::string_view bucket) const {
  if (const auto table = OrderedBucket::Parse(bucket)) bucket = ListedParent(table->parent);
  return buckets.contains(bucket) ? std::string(bucket) : BucketSettings::ParentOf(bucket);
}

std::string BackupNotes::Encode() const {
  nlohmann::ordered_json object = {{"eddy_notes", kNotesFormat},
                                   {"ancestors", nlohmann::ordered_json::array()},
                                   {"buckets", nlohmann::ordered_json::array()}};
  for (const auto& [cluster, last] : ancestors)
    object["ancestors"].push_back({{"cluster_id", cluster}, {"last_backup", last}});
  for (const auto& [name, coverage] : buckets) {
    object["buckets"].push_back({{"name", name},
                                 {"covered", coverage.is_covered},
                                 {"shares_transactions", coverage.shares_transactions}});
  }
  object["checksum"] = ChecksumOfNotes(object);
  return TextOfNotes(object) + "\n";
}

BackupNotes BackupNotes::Decode(std::string_view text) {
  auto object = ParseJsonInput(text, DocumentJsonLimits(kManifestBytesMax));
  if (!object) return {};
  try {
    const auto checksum = object->at("checksum").get<std::string>();
    object->erase("checksum");
    if (object->at("eddy_notes") != kNotesFormat || checksum != ChecksumOfNotes(*object)) return {};
    BackupNotes notes;
    for (const auto& each : object->at("ancestors")) {
      notes.ancestors[each.at("cluster_id").get<std::string>()] =
          each.at("last_backup").get<std::string>();
    }
    for (const auto& each : object->at("buckets")) {
      notes.buckets[each.at("name").get<std::string>()] = {
          .is_covered = each.at("covered").get<bool>(),
          .shares_transactions = each.at("shares_transactions").get<bool>()};
    }
    return notes;
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

}  // namespace eddy::tools

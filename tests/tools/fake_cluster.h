// A cluster as its clients see it, in memory and with a clock of its own: one record a key, read
// and written as a coordinator does. Buckets whose names begin with "lww" are read so, and in those
// whose names end with "ttl" values live for an hour where nobody says otherwise.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "model/record/record.h"
#include "model/types/collection.h"
#include "server/insight/keys/collection_json.h"
#include "storage/records/record_codec.h"
#include "tools/backup/bucket_settings.h"
#include "wire/client_message.h"
#include "wire/context_token.h"

namespace eddy::tools {

class FakeCluster {
 public:
  using Key = std::pair<std::string, std::string>;  // bucket, key
  struct Seen {
    std::string value;
    WallTime expires_at;

    friend auto operator<=>(const Seen&, const Seen&) = default;
  };

  static bool IsLww(const std::string& bucket) { return bucket.starts_with("lww"); }
  static bool HasTtl(const std::string& bucket) { return bucket.ends_with("ttl"); }

  static BucketSettings SettingsOf(const std::vector<std::string>& buckets) {
    nlohmann::ordered_json settings = nlohmann::ordered_json::array();
    const auto add = [&](const std::string& section, bool lww, bool ttl) {
      settings.push_back({{"section", section}, {"key", "n"}, {"value", 3}});
      settings.push_back(
          {{"section", section}, {"key", "conflict"}, {"value", lww ? "lww" : "siblings"}});
      settings.push_back({{"section", section}, {"key", "ttl_ms"}, {"value", ttl ? 3600000 : 0}});
    };
    add("bucket_defaults", false, false);
    for (const std::string& bucket : buckets) {
      add("bucket." + bucket, IsLww(bucket), HasTtl(bucket));
    }
    const nlohmann::ordered_json shown = {{"settings", settings}};
    return BucketSettings(shown);
  }

  // What a reader gets at that time: one value of an `lww` bucket, all siblings of another.
  std::vector<Seen> Read(const Key& key, WallTime at) const {
    std::vector<Seen> seen;
    const auto record = records.find(key);
    if (record != records.end() && types::HasParts(record->second)) {
      const types::Elements elements(record->second, at);
      if (elements.type() == types::Type::kNone) return seen;
      const bool is_string = elements.type() == types::Type::kString;
      const auto json = insight::ToJson(types::CollectionOf(elements), insight::HashAs::kPairs);
      seen.push_back(
          {is_string ? std::string(elements.text()) : json.dump(), elements.expires_at()});
      return seen;
    }
    for (const lattice::Sibling& sibling : Shown(key, at, false)) {
      seen.push_back({sibling.value, sibling.expires_at});
    }
    std::ranges::sort(seen);
    return seen;
  }

  wire::ClientReply Answer(const wire::ClientRequest& request) {
    ++requests;
    const Key key{request.bucket, request.key};
    wire::ClientReply reply{.id = request.id};
    if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
      if (types::HasParts(records[key])) AnswerParts(records[key], *get, &reply);
      for (const lattice::Sibling& sibling : Shown(key, now, get->all_siblings)) {
        reply.siblings.push_back({sibling.dot,
                                  sibling.timestamp,
                                  sibling.expires_at,
                                  sibling.value,
                                  {},
                                  sibling.metadata});
      }
      reply.context = wire::EncodeContextToken(records[key].context(), key.first, key.second);
    } else if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
      Put(key, *put);
    } else if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
      records[key].Join(*storage::DecodeRecord(restore->record));
    }
    return reply;
  }

  std::map<Key, lattice::Record> records;
  WallTime now{};
  size_t requests = 0;

 private:
  void AnswerParts(const lattice::Record& record, const wire::GetAction& get,
                   wire::ClientReply* reply) const {
    const types::Elements key(record, now);
    if (get.record) reply->result = storage::EncodeRecord(record);
    if (key.type() == types::Type::kNone) return;
    const auto last = std::ranges::max_element(record.siblings(), {}, &lattice::Sibling::timestamp);
    wire::ShownSibling& shown = reply->siblings.emplace_back(
        wire::ShownSibling{last->dot, last->timestamp, key.expires_at()});
    if (key.type() == types::Type::kString) {
      shown.value = key.text();
      shown.metadata = key.metadata();
    } else if (get.record || !get.values) {
      shown.left_out_bytes = 1;
    } else {
      reply->error = Error{Code::kInvalidArgument, "WRONGTYPE", Reason::kWrongType};
    }
  }

  std::vector<lattice::Sibling> Shown(const Key& key, WallTime at, bool all) const {
    std::vector<lattice::Sibling> shown;
    const auto found = records.find(key);
    if (found == records.end() || types::HasParts(found->second)) return shown;
    if (IsLww(key.first) && !all) {
      if (const auto* winner = found->second.LastWriter(at)) shown.push_back(*winner);
      return shown;
    }
    for (const lattice::Sibling& sibling : found->second.siblings()) {
      if (!sibling.ExpiredAt(at)) shown.push_back(sibling);
    }
    return shown;
  }

  void Put(const Key& key, const wire::PutAction& put) {
    lattice::Record& record = records[key];
    const auto seen = wire::DecodeContextToken(put.context, key.first, key.second);
    CHECK(seen.has_value());
    lattice::Sibling sibling{
        .dot = {{.high = 9, .low = 9}, ++writes_},
        .timestamp = {static_cast<uint64_t>(now.time_since_epoch().count()) << 16},
        .expires_at = put.expires_at,
        .value = put.value,
        .metadata = put.metadata};
    if (sibling.expires_at == lattice::Sibling::kNever && HasTtl(key.first)) {
      sibling.expires_at = now + std::chrono::hours(1);
    }
    const bool replaces_all = put.context.empty() && IsLww(key.first);
    record.Put(replaces_all ? record.context() : *seen, std::move(sibling), {});
  }

  uint64_t writes_ = 0;
};

}  // namespace eddy::tools

#include "tools/ctl/data/occupied_buckets.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "base/text/figures.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/session.h"
#include "wire/context_token.h"

namespace eddy::tools {

namespace {

constexpr size_t kStoredValuesWindow = 128;

struct StoredValue {
  std::string bucket;
  std::string key;
  std::string context;  // of that replica's record; may be empty
};

// Finds the keys of which members store values, and reads or deletes them.
class StoredValues {
 public:
  using Visit = std::function<void(const StoredValue&)>;

  [[nodiscard]] static Result<StoredValues> Open(const GlobalOptions& global) {
    const auto status = AskStatus(global);
    if (!status) return std::unexpected(status.error());
    auto client = OpenClient(global, Routing::kReplicas, kStoredValuesWindow);
    if (!client) return std::unexpected(client.error());
    return StoredValues(global, CurrentMembers(*status), *std::move(client));
  }

  // One pass over all members, for as long as `*buckets` has any; `visit` may remove some. False: a
  // member could not be asked.
  [[nodiscard]] Result<bool> Pass(const std::set<std::string>* buckets, const Visit& visit) {
    bool all = true;
    for (const wire::MemberStatus& member : members_) {
      for (std::optional<std::string> cursor = ""; cursor && !buckets->empty();) {
        const auto page = AskPage(member, *buckets, &cursor);
        all = all && page.has_value();
        if (!page) break;
        for (const StoredValue& value : *page) {
          if (buckets->contains(value.bucket) || buckets->contains("")) visit(value);
        }
        client_->Drain();
        if (error_) return std::unexpected(*error_);
      }
    }
    return all;
  }

  void Ask(const StoredValue& value, decltype(wire::ClientRequest::action) action,
           std::function<void(const wire::ClientReply&)> done = nullptr) {
    client_->Submit({.bucket = value.bucket,
                     .key = value.key,
                     .deadline = global_->timeout,
                     .action = std::move(action)},
                    [this, then = std::move(done)](const wire::ClientReply& reply) {
                      // After a conflict the key has changed, and the next pass sees that.
                      if (reply.error && reply.error->code != Code::kConflict) error_ = reply.error;
                      if (!reply.error && then) then(reply);
                    });
  }

 private:
  StoredValues(const GlobalOptions& global, std::vector<wire::MemberStatus> members,
               std::unique_ptr<client::Client> client)
      : global_(&global), members_(std::move(members)), client_(std::move(client)) {}

  std::optional<std::vector<StoredValue>> AskPage(const wire::MemberStatus& member,
                                                  const std::set<std::string>& buckets,
                                                  std::optional<std::string>* cursor) const {
    auto arguments = nlohmann::ordered_json::object();
    for (const std::string& bucket : buckets) {
      if (buckets.contains("")) break;
      arguments["buckets_base64"].push_back(EncodeBase64(bucket, Base64::kStandard));
    }
    if (!(*cursor)->empty()) arguments["cursor"] = **cursor;
    const auto page = AskJson(*global_, AddressOf(member), "buckets.stored", arguments);
    if (!page) return std::nullopt;
    try {
      std::vector<StoredValue> values;
      for (const auto& key : page->at("keys")) {
        const auto bytes = [&](const char* name) {
          return DecodeBase64(key.value(name, ""), Base64::kStandard).value_or("");
        };
        values.push_back({bytes("bucket_base64"), bytes("key_base64"), bytes("context_base64")});
      }
      *cursor = std::nullopt;
      if (page->contains("cursor")) *cursor = page->at("cursor").get<std::string>();
      return values;
    } catch (const nlohmann::json::exception&) {
      return std::nullopt;
    }
  }

  const GlobalOptions* global_;
  std::vector<wire::MemberStatus> members_;
  std::unique_ptr<client::Client> client_;
  std::optional<Error> error_;
};

}  // namespace

Result<bool> WasNeverWritten(const GlobalOptions& global, const std::string& bucket) {
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  KeysOfCluster keys(global, CurrentMembers(*status), bucket, KeysOfCluster::With::kRowsAndEntries);
  ListedKey key;
  const auto found = keys.Next(&key);
  if (!found) return std::unexpected(found.error());
  return *found == KeySource::State::kEnd;
}

Result<std::set<std::string>> OccupiedBuckets(const GlobalOptions& global,
                                              std::set<std::string> buckets) {
  constexpr auto kPause = std::chrono::milliseconds(200);
  constexpr int kPassesWithoutProgressMax = 100;
  std::set<std::string> occupied;
  auto stored = StoredValues::Open(global);
  if (!stored) return std::unexpected(stored.error());
  uint64_t fewest = UINT64_MAX;
  for (int passes = 0; !buckets.empty(); std::this_thread::sleep_for(kPause)) {
    uint64_t unseen = 0;
    std::string example;
    const auto all = stored->Pass(&buckets, [&](const StoredValue& value) {
      const wire::GetAction get{.values = false};
      stored->Ask(value, get, [&, value](const wire::ClientReply& reply) {
        if (!reply.siblings.empty()) {
          occupied.insert(buckets.extract(buckets.contains("") ? "" : value.bucket));
          return;
        }
        ++unseen;
        example = value.bucket;
        // The first pass only reads, so that nothing is touched in a bucket that is in use.
        if (fewest == UINT64_MAX || !wire::HasSeenWrites(reply.context)) return;
        stored->Ask(value, wire::DeleteAction{reply.context});
      });
    });
    if (!all) return std::unexpected(all.error());
    for (const std::string& bucket : *all ? std::set<std::string>() : buckets) {
      const auto unwritten = WasNeverWritten(global, bucket);
      if (!unwritten) return std::unexpected(unwritten.error());
      if (!*unwritten) occupied.insert(bucket);
    }
    if (!*all || unseen == 0) break;
    passes = unseen < fewest ? 0 : passes + 1;
    fewest = std::min(fewest, unseen);
    if (passes == kPassesWithoutProgressMax) {
      return Fail(Code::kUnavailable,
                  fmt::format("nothing was changed: some replicas of bucket {} still store values "
                              "that the others do not show; run 'eddyctl repair --all --wait', "
                              "then try again",
                              Quoted(example)));
    }
  }
  return occupied;
}

bool MayStoreValues(const GlobalOptions& global, const std::string& bucket) {
  auto stored = StoredValues::Open(global);
  if (!stored) return true;
  std::set<std::string> without_values = {bucket};
  const auto all =
      stored->Pass(&without_values, [&](const StoredValue& /*value*/) { without_values.clear(); });
  return !all.value_or(false) || without_values.empty();
}

Status DeleteStoredValues(const GlobalOptions& global, const std::string& bucket) {
  auto stored = StoredValues::Open(global);
  if (!stored) return std::unexpected(stored.error());
  const std::set<std::string> buckets = {bucket};
  const auto all = stored->Pass(&buckets, [&](const StoredValue& value) {
    stored->Ask(value, wire::DeleteAction{value.context});
  });
  if (!all) return std::unexpected(all.error());
  return {};
}

}  // namespace eddy::tools

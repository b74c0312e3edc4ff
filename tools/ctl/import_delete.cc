#include "tools/ctl/import_delete.h"

#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tools/backup/key_source.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/migrate/rdb_source.h"

namespace eddy::tools {

namespace {

class Deletion {
 public:
  Deletion(const GlobalOptions& global, bool dry_run, client::Client* client, RedisSource* source)
      : global_(global), dry_run_(dry_run), client_(*client), source_(*source) {}

  // Keys of this bucket that may be there, of which some are deleted or expired.
  Status Take(uint64_t database, const std::string& bucket, const std::vector<std::string>& keys) {
    const auto has = source_.Has(database, keys);
    if (!has) return std::unexpected(has.error());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!(*has)[i]) LookAt(bucket, keys[i]);
    }
    client_.Drain();
    // Only what was seen is deleted, and nothing that is written meanwhile.
    for (wire::ClientRequest& request : std::exchange(deletes_, {})) {
      client_.Submit(std::move(request), [this](const wire::ClientReply& reply) {
        if (reply.error) error_ = reply.error;
      });
    }
    client_.Drain();
    if (error_) return std::unexpected(*error_);
    return {};
  }

  uint64_t missing() const { return missing_; }

 private:
  void LookAt(const std::string& bucket, const std::string& key) {
    wire::ClientRequest request{.bucket = bucket,
                                .key = key,
                                .deadline = global_.timeout,
                                .action = wire::GetAction{.values = false}};
    client_.Submit(std::move(request), [this, bucket, key](wire::ClientReply found) {
      if (found.error) error_ = std::move(found.error);
      if (found.siblings.empty()) return;
      ++missing_;
      if (dry_run_) return;
      deletes_.push_back({.bucket = bucket,
                          .key = key,
                          .deadline = global_.timeout,
                          .action = wire::DeleteAction{.context = std::move(found.context)}});
    });
  }

  const GlobalOptions& global_;
  const bool dry_run_;
  client::Client& client_;
  RedisSource& source_;
  std::vector<wire::ClientRequest> deletes_;
  uint64_t missing_ = 0;
  std::optional<Error> error_;
};

}  // namespace

Result<uint64_t> DeleteMissing(const GlobalOptions& global, const DeleteTerms& terms,
                               client::Client* client, RedisSource* source) {
  constexpr size_t kAtOnce = 1000;
  if (source->total() == 0U) {
    return Fail(Code::kConflict,
                "nothing was deleted, because the source has no keys at all: check that it is the "
                "right server");
  }
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  Deletion deletion(global, terms.dry_run, client, source);
  for (const uint64_t database : source->databases()) {
    const std::string bucket = terms.into.empty() ? BucketOfDatabase(database) : terms.into;
    KeysOfCluster listed(global, CurrentMembers(*status), bucket);
    for (bool more = true; more && !Interrupted();) {
      std::vector<std::string> keys;
      while (more && keys.size() < kAtOnce) {
        ListedKey key;
        const auto state = listed.Next(&key);
        if (!state) return std::unexpected(state.error());
        more = *state != KeySource::State::kEnd;
        if (more) keys.push_back(std::move(key.key));
      }
      if (keys.empty()) break;
      const Status taken = deletion.Take(database, bucket, keys);
      if (!taken) return std::unexpected(taken.error());
    }
    if (!listed.left_out().empty()) {
      return Fail(Code::kUnavailable, fmt::format("not all members listed their keys: {}",
                                                  fmt::join(listed.left_out(), "; ")));
    }
  }
  return deletion.missing();
}

}  // namespace eddy::tools

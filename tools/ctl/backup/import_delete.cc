#include "tools/ctl/backup/import_delete.h"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/confirm.h"
#include "tools/ctl/data/bucket_losses.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/ctl/session.h"
#include "tools/migrate/name_spool.h"
#include "tools/migrate/rdb_source.h"

namespace eddy::tools {

namespace {

class Deletion {
 public:
  Deletion(const GlobalOptions& global, const DeleteTerms& terms,
           std::vector<wire::MemberStatus> members, client::Client* client, RedisSource* source)
      : global_(global),
        terms_(terms),
        members_(std::move(members)),
        client_(*client),
        source_(*source) {}

  // Notes the keys that the cluster has in this database and the source lacks.
  Status Find(uint64_t database) {
    Progress progress("keys compared", terms_.shows_progress);
    uint64_t compared = 0;
    return List(database, [&](const Keys& keys) -> Status {
      const auto missing = Missing(database, keys);
      if (!missing) return std::unexpected(missing.error());
      for (const LiveKey& one : *missing) {
        if (Status kept = names_.Add(one.key); !kept) return kept;
        ++counts_[database];
        ++found_;
        found_bytes_ += one.bytes;
      }
      compared += keys.size();
      progress.Update(compared, std::nullopt, compared);
      return {};
    });
  }

  // Whether the cluster has keys there, as far as this user can tell.
  bool IsInUse(uint64_t database) {
    bool in_use = false;
    KeysOfCluster(global_, members_, BucketOf(database))
        .ReadLive(&client_, {.enough = [&in_use] { return in_use; }},
                  [&in_use](const ListedKey&, const wire::ClientReply&) { in_use = true; });
    return in_use;
  }

  // Deletes those that were found and are still missing, and returns their number.
  Result<uint64_t> Delete() {
    Progress progress("keys deleted", terms_.shows_progress);
    for (const auto& [database, count] : counts_) {
      for (uint64_t left = count; left > 0 && !Interrupted();) {
        Keys keys;
        for (; left > 0 && keys.size() < kAtOnce; --left) {
          auto key = names_.Take();
          if (!key) return std::unexpected(key.error());
          keys.push_back(*std::move(key));
        }
        if (const Status done = DeleteSome(database, keys); !done) {
          return Fail(done.error().code, fmt::format("stopped after deleting {} keys: {}",
                                                     FormatCount(deleted_), done.error().text));
        }
        progress.Update(deleted_, found_, deleted_);
      }
    }
    return deleted_;
  }

  uint64_t found() const { return found_; }
  uint64_t found_bytes() const { return found_bytes_; }

  // "2 in bucket redis and 1 in bucket redis:3"
  std::string FoundByBucket() const {
    std::vector<std::string> parts;
    for (const auto& [database, count] : counts_) {
      parts.push_back(fmt::format("{} in bucket {}", FormatCount(count), BucketOf(database)));
    }
    return Listed(parts);
  }

 private:
  static constexpr size_t kAtOnce = 1000;
  using Keys = std::vector<std::string>;
  struct LiveKey {
    std::string key;
    std::string context;
    uint64_t bytes = 0;
  };

  std::string BucketOf(uint64_t database) const {
    return terms_.into.empty() ? BucketOfDatabase(database, terms_.standalone) : terms_.into;
  }

  // Passes on the cluster's keys in batches. Some may be deleted or expired.
  Status List(uint64_t database, const std::function<Status(const Keys&)>& take) {
    KeysOfCluster listed(global_, members_, BucketOf(database));
    for (bool more = true; more && !Interrupted();) {
      Keys keys;
      while (more && keys.size() < kAtOnce) {
        ListedKey key;
        const auto state = listed.Next(&key);
        if (!state) return std::unexpected(state.error());
        more = *state != KeySource::State::kEnd;
        if (more) keys.push_back(std::move(key.key));
      }
      if (Status taken = take(keys); !taken) return taken;
    }
    if (listed.left_out().empty()) return {};
    return Fail(Code::kUnavailable, fmt::format("not all members listed their keys: {}",
                                                fmt::join(listed.left_out(), "; ")));
  }

  Result<std::vector<LiveKey>> Live(uint64_t database, const Keys& keys) {
    std::vector<LiveKey> live;
    std::optional<Error> error;
    for (const std::string& key : keys) {
      wire::ClientRequest request{.bucket = BucketOf(database),
                                  .key = key,
                                  .deadline = global_.timeout,
                                  .action = wire::GetAction{.values = false}};
      client_.Submit(std::move(request), [&live, &error, key](wire::ClientReply found) {
        if (found.error) error = std::move(found.error);
        const uint64_t bytes = insight::ValueBytesOf(found);
        if (!found.siblings.empty()) live.push_back({key, std::move(found.context), bytes});
      });
    }
    client_.Drain();
    if (error) return std::unexpected(*error);
    return live;
  }

  Result<std::vector<LiveKey>> Missing(uint64_t database, const Keys& keys) {
    const auto has = source_.Has(database, keys);
    if (!has) return std::unexpected(has.error());
    Keys absent;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!(*has)[i]) absent.push_back(keys[i]);
    }
    return Live(database, absent);
  }

  Status DeleteSome(uint64_t database, const Keys& keys) {
    auto missing = Missing(database, keys);
    if (!missing) return std::unexpected(missing.error());
    Status outcome;
    // Only what was seen is deleted, and nothing that is written meanwhile.
    for (LiveKey& one : *missing) {
      wire::ClientRequest request{.bucket = BucketOf(database),
                                  .key = std::move(one.key),
                                  .deadline = global_.timeout,
                                  .action = wire::DeleteAction{.context = std::move(one.context)}};
      client_.Submit(std::move(request), [this, &outcome](const wire::ClientReply& reply) {
        if (reply.error) {
          outcome = std::unexpected(*reply.error);
        } else {
          ++deleted_;
        }
      });
    }
    client_.Drain();
    return outcome;
  }

  const GlobalOptions& global_;
  const DeleteTerms& terms_;
  const std::vector<wire::MemberStatus> members_;
  client::Client& client_;
  RedisSource& source_;
  NameSpool names_;                      // that were found, database after database
  std::map<uint64_t, uint64_t> counts_;  // of these names, by database
  uint64_t found_ = 0;
  uint64_t found_bytes_ = 0;
  uint64_t deleted_ = 0;
};

}  // namespace

Result<uint64_t> DeleteMissing(const GlobalOptions& global, const DeleteTerms& terms,
                               client::Client* client, RedisSource* source) {
  const Output& output = global.output;
  const std::optional<uint64_t> named = source->named_database();
  const std::set<uint64_t> databases = named ? std::set{*named} : source->used_databases();
  if (source->used_databases().empty() && !(named && terms.yes)) {
    return Fail(Code::kConflict,
                "nothing was deleted, because the source has no keys at all: check that it is the "
                "right server. To empty a database, name it in the URL and add --yes");
  }
  const auto status = AskStatus(global);
  if (!status) return std::unexpected(status.error());
  Deletion deletion(global, terms, CurrentMembers(*status), client, source);
  for (const uint64_t database : databases) {
    if (const Status found = deletion.Find(database); !found) {
      return Fail(found.error().code, "nothing was deleted: " + found.error().text);
    }
  }
  for (uint64_t database = 0; !named && database < kDatabases; ++database) {
    if (databases.contains(database) || !deletion.IsInUse(database)) continue;
    output.Note(
        fmt::format("Database {0} is left alone, because the source has no keys in it. To "
                    "empty it, end the URL with /{0} and add --yes.",
                    database));
  }
  if (deletion.found() == 0 || Interrupted()) return 0;
  const std::string loss =
      fmt::format("The keys were imported, and --delete removes {} that the source lacks: {}.",
                  SayKeys(deletion.found(), deletion.found_bytes()), deletion.FoundByBucket());
  const Status confirmed = AskAboutLosses(output, terms.yes || terms.dry_run, {loss}, "--dry-run");
  if (Interrupted()) return 0;
  if (!confirmed) {
    return Fail(confirmed.error().code, "nothing was deleted: pass --yes to confirm. " + loss);
  }
  output.Note(fmt::format("{} keys that the source lacks: {}",
                          terms.dry_run ? "Would delete" : "Deleting", deletion.FoundByBucket()));
  if (terms.dry_run) return deletion.found();
  return deletion.Delete();
}

}  // namespace eddy::tools

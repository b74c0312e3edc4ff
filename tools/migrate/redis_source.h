// The keys of a running Redis or Valkey, or of all masters of a cluster, by SCAN, DUMP and PTTL:
// DUMP answers a value as RDB files have it. Nothing is written there. A key that is written
// meanwhile comes as it was or as it is; one that was there all the time comes at least once.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/backup/restore/byte_window.h"
#include "tools/migrate/redis_client.h"
#include "tools/migrate/redis_cluster.h"
#include "tools/migrate/redis_scan.h"
#include "tools/migrate/redis_servers.h"
#include "tools/migrate/source.h"
#include "wire/tls/context.h"

namespace eddy::tools {

// redis, rediss, valkey or valkeys; the second and the last use TLS.
bool IsRedisScheme(std::string_view scheme);
bool IsRedisTlsScheme(std::string_view scheme);

// redis://[[user:]password@]HOST[:PORT][/DATABASE]
struct RedisUrl {
  client::Address address;
  // Each way to read the login, the likeliest first: a single word may be a password or a user, and
  // a % may or may not begin an escape.
  std::vector<RedisLogin> logins = {};
  std::optional<uint64_t> database = {};  // nullopt: all
  bool with_tls = false;
};
// `password_default` applies where the URL has no password.
[[nodiscard]] Result<RedisUrl> ParseRedisUrl(std::string_view url,
                                             const std::string& password_default = {});

class RedisSource final : public Source {
 public:
  // Connects to every master and logs in.
  [[nodiscard]] static Result<std::unique_ptr<RedisSource>> Open(const RedisUrl& url,
                                                                 const tls::Files& tls_files,
                                                                 SourceOptions options);

  Result<std::optional<SourceKey>> Next() override;
  uint64_t done() const override { return keys_; }
  std::optional<uint64_t> total() const override { return total_; }
  SourceExtras extras() const override { return extras_; }

  // The database that the URL names.
  std::optional<uint64_t> named_database() const { return named_database_; }
  // Those in which Next has found keys.
  const std::set<uint64_t>& used_databases() const { return used_databases_; }
  // Which of these keys exist now. A key that the user may not read, or whose slot has no owner,
  // counts as existing. Requires that Next has reached the end.
  [[nodiscard]] Result<std::vector<bool>> Has(uint64_t database,
                                              const std::vector<std::string>& keys);

 private:
  RedisSource(const RedisUrl& url, RedisAccess access, SourceOptions options)
      : options_(std::move(options)),
        named_database_(url.database),
        servers_(url.address, std::move(access)) {}

  [[nodiscard]] Result<RedisReply> AskInfo(const client::Address& address);
  [[nodiscard]] Status FindMasters(std::string_view info);
  // Notes the master's databases and function libraries.
  [[nodiscard]] Status Survey(const client::Address& address);
  // Gets the next page of names, from this database or the next; false: there are no more.
  [[nodiscard]] Result<bool> Scan();
  // Asks for the values of as many names as may come at once.
  void AskForValues();
  // The next three give nullopt for a key that no longer exists, or that has joined `redirected_`.
  [[nodiscard]] Result<std::optional<SourceKey>> TakeAsked();
  [[nodiscard]] Result<std::optional<SourceKey>> FetchRedirected();
  [[nodiscard]] Result<std::optional<SourceKey>> KeyFrom(std::string name, const RedisReply& dump,
                                                         const RedisReply& ttl);

  const SourceOptions options_;
  const std::optional<uint64_t> named_database_;
  RedisServers servers_;

  // As found at the start.
  std::vector<RedisNode> masters_;
  std::optional<RedisSlots> slots_;  // nullopt unless this is a cluster
  uint64_t total_ = 0;
  SourceExtras extras_;

  std::set<uint64_t> unscanned_databases_;
  std::set<uint64_t> used_databases_;
  uint64_t keys_ = 0;

  std::optional<RedisScan> scan_;
  std::shared_ptr<RedisClient> server_;  // that has named the following
  std::deque<std::string> names_;        // whose values are to be asked for
  std::deque<std::string> asked_;        // whose values are on their way
  std::deque<std::string> redirected_;   // whose values are on another node by now
  WallTime asked_at_;                    // by the cluster's clock
  SizeGuess guess_;
};

}  // namespace eddy::tools

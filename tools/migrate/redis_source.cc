#include "tools/migrate/redis_source.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/text/figures.h"
#include "model/rdb/value.h"
#include "ring/token.h"
#include "tools/migrate/rdb_source.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

constexpr uint16_t kRedisPort = 6379;

// "db3:keys=7,expires=0": the first number behind the word.
std::optional<uint64_t> NumberBehind(std::string_view text, std::string_view word) {
  const size_t at = text.find(word);
  if (at == std::string_view::npos) return std::nullopt;
  const char* const begin = text.data() + at + word.size();
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(begin, text.data() + text.size(), number);
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

bool IsRedisError(const RedisReply& reply) { return reply.kind == RedisReply::Kind::kError; }

bool IsRedisRedirect(const RedisReply& reply) {
  return IsRedisError(reply) && ParseRedisRedirect(reply.text, {}).has_value();
}

// Whether the user's ACL rules exclude the key, as opposed to the command.
bool IsRedisKeyDenied(const RedisReply& reply) {
  return IsRedisError(reply) && reply.text.starts_with("NOPERM") &&
         reply.text.contains("to access");
}

std::vector<RedisLogin> RedisLoginsOf(const Url& url, const std::string& password_default) {
  const std::string& typed = url.typed_login;
  const size_t colon = typed.find(':');
  std::vector<RedisLogin> logins;
  const auto add = [&](const std::string& user, const std::string& password) {
    const RedisLogin login{.user = user, .password = password};
    if (login != RedisLogin() && std::ranges::count(logins, login) == 0) logins.push_back(login);
  };
  if (!url.password.empty()) {
    add(url.user, url.password);
    add(url.user, typed.substr(colon + 1));
    return logins;
  }
  // redis://password@host is what redis-cli takes, too.
  add("", url.user);
  add("", typed.substr(0, colon));
  if (colon != std::string::npos || !password_default.empty()) add(url.user, password_default);
  return logins;
}

// Adds the likely remedy to an error of the first exchange with the server.
Error WithRedisRemedy(Error error, const RedisUrl& url, const tls::Files& tls_files) {
  const std::string& text = error.text;
  if (text.contains("NOAUTH") || text.contains("WRONGPASS")) {
    error.text += " Write redis://USER:PASSWORD@HOST, or redis://USER@HOST with REDISCLI_AUTH set";
  } else if (text.contains("of the other side was rejected")) {
    error.text += ". Check the host name, and give the source's CA with --source-ca";
  } else if (text.contains("does not answer") && url.with_tls) {
    error.text += ". If the server does not use TLS, write redis://";
  } else if (text.contains("reset") || text.contains("closed") || text.contains("Broken pipe") ||
             text.contains("no TLS connection")) {
    // Often the connection is reset before the TLS alert that gives the reason can be read.
    error.text += !url.with_tls ? ". If the server uses TLS, write rediss://"
                  : tls_files.certificate.empty()
                      ? ". The server may require a client certificate: give one with --source-cert"
                      : ". Check that the server trusts the certificate given with --source-cert";
  }
  return error;
}

}  // namespace

bool IsRedisScheme(std::string_view scheme) {
  return scheme == "redis" || scheme == "valkey" || IsRedisTlsScheme(scheme);
}

bool IsRedisTlsScheme(std::string_view scheme) { return scheme == "rediss" || scheme == "valkeys"; }

Result<RedisUrl> ParseRedisUrl(std::string_view url, const std::string& password_default) {
  const auto parts = ParseUrl(url, kRedisPort);
  if (!parts) return std::unexpected(parts.error());
  RedisUrl parsed{.address = parts->address,
                  .logins = RedisLoginsOf(*parts, password_default),
                  .with_tls = IsRedisTlsScheme(parts->scheme)};
  if (parts->path.empty()) return parsed;
  uint64_t database = 0;
  const char* const end = parts->path.data() + parts->path.size();
  const auto [stop, error] = std::from_chars(parts->path.data(), end, database);
  if (error != std::errc() || stop != end) {
    return Fail(Code::kInvalidArgument,
                "the URL's path is not a database number: write a number after the last slash, or "
                "nothing for all databases");
  }
  parsed.database = database;
  return parsed;
}

Result<std::unique_ptr<RedisSource>> RedisSource::Open(const RedisUrl& url,
                                                       const tls::Files& tls_files,
                                                       SourceOptions options) {
  RedisAccess access{.logins = url.logins, .tls_name = url.address.host, .wait = options.wait};
  if (url.with_tls) {
    auto loaded = tls::Context::Load(tls_files, tls::Trust::kServer);
    if (!loaded) return std::unexpected(loaded.error());
    access.tls = *std::move(loaded);
  }
  std::unique_ptr<RedisSource> source(new RedisSource(url, std::move(access), std::move(options)));
  const auto info = source->AskInfo(url.address);
  if (!info) return std::unexpected(WithRedisRemedy(info.error(), url, tls_files));
  if (const Status found = source->FindMasters(info->text); !found) {
    return std::unexpected(found.error());
  }
  source->unscanned_databases_ = {url.database.value_or(0)};
  for (const RedisNode& master : source->masters_) {
    if (const Status surveyed = source->Survey(master.address); !surveyed) {
      return std::unexpected(surveyed.error());
    }
  }
  return source;
}

Result<RedisReply> RedisSource::AskInfo(const client::Address& address) {
  const auto server = servers_.At(address, named_database_.value_or(0));
  if (!server) return std::unexpected(server.error());
  return (*server)->Ask({"INFO"});
}

Status RedisSource::FindMasters(std::string_view info) {
  const std::string seed = client::ToString(servers_.seed());
  masters_ = {{.address = servers_.seed(), .owned = ~RedisSlots()}};
  if (info.contains("_mode:sentinel")) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is a Sentinel and has no keys: import from the master, which "
                            "SENTINEL MASTERS names",
                            seed));
  }
  if (!info.contains("cluster_enabled:1")) {
    if (info.contains("master_link_status:down")) {
      extras_.warnings.push_back(fmt::format(
          "{} is a replica that has lost its master, so its keys may be outdated", seed));
    }
    return {};
  }
  auto nodes = servers_.Nodes(servers_.seed());
  if (!nodes && nodes.error().code == Code::kDenied) {
    extras_.left_out.push_back(
        "the keys of the cluster's other masters, because the user may not run CLUSTER NODES");
    return {};
  }
  if (!nodes) return std::unexpected(nodes.error());
  std::erase_if(*nodes, [](const RedisNode& node) { return node.owned.none(); });
  masters_ = *std::move(nodes);
  RedisSlots& slots = slots_.emplace();
  for (const RedisNode& master : masters_) slots |= master.owned;
  if (!slots.all()) {
    extras_.warnings.push_back(fmt::format("{} knows no master for {} slots, so they were not read",
                                           seed, FormatCount((~slots).count())));
  }
  return {};
}

Status RedisSource::Survey(const client::Address& address) {
  const auto info = AskInfo(address);
  if (!info) return std::unexpected(info.error());
  std::string_view rest = info->text;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const auto number = line.starts_with("db") ? NumberBehind(line, "db") : std::nullopt;
    if (!number || (named_database_ && *number != *named_database_)) continue;
    total_ += NumberBehind(line, "keys=").value_or(0);
    unscanned_databases_.insert(*number);
  }

  if (NumberBehind(info->text, "number_of_libraries:").value_or(0) == 0) return {};
  const auto server = servers_.At(address, named_database_.value_or(0));
  if (!server) return std::unexpected(server.error());
  (*server)->Send({"FUNCTION", "LIST", "WITHCODE"});
  const auto listed = (*server)->TakeAny();
  if (!listed) return std::unexpected(listed.error());
  if (IsRedisError(*listed)) {
    extras_.unread_libraries.push_back("the function libraries of " +
                                       (*server)->ErrorOf(*listed).text);
  }
  for (std::string& code : LibrariesInFunctionList(*listed)) {
    // Each master of a cluster has a copy.
    if (std::ranges::count(extras_.libraries, code) == 0) {
      extras_.libraries.push_back(std::move(code));
    }
  }
  return {};
}

Result<bool> RedisSource::Scan() {
  for (;;) {
    if (!scan_) {
      if (unscanned_databases_.empty()) return false;
      scan_.emplace(&servers_, *unscanned_databases_.begin(), slots_);
      unscanned_databases_.erase(unscanned_databases_.begin());
    }
    auto page = scan_->Next();
    if (!page) return std::unexpected(page.error());
    if (*page) {
      server_ = std::move((*page)->server);
      std::ranges::move((*page)->names, std::back_inserter(names_));
      return true;
    }
    scan_.reset();
  }
}

void RedisSource::AskForValues() {
  // The server holds in its memory what it has answered and nobody has read.
  constexpr uint64_t kNamesMax = 128;
  asked_at_ = options_.now();
  const uint64_t fit = ByteWindow::kBytesMax / std::max<uint64_t>(guess_.bytes(), 1);
  for (uint64_t left = std::clamp<uint64_t>(fit, 1, kNamesMax); left > 0 && !names_.empty();
       --left) {
    server_->Send({"DUMP", names_.front()});
    server_->Send({"PTTL", names_.front()});
    asked_.push_back(std::move(names_.front()));
    names_.pop_front();
  }
}

Result<std::optional<SourceKey>> RedisSource::Next() {
  for (;;) {
    if (!asked_.empty() || !redirected_.empty()) {
      // Redirections are followed once no reply is outstanding.
      auto key = asked_.empty() ? FetchRedirected() : TakeAsked();
      if (!key || *key) return key;
    } else if (!names_.empty()) {
      AskForValues();
    } else {
      const Result<bool> more = Scan();
      if (!more) return std::unexpected(more.error());
      if (!*more) return std::nullopt;
    }
  }
}

Result<std::optional<SourceKey>> RedisSource::TakeAsked() {
  std::string name = std::move(asked_.front());
  asked_.pop_front();
  const auto dump = server_->TakeAny();
  if (!dump) return std::unexpected(dump.error());
  const auto ttl = server_->TakeAny();
  if (!ttl) return std::unexpected(ttl.error());
  if (IsRedisRedirect(*dump) || IsRedisRedirect(*ttl)) {
    redirected_.push_back(std::move(name));
    return std::nullopt;
  }
  return KeyFrom(std::move(name), *dump, *ttl);
}

Result<std::optional<SourceKey>> RedisSource::FetchRedirected() {
  std::string name = std::move(redirected_.front());
  redirected_.pop_front();
  const auto dump = servers_.Route(server_->address(), scan_->database(), "DUMP", name);
  if (!dump) return std::unexpected(dump.error());
  asked_at_ = options_.now();
  const auto ttl = servers_.Route(server_->address(), scan_->database(), "PTTL", name);
  if (!ttl) return std::unexpected(ttl.error());
  return KeyFrom(std::move(name), *dump, *ttl);
}

Result<std::optional<SourceKey>> RedisSource::KeyFrom(std::string name, const RedisReply& dump,
                                                      const RedisReply& ttl) {
  constexpr int64_t kNoTtl = -1;
  guess_.Saw(dump.bytes);
  // Deleted or expired since it was named.
  if (dump.kind == RedisReply::Kind::kNothing || ttl.number < kNoTtl) return std::nullopt;
  rdb::Key key{.database = scan_->database(), .name = std::move(name)};
  if (ttl.number != kNoTtl) key.expires_at = asked_at_ + std::chrono::milliseconds(ttl.number);
  if (IsRedisKeyDenied(dump)) {
    key.value.refused = server_->ErrorOf(dump);
  } else if (IsRedisError(dump) || IsRedisError(ttl)) {
    return std::unexpected(server_->ErrorOf(IsRedisError(dump) ? dump : ttl));
  } else if (dump.text.size() < dump.bytes) {
    key.value.refused =
        Error{Code::kTooLarge, fmt::format("the value has {}: the limit is {}",
                                           FormatBytes(dump.bytes), FormatBytes(kRecordBytesMax))};
  } else if (auto value = rdb::ReadDump(dump.text)) {
    key.value = *std::move(value);
  } else {
    key.value.refused = std::move(value).error();
  }
  used_databases_.insert(key.database);
  return FromRedis(++keys_, std::move(key), options_);
}

Result<std::vector<bool>> RedisSource::Has(uint64_t database,
                                           const std::vector<std::string>& keys) {
  std::vector<bool> has(keys.size(), true);
  for (const RedisNode& master : masters_) {
    const auto server = servers_.At(master.address, database);
    if (!server) return std::unexpected(server.error());
    std::vector<std::pair<size_t, Result<RedisReply>>> replies;  // by the index of the key
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!master.owned[ring::SlotOf(keys[i])]) continue;
      (*server)->Send({"EXISTS", keys[i]});
      replies.emplace_back(i, RedisReply());
    }
    for (auto& [i, reply] : replies) {
      reply = (*server)->TakeAny();
      if (!reply) return std::unexpected(reply.error());
    }
    for (auto& [i, reply] : replies) {
      if (IsRedisRedirect(*reply))
        reply = servers_.Route(master.address, database, "EXISTS", keys[i]);
      if (!reply) return std::unexpected(reply.error());
      if (IsRedisKeyDenied(*reply)) continue;
      if (IsRedisError(*reply)) return std::unexpected((*server)->ErrorOf(*reply));
      has[i] = reply->number != 0;
    }
  }
  return has;
}

}  // namespace eddy::tools

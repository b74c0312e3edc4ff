#include "tools/migrate/redis_source.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "base/figures.h"
#include "tools/migrate/rdb_source.h"
#include "tools/migrate/url.h"
#include "tools/rdb/value.h"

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

}  // namespace

Result<RedisUrl> ParseRedisUrl(std::string_view url) {
  const auto parts = ParseUrl(url, kRedisPort);
  if (!parts) return std::unexpected(parts.error());
  RedisUrl parsed{.address = parts->address,
                  .user = parts->user,
                  .password = parts->password,
                  .with_tls = parts->scheme == "rediss"};
  // redis://password@host is what redis-cli takes, too.
  if (parsed.password.empty()) parsed.password = std::exchange(parsed.user, {});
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

Result<std::unique_ptr<RedisSource>> RedisSource::Open(const RedisUrl& url, SourceOptions options) {
  std::unique_ptr<tls::Context> tls;
  if (url.with_tls) {
    auto loaded = tls::Context::Load({}, tls::Trust::kServer);
    if (!loaded) return std::unexpected(loaded.error());
    tls = *std::move(loaded);
  }
  auto socket = Socket::Connect(url.address, tls.get(), options.wait);
  if (!socket) return std::unexpected(socket.error());
  auto client = std::make_unique<RedisClient>(*std::move(socket));
  if (!url.password.empty()) {
    const auto known = url.user.empty() ? client->Ask({"AUTH", url.password})
                                        : client->Ask({"AUTH", url.user, url.password});
    if (!known) {
      // A server on which AUTH is renamed repeats its arguments.
      const std::string& text = known.error().text;
      return Fail(known.error().code, text.substr(0, text.find(", with args")));
    }
  }
  std::unique_ptr<RedisSource> source(
      new RedisSource(std::move(client), std::move(tls), std::move(options)));
  if (const Status found = source->FindDatabases(url.database); !found) {
    return std::unexpected(found.error());
  }
  return source;
}

Status RedisSource::FindDatabases(std::optional<uint64_t> database) {
  const auto info = client_->Ask({"INFO", "keyspace"});
  if (!info) return std::unexpected(info.error());
  uint64_t keys = 0;
  std::vector<uint64_t> filled;
  if (database) {
    databases_ = {*database};
  } else {
    // Also those without keys: they may have had some before.
    for (uint64_t number = 0; number < kDatabases; ++number) databases_.push_back(number);
  }
  std::string_view rest = info->text;
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const auto number = line.starts_with("db") ? NumberBehind(line, "db") : std::nullopt;
    if (!number || (database && *number != *database)) continue;
    keys += NumberBehind(line, "keys=").value_or(0);
    filled.push_back(*number);
    if (std::ranges::find(databases_, *number) == databases_.end()) databases_.push_back(*number);
  }
  total_ = keys;
  // Some servers have fewer, as those of a Redis Cluster.
  std::erase_if(databases_, [&](uint64_t number) {
    return !database && number > 0 && std::ranges::find(filled, number) == filled.end() &&
           !Select(number);
  });
  return Select(databases_.front());
}

Status RedisSource::Select(uint64_t database) {
  if (selected_ == database) return {};
  const auto selected = client_->Ask({"SELECT", std::to_string(database)});
  if (!selected) return std::unexpected(selected.error());
  selected_ = database;
  return {};
}

Result<bool> RedisSource::Scan() {
  constexpr std::string_view kNamesAtOnce = "250";
  if (!cursor_) {
    if (next_database_ == databases_.size()) return false;
    if (const Status selected = Select(databases_[next_database_]); !selected) {
      return std::unexpected(selected.error());
    }
    ++next_database_;
    cursor_ = "0";
  }
  auto page = client_->Ask({"SCAN", *cursor_, "COUNT", kNamesAtOnce});
  if (!page) return std::unexpected(page.error());
  if (page->elements.size() != 2) {
    return Fail(Code::kUnsupported, fmt::format("{} does not support SCAN", client_->name()));
  }
  cursor_ = std::move(page->elements[0].text);
  if (*cursor_ == "0") cursor_.reset();
  for (RedisReply& name : page->elements[1].elements) names_.push_back(std::move(name.text));
  return true;
}

void RedisSource::AskForValues() {
  // The server holds in its memory what it has answered and nobody has read.
  constexpr uint64_t kNamesMax = 128;
  asked_at_ = options_.now();
  const uint64_t fit = ByteWindow::kBytesMax / std::max<uint64_t>(guess_.bytes(), 1);
  for (uint64_t left = std::clamp<uint64_t>(fit, 1, kNamesMax); left > 0 && !names_.empty();
       --left) {
    client_->Send({"DUMP", names_.front()});
    client_->Send({"PTTL", names_.front()});
    asked_.push_back(std::move(names_.front()));
    names_.pop_front();
  }
}

Result<std::optional<SourceKey>> RedisSource::Next() {
  for (;;) {
    while (asked_.empty()) {
      if (names_.empty()) {
        const Result<bool> more = Scan();
        if (!more) return std::unexpected(more.error());
        if (!*more) return std::nullopt;
      }
      AskForValues();
    }
    const std::string name = std::move(asked_.front());
    asked_.pop_front();
    auto key = TakeValue(name);
    if (!key || *key) return key;
  }
}

Result<std::optional<SourceKey>> RedisSource::TakeValue(const std::string& name) {
  constexpr int64_t kNoTtl = -1;
  const auto payload = client_->Take();
  if (!payload) return std::unexpected(payload.error());
  const auto ttl = client_->Take();
  if (!ttl) return std::unexpected(ttl.error());
  guess_.Saw(payload->bytes);
  // Deleted or expired since it was named.
  if (payload->kind == RedisReply::Kind::kNothing || ttl->number < kNoTtl) return std::nullopt;
  rdb::Key key{.database = *selected_, .name = name};
  if (ttl->number != kNoTtl) {
    key.expires_at = asked_at_ + std::chrono::milliseconds(ttl->number);
  }
  if (payload->text.size() < payload->bytes) {
    key.value.refused = Error{
        Code::kTooLarge, fmt::format("the value has {}: the limit is {}",
                                     FormatBytes(payload->bytes), FormatBytes(kRecordBytesMax))};
  } else {
    auto value = rdb::ReadDump(payload->text);
    if (value) {
      key.value = *std::move(value);
    } else {
      key.value.refused = std::move(value).error();
    }
  }
  return FromRedis(++keys_, std::move(key), options_.into_one);
}

Result<std::vector<bool>> RedisSource::Has(uint64_t database,
                                           const std::vector<std::string>& keys) {
  if (const Status selected = Select(database); !selected) {
    return std::unexpected(selected.error());
  }
  for (const std::string& key : keys) client_->Send({"EXISTS", key});
  std::vector<bool> has;
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto there = client_->Take();
    // A member of a Redis Cluster that knows who has the key.
    const bool is_elsewhere = !there && there.error().text.contains(": MOVED ");
    if (!there && !is_elsewhere) return std::unexpected(there.error());
    has.push_back(is_elsewhere || there->number != 0);
  }
  return has;
}

}  // namespace eddy::tools

#include "server/api/redis/resp_access.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "node/routing/bucket.h"
#include "server/api/redis/resp_call.h"

namespace eddy::server {

namespace {

constexpr auto kGroups = std::to_array<std::pair<std::string_view, access::Category>>({
    {"bitmap", access::kBitmap},
    {"connection", access::kConnection},
    {"generic", access::kKeyspace},
    {"geo", access::kGeo},
    {"hash", access::kHash},
    {"hyperloglog", access::kHyperLogLog},
    {"list", access::kList},
    {"pubsub", access::kPubSub},
    {"scripting", access::kScripting},
    {"set", access::kSet},
    {"sorted-set", access::kSortedSet},
    {"stream", access::kStream},
    {"string", access::kString},
    {"transactions", access::kTransaction},
});

// Where the categories of Redis do not follow from a command's flags and group.
struct CategoryException {
  std::string_view name;  // with its subcommands
  uint32_t added = 0;
  uint32_t removed = 0;
};
constexpr uint32_t kSortable = access::kList | access::kSet | access::kSortedSet;
constexpr auto kCategoryExceptions = std::to_array<CategoryException>({
    {"ASKING", access::kConnection},
    {"COMMAND", access::kConnection},
    {"DBSIZE", access::kKeyspace},
    {"EVALSHA_RO", 0, access::kRead},
    {"EVAL_RO", 0, access::kRead},
    {"FCALL_RO", 0, access::kRead},
    {"FLUSHALL", access::kKeyspace},
    {"FLUSHDB", access::kKeyspace},
    {"READONLY", access::kConnection},
    {"READWRITE", access::kConnection},
    {"SORT", kSortable, access::kKeyspace},
    {"SORT_RO", kSortable, access::kKeyspace},
    {"WAIT", access::kConnection, access::kKeyspace},
    {"WAITAOF", access::kConnection, access::kKeyspace},
    // As GET, SET and DEL, so that a rule which denies those denies these too.
    {"EDDY.DEL", access::kKeyspace},
    {"EDDY.GET", access::kString},
    {"EDDY.LOCK", access::kString},
    {"EDDY.PUT", access::kString},
});

// Where the permission that Redis asks for the keys is not what the command does with them.
constexpr auto kPermissionExceptions = [] {
  using enum access::Touch;
  return std::to_array<std::pair<std::string_view, access::Touch>>({
      {"EVAL", kBoth},         {"EVALSHA", kBoth},     {"FCALL", kBoth},
      {"EXISTS", kMetadata},   {"HEXISTS", kMetadata}, {"HLEN", kMetadata},
      {"HSTRLEN", kMetadata},  {"LLEN", kMetadata},    {"MEMORY", kMetadata},
      {"OBJECT", kMetadata},   {"SCARD", kMetadata},   {"SISMEMBER", kMetadata},
      {"STRLEN", kMetadata},   {"TOUCH", kMetadata},   {"TYPE", kMetadata},
      {"WATCH", kMetadata},    {"XLEN", kMetadata},    {"ZCARD", kMetadata},
      {"XAUTOCLAIM", kWrites}, {"XCLAIM", kWrites},    {"XREADGROUP", kReads},
  });
}();

std::string_view WithoutSubcommand(const RespCommand& command) {
  return command.name.substr(0, command.name.find('|'));
}

uint32_t CategoriesOf(const RespCommand& command) {
  uint32_t categories = (command.flags & RespCommand::kFast) != 0 ? access::kFast : access::kSlow;
  if ((command.flags & RespCommand::kReadOnly) != 0) categories |= access::kRead;
  if ((command.flags & RespCommand::kWrite) != 0) categories |= access::kWrite;
  if ((command.flags & RespCommand::kAdmin) != 0) {
    categories |= access::kAdmin | access::kDangerous;
  }
  if ((command.flags & RespCommand::kDangerous) != 0) categories |= access::kDangerous;
  if ((command.flags & RespCommand::kBlocks) != 0) categories |= access::kBlocking;
  for (const auto& [group, category] : kGroups) {
    if (command.group == group) categories |= category;
  }
  for (const CategoryException& exception : kCategoryExceptions) {
    if (exception.name != WithoutSubcommand(command)) continue;
    categories = (categories | exception.added) & ~exception.removed;
  }
  return categories;
}

// What it does with the key at this place among `count`.
access::Touch TouchOf(const RespCommand& command, std::span<const std::string_view> words,
                      size_t place, size_t count) {
  const auto has = [&](RespCommand::Flag flag) { return (command.flags & flag) != 0; };
  if (!has(RespCommand::kWrite)) return access::Touch::kReads;
  if (has(RespCommand::kMayStore)) {
    return place == 0 ? access::Touch::kReads : access::Touch::kWrites;
  }
  // Whoever may ask whether a value is this one may find out which it is.
  const bool may_test = words.size() > 3 && (command.name == "SET" || command.name == "DELEX");
  bool shows = has(RespCommand::kShows);
  for (size_t i = command.name == "SET" ? 3 : 2; may_test && i < words.size(); ++i) {
    shows |= WordIs(words[i], "GET") || WordIs(words[i].substr(0, 2), "IF");
  }
  if (has(RespCommand::kCombines) && place > 0) return access::Touch::kReads;
  if (has(RespCommand::kHandsOn)) {
    if (place + 1 == count) return access::Touch::kWrites;
    if (!shows) return access::Touch::kReads;
  }
  return shows ? access::Touch::kBoth : access::Touch::kWrites;
}

bool IsAboutChannels(const RespCommand& command) {
  return command.name.ends_with("PUBLISH") ||
         (command.name.ends_with("SUBSCRIBE") && !command.name.ends_with("UNSUBSCRIBE"));
}

// Where the options of SORT and GEORADIUS begin, at the latest: some of the latter's are none.
size_t OptionsAt(const RespCommand& command) { return command.group == "geo" ? 5 : 2; }

// How many words belong to an option of theirs.
size_t OptionArguments(std::string_view option) {
  static constexpr auto kOptions = std::to_array<std::pair<std::string_view, size_t>>(
      {{"BY", 1}, {"COUNT", 1}, {"GET", 1}, {"LIMIT", 2}, {"STORE", 1}, {"STOREDIST", 1}});
  const auto found = std::ranges::find_if(
      kOptions, [&](const auto& known) { return WordIs(option, known.first); });
  return found == kOptions.end() ? 0 : found->second;
}

// Whether SORT makes names of keys of the elements it finds, so that they may be any.
bool NamesKeysByPattern(const RespCommand& command, std::span<const std::string_view> words) {
  if (!command.name.starts_with("SORT")) return false;
  for (size_t at = OptionsAt(command); at + 1 < words.size(); ++at) {
    const bool names = WordIs(words[at], "BY") || WordIs(words[at], "GET");
    if (names && words[at + 1].find('*') != std::string_view::npos) return true;
    at += OptionArguments(words[at]);
  }
  return false;
}

// Into which other database COPY and MOVE put a key; nullopt: none, or nothing is done.
std::optional<uint32_t> OtherDatabase(RespPort port, const RespCommand& command,
                                      std::span<const std::string_view> words) {
  std::optional<int64_t> database;
  if (command.name == "MOVE" && words.size() > 2) database = types::ParseInteger(words[2]);
  for (size_t at = 3; command.name == "COPY" && at + 1 < words.size(); ++at) {
    if (WordIs(words[at], "DB")) database = types::ParseInteger(words[++at]);
  }
  if (!database || *database < 0 || *database >= node::BucketTable::kRedisDatabases) {
    return std::nullopt;
  }
  return RespDatabaseAt(port, *database);
}

// What can be known of a command without its arguments. It is worked out once, because every
// command of a restricted user is checked.
struct CommandAccess {
  std::string name;
  access::Command command;
  std::optional<access::Touch> permission;  // of all its keys, where it is an exception
  bool uses_one_key = false;                // words[1], and no other key and no channel
};

const CommandAccess& CommandAccessOf(const RespCommand& command) {
  static const std::vector<CommandAccess> kRows = [] {
    std::vector<CommandAccess> rows(RespCommands().size());
    for (size_t i = 0; i < rows.size(); ++i) {
      const RespCommand& each = RespCommands()[i];
      CommandAccess& row = rows[i];
      row.name = each.LowerName();
      row.command = {.name = row.name, .categories = CategoriesOf(each)};
      for (const auto& [name, touch] : kPermissionExceptions) {
        if (name == WithoutSubcommand(each)) row.permission = touch;
      }
      row.uses_one_key = each.first_key == 1 && each.last_key == 1 && each.keys_counted_at == 0 &&
                         (each.flags & RespCommand::kMayStore) == 0 && each.name != "SORT_RO" &&
                         each.name != "MOVE" && each.name != "BITFIELD";
    }
    return rows;
  }();
  return kRows[static_cast<size_t>(&command - RespCommands().data())];
}

access::Touch PermissionOf(const RespCommand& command, std::span<const std::string_view> words,
                           size_t place, access::Touch touch) {
  if (command.name == "PFMERGE" && place == 0) return access::Touch::kBoth;
  const auto changes_bits = [](std::string_view word) {
    return WordIs(word, "SET") || WordIs(word, "INCRBY");
  };
  if (command.name == "BITFIELD" && std::ranges::none_of(words.subspan(2), changes_bits)) {
    return access::Touch::kReads;
  }
  return CommandAccessOf(command).permission.value_or(touch);
}

// Puts the command into the terms of ACL rules, and returns what `judge` says of that.
template <class Judge>
std::string JudgeRequest(const RespAsker& asker, const RespCommand& command,
                         std::span<const std::string_view> words, const Judge& judge) {
  const CommandAccess& row = CommandAccessOf(command);
  access::Request request{.command = row.command};
  if (words.size() > 1) request.command.first_argument = words[1];
  const std::string own_bucket = node::BucketTable::RedisBucket(asker.database);
  if (row.uses_one_key) {
    const access::KeyUse use{own_bucket, words[1],
                             row.permission ? *row.permission : TouchOf(command, words, 0, 1)};
    request.keys = {&use, 1};
    return judge(request);
  }
  if (IsAboutChannels(command)) {
    request.channels = words.subspan(1, command.name.ends_with("PUBLISH") ? 1 : words.size() - 1);
    request.channels_are_patterns = command.name == "PSUBSCRIBE";
    return judge(request);
  }
  const bool names_bucket = command.group == "eddy" && command.first_key > 1;
  const std::string_view bucket = names_bucket ? words[1] : own_bucket;
  std::vector<access::KeyUse> uses;
  for (const RespKey& key : RespKeysOf(command, words)) {
    uses.push_back({bucket, key.key, PermissionOf(command, words, uses.size(), key.touch)});
  }
  std::string other_bucket;
  if (const auto other = OtherDatabase(asker.port, command, words)) {
    other_bucket = node::BucketTable::RedisBucket(*other);
    uses.push_back({other_bucket, uses.back().key, access::Touch::kWrites});
  }
  if (command.name.starts_with("FLUSH")) {
    const std::string_view flushed = command.name == "FLUSHALL" ? std::string_view() : bucket;
    uses.push_back({.bucket = flushed, .touch = access::Touch::kWrites, .every_key = true});
  }
  if (command.name == "SYNC") uses.push_back({.bucket = {}, .every_key = true});
  if (NamesKeysByPattern(command, words)) uses.push_back({.bucket = bucket, .every_key = true});
  request.keys = uses;
  return judge(request);
}

}  // namespace

const access::Command& AccessOf(const RespCommand& command) {
  return CommandAccessOf(command).command;
}

access::Touch RespPermissionOf(const RespCommand& command,
                               std::span<const std::string_view> words) {
  const std::vector<RespKey> keys = RespKeysOf(command, words);
  return keys.empty() ? access::Touch::kBoth : PermissionOf(command, words, 0, keys.front().touch);
}

RespAsker RespAskerOf(const RespClient& client) {
  return {.caller = {client.user, client.peer_address, client.is_forwarded},
          .database = client.database,
          .port = client.port};
}

std::string RespDenialText(const Error& error) {
  if (error.code == Code::kBusy) return "TRYAGAIN " + error.text;
  if (error.reason == Reason::kMustLogIn) return "NOAUTH " + error.text;
  return "NOPERM " + error.text;
}

std::optional<std::string_view> RespStoredKey(const RespCommand& command,
                                              std::span<const std::string_view> words) {
  if ((command.flags & RespCommand::kMayStore) == 0) return std::nullopt;
  std::optional<std::string_view> stored;
  for (size_t at = OptionsAt(command); at + 1 < words.size(); ++at) {
    if (WordIs(words[at], "STORE") || WordIs(words[at], "STOREDIST")) stored = words[at + 1];
    at += OptionArguments(words[at]);
  }
  return stored;
}

std::vector<RespKey> RespKeysOf(const RespCommand& command,
                                std::span<const std::string_view> words) {
  const auto count = static_cast<int>(words.size());
  std::vector<RespKey> keys;
  if (command.first_key != 0) {
    const int last = command.last_key < 0 ? count + command.last_key : command.last_key;
    for (int at = command.first_key; at <= last && at < count; at += command.key_step) {
      keys.push_back({.key = words[static_cast<size_t>(at)]});
    }
  }
  if (command.NamesStreams()) {
    // A group or a consumer may have that name too.
    size_t named = 0;
    while (named < words.size() && !WordIs(words[named], "STREAMS")) {
      named += WordIs(words[named], "GROUP") ? 3U : 1U;
    }
    const auto rest = words.subspan(std::min(named, words.size()));
    for (size_t at = 1; at <= rest.size() / 2; ++at) keys.push_back({.key = rest[at]});
  }
  const auto counted_at = static_cast<size_t>(command.keys_counted_at);
  if (counted_at != 0 && counted_at < words.size()) {
    const auto rest = words.subspan(counted_at + 1);
    // Where the number makes no sense, nothing is done.
    const auto given = types::ParseInteger(words[counted_at]).value_or(0);
    const auto step = static_cast<size_t>(std::max(command.key_step, 1));
    for (size_t at = 0; at < rest.size() && std::cmp_less(at / step, given); at += step) {
      keys.push_back({.key = rest[at]});
    }
  }
  if (const auto stored = RespStoredKey(command, words)) keys.push_back({.key = *stored});
  for (size_t i = 0; i < keys.size(); ++i) {
    keys[i].touch = TouchOf(command, words, i, keys.size());
  }
  return keys;
}

std::string RespDenial(Authority* authority, const RespAsker& asker, const RespCommand& command,
                       std::span<const std::string_view> words) {
  const bool is_login = (command.flags & RespCommand::kNoAuth) != 0;
  if (authority == nullptr || is_login) return {};
  const access::User* const user = authority->RightsOf(asker.caller);
  if (user != nullptr && user->unlimited()) return {};
  return JudgeRequest(asker, command, words, [&](const access::Request& request) {
    if (user != nullptr && !user->Check(request)) return std::string();
    return RespDenialText(authority->Check(asker.caller, request).error());
  });
}

std::string RespDryRun(std::string_view name, const access::User& user, const RespAsker& asker,
                       const RespCommand& command, std::span<const std::string_view> words) {
  if ((command.flags & RespCommand::kNoAuth) != 0) return {};
  return JudgeRequest(asker, command, words, [&](const access::Request& request) {
    const auto refusal = user.Check(request);
    return refusal ? "NOPERM " + RefusalText(name, request, *refusal) : std::string();
  });
}

std::function<bool(std::string_view key)> RespVisible(const Authority* authority,
                                                      const RespAsker& asker) {
  if (authority == nullptr || authority->IsUnlimited(asker.caller)) return {};
  return [authority, user = std::string(asker.caller.user), from = std::string(asker.caller.from),
          forwarded = asker.caller.forwarded,
          bucket = node::BucketTable::RedisBucket(asker.database)](std::string_view key) {
    const access::User* const rights = authority->RightsOf({user, from, forwarded});
    return rights != nullptr && rights->MayUse({bucket, key});
  };
}

std::function<bool(std::string_view key)> RespVisible(const RespCall& call) {
  return RespVisible(call.options.authority, RespAskerOf(call.client));
}

}  // namespace eddy::server

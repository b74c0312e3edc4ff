#include "server/auth/acl/selector.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/rows/row_key.h"
#include "base/text/glob.h"
#include "base/text/text.h"

namespace eddy::access {

namespace {

constexpr std::string_view kRedisBucket = "redis";
constexpr std::string_view kRedisDatabasePrefix = "redis:";

constexpr auto kEmptyCategories = std::to_array<std::string_view>(
    {"array", "bloom", "cms", "cuckoo", "json", "search", "tdigest", "timeseries", "topk"});

// Rules that are another spelling of a pattern or a category.
constexpr auto kAliases = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"allcommands", "+@all"}, {"nocommands", "-@all"}, {"allkeys", "~*"}, {"allchannels", "&*"}});

// "redis", and "redis:0" to "redis:15". Other names that begin so are ordinary buckets.
bool IsRedisDatabase(std::string_view bucket) {
  static constexpr auto kNumbers = std::to_array<std::string_view>(
      {"0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15"});
  return bucket == kRedisBucket ||
         (bucket.starts_with(kRedisDatabasePrefix) &&
          std::ranges::count(kNumbers, bucket.substr(kRedisDatabasePrefix.size())) > 0);
}

std::string_view WithoutAlias(std::string_view word) {
  for (const auto& [alias, rule] : kAliases) {
    if (WordIs(word, alias)) return rule;
  }
  return word;
}

uint8_t Bits(Touch touch) { return static_cast<uint8_t>(touch); }

// Of the letters between % and ~.
std::optional<Touch> TouchOfLetters(std::string_view letters) {
  const std::string lower = LowerCase(letters);
  if (lower == "r") return Touch::kReads;
  if (lower == "w") return Touch::kWrites;
  if (lower == "rw" || lower == "wr") return Touch::kBoth;
  return std::nullopt;
}

}  // namespace

bool IsEmptyCategory(std::string_view name) {
  return std::ranges::find(kEmptyCategories, name) != kEmptyCategories.end();
}

bool Selector::IsRule(std::string_view word) {
  return WithoutAlias(word).find_first_of("+-~%&") == 0 || WordIs(word, "resetkeys") ||
         WordIs(word, "resetchannels");
}

Status Selector::Apply(std::string_view word) {
  word = WithoutAlias(word);
  if (std::ranges::any_of(word, [](unsigned char c) { return c <= ' '; })) {
    return Fail(Code::kInvalidArgument,
                "a rule cannot contain spaces or control characters: give each rule as an argument "
                "of its own, and match a space with ?");
  }
  if (WordIs(word, "resetkeys")) {
    all_keys_ = false;
    keys_.clear();
    return {};
  }
  if (WordIs(word, "resetchannels")) {
    all_channels_ = false;
    channels_.clear();
    return {};
  }
  const std::string_view rest = word.substr(1);
  if (word[0] == '&') return ApplyChannels(rest);
  if (word[0] == '~') return ApplyKeys(Touch::kBoth, rest);
  if (word[0] != '%') return ApplyCommands(word[0] == '+', LowerCase(rest));
  const size_t tilde = rest.find('~');
  const auto touch = TouchOfLetters(rest.substr(0, tilde));
  if (!touch || tilde == std::string_view::npos) {
    return Fail(Code::kInvalidArgument, "expected %R~PATTERN, %W~PATTERN or %RW~PATTERN");
  }
  return ApplyKeys(*touch, rest.substr(tilde + 1));
}

Status Selector::ApplyCommands(bool allows, std::string_view what) {
  if (what.empty() || what == "@") {
    return Fail(Code::kInvalidArgument, "which command? For example +get, +client|list or +@read");
  }
  if (what == "@all") {
    all_commands_ = begins_with_all_ = allows;
    commands_.clear();
    return {};
  }
  CommandRule rule{.allows = allows, .what = std::string(what)};
  if (what.starts_with('@') && !IsEmptyCategory(what.substr(1))) {
    const auto* const found = std::ranges::find(kCategoryNames, what.substr(1));
    if (found == kCategoryNames.end()) {
      return Fail(Code::kInvalidArgument, fmt::format("there is no category {}: there are all, {}",
                                                      what, fmt::join(kCategoryNames, ", ")));
    }
    rule.category = 1U << (found - kCategoryNames.begin());
  }
  std::erase_if(commands_, [&](const CommandRule& each) { return each.what == what; });
  commands_.push_back(std::move(rule));
  all_commands_ = begins_with_all_ && std::ranges::all_of(commands_, &CommandRule::allows);
  return {};
}

Status Selector::ApplyKeys(Touch touch, std::string_view pattern) {
  KeyRule rule{.touch = touch,
               .pattern = std::string(pattern),
               .bucket = std::string(pattern == "*" ? "*" : kRedisBucket),
               .key = std::string(pattern)};
  if (pattern.starts_with('@')) {
    const size_t slash = pattern.find('/');
    if (slash == std::string_view::npos || slash == 1) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("'~{0}' names a bucket and no key: write ~@BUCKET/* for the keys of "
                              "a bucket, or ~\\{0} for Redis keys that begin with @",
                              pattern));
    }
    rule.bucket = pattern.substr(1, slash - 1);
    rule.key = pattern.substr(slash + 1);
  }
  rule.is_prefix =
      rule.key.ends_with('*') && rule.key.find_first_of("*?[\\") + 1 == rule.key.size();
  if (all_keys_) return {};
  // Redis adds up the permissions of one pattern, but never those of two patterns.
  auto same = std::ranges::find(keys_, pattern, &KeyRule::pattern);
  if (same == keys_.end()) same = keys_.insert(same, std::move(rule));
  same->touch = static_cast<Touch>(Bits(same->touch) | Bits(touch));
  if (pattern == "*" && same->touch == Touch::kBoth) {
    all_keys_ = true;
    keys_.clear();
  }
  return {};
}

Status Selector::ApplyChannels(std::string_view pattern) {
  if (pattern.empty()) return Fail(Code::kInvalidArgument, "which channel? For example &news.*");
  all_channels_ = pattern == "*";
  if (all_channels_) {
    channels_.clear();
  } else if (std::ranges::find(channels_, pattern) == channels_.end()) {
    channels_.emplace_back(pattern);
  }
  return {};
}

std::vector<std::string> Selector::Rules() const {
  std::vector<std::string> rules;
  if (all_keys_) rules.emplace_back("~*");
  for (const KeyRule& rule : keys_) {
    const char* const limit = rule.touch == Touch::kReads ? "%R~" : "%W~";
    rules.push_back((rule.touch == Touch::kBoth ? "~" : limit) + rule.pattern);
  }
  rules.emplace_back(all_channels_ ? "&*" : "resetchannels");
  for (const std::string& channel : channels_) rules.push_back("&" + channel);
  rules.emplace_back(begins_with_all_ ? "+@all" : "-@all");
  for (const CommandRule& rule : commands_) rules.push_back((rule.allows ? "+" : "-") + rule.what);
  return rules;
}

std::vector<std::string_view> Selector::NamedCommands() const {
  std::vector<std::string_view> names;
  for (const CommandRule& rule : commands_) {
    if (!rule.what.starts_with('@')) names.emplace_back(rule.what);
  }
  return names;
}

bool Selector::allows_no_command() const {
  return !begins_with_all_ && std::ranges::none_of(commands_, &CommandRule::allows);
}

std::optional<Refusal> Selector::Check(const Request& request) const {
  const bool may_run = request.within == nullptr ? MayRun(request.command)
                                                 : MayRunWithin(request.command, *request.within);
  if (!may_run) return Refusal{.part = Refusal::Part::kCommand};
  for (size_t i = 0; i < request.keys.size(); ++i) {
    if (!MayUse(request.keys[i])) return Refusal{.part = Refusal::Part::kKey, .index = i};
  }
  for (size_t i = 0; i < request.channels.size(); ++i) {
    if (MayUseChannel(request.channels[i], request.channels_are_patterns)) continue;
    return Refusal{.part = Refusal::Part::kChannel, .index = i};
  }
  return std::nullopt;
}

const Selector::CommandRule* Selector::RuleFor(const Command& command) const {
  for (const CommandRule& rule : std::views::reverse(commands_)) {
    if (rule.Matches(command)) return &rule;
  }
  return nullptr;
}

bool Selector::MayRun(const Command& command) const {
  if (all_commands_) return true;
  const CommandRule* const rule = RuleFor(command);
  return rule == nullptr ? begins_with_all_ : rule->allows;
}

bool Selector::MayRunWithin(const Command& action, const Command& whole) const {
  const CommandRule* const of_action = RuleFor(action);
  // A rule that covers both, such as -@write, yields to a later one for the whole request.
  if (of_action != nullptr && of_action->Matches(whole)) return MayRun(whole);
  bool is_allowed = begins_with_all_;
  for (const CommandRule* const rule : {of_action, RuleFor(whole)}) {
    if (rule == nullptr) continue;
    if (!rule->allows) return false;
    is_allowed = true;
  }
  return is_allowed;
}

bool Selector::MayUse(const KeyUse& use) const {
  return all_keys_ ||
         std::ranges::any_of(keys_, [&](const KeyRule& rule) { return rule.Matches(use); });
}

// A subscription to a pattern is allowed only by the very same pattern, as in Redis.
bool Selector::MayUseChannel(std::string_view channel, bool is_pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const std::string& allowed) {
           return is_pattern ? allowed == channel : GlobMatches(allowed, channel);
         });
}

bool Selector::CommandRule::Matches(const Command& command) const {
  if (category != 0) return (command.categories & category) != 0;
  const std::string_view rule = what;
  const std::string_view name = command.name;
  if (rule.size() == name.size()) return rule == name;
  if (rule.size() < name.size()) return name[rule.size()] == '|' && name.starts_with(rule);
  return rule[name.size()] == '|' && rule.starts_with(name) &&
         WordIs(command.first_argument, rule.substr(name.size() + 1));
}

bool Selector::KeyRule::MatchesBucket(std::string_view name) const {
  // As in Redis, a pattern applies to every database.
  if (bucket == kRedisBucket) return IsRedisDatabase(name);
  return bucket == "*" || (!name.empty() && GlobMatches(bucket, name));
}

bool Selector::KeyRule::Matches(const KeyUse& use) const {
  if ((Bits(touch) & Bits(use.touch)) != Bits(use.touch) || !MatchesBucket(use.bucket))
    return false;
  // An index entry can name any key, and a row belongs to its key.
  if (use.every_key || IsIndexEntry(use.key)) return key == "*";
  const std::string_view used = OwnerOfKey(use.key);
  if (is_prefix) return used.starts_with(std::string_view(key).substr(0, key.size() - 1));
  return GlobMatches(key, used);
}

}  // namespace eddy::access

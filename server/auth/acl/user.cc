#include "server/auth/acl/user.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/text/encodings.h"
#include "base/text/nearest.h"
#include "base/text/text.h"

namespace eddy::access {

namespace {

constexpr size_t kSha256Digits = 64;
// To version 0.1, "-?" and hexadecimal digits deny a command that does not exist.
constexpr std::string_view kDisguised = "-?";

bool IsHash(std::string_view hash) {
  if (hash.starts_with('$')) {
    return hash.size() > 1 && std::ranges::all_of(hash, [](unsigned char c) { return c > ' '; });
  }
  return hash.size() == kSha256Digits && std::ranges::all_of(hash, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

std::vector<std::string_view> SplitAtSpaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t end = std::min(text.find(' '), text.size());
    if (end > 0) words.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

bool NeedsDisguise(std::string_view rule) {
  return rule.starts_with('(') || (rule.find_first_of("+-") == 0 && rule.substr(1, 1) == "@" &&
                                   IsEmptyCategory(rule.substr(2)));
}

std::string Disguise(std::string_view rule) { return std::string(kDisguised) + EncodeHex(rule); }

std::string Undisguise(std::string_view word) {
  if (!word.starts_with(kDisguised) || word.size() % 2 != 0) return std::string(word);
  std::string rule;
  for (size_t at = kDisguised.size(); at < word.size(); at += 2) {
    unsigned char byte = 0;
    const char* const end = word.data() + at + 2;
    if (std::from_chars(word.data() + at, end, byte, 16).ptr != end) return std::string(word);
    rule += static_cast<char>(byte);
  }
  return NeedsDisguise(rule) ? rule : std::string(word);
}

// A word that is no rule may be a password whose > is missing, so only a misspelt rule is repeated.
std::unexpected<Error> UnknownRule(std::string_view word) {
  static const std::vector<std::string> kWords = {
      "on",      "off",       "nopass",      "resetpass",     "reset",       "clearselectors",
      "allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "nocommands"};
  const auto meant = word.size() < kSha256Digits ? Nearest(LowerCase(word), kWords) : std::nullopt;
  if (meant) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} is not a rule: did you mean {}?", Quoted(word), *meant));
  }
  return Fail(Code::kInvalidArgument,
              "a word is not a rule (it is not shown, because it may be a password): the rules are "
              "on, off, nopass, >PASSWORD, ~PATTERN, &CHANNEL, +COMMAND, +@CATEGORY and the others "
              "of Redis's ACL");
}

}  // namespace

Result<std::vector<std::string>> GroupRules(std::span<const std::string_view> words) {
  std::vector<std::string> rules;
  bool is_open = false;
  for (const std::string_view word : words) {
    if (is_open) {
      rules.back().append(" ").append(word);
    } else {
      rules.emplace_back(word);
    }
    is_open = (is_open || word.starts_with('(')) && !word.ends_with(')');
  }
  if (is_open) return Fail(Code::kInvalidArgument, "a selector lacks its closing parenthesis");
  return rules;
}

bool IsPasswordRule(std::string_view rule) { return rule.find_first_of("><#$!") == 0; }

std::string HidePasswords(std::string_view rules) {
  std::vector<std::string_view> words = SplitAtSpaces(rules);
  std::ranges::replace_if(words, IsPasswordRule, "#(hidden)");
  return fmt::format("{}", fmt::join(words, " "));
}

Result<User> User::Parse(std::string_view rules) {
  const auto grouped = GroupRules(SplitAtSpaces(rules));
  if (!grouped) return std::unexpected(grouped.error());
  User user;
  static_cast<void>(user.Apply("allchannels"));
  for (const std::string& rule : *grouped) {
    if (Status ok = user.Apply(Undisguise(rule)); !ok) return std::unexpected(ok.error());
  }
  return user;
}

Status User::Apply(std::string_view rule) {
  if (Selector::IsRule(rule)) return selectors_.front().Apply(rule);
  if (IsPasswordRule(rule)) return ApplyPassword(rule);
  if (rule.starts_with('(') && rule.ends_with(')')) return AddSelector(rule);
  if (WordIs(rule, "on") || WordIs(rule, "off")) {
    on_ = WordIs(rule, "on");
  } else if (WordIs(rule, "nopass") || WordIs(rule, "resetpass")) {
    no_password_ = WordIs(rule, "nopass");
    passwords_.clear();
  } else if (WordIs(rule, "clearselectors")) {
    selectors_.resize(1);
  } else if (WordIs(rule, "reset")) {
    *this = User();
  } else if (!WordIs(rule, "sanitize-payload") && !WordIs(rule, "skip-sanitize-payload")) {
    // Those two have no effect, because RESTORE always checks its whole payload.
    return UnknownRule(rule);
  }
  return {};
}

Status User::ApplyPassword(std::string_view rule) {
  if (rule.starts_with('>') || rule.starts_with('<')) {
    return Fail(Code::kInvalidArgument,
                "passwords must be hashed: 'eddyctl user set' hashes them before it sends them");
  }
  if (rule.starts_with('!')) {
    if (std::erase(passwords_, rule.substr(1)) > 0) return {};
    return Fail(Code::kInvalidArgument, "the user has no such password to remove");
  }
  const std::string_view hash = rule.starts_with('#') ? rule.substr(1) : rule;
  if (!IsHash(hash)) {
    return Fail(Code::kInvalidArgument,
                "# must be followed by the 64 lower-case digits of a SHA-256");
  }
  no_password_ = false;
  if (std::ranges::find(passwords_, hash) == passwords_.end()) passwords_.emplace_back(hash);
  return {};
}

Status User::AddSelector(std::string_view rule) {
  Selector selector;
  for (const std::string_view word : SplitAtSpaces(rule.substr(1, rule.size() - 2))) {
    if (!Selector::IsRule(word)) {
      return Fail(Code::kInvalidArgument,
                  "a selector takes only rules about commands, keys and channels, for example "
                  "(+get ~cart:*)");
    }
    if (Status ok = selector.Apply(word); !ok) return ok;
  }
  // A cluster client sends the same rules to every node, and that must add the selector once.
  const auto others = std::span(selectors_).subspan(1);
  if (std::ranges::find(others, selector) == others.end())
    selectors_.push_back(std::move(selector));
  return {};
}

std::vector<std::string> User::Words() const {
  std::vector<std::string> words = {on_ ? "on" : "off"};
  if (no_password_) words.emplace_back("nopass");
  for (const std::string& hash : passwords_) {
    words.push_back(hash.starts_with('$') ? hash : "#" + hash);
  }
  std::ranges::move(selectors_.front().Rules(), std::back_inserter(words));
  for (const Selector& selector : std::span(selectors_).subspan(1)) {
    words.push_back(fmt::format("({})", fmt::join(selector.Rules(), " ")));
  }
  return words;
}

std::string User::Rules() const { return fmt::format("{}", fmt::join(Words(), " ")); }

std::string User::Stored() const {
  std::vector<std::string> words = Words();
  for (std::string& word : words) {
    if (NeedsDisguise(word)) word = Disguise(word);
  }
  return fmt::format("{}", fmt::join(words, " "));
}

std::optional<Refusal> User::Check(const Request& request) const {
  Refusal furthest;
  for (const Selector& selector : selectors_) {
    const std::optional<Refusal> refusal = selector.Check(request);
    if (!refusal) return std::nullopt;
    furthest = std::max(furthest, *refusal);
  }
  return furthest;
}

bool User::MayRun(const Command& command) const {
  return std::ranges::any_of(selectors_,
                             [&](const Selector& each) { return each.MayRun(command); });
}

bool User::MayUse(const KeyUse& use) const {
  return std::ranges::any_of(selectors_, [&](const Selector& each) { return each.MayUse(use); });
}

}  // namespace eddy::access

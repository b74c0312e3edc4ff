// One set of permissions, which Redis calls a selector: commands, key patterns and channel patterns
// that apply together.
//
//   +get -get +client|list +select|0 +@read -@all allcommands nocommands
//   ~PATTERN %R~PATTERN %W~PATTERN allkeys resetkeys
//   &PATTERN allchannels resetchannels
//
// A later rule overrides an earlier one. A pattern matches the keys of the Redis databases, unless
// it has the form @BUCKET/KEY; ~* matches all keys of all buckets. A value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/auth/acl/request.h"

namespace eddy::access {

class Selector {
 public:
  // Whether the word has the form of one of the rules above.
  static bool IsRule(std::string_view word);
  // Requires IsRule(word). kInvalidArgument says what is wrong with it.
  Status Apply(std::string_view word);
  // The shortest rules that make a new selector equal to this one.
  std::vector<std::string> Rules() const;

  // nullopt: the whole request is allowed.
  std::optional<Refusal> Check(const Request& request) const;
  bool MayRun(const Command& command) const;
  bool MayUse(const KeyUse& use) const;

  bool unlimited() const { return all_commands_ && all_keys_ && all_channels_; }
  bool allows_no_command() const;
  // The commands that rules name, without categories.
  std::vector<std::string_view> NamedCommands() const;

  friend bool operator==(const Selector&, const Selector&) = default;

 private:
  struct CommandRule {
    bool allows = false;
    std::string what;       // "@read", "get", "client|list"
    uint32_t category = 0;  // 0 for a command, and for a category without commands

    bool Matches(const Command& command) const;
    friend bool operator==(const CommandRule&, const CommandRule&) = default;
  };
  struct KeyRule {
    Touch touch = Touch::kBoth;
    std::string pattern;  // as it was written
    std::string bucket;   // its two parts
    std::string key;
    bool is_prefix = false;  // `key` is plain text and one star: most are, and need no glob

    bool MatchesBucket(std::string_view name) const;
    bool Matches(const KeyUse& use) const;
    friend bool operator==(const KeyRule&, const KeyRule&) = default;
  };

  Status ApplyCommands(bool allows, std::string_view what);
  Status ApplyKeys(Touch touch, std::string_view pattern);
  Status ApplyChannels(std::string_view pattern);
  // The last rule that matches; null: there is none.
  const CommandRule* RuleFor(const Command& command) const;
  bool MayRunWithin(const Command& action, const Command& whole) const;
  bool MayUseChannel(std::string_view channel, bool is_pattern) const;

  bool begins_with_all_ = false;  // +@all comes before `commands_`
  bool all_commands_ = false;     // and none of them denies anything
  std::vector<CommandRule> commands_;
  bool all_keys_ = false;
  std::vector<KeyRule> keys_;
  bool all_channels_ = false;
  std::vector<std::string> channels_;
};

// Whether "json" or the like names a category of Redis 8 that has no command in Eddy.
bool IsEmptyCategory(std::string_view name);

}  // namespace eddy::access

// The command line that eddyctl was given, to be shown again with some of it changed: whoever types
// it does what he asked for before, with every option that he gave.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/ctl/verb.h"

namespace eddy::tools {

class CommandAgain {
 public:
  // `verb` was read.
  explicit CommandAgain(Verb verb) : verb_(verb) {}

  // With another value of this option ("--continue-from"), or of this word ("FILE"); without a
  // value: with this flag.
  CommandAgain& With(const std::string& name, std::optional<std::string> value = std::nullopt);
  CommandAgain& Without(const std::string& name);

  std::string Text() const;

 private:
  Verb verb_;
  std::vector<std::pair<std::string, std::optional<std::string>>> with_;
  std::vector<std::string> without_;
};

// The options without which a proposed command would reach another cluster, or be refused.
inline constexpr std::array<std::string_view, 7> kConnectionOptions = {
    "--node", "--cluster", "--ca", "--cert", "--tls-name", "--user", "--password-file"};

// " --node n1": those of them that were typed; what the environment says is there the next time,
// too.
std::string ClusterOptionsOf(Verb program);

}  // namespace eddy::tools

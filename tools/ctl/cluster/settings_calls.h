// The settings that all members go by, as a node shows them, and having them changed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

// Who sits here, for those who wonder later: "ann@desk".
std::string Somebody();

// What settings.show answers (docs/reference/admin-api.md), of the first of the given nodes that
// does.
Result<nlohmann::ordered_json> AskSettings(const GlobalOptions& global);

// A value of these, and the version of the settings that has it; an empty object and 0 where there
// is none.
struct SettingSeen {
  nlohmann::ordered_json value = nlohmann::ordered_json::object();
  uint64_t version = 0;
  bool there = false;
};
SettingSeen FindSetting(const nlohmann::ordered_json& settings, const std::string& name);
// Whether some bucket or table has point_in_time.
bool AnyKeepsHistory(const nlohmann::ordered_json& settings);

// Has the value made so, or taken away where it is null, and waits until a majority has agreed: the
// new version of the settings. `unused`: buckets that are known to have no keys. kConflict:
// somebody else was quicker. kUnknownOutcome: it was not decided in time, and may still be.
Result<uint64_t> ChangeSetting(const GlobalOptions& global, const std::string& name,
                               const SettingSeen& seen, nlohmann::ordered_json value,
                               const std::vector<std::string>& unused = {});
// The same for several values at once. `changes`: as settings.change takes them. A change that
// has to wait for members is awaited without a time limit, unless `waits_for` is given, which then
// gets the reason.
Result<uint64_t> ChangeSettings(const GlobalOptions& global, nlohmann::ordered_json changes,
                                const std::vector<std::string>& unused, const std::string& by,
                                std::string* waits_for = nullptr);

// Waits until every member that answers goes by that version or a later one. `locks_out`: the
// version may take this user's rights away, so a member that refuses to answer has it.
Status WaitForSettings(const GlobalOptions& global, uint64_t version, bool locks_out = false);

}  // namespace eddy::tools

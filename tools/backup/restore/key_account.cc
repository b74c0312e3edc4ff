#include "tools/backup/restore/key_account.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"

namespace eddy::tools {

void KeyAccount::Add(KeyOutcome outcome, const std::function<std::string()>& name) {
  Row& row = RowOf(outcome);
  ++row.count;
  if (name && outcome >= KeyOutcome::kNewer && row.examples.size() < kExamplesMax) {
    row.examples.push_back(name());
  }
}

std::string KeyAccount::Examples(KeyOutcome outcome) const {
  const Row& row = RowOf(outcome);
  const uint64_t more = row.count - row.examples.size();
  return fmt::format("{}{}", fmt::join(row.examples, "; "),
                     more > 0 ? fmt::format("; and {} more", FormatCount(more)) : "");
}

std::vector<std::string> KeyAccount::Advice() const {
  std::vector<std::string> lines;
  const auto add = [&](KeyOutcome outcome, const char* heading, const char* purpose) {
    if (count(outcome) == 0) return;
    lines.push_back(fmt::format("{}: {}", heading, Examples(outcome)));
    lines.push_back(fmt::format("{}: {}", purpose, RowOf(outcome).command));
  };
  add(KeyOutcome::kNewer, "Kept because they are newer", "To replace all newer values");
  add(KeyOutcome::kDeleted, "Left deleted", "To also restore keys deleted since the backup");
  return lines;
}

nlohmann::ordered_json KeyAccount::ToJson() const {
  constexpr std::array kNames = {"restored", "equal", "unchecked", "newer", "deleted", "failed"};
  auto json = nlohmann::ordered_json::object();
  for (size_t i = 0; i < rows_.size(); ++i) {
    const Row& row = rows_[i];
    auto& entry = json[kNames.at(i)];
    entry["count"] = row.count;
    if (!row.examples.empty()) entry["examples"] = row.examples;
    if (row.count > 0 && !row.command.empty()) entry["command"] = row.command;
  }
  return json;
}

}  // namespace eddy::tools

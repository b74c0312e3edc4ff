#include "tools/backup/create/backup_cut.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "storage/identity.h"
#include "tools/backup/history_summary.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"

namespace eddy::tools {

namespace {

Result<std::vector<ShownHistory>> AskMembersOfCut(const GlobalOptions& global, const BackupCut& cut,
                                                  const std::string& call,
                                                  const nlohmann::ordered_json& arguments,
                                                  std::string* failed_node) {
  std::vector<ShownHistory> answers;
  for (auto& answer : AskEachJson(global, cut.Addresses(), call, arguments)) {
    const wire::MemberStatus& member = cut.members[answers.size()];
    if (!answer) {
      *failed_node = member.name;
      const Code code = answer.error().code;
      const bool is_lost = code == Code::kUnknownOutcome || code == Code::kTimeout;
      return Fail(is_lost ? Code::kUnavailable : code,
                  fmt::format("node {}: {}", member.name, answer.error().text));
    }
    answers.push_back({.name = member.name,
                       .region = member.region,
                       .answer = std::move(*answer),
                       .id = member.id});
  }
  return answers;
}

Result<BackupHistory> AttemptCut(GlobalOptions global, const BackupCut& cut,
                                 const BucketSettings& settings, std::string* failed_node) {
  const auto saving = AskMembersOfCut(global, cut, "undo.save", {{"id", cut.id}}, failed_node);
  if (!saving) return std::unexpected(saving.error());
  uint64_t tick = 0;
  for (const ShownHistory& member : *saving) {
    const auto own = member.answer.find("tick");
    if (own == member.answer.end() || !own->is_number_unsigned())
      return std::unexpected(kUnreadable);
    tick = std::max(tick, own->get<uint64_t>());
  }
  global.timeout = global.member_timeout = cut.patience;
  const nlohmann::ordered_json arguments = {{"id", cut.id},
                                            {"supersede", cut.supersede},
                                            {"tick", tick},
                                            {"format", storage::kFormatVersion}};
  const auto begun = AskMembersOfCut(global, cut, "backup.begin", arguments, failed_node);
  if (!begun) return std::unexpected(begun.error());
  auto shown =
      AskMembersOfCut(global, cut, "undo.show", nlohmann::ordered_json::object(), failed_node);
  if (!shown) return std::unexpected(shown.error());
  for (const wire::MemberStatus& member : cut.left_out) {
    shown->push_back({.name = member.name, .region = member.region, .answer = nullptr});
  }
  auto history = SummarizeHistory(tick, *shown, settings, cut.layouts);
  if (!history) return std::unexpected(history.error());
  if (!history->buckets.empty()) {
    // A restore checks the files anyway, so the backup does not depend on this answer.
    const auto live = AskJson(global, AddressOf(cut.members.front()), "cluster.recovery",
                              nlohmann::ordered_json::object());
    if (live) ApplyLiveWindows(*live, cut.left_out.empty(), &*history);
  }
  return history;
}

}  // namespace

std::vector<client::Address> BackupCut::Addresses() const {
  std::vector<client::Address> addresses;
  addresses.reserve(members.size());
  for (const wire::MemberStatus& member : members) addresses.push_back(AddressOf(member));
  return addresses;
}

Result<BackupHistory> TakeCheckpoints(const GlobalOptions& global, const BackupCut& cut,
                                      const BucketSettings& settings, std::string* failed_node) {
  auto taken = AttemptCut(global, cut, settings, failed_node);
  // A node that has restarted meanwhile asks for that call again.
  const bool stopped_saving =
      !taken && taken.error().code == Code::kConflict && taken.error().text.contains("undo.save");
  if (!stopped_saving || Interrupted()) return taken;
  AskEachJson(global, cut.Addresses(), "backup.release", {{"id", cut.id}});
  return AttemptCut(global, cut, settings, failed_node);
}

}  // namespace eddy::tools

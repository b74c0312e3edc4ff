#include "server/process_tables.h"

#include <chrono>
#include <memory>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/insight/verdict/regions.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

}  // namespace

void ProcessTables::AdmitReply(ReplyMemory::Admitted admitted) {
  admission_.AdmitReply(front_.now().monotonic, std::move(admitted));
}

void ProcessTables::ChangeSettings(std::vector<cluster::SettingsChange> changes, std::string by,
                                   Changed done) {
  Json all = Json::array();
  for (const cluster::SettingsChange& change : changes) {
    all.push_back({{"name", change.name},
                   {"value", change.value ? Json::parse(*change.value, nullptr, false) : Json()},
                   {"seen", change.seen}});
  }
  const Json arguments = {{"changes", std::move(all)}, {"by", std::move(by)}, {"wait", true}};
  front_.Admin({.call = "settings.change",
                .arguments = arguments.dump(-1, ' ', false, Json::error_handler_t::replace)},
               [done = std::move(done)](const wire::AdminReply& reply) mutable {
                 done(reply.error ? std::unexpected(*reply.error) : Status());
               });
}

std::vector<TableHost::Member> ProcessTables::MembersWithoutSettings(uint64_t version) {
  std::vector<Member> members;
  if (cluster_.layouts() == nullptr) return members;
  for (const ring::Member& member : cluster_.layouts()->newest().members()) {
    if (cluster_.SettingsStoredBy(member.id) >= version) continue;
    members.push_back({member.name, member.id == node_.id() || node_.Reachable(member.id)});
  }
  return members;
}

bool ProcessTables::Tends(std::string_view bucket, ring::PartitionId partition) {
  std::string_view reason;
  return node_.Ready(&reason) && node_.IsFirstReplica(bucket, partition);
}

bool ProcessTables::HasWritesOfOtherRegions(Duration ago) {
  return !insight::WhyBehind(front_.Status(), std::chrono::floor<std::chrono::milliseconds>(ago));
}

void ProcessTables::ListMarks(std::string from, size_t marks_max, MarksListed done) {
  const auto page = std::make_shared<Result<storage::MarkPage>>();
  const bool has_begun = inspector_.Begin(
      [page, from = std::move(from), marks_max](storage::Engine* engine) {
        *page = storage::ListMarks(engine, from, marks_max);
      },
      [page, done] { done(std::move(*page)); });
  if (!has_begun) done(Fail(Code::kBusy, "too many reads wait for the disk"));
}

}  // namespace eddy::server

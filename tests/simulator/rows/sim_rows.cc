#include "tests/simulator/rows/sim_rows.h"

#include <algorithm>
#include <utility>

#include "wire/rows/row_page.h"

namespace eddy::sim {

server::Task<Result<wire::ClientReply>> SimRows::Serve(wire::ClientRequest request) {
  const server::Future<wire::ClientReply> reply;
  auto* const range = std::get_if<wire::RangeAction>(&request.action);
  if (range != nullptr && bug_ == PlantedBug::kRepairTakesYoung)
    range->repair_before = WallTime::max();
  const bool lists = range != nullptr && range->kind == wire::RangeAction::Kind::kListEntries;
  if (!lists && service_.Takes(request)) {
    service_.Submit(std::move(request), reply.Callback());
  } else {
    front_.Submit(std::move(request), reply.Callback());
  }
  wire::ClientReply answer = co_await reply;
  if (answer.error) co_return std::unexpected(*answer.error);
  co_return answer;
}

Now SimRows::now() {
  Now now = front_.now();
  if (bug_ == PlantedBug::kEntryWithoutStamp) now.wall = WallTime(std::chrono::hours(500'000));
  return now;
}

void SimRows::SubmitToNode(wire::ClientRequest&& request, Done done) {
  if (bug_ == PlantedBug::kNone) return front_.Submit(std::move(request), std::move(done));
  const bool lists = std::holds_alternative<wire::RangeAction>(request.action);
  const bool puts = std::holds_alternative<wire::PutAction>(request.action);
  if (bug_ == PlantedBug::kRangeOneReplica && lists) request.quorum.r = 1;
  if (bug_ == PlantedBug::kEntryAfterValue && puts && IsIndexEntry(request.key)) {
    late_entries_.push_back(request);
    request.action = wire::GetAction{};
  }
  wire::ClientRequest asked = request;
  front_.Submit(std::move(request), [=, this, asked = std::move(asked),
                                     done = std::move(done)](wire::ClientReply&& reply) mutable {
    if (lists) PlantInListing(&reply);
    if (std::holds_alternative<wire::GetAction>(asked.action)) PlantInRead(asked, &reply);
    if (puts && !IsIndexEntry(asked.key) && !reply.error) {
      for (auto& entry : std::exchange(late_entries_, {}))
        front_.Submit(std::move(entry), [](auto&&) {});
    }
    done(std::move(reply));
  });
}

void SimRows::PlantInListing(wire::ClientReply* reply) {
  if (bug_ == PlantedBug::kRangeErrorIsEmpty && reply->error)
    *reply = {.result = wire::RowPage().Encode()};
  auto page = wire::RowPage::Decode(reply->result);
  if (!page) return;
  if (bug_ == PlantedBug::kRangeEndsEarly) page->next.reset();
  for (wire::RowPage::Row& row : page->rows) {
    if (bug_ == PlantedBug::kRangeSilenceAgrees && !row.read) row.read.emplace();
    if (const auto entry = wire::IndexEntry::Parse(row.name)) listed_.emplace(entry->key, *entry);
  }
  reply->result = page->Encode();
}

void SimRows::PlantInRead(const wire::ClientRequest& request, wire::ClientReply* reply) {
  const auto& get = std::get<wire::GetAction>(request.action);
  std::vector<wire::IndexEntry> named;
  for (const wire::ShownSibling& sibling : reply->siblings) {
    std::ranges::move(wire::EntriesOf(request.key, sibling.metadata), std::back_inserter(named));
  }
  if (bug_ == PlantedBug::kRowEntryRemovedEarly && get.for_update) {
    for (const wire::IndexEntry& entry : named) RemoveEntry(request, entry);
  }
  for (auto listed = listed_.extract(request.key); listed; listed = listed_.extract(request.key)) {
    if (!get.record || reply->error || std::ranges::count(named, listed.mapped()) > 0) continue;
    if (bug_ == PlantedBug::kEntryRemovedByReader) RemoveEntry(request, listed.mapped());
    if (bug_ != PlantedBug::kIndexUnverified || reply->siblings.empty()) continue;
    lattice::Metadata::Fields fields = reply->siblings.front().metadata.Shown();
    fields.terms.insert(listed.mapped().term);
    reply->siblings.front().metadata = lattice::Metadata(fields);
  }
}

void SimRows::RemoveEntry(const wire::ClientRequest& request, const wire::IndexEntry& entry) {
  front_.Submit(server::PartOf(request, entry.Name(), wire::DeleteAction{}), [](auto&&) {});
}

}  // namespace eddy::sim

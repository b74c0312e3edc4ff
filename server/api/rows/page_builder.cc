#include "server/api/rows/page_builder.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace eddy::server {

PageBuilder::PageBuilder(RowHost* host, const wire::ClientRequest* request)
    : host_(*host),
      request_(*request),
      action_(std::get<wire::RangeAction>(request->action)),
      until_(host->now().monotonic + kTimeMax) {}

Future<wire::ClientReply> PageBuilder::List(wire::RangeAction::Kind kind, const std::string& owner,
                                            const SortRange& range, size_t limit) {
  return host_.Ask(PartOf(request_, owner,
                          wire::RangeAction{.kind = kind,
                                            .range = range,
                                            .reverse = action_.reverse,
                                            .values = action_.values,
                                            .limit = static_cast<uint32_t>(limit)}));
}

std::optional<wire::RowPage> PageBuilder::TakeListing(wire::ClientReply reply) {
  auto listing = wire::RowPage::Decode(std::exchange(reply.result, {}));
  if (!reply.error && !listing) reply.error = listing.error();
  if (reply.error || reply_.needed == 0 || reply.answered < reply_.answered) {
    reply_ = std::move(reply);
  }
  if (has_failed()) return std::nullopt;
  return *std::move(listing);
}

Task<size_t> PageBuilder::Add(std::vector<Row>* rows, bool (*belongs)(const Row&)) {
  // Few, because each reply may be large, and is not counted until its turn.
  constexpr size_t kReadsMax = 32;
  const wire::GetAction read{.values = action_.values, .record = true};
  std::deque<Future<wire::ClientReply>> reads;
  size_t asked = 0;
  size_t taken = 0;
  if (page_.rows.empty()) page_.rows.reserve(std::min(rows->size(), rows_wanted()));
  while (taken < rows->size() && !IsFull()) {
    for (; asked < rows->size() && reads.size() < std::min(kReadsMax, rows_wanted()); ++asked) {
      const Row& ahead = (*rows)[asked];
      if (!ahead.read) reads.push_back(host_.Ask(PartOf(request_, ahead.name, read)));
    }
    Row& row = (*rows)[taken++];
    if (!row.read) {
      const Future<wire::ClientReply> reply = std::move(reads.front());
      reads.pop_front();
      row.read = co_await reply;
    }
    if (row.read->error) {
      reply_ = *std::move(row.read);
      break;
    }
    if (!belongs(row)) continue;
    bytes_ += row.bytes();
    page_.rows.push_back({.name = row.name, .term = row.term, .read = std::move(row.read)});
  }
  co_return taken;
}

bool PageBuilder::IsOver() const {
  return has_failed() || IsFull() || host_.now().monotonic >= until_;
}

wire::ClientReply PageBuilder::Finish() {
  if (!has_failed()) reply_.result = page_.Encode();
  return std::move(reply_);
}

}  // namespace eddy::server

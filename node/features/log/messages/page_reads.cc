#include "node/features/log/messages/page_reads.h"

#include <utility>

#include "node/features/log/messages/log_pages.h"
#include "storage/features/log/log_row.h"

namespace eddy::node {

PageReads::PageReads(const Services& services, std::string database, OpenedKey elected)
    : node_(services), database_(std::move(database)), elected_(std::move(elected)) {
  // The recovery reports a malformed row.
  const auto row = storage::DecodeLogRow(elected_.record).value_or(storage::LogRow());
  records_.resize(row.pages.count);
  for (size_t index = 0; index < records_.size(); ++index) {
    const std::string key = KeyOfLogPage(database_, index);
    for (const storage::LogRow::Change& change : row.changes) {
      if (change.key == key) records_[index] = change.record;
    }
    if (records_[index].empty()) unread_.push_back(index);
  }
}

Status PageReads::Advance(OpContext& context, const Topology::Placed& placed) {
  Operations& operations = node_.operations;
  const MonotonicTime now = context.now.monotonic;
  for (; !unread_.empty() && reading_.size() < kReadsMax && !operations.full();
       unread_.pop_back()) {
    const uint64_t op = operations.NextId();
    reading_.emplace(op, unread_.back());
    auto& made =
        operations.Make<GetOp>(Coordination{.op = op,
                                            .origin = {.to = ToEditQueue{}, .since = now},
                                            .bucket = database_,
                                            .key = KeyOfLogPage(database_, unread_.back()),
                                            .quorum = placed.quorum,
                                            .deadline = now + node_.options.deadline_default,
                                            .placement = placed.placement,
                                            .epoch = node_.topology.epoch(),
                                            .logged = true},
                               wire::GetAction{.all_siblings = true});
    operations.Settle(op, made, made.Begin(context));
  }
  if (reading_.empty() && !unread_.empty()) return std::unexpected(TooManyOperations());
  return {};
}

void PageReads::Take(const OpenedKey& opened) {
  records_[reading_.extract(opened.op).mapped()] = opened.record;
}

}  // namespace eddy::node

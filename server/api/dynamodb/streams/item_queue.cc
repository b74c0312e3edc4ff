#include "server/api/dynamodb/streams/item_queue.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"

namespace eddy::server {

namespace {

// With its tree node.
size_t QueuedBytes(std::string_view key) { return key.size() + 112; }

}  // namespace

void ItemQueue::Push(MarkedItem item) {
  if (bytes_ >= kBytesMax) return;
  const auto [entry, is_new] = items_.try_emplace(std::move(item.key));
  Facts& facts = entry->second;
  facts = {std::max(facts.row_bytes, item.row_bytes), facts.is_overdue || item.is_overdue};
  if (!is_new) return;
  order_.push_back(entry);
  bytes_ += QueuedBytes(entry->first);
}

MarkedItem ItemQueue::Pop() {
  auto entry = items_.extract(order_.front());
  order_.pop_front();
  bytes_ -= QueuedBytes(entry.key());
  return {std::move(entry.key()), entry.mapped().row_bytes, entry.mapped().is_overdue};
}

void ItemQueue::PushReport(std::string_view report) {
  for (ByteReader reader(report); reader.ok() && !reader.AtEnd();) {
    MarkedItem item{std::string(reader.Bytes()), reader.Varint(), reader.U8() != 0};
    if (reader.ok()) Push(std::move(item));
  }
}

std::string ItemQueue::PopReport() {
  constexpr size_t kReportBytesMax = size_t{128} << 10;
  std::string report;
  while (!empty() && report.size() < kReportBytesMax) {
    const MarkedItem item = Pop();
    AppendBytes(&report, item.key);
    AppendVarint(&report, item.row_bytes);
    AppendU8(&report, item.is_overdue ? 1 : 0);
  }
  return report;
}

}  // namespace eddy::server

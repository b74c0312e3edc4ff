#include "node/features/leaders/receipts.h"

#include <algorithm>

#include "base/bytes.h"

namespace eddy::node {

namespace {

struct Receipt {
  RequestId command;
  std::optional<std::string_view> reply;
};

// Stops at malformed bytes.
std::vector<Receipt> ReceiptsIn(std::string_view encoded) {
  std::vector<Receipt> receipts;
  for (ByteReader reader(encoded); reader.ok() && !reader.AtEnd();) {
    const RequestId command{reader.U64(), reader.Varint()};
    const bool has_reply = reader.U8() != 0;
    const std::string_view reply = reader.Bytes();
    if (reader.ok()) receipts.push_back({command, has_reply ? std::optional(reply) : std::nullopt});
  }
  return receipts;
}

}  // namespace

void AppendReceipt(std::string* receipts, const wire::CommandId& command,
                   std::optional<std::string_view> reply) {
  if (!command) return;
  if (reply && receipts->size() + reply->size() > Receipts::kReplyBytesMax) reply.reset();
  AppendU64(receipts, command.id.client);
  AppendVarint(receipts, command.id.sequence);
  receipts->push_back(reply ? '\1' : '\0');
  AppendBytes(receipts, reply.value_or(""));
}

std::string WithoutReplies(std::string_view receipts) {
  std::string bare;
  for (const Receipt& receipt : ReceiptsIn(receipts)) {
    AppendReceipt(&bare, {.id = receipt.command}, std::nullopt);
  }
  return bare;
}

uint64_t Receipts::Note(MonotonicTime now, bool is_replaced, wire::WriteRequest* write) {
  Batch& batch =
      batches_.emplace_back(Batch{.receipts = std::move(write->receipts), .keys = {}, .at = now});
  if (!write->hint_for.IsNone() || is_replaced) {
    batch.state = State::kUseless;
  } else {
    AppendBytes(&batch.keys, write->key);
    for (const wire::KeyedRecord& each : write->more) AppendBytes(&batch.keys, each.key);
  }
  bytes_ += batch.bytes();
  while (bytes_ > kBytesMax) ForgetOldest();
  return first_ + batches_.size() - 1;
}

void Receipts::Settle(uint64_t number, bool stored) {
  if (number < first_) return;
  State& state = batches_[number - first_].state;
  if (state == State::kStoring) state = stored ? State::kStored : State::kUseless;
}

std::optional<Receipts::Found> Receipts::Find(RequestId command) {
  using Finding = wire::OutcomeReply::Finding;
  for (indexed_ = std::max(indexed_, first_); indexed_ < first_ + batches_.size(); ++indexed_) {
    for (const Receipt& receipt : ReceiptsIn(batches_[indexed_ - first_].receipts)) {
      index_.emplace(receipt.command, indexed_);
    }
  }
  std::optional<Found> found;
  for (auto [entry, end] = index_.equal_range(command); entry != end; ++entry) {
    const Batch& batch = batches_[entry->second - first_];
    const std::vector<Receipt> receipts = ReceiptsIn(batch.receipts);
    const auto reply = std::ranges::find(receipts, command, &Receipt::command)->reply;
    if (!found) found.emplace();
    if (batch.state == State::kStoring) found->finding = Finding::kStoring;
    if (batch.state != State::kStored || !reply) continue;
    found = {.finding = Finding::kStored, .reply = std::string(*reply)};
    for (ByteReader keys(batch.keys); !keys.AtEnd();) found->keys.emplace_back(keys.Bytes());
  }
  return found;
}

MonotonicTime Receipts::LastGap(NodeId leader) const {
  const auto found = gap_at_.find(leader);
  return found == gap_at_.end() ? MonotonicTime::min() : found->second;
}

uint64_t Receipts::RevokedLife(NodeId leader) const {
  const auto found = revoked_.find(leader);
  return found == revoked_.end() ? 0 : found->second;
}

void Receipts::Tick(MonotonicTime now) {
  while (!batches_.empty() && now >= batches_.front().at + kKeptFor) ForgetOldest();
}

void Receipts::ForgetOldest() {
  if (first_ < indexed_) {
    // Entries of one command are in the order of their batches.
    for (const Receipt& receipt : ReceiptsIn(batches_.front().receipts)) {
      index_.erase(index_.lower_bound(receipt.command));
    }
  }
  bytes_ -= batches_.front().bytes();
  forgotten_at_ = batches_.front().at;
  batches_.pop_front();
  ++first_;
}

}  // namespace eddy::node

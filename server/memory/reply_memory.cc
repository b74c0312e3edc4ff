#include "server/memory/reply_memory.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

ReplyMemory::Charge::Charge(std::shared_ptr<Ledger> ledger)
    : ledger_(std::move(ledger)),
      bytes_(ledger_->charges.insert(ledger_->charges.end(), ledger_->first_bytes)) {
  ledger_->bytes += *bytes_;
}

ReplyMemory::Charge::~Charge() {
  constexpr size_t kDecayPart = 16;
  ledger_->bytes -= *bytes_;
  ledger_->charges.erase(bytes_);
  size_t& first = ledger_->first_bytes;
  first = std::max(first - first / kDecayPart, kFirstBytesMin);
}

void ReplyMemory::Charge::GrowTo(size_t bytes) {
  ledger_->first_bytes = std::max(ledger_->first_bytes, std::min(bytes, kFirstBytesMax));
  if (bytes > *bytes_) ledger_->bytes += bytes - std::exchange(*bytes_, bytes);
}

bool ReplyMemory::Charge::TryGrowTo(size_t bytes) {
  const bool fits = bytes <= *bytes_ || bytes_ == ledger_->charges.begin() ||
                    ledger_->LimitedBytes() + bytes - *bytes_ <= ledger_->bytes_max;
  if (fits) GrowTo(bytes);
  return fits;
}

ReplyMemory::ReplyMemory(size_t bytes_max, std::function<bool()> can_send)
    : ledger_(std::make_shared<Ledger>()), can_send_(std::move(can_send)) {
  ledger_->bytes_max = bytes_max;
}

void ReplyMemory::Admit(MonotonicTime until, Admitted admitted) {
  if (waiting_.empty() && HasRoom()) {
    admitted(std::make_unique<Charge>(ledger_));
  } else {
    waiting_.push_back({until, std::move(admitted)});
  }
}

void ReplyMemory::BeginWaiting() {
  while (HasNext()) TakeFirst()(std::make_unique<Charge>(ledger_));
}

void ReplyMemory::RefuseExpired(MonotonicTime now) {
  while (!waiting_.empty() && waiting_.front().until <= now) TakeFirst()(nullptr);
}

ReplyMemory::Admitted ReplyMemory::TakeFirst() {
  Admitted first = std::move(waiting_.front().admitted);
  waiting_.pop_front();
  return first;
}

}  // namespace eddy::server

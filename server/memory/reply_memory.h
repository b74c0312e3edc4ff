// The memory of replies that are put together from many reads, such as a table's batches and pages.
// Each request has one charge, from its admission until its reply is complete. Its size is unknown
// at first, so the charge begins at what recent requests have needed.
//
// No clock and no I/O. Loop thread only.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <memory>

#include "base/time.h"

namespace eddy::server {

class ReplyMemory {
  struct Ledger;

 public:
  // Ends when it is destroyed. It may outlive the ReplyMemory.
  class Charge {
   public:
    explicit Charge(std::shared_ptr<Ledger> ledger);
    ~Charge();
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    // For memory that is in use already. A charge never shrinks.
    void GrowTo(size_t bytes);
    // The oldest request always succeeds, so that a reply of any size can be completed.
    [[nodiscard]] bool TryGrowTo(size_t bytes);

   private:
    const std::shared_ptr<Ledger> ledger_;
    const std::list<size_t>::iterator bytes_;
  };
  // Null: the request has waited too long.
  using Admitted = std::function<void(std::unique_ptr<Charge>)>;

  // `can_send`: whether the clients' buffers have room for another reply.
  ReplyMemory(size_t bytes_max, std::function<bool()> can_send);

  // Calls `admitted` at once, or from one of the next two functions, in the order of arrival.
  void Admit(MonotonicTime until, Admitted admitted);
  void BeginWaiting();
  void RefuseExpired(MonotonicTime now);

  bool HasNext() const { return !waiting_.empty() && HasRoom(); }
  size_t waiting() const { return waiting_.size(); }
  size_t bytes() const { return ledger_->bytes; }

 private:
  static constexpr size_t kFirstBytesMin = size_t{64} << 10;
  static constexpr size_t kFirstBytesMax = size_t{2} << 20;

  struct Ledger {
    // The oldest request is exempt, or one large reply would hold up all small ones.
    size_t LimitedBytes() const { return charges.empty() ? 0 : bytes - charges.front(); }

    size_t bytes_max = 0;
    size_t bytes = 0;
    size_t first_bytes = kFirstBytesMax;
    std::list<size_t> charges;  // oldest first
  };
  struct Waiter {
    MonotonicTime until;
    Admitted admitted;
  };

  // A quarter is left for the running requests to grow into.
  bool HasRoom() const {
    return ledger_->LimitedBytes() <= ledger_->bytes_max / 4 * 3 && can_send_();
  }
  Admitted TakeFirst();

  const std::shared_ptr<Ledger> ledger_;
  const std::function<bool()> can_send_;
  std::deque<Waiter> waiting_;
};

}  // namespace eddy::server

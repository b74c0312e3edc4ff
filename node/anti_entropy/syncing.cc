#include "node/anti_entropy/syncing.h"

#include <algorithm>
#include <utility>

#include "node/inbox.h"

namespace eddy::node {

SyncExchange* Syncing::Find(uint64_t exchange) const {
  const auto found = std::ranges::find(exchanges_, exchange, &SyncExchange::id);
  return found == exchanges_.end() ? nullptr : *found;
}

void Syncing::Follow() {
  std::erase_if(exchanges_, [this](SyncExchange* exchange) {
    const SyncExchange::Setting& of = exchange->setting();
    const std::optional<size_t> task = anti_entropy_.FindUnderWay(of.partition, of.n, of.peer);
    if (task) exchange->SetTask(*task);
    return !task;
  });
}

std::optional<MonotonicTime> Syncing::RepairsSince() const {
  std::optional<MonotonicTime> since;
  for (const SyncExchange* exchange : exchanges_) {
    if (exchange->has_found_difference() && (!since || exchange->began_at() < *since))
      since = exchange->began_at();
  }
  return since;
}

// What brings replicas level comes before what looks for more of it.
void Syncing::Start(OpContext& context) {
  const size_t taken = context.budget.items_in_flight();
  StartRows(context);
  // So that the exchange of a large partition leaves some of the budget to the others.
  if (context.budget.items_in_flight() > taken)
    std::ranges::rotate(exchanges_, exchanges_.begin() + 1);
  StartExchanges(context);
}

void Syncing::StartRows(OpContext& context) {
  Errands& errands = setting_.errands;
  for (SyncExchange* exchange : exchanges_) {
    const PeerIndex peer = exchange->setting().peer;
    while (exchange->HasRow() && exchange->setting().catches_up) {
      context.inbox.missing_abroad.push_back(
          {*exchange->setting().catches_up, exchange->TakeRow().key, exchange->id()});
    }
    while (exchange->HasRow() && !errands.full()) {
      if (!context.budget.Take(context.now.monotonic, exchange->NextRow().bytes)) return;
      errands.Begin<SyncRow>(*this, exchange->id(), peer, exchange->TakeRow()).Begin(context);
    }
    if (!exchange->WantsPage() || errands.full()) continue;
    // A partition without its tree cannot be repaired at all, so a long comparison waits for that.
    const bool is_long = exchange->equal_bytes() > wire::kSegmentPageBytes;
    if (is_long && trees_.missing_build_began_at()) continue;
    const SyncPage::Mode mode = exchange->page_mode();
    if (!context.budget.Take(context.now.monotonic, SyncPage::BytesOf(mode))) return;
    errands.Begin<SyncPage>(*this, exchange->id(), peer, exchange->TakePage(), mode).Begin(context);
  }
}

void Syncing::StartExchanges(OpContext& context) {
  while (!setting_.errands.full()) {
    const auto task = anti_entropy_.Next(context);
    if (!task) return;
    const AntiEntropy::Task& of = anti_entropy_.tasks()[*task];
    auto& exchange = setting_.errands.Begin<SyncExchange>(
        *this,
        SyncExchange::Setting{.task = *task,
                              .partition = of.partition,
                              .n = of.n,
                              .peer = of.peer,
                              .partition_bits = setting_.topology.layout().partition_bits(),
                              .buckets = &setting_.buckets,
                              .catches_up = anti_entropy_.CatchesUp(of) ? of.far : std::nullopt,
                              .is_far = of.far.has_value(),
                              .is_needed = anti_entropy_.IsNeeded(of),
                              .may_wait = anti_entropy_.MayWait(of),
                              .only_pulls = !of.is_filled() && !anti_entropy_.CatchesUp(of),
                              .was_unequal = of.was_unequal,
                              .keeps_differing = of.misses > 1,
                              .partition_bytes = scrubber_.BytesOf(of.partition)});
    exchanges_.push_back(&exchange);
    exchange.Begin(context);
  }
}

void Syncing::ExchangeEnded(OpContext& context, const SyncExchange& exchange) {
  if (*exchange.outcome() == SyncExchange::Outcome::kUnknownHere) {
    trees_.Forgotten(context.now.monotonic, exchange.setting().partition);
  }
  anti_entropy_.Ended(context, exchange);
  std::erase(exchanges_, &exchange);
}

void Syncing::RowEnded(OpContext& context, uint64_t exchange, size_t pulled_bytes, bool level) {
  SyncExchange* const found = Find(exchange);
  if (found == nullptr) return;
  found->OnRowEnded(context, level);
  if (pulled_bytes > 0) anti_entropy_.Pulled(found->setting().task, 1, pulled_bytes);
  setting_.errands.Settle(context, *found, found->progress());
}

void Syncing::PageRead(OpContext& context, uint64_t exchange, SyncPage::Findings findings) {
  Find(exchange)->OnPageRead(context, std::move(findings));
}

void Syncing::PageEnded(OpContext& context, const SyncPage& page, bool level) {
  // By a layout that came meanwhile it may belong to others.
  if (page.records() > 0) {
    handover_.NoteWritten({.partition = page.segment().partition, .n = page.segment().n});
  }
  SyncExchange* const found = Find(page.exchange());
  if (found == nullptr) return;
  found->OnPageEnded(context, page, level);
  anti_entropy_.Pulled(found->setting().task, page.records(), page.bytes());
  setting_.errands.Settle(context, *found, found->progress());
}

}  // namespace eddy::node

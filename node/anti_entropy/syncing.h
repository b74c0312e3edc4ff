// The comparisons with other owners that are under way (Dynamo, section 4.7), as
// node/anti_entropy/anti_entropy.h asks for them: each is a SyncExchange, and what it finds
// different is brought level by a SyncRow or a SyncPage, within the background budget. Part of the
// node, on its thread.
#pragma once

#include <cstdint>
#include <vector>

#include "node/anti_entropy/anti_entropy.h"
#include "node/anti_entropy/sync_exchange.h"
#include "node/anti_entropy/sync_page.h"
#include "node/anti_entropy/tree_build.h"
#include "node/background/errand.h"
#include "node/background/handover.h"
#include "node/background/scrubber.h"

namespace eddy::node {

class Syncing final : public Activity {
 public:
  Syncing(const Setting& setting, AntiEntropy& anti_entropy, TreeBuild& trees, Handover& handover,
          const Scrubber& scrubber)
      : setting_(setting),
        anti_entropy_(anti_entropy),
        trees_(trees),
        handover_(handover),
        scrubber_(scrubber) {}

  void Start(OpContext& context) override;
  // After AntiEntropy::Follow: keeps only the exchanges whose tasks are still under way.
  void Follow();
  // Every exchange was given up.
  void Stop() { exchanges_.clear(); }
  // When the oldest exchange began that has found a difference; nullopt: there is none.
  std::optional<MonotonicTime> RepairsSince() const;

  // For the errands. Where an exchange is under way no more, nobody needs to know.
  const BucketTable& buckets() const { return setting_.buckets; }
  bool IsUnderWay(uint64_t exchange) const { return Find(exchange) != nullptr; }
  void ExchangeEnded(OpContext& context, const SyncExchange& exchange);
  void RowEnded(OpContext& context, uint64_t exchange, size_t pulled_bytes, bool level);
  // Requires that it is under way.
  void PageRead(OpContext& context, uint64_t exchange, SyncPage::Findings findings);
  void PageEnded(OpContext& context, const SyncPage& page, bool level);

 private:
  SyncExchange* Find(uint64_t exchange) const;
  void StartRows(OpContext& context);
  void StartExchanges(OpContext& context);

  const Setting setting_;
  AntiEntropy& anti_entropy_;
  TreeBuild& trees_;
  Handover& handover_;
  const Scrubber& scrubber_;
  std::vector<SyncExchange*> exchanges_;  // under way
};

}  // namespace eddy::node

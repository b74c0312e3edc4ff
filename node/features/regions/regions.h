// Everything that a node does because its cluster has several regions: it owns the classes of this
// folder, and passes events to them (docs/internals/decisions/regions.md). With one region it does
// nothing. Part of the node, on its thread.
//
//   client ─▶ coordinator ─▶ replicas in eu: record and note in one log write ─▶ answer
//                 │ reads the record anew
//                 └─ parcel ═══▶ a replica in us: joins it ─▶ the other replicas in us
//                    ◀═══ when w of them have it on disk ═══╛
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "node/background.h"
#include "node/features/regions/homes.h"
#include "node/features/regions/outbox.h"
#include "node/features/regions/parcel_receiver.h"
#include "node/features/regions/parcel_sender.h"
#include "node/features/regions/region_lag.h"
#include "node/features/regions/region_waits.h"
#include "node/features/regions/regions_report.h"
#include "node/services.h"

namespace eddy::node {

class Regions {
 public:
  // All three outlive it.
  Regions(const Services& node, Outbox* outbox, Background* background);

  // --- Requests. These require Topology::spans_regions, except for PlaceNow.

  // In any cluster.
  HomeState HomeStateOf(OpContext& context, std::string_view bucket);
  // Gives a request the time that a change of its home takes. False: it has been answered, or is a
  // read that waits. Writes wait in the WriteRouter, which keeps their order.
  bool Admit(OpContext& context, HomeState home, const Origin& origin, wire::ClientRequest* request,
             MonotonicTime* deadline, Routing* routing) const;
  // Whether the bucket's home is placed in another region, which a further one could replace.
  bool MayLoseHome(const BucketProperties& bucket, const Placement& placement) const;
  // Also says in `origin` which regions the answer waits for, if this node coordinates it.
  Result<Topology::Placed> Place(Origin* origin, const BucketProperties& bucket,
                                 const wire::ClientRequest& request) const;
  Result<Topology::Placed> PlaceNow(const wire::ClientRequest& request) const;
  // kUnavailable if fewer regions than the bucket's w_regions are available. In any cluster.
  Status CanMeetRegionQuorum(const BucketProperties& bucket) const;
  // That wait for other regions.
  size_t requests() const { return waits_.size(); }

  // --- Events

  // The topology or the buckets have changed.
  void Follow(OpContext& context);
  // Whether Resume and EndTurn have to be called.
  bool active() const { return active_; }
  // After every event.
  void Resume(OpContext& context);
  Now last_event() const { return last_event_; }
  void EndTurn(OpContext& context);
  // True: requests that wait for a home may be able to go on.
  bool Tick(OpContext& context);
  // Nothing is sent or accepted meanwhile.
  void Pause(bool paused) { paused_ = paused; }
  void HoldParcels(bool holds) { receiver_.Hold(holds); }
  void BeginStop() { stops_ = true; }

  static bool IsMine(uint64_t id) {
    return IsAmongIds(id, kOutboxIds) || IsAmongIds(id, kTransferIds);
  }
  void Complete(OpContext& context, storage::StoreResult&& result);
  void Receive(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::Parcel& parcel);
  void Receive(OpContext& context, PeerIndex from, const wire::ParcelReply& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::LagRequest& request);
  void Receive(OpContext& context, PeerIndex from, const wire::LagReply& reply);
  void PeerDown(OpContext& context, PeerIndex peer);

  // --- State

  // What fences have to wait for, and whether one of them is still under way.
  std::vector<uint64_t> Carriers() const;
  bool Lives(uint64_t id) const;
  bool is_busy() const;
  // The outbox has nothing for any region.
  bool all_sent() const;
  // Likewise before this page, for example an earlier `next_page`.
  bool HasSentBefore(uint64_t page) const;
  uint64_t next_page() const { return outbox_.next_page(); }
  // Some region may lack writes whose notes this node has dropped.
  bool has_gap() const;
  bool HasJustAnswered(MonotonicTime now, PeerIndex neighbour) const {
    return active_ && lag_.HasJustAnswered(now, neighbour);
  }
  RegionsReport Report(MonotonicTime now) const;
  // These five as in Node.
  std::vector<RegionCopy> CopiesOf(MonotonicTime now, std::string_view bucket) const;
  bool LacksVote(std::string_view bucket) const;
  bool Promote();
  bool is_promoted() const { return homes_.vote().is_promoted(); }
  bool RunsHomeOf(OpContext& context, std::string_view bucket) {
    return homes_.RegionOf(bucket) && HomeStateOf(context, bucket) == HomeState::kHere;
  }

 private:
  // Null: the region is this one, or holds no data.
  ParcelSender* SenderTo(ring::RegionId region) const { return senders_[region.value].get(); }
  // Calls `visit(ring::RegionId, ParcelSender&)`.
  template <class Visit>
  void ForEachSender(Visit visit) const;
  void AwaitRegions(const BucketProperties& bucket, const Placement& placement,
                    Origin* origin) const;
  void CloseGaps(OpContext& context);
  // Between the comparisons that find missing records, and the senders.
  void PassMissingRecords(OpContext& context);

  const Services& node_;
  Outbox& outbox_;
  Background& background_;
  ParcelCodec codec_;
  std::array<std::unique_ptr<ParcelSender>, ring::kRegionsMax> senders_;
  ParcelReceiver receiver_{node_, &codec_};
  RegionLag lag_;
  Homes homes_{node_, &lag_};
  RegionWaits waits_;

  ring::RegionMask lost_ = 0;  // that hold data by a live layout, and are not in the newest
  bool active_ = false;
  bool paused_ = true;
  bool stops_ = false;
  Now last_event_;
  MonotonicTime close_gaps_at_;
};

}  // namespace eddy::node

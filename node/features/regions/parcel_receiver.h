// Stores the records of another region's parcels on a write quorum of this region, and then
// replies. The records of one hash slot and bucket are stored as one batch, so that the effects of
// a script appear together. They are not noted in the outbox, because their own region sends them
// to all others. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "node/background/parcel.h"
#include "node/services.h"

namespace eddy::node {

class ParcelReceiver {
 public:
  // `node` and `codec` outlive it.
  ParcelReceiver(const Services& node, ParcelCodec* codec) : node_(node), codec_(*codec) {}

  // `accepts` false: the sender is told to try again.
  void Receive(OpContext& context, PeerIndex from, const wire::Parcel& parcel, bool accepts);
  // Takes the results in Inbox::relayed.
  void TakeInbox(OpContext& context);
  // While the store can hardly keep up, replies are held back for a while. That slows the senders
  // down before this region's own clients would have to wait.
  void Hold(bool holds) { holds_ = holds; }
  void Tick(OpContext& context);

 private:
  struct OpenParcel {
    PeerIndex from;
    uint64_t their_op = 0;
    std::string outcomes;
    std::vector<size_t> batch_starts;  // and the end of the last one
    size_t batches_left = 0;
    bool is_awaited = false;  // it has a record of a bucket with w_regions
  };
  struct HeldReply {
    PeerIndex to;
    wire::ParcelReply reply;
    MonotonicTime until;
  };

  // The result goes to the inbox under `id`.
  void Relay(OpContext& context, uint64_t id, std::span<wire::KeyedRecord> records);

  const Services& node_;
  ParcelCodec& codec_;
  std::map<uint32_t, OpenParcel> open_;  // each has an operation, so there are no more than those
  uint32_t next_number_ = 0;
  bool holds_ = false;
  std::deque<HeldReply> held_;  // the senders' windows bound it
};

}  // namespace eddy::node

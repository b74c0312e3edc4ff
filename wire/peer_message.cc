#include "wire/peer_message.h"

#include <utility>
#include <variant>

namespace eddy::wire {

PeerMessage::PeerMessage() = default;
PeerMessage::PeerMessage(const PeerMessage& other) = default;
PeerMessage::PeerMessage(PeerMessage&& other) noexcept = default;
PeerMessage& PeerMessage::operator=(const PeerMessage& other) = default;
PeerMessage& PeerMessage::operator=(PeerMessage&& other) noexcept = default;
PeerMessage::~PeerMessage() = default;

template <PeerBody Body>
PeerMessage::PeerMessage(Body&& body)
    : PeerBodies(std::in_place_type<Body>, std::forward<Body>(body)) {}

template PeerMessage::PeerMessage(ReadRequest&&);
template PeerMessage::PeerMessage(ReadReply&&);
template PeerMessage::PeerMessage(WriteRequest&&);
template PeerMessage::PeerMessage(WriteReply&&);
template PeerMessage::PeerMessage(ForwardRequest&&);
template PeerMessage::PeerMessage(ForwardReply&&);
template PeerMessage::PeerMessage(LeaseAnnouncement&&);
template PeerMessage::PeerMessage(LeaseAnswer&&);
template PeerMessage::PeerMessage(TreeRequest&&);
template PeerMessage::PeerMessage(TreeReply&&);
template PeerMessage::PeerMessage(SegmentRequest&&);
template PeerMessage::PeerMessage(SegmentReply&&);
template PeerMessage::PeerMessage(JoinRequest&&);
template PeerMessage::PeerMessage(JoinReply&&);
template PeerMessage::PeerMessage(LayoutNews&&);
template PeerMessage::PeerMessage(LayoutBallot&&);
template PeerMessage::PeerMessage(LayoutVote&&);
template PeerMessage::PeerMessage(GossipPacket&&);
template PeerMessage::PeerMessage(GossipState&&);
template PeerMessage::PeerMessage(QuietRequest&&);
template PeerMessage::PeerMessage(QuietReply&&);
template PeerMessage::PeerMessage(FencePassed&&);
template PeerMessage::PeerMessage(Publication&&);
template PeerMessage::PeerMessage(WaitNotice&&);
template PeerMessage::PeerMessage(DigestRequest&&);
template PeerMessage::PeerMessage(DigestReply&&);
template PeerMessage::PeerMessage(SweepRequest&&);
template PeerMessage::PeerMessage(SweepReply&&);
template PeerMessage::PeerMessage(CountRequest&&);
template PeerMessage::PeerMessage(CountReply&&);
template PeerMessage::PeerMessage(CacheNotice&&);
template PeerMessage::PeerMessage(LeaderNotice&&);
template PeerMessage::PeerMessage(OutcomeRequest&&);
template PeerMessage::PeerMessage(OutcomeReply&&);
template PeerMessage::PeerMessage(FailureNotice&&);
template PeerMessage::PeerMessage(Parcel&&);
template PeerMessage::PeerMessage(ParcelReply&&);
template PeerMessage::PeerMessage(LagRequest&&);
template PeerMessage::PeerMessage(LagReply&&);
template PeerMessage::PeerMessage(RemovalNotice&&);
template PeerMessage::PeerMessage(HintNotice&&);
template PeerMessage::PeerMessage(MoveNotice&&);

}  // namespace eddy::wire

// Checks, encodes and decodes the messages between nodes. wire/bodies/ has the form of each kind.
#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "wire/bodies/cluster_codec.h"
#include "wire/bodies/command_codec.h"
#include "wire/bodies/quorum_codec.h"
#include "wire/bodies/region_codec.h"
#include "wire/bodies/repair_codec.h"
#include "wire/codec.h"
#include "wire/fixed_layout.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

namespace {

Status CheckRecord(std::string_view key, std::string_view record) {
  if (key.size() > kRecordKeyBytesMax || record.size() > kJoinedRecordBytesMax) {
    return Fail(Code::kTooLarge, "a record is larger than a message between nodes can be");
  }
  return {};
}

// ---- What a message may hold

Status CheckBody(const ReadRequest& request) { return CheckRecord(request.key, {}); }
Status CheckBody(const ReadReply& reply) { return CheckRecord({}, reply.record); }
Status CheckBody(const WriteRequest& request) {
  size_t bytes = request.record.size();
  for (const KeyedRecord& each : request.more) {
    if (Status ok = CheckRecord(each.key, {}); !ok) return ok;
    bytes += each.key.size() + each.record.size();
  }
  if (!request.more.empty() && bytes > kRecordBytesMax) {
    return Fail(Code::kTooLarge, "a batch is larger than a message between nodes can be");
  }
  return CheckRecord(request.key, request.record);
}
Status CheckBody(const WriteReply& reply) { return CheckRecord({}, reply.held); }
Status CheckBody(const ForwardRequest& forward) { return CheckRequest(forward.request); }
Status CheckBody(const SegmentRequest& request) { return CheckRecord(request.from, {}); }
Status CheckBody(const SegmentReply& reply) {
  if (reply.rows.size() > kSegmentRowsMax) return Fail(Code::kTooLarge, "too many rows");
  size_t bytes = 0;
  for (const SegmentRow& row : reply.rows) {
    if (Status ok = CheckRecord(row.key, {}); !ok) return ok;
    bytes += row.key.size() + row.record.size();
  }
  if (bytes > kSegmentBytesMax) return Fail(Code::kTooLarge, "too large a page of rows");
  return CheckRecord(reply.next, {});
}
// The bytes of records, all that make a message larger than any node takes.
size_t RecordBytes(const ReadReply& reply) { return reply.record.size(); }
size_t RecordBytes(const WriteRequest& request) { return request.record.size(); }
size_t RecordBytes(const WriteReply& reply) { return reply.held.size(); }
size_t RecordBytes(const Publication& publication) { return publication.message.size(); }
size_t RecordBytes(const Parcel& parcel) { return parcel.compressed.size(); }
size_t RecordBytes(const SegmentReply& reply) {
  size_t largest = 0;
  for (const SegmentRow& row : reply.rows) largest = std::max(largest, row.record.size());
  return largest;
}
template <class Other>
size_t RecordBytes(const Other&) {
  return 0;
}

// Of all records and values in a message.
size_t BulkBytes(const WriteRequest& request) {
  size_t bytes = request.record.size();
  for (const auto& other : request.more) bytes += other.key.size() + other.record.size();
  return bytes;
}
size_t BulkBytes(const ForwardRequest& forward) {
  if (const auto* put = std::get_if<PutAction>(&forward.request.action)) return put->value.size();
  const auto* edit = std::get_if<EditAction>(&forward.request.action);
  return edit == nullptr ? 0 : edit->words.size();
}
template <class Other>
size_t BulkBytes(const Other& body) {
  return RecordBytes(body);
}

Status CheckHistory(std::string_view bytes) {
  if (bytes.size() <= kHistoryBytesMax) return {};
  return Fail(Code::kTooLarge, "a layout is larger than a message between nodes can be");
}
Status CheckBody(const LayoutNews& news) {
  if (news.stage.size() > kStageBytesMax) return Fail(Code::kTooLarge, "too much is staged");
  if (news.settings.size() > kSettingsBytesMax) {
    return Fail(Code::kTooLarge, "the settings are larger than a message between nodes can be");
  }
  if (news.log.size() > kLayoutLogBytesMax) {
    return Fail(Code::kTooLarge, "the layouts' log is larger than a message between nodes can be");
  }
  return CheckHistory(news.history);
}
Status CheckBody(const LayoutBallot& ballot) { return CheckHistory(ballot.value); }
Status CheckBody(const LayoutVote& vote) { return CheckHistory(vote.value); }
Status CheckGossip(std::string_view bytes, size_t bytes_max) {
  if (bytes.size() <= bytes_max) return {};
  return Fail(Code::kTooLarge, "gossip is larger than a message between nodes can be");
}
Status CheckBody(const Publication& publication) {
  return CheckRecord(publication.channel, publication.message);
}
Status CheckBody(const WaitNotice& notice) {
  if (notice.requests.size() <= kWaitNoticeMax) return {};
  return Fail(Code::kTooLarge, "more clients wait than a message between nodes can name");
}
Status CheckBody(const GossipPacket& packet) {
  return CheckGossip(packet.bytes, kGossipPacketBytesMax);
}
Status CheckBody(const GossipState& state) {
  return CheckGossip(state.bytes, kGossipStateBytesMax);
}
template <class Other>
Status CheckBody(const Other&) {
  return {};
}

template <class Table>
flat::PeerBody BodyType(Offset<Table>) {
  return flat::PeerBodyTraits<Table>::enum_value;
}

}  // namespace

Status Encoder::AppendPeerMessage(const PeerMessage& message, std::string* out,
                                  size_t record_bytes_max) {
  return std::visit(
      [&]<class Body>(const Body& body) -> Status {
        if (Status status = CheckBody(body); !status) return status;
        if (RecordBytes(body) > record_bytes_max) {
          return Fail(Code::kTooLarge, "a record is larger than that node takes");
        }
        if (AppendInFixedLayout(body, out)) return {};
        MakeRoom(&builder_, BulkBytes(body));
        const auto flat = ToBody(builder_.get(), body);
        const auto root = flat::CreatePeerMessage(*builder_, body.op, BodyType(flat), flat.Union());
        Finish(FrameKind::kPeerMessage, root.o, out);
        return {};
      },
      message);
}

namespace {

Result<PeerMessage> DecodePeerBody(const flat::PeerMessage& message, std::string_view payload) {
  const uint64_t op = message.op();
  switch (message.body_type()) {
    case flat::PeerBody::ReadRequest:
      return FromBody(op, *message.body_as_ReadRequest());
    case flat::PeerBody::ReadReply:
      return FromBody(op, *message.body_as_ReadReply());
    case flat::PeerBody::WriteRequest:
      return FromBody(op, *message.body_as_WriteRequest());
    case flat::PeerBody::WriteReply:
      return FromBody(op, *message.body_as_WriteReply());
    case flat::PeerBody::ForwardRequest:
      return FromBody(op, *message.body_as_ForwardRequest());
    case flat::PeerBody::ForwardReply:
      return FromBody(op, *message.body_as_ForwardReply(), payload.size());
    case flat::PeerBody::LeaseAnnouncement:
      return FromBody(op, *message.body_as_LeaseAnnouncement());
    case flat::PeerBody::LeaseAnswer:
      return FromBody(op, *message.body_as_LeaseAnswer());
    case flat::PeerBody::TreeRequest:
      return FromBody(op, *message.body_as_TreeRequest());
    case flat::PeerBody::TreeReply:
      return FromBody(op, *message.body_as_TreeReply());
    case flat::PeerBody::SegmentRequest:
      return FromBody(op, *message.body_as_SegmentRequest());
    case flat::PeerBody::SegmentReply:
      return FromBody(op, *message.body_as_SegmentReply());
    case flat::PeerBody::JoinRequest:
      return FromBody(op, *message.body_as_JoinRequest());
    case flat::PeerBody::JoinReply:
      return FromBody(op, *message.body_as_JoinReply());
    case flat::PeerBody::LayoutNews:
      return FromBody(op, *message.body_as_LayoutNews());
    case flat::PeerBody::LayoutBallot:
      return FromBody(op, *message.body_as_LayoutBallot());
    case flat::PeerBody::LayoutVote:
      return FromBody(op, *message.body_as_LayoutVote());
    case flat::PeerBody::GossipPacket:
      return FromBody(op, *message.body_as_GossipPacket());
    case flat::PeerBody::GossipState:
      return FromBody(op, *message.body_as_GossipState());
    case flat::PeerBody::QuietRequest:
      return FromBody(op, *message.body_as_QuietRequest());
    case flat::PeerBody::QuietReply:
      return FromBody(op, *message.body_as_QuietReply());
    case flat::PeerBody::FencePassed:
      return FromBody(op, *message.body_as_FencePassed());
    case flat::PeerBody::SweepRequest:
      return FromBody(op, *message.body_as_SweepRequest());
    case flat::PeerBody::SweepReply:
      return FromBody(op, *message.body_as_SweepReply());
    case flat::PeerBody::CountRequest:
      return FromBody(op, *message.body_as_CountRequest());
    case flat::PeerBody::CountReply:
      return FromBody(op, *message.body_as_CountReply());
    case flat::PeerBody::CacheNotice:
      return FromBody(op, *message.body_as_CacheNotice());
    case flat::PeerBody::Publication:
      return FromBody(op, *message.body_as_Publication());
    case flat::PeerBody::WaitNotice:
      return FromBody(op, *message.body_as_WaitNotice());
    case flat::PeerBody::DigestRequest:
      return FromBody(op, *message.body_as_DigestRequest());
    case flat::PeerBody::DigestReply:
      return FromBody(op, *message.body_as_DigestReply());
    case flat::PeerBody::LeaderNotice:
      return FromBody(op, *message.body_as_LeaderNotice());
    case flat::PeerBody::OutcomeRequest:
      return FromBody(op, *message.body_as_OutcomeRequest());
    case flat::PeerBody::OutcomeReply:
      return FromBody(op, *message.body_as_OutcomeReply());
    case flat::PeerBody::FailureNotice:
      return FromBody(op, *message.body_as_FailureNotice());
    case flat::PeerBody::Parcel:
      return FromRegionBody(op, *message.body_as_Parcel());
    case flat::PeerBody::ParcelReply:
      return FromRegionBody(op, *message.body_as_ParcelReply());
    case flat::PeerBody::LagRequest:
      return FromRegionBody(op, *message.body_as_LagRequest());
    case flat::PeerBody::LagReply:
      return FromRegionBody(op, *message.body_as_LagReply());
    case flat::PeerBody::RemovalNotice:
      return FromBody(op, *message.body_as_RemovalNotice());
    case flat::PeerBody::HintNotice:
      return FromBody(op, *message.body_as_HintNotice());
    case flat::PeerBody::MoveNotice:
      return FromBody(op, *message.body_as_MoveNotice());
    case flat::PeerBody::ReapRequest:
    case flat::PeerBody::NONE:
      break;
  }
  return Malformed("message");
}

}  // namespace

Result<PeerMessage> DecodePeerMessage(std::string_view payload) {
  // A batch is limited by its bytes, and has a table for each record. The work stays proportional
  // to the payload, even if a forged message names one table many times.
  constexpr size_t kKeyedRecordBytesMin = 16;
  if (!HasFixedLayout(payload)) {
    const auto root = Root<flat::PeerMessage>(payload, "message",
                                              kTablesMax + payload.size() / kKeyedRecordBytesMin);
    if (!root) return std::unexpected(root.error());
  }
  const flat::PeerMessage& message = *flatbuffers::GetRoot<flat::PeerMessage>(payload.data());
  if (message.body_type() > flat::PeerBody::MAX) {
    return Fail(Code::kUnsupported, "a message of a newer version");
  }
  if (message.body() == nullptr) return Malformed("message");
  return DecodePeerBody(message, payload);
}

}  // namespace eddy::wire

#include <fmt/format.h>

#include "wire/codec.h"
#include "wire/context_token.h"
#include "wire/flat.h"

namespace eddy::wire {

namespace {

template <class T>
flatbuffers::Optional<T> ToOptional(std::optional<T> value) {
  return value ? flatbuffers::Optional<T>(*value) : flatbuffers::nullopt;
}
template <class T>
std::optional<T> FromOptional(flatbuffers::Optional<T> value) {
  return value ? std::optional(*value) : std::nullopt;
}

struct FlatAction {
  flat::Action type;
  Offset<void> value;
};

FlatAction ToAction(FlatBufferBuilder* builder, const GetAction& get) {
  const flat::Dot only = get.only ? ToDot(*get.only) : flat::Dot();
  const auto words = ToBytes(builder, get.words);
  Offset<flatbuffers::Vector<Offset<flatbuffers::String>>> known;
  if (!get.known_versions.empty()) known = builder->CreateVectorOfStrings(get.known_versions);
  return {flat::Action::GetAction,
          flat::CreateGetAction(*builder, get.all_siblings, get.values, get.only ? &only : nullptr,
                                words, get.record, get.for_update, get.wants_outline, known)
              .Union()};
}
FlatAction ToAction(FlatBufferBuilder* builder, const PutAction& put) {
  const auto value = ToBytes(builder, put.value);
  const auto context = ToBytes(builder, put.context);
  const auto plain = flat::CreatePutAction(*builder, value, context, ToMilliseconds(put.expires_at),
                                           put.ttl.count());
  if (put.metadata.empty()) return {flat::Action::PutAction, plain.Union()};
  const auto metadata = ToBytes(builder, put.metadata.encoded());
  return {flat::Action::PutWithMetadata,
          flat::CreatePutWithMetadata(*builder, plain, metadata).Union()};
}
FlatAction ToAction(FlatBufferBuilder* builder, const DeleteAction& remove) {
  const auto context = ToBytes(builder, remove.context);
  return {flat::Action::DeleteAction, flat::CreateDeleteAction(*builder, context).Union()};
}
FlatAction ToAction(FlatBufferBuilder* builder, const RestoreAction& restore) {
  const auto record = ToBytes(builder, restore.record);
  const auto chunk = ToBytes(builder, restore.chunk);
  return {flat::Action::RestoreAction, flat::CreateRestoreAction(*builder, record, chunk).Union()};
}

FlatAction ToAction(FlatBufferBuilder* builder, const EditAction& edit) {
  const auto words = ToBytes(builder, edit.words);
  return {flat::Action::EditAction, flat::CreateEditAction(*builder, words).Union()};
}

FlatAction ToAction(FlatBufferBuilder* builder, const ListAction& list) {
  const auto prefix = ToBytes(builder, list.prefix);
  const auto resume = ToBytes(builder, list.resume);
  return {flat::Action::ListAction, flat::CreateListAction(*builder, list.cursor, list.limit,
                                                           prefix, list.all_records, resume)
                                        .Union()};
}

FlatAction ToAction(FlatBufferBuilder* builder, const RangeAction& action) {
  const auto from = ToBytes(builder, action.range.from);
  const auto end = ToBytes(builder, action.range.end);
  const auto after = ToBytes(builder, action.after);
  return {flat::Action::RangeAction,
          flat::CreateRangeAction(*builder, static_cast<uint8_t>(action.kind), from, end, after,
                                  action.reverse, action.values, action.limit,
                                  action.repair_before.time_since_epoch().count())
              .Union()};
}

RangeAction FromRangeAction(const flat::RangeAction& action) {
  return {.kind = static_cast<RangeAction::Kind>(action.kind()),
          .range = {std::string(FromBytes(action.from())), std::string(FromBytes(action.end()))},
          .after = std::string(FromBytes(action.after())),
          .reverse = action.reverse(),
          .values = action.values(),
          .limit = action.limit(),
          .repair_before = WallTime(WallTime::duration(action.repair_before_ms()))};
}

PutAction FromPutAction(const flat::PutAction& put) {
  return {.value = std::string(FromBytes(put.value())),
          .context = std::string(FromBytes(put.context())),
          .expires_at = FromMilliseconds(put.expires_at_ms()),
          .ttl = std::chrono::milliseconds(put.ttl_ms())};
}

// It only saves traffic to know a version, so what exceeds the limits is left out.
void ReadKnownVersions(const flatbuffers::Vector<Offset<flatbuffers::String>>& versions,
                       GetAction* get) {
  constexpr size_t kVersionsMax = 1024;
  constexpr size_t kVersionBytesMax = 16;
  for (const flatbuffers::String* const version : versions) {
    if (get->known_versions.size() == kVersionsMax) return;
    if (version->size() <= kVersionBytesMax) get->known_versions.push_back(version->str());
  }
}

// The reply's siblings fit into one frame, with room for what surrounds them.
bool FitsFrame(const ClientReply& reply) {
  constexpr size_t kSiblingOverheadBytes = 128;
  if (reply.siblings.size() > kReplySiblingsMax) return false;
  size_t bytes = reply.context.size() + reply.result.size();
  for (const ShownSibling& sibling : reply.siblings) {
    bytes += sibling.value.size() + sibling.metadata.encoded().size() + kSiblingOverheadBytes;
  }
  return bytes <= kPayloadBytesMax - 64 * 1024;
}

Offset<flat::ClientReply> ToClientReplyTooLarge(FlatBufferBuilder* builder,
                                                const ClientReply& reply) {
  ClientReply instead;
  instead.id = reply.id;
  instead.needed = reply.needed;
  instead.answered = reply.answered;
  // A context beyond what a writer may pass would be of no use to the client.
  if (reply.context.size() <= kContextTokenBytesMax) instead.context = reply.context;
  instead.error = Error{
      Code::kTooLarge,
      !reply.result.empty()
          ? fmt::format("the command answers {} bytes, more than a reply can hold: ask for a "
                        "part of it",
                        reply.result.size())
          : fmt::format(
                "the key has {} siblings, together more than a reply can hold: ask for their "
                "lengths (eddyctl get KEY --all --no-values), then for one at a time (--dot), and "
                "resolve them with a write, which replaces them all (eddyctl put KEY VALUE)",
                reply.siblings.size())};
  return ToClientReply(builder, instead);
}

}  // namespace

Offset<flat::ClientRequest> ToClientRequest(FlatBufferBuilder* builder,
                                            const ClientRequest& request) {
  const FlatAction action = std::visit(
      [&](const auto& alternative) { return ToAction(builder, alternative); }, request.action);
  const auto bucket = ToBytesAlways(builder, request.bucket);
  const bool is_row = IsRowKey(request.key);
  const auto key = ToBytesAlways(builder, is_row ? std::string_view() : request.key);
  const auto row = ToBytes(builder, is_row ? request.key : std::string_view());
  const flat::RequestId id = ToRequestId(request.id);
  const QuorumOptions& quorum = request.quorum;
  const auto seen = ToBytes(builder, request.seen);
  // The tables are alike.
  const bool repeats = request.sent_ago > Duration::zero();
  const auto type =
      repeats && action.type == flat::Action::EditAction ? flat::Action::RepeatedEdit : action.type;
  return flat::CreateClientRequest(
      *builder, &id, bucket, key, ToOptional(quorum.n), ToOptional(quorum.r), ToOptional(quorum.w),
      ToOptional(quorum.pr), ToOptional(quorum.pw), ToMicroseconds(request.deadline), type,
      action.value, ToOptional(quorum.sloppy), ToMicroseconds(request.sent_ago), request.done_below,
      seen, request.restore_run, row);
}

Result<ClientRequest> FromClientRequest(const flat::ClientRequest* flat) {
  ClientRequest request;
  request.id = FromRequestId(flat->id());
  request.bucket = FromBytes(flat->bucket());
  request.key = FromBytes(flat->row() != nullptr ? flat->row() : flat->key());
  request.quorum = QuorumOptions{.n = FromOptional(flat->n()),
                                 .r = FromOptional(flat->r()),
                                 .w = FromOptional(flat->w()),
                                 .pr = FromOptional(flat->pr()),
                                 .pw = FromOptional(flat->pw()),
                                 .sloppy = FromOptional(flat->sloppy())};
  request.deadline = FromMicroseconds(flat->deadline_us());
  request.sent_ago = FromMicroseconds(flat->sent_ago_us());
  request.done_below = flat->done_below();
  request.restore_run = flat->restore_run();
  request.seen = FromBytes(flat->seen());
  if (flat->action_type() > flat::Action::MAX) {
    return Fail(Code::kUnsupported,
                fmt::format("action {} is of a newer version; upgrade this node",
                            static_cast<unsigned>(flat->action_type())));
  }
  if (flat->action() == nullptr) return Malformed("request");
  switch (flat->action_type()) {
    case flat::Action::GetAction: {
      const flat::GetAction& get = *flat->action_as_GetAction();
      GetAction action{.all_siblings = get.all_siblings(), .values = get.values()};
      action.record = get.record();
      action.for_update = get.for_update();
      if (get.only() != nullptr) action.only = FromDot(*get.only());
      action.words = FromBytes(get.words());
      action.wants_outline = get.wants_outline();
      if (get.known_versions() != nullptr) ReadKnownVersions(*get.known_versions(), &action);
      request.action = std::move(action);
      break;
    }
    case flat::Action::PutAction:
      request.action = FromPutAction(*flat->action_as_PutAction());
      break;
    case flat::Action::PutWithMetadata: {
      const flat::PutWithMetadata& with = *flat->action_as_PutWithMetadata();
      PutAction put = FromPutAction(*with.put());
      put.metadata = lattice::Metadata(FromBytes(with.metadata()));
      request.action = std::move(put);
      break;
    }
    case flat::Action::DeleteAction:
      request.action = DeleteAction{
          .context = std::string(FromBytes(flat->action_as_DeleteAction()->context()))};
      break;
    case flat::Action::RestoreAction:
      request.action =
          RestoreAction{.record = std::string(FromBytes(flat->action_as_RestoreAction()->record())),
                        .chunk = std::string(FromBytes(flat->action_as_RestoreAction()->chunk()))};
      break;
    case flat::Action::EditAction:
      request.action =
          EditAction{.words = std::string(FromBytes(flat->action_as_EditAction()->words()))};
      break;
    case flat::Action::RepeatedEdit:
      request.action =
          EditAction{.words = std::string(FromBytes(flat->action_as_RepeatedEdit()->words()))};
      break;
    case flat::Action::ListAction: {
      const flat::ListAction& list = *flat->action_as_ListAction();
      request.action = ListAction{.cursor = list.cursor(),
                                  .limit = list.limit(),
                                  .prefix = std::string(FromBytes(list.prefix())),
                                  .all_records = list.all_records(),
                                  .resume = std::string(FromBytes(list.resume()))};
      break;
    }
    case flat::Action::RangeAction: {
      RangeAction range = FromRangeAction(*flat->action_as_RangeAction());
      if (range.kind > RangeAction::Kind::kRepair) return Malformed("request");
      request.action = std::move(range);
      break;
    }
    case flat::Action::NONE:
      return Malformed("request");
  }
  if (Status status = CheckRequest(request); !status) return std::unexpected(status.error());
  return request;
}

Status Encoder::AppendClientRequest(const ClientRequest& request, std::string* out) {
  if (Status status = CheckRequest(request); !status) return status;
  Finish(FrameKind::kClientRequest, ToClientRequest(builder_.get(), request).o, out);
  return {};
}

Result<ClientRequest> DecodeClientRequest(std::string_view payload, RequestId* id) {
  const auto root = Root<flat::ClientRequest>(payload, "request");
  if (!root) return std::unexpected(root.error());
  *id = FromRequestId((*root)->id());
  return FromClientRequest(*root);
}

Offset<flat::ClientReply> ToClientReply(FlatBufferBuilder* builder, const ClientReply& reply) {
  if (!FitsFrame(reply)) return ToClientReplyTooLarge(builder, reply);
  Offset<flatbuffers::Vector<Offset<flat::Sibling>>> siblings;
  if (!reply.siblings.empty()) {
    siblings = builder->CreateVector<Offset<flat::Sibling>>(reply.siblings.size(), [&](size_t i) {
      const ShownSibling& sibling = reply.siblings[i];
      const auto value = ToBytes(builder, sibling.value);
      const auto metadata = ToBytes(builder, sibling.metadata.encoded());
      const flat::Dot dot = ToDot(sibling.dot);
      return flat::CreateSibling(*builder, &dot, sibling.timestamp.value,
                                 ToMilliseconds(sibling.expires_at), value,
                                 ToOptional(sibling.left_out_bytes), metadata);
    });
  }
  const auto context = ToBytes(builder, reply.context);
  const auto error = ToError(builder, reply.error);
  const auto result = ToBytes(builder, reply.result);
  const auto seen = ToBytes(builder, reply.seen);
  const flat::RequestId id = ToRequestId(reply.id);
  return flat::CreateClientReply(
      *builder, &id, error, reply.needed, reply.answered, context, siblings, reply.primaries,
      result, static_cast<uint8_t>(reply.waiting), seen, reply.read_at.time_since_epoch().count(),
      reply.no_primary, reply.is_blind, reply.is_outline);
}

Result<ClientReply> FromClientReply(const flat::ClientReply* flat, size_t payload_bytes) {
  ClientReply reply;
  reply.id = FromRequestId(flat->id());
  if (Status status = FromError(flat->error(), &reply.error); !status) {
    return std::unexpected(status.error());
  }
  reply.needed = flat->needed();
  reply.answered = flat->answered();
  reply.primaries = flat->primaries();
  reply.no_primary = flat->no_primary();
  reply.is_blind = flat->blind();
  reply.context = FromBytes(flat->context());
  reply.result = FromBytes(flat->result());
  if (flat->waiting() > static_cast<uint8_t>(Waiting::kOver)) return Malformed("reply");
  reply.waiting = static_cast<Waiting>(flat->waiting());
  reply.is_outline = flat->is_outline();
  reply.seen = FromBytes(flat->seen());
  reply.read_at = WallTime(WallTime::duration(flat->read_at_ms()));
  if (flat->siblings() == nullptr) return reply;
  if (flat->siblings()->size() > kReplySiblingsMax) return Malformed("reply");
  reply.siblings.reserve(flat->siblings()->size());
  size_t value_bytes = 0;
  for (const flat::Sibling* sibling : *flat->siblings()) {
    const std::string_view value = FromBytes(sibling->value());
    const std::string_view metadata = FromBytes(sibling->metadata());
    value_bytes += value.size() + metadata.size();
    // More bytes than came: many siblings that share one value, which no encoder of ours writes.
    if (sibling->dot() == nullptr || value_bytes > payload_bytes) return Malformed("reply");
    reply.siblings.push_back(ShownSibling{.dot = FromDot(*sibling->dot()),
                                          .timestamp = Timestamp{sibling->timestamp()},
                                          .expires_at = FromMilliseconds(sibling->expires_at_ms()),
                                          .value = std::string(value),
                                          .left_out_bytes = FromOptional(sibling->left_out_bytes()),
                                          .metadata = lattice::Metadata(metadata)});
  }
  return reply;
}

void Encoder::AppendClientReply(const ClientReply& reply, std::string* out) {
  size_t bytes = reply.result.size();
  for (const ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  if (FitsFrame(reply)) MakeRoom(&builder_, bytes);
  Finish(FrameKind::kClientReply, ToClientReply(builder_.get(), reply).o, out);
}

Result<ClientReply> DecodeClientReply(std::string_view payload) {
  const auto root = Root<flat::ClientReply>(payload, "reply");
  if (!root) return std::unexpected(root.error());
  return FromClientReply(*root, payload.size());
}

}  // namespace eddy::wire

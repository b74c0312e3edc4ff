#include "wire/region_codec.h"

#include <string>

namespace eddy::wire {

Offset<flat::Parcel> ToBody(FlatBufferBuilder* builder, const Parcel& parcel) {
  return flat::CreateParcel(*builder, ToBytesAlways(builder, parcel.compressed));
}

Offset<flat::ParcelReply> ToBody(FlatBufferBuilder* builder, const ParcelReply& reply) {
  return flat::CreateParcelReply(*builder, ToBytes(builder, reply.outcomes));
}

Offset<flat::LagRequest> ToBody(FlatBufferBuilder* builder, const LagRequest& /*request*/) {
  return flat::CreateLagRequest(*builder);
}

Offset<flat::LagReply> ToBody(FlatBufferBuilder* builder, const LagReply& reply) {
  const auto to = builder->CreateVector<Offset<flat::LagTo>>(reply.to.size(), [&](size_t i) {
    const LagReply::To& each = reply.to[i];
    flatbuffers::Optional<uint64_t> lag = flatbuffers::nullopt;
    if (each.lag) lag = ToMicroseconds(*each.lag);
    return flat::CreateLagTo(*builder, each.region.value, each.arrived_below, lag);
  });
  return flat::CreateLagReply(*builder, reply.life, to, reply.replaced_homes);
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::Parcel& flat) {
  return Parcel{.op = op, .compressed = std::string(FromBytes(flat.compressed()))};
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::ParcelReply& flat) {
  return ParcelReply{.op = op, .outcomes = std::string(FromBytes(flat.outcomes()))};
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::LagReply& flat) {
  LagReply reply{.op = op, .life = flat.life(), .replaced_homes = flat.replaced_homes()};
  if (flat.to() == nullptr) return reply;
  if (flat.to()->size() > ring::kRegionsMax) return Malformed("lag reply");
  for (const flat::LagTo* each : *flat.to()) {
    if (each->region() >= ring::kRegionsMax) return Malformed("lag reply");
    LagReply::To& to = reply.to.emplace_back(
        LagReply::To{.region = {each->region()}, .arrived_below = each->arrived_below()});
    // A lag may be days, which FromMicroseconds would cut to the longest deadline.
    constexpr uint64_t kLagMicrosecondsMax = uint64_t{1} << 56;
    if (const auto lag = each->lag_us(); lag && *lag < kLagMicrosecondsMax) to.lag = Duration(*lag);
  }
  return reply;
}

}  // namespace eddy::wire

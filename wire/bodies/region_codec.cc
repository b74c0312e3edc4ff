#include "wire/bodies/region_codec.h"

#include <string>
#include <vector>

namespace eddy::wire {

namespace {

// A lag may be days, which FromMicroseconds would cut to the longest deadline.
std::optional<Duration> FromAge(flatbuffers::Optional<uint64_t> microseconds) {
  constexpr uint64_t kMicrosecondsMax = uint64_t{1} << 56;
  if (!microseconds || *microseconds >= kMicrosecondsMax) return std::nullopt;
  return Duration(*microseconds);
}

flatbuffers::Optional<uint64_t> ToAge(std::optional<Duration> age) {
  if (!age) return flatbuffers::nullopt;
  return ToMicroseconds(*age);
}

Offset<flat::HomeReport> ToHomeReport(FlatBufferBuilder* builder, const HomeReport& report) {
  std::vector<flat::HomeBucket> buckets;
  buckets.reserve(report.buckets.size());
  for (const HomeReport::Bucket& each : report.buckets) {
    buckets.emplace_back(each.name_hash, each.roles, each.unsent);
  }
  return flat::CreateHomeReportDirect(
      *builder, buckets.empty() ? nullptr : &buckets, ToAge(report.age), report.silent_regions,
      report.gives_vote, report.is_promoted, ToAge(report.voted_ago), ToAge(report.stopped_ago));
}

HomeReport FromHomeReport(const flat::HomeReport& flat) {
  HomeReport report{.age = FromAge(flat.age_us()),
                    .silent_regions = flat.silent_regions(),
                    .gives_vote = flat.gives_vote(),
                    .is_promoted = flat.is_promoted(),
                    .voted_ago = FromAge(flat.voted_ago_us()),
                    .stopped_ago = FromAge(flat.stopped_ago_us())};
  if (flat.buckets() == nullptr) return report;
  for (const flat::HomeBucket* each : *flat.buckets()) {
    report.buckets.push_back(
        {.name_hash = each->name_hash(), .roles = each->roles(), .unsent = each->unsent()});
  }
  return report;
}

}  // namespace

Offset<flat::Parcel> ToBody(FlatBufferBuilder* builder, const Parcel& parcel) {
  return flat::CreateParcel(*builder, ToBytesAlways(builder, parcel.compressed));
}

Offset<flat::ParcelReply> ToBody(FlatBufferBuilder* builder, const ParcelReply& reply) {
  return flat::CreateParcelReply(*builder, ToBytes(builder, reply.outcomes));
}

Offset<flat::LagRequest> ToBody(FlatBufferBuilder* builder, const LagRequest& request) {
  std::vector<flat::Id> missing;
  missing.reserve(request.missing.size());
  for (const NodeId id : request.missing) missing.push_back(ToId(id));
  return flat::CreateLagRequestDirect(*builder, request.wants_vote,
                                      missing.empty() ? nullptr : &missing);
}

Offset<flat::LagReply> ToBody(FlatBufferBuilder* builder, const LagReply& reply) {
  const auto to = builder->CreateVector<Offset<flat::LagTo>>(reply.to.size(), [&](size_t i) {
    const LagReply::To& each = reply.to[i];
    return flat::CreateLagTo(*builder, each.region.value, each.arrived_below, ToAge(each.lag),
                             ToAge(each.own_lag));
  });
  const auto homes = reply.homes ? ToHomeReport(builder, *reply.homes) : 0;
  return flat::CreateLagReply(*builder, reply.life, to, reply.replaced_homes, homes);
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::Parcel& flat) {
  return Parcel{.op = op, .compressed = std::string(FromBytes(flat.compressed()))};
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::ParcelReply& flat) {
  return ParcelReply{.op = op, .outcomes = std::string(FromBytes(flat.outcomes()))};
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::LagRequest& flat) {
  LagRequest request{.op = op, .wants_vote = flat.wants_vote()};
  if (flat.missing() == nullptr) return request;
  if (!IsAligned(*flat.missing())) return Malformed("lag request");
  for (const flat::Id* id : *flat.missing()) request.missing.push_back(FromId<NodeId>(id));
  return request;
}

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::LagReply& flat) {
  LagReply reply{.op = op, .life = flat.life(), .replaced_homes = flat.replaced_homes()};
  if (const flat::HomeReport* const homes = flat.homes()) {
    if (homes->buckets() != nullptr && !IsAligned(*homes->buckets())) return Malformed("lag reply");
    reply.homes = FromHomeReport(*homes);
  }
  if (flat.to() == nullptr) return reply;
  if (flat.to()->size() > ring::kRegionsMax) return Malformed("lag reply");
  for (const flat::LagTo* each : *flat.to()) {
    if (each->region() >= ring::kRegionsMax) return Malformed("lag reply");
    reply.to.push_back({.region = {each->region()},
                        .arrived_below = each->arrived_below(),
                        .lag = FromAge(each->lag_us()),
                        .own_lag = FromAge(each->own_lag_us())});
  }
  return reply;
}

}  // namespace eddy::wire

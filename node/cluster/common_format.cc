#include "node/cluster/common_format.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/identity.h"
#include "wire/releases.h"

namespace eddy::cluster {

static_assert(wire::kReleases.back().format == storage::kFormatVersion &&
              wire::kPreviousRelease.format == storage::kCommonFormatMin);

CommonFormat::CommonFormat(std::string_view row, uint32_t newest)
    : newest_(newest),
      stored_(ByteReader(row).U32()),
      value_(std::clamp(stored_, storage::kCommonFormatMin, newest)) {}

void CommonFormat::Adopt(uint32_t format) { value_ = std::clamp(format, value_, newest_); }

Status CommonFormat::MayRaise(const ring::Layout& layout, NodeId self) const {
  for (const ring::Member& member : layout.members()) {
    if (member.id == self) continue;
    const auto peer = peers_.find(member.id);
    if (peer == peers_.end()) {
      return Fail(Code::kUnavailable,
                  fmt::format("nothing was changed: {} is unreachable, so it may run the previous "
                              "release. Start it, or remove it from the cluster",
                              member.name));
    }
    if (peer->second.reads < newest_) {
      return Fail(Code::kUnavailable,
                  fmt::format("nothing was changed: {} runs the previous release. Upgrade it first",
                              member.name));
    }
  }
  return {};
}

bool CommonFormat::IsHeldByPeer() const {
  return std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.holds_upgrade; });
}

std::optional<std::string> CommonFormat::NextRow() {
  if (stored_ == value_ || writing_) return std::nullopt;
  writing_ = value_;
  std::string row;
  AppendU32(&row, value_);
  return row;
}

void CommonFormat::RowWritten(bool done) {
  if (done) stored_ = writing_.value_or(stored_);
  writing_.reset();
}

}  // namespace eddy::cluster

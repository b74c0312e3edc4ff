// Gossip packets and full membership states.
//
// An input is read as it is, and with a correct checksum appended. The encoding is canonical, so
// whatever is accepted encodes to the same bytes.
#include <algorithm>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/random.h"
#include "gossip/envelope.h"
#include "gossip/packet.h"
#include "gossip/state_sync.h"
#include "tests/fuzz/target.h"
#include "tests/gossip/members.h"
#include "tests/wire/messages.h"

namespace eddy::fuzz {

namespace {

constexpr gossip::ClusterDigest kGossipCluster{1234};

bool DecodesAsGossip(std::string_view bytes) {
  const auto packet = gossip::DecodePacket(kGossipCluster, bytes);
  if (packet) {
    CHECK(gossip::EncodePacket(kGossipCluster, *packet) == bytes);
    CHECK(gossip::PacketBytes(*packet) == bytes.size());
  }
  const auto state = gossip::DecodeStateSync(kGossipCluster, bytes);
  if (state) CHECK(gossip::EncodeStateSync(kGossipCluster, *state) == bytes);
  return packet || state;
}

bool RunGossip(std::string_view input) {
  std::string sealed(input);
  gossip::SealEnvelope(&sealed);
  return DecodesAsGossip(input) || DecodesAsGossip(wire::ExactCopy(sealed).view());
}

Inputs GossipSeeds() {
  Random random(1);
  Inputs seeds;
  for (size_t round = 0; round < 12; ++round) {
    gossip::Packet packet = gossip::RandomPacket(&random);
    packet.updates.resize(std::min(packet.updates.size(), round));
    seeds.push_back(gossip::EncodePacket(kGossipCluster, packet));

    gossip::StateSync state{.sender = packet.sender, .members = {}};
    for (const gossip::Update& update : packet.updates) state.members.push_back(update.member);
    std::ranges::sort(state.members, {}, &gossip::MemberState::id);
    seeds.push_back(gossip::EncodeStateSync(kGossipCluster, state));
  }
  for (std::string& seed : seeds) seed.resize(seed.size() - sizeof(uint64_t));
  return seeds;
}

}  // namespace

Target GossipTarget() { return {.name = "gossip", .run = RunGossip, .seeds = GossipSeeds}; }

}  // namespace eddy::fuzz

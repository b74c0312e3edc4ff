#include "wire/tls/datagram.h"

#include <gtest/gtest.h>

namespace eddy::tls {
namespace {

constexpr NodeId kSender{.high = 7, .low = 0x0102030405060708};

TEST(Datagram, IsReadWithTheSendersKeyAlone) {
  DatagramSeal ours;
  DatagramSeal others;
  for (const std::string& said : {std::string(), std::string("x"), std::string(1400, 'y')}) {
    const std::string datagram = ours.Seal(kSender, said);
    EXPECT_EQ(datagram.size(), said.size() + kDatagramSealBytes);
    EXPECT_EQ(SealedBy(datagram), kSender);
    EXPECT_EQ(OpenDatagram(datagram, ours.key()), said);
    EXPECT_EQ(OpenDatagram(datagram, others.key()), std::nullopt);
    EXPECT_EQ(OpenDatagram(datagram, ""), std::nullopt);
  }
  EXPECT_NE(ours.Seal(kSender, "same"), ours.Seal(kSender, "same"));
}

TEST(Datagram, IsRefusedWhenAnyBitHasChangedOrAByteIsMissing) {
  DatagramSeal seal;
  const std::string datagram = seal.Seal(kSender, "news");
  for (size_t bit = 0; bit < 8 * datagram.size(); ++bit) {
    std::string changed = datagram;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
    EXPECT_EQ(OpenDatagram(changed, seal.key()), std::nullopt) << bit;
  }
  for (size_t size = 0; size < datagram.size(); ++size) {
    EXPECT_EQ(OpenDatagram(datagram.substr(0, size), seal.key()), std::nullopt) << size;
  }
  EXPECT_EQ(SealedBy("plain gossip, long enough to be taken for one that is sealed"), std::nullopt);
}

}  // namespace
}  // namespace eddy::tls

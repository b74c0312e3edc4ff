// Datagrams that only the holders of the sender's key can read, and nobody else can make: AES-256
// in GCM. A sender draws its key when it starts and hands it out on connections that are sealed
// themselves, so no key is ever kept, or older than the process.
//
//   datagram := magic(4) sender(16) nonce(12) sealed bytes tag(16)
//
// Who has recorded one can send it again, and says nothing new by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace eddy::tls {

// What sealing adds.
inline constexpr size_t kDatagramSealBytes = 4 + 16 + 12 + 16;

class DatagramSeal {
 public:
  DatagramSeal();

  const std::string& key() const { return key_; }
  std::string Seal(NodeId sender, std::string_view bytes);

 private:
  const std::string key_;
  uint64_t sealed_ = 0;  // so many; no nonce comes twice under one key
};

// Who has sealed it, as it says; nullopt: it is not sealed.
std::optional<NodeId> SealedBy(std::string_view datagram);
// What it says; nullopt: it was not sealed with that key, or has been changed.
std::optional<std::string> OpenDatagram(std::string_view datagram, std::string_view key);

}  // namespace eddy::tls

#include "wire/peer_message.h"

#include <array>
#include <cstddef>
#include <utility>
#include <variant>

namespace eddy::wire {
namespace {

template <class... Bodies>
void MoveBody(size_t index, void* body, std::variant<Bodies...>* message) {
  static constexpr std::array kMovers = {+[](void* from, PeerBodies* to) {
    to->emplace<Bodies>(std::move(*static_cast<Bodies*>(from)));
  }...};
  kMovers[index](body, message);
}

}  // namespace

PeerMessage::PeerMessage() = default;
PeerMessage::PeerMessage(size_t index, void* body) { MoveBody(index, body, this); }
PeerMessage::PeerMessage(const PeerMessage& other) = default;
PeerMessage::PeerMessage(PeerMessage&& other) noexcept = default;
PeerMessage& PeerMessage::operator=(const PeerMessage& other) = default;
PeerMessage& PeerMessage::operator=(PeerMessage&& other) noexcept = default;
PeerMessage::~PeerMessage() = default;

}  // namespace eddy::wire

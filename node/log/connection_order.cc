#include "node/log/connection_order.h"

#include <iterator>
#include <utility>

#include "storage/key.h"

namespace eddy::node {

ConnectionOrder::Place ConnectionOrder::PlaceOf(const EditQueue::Edit& command) {
  const Origin& origin = command.coordination.origin;
  return {{origin.sender(), origin.position.lane}, command.step};
}

bool ConnectionOrder::IsFirst(Steps::const_iterator step) const {
  return step == steps_.begin() || std::prev(step)->first.connection != step->first.connection;
}

void ConnectionOrder::Enter(EditQueue::Edit* command) {
  const Coordination& coordination = command->coordination;
  if (!coordination.logged || coordination.origin.position.lane == 0) return;
  const Place next = {PlaceOf(*command).connection, ++steps_begun_};
  const size_t key_hash = storage::HashOfKey(coordination.key);
  auto step = steps_.lower_bound(next);
  const bool joins_last = step != steps_.begin() &&
                          std::prev(step)->first.connection == next.connection &&
                          std::prev(step)->second.key_hash == key_hash;
  step = joins_last ? std::prev(step) : steps_.emplace_hint(step, next, Step{key_hash});
  ++step->second.commands;
  command->step = step->first.step;
}

bool ConnectionOrder::IsNext(const EditQueue::Edit& command) const {
  return command.step == 0 || IsFirst(steps_.find(PlaceOf(command)));
}

void ConnectionOrder::Wait(const EditQueue::Edit& command, OpenedKey&& opened) {
  steps_.at(PlaceOf(command)).waiting = std::move(opened);
}

std::optional<OpenedKey> ConnectionOrder::Leave(EditQueue::Edit* command) {
  if (command->step == 0) return std::nullopt;
  auto step = steps_.find(PlaceOf(*command));
  command->step = 0;
  if (--step->second.commands > 0) return std::nullopt;
  step = steps_.erase(step);
  if (step == steps_.end() || !IsFirst(step)) return std::nullopt;
  return std::exchange(step->second.waiting, std::nullopt);
}

}  // namespace eddy::node

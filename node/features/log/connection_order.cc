#include "node/features/log/connection_order.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "node/inbox.h"
#include "storage/records/key.h"

namespace eddy::node {

bool ConnectionOrder::IsFirst(Steps::const_iterator step) const {
  return step == steps_.begin() || !std::prev(step)->first.SharesConnection(step->first);
}

void ConnectionOrder::Enter(EditQueue::Edit* command) {
  const Coordination& coordination = command->coordination;
  const Origin& origin = coordination.origin;
  if (!coordination.logged || origin.position.lane == 0) return;
  const Place next = {origin.sender(), origin.position.lane, ++steps_begun_};
  const size_t key_hash = storage::HashOfKey(coordination.key);
  auto step = steps_.lower_bound(next);
  const bool joins_last = step != steps_.begin() && std::prev(step)->first.SharesConnection(next) &&
                          std::prev(step)->second.key_hash == key_hash;
  step = joins_last ? std::prev(step) : steps_.emplace_hint(step, next, Step{key_hash});
  ++step->second.commands;
  command->place = step->first;
}

bool ConnectionOrder::IsNext(const EditQueue::Edit& command) const {
  return command.place.step == 0 || IsFirst(steps_.find(command.place));
}

std::vector<EditQueue::Edit> ConnectionOrder::TakeEarly(
    std::vector<EditQueue::Edit>* commands) const {
  const auto first =
      std::ranges::find_if_not(*commands, [&](const auto& command) { return IsNext(command); });
  std::vector<EditQueue::Edit> early(std::make_move_iterator(first),
                                     std::make_move_iterator(commands->end()));
  commands->erase(first, commands->end());
  return early;
}

void ConnectionOrder::Postpone(OpContext& context, OpenedKey&& opened,
                               std::vector<EditQueue::Edit> commands) {
  const EditQueue::Edit& first = queue_.Postpone(opened.key, std::move(commands));
  // The commands before it may just have run.
  if (IsNext(first)) return ServeAgain(context, std::move(opened));
  steps_.at(first.place).waiting = std::move(opened);
}

void ConnectionOrder::ServeAgain(OpContext& context, OpenedKey&& opened) {
  CHECK(queue_.PassOn(opened.key));
  context.inbox.opened.push_back(std::move(opened));
}

void ConnectionOrder::Leave(OpContext& context, EditQueue::Edit* command) {
  if (command->place.step == 0) return;
  auto step = steps_.find(std::exchange(command->place, {}));
  CHECK(step != steps_.end());
  if (--step->second.commands > 0) return;
  step = steps_.erase(step);
  if (step == steps_.end() || !IsFirst(step) || !step->second.waiting) return;
  ServeAgain(context, *std::exchange(step->second.waiting, std::nullopt));
}

}  // namespace eddy::node

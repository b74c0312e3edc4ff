#include "node/requests/edit_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace eddy::node {

const Coordination* EditQueue::Add(Edit&& edit) {
  Waiting& waiting = waiting_[edit.coordination.key];
  const RequestId request = edit.coordination.origin.request;
  for (std::vector<Edit>* edits : {&waiting.served, &waiting.later}) {
    if (request.IsNone()) break;
    for (Edit& before : *edits) {
      if (before.coordination.origin.request != request) continue;
      before.more.push_back(edit.coordination.origin);
      return nullptr;
    }
  }
  ++size_;
  const bool first = waiting.served.empty() && !waiting.held;
  (first ? waiting.served : waiting.later).push_back(std::move(edit));
  return first ? &waiting.served.front().coordination : nullptr;
}

EditQueue::Turn EditQueue::Take(const std::string& key) {
  const auto found = waiting_.find(key);
  if (found == waiting_.end()) return {};
  Waiting& waiting = found->second;
  std::vector<Edit> served = std::exchange(waiting.served, {});
  Turn turn;
  // A program must see what the edits before it have done.
  auto left = std::ranges::find_if(
      served, [](const Edit& edit) { return edit.program != 0 || edit.alone; });
  if (left == served.begin()) ++left;
  if (served.front().program != 0) {
    turn.program = served.front().program;
    waiting.held = true;
  }
  size_ -= static_cast<size_t>(left - served.begin());
  waiting.later.insert(waiting.later.begin(), std::move_iterator(left),
                       std::move_iterator(served.end()));
  if (turn.program == 0) {
    served.erase(left, served.end());
    turn.edits = std::move(served);
  }
  turn.last = waiting.later.empty();
  if (!waiting.held) Serve(found);
  return turn;
}

void EditQueue::Serve(WaitingKeys::iterator key) {
  std::swap(key->second.served, key->second.later);
  if (key->second.served.empty()) waiting_.erase(key);
}

void EditQueue::Hold(const std::string& key) {
  Waiting& waiting = waiting_[key];
  waiting.held = true;
  std::vector<Edit> served = std::exchange(waiting.served, {});
  waiting.later.insert(waiting.later.begin(), std::move_iterator(served.begin()),
                       std::move_iterator(served.end()));
}

const Coordination* EditQueue::Release(const std::string& key) {
  const auto found = waiting_.find(key);
  found->second.held = false;
  Serve(found);
  return Next(key);
}

void EditQueue::SetAside(const std::string& key, Edit edit) {
  ++size_;
  aside_[key].push_back(std::move(edit));
}

std::vector<EditQueue::Edit> EditQueue::TakeBack(const std::string& key) {
  auto found = aside_.extract(key);
  if (found.empty()) return {};
  size_ -= found.mapped().size();
  return std::move(found.mapped());
}

const Coordination* EditQueue::Next(const std::string& key) const {
  const auto found = waiting_.find(key);
  const bool nobody = found == waiting_.end() || found->second.served.empty();
  return nobody ? nullptr : &found->second.served.front().coordination;
}

}  // namespace eddy::node

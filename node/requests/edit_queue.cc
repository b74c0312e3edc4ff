#include "node/requests/edit_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/prefetch.h"

namespace eddy::node {

namespace {

// The first so many.
void MoveEdits(std::vector<EditQueue::Edit>* from, size_t count, std::vector<EditQueue::Edit>* to) {
  const auto end = from->begin() + static_cast<std::ptrdiff_t>(count);
  to->insert(to->end(), std::move_iterator(from->begin()), std::move_iterator(end));
  from->erase(from->begin(), end);
}

}  // namespace

EditQueue::Wanted EditQueue::Add(Edit&& edit) {
  Waiting& waiting = waiting_[edit.coordination.key];
  const RequestId request = edit.coordination.origin.request;
  for (std::vector<Edit>* edits : {&waiting.served, &waiting.later}) {
    if (request.IsNone()) break;
    for (Edit& before : *edits) {
      if (before.coordination.origin.request != request) continue;
      before.more.push_back(edit.coordination.origin);
      return {};
    }
  }
  ++size_;
  waiting.plain &= edit.program == 0 && !edit.look && !edit.alone && !edit.coordination.one_order;
  if (waiting.served.empty() && !waiting.held) {
    waiting.leaves_with = sends_;
    return {.read = &waiting.served.emplace_back(std::move(edit)).coordination};
  }
  const bool is_in_time = waiting.plain && waiting.leaves_with == sends_;
  const bool joins_read = is_in_time && waiting.later.empty();
  const Edit& added = (joins_read ? waiting.served : waiting.later).emplace_back(std::move(edit));
  if (waiting.check != nullptr && is_in_time && !joins_read) ++waiting.check->edits;
  if (waiting.check != nullptr || joins_read || !waiting.plain) return {};
  return {.check = &added.coordination};
}

void EditQueue::BeganCheck(const std::string& key, uint64_t op) {
  Waiting& waiting = waiting_.find(key)->second;
  waiting.check = std::make_unique<Check>(Check{.op = op, .edits = waiting.later.size()});
  waiting.leaves_with = sends_;
}

const std::vector<EditQueue::Edit>* EditQueue::Checked(OpenedKey* opened) {
  const auto found = waiting_.find(opened->key);
  if (found == waiting_.end()) return nullptr;
  Waiting& waiting = found->second;
  if (waiting.check == nullptr || waiting.check->op != opened->op) return nullptr;
  if (waiting.check->edits > 0) {
    waiting.check->agreed = opened->agreed;
    return nullptr;
  }
  const std::unique_ptr<Check> check = std::move(waiting.check);
  opened->unread = opened->agreed != check->agreed;
  opened->record = std::move(check->record);
  return &waiting.served;
}

void EditQueue::Expect(const std::string& key) const {
  const auto found = waiting_.find(key);
  if (found == waiting_.end() || found->second.served.empty()) return;
  Prefetch(found->second.served.data(), sizeof(Edit));
}

EditQueue::Turn EditQueue::Take(const OpenedKey& opened) {
  const auto found = waiting_.find(opened.key);
  if (found == waiting_.end()) return {};
  Waiting& waiting = found->second;
  // A check asks the others only: this node must have been one of the quorum, and agreed.
  std::unique_ptr<Check> check = std::move(waiting.check);
  if (opened.agreed == Digest()) check.reset();
  if (check != nullptr && check->agreed) {
    if (check->agreed == opened.agreed) MoveEdits(&waiting.later, check->edits, &waiting.served);
    check.reset();
  }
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
  if (check != nullptr) {
    MoveEdits(&waiting.later, std::exchange(check->edits, 0), &waiting.served);
    check->agreed = opened.agreed;
    check->record = opened.record;
    waiting.check = std::move(check);
  } else if (!waiting.held) {
    Serve(found);
  }
  return turn;
}

void EditQueue::Serve(WaitingKeys::iterator key) {
  std::swap(key->second.served, key->second.later);
  key->second.leaves_with = sends_;
  if (key->second.served.empty()) waiting_.erase(key);
}

void EditQueue::Hold(const std::string& key) {
  Waiting& waiting = waiting_[key];
  waiting.held = true;
  waiting.plain = false;
  waiting.check.reset();
  std::vector<Edit> served = std::exchange(waiting.served, {});
  waiting.later.insert(waiting.later.begin(), std::move_iterator(served.begin()),
                       std::move_iterator(served.end()));
}

void EditQueue::PutBack(const std::string& key, std::vector<Edit> edits) {
  size_ += edits.size();
  std::vector<Edit>& later = waiting_.find(key)->second.later;
  MoveEdits(&later, later.size(), &edits);
  later = std::move(edits);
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
  if (found == waiting_.end()) return nullptr;
  const Waiting& waiting = found->second;
  const bool is_checked = waiting.check != nullptr && waiting.check->edits == 0;
  return waiting.served.empty() || is_checked ? nullptr : &waiting.served.front().coordination;
}

}  // namespace eddy::node

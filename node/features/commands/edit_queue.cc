#include "node/features/commands/edit_queue.h"

#include <algorithm>
#include <iterator>
#include <ranges>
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

bool EditQueue::HasEarlierTry(const Edit& edit) const {
  const RequestId request = edit.coordination.origin.request;
  const auto found = request.IsNone() ? waiting_.end() : waiting_.find(edit.coordination.key);
  if (found == waiting_.end()) return false;
  const Waiting& waiting = found->second;
  const auto is_same = [&](const Edit& before) {
    return before.coordination.origin.request == request;
  };
  return std::ranges::any_of(std::span(waiting.served).subspan(waiting.taken), is_same) ||
         std::ranges::any_of(waiting.later, is_same);
}

EditQueue::Wanted EditQueue::Add(Edit&& edit) {
  Waiting& waiting = waiting_[edit.coordination.key];
  ++size_;
  waiting.plain &=
      edit.program == 0 && !edit.look && !edit.alone && !edit.coordination.linearizable();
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

std::span<const EditQueue::Edit> EditQueue::Checked(OpenedKey* opened) {
  const auto found = waiting_.find(opened->key);
  if (found == waiting_.end()) return {};
  Waiting& waiting = found->second;
  if (waiting.check == nullptr || waiting.check->op != opened->op) return {};
  if (waiting.check->edits > 0) {
    waiting.check->agreed = opened->agreed;
    return {};
  }
  const std::unique_ptr<Check> check = std::move(waiting.check);
  opened->unread = opened->agreed != check->agreed;
  opened->record = std::move(check->record);
  return waiting.left();
}

void EditQueue::Expect(const std::string& key) const {
  const auto found = waiting_.find(key);
  if (found == waiting_.end() || found->second.served.empty()) return;
  Prefetch(&found->second.served[found->second.taken], sizeof(Edit));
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
  const std::span<Edit> left = waiting.left();
  // A program must see what the edits before it have done.
  const auto end =
      std::ranges::find_if(left, [](const Edit& edit) { return edit.program != 0 || edit.alone; });
  const auto count = std::max<size_t>(1, static_cast<size_t>(end - left.begin()));
  const bool is_all = count == left.size();
  size_ -= count;
  Turn turn{.edits = {}, .program = left.front().program, .last = is_all && waiting.later.empty()};
  waiting.held = waiting.passes_on = turn.program != 0;
  if (turn.program == 0 && count == waiting.served.size()) {
    turn.edits = std::move(waiting.served);
  } else if (turn.program == 0) {
    std::ranges::move(left.first(count), std::back_inserter(turn.edits));
  }
  waiting.taken += count;
  if (is_all || 2 * waiting.taken > waiting.served.size()) waiting.EraseTaken();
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

void EditQueue::Waiting::EraseTaken() {
  const size_t count = std::min(std::exchange(taken, 0), served.size());
  served.erase(served.begin(), served.begin() + static_cast<std::ptrdiff_t>(count));
}

void EditQueue::Serve(WaitingKeys::iterator key) {
  Waiting& waiting = key->second;
  if (waiting.served.empty()) {
    std::swap(waiting.served, waiting.later);
  } else {
    MoveEdits(&waiting.later, waiting.later.size(), &waiting.served);
  }
  waiting.leaves_with = sends_;
  if (waiting.served.empty()) waiting_.erase(key);
}

void EditQueue::Hold(const std::string& key) {
  Waiting& waiting = waiting_[key];
  waiting.held = true;
  waiting.plain = false;
  waiting.check.reset();
}

void EditQueue::PutBack(const std::string& key, std::vector<Edit> edits) {
  size_ += edits.size();
  Waiting& waiting = waiting_.find(key)->second;
  waiting.EraseTaken();
  MoveEdits(&waiting.served, waiting.served.size(), &edits);
  waiting.served = std::move(edits);
}

void EditQueue::MoveAhead(const std::string& key, const std::function<bool(const Edit&)>& passes) {
  Waiting& waiting = waiting_.find(key)->second;
  waiting.EraseTaken();
  MoveEdits(&waiting.later, waiting.later.size(), &waiting.served);
  for (Edit& edit : std::exchange(waiting.served, {})) {
    std::vector<Edit>& line = passes(edit) ? waiting.served : waiting.later;
    line.push_back(std::move(edit));
  }
}

bool EditQueue::HasWaiters(const std::string& key) const {
  const Waiting& waiting = waiting_.find(key)->second;
  return waiting.served.size() > waiting.taken || !waiting.later.empty();
}

const EditQueue::Edit& EditQueue::Postpone(const std::string& key, std::vector<Edit> edits) {
  Hold(key);
  PutBack(key, std::move(edits));
  Waiting& waiting = waiting_.find(key)->second;
  waiting.passes_on = true;
  return waiting.served.front();
}

bool EditQueue::PassOn(const std::string& key) {
  Waiting& waiting = waiting_.find(key)->second;
  if (!waiting.passes_on || waiting.served.empty()) return false;
  waiting.held = false;
  return true;
}

const Coordination* EditQueue::Release(const std::string& key) {
  const auto found = waiting_.find(key);
  found->second.held = false;
  const bool has_edits = !found->second.served.empty() || !found->second.later.empty();
  Serve(found);
  return has_edits ? Next(key) : nullptr;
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

bool EditQueue::AnyPlacedBefore(uint64_t epoch) const {
  const auto has_older = [epoch](std::span<const Edit> edits) {
    return std::ranges::any_of(edits,
                               [&](const Edit& edit) { return edit.coordination.epoch < epoch; });
  };
  return std::ranges::any_of(std::views::values(aside_), has_older) ||
         std::ranges::any_of(std::views::values(waiting_), [&](const Waiting& waiting) {
           return has_older(std::span(waiting.served).subspan(waiting.taken)) ||
                  has_older(waiting.later);
         });
}

const Coordination* EditQueue::Next(const std::string& key) const {
  const auto found = waiting_.find(key);
  if (found == waiting_.end()) return nullptr;
  const Waiting& waiting = found->second;
  const bool is_checked = waiting.check != nullptr && waiting.check->edits == 0;
  return waiting.served.empty() || waiting.held || is_checked
             ? nullptr
             : &waiting.served[waiting.taken].coordination;
}

}  // namespace eddy::node

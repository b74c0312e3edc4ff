#include "node/quorum/drafts.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <variant>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::node {

namespace {

using storage::Drafting;

bool AsksForDraft(const storage::StoreVerb& verb) { return verb.drafting == Drafting::kAlways; }

// Whether its effect depends on the writes that this node has made of the key before.
bool BuildsOnOwnWrites(const storage::StoreVerb& verb) {
  if (const auto* const join = std::get_if<storage::JoinVerb>(&verb.action)) {
    return join->raise.counter != 0;
  }
  return std::holds_alternative<storage::EditVerb>(verb.action) ||
         std::holds_alternative<storage::PutVerb>(verb.action) ||
         std::holds_alternative<storage::DeleteVerb>(verb.action) ||
         std::holds_alternative<storage::RemoveVerb>(verb.action);
}

// For a write that got its dots before that history began.
void MoveIntoHistory(lattice::History history, storage::StoreVerb* verb) {
  if (auto* const put = std::get_if<storage::PutVerb>(&verb->action)) {
    put->history.begin = std::min(history.begin, put->sibling.dot.counter);
  } else if (auto* const edit = std::get_if<storage::EditVerb>(&verb->action);
             edit != nullptr && !edit->round) {
    edit->terms.author.history.begin = std::min(history.begin, edit->terms.first_counter);
  }
}

}  // namespace

// Small enough to be inlined, because most iterations have no draft.
void Drafts::Admit(std::vector<storage::StoreVerb>* verbs, lattice::History history) {
  if (has_new_history_ || has_freed_key_ || !lines_.empty()) return Reorder(verbs, history);
  for (const storage::StoreVerb& verb : *verbs) {
    if (AsksForDraft(verb)) return Reorder(verbs, history);
  }
}

[[gnu::noinline]] void Drafts::Reorder(std::vector<storage::StoreVerb>* verbs,
                                       lattice::History history) {
  if (std::exchange(has_new_history_, false)) {
    for (storage::StoreVerb& verb : waiting_) MoveIntoHistory(history, &verb);
    for (storage::StoreVerb& verb : *verbs) MoveIntoHistory(history, &verb);
  }
  if (std::exchange(has_freed_key_, false) && !waiting_.empty()) {
    verbs->insert(verbs->begin(), std::move_iterator(waiting_.begin()),
                  std::move_iterator(waiting_.end()));
    waiting_.clear();
    awaited_.clear();
  }
  if (lines_.empty() && std::ranges::none_of(*verbs, AsksForDraft)) return;
  series_ = series_ % std::numeric_limits<uint32_t>::max() + 1;
  const Verbs all(*verbs);
  size_t admitted = 0;
  for (size_t begin = 0, end = 1; begin < all.size(); begin = end++) {
    while (all[end - 1].continues_batch && end < all.size()) ++end;
    const Verbs next = all.subspan(begin, end - begin);
    if (!Passes(next, all.first(admitted))) {
      std::ranges::move(next, std::back_inserter(waiting_));
      continue;
    }
    if (admitted != begin) std::ranges::move(next, all.subspan(admitted).begin());
    admitted += next.size();
  }
  verbs->resize(admitted);
}

bool Drafts::Passes(Verbs next, Verbs admitted) {
  storage::StoreVerb& verb = next.front();
  if (BuildsOnOwnWrites(verb)) return AdmitWrite(next, admitted);
  if (std::holds_alternative<storage::ReadVerb>(verb.action)) return !HidesWrite(verb.key);
  if (auto* const glance = std::get_if<storage::GlanceVerb>(&verb.action)) {
    ByteReader keys(glance->keys);
    for (size_t place = 0; !keys.AtEnd(); ++place) {
      if (HidesWrite(keys.Bytes())) glance->withheld.push_back(place);
    }
  } else if (storage::StoresDraft(verb)) {
    if (const auto draft = drafts_.find(verb.id); draft != drafts_.end()) Release(&draft->second);
  }
  return true;
}

bool Drafts::AdmitWrite(Verbs write, Verbs admitted) {
  const bool may_be_draft = write.front().drafting != Drafting::kNever;
  bool is_draft = AsksForDraft(write.front());
  bool waits = false;
  for (const storage::StoreVerb& verb : write) {
    const uint64_t key = Hash64(verb.key);
    waits |= awaited_.contains(key);
    const auto line = lines_.find(key);
    if (line == lines_.end()) continue;
    is_draft = true;
    waits |= !may_be_draft || line->second.series != series_;
  }
  if (waits) {
    for (const storage::StoreVerb& verb : write) awaited_.insert(Hash64(verb.key));
    return false;
  }
  if (!is_draft) return true;
  std::vector<uint64_t>& keys = drafts_[write.front().id].keys;
  for (size_t row = 0; row < write.size(); ++row) {
    write[row].draft_series = series_;
    Line& line = lines_[keys.emplace_back(Hash64(write[row].key))];
    if (line.open > 0 && line.last < admitted.size()) admitted[line.last].is_continued = true;
    line = {.open = line.open + 1,
            .held = line.held + 1,
            .series = series_,
            .last = admitted.size() + row};
  }
  return true;
}

bool Drafts::HidesWrite(std::string_view key) const {
  const uint64_t hash = Hash64(key);
  const auto line = lines_.find(hash);
  return (line != lines_.end() && line->second.held > 0) || awaited_.contains(hash);
}

void Drafts::Release(Draft* draft) {
  if (!std::exchange(draft->is_held, false)) return;
  for (const uint64_t key : draft->keys) --lines_[key].held;
}

MonotonicTime Drafts::NoteMade(uint64_t op, MonotonicTime since) {
  const std::vector<uint64_t>& keys = drafts_.at(op).keys;
  for (const uint64_t key : keys) since = std::min(since, lines_[key].since);
  for (const uint64_t key : keys) lines_[key].since = since;
  return since;
}

void Drafts::Hurry(std::string_view key, MonotonicTime now, MonotonicTime since,
                   MonotonicTime deadline) {
  if (now - since < deadline - now) return;
  const auto hurry = [&](std::string_view each) {
    const auto line = lines_.find(Hash64(each));
    if (line != lines_.end()) line->second.is_hurried = true;
    return line != lines_.end();
  };
  if (hurry(key) || !awaited_.contains(Hash64(key))) return;
  // A batch with this key waits for the draft of another one.
  for (const storage::StoreVerb& verb : waiting_) hurry(verb.key);
}

bool Drafts::IsHurried(uint64_t op) const {
  return std::ranges::any_of(drafts_.at(op).keys,
                             [&](uint64_t key) { return lines_.at(key).is_hurried; });
}

void Drafts::End(uint64_t op) {
  auto draft = drafts_.extract(op);
  if (draft.empty()) return;
  Release(&draft.mapped());
  for (const uint64_t key : draft.mapped().keys) {
    const auto line = lines_.find(key);
    if (--line->second.open > 0) continue;
    lines_.erase(line);
    has_freed_key_ = true;
  }
}

std::vector<std::string> Drafts::TakeLost() {
  has_new_history_ = true;
  return std::exchange(lost_keys_, {});
}

}  // namespace eddy::node

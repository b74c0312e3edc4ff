#include "node/features/regions/outbox.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/random.h"
#include "storage/identity.h"

namespace eddy::node {

namespace {

constexpr size_t kOutboxPageBytes = size_t{64} << 10;
constexpr size_t kOutboxTailBytesMax = size_t{1} << 20;
constexpr uint64_t kRemovedPagesMax = 2048;  // in one tick
constexpr Duration kCursorsPeriod = std::chrono::seconds(1);

// Real lives are odd, so no node confirms this one, and the receiver takes its notes over.
constexpr uint64_t kLifeOfDeliveredHints = 2;

constexpr uint64_t kCursorsId = kOutboxIds + 1;
uint64_t IdOfPage(uint64_t page) { return page << 32 | kOutboxIds; }

// The sync of the records that follow it covers the row too.
storage::StoreVerb OutboxVerb(uint64_t id, std::string key, std::string value) {
  return {.id = id,
          .key = std::move(key),
          .durability = storage::Durability::kOs,
          .action = storage::PutMetaVerb{.value = std::move(value)}};
}

bool AnyHasDroppedHints(const storage::OutboxCursors& cursors) {
  return std::ranges::any_of(cursors,
                             [](const auto& each) { return each.second.has_dropped_hints; });
}

}  // namespace

Outbox::Outbox(uint64_t boot, storage::OutboxRows rows)
    : boot_(boot),
      life_(boot),
      first_page_(rows.first_page),
      next_page_(rows.next_page),
      sizes_(std::move(rows.sizes)),
      found_cursors_(std::move(rows.cursors)),
      lost_cursors_(rows.lost_cursors),
      last_hint_page_(rows.last_hint_page),
      has_unsent_hints_(last_hint_page_ > 0 || lost_cursors_ || AnyHasDroppedHints(found_cursors_)),
      has_unknown_receivers_(has_unsent_hints_),
      stored_{.cursors = found_cursors_, .passed = first_page_} {
  BeginLife();
}

void Outbox::BeginLife() { life_ = Random(life_).Next() | 1; }

wire::OutboxMark Outbox::Note(OpContext& context, storage::OutboxNote note) {
  if (open_verb_ && tail_.back().bytes >= kOutboxPageBytes) ClosePage(&context.effects);
  if (!open_verb_) {
    open_verb_ = context.effects.verbs.size();
    context.effects.verbs.emplace_back();
    tail_.push_back({.page = {.boot = boot_, .at = context.now}});
    ++next_page_;
  }
  if (note.is_hint) {
    last_hint_page_ = next_page_ - 1;
    has_unsent_hints_ = true;
  }
  TailPage& open = tail_.back();
  open.bytes += sizeof(note) + note.key.size();
  open.page.notes.push_back(std::move(note));
  return {.life = life_, .page = next_page_ - 1};
}

void Outbox::NoteReplicated(OpContext& context, const wire::WriteRequest& request) {
  const auto note = [&](const std::string& key) {
    Note(context, {.key = key,
                   .life = request.outbox.life,
                   .page = request.outbox.page,
                   .is_hint = !request.hint_for.IsNone()});
  };
  note(request.key);
  for (const wire::KeyedRecord& each : request.more) note(each.key);
}

wire::OutboxMark Outbox::MarkForHint() const {
  return {.life = has_unsent_hints_ ? kLifeOfDeliveredHints : 0};
}

void Outbox::ClosePage(Effects* effects) {
  const uint64_t number = next_page_ - 1;
  std::string key = storage::OutboxPageKey(number);
  std::string value = storage::EncodeOutboxPage(number, tail_.back().page);
  sizes_.Add(number, key.size() + value.size());
  tail_bytes_ += tail_.back().bytes;
  effects->verbs[*open_verb_] = OutboxVerb(IdOfPage(number), std::move(key), std::move(value));
  open_verb_.reset();
}

std::optional<MonotonicTime> Outbox::TimeOf(const storage::OutboxPage& page) const {
  return page.boot == boot_ ? std::optional(page.at.monotonic) : std::nullopt;
}

storage::OutboxCursor Outbox::TakeCursor(ring::RegionId region) {
  const auto found = found_cursors_.extract(region.value);
  storage::OutboxCursor cursor = found ? found.mapped() : storage::OutboxCursor();
  cursor.page = std::max(cursor.page, first_page_);
  cursor.has_gap |= lost_cursors_;
  cursor.has_dropped_hints |= lost_cursors_;
  return cursor;
}

void Outbox::Complete(const storage::StoreResult& result) {
  if (result.id == kCursorsId) {
    if (result.record) stored_ = *std::move(storing_);
    storing_.reset();
    return;
  }
  const uint32_t at = static_cast<uint32_t>((result.id >> 32) - first_in_memory());
  tail_[at].state = result.record ? TailPage::State::kStored : TailPage::State::kFailed;
  has_failed_pages_ |= !result.record;
  if (tail_bytes_ > kOutboxTailBytesMax) DropTail(0);
}

void Outbox::DropTail(uint64_t passed) {
  while (!tail_.empty() && tail_.front().state == TailPage::State::kStored &&
         (first_in_memory() < passed || tail_bytes_ > kOutboxTailBytesMax)) {
    tail_bytes_ -= tail_.front().bytes;
    tail_.pop_front();
  }
}

void Outbox::StoreCursors(OpContext& context, const storage::OutboxCursors& cursors,
                          uint64_t passed) {
  const bool is_news = cursors != stored_.cursors || passed != stored_.passed;
  if (!is_news || storing_ || context.now.monotonic < store_at_) return;
  store_at_ = context.now.monotonic + kCursorsPeriod;
  storing_ = {.cursors = cursors, .passed = passed};
  context.effects.verbs.push_back(
      OutboxVerb(kCursorsId, storage::OutboxCursorsKey(), storage::EncodeOutboxCursors(cursors)));
}

void Outbox::Tick(OpContext& context, const storage::OutboxCursors& cursors) {
  // The cursor of a region that is gone must not pass to a later one with its id.
  found_cursors_.clear();
  lost_cursors_ = false;
  uint64_t passed = end();
  for (const auto& [region, cursor] : cursors) passed = std::min(passed, cursor.page);
  has_unsent_hints_ = HasHintsFrom(passed) || AnyHasDroppedHints(cursors);
  if (!has_unsent_hints_) {
    hint_receivers_.clear();
    has_unknown_receivers_ = false;
  }
  const bool writes_again = std::exchange(has_failed_pages_, false);
  for (size_t at = 0; writes_again && at < tail_.size(); ++at) {
    if (tail_[at].state != TailPage::State::kFailed) continue;
    const uint64_t number = first_in_memory() + at;
    if (number < passed) {
      tail_[at].state = TailPage::State::kStored;
      continue;
    }
    tail_[at].state = TailPage::State::kWriting;
    context.effects.verbs.push_back(OutboxVerb(IdOfPage(number), storage::OutboxPageKey(number),
                                               storage::EncodeOutboxPage(number, tail_[at].page)));
  }
  DropTail(passed);
  StoreCursors(context, cursors, passed);
  const uint64_t keep =
      std::min({stored_.passed, passed, first_in_memory(), first_page_ + kRemovedPagesMax});
  for (; first_page_ < keep; ++first_page_) {
    context.effects.verbs.push_back(
        OutboxVerb(kNobodyWaits, storage::OutboxPageKey(first_page_), {}));
  }
  sizes_.DropBefore(first_page_);
}

}  // namespace eddy::node

// What a record says of a key to those who know types: which type it has, and its elements. Each
// element is a field of the record (model/record/record.h):
//
//   type         field            value
//   string       none             bytes, or a number
//   hash         'h' name         bytes, or a number; may expire by itself
//   set          's' member       none
//   sorted set   'z' member       the score, a number
//   list         'l' position     bytes (model/types/structures/list_position.h)
//   hyperloglog  'p'              registers (model/types/structures/registers.h)
//   stream       'x' part         entries, groups and what they have read
//                                 (model/types/structures/stream.h)
//   any but a string   'e'        none; its expiry is that of the key
//   string       'o', 't'         notes (model/types/string_notes.h)
//   'H', 'S', 'Z', 'P'            blind additions (model/types/structures/blind_additions.h)
//
// Concurrent changes merge by field: additions to one number add up, of two values of one field the
// later shows, a removal takes what it has seen, registers join. Where replicas that were apart
// have made two types of one key, the first in the list above shows, and the next write ends the
// other. Of two expiries the later counts, and none at all most of all.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/contents.h"
#include "model/types/string_notes.h"
#include "model/types/structures/number.h"

namespace eddy::types {

// As Redis calls it; it has no name for a HyperLogLog.
std::string_view NameOf(Type type);
// kNone for any other name.
Type TypeNamed(std::string_view name);

// All that an edit depends on besides the record, so that it is a function.
struct EditTerms {
  lattice::Author author;
  uint64_t first_counter = 0;  // of the fresh dots
  uint64_t dots = 0;
  Timestamp timestamp;
  WallTime now;
  std::chrono::milliseconds ttl{0};  // of what gets no expiry of its own; zero: for ever
  uint64_t random = 0;
  bool last_writer_wins = true;  // and readers are shown no other of several plain values
  // A command is refused if it would drop one of several plain values.
  bool keeps_siblings = false;
  // The number of the round (model/record/round.h) that begins with this change; 0: it begins none.
  uint64_t new_round = 0;
  // Other nodes may write the key concurrently, and all of them read model/types/string_notes.h.
  bool writes_notes = false;
  // The horizon of those notes: a change of a string prevails over unseen plain SETs from before
  // this time. Zero: over none.
  Timestamp outranks_before = {};
  // The author's dots are placeholders, so nothing may refer to them (model/types/overlay.h).
  bool is_provisional = false;
  // An earlier command of the same transaction or script has looked at the key.
  bool has_read = false;
  // Invocations are recorded as in model/tables/receipts.h.
  bool writes_receipts = false;
  // A long string may get notes to save bytes, even if this key needs none.
  bool allows_notes = false;
  // The cluster's common format is wire::kFormatOfExactTypes at least.
  bool is_upgraded = false;
  // Changes whenever the key's leader may have lost one of its own writes. 0: streams record no
  // writers (model/types/structures/stream_writers.h).
  uint64_t tenure = 0;
  // A removal that could hide an addition from WATCH also writes the key's expiry again.
  // Only for a replicated log: elsewhere it could override a concurrent EXPIRE.
  bool marks_removals = false;
  // The record is mutable, and nobody reads it until the edit is finished.
  bool owns_record = false;
  // The record may lack what the key holds, so the command makes a blind addition
  // (model/types/structures/blind_additions.h). Requires IsAddition (model/types/command.h).
  bool is_blind = false;

  // Nobody sees such dots. They sort behind all others, so adding one moves no sibling.
  void MakeProvisional(ActorId unique) {
    author = {.actor = {.high = UINT64_MAX, .low = unique.low}, .history = {.begin = 1}};
    first_counter = 1;
    is_provisional = true;
  }
};

// For building a value in memory with the code of commands. Nothing expires, and the dots mean
// nothing, so the result must not be stored as it is.
inline constexpr EditTerms kScratchTerms{.author = {.actor = {.high = 0, .low = 1}, .history = {}},
                                         .first_counter = 1,
                                         .dots = UINT32_MAX,
                                         .timestamp = {},
                                         .now = WallTime::min()};

class BlindCollection;

class Elements {
 public:
  struct Element {
    std::string_view name;  // of a list: the position
    std::string_view value;
    double score = 0;
    WallTime expires_at = lattice::Sibling::kNever;

   private:
    friend class Elements;
    size_t place = kNone;  // of its first sibling
    size_t added = kNone;  // of the one that this edit has made
    size_t sum = kNone;    // of what this edit adds to that, or to what there was
    bool gone = false;
  };

  // To look at. Borrows the record.
  Elements(const lattice::Record& record, WallTime now);
  // To change as well. `beyond`: what the key has besides, which is not looked at
  // (model/types/chunks/chunked_key.h); `next_page`: of a walk over its elements (HSCAN) the next
  // cursor.
  Elements(const lattice::Record& record, const EditTerms& terms, const Contents& beyond = {},
           uint64_t next_page = 0);

  Type type() const { return type_; }
  WallTime now() const { return now_; }
  // Of the key.
  WallTime expires_at() const { return expires_at_; }
  // Of a key that is there no more: when it expired; nullopt: it has not.
  std::optional<WallTime> expired_at() const;
  size_t size() const { return size_ + unseen(); }
  // It has elements that All does not show, and Find does not find.
  bool has_more() const { return unseen() > 0; }
  size_t unseen() const { return beyond_.counts[type_]; }
  // When the first of the unseen elements expires. In the past: one has just expired.
  WallTime unseen_expiry() const { return beyond_.until; }
  // What a command on a stream does is right only if these entries are not among the unseen.
  void AskFor(const StreamRange& range) {
    if (has_more()) asked_for_.push_back(range);
  }
  std::span<const StreamRange> asked_for() const { return asked_for_; }
  const WriterSums& unseen_writers() const { return beyond_.writers; }
  // The same for pending entries, which `unseen` does not count.
  const PendingCounts& unseen_pending() const { return beyond_.pending; }
  void AskForPending(PendingRange range) {
    if (!beyond_.pending.empty()) asked_for_pending_.push_back(std::move(range));
  }
  std::span<const PendingRange> asked_for_pending() const { return asked_for_pending_; }
  // The same for the consumers that the command does not name.
  void AskForConsumers() { asked_for_consumers_ = true; }
  bool asked_for_consumers() const { return asked_for_consumers_; }
  // And for the one that it names, in case that has moved to a chunk.
  void AskForIdleConsumer() { asked_for_idle_consumer_ = true; }
  bool asked_for_idle_consumer() const { return asked_for_idle_consumer_; }
  // The entries that the command removes, and how many of them its caller removes unseen.
  struct Trim {
    std::optional<StreamRange> range;
    size_t unseen = 0;
  };
  Trim& trim() { return trim_; }
  uint64_t next_page() const { return next_page_; }
  // When any of what the record holds was written last.
  WallTime written_at() const;
  // About what the record takes in a store.
  size_t bytes() const;
  // Null: there is none. Of a string, the name is empty.
  const Element* Find(std::string_view name) const;
  // In the order of a list; otherwise about in that in which they came.
  std::vector<const Element*> All() const;
  // The first or the last of those of a list; null: there is none.
  const Element* End(bool left) const;
  // Of a list of which the view has only the matches of a search: the index of each of All in the
  // whole list. Borrowed.
  void SetListIndexes(std::span<const size_t> indexes) { list_indexes_ = indexes; }
  size_t ListIndexOf(size_t seen) const {
    return list_indexes_.empty() ? seen : list_indexes_[seen];
  }
  // The count of a HyperLogLog. Only the first call after a change reads the registers.
  int64_t Estimate() const;
  // Another one after each change, by whomever. Renew leaves it the same.
  uint64_t fingerprint() const;
  const lattice::Record& record() const { return record_; }
  // Of an edit.
  const EditTerms& terms() const { return *terms_; }
  bool is_edited() const { return terms_ != nullptr; }
  // Whether blind additions have begun the key, and no ordinary write has followed.
  bool is_unconfirmed() const { return is_unconfirmed_; }
  // As text, whole as long as no fraction was added.
  std::string_view text() const { return type_ == Type::kString ? elements_[0].value : ""; }
  // Of the string that the record holds; none once this edit has replaced it.
  lattice::Metadata metadata() const {
    const bool is_stored = type_ == Type::kString && string_ != nullptr && !cleared_;
    return is_stored ? string_->metadata.WithBlindMark(false) : lattice::Metadata();
  }

  // Changes. A key that is absent, or expired, begins anew. Elements stay where they are until
  // Finish. Each adds one fresh dot at most, and the first of a new key one more.

  // The command replaces the key whatever it holds, as a plain SET or DEL does. Call it first. Any
  // other change of a string is derived from the value that it has found.
  void Overwrite() { overwrites_ = !terms_->has_read; }
  // The whole key. `expires_at`: nullopt: as long as the bucket's values live.
  void SetString(std::string value, std::optional<WallTime> expires_at,
                 lattice::Metadata metadata = {});
  // The text, to be changed and given to SetString, which must follow. With EditTerms::owns_record
  // it is not copied, so that each SETBIT of a script does not cost the whole bitmap.
  std::string TakeText();
  // Of a collection of this type, which the key has, or which it becomes.
  void Set(Type type, std::string_view name, std::string value,
           WallTime expires_at = lattice::Sibling::kNever);
  // Makes room for so many calls of Set, and the key's expiry.
  void Reserve(size_t elements) { added_.reserve(elements + 1); }
  // Writes a member of a set or sorted set again, unchanged (model/types/renewal.h).
  void Renew(const Element* element);
  // Adds to a number: the string, or an element.
  void Add(Type type, std::string_view name, const Amount& amount);
  void Remove(const Element* element);
  void Clear();
  // Requires that there is a key.
  void Expire(WallTime expires_at);
  void ExpireField(const Element* field, WallTime expires_at);
  // Makes ordinary elements of all blind additions under their own dots, or removes them if they
  // are dropped. Requires a collection, and a dot for its expiry.
  void ConfirmBlindAdditions();
  // Ascending.
  std::span<const lattice::Dot> confirmed_in_place() const { return confirmed_in_place_; }
  // What ExpireField has changed without a new dot.
  std::span<const lattice::ExpiryChange> expiry_changes() const { return expiry_changes_; }
  // All that there was has gone, also what was not looked at.
  bool cleared() const { return cleared_; }
  // Whether a removal may have brought back an earlier revision (EditTerms::marks_removals).
  bool needs_removal_mark() const { return needs_removal_mark_; }

  // Makes the changes: `record` is the one that was borrowed.
  void Finish(lattice::Record* record);
  // Finish is to change nothing. Only it may follow.
  void Abandon();
  bool is_abandoned() const { return is_abandoned_; }

 private:
  static constexpr size_t kNone = SIZE_MAX;

  void Read();
  // Which siblings belong to the type that shows; the others are what the next write ends.
  // `empty`: the types of which there are no elements after all.
  void FindType(std::span<const bool> empty);
  // `blind`: the collection to read, if it is not an ordinary one.
  void ReadElements(char tag, const BlindCollection* blind = nullptr);
  void ReadBlindCollection();
  void ForgetElements();
  // A blind addition has seen none of the element's history, so times decide what it replaces.
  void HideOutdatedParts(Element* element);
  // The last sibling that has set the element; null: it has only increments.
  const lattice::Sibling* BaseOf(const Element& element) const;
  // What its siblings come to; false: it has expired.
  bool Resolve(Element* element);
  Amount TotalOf(const lattice::Sibling& part) const;
  Amount SumOfIncrements(const Element& element) const;
  // Where the element is in `slots_`, or would be.
  size_t SlotOf(std::string_view name) const;
  auto OrderOf(const Element* element) const;
  void TrimListOrder() const;
  void AddToListOrder(const Element* element);
  Element* Seek(std::string_view name) const;
  void Index(size_t element);

  StringOrigin origin() const;
  // A key that has notes keeps getting them, because a write without them could void them.
  bool WritesNotes() const { return terms_->writes_notes || has_notes_; }
  bool Derives() const { return WritesNotes() && terms_->last_writer_wins; }
  // Whether the string was written by the transaction or script that is running.
  bool IsStringProvisional() const;
  // Likewise, and by a plain SET. What follows it is then a part of that SET.
  bool ContinuesOverwrite() const;
  // The places of plain SETs that lose to the string now, but whose coordinators may still raise
  // them above it (node/quorum/overwrite.h). A derived change must not drop them.
  std::vector<size_t> UndecidedStrings() const;
  void AddNote(std::string_view field, std::string value, WallTime expires_at);
  void ExpireString(WallTime expires_at);

  bool IsBlindEdit() const { return terms_ != nullptr && terms_->is_blind; }
  // Writes an ordinary value in place of a blind one. It keeps the timestamp, so that a later blind
  // value still wins when its hint arrives.
  void ConfirmValue(Element* element);
  void MakeAddedBlind();

  void Begin(Type type);
  Element& Make(std::string_view name);
  lattice::Sibling& NewSibling(Type type, std::string_view name);
  // Replaces what this edit has made of the element before.
  lattice::Sibling& Put(Element* element, Type type);
  // What there is of it, also what this edit has made.
  void Drop(Element* element);
  bool NeedsRemovalMark(const Element& element) const;
  // A copy that lives as long as this.
  std::string_view Keep(std::string_view text);

  const lattice::Record& record_;
  const EditTerms* const terms_;
  const WallTime now_;
  Contents beyond_;
  const uint64_t next_page_ = 0;
  bool cleared_ = false;
  bool needs_removal_mark_ = false;
  bool is_abandoned_ = false;
  Type type_ = Type::kNone;
  WallTime expires_at_ = lattice::Sibling::kNever;
  const lattice::Sibling* string_ = nullptr;  // the winning one, also if it has expired
  bool has_notes_ = false;
  bool has_blind_ = false;
  bool is_unconfirmed_ = false;
  bool overwrites_ = false;

  // Most keys are small, and looked at for one command: their tables take no allocation.
  alignas(std::max_align_t) std::array<std::byte, 1024> room_;
  std::pmr::monotonic_buffer_resource arena_{room_.data(), room_.size()};
  std::pmr::deque<Element> elements_{&arena_};
  size_t size_ = 0;
  std::pmr::vector<size_t> next_{&arena_};  // by place: the next sibling of the same field
  // By the hash of a name: the element, counted from 1. Empty for a list, and for a few elements.
  std::pmr::vector<uint32_t> slots_{&arena_};
  std::pmr::vector<size_t> hidden_{&arena_};    // places
  std::pmr::vector<size_t> expiries_{&arena_};  // places
  std::pmr::vector<StreamRange> asked_for_{&arena_};
  std::vector<PendingRange> asked_for_pending_;
  bool asked_for_consumers_ = false;
  bool asked_for_idle_consumer_ = false;
  Trim trim_;
  std::span<const size_t> list_indexes_;
  // Of a long list, once an end was asked for: its elements in order, and some that are gone.
  mutable std::optional<std::deque<const Element*>> list_order_;
  mutable std::optional<int64_t> estimate_;

  std::pmr::vector<uint8_t> dropped_{&arena_};  // by place: whether it is; empty: none yet
  std::vector<lattice::Sibling> added_;
  std::pmr::vector<uint8_t> taken_back_{&arena_};  // of those
  size_t expiry_added_ = kNone;
  std::vector<lattice::ExpiryChange> expiry_changes_;
  std::pmr::vector<lattice::Dot> confirmed_in_place_{&arena_};
};

}  // namespace eddy::types

// What the elements of a stream say (model/types/elements.h). Each is named by a letter and what
// follows:
//
//   'i'                            last id, greatest id that was deleted, how many were ever added,
//                                  [writers]
//   'e' id salt [origin]           an entry: its fields and values, packed (base/text/words.h)
//   'g' group                      id that was delivered last, how many were read by then,
//                                  [position]
//   'c' group consumer             when it asked last, and when it was given something last
//   'p' group id                   an entry that a consumer has and has not acknowledged, [the
//                                  entry's writer]
//
// Ids are 16 bytes whose order is theirs, names of groups have their length before them. The salt
// keeps entries apart that two sides of a partition have given one id: both stay. Of what both
// sides say of 'i', 'g' and 'c' each figure is the greater one; of 'p' the later delivery counts.
// The parts in brackets are written only where replicas can diverge, from disk format 21 on
// (stream_writers.h, group_position.h). Without them, the last delivered id alone decides.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "model/types/elements.h"
#include "model/types/structures/group_position.h"
#include "model/types/structures/stream_id.h"
#include "model/types/structures/stream_writers.h"

namespace eddy::types {

std::string TextOf(StreamId id);
// "7-1", or "7": then the sequence is `missing`.
std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t missing);
// nullopt: there is none.
std::optional<StreamId> NextOf(StreamId id);
std::optional<StreamId> Before(StreamId id);

// Of the element.
std::string NameOfPending(std::string_view group, StreamId id);
std::string NameOfConsumer(std::string_view group, std::string_view consumer);

// What concurrent siblings of one element of a stream come to; `values`: at least one, the latest
// last.
std::string JoinStreamValues(std::string_view name, std::span<const std::string_view> values);

// A stream; what is changed is written to the elements at once. Borrows them. They may lack entries
// and pending entries (model/types/chunks/chunked_key.h): then they are told which ranges were
// asked for.
class Stream {
 public:
  using Element = Elements::Element;

  struct Entry {
    StreamId id;
    const Element* element;
  };
  struct Pending {
    std::string consumer;
    int64_t delivered_ms = 0;
    uint64_t deliveries = 0;
    uint64_t writer = 0;  // of its entry; 0: that has no origin
    const Element* element = nullptr;
  };
  struct Consumer {
    int64_t seen_ms = 0;
    int64_t active_ms = -1;  // never
    const Element* element = nullptr;
  };
  struct Group {
    StreamId last;
    std::optional<uint64_t> read;  // nullopt: nobody knows
    std::optional<GroupPosition> position = {};
    const Element* element = nullptr;
    std::map<std::string, Consumer, std::less<>> consumers = {};
    std::map<StreamId, Pending> pending = {};  // has only what AskFor was told for sure

    // The group has read all entries up to this id, and no others.
    void MoveTo(StreamId id);
  };

  enum class Part : uint8_t {
    kAll,
    kNoConsumers,  // Group::consumers stays empty, because idle ones pile up by the thousand
    kEnd,          // only for Add
  };

  // Requires that the key is a stream, or absent.
  explicit Stream(Elements* key, Part part = Part::kAll);

  bool exists() const { return key_.type() != Type::kNone; }
  StreamId last() const { return last_; }
  StreamId deleted_max() const { return deleted_max_; }
  uint64_t added() const { return added_; }
  size_t size() const { return entries_.size() + key_.unseen(); }
  // On average, roughly; never zero.
  size_t EntryBytes() const { return key_.bytes() / (size() + 1) + 1; }
  // Ascending, until the next change.
  std::span<const Entry> Range(const StreamRange& range) const;
  // Of the first entry of it; zero: there is none.
  StreamId IdOf(const StreamRange& range) const;
  const std::map<std::string, Group, std::less<>>& groups() const { return groups_; }
  // Null: there is none.
  Group* FindGroup(std::string_view name);
  // To be saved.
  Group NewGroup(StreamId last, std::optional<uint64_t> read) const;
  // A new one if there is none. Requires Part::kAll, or that the command's words after the key are
  // these two.
  Consumer ReadConsumer(std::string_view group, std::string_view name) const;
  // The command depends on these pending entries, and must say so before it reads a group's.
  void AskFor(PendingRange range) const { key_.AskForPending(std::move(range)); }
  // Of all pending entries of a group that is in groups(), asked for or not.
  PendingCounts::ByConsumer CountPending(std::string_view group) const;

  // The first entries up to the group's last id that it has not delivered, because they have
  // arrived later. Ascending.
  std::vector<Entry> LateEntries(const Group& group, size_t count) const;
  // The group's last id, or a lower one if a reader that continues from it would miss late entries.
  StreamId DeliveredUntil(const Group& group) const;
  // Requires the first of the group's undelivered entries, ascending. The caller saves the group.
  void NoteDeliveries(std::span<const Entry> entries, Group* group) const;

  // For a pending entry whose entry is missing: whether that may only be on its way here, as it can
  // in a large stream, where the two lie in different records. False if it has no origin.
  bool MayArrive(StreamId id, const Pending& pending) const;

  // Requires an id greater than last().
  void Add(StreamId id, std::span<const std::string_view> fields, Random* random);
  // Of each id that is there. Notes it, if it was a client who wanted just this one gone.
  size_t Delete(StreamId id);
  // Returns how many have gone.
  size_t Trim(const StreamRange& range);
  // The same, but it skips the entries that are referenced.
  size_t TrimUnreferenced(StreamRange range);
  // Like Trim, and removes their pending entries too.
  size_t TrimWithReferences(const StreamRange& range);
  // Whether some group has not read this id yet, or has not acknowledged it.
  bool IsReferenced(StreamId id) const;
  // Removes the pending entries of all groups for these ids, which are ascending.
  void RemoveReferences(std::span<const StreamId> ids);
  // `added` and `deleted_max`: as they were, if not given.
  void SetLast(StreamId last, std::optional<uint64_t> added, std::optional<StreamId> deleted_max);

  // Makes it, or writes what has changed in it.
  void Save(std::string_view name, const Group& group);
  void Save(std::string_view group, std::string_view name, const Consumer& consumer);
  void Save(std::string_view group, StreamId id, const Pending& pending);
  void Remove(const Element* element) { key_.Remove(element); }
  // False: there is no such group, or the entry is not pending in it.
  bool Acknowledge(std::string_view name, StreamId id);
  // Requires Part::kAll.
  void RemoveGroup(std::string_view name);

  // How many had been added when the one with this id was; nullopt: nobody knows any more.
  std::optional<uint64_t> AddedBy(StreamId id) const;
  // How many of the added entries the group has read, or has lost to trimming, by its own count.
  // nullopt: it has no count, or an entry ahead of it was deleted.
  std::optional<uint64_t> PassedBy(const Group& group) const;

 private:
  void Read(const Element* element);
  void AskForReferences(StreamId first, StreamId last) const;
  // Requires that they were asked for.
  bool HasReferences(const Entry& entry) const;
  uint64_t tenure() const { return key_.is_edited() ? key_.terms().tenure : 0; }
  // As in GroupPosition.
  uint64_t DifferenceOf(uint64_t writer) const;
  // Appends the origin to the name of a new entry.
  void AddOrigin(StreamId id, Random* random, std::string* name);
  void RemoveEntry(const Entry& entry);
  bool HasPendingWithin(StreamId first, StreamId last) const;
  // Forgets the other writers that have no entries left up to this one, which was removed, unless
  // MayArrive needs them.
  void ForgetWriters(StreamId removed);
  // Requires the start of what Range has returned for `range`. Returns its size.
  size_t RemoveEntries(const StreamRange& range, std::span<const Entry> gone);
  void SaveInfo();

  Elements& key_;
  StreamId last_;
  StreamId deleted_max_;
  uint64_t added_ = 0;
  StreamWriters writers_;
  WriterSums at_hand_;  // of all entries, seen or not; incomplete with Part::kEnd
  std::vector<Entry> entries_;
  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace eddy::types

// Runs commands on a collection that lies in several records (model/types/chunks/chunks.h), without
// all of them: it says which it lacks, and goes on when it has them. Commands see the elements that
// they reach for (model/types/reach.h), and how many others there are. What they change is taken
// apart again, into an edit of each record. Pure.
//
//   Run(command) ── nullopt: something is lacking ──▶ Add, or Count and Counted ──▶ Run again
//        │
//   cleared(): what else went with a collection that has ended: to be emptied too
//   Edits():   the rest is written
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash_index.h"
#include "base/limits.h"
#include "base/status.h"
#include "base/text/short_less.h"
#include "model/record/excerpt.h"
#include "model/record/record.h"
#include "model/types/chunks/chunk_book.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/chunks/chunk_summary.h"
#include "model/types/chunks/chunks.h"
#include "model/types/elements.h"

namespace eddy::types {

struct ListSearch;
struct Reach;

// As a command on such a key: what others have left of it is settled. Where the key is something
// else now, or has expired, its chunks are emptied; where they hold something that its own record
// does not know of, that shows again. Answers nothing.
inline constexpr std::string_view kTend = "EDDY.TEND";

class ChunkedKey {
 public:
  // A command that looks at all elements is refused where they are more than a client is shown.
  static constexpr size_t kWholeBytesMax = kRecordBytesMax;

  // Borrows the book, which is that of this key; null: it looks at one element by name, and at
  // nothing else. `terms`: as for an Overlay: dots that nobody sees.
  ChunkedKey(lattice::Record root, ChunkBook* book, const ChunkLimits& limits,
             const EditTerms& terms);
  ChunkedKey(ChunkedKey&&) = default;

  // Whether the book was what the last edit of the key has gone by.
  static bool IsCurrent(const ChunkBook& book, const lattice::Record& root);

  // Whether what its chunks hold is part of what a reader is shown, by the key's own record.
  static bool ShowsChunks(const lattice::Record& root, WallTime now);

  // The reply; nullopt: see `lacking`. Without a book also where it cannot tell, and then nothing
  // is lacking. The key as one command leaves it is what the next one finds.
  std::optional<std::string> Run(std::span<const std::string_view> words, uint64_t random);
  // All siblings in one record, whose context says nothing; nullopt: see `lacking`. kTooLarge
  // beyond kWholeBytesMax.
  std::optional<Result<lattice::Record>> Whole();
  // About `bytes` of its records, from the one with this number on. The key's own has the number 0.
  // Requires a book. nullopt: see `lacking`.
  struct Page {
    std::vector<const lattice::Record*> records = {};
    bool is_last = false;
  };
  std::optional<Page> ReadPage(uint64_t first, size_t bytes);
  // What can be said of the key without its elements; nullopt likewise.
  struct Outline {
    Type type = Type::kNone;
    WallTime expires_at = lattice::Sibling::kNever;
    size_t bytes = 0;
    Timestamp written_at;
  };
  std::optional<Outline> Show();
  // Nothing says that the key has chunks, and somebody has seen one.
  void Suspect();
  // The chunks hold no part of the key, so the first command empties them, even if it only reads.
  void DiscardChunks() { discards_chunks_ = true; }
  // Whether a command can make a collection so large that it gets chunks.
  static bool Grows(std::string_view command);
  static bool IsOfStreams(std::string_view command);
  // The chunks that this command names are noted as lacking, as far as they are and `reached` stays
  // within the limit.
  void Foresee(std::span<const std::string_view> words);

  struct Lacking {
    std::set<std::string> chunks;
    bool count = false;  // all that there are are to be counted
    bool order = false;  // and the order of a sorted set is to be made of them
    // Not empty: the order needs the members of all its deferred chunks, and this one is next.
    std::string to_order;

    bool any() const { return count || !chunks.empty() || !to_order.empty(); }
  };
  const Lacking& lacking() const { return lacking_; }
  // Whether those chunks lie so close together that it is best to read all from the first on.
  bool LacksDensely() const;
  // The chunks that were lacking for commands so far, by the book. Not those that are needed to
  // count right: no command could do without them.
  struct Reached {
    size_t chunks = 0;
    size_t bytes = 0;
  };
  const Reached& reached() const { return reached_; }
  // What a quorum holds of a chunk that was lacking. What it borrows stays until Edits.
  void Add(const std::string& chunk, lattice::Excerpt record);
  // The same, but only if the index is whole and has counted just the siblings of this record for
  // the chunk. Returns whether that is so.
  bool AddIfAsIndexed(const std::string& chunk, lattice::Excerpt record);
  // Of a chunk, in the order of their names; then that these were all.
  void Count(const std::string& chunk, const lattice::Record& record);
  void Count(const std::string& chunk, const ChunkSummary& summary);
  void Counted();
  // Takes the stored record of Lacking::to_order. The book keeps its members in any case.
  void Order(const lattice::Record& record);

  // Whether a copy or a range removal has needed more than ChunkLimits::slice_elements.
  bool is_sliced() const { return is_sliced_; }
  // Whether another command has named or changed more than half as many.
  bool is_bulk() const { return is_bulk_; }
  // Whether commands have handled more than a slice since the last NotePause.
  bool WantsPause() const { return ExceedsSlice(elements_since_pause_); }
  void NotePause() { elements_since_pause_ = 0; }
  // Whether the last command has changes left to make. They need no further chunk. The next command
  // and Edits make them first; `cleared`, `changed` and EditedChunks know only those made so far.
  bool has_slices() const { return !slices_.empty() || scattering_.has_value(); }
  // Requires has_slices.
  void RunSlice();

  // The elements of one chunk in the reply of EDDY.DUMP.
  struct DumpPart {
    Type type = Type::kNone;
    size_t elements = 0;
    std::string values;
    WallTime until = lattice::Sibling::kNever;  // the first of them expires
  };
  struct PreparedDump {
    std::map<std::string, DumpPart> parts;  // by chunk, as it has arrived
    bool may_have_duplicates = false;       // a chunk has differed from the index
  };
  // May be moved to a ChunkedKey that starts again with the same records.
  PreparedDump& prepared_dump() { return dump_; }

  // Of the elements that commands have added so far, and of the slices that are left.
  size_t bytes_added() const;
  // Chunks with what was removed that was never read.
  const std::set<std::string>& cleared() const { return cleared_; }
  // Whether a command has deleted or replaced the whole collection while it had chunks.
  bool was_deleted() const { return was_deleted_; }
  // Whether kTend has left chunks to empty for another one.
  bool has_expired_chunks() const { return has_expired_chunks_; }
  // The chunks that get an edit.
  std::set<std::string> EditedChunks() const;
  // Whether some command has changed the key, even if a later one has undone that.
  bool changed() const { return changed_ || !cleared_.empty(); }
  struct Edit {
    std::string chunk;  // empty: the key's own record
    ChunkEdit edit;
  };
  // What is to be done to each record, once. The book goes by it when it is kept.
  std::vector<Edit> Edits();
  // The edit of this chunk is made on these terms: the book knows it again by their dots, and says
  // of it what counting it anew would.
  void Minted(std::string_view chunk, const EditTerms& terms);

 private:
  struct Row {
    // Whole, but for a chunk of named elements of one type that is as it was booked. Of an element
    // all siblings are read, or none.
    lattice::Excerpt excerpt = {};
    Contents contents = {};                  // of all of it
    std::vector<lattice::Dot> dropped = {};  // of those that it came with
    std::vector<lattice::ExpiryChange> expiry_changes = {};
    std::vector<lattice::Dot> confirmed = {};
    size_t number = 0;  // in the order in which the rows were made

    const lattice::Record& record() const { return excerpt.record(); }
  };
  using Rows = std::map<std::string, Row, ShortLess>;  // by chunk
  // A sibling that a command sees.
  struct Seen {
    const lattice::Sibling* sibling;
    Rows::value_type* row;
  };
  // Of the key's own record, which every command looks into; made anew when that changes.
  struct RootIndex {
    std::vector<Seen> others;  // that are no elements, and consumers
    HashIndex names;           // the hashes of those that have one
    std::vector<Seen> ends;    // of a list: the first and the last
    uint64_t renewals = 0;     // by how much the fingerprints of its elements exceed their states
    bool is_ordered = false;   // its members were given to the order of the sorted set
  };
  struct Changes {
    std::vector<lattice::Dot> dropped = {};
    std::vector<lattice::Sibling> added = {};
    size_t bytes = 0;  // of those
    std::vector<lattice::ExpiryChange> expiry_changes = {};
    std::vector<lattice::Dot> confirmed = {};  // blind values, in place
  };
  // Not by address, on which the slices of a command must not depend.
  struct RowOrder {
    bool operator()(const Rows::value_type* a, const Rows::value_type* b) const {
      return a->second.number < b->second.number;
    }
  };
  using ChangesOf = std::map<Rows::value_type*, Changes, RowOrder>;
  // What a command has made of the view, on its way into the rows. First every added sibling gets
  // its row, and then the rows change.
  struct Scattering {
    bool cleared = false;  // all that was there before has gone
    bool has_pending_entries = false;
    size_t elements = 0;  // that are added, dropped or get another expiry
    std::vector<const lattice::Sibling*> added = {};  // in the view
    size_t placed = 0;                                // of those
    size_t bytes_left = 0;                            // of those that no row has yet
    ChangesOf changes = {};
  };

  const Row& root() const { return rows_.begin()->second; }
  // What there is, wherever it lies. Until the book is whole, what is here.
  Contents Total() const;
  // Null: it is not here, and is noted as lacking.
  Rows::value_type* Need(const std::string& chunk);
  // Likewise.
  bool HasAll(const std::set<std::string>& chunks);
  bool HasCounts();
  // By the book; 0 without one.
  size_t BytesIn(const std::string& chunk) const;
  // What a whole index has counted for the chunk; null unless that is just this record's siblings.
  const Contents* IndexedContents(const std::string& chunk, const lattice::Excerpt& record) const;
  void Add(const std::string& chunk, lattice::Excerpt&& record, const Contents* indexed);
  void Book(const std::string& chunk, const lattice::Record& record, const Contents& contents);
  // Reads all of it for that.
  void Recount(Rows::value_type* row);

  // --- Without the index or the order (chunked_counting.cc).

  bool MayRunUncounted(const Reach& reach) const;
  // On the elements that it names; nullopt: it needs the index after all.
  std::optional<std::string> RunUncounted(std::span<const std::string_view> words, uint64_t random,
                                          std::vector<Seen> seen);
  void CountElements(const std::string& chunk, const ChunkSummary& summary);
  // False from any of these: something is lacking.
  bool HasOrder();
  // Makes more members at the ends of the order known.
  bool ExtendOrder(AtEnds missing);
  // Finds the names of the book's suspects.
  bool NameSuspects();
  // Counts what other regions have changed, and finds the elements that they have added to one
  // record while this region added them to another.
  bool CountForeignChanges();
  // Notes the elements that a merge has added to the key's own record, as a chunk may hold them.
  void CheckMergedElements();
  void FindDuplicatesOf(const std::string& chunk);

  // --- Elements that lie in several records (chunked_doubles.cc).

  // Brings the book's doubled elements up to date. False: something is lacking.
  bool CheckDoubles();
  // Both take all siblings of one name, by dot.
  std::optional<DoubledElements::Element> DoubledOf(std::span<const Seen> parts) const;
  void DropOutlivingParts(std::span<const Seen> parts, ChangesOf* changes) const;
  // Of chunks in which all fields have expired, because the reaper cannot tell whether those are
  // doubled. Requires HasCounts. False: something is lacking.
  bool EmptyExpiredChunks();
  // `rows`: those that hold the checked names of these branches.
  void ReorderDoubles(std::span<Rows::value_type* const> rows, const std::set<uint32_t>& branches);
  // What the score order has under this record's name.
  std::vector<Ranked> MembersOnlyIn(const lattice::Record& record) const;
  // Completes the elements of which `seen` has a part. Requires that its rows are whole.
  bool GatherOtherParts(std::vector<Seen>* seen);

  // --- What a command sees (chunked_view.cc).

  // The elements that a command reaches for; false: something is lacking.
  bool Gather(const Reach& reach, uint64_t random, std::vector<Seen>* seen);
  struct Matches {
    std::vector<Seen> seen;
    std::vector<size_t> indexes;  // of the matches in the list, ascending
    bool is_too_far = false;      // the search would read more than kWholeBytesMax
  };
  // Reads a list from one end until the search is decided.
  bool GatherMatches(const ListSearch& search, Matches* matches);
  bool GatherAll(std::vector<Seen>* seen);
  bool GatherFewNames(std::span<const std::string_view> names, std::vector<Seen>* seen);
  bool GatherNames(std::span<const std::string_view> names, std::vector<Seen>* seen);
  static void GatherNamesIn(std::span<Rows::value_type* const> rows,
                            std::span<const std::string_view> names, std::vector<Seen>* seen);
  bool GatherEnds(size_t left, size_t right, std::vector<Seen>* seen);
  static void KeepEnds(size_t left, size_t right, std::vector<Seen>* list);
  // Keeps the stretch and the neighbours that LSET needs. Returns how many before it are left out.
  static size_t KeepStretch(size_t first, size_t count, std::vector<Seen>* list);
  bool GatherStretch(size_t first, size_t count, std::vector<Seen>* seen);
  bool GatherSome(size_t count, uint64_t random, std::vector<Seen>* seen);
  // The elements of this type with these ranks, which count the records one after the other.
  // Returns how many ranks were void, as a doubled element has only one that counts.
  std::optional<size_t> GatherDrawn(Type type, std::span<const uint64_t> ranks,
                                    std::vector<Seen>* seen);
  bool GatherPage(size_t count, uint64_t cursor, std::vector<Seen>* seen);
  template <class Wanted>
  bool GatherRows(const std::set<std::string>& chunks, bool with_root, std::vector<Seen>* seen,
                  Wanted wanted);
  const RootIndex& root_index();
  // Makes `view_` of them and RootIndex::others. If `consumer` is given, which is a
  // NameOfConsumer, a stream's other consumers are left out.
  void View(std::vector<Seen> seen, const std::optional<std::string>& consumer = std::nullopt);

  // --- Commands.

  bool Tend();
  // The reply of HGETALL and the like, if each element is one live sibling without increments
  // (chunked_listing.cc). Requires a book. nullopt: the command needs a view, or lacks chunks.
  std::optional<std::string> ListWithoutView(std::span<const std::string_view> words,
                                             const Contents& total);
  // On the view and the order of a sorted set; as Run.
  std::optional<std::string> RunByRanks(std::span<const std::string_view> words, uint64_t random);
  // Of a stream (chunked_stream.cc); as Run.
  std::optional<std::string> RunOnEntries(std::span<const std::string_view> words, uint64_t random);
  // Requires that its chunks are here.
  void GatherEntries(const StreamRange& range, std::vector<Seen>* seen);
  void GatherLastEntry(std::vector<Seen>* seen);
  Rows::value_type* PlaceOfEntry(StreamId id, const ChangesOf& changes);
  Rows::value_type* PlaceOfConsumer(const lattice::Sibling& added, const ChangesOf& changes);
  // Moves the consumers to chunks if the key's own record has too many. Each returns with its next
  // command, so only the idle ones stay there. False: something is lacking.
  bool MoveConsumers();
  // Of its pending entries (chunked_pending.cc). The siblings that these chunks, which are here,
  // and the key's own record hold, by field and dot.
  std::vector<Seen> PendingIn(const std::set<std::string>& chunks);
  // Requires that their chunks are here.
  void GatherPending(const std::set<PendingRange>& ranges, std::vector<Seen>* seen);
  bool ChunksPending() const;
  Rows::value_type* PlaceOfPending(std::string_view field, const ChangesOf& changes);
  // Of a pending entry that lies in several records only the latest delivery stays. False from
  // either: something is lacking.
  bool SettlePending();
  // Moves some to chunks if the key's own record has far too many, as version 0.1 leaves it.
  bool MovePending();
  // Of a view that a command has enlarged: the limit that refuses it, for people; nullopt: none.
  std::optional<std::string> WhyNoMore(const Elements& key) const;
  // Makes the changes of a command that has run on the view.
  void Finish(Elements* key);
  // Likewise, but very many changes are left for RunSlice. Until then the view must stay.
  void FinishInSlices(Elements* key);
  // Makes ordinary elements of the blind additions (model/types/structures/blind_additions.h),
  // which the index and the order know nothing of. False: something is lacking.
  bool ConfirmBlindAdditions();

  // --- Trims that leave whole chunks unread (chunked_trim.cc).

  // Both add chunks to `trimmed_`, and return the number of their elements.
  size_t SkipEntries(const StreamRange& range);
  // Of the first `count` elements in `chunks`, as long as `is_within(name, contents)`.
  template <class Chunks, class IsWithin>
  size_t SkipChunks(const Chunks& chunks, Type type, size_t count, IsWithin is_within);
  // For an LTRIM: reduces `reach`, and returns the command that removes the other elements. Empty:
  // it skips nothing.
  std::vector<std::string> SkipListEnds(std::span<const std::string_view> words, Reach* reach);
  void ClearTrimmed();

  // --- Commands on very many elements (chunked_slices.cc).

  bool ExceedsSlice(size_t elements) const;
  // A command names or changes so many elements. True: that makes it a bulk command.
  bool NoteElements(size_t elements);
  bool MayDumpByChunks(const Contents& total);
  void PrepareDump(const std::string& chunk, lattice::Excerpt record);
  // `seen`: the elements of the key's own record that belong among those of the chunk.
  DumpPart TakeDumpPart(const std::string& chunk, std::vector<Seen> seen);
  // As Run.
  std::optional<std::string> DumpByChunks();
  // The reply of an EDDY.LOAD; nullopt: it has to run at once.
  std::optional<std::string> LoadInSlices(std::span<const std::string_view> words);
  void LoadSlice(std::span<const std::string_view> words);
  // Of a ZREM of distinct members that exist. False: something is lacking.
  bool RemoveInSlices(std::span<const std::string_view> removal);
  void RemoveSlice(std::span<const std::string_view> words);
  void FinishSlices() {
    while (has_slices()) RunSlice();
  }

  // --- What they change (chunked_changes.cc).

  // Requires a key that is not abandoned.
  Scattering BeginScatter(Elements* key);
  // Handles about so many elements. True: the rows have all changes.
  bool Scatter(Scattering* scattering, size_t elements);
  // `kept`: siblings of the key's own record, ascending.
  void ClearAll(std::span<const lattice::Dot> kept = {});
  void ClearChunks();
  // Whether elements may get new dots that no client has asked for. Where another leader can remove
  // an element meanwhile, the copy would bring it back.
  bool MayMove() const { return !terms_.writes_notes; }
  // In a linearizable bucket: moves some elements to chunks if the key's own record has far too
  // many, as it may after an upgrade from 0.1. False: a chunk has to be fetched first.
  bool MoveElements();
  Rows::value_type* PlaceOf(const lattice::Sibling& added, bool cleared, const ChangesOf& changes);
  bool HasRoom(const Rows::value_type& row, size_t elements, const ChangesOf& changes) const;
  Rows::value_type* own_row() { return &*rows_.begin(); }
  Rows::value_type* RowOf(const std::string& chunk);
  void Change(Rows::value_type* row, Changes changes);
  void Mark();

  ChunkBook* book_;
  ChunkLimits limits_;
  EditTerms terms_;
  bool marks_removals_;  // as given; `terms_` has it for the current command
  unsigned levels_before_;
  unsigned levels_;
  size_t blind_siblings_;  // in the key's own record, as it came; 0 once they are confirmed
  bool discards_chunks_ = false;
  bool suspects_ = false;
  Rows rows_;
  size_t rows_made_ = 0;
  std::optional<RootIndex> root_index_;
  Lacking lacking_;
  Reached reached_;
  size_t bytes_added_ = 0;
  std::set<std::string> cleared_;
  std::set<std::string> trimmed_;              // that the current command is going to clear
  std::optional<DuplicateFinder> duplicates_;  // while chunks are counted
  bool changed_uncounted_ = false;
  bool checked_merges_ = false;
  bool moved_pending_ = false;
  bool moved_consumers_ = false;
  bool moved_elements_ = false;
  bool is_moving_ = false;
  bool changed_ = false;
  bool was_deleted_ = false;
  bool has_expired_chunks_ = false;

  bool is_sliced_ = false;
  bool is_bulk_ = false;
  size_t elements_since_pause_ = 0;
  std::optional<Scattering> scattering_;
  bool awaits_dump_ = false;
  PreparedDump dump_;
  std::vector<std::string> slices_;  // packed commands, the next one last
  std::string load_position_;        // empty before the first slice of a load

  lattice::Record view_;
  std::vector<std::pair<lattice::Dot, Rows::value_type*>> origins_;  // of its siblings
  Contents beyond_;                                                  // the view
  uint64_t next_page_ = 0;
  size_t skipped_ = 0;  // elements before the stretch of a list that the view lacks
};

}  // namespace eddy::types

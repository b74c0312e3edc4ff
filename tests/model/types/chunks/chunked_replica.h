// A replica of one key for the tests of large collections, with a leader that fetches its chunks.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/text/words.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/command.h"
#include "model/types/excerpt_edit.h"
#include "storage/records/record_codec.h"

namespace eddy::types {

using lattice::Record;
using Words = std::vector<std::string>;

inline constexpr WallTime kChunkedNow{std::chrono::milliseconds(1'000'000)};
inline constexpr ChunkLimits kFew{.elements = 4};

inline std::vector<std::string_view> Views(const Words& words) {
  return {words.begin(), words.end()};
}

// What one replica holds of the key, and the node that runs commands there.
class ChunkedReplica {
 public:
  explicit ChunkedReplica(uint64_t number, const ChunkLimits& chunk_limits = kFew)
      : limits(chunk_limits), actor_{.high = 0, .low = number} {}

  std::string Run(const Words& words, bool is_written = true) {
    return RunTurn({words}, is_written).front();
  }

  std::vector<std::string> RunTurn(const std::vector<Words>& commands, bool is_written = true) {
    if (!book_ || !(ChunkedKey::IsCurrent(*book_, rows[""]) || rows[""].siblings().empty())) {
      book_ =
          std::make_unique<ChunkBook>(std::to_string(actor_.low) + "." + std::to_string(++books_));
      book_->ExpectMerges();
      if (region) {
        book_->Rename(ChunkBook::IdIn(*region, books_));
        book_->FollowOtherRegions();
      }
    }
    ChunkedKey key(rows[""], book_.get(), limits, Terms(0));
    std::vector<std::string> replies;
    for (const Words& words : commands) {
      const uint64_t random = ++randoms_;
      std::optional<std::string> reply;
      while (!(reply = key.Run(Views(words), random)) && key.lacking().any()) Bring(&key);
      EXPECT_TRUE(reply.has_value());
      replies.push_back(reply.value_or(""));
    }
    if (!is_written) {
      book_->TakeBack();
      return replies;
    }
    for (; key.has_slices(); ++slices) key.RunSlice();
    for (const std::string& chunk : key.cleared()) {
      Record& record = rows[chunk];
      record.Delete(Record(record).context());
    }
    for (const ChunkedKey::Edit& edit : key.Edits()) {
      const std::string packed = PackChunkEdit(edit.edit);
      const auto change = *UnpackWords(packed);
      const EditTerms terms = Terms(DotsFor(change));
      counter_ += terms.dots;
      lattice::Excerpt excerpt = ExcerptOf(edit.chunk);
      EditChunk(change, terms, &excerpt);
      rows[edit.chunk] = excerpt.ReadAll();
      key.Minted(edit.chunk, terms);
      ++edits;
    }
    book_->Keep();
    return replies;
  }

  // On the key's own record alone, as for a small key or a blind addition.
  std::string RunOnOwnRecord(const Words& words, bool is_blind) {
    EditTerms terms = Terms(DotsFor(Views(words)));
    terms.is_blind = is_blind;
    counter_ += terms.dots;
    lattice::Excerpt excerpt = ExcerptOf("");
    std::string reply = EditExcerpt(Views(words), terms, &excerpt);
    rows[""] = excerpt.ReadAll();
    return reply;
  }

  const ChunkBook& book() const { return *book_; }
  bool has_doubles() const { return !book_->doubled().empty(); }
  Timestamp booked_written_at() const { return book_->totals().written_at; }

  // Every record for itself, some of them.
  void Join(const ChunkedReplica& other, Random* random) {
    book_.reset();
    for (const auto& [chunk, record] : other.rows) {
      if (random == nullptr || random->Chance(2, 3)) rows[chunk].Join(record);
    }
  }

  // Keeps later timestamps within the millisecond of their `now`.
  static void ResetClock() { last_tick = 0; }

  // As after a failover, and as when memory is short.
  void ForgetBook() { book_.reset(); }
  void ForgetOrder() {
    if (book_) book_->DropOrder();
  }

  ChunkLimits limits;
  WallTime now = kChunkedNow;
  std::chrono::milliseconds ttl{0};
  std::optional<uint8_t> region;
  bool writes_notes = false;  // as in an eventually consistent bucket
  bool allows_notes = false;
  uint64_t tenure = 0;
  bool marks_removals = false;
  std::map<std::string, Record> rows = {{"", Record()}};
  size_t reads = 0;
  size_t fetches = 0;  // rounds of reads
  size_t edits = 0;
  size_t bytes = 0;  // of the records that were read or written
  size_t counts = 0;
  size_t full_scans = 0;
  size_t slices = 0;  // that were left after the last reply of a turn

 private:
  EditTerms Terms(uint64_t dots) {
    return {
        .author = {actor_, {1}},
        .first_counter = counter_ + 1,
        .dots = dots,
        .timestamp = {(static_cast<uint64_t>(now.time_since_epoch().count()) << 16) + ++last_tick},
        .now = now,
        .ttl = ttl,
        .random = ++randoms_,
        .writes_notes = writes_notes,
        .allows_notes = allows_notes,
        .tenure = tenure,
        .marks_removals = marks_removals};
  }
  lattice::Excerpt ExcerptOf(const std::string& chunk) {
    const std::string& encoded = encoded_[chunk] = storage::EncodeRecord(rows[chunk]);
    bytes += encoded.size();
    return *storage::DecodeExcerpt(encoded);
  }
  void Bring(ChunkedKey* key) {
    ++fetches;
    if (key->lacking().count) {
      ++counts;
      for (const auto& [chunk, record] : rows) {
        if (chunk.empty()) continue;
        key->Count(chunk, *DecodeSummary(EncodeSummary(SummaryOfRecord(record))));
      }
      key->Counted();
    }
    if (!key->lacking().to_order.empty()) ++full_scans;
    while (!key->lacking().to_order.empty()) key->Order(rows[key->lacking().to_order]);
    for (const std::string& chunk : std::set<std::string>(key->lacking().chunks)) {
      key->Add(chunk, ExcerptOf(chunk));
      ++reads;
    }
  }

  const ActorId actor_;
  uint64_t counter_ = 0;
  uint64_t books_ = 0;
  uint64_t randoms_ = 0;
  inline static uint64_t last_tick = 0;
  std::unique_ptr<ChunkBook> book_;
  std::map<std::string, std::string> encoded_;  // which excerpts borrow
};

}  // namespace eddy::types

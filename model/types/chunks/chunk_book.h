// What the node that runs a key's commands knows of the key's chunks (model/types/chunks/chunks.h):
// what each holds in numbers, so that nobody has to read them all to count them, to find an end of
// a list, or to see that nothing is left. A memory only: whoever edits a key that has chunks writes
// the id of his book into the key's own record, so that another one sees that his own is out of
// date.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "model/types/contents.h"
#include "model/types/score_order.h"

namespace eddy::types {

class ChunkBook {
 public:
  using Chunks = std::map<std::string, Contents, std::less<>>;

  explicit ChunkBook(std::string id) : id_(std::move(id)) {}

  const std::string& id() const { return id_; }
  // All chunks were counted.
  bool whole() const { return whole_; }
  void BecomeWhole() {
    if (!std::exchange(whole_, true)) state_ = kept_state_ = totals_.state;
  }
  // Another one after each change of the chunks or expiry of a field. That of `totals` changes once
  // more when an element gets its real dot, after it was booked.
  uint64_t state() const { return chunks_.empty() ? 0 : state_ + totals_.counts[Type::kHash]; }
  void NoteChange() { state_ += uint64_t{1} << 32; }

  // Those that hold something.
  const Chunks& chunks() const { return chunks_; }
  const Contents& totals() const { return totals_; }
  // Of a sorted set. What the key's own record holds is set by whoever is about to look at it.
  ScoreOrder& order() { return order_; }
  // About what it takes.
  size_t bytes() const { return 200 * (chunks_.size() + 1) + order_.bytes(); }
  // Names of elements that lie in several chunks, as replicas that were apart have made them.
  std::set<std::string>& doubled() { return doubled_; }
  // Those in which elements have expired since they were counted.
  std::vector<std::string> Outdated(WallTime now) const;

  // Chunks of a stream that hold all its entries of that range, and few others.
  std::set<std::string> ChunksOf(const StreamRange& range) const;

  void Set(const std::string& chunk, const Contents& contents);
  // What was set since the last Keep is as it was; or it stays.
  void TakeBack();
  void Keep() {
    before_.clear();
    kept_state_ = state_;
    order_.Keep();
  }

 private:
  void Replace(const std::string& chunk, const Contents& contents);
  // Whether it reaches into the next one is noted anew.
  void NoteOverlap(Chunks::const_iterator chunk);

  const std::string id_;
  bool whole_ = false;
  uint64_t state_ = 0;
  uint64_t kept_state_ = 0;
  Chunks chunks_;
  Contents totals_;
  ScoreOrder order_;
  std::set<std::string> expiring_;  // those with elements that do
  std::set<std::string> doubled_;
  // Of a stream: those with entries that belong to a later chunk, which another replica began.
  std::set<std::string> overlapping_;
  std::vector<std::pair<std::string, Contents>> before_;
};

}  // namespace eddy::types

// How far a scan of a partition has come, for a summary of its rows that is built while they
// change. The summary covers the current rows before the cursor, and its owner applies their
// changes itself.
//
// A page may or may not show a change that was made while it was read. So changes ahead of the
// cursor are remembered until the next page, and are preferred to its rows. If there are too many,
// the most distant ones are forgotten, and the page counts only up to there. Every page therefore
// advances the cursor, at any rate of writes. Deterministic.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace eddy::storage {

inline constexpr size_t kScanChangesMax = 16 * 1024;

// `Row`: what the summary needs to know of a row, or of its absence.
template <class Row>
class ScanCursor {
 public:
  // Requires changes_max > 0.
  explicit ScanCursor(size_t changes_max) : changes_max_(changes_max) {}

  bool HasPassed(std::string_view key) const { return key < position_; }

  // Ignores a key that the cursor has passed.
  void NoteChange(std::string_view key, const Row& row) {
    if (HasPassed(key) || !IsBefore(key, horizon_)) return;
    changes_.insert_or_assign(std::string(key), row);
    if (changes_.size() > changes_max_) {
      horizon_ = std::move(changes_.extract(std::prev(changes_.end())).key());
    }
  }

  // Whether the page's row of this key belongs into the summary.
  bool Accepts(std::string_view key) const {
    return !HasPassed(key) && IsBefore(key, horizon_) && !changes_.contains(key);
  }

  // Ends a page that reaches up to `next` (empty: to the end), and calls `add(key, row)` for the
  // remembered rows in it. Returns the key from which the page must be read again, or nothing.
  // Afterwards the owner must note its staged writes again, because the next page could miss them.
  template <class Add>
  std::string Advance(std::string_view next, const Add& add) {
    std::string cut = std::exchange(horizon_, {});
    if (!IsBefore(cut, next)) cut.clear();
    const std::string_view end = cut.empty() ? next : cut;
    for (const auto& [key, row] : std::exchange(changes_, {})) {
      if (IsBefore(key, end)) add(key, row);
    }
    // A scan that several summaries share goes back for the one that is furthest behind.
    if (end > position_) position_ = end;
    return cut;
  }

 private:
  static bool IsBefore(std::string_view key, std::string_view end) {
    return end.empty() || key < end;
  }

  size_t changes_max_;
  std::string position_;
  std::string horizon_;  // changes from this key on were forgotten; empty: none were
  std::map<std::string, Row, std::less<>> changes_;
};

}  // namespace eddy::storage

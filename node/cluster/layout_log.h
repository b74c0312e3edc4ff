// Who has ordered the layouts, when, and from where. The member
// that was ordered to make a change notes it once it is made. What members have noted joins as a
// set, of which the latest are kept. The log is for people, except that it also carries the
// hold of an upgrade. A value.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"

namespace eddy::cluster {

// Who wants a change of the cluster, and since when.
struct Orderer {
  std::string by;  // and from where; empty: it is not noted
  WallTime at;

  friend bool operator==(const Orderer&, const Orderer&) = default;
};

struct LayoutNote {
  uint64_t version = 0;  // of the layout that has the changes
  WallTime at;           // when they were ordered
  std::string by;
  std::vector<std::string> changes;  // in words

  friend auto operator<=>(const LayoutNote&, const LayoutNote&) = default;
};

class LayoutLog {
 public:
  static constexpr size_t kNotesMax = 100;
  // Of a note; what is more is counted.
  static constexpr size_t kChangesMax = 16;
  static constexpr size_t kTextBytesMax = 256;

  // By version.
  const std::set<LayoutNote>& notes() const { return notes_; }
  // The latest note with this change; null if there is none.
  const LayoutNote* Find(std::string_view change) const;
  // Whether later layouts have made half of the notes that would push this one out.
  bool IsAging(const LayoutNote& note) const;
  void Add(LayoutNote note);
  // True: some were new.
  bool Join(const LayoutLog& other);

  // Empty: nothing was noted. Otherwise
  //   format(varint, = 1) count(varint) note*
  //   note = version(varint) at(u64: ms) by(bytes) count(varint) change(bytes)*
  std::string Encode() const;
  // kCorruption unless it is what Encode() gives.
  static Result<LayoutLog> Decode(std::string_view bytes);

  friend bool operator==(const LayoutLog&, const LayoutLog&) = default;

 private:
  void KeepLatest();

  std::set<LayoutNote> notes_;
};

}  // namespace eddy::cluster

// The newest disk format that every member reads. A node writes records of a new format only once
// that is so. The number is stored, and stands for the members that have not been heard since, so
// that neither a restart nor a joining node lowers it. Pure.
//
//   row = format(u32)
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "ring/layout.h"

namespace eddy::cluster {

class CommonFormat {
 public:
  explicit CommonFormat(std::string_view row);

  // What a peer has said that it reads.
  void Note(NodeId peer, uint32_t format) { formats_[peer] = format; }
  // Call it when a peer was noted or the layout has changed.
  void Update(const ring::Layout& layout, NodeId self);
  // 0: not known.
  uint32_t value() const { return value_; }

  // The row to store, if it has changed and no write is under way. Report the end of that write.
  std::optional<std::string> NextRow();
  void RowWritten(bool done);

 private:
  std::map<NodeId, uint32_t> formats_;
  uint32_t value_;
  bool is_due_ = false;
  bool is_writing_ = false;
};

}  // namespace eddy::cluster

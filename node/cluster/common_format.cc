#include "node/cluster/common_format.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "storage/identity.h"

namespace eddy::cluster {

CommonFormat::CommonFormat(std::string_view row) : value_(ByteReader(row).U32()) {}

void CommonFormat::Update(const ring::Layout& layout, NodeId self) {
  uint32_t least = storage::kFormatVersion;
  for (const ring::Member& member : layout.members()) {
    if (member.id == self) continue;
    const auto said = formats_.find(member.id);
    least = std::min(least, said == formats_.end() ? value_ : said->second);
  }
  is_due_ |= std::exchange(value_, least) != least;
}

std::optional<std::string> CommonFormat::NextRow() {
  if (!is_due_ || is_writing_) return std::nullopt;
  is_due_ = false;
  is_writing_ = true;
  std::string row;
  AppendU32(&row, value_);
  return row;
}

void CommonFormat::RowWritten(bool done) {
  is_writing_ = false;
  is_due_ |= !done;
}

}  // namespace eddy::cluster

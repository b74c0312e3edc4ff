#include "model/tables/item_delta.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "model/tables/value.h"

namespace eddy::tables {

namespace {

// Is given consecutive pieces of the base, each with the piece of the target that replaces it.
class DeltaWriter {
 public:
  void AddValues(std::string_view base, std::string_view target, size_t depth) {
    auto ours = Value(base).attributes();
    auto theirs = Value(target).attributes();
    while (depth < kDepthMax && !ours.empty() && !theirs.empty()) {
      const int order = (*ours).name.compare((*theirs).name);
      if (order == 0) {
        const std::string_view from = (*ours).value.encoded();
        const std::string_view to = (*theirs).value.encoded();
        AddBytes(TakeThrough(&base, from), TakeThrough(&target, to));
        AddValues(from, to, depth + 1);
      }
      if (order <= 0) ++ours;
      if (order >= 0) ++theirs;
    }
    AddBytes(base, target);
  }

  std::string Take() { return std::move(delta_); }

 private:
  // Removes `part` from `whole`, and all before it, which it returns.
  static std::string_view TakeThrough(std::string_view* whole, std::string_view part) {
    const std::string_view before(whole->data(), part.data());
    whole->remove_prefix(before.size() + part.size());
    return before;
  }

  void AddBytes(std::string_view base, std::string_view target) {
    if (base == target) {
      copied_ += base.size();
      return;
    }
    const auto head = static_cast<size_t>(std::ranges::mismatch(base, target).in1 - base.begin());
    base.remove_prefix(head);
    target.remove_prefix(head);
    const auto ends = std::mismatch(base.rbegin(), base.rend(), target.rbegin(), target.rend());
    const auto tail = static_cast<size_t>(ends.first - base.rbegin());
    AppendVarint(&delta_, std::exchange(copied_, tail) + head);
    AppendVarint(&delta_, base.size() - tail);
    AppendBytes(&delta_, target.substr(0, target.size() - tail));
  }

  std::string delta_;
  size_t copied_ = 0;  // since the last step
};

}  // namespace

std::string MakeDelta(std::string_view base, std::string_view target) {
  DeltaWriter writer;
  writer.AddValues(base, target, 0);
  return writer.Take();
}

std::string ApplyDelta(std::string_view base, std::string_view delta) {
  std::string target;
  ByteReader source(base);
  for (ByteReader steps(delta); steps.ok() && !steps.AtEnd();) {
    target += source.Raw(steps.Varint());
    source.Raw(steps.Varint());
    target += steps.Bytes();
  }
  target += source.rest();
  return target;
}

}  // namespace eddy::tables

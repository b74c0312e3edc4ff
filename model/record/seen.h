// What somebody has been shown of a key, without the values: enough to tell whether a replica is
// behind that. It is how a session keeps from going back (docs/concepts/consistency.md#sessions).
//
// Invariant: `context` covers `there`.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::lattice {

struct Seen {
  // A key of which more siblings are there is not worth the bytes.
  static constexpr size_t kThereMax = 4096;

  CausalContext context;  // all writes that were seen
  CausalContext there;    // those of them that nothing had replaced

  static Seen Of(const Record& record);

  // Whether a reader who is shown this record sees no less, and nothing again that was gone.
  bool IsIn(const Record& record) const;
  // What somebody knows who has seen both.
  void Join(const Seen& other);

  // format(1 byte, = 1) context there. Empty where more than kThereMax are there.
  std::string Encode() const;
  // kInvalidArgument for anything that Encode does not write.
  [[nodiscard]] static Result<Seen> Decode(std::string_view encoded);

  friend bool operator==(const Seen&, const Seen&) = default;
};

}  // namespace eddy::lattice

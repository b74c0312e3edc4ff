// Commands on one record, one after the other, each on what those before have left: of a
// transaction, a script, or whoever else has several. Most of them share one view of the record, so
// that ten thousand additions to a key do not read it ten thousand times.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/record.h"
#include "model/types/elements.h"

namespace eddy::types {

class EditSeries {
 public:
  // Borrows the record, which is up to date after Finish. Of `terms` those that are the same for
  // all: the author, his first fresh dot, the times.
  EditSeries(lattice::Record* record, const EditTerms& terms) : record_(record), terms_(terms) {
    terms_.dots = 0;
    terms_.owns_record = true;
  }
  EditSeries(const EditSeries&) = delete;
  EditSeries& operator=(const EditSeries&) = delete;

  // The reply of a command, which looks or edits. Requires a known command.
  std::string Run(std::span<const std::string_view> words, uint64_t random);
  void Finish();
  // Whether the record has all changes.
  bool is_finished() const { return !changed_; }
  // As in Elements, of all commands. Complete after Finish.
  const std::vector<lattice::ExpiryChange>& expiry_changes() const { return expiry_changes_; }

 private:
  lattice::Record* const record_;
  EditTerms terms_;
  std::unique_ptr<Elements> view_;  // with changes that are not in the record yet
  bool changed_ = false;
  std::vector<lattice::ExpiryChange> expiry_changes_;
};

}  // namespace eddy::types

#include "model/types/edit_series.h"

#include <algorithm>
#include <iterator>

#include "model/types/run.h"

namespace eddy::types {

std::string EditSeries::Run(std::span<const std::string_view> words, uint64_t random) {
  const bool shares = (FindCommand(words.front())->flags & Command::kSharesView) != 0;
  if (changed_ && !shares) Finish();
  if (!view_) view_ = std::make_unique<Elements>(*record_, terms_);
  if (MannerOf(words) == Manner::kLooks) {
    terms_.has_read = true;
    return RunOn(words, view_.get(), random);
  }
  terms_.dots += DotsFor(words);
  terms_.random = random;
  // A shared view cannot abandon one command's changes. Such a reply is no larger than the record.
  std::string reply =
      RunOn(words, view_.get(), random, nullptr, shares ? SIZE_MAX : kRecordBytesMax);
  changed_ = terms_.has_read = true;
  // A key that has ended begins anew.
  if (!shares || view_->size() == 0) Finish();
  return reply;
}

void EditSeries::Finish() {
  if (changed_) {
    view_->Finish(record_);
    std::ranges::copy(view_->expiry_changes(), std::back_inserter(expiry_changes_));
  }
  view_.reset();
  changed_ = false;
  terms_.first_counter += terms_.dots;
  terms_.dots = 0;
}

}  // namespace eddy::types

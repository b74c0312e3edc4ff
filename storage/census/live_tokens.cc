#include "storage/census/live_tokens.h"

#include <algorithm>

#include "storage/damage.h"

namespace eddy::storage {

namespace {

// token = slot | cell | place (16 bits) | rest
constexpr unsigned kLiveCellBits = 13;
constexpr unsigned kLiveCellShift = 64 - kTokenRangeBits - kLiveCellBits;
constexpr unsigned kLivePlaceShift = kLiveCellShift - 16;
constexpr size_t kLiveCells = size_t{1} << kLiveCellBits;

size_t LiveCellOf(uint64_t token) { return (token >> kLiveCellShift) % kLiveCells; }

}  // namespace

void LiveTokens::Add(uint64_t token) {
  if (cells_.empty()) {
    cells_.resize(kLiveCells);
    slot_ = TokenRangeOf(token);
  }
  is_exact_ &= TokenRangeOf(token) == slot_;
  Cell& cell = cells_[LiveCellOf(token)];
  const auto place = static_cast<uint16_t>(token >> kLivePlaceShift);
  cell.first = cell.rows == 0 ? place : std::min(cell.first, place);
  cell.last = cell.rows == 0 ? place : std::max(cell.last, place);
  ++cell.rows;
  ++rows_;
}

void LiveTokens::Remove(uint64_t token) {
  if (cells_.empty() || cells_[LiveCellOf(token)].rows == 0) {
    is_exact_ = false;
    return;
  }
  --cells_[LiveCellOf(token)].rows;
  --rows_;
}

std::optional<std::vector<TokenSpan>> LiveTokens::Spans(TokenSpan within) const {
  if (!is_exact_) return std::nullopt;
  std::vector<TokenSpan> spans;
  if (rows_ == 0) return spans;
  size_t index = TokenRangeOf(within.first) == slot_ ? LiveCellOf(within.first) : 0;
  for (; index < kLiveCells && spans.size() < kSpansMax; ++index) {
    const Cell& cell = cells_[index];
    if (cell.rows == 0) continue;
    const uint64_t base = (slot_ << kLiveCellBits | index) << kLiveCellShift;
    const uint64_t first = base | uint64_t{cell.first} << kLivePlaceShift;
    const uint64_t last = base | (((uint64_t{cell.last} + 1) << kLivePlaceShift) - 1);
    const TokenSpan span{std::max(first, within.first), std::min(last, within.last)};
    if (span.first <= span.last) spans.push_back(span);
  }
  if (spans.size() == kSpansMax) spans.back().last = within.last;
  return spans;
}

}  // namespace eddy::storage

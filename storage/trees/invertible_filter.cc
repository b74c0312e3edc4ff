#include "storage/trees/invertible_filter.h"

#include <algorithm>
#include <bit>
#include <bitset>
#include <map>
#include <utility>

namespace eddy::storage {

namespace {

constexpr size_t kFilterCellsPerToken = 4;
constexpr size_t kFilterQuarterCells = InvertibleFilter::kBlockCells / kFilterCellsPerToken;
// Set in every token of a filter. The quotient of a cell with several tokens seldom has them all.
constexpr uint64_t kFilterCheckBits = 0xfff;
// x^64 = x^4 + x^3 + x + 1
constexpr uint64_t kFieldModulus = 0x1b;

uint64_t FieldProduct(uint64_t left, uint64_t right) {
  std::array<uint64_t, 16> multiples = {0, left};
  for (size_t i = 2; i < multiples.size(); i += 2) {
    const uint64_t half = multiples[i / 2];
    multiples[i] = (half << 1) ^ ((half >> 63) * kFieldModulus);
    multiples[i + 1] = multiples[i] ^ left;
  }
  uint64_t product = 0;
  for (int shift = 60; shift >= 0; shift -= 4) {
    const uint64_t carry = product >> 60;
    product = (product << 4) ^ (carry << 4) ^ (carry << 3) ^ (carry << 1) ^ carry;
    product ^= multiples[(right >> shift) & 15];
  }
  return product;
}

// By Euclid's extended algorithm. Requires value != 0.
uint64_t FieldInverse(uint64_t value) {
  if (value == 1) return 1;
  // The first step stands apart, because the modulus has 65 bits.
  int shift = std::countl_zero(value) + 1;
  uint64_t rest = kFieldModulus ^ (value << shift);
  uint64_t rest_factor = uint64_t{1} << shift;
  uint64_t value_factor = 1;
  while (rest != 1) {
    shift = std::countl_zero(value) - std::countl_zero(rest);
    if (shift < 0) {
      std::swap(rest, value);
      std::swap(rest_factor, value_factor);
      shift = -shift;
    }
    rest ^= value << shift;
    rest_factor ^= value_factor << shift;
  }
  return rest_factor;
}

struct FilterPlace {
  size_t block = 0;                                  // modulo the number of blocks
  std::array<size_t, kFilterCellsPerToken> cells{};  // within the block
};

// Tokens are mixed again, because those of a table or a hash tag share many bits.
FilterPlace FilterPlaceOf(uint64_t token) {
  uint64_t hash = (token ^ (token >> 30)) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ (hash >> 27)) * 0x94d049bb133111eb;
  hash ^= hash >> 31;
  FilterPlace place;
  for (size_t i = 0; i < kFilterCellsPerToken; ++i, hash /= kFilterQuarterCells) {
    place.cells[i] = i * kFilterQuarterCells + hash % kFilterQuarterCells;
  }
  place.block = hash;
  return place;
}

}  // namespace

void InvertibleFilter::Toggle(uint64_t token, const Digest& digest) {
  token |= kFilterCheckBits;
  const FilterPlace place = FilterPlaceOf(token);
  Digest* const block = &cells_[(place.block & (blocks() - 1)) * kBlockCells];
  for (const size_t cell : place.cells) __builtin_prefetch(&block[cell]);
  const Digest change{.high = FieldProduct(digest.low, token), .low = digest.low};
  for (const size_t cell : place.cells) block[cell] ^= change;
  sum_ ^= digest.low;
}

void InvertibleFilter::Add(InvertibleFilter other) {
  ShrinkTo(other.blocks());
  other.ShrinkTo(blocks());
  for (size_t i = 0; i < cells_.size(); ++i) cells_[i] ^= other.cells_[i];
  sum_ ^= other.sum_;
}

void InvertibleFilter::ShrinkTo(size_t blocks_max) {
  if (blocks() <= blocks_max) return;
  std::vector<Digest> fewer(blocks_max * kBlockCells);
  for (size_t i = 0; i < cells_.size(); ++i) fewer[i & (fewer.size() - 1)] ^= cells_[i];
  cells_ = std::move(fewer);
}

std::vector<Digest> InvertibleFilter::Part(uint32_t part) const {
  const size_t step = std::bit_floor(part);
  if (step > blocks()) return {};
  std::vector<Digest> cells(kBlockCells);
  for (size_t block = part - step; block < blocks(); block += step) {
    for (size_t i = 0; i < kBlockCells; ++i) cells[i] ^= cells_[block * kBlockCells + i];
  }
  return cells;
}

std::array<uint32_t, 2> InvertibleFilter::HalvesOf(uint32_t part) {
  return {part + std::bit_floor(part), part + 2 * std::bit_floor(part)};
}

std::optional<std::vector<TokenSpan>> InvertibleFilter::Differences(
    std::span<const Digest> ours, std::span<const Digest> theirs) {
  std::vector<Digest> cells(ours.begin(), ours.end());
  for (size_t i = 0; i < kBlockCells; ++i) cells[i] ^= theirs[i];
  // A token that passes the check by chance is found again later, and then cancels itself.
  std::map<uint64_t, uint64_t> sums;
  std::bitset<kBlockCells> tried;  // since the cell last changed
  size_t removed = 0;
  for (size_t i = 0; !tried.all() && removed < 2 * kBlockCells; i = (i + 1) % kBlockCells) {
    if (tried[i]) continue;
    tried.set(i);
    const Digest cell = cells[i];
    if (cell.low == 0) continue;
    const uint64_t token = FieldProduct(cell.high, FieldInverse(cell.low));
    const FilterPlace place = FilterPlaceOf(token);
    if ((~token & kFilterCheckBits) != 0 || place.cells[i / kFilterQuarterCells] != i) continue;
    for (const size_t other : place.cells) {
      cells[other] ^= cell;
      tried.reset(other);
    }
    sums[token] ^= cell.low;
    ++removed;
  }
  if (std::ranges::any_of(cells, [](const Digest& cell) { return cell != Digest(); })) {
    return std::nullopt;
  }
  std::vector<TokenSpan> spans;
  for (const auto& [token, sum] : sums) {
    if (sum != 0) spans.push_back({token & ~kFilterCheckBits, token});
  }
  return spans;
}

void InvertibleFilter::AppendTo(std::string* out) const {
  AppendVarint(out, blocks());
  AppendVarint(out, cells_.size() - static_cast<size_t>(std::ranges::count(cells_, Digest())));
  uint64_t gap = 0;
  for (const Digest& cell : cells_) {
    if (cell == Digest()) {
      ++gap;
      continue;
    }
    AppendVarint(out, std::exchange(gap, 0));
    AppendU64(out, cell.high);
    AppendU64(out, cell.low);
  }
}

std::optional<InvertibleFilter> InvertibleFilter::Read(ByteReader* reader) {
  const uint64_t blocks = reader->Varint();
  if (!std::has_single_bit(blocks) || blocks > kBlocksMax) return std::nullopt;
  InvertibleFilter filter(blocks);
  size_t next = 0;
  for (uint64_t left = reader->Varint(); left > 0 && reader->ok(); --left, ++next) {
    const uint64_t gap = reader->Varint();
    if (gap >= filter.cells_.size() - next) return std::nullopt;
    next += gap;
    Digest& cell = filter.cells_[next];
    cell.high = reader->U64();
    cell.low = reader->U64();
    if (next % kBlockCells < kFilterQuarterCells) filter.sum_ ^= cell.low;
  }
  if (!reader->ok()) return std::nullopt;
  return filter;
}

}  // namespace eddy::storage

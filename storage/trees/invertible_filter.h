// The digests of a Merkle tree's records in an invertible Bloom filter (Eppstein et al., "What's
// the Difference?"). The XOR of two replicas' filters holds only the tokens in which they differ,
// and names them if they are few enough, however many records are equal.
//
// A token's hash chooses a block, and one cell in each quarter of it. A cell has two sums over the
// field GF(2^64): `low` of the digests, and `high` of each digest times its token. Where one token
// is left in a cell, their quotient is that token, and removing it frees its other cells.
//
// Replicas exchange *parts*, which are as large as a block. Part 2^k + i is the XOR of the blocks
// whose number is i modulo 2^k, so part 1 has all tokens, and filters of different sizes can be
// compared. The hash and the field are part of the protocol and of the disk format. A plain value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/census/token_schedule.h"

namespace eddy::storage {

class InvertibleFilter {
 public:
  // A part names up to about 160 tokens.
  static constexpr size_t kBlockCells = 256;
  static constexpr size_t kBlockBytes = kBlockCells * sizeof(Digest);
  static constexpr size_t kBlocksMax = 256;
  static constexpr uint32_t kWholePart = 1;

  // Requires a power of two, up to kBlocksMax.
  explicit InvertibleFilter(size_t blocks) : cells_(blocks * kBlockCells) {}

  // As HashTree::Toggle.
  void Toggle(uint64_t token, const Digest& digest);
  // Toggles all that the other has, and shrinks to its size.
  void Add(InvertibleFilter other);
  // Requires a power of two. The filter is then as if it had always had so few blocks.
  void ShrinkTo(size_t blocks_max);

  size_t blocks() const { return cells_.size() / kBlockCells; }
  // Whether it has the same records as the tree with this root.
  bool Matches(const Digest& root) const { return sum_ == root.low; }
  // Empty if the filter has too few blocks for it. Requires part >= kWholePart.
  std::vector<Digest> Part(uint32_t part) const;
  // The two parts that share this one's tokens.
  static std::array<uint32_t, 2> HalvesOf(uint32_t part);

  // The tokens in which two parts differ, ascending; nullopt: there are too many. A span has 4,096
  // tokens, because their last bits serve as a check. Requires kBlockCells cells in each part.
  static std::optional<std::vector<TokenSpan>> Differences(std::span<const Digest> ours,
                                                           std::span<const Digest> theirs);

  // filter = block-count(varint) cell-count(varint) (gap(varint: empty cells before it) digest)*
  void AppendTo(std::string* out) const;
  // nullopt: malformed.
  static std::optional<InvertibleFilter> Read(ByteReader* reader);

 private:
  std::vector<Digest> cells_;
  uint64_t sum_ = 0;  // of all digests
};

}  // namespace eddy::storage

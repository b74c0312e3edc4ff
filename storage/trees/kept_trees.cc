#include "storage/trees/kept_trees.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/identity.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kHeadRow = "trees";
constexpr std::string_view kTreeRows = "trees/";
constexpr std::string_view kTreeRowsEnd = "trees0";  // '0' follows '/'

constexpr size_t kBatchBytes = size_t{1} << 20;

struct Head {
  uint64_t revision = 0;
  uint8_t partition_bits = 0;
  Digest replicas;

  friend bool operator==(const Head&, const Head&) = default;
};

void AppendDigest(std::string* out, const Digest& digest) {
  AppendU64(out, digest.high);
  AppendU64(out, digest.low);
}

Digest ReadDigest(ByteReader* reader) {
  const uint64_t high = reader->U64();
  return {.high = high, .low = reader->U64()};
}

Head HeadOf(const TreeKeeper& trees, uint64_t revision) {
  return {.revision = revision,
          .partition_bits = static_cast<uint8_t>(trees.options().partition_bits),
          .replicas = trees.options().replicas_digest()};
}

std::optional<Head> ReadHead(Engine* engine) {
  std::string row;
  const Result<Presence> presence = engine->Get(Space::kMeta, kHeadRow, Tier::kDisk, &row);
  if (presence != Presence::kFound || !UnsealRow(kHeadRow, &row).has_value()) return std::nullopt;
  ByteReader reader(row);
  Head head;
  head.revision = reader.U64();
  head.partition_bits = reader.U8();
  head.replicas = ReadDigest(&reader);
  if (!reader.AtEnd()) return std::nullopt;
  return head;
}

// Empty if all leaves are.
std::string EncodeLeaves(std::span<const Digest> leaves) {
  std::string encoded;
  const size_t count = leaves.size() - static_cast<size_t>(std::ranges::count(leaves, Digest()));
  if (count > 0) AppendVarint(&encoded, count);
  uint64_t gap = 0;
  for (const Digest& leaf : leaves) {
    if (leaf == Digest()) {
      ++gap;
      continue;
    }
    AppendVarint(&encoded, std::exchange(gap, 0));
    AppendDigest(&encoded, leaf);
  }
  return encoded;
}

// Reads `count` leaves of `size`, and calls `take(index, digest)` for each. False: malformed.
template <class Take>
bool ReadLeaves(ByteReader* reader, uint64_t count, size_t size, const Take& take) {
  for (uint64_t next = 0; count > 0 && reader->ok(); --count) {
    const uint64_t gap = reader->Varint();
    if (gap >= size - next) return false;
    take(static_cast<uint32_t>(next + gap), ReadDigest(reader));
    next += gap + 1;
  }
  return reader->ok();
}

void AppendTree(std::string* out, uint64_t n, const HashTree& tree) {
  const std::string leaves = EncodeLeaves(tree.leaves());
  if (leaves.empty()) return;
  AppendU8(out, static_cast<uint8_t>(n));
  // No tree is written with a count of 0, so that announces the rest of a longer name.
  if (n > UINT8_MAX) {
    AppendVarint(out, 0);
    AppendVarint(out, n >> 8);
  }
  *out += leaves;
}

std::string Encode(const TreeKeeper::Trees& trees) {
  std::string encoded;
  for (const auto& [n, tree] : trees) AppendTree(&encoded, n, tree);
  return encoded;
}

std::optional<TreeKeeper::Trees> Decode(std::string_view encoded) {
  TreeKeeper::Trees trees;
  ByteReader reader(encoded);
  while (reader.ok() && !reader.AtEnd()) {
    uint64_t n = reader.U8();
    uint64_t left = reader.Varint();
    if (left == 0) {
      n |= reader.Varint() << 8;
      left = reader.Varint();
    }
    HashTree& tree = trees[n];
    const auto take = [&](uint32_t leaf, const Digest& digest) { tree.Toggle(leaf, digest); };
    if (!ReadLeaves(&reader, left, HashTree::kLeaves, take)) return std::nullopt;
  }
  if (!reader.ok()) return std::nullopt;
  return trees;
}

std::string RowKey(uint32_t partition) { return fmt::format("{}{:04x}", kTreeRows, partition); }

Write SubtreesRow(const TreeKeeper& trees, uint32_t partition) {
  std::string row;
  for (const auto& [name, subtree] : trees.subtrees(partition)) {
    const std::string leaves = EncodeLeaves(subtree);
    if (leaves.empty()) continue;
    AppendVarint(&row, name.first);
    AppendVarint(&row, name.second);
    row += leaves;
  }
  std::string key = "sub" + RowKey(partition);
  SealRow(key, &row);
  return {Space::kMeta, std::move(key), std::move(row)};
}

// None if they cannot be read. A row of an earlier stop is harmless, because TreeKeeper::Restore
// checks that they add up.
TreeKeeper::Subtrees ReadSubtrees(Engine* engine, uint32_t partition, unsigned partition_bits) {
  const std::string key = "sub" + RowKey(partition);
  std::string row;
  const Result<Presence> presence = engine->Get(Space::kMeta, key, Tier::kDisk, &row);
  if (presence != Presence::kFound || !UnsealRow(key, &row)) return {};
  TreeKeeper::Subtrees subtrees;
  for (ByteReader reader(row); !reader.AtEnd();) {
    const uint64_t n = reader.Varint();
    const uint64_t leaf = reader.Varint();
    const uint64_t count = reader.Varint();
    std::vector<Digest> leaves(size_t{1} << SubtreeBits(partition_bits));
    const auto take = [&](uint32_t index, const Digest& digest) { leaves[index] = digest; };
    if (leaf >= HashTree::kLeaves || !ReadLeaves(&reader, count, leaves.size(), take)) return {};
    subtrees[{n, static_cast<uint32_t>(leaf)}] = std::move(leaves);
  }
  return subtrees;
}

}  // namespace

size_t AppendTreeRows(const TreeKeeper& trees, uint32_t partition, WriteBatch* batch) {
  Write write{Space::kMeta, RowKey(partition), Encode(*trees.Whole(partition))};
  SealRow(write.key, &*write.value);
  size_t bytes = batch->emplace_back(std::move(write)).value->size();
  if (!trees.subtrees(partition).empty()) {
    bytes += batch->emplace_back(SubtreesRow(trees, partition)).value->size();
  }
  return bytes + trees.filters().AppendRow(partition, batch);
}

Digest XorOfRoots(const TreeKeeper::Trees& trees) {
  Digest roots;
  for (const auto& [n, tree] : trees) roots ^= tree.root();
  return roots;
}

bool RestorePartition(Engine* engine, uint32_t partition, const Digest& roots, TreeKeeper* trees) {
  const std::string key = RowKey(partition);
  std::string row;
  const Result<Presence> presence = engine->Get(Space::kMeta, key, Tier::kDisk, &row);
  if (presence != Presence::kFound || !UnsealRow(key, &row)) return false;
  std::optional<TreeKeeper::Trees> whole = Decode(row);
  if (!whole || XorOfRoots(*whole) != roots) return false;
  trees->filters().Load(engine, partition);
  return trees->Restore(partition, *std::move(whole),
                        ReadSubtrees(engine, partition, trees->options().partition_bits));
}

static constexpr std::string_view kKeptChangesRow = "changes";

static Status KeepChanges(Engine* engine, std::string_view changes) {
  std::optional<std::string> row;
  if (!changes.empty()) {
    // It has a revision of its own, because the previous release keeps trees without touching it.
    AppendU64(&row.emplace(), engine->Revision() + 2);  // after this row and the trees' head
    row->append(changes);
    SealRow(kKeptChangesRow, &*row);
  }
  return engine->Write({Write{Space::kMeta, std::string(kKeptChangesRow), std::move(row)}},
                       Logging::kLogged);
}

std::string KeptChanges(Engine* engine, uint64_t revision) {
  std::string row;
  if (engine->Get(Space::kMeta, kKeptChangesRow, Tier::kDisk, &row) != Presence::kFound ||
      !UnsealRow(kKeptChangesRow, &row)) {
    return {};
  }
  ByteReader reader(row);
  return reader.U64() == revision ? std::string(reader.rest()) : std::string();
}

Status KeepTrees(Engine* engine, const TreeKeeper& trees, std::string_view changes) {
  WriteBatch batch;
  size_t bytes = 0;
  for (uint32_t partition = 0; partition < trees.size(); ++partition) {
    if (trees.Whole(partition) != nullptr) {
      bytes += AppendTreeRows(trees, partition, &batch);
    } else {
      // Where nothing is known now, there must be no older row either.
      batch.push_back({Space::kMeta, RowKey(partition), std::nullopt});
    }
    if (bytes < kBatchBytes && partition + 1 < trees.size()) continue;
    const Status written = engine->Write(batch, Logging::kLogged);
    if (!written.has_value()) return written;
    batch.clear();
    bytes = 0;
  }
  if (Status written = KeepChanges(engine, changes); !written) return written;
  const Head head = HeadOf(trees, engine->Revision() + 1);  // that of its own row
  std::string row;
  AppendU64(&row, head.revision);
  AppendU8(&row, head.partition_bits);
  AppendDigest(&row, head.replicas);
  SealRow(kHeadRow, &row);
  const Status written =
      engine->Write({Write{Space::kMeta, std::string(kHeadRow), std::move(row)}}, Logging::kLogged);
  return written.has_value() ? engine->Sync() : written;
}

std::optional<uint64_t> RevisionOfKeptTrees(Engine* engine) {
  return ReadHead(engine).transform([](const Head& head) { return head.revision; });
}

bool TreesAreKept(Engine* engine) { return RevisionOfKeptTrees(engine) == engine->Revision(); }

std::vector<uint32_t> RestoreTrees(Engine* engine, TreeKeeper* trees) {
  std::vector<uint32_t> restored;
  const std::optional<Head> head = ReadHead(engine);
  if (!head.has_value() || *head != HeadOf(*trees, head->revision)) return restored;
  // What was read before a failure is as good as if all had been.
  [[maybe_unused]] const Status scanned = engine->Scan(
      Space::kMeta, kTreeRows, kTreeRowsEnd, [&](std::string_view key, std::string_view stored) {
        uint32_t partition = 0;
        const std::string_view digits = key.substr(kTreeRows.size());
        std::from_chars(digits.begin(), digits.end(), partition, 16);
        std::string row(stored);
        if (partition >= trees->size() || RowKey(partition) != key || !UnsealRow(key, &row)) {
          return true;
        }
        if (auto whole = Decode(row)) {
          trees->filters().Load(engine, partition);
          auto subtrees = ReadSubtrees(engine, partition, trees->options().partition_bits);
          if (trees->Restore(partition, *std::move(whole), std::move(subtrees))) {
            restored.push_back(partition);
          }
        }
        return true;
      });
  return restored;
}

}  // namespace eddy::storage

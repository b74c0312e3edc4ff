#include "storage/trees/kept_trees.h"

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "storage/record_codec.h"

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

void AppendTree(std::string* out, uint64_t n, const HashTree& tree) {
  std::string leaves;
  uint64_t count = 0;
  uint64_t gap = 0;
  for (uint32_t inner = 0; inner < HashTree::kFan; ++inner) {
    for (const Digest& leaf : tree.LeavesOf(inner)) {
      if (leaf == Digest()) {
        ++gap;
        continue;
      }
      AppendVarint(&leaves, std::exchange(gap, 0));
      AppendDigest(&leaves, leaf);
      ++count;
    }
  }
  if (count == 0) return;
  AppendU8(out, static_cast<uint8_t>(n));
  // No tree is written with a count of 0, so that announces the rest of a longer name.
  if (n > UINT8_MAX) {
    AppendVarint(out, 0);
    AppendVarint(out, n >> 8);
  }
  AppendVarint(out, count);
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
    uint64_t next = 0;
    for (; left > 0 && reader.ok(); --left) {
      const uint64_t gap = reader.Varint();
      if (gap >= HashTree::kLeaves - next) return std::nullopt;
      tree.Toggle(static_cast<uint32_t>(next + gap), ReadDigest(&reader));
      next += gap + 1;
    }
  }
  if (!reader.ok()) return std::nullopt;
  return trees;
}

std::string RowKey(uint32_t partition) { return fmt::format("{}{:04x}", kTreeRows, partition); }

}  // namespace

Status KeepTrees(Engine* engine, const TreeKeeper& trees) {
  WriteBatch batch;
  size_t bytes = 0;
  for (uint32_t partition = 0; partition < trees.size(); ++partition) {
    // Where nothing is known now, there must be no older row either.
    Write write{Space::kMeta, RowKey(partition), std::nullopt};
    if (const TreeKeeper::Trees* whole = trees.Whole(partition)) {
      write.value = Encode(*whole);
      SealRow(write.key, &*write.value);
      bytes += write.value->size();
    }
    batch.push_back(std::move(write));
    if (bytes < kBatchBytes && partition + 1 < trees.size()) continue;
    const Status written = engine->Write(batch, Logging::kLogged);
    if (!written.has_value()) return written;
    batch.clear();
    bytes = 0;
  }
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

bool TreesAreKept(Engine* engine) {
  const std::optional<Head> head = ReadHead(engine);
  return head.has_value() && head->revision == engine->Revision();
}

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
          trees->Restore(partition, *std::move(whole));
          restored.push_back(partition);
        }
        return true;
      });
  return restored;
}

}  // namespace eddy::storage

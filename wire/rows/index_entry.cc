#include "wire/rows/index_entry.h"

#include <utility>

#include "base/bytes.h"
#include "base/hash.h"

namespace eddy::wire {

namespace {

std::string OwnerOfEntry(const lattice::Metadata::Term& term, size_t shard) {
  return term.is_ordered ? term.index + '#' + static_cast<char>('a' + shard)
                         : term.index + ':' + term.term;
}

}  // namespace

std::string IndexEntry::Position() const {
  std::string position;
  AppendSortPart(&position, term.term);
  AppendSortPart(&position, key);
  return position;
}

std::string IndexEntry::Name() const {
  std::string sort = Position();
  AppendBigEndian64(&sort, stamp.written_ms);
  AppendBigEndian64(&sort, stamp.random);
  const std::string owner = OwnerOfEntry(term, Hash64(key) % kOrderedIndexShards);
  return RowKey{.kind = RowKey::Kind::kEntry, .owner = owner, .sort = std::move(sort)}.Name();
}

std::optional<IndexEntry> IndexEntry::Parse(std::string_view name) {
  const auto row = RowKey::Parse(name);
  if (!row || row->kind != RowKey::Kind::kEntry) return std::nullopt;
  const size_t mark = row->owner.find_first_of(":#");
  std::string_view rest = row->sort;
  auto term = TakeSortPart(&rest);
  auto key = TakeSortPart(&rest);
  ByteReader reader(rest);
  const lattice::Metadata::Stamp stamp{reader.BigEndian64(), reader.BigEndian64()};
  if (mark == std::string_view::npos || !term || !key || key->empty() || !reader.AtEnd()) {
    return std::nullopt;
  }
  return IndexEntry{.term = {.index = std::string(row->owner.substr(0, mark)),
                             .term = *std::move(term),
                             .is_ordered = row->owner[mark] == '#'},
                    .key = *std::move(key),
                    .stamp = stamp};
}

std::vector<IndexEntry> EntriesOf(std::string_view key, const lattice::Metadata& metadata) {
  std::vector<IndexEntry> entries;
  const lattice::Metadata::Fields fields = metadata.Shown();
  entries.reserve(fields.terms.size());
  for (const auto& term : fields.terms) entries.push_back({term, std::string(key), fields.stamp});
  return entries;
}

std::vector<std::string> OwnersOfEntries(const lattice::Metadata::Term& term) {
  std::vector<std::string> owners(term.is_ordered ? kOrderedIndexShards : 1);
  for (size_t shard = 0; shard < owners.size(); ++shard) owners[shard] = OwnerOfEntry(term, shard);
  return owners;
}

SortRange EntriesWithTerms(const SortRange& terms) {
  return {.from = EscapeSort(terms.from), .end = EscapeSort(terms.end)};
}

}  // namespace eddy::wire

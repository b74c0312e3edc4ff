// The names of rows and index entries, a value's terms, and pages of rows. The first byte chooses.
//
// What is accepted reads the same after it is written again.
#include <string>

#include "base/check.h"
#include "base/rows/row_key.h"
#include "model/record/metadata.h"
#include "tests/fuzz/target.h"
#include "wire/rows/index_entry.h"
#include "wire/rows/row_page.h"

namespace eddy::fuzz {

namespace {

bool RunRowName(std::string_view input) {
  // The fuzzer would hardly find the prefix.
  const std::string name = std::string(kRowPrefix).append(input);
  CHECK(!DescribeKey(name).empty());
  if (const auto entry = wire::IndexEntry::Parse(name)) {
    const std::string again = entry->Name();
    CHECK(wire::IndexEntry::Parse(again) == entry);
  }
  const auto row = RowKey::Parse(name);
  if (!row) return false;
  const std::string again = row->Name();
  const auto reread = RowKey::Parse(again);
  CHECK(reread && reread->owner == row->owner && reread->sort == row->sort);
  return true;
}

bool RunRowPage(std::string_view input) {
  const auto page = wire::RowPage::Decode(input);
  const auto outline = wire::RowPage::OutlineOf(input);
  CHECK(page.has_value() == outline.has_value());
  if (!page) return false;
  CHECK(outline->rows == page->rows.size() && outline->next == page->next);
  const std::string again = page->Encode();
  const auto reread = wire::RowPage::Decode(again);
  CHECK(reread && reread->Encode() == again);
  return true;
}

bool RunTermsOfValue(std::string_view input) {
  const auto entries = wire::EntriesOf("key", lattice::Metadata(input));
  for (const wire::IndexEntry& entry : entries) CHECK(IsIndexEntry(entry.Name()));
  return !entries.empty();
}

bool RunRows(std::string_view input) {
  if (input.starts_with('n')) return RunRowName(input.substr(1));
  if (input.starts_with('p')) return RunRowPage(input.substr(1));
  return input.starts_with('t') && RunTermsOfValue(input.substr(1));
}

Inputs RowsSeeds() {
  const lattice::Metadata metadata({.content_type = "text/plain",
                                    .terms = {{.index = "email", .term = "ann@example.org"},
                                              {.index = "age", .term = "042", .is_ordered = true}},
                                    .stamp = {.written_ms = 1, .random = 2}});
  const std::string row = RowKey{.owner = "ann", .sort = std::string("a\0b", 3)}.Name();
  wire::ClientReply read{.context = "context"};
  read.siblings.emplace_back().metadata = metadata;
  const wire::RowPage page{.rows = {{.name = row, .read = read}, {.name = "bob", .term = "042"}},
                           .next = "next"};
  Inputs seeds = {"n" + row.substr(kRowPrefix.size()), "p" + page.Encode(),
                  "t" + std::string(metadata.encoded())};
  for (const wire::IndexEntry& entry : wire::EntriesOf("ann", metadata)) {
    seeds.push_back("n" + entry.Name().substr(kRowPrefix.size()));
  }
  return seeds;
}

}  // namespace

Target RowsTarget() { return {.name = "rows", .run = RunRows, .seeds = RowsSeeds}; }

}  // namespace eddy::fuzz

#include "server/api/rows/index_reader.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/rows/row_key.h"
#include "server/api/rows/page_builder.h"
#include "wire/rows/index_entry.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

namespace {

// The keys that one round of listings suggests, by their positions in the index.
class Candidates {
 public:
  explicit Candidates(bool reverse) : reverse_(reverse) {}

  void Take(const wire::RowPage& listing) {
    for (const wire::RowPage::Row& row : listing.rows) {
      auto entry = wire::IndexEntry::Parse(row.name);
      const bool ends_list = listing.next && &row == &listing.rows.back();
      if (!entry || (row.read && row.read->siblings.empty() && !ends_list)) continue;
      const std::string position = entry->Position();
      if (ends_list && (!end_ || (reverse_ ? position > *end_ : position < *end_))) end_ = position;
      found_.try_emplace(position, *std::move(entry));
    }
  }

  // Up to where every list is complete. nullopt: to the end of the range.
  const std::optional<std::string>& end() const { return end_; }

  // In the order of the page. The `term` of a row is its index's name, a colon and the term.
  std::vector<wire::RowPage::Row> Rows() const {
    std::vector<wire::RowPage::Row> rows;
    for (const auto& [position, entry] : found_) {
      if (end_ && (reverse_ ? position < *end_ : position > *end_)) continue;
      rows.push_back({.name = entry.key, .term = entry.term.index + ':' + entry.term.term});
    }
    if (reverse_) std::ranges::reverse(rows);
    return rows;
  }

 private:
  const bool reverse_;
  std::map<std::string, wire::IndexEntry> found_;
  std::optional<std::string> end_;
};

lattice::Metadata::Term TermOfCandidate(const wire::RowPage::Row& row) {
  const size_t colon = row.term.find(':');
  return {.index = row.term.substr(0, colon), .term = row.term.substr(colon + 1)};
}

bool HasItsTerm(const wire::RowPage::Row& row) {
  const lattice::Metadata::Term wanted = TermOfCandidate(row);
  return std::ranges::any_of(row.read->siblings, [&](const wire::ShownSibling& sibling) {
    return std::ranges::any_of(sibling.metadata.Shown().terms, [&](const auto& term) {
      return term.index == wanted.index && term.term == wanted.term;
    });
  });
}

// Each shard has about its share of the page, and the shortest list ends the round.
size_t EntriesToList(size_t wanted, size_t shards) {
  constexpr size_t kSpare = 8;
  return std::min<size_t>((shards > 1 ? 2 * wanted / shards : wanted) + kSpare,
                          wire::kListLimitMax);
}

}  // namespace

Task<wire::ClientReply> LookUp(RowHost* host, wire::ClientRequest request) {
  const auto& action = std::get<wire::RangeAction>(request.action);
  const bool is_ordered = host->buckets().Find(request.bucket).indexes.at(request.key);
  const std::vector<std::string> owners = wire::OwnersOfEntries(
      {.index = request.key, .term = action.range.from, .is_ordered = is_ordered});
  PageBuilder builder(host, &request);
  std::optional<std::string>& next = builder.page().next;
  SortRange rest = wire::EntriesWithTerms(action.range);
  if (!action.after.empty()) rest.AfterPrefix(action.after, action.reverse);
  for (;;) {
    std::vector<Future<wire::ClientReply>> listings;
    listings.reserve(owners.size());
    for (const std::string& owner : owners) {
      listings.push_back(builder.List(wire::RangeAction::Kind::kListEntries, owner, rest,
                                      EntriesToList(builder.rows_wanted(), owners.size())));
    }
    Candidates candidates(action.reverse);
    for (const Future<wire::ClientReply>& listed : listings) {
      wire::ClientReply reply = co_await listed;
      const std::optional<wire::RowPage> listing = builder.TakeListing(std::move(reply));
      if (!listing) co_return builder.Finish();
      candidates.Take(*listing);
    }
    std::vector<wire::RowPage::Row> rows = candidates.Rows();
    const auto adding = builder.Add(&rows, HasItsTerm);
    const size_t taken = co_await adding;
    next = candidates.end();
    if (taken < rows.size()) {
      const wire::RowPage::Row& last = rows[taken - 1];
      next = wire::IndexEntry{.term = TermOfCandidate(last), .key = last.name}.Position();
    }
    if (!next) break;
    rest.AfterPrefix(*next, action.reverse);
    if (rest.empty() || builder.IsOver()) break;
  }
  if (rest.empty()) next.reset();
  for (wire::RowPage::Row& row : builder.page().rows) row.term = TermOfCandidate(row).term;
  co_return builder.Finish();
}

}  // namespace eddy::server

#include "tests/simulator/rows/row_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "storage/records/key.h"
#include "wire/rows/index_entry.h"

namespace eddy::sim {

namespace {

// A value is its term, a colon and its number.
std::string TermOfRowValue(const std::string& value) { return value.substr(0, value.find(':')); }

std::set<std::string> RowValuesOf(const wire::ClientReply& read) {
  std::set<std::string> values;
  for (const wire::ShownSibling& sibling : read.siblings) values.insert(sibling.value);
  return values;
}

}  // namespace

void AddRowBuckets(node::BucketTable* buckets) {
  for (const std::string_view name : kRowBuckets) {
    node::BucketProperties properties{.sloppy = name != kRowBuckets.front(),
                                      .durability = storage::Durability::kSync};
    properties.indexes = {{"exact", false}, {"ordered", true}};
    CHECK(buckets->Set(std::string(name), properties).has_value());
  }
}

bool IsOfRowBucket(std::string_view key) {
  return std::ranges::count(kRowBuckets, storage::DecodeKey(key)->bucket) > 0;
}

wire::ClientRequest RowClients::RequestFor(size_t row,
                                           decltype(wire::ClientRequest::action) action) {
  const std::string owner = std::to_string(row % kRowsPerBucket / kRowsPerOwner);
  return {.bucket = std::string(kRowBuckets.at(row / kRowsPerBucket)),
          .key = RowKey{.owner = owner, .sort = std::to_string(row % kRowsPerOwner)}.Name(),
          .action = std::move(action)};
}

server::Future<Result<wire::ClientReply>> RowClients::Ask(wire::ClientRequest request,
                                                          std::function<void()> ended) {
  return setting_.calls->CallProcess<wire::ClientReply>(
      [request = std::move(request)](SimTables* process) { return process->rows().Serve(request); },
      std::move(ended));
}

server::Task<bool> RowClients::Write() {
  const size_t place = random_.Below(rows_.size());
  if (random_.Chance(1, 30)) {
    const Task<bool> deleting = DeleteRange(place);
    co_return co_await deleting;
  }
  Row& row = rows_[place];
  if (std::exchange(row.is_being_written, true)) co_return false;
  const auto reading = Ask(RequestFor(place, wire::GetAction{}));
  const Result<wire::ClientReply> read = co_await reading;
  const bool deletes = random_.Chance(1, 8);
  if (read) {
    // Most writes keep their term, which replaces an entry by one beside it.
    const uint64_t term = read->siblings.empty() || random_.Chance(1, 3)
                              ? random_.Below(kTerms)
                              : std::stoull(read->siblings.front().value);
    const std::string text = std::to_string(term);
    wire::PutAction put{
        .value = fmt::format("{}:{}", term, ++values_),
        .context = read->context,
        .metadata = lattice::Metadata({.terms = {{"exact", text}, {"ordered", text}}})};
    const bool expires = random_.Chance(1, 8);
    if (expires)
      put.expires_at = kWallAtStart +
                       std::chrono::ceil<std::chrono::seconds>(now().time_since_epoch()) +
                       std::chrono::seconds(1);
    wire::ClientRequest request = RequestFor(place, std::move(put));
    if (deletes) request.action = wire::DeleteAction{.context = read->context};
    // Its context limits it to what has been read, however late it runs.
    const size_t number = row.changes.size();
    row.changes.push_back({.lasting_term = deletes || expires ? std::nullopt : std::optional(term),
                           .began = now(),
                           .ended = now()});
    const auto writing = Ask(std::move(request));
    const Result<wire::ClientReply> written = co_await writing;
    if (written) {
      ++(*setting_.counters)["row_writes_done"];
      row.changes[number].acknowledged = now();
      for (const std::string& value : RowValuesOf(*read)) row.replaced.emplace(value, now());
    }
  }
  row.is_being_written = false;
  co_return true;
}

server::Task<bool> RowClients::DeleteRange(size_t row) {
  wire::RangeAction action{.kind = wire::RangeAction::Kind::kDelete};
  action.range.AtLeast(std::to_string(row % kRowsPerOwner));
  wire::ClientRequest request = RequestFor(row, action);
  request.key = std::string(OwnerOfKey(request.key));
  std::map<size_t, size_t> numbers;
  for (size_t each = row; each / kRowsPerOwner == row / kRowsPerOwner; ++each) {
    numbers[each] = rows_[each].changes.size();
    rows_[each].changes.push_back({.lasting_term = std::nullopt, .began = now()});
  }
  const auto deleting = Ask(std::move(request), [this, numbers] {
    for (const auto& [each, number] : numbers) rows_[each].changes[number].ended = now();
  });
  co_await deleting;
  co_return true;
}

server::Task<bool> RowClients::Read() {
  Query query{.bucket = random_.Chance(1, 4) ? 1U : 0U,
              .reverse = random_.Chance(1, 2),
              .limit = random_.Chance(1, 2) ? 100 : static_cast<uint32_t>(random_.Between(1, 3))};
  if (random_.Chance(1, 3)) query.owner = random_.Below(kOwners);
  query.is_exact = !query.owner && random_.Chance(5, 6);
  const uint64_t count = query.owner ? kRowsPerOwner : kTerms;
  query.least = random_.Below(count);
  query.greatest = query.is_exact ? query.least : random_.Between(query.least, count - 1);
  const Task<Result<Found>> running = Run(query);
  co_await running;
  co_return true;
}

server::Task<Result<RowClients::Found>> RowClients::Run(Query query) {
  using Kind = wire::RangeAction::Kind;
  wire::RangeAction action{.kind = query.owner ? Kind::kRead : Kind::kLookUp,
                           .reverse = query.reverse,
                           .limit = query.limit};
  action.range.AtLeast(std::to_string(query.least));
  action.range.AtMost(std::to_string(query.greatest));
  wire::ClientRequest request{.bucket = std::string(kRowBuckets.at(query.bucket)),
                              .key = query.owner      ? std::to_string(*query.owner)
                                     : query.is_exact ? "exact"
                                                      : "ordered"};
  const VirtualTime began = now();
  Found found;
  std::string last;
  do {
    request.action = action;
    const auto asking = Ask(request);
    const Result<wire::ClientReply> reply = co_await asking;
    if (!reply) co_return std::unexpected(reply.error());
    const wire::RowPage page = wire::RowPage::Decode(reply->result).value();
    NotePage(query, page, &last, &found);
    action.after = page.next.value_or("");
  } while (!action.after.empty());
  ++(*setting_.counters)[query.owner ? "row_ranges_done" : "look_ups_done"];
  if (query.bucket == 0 && !setting_.plan->regions) CheckFreshness(query, found, began);
  co_return found;
}

void RowClients::NotePage(const Query& query, const wire::RowPage& page, std::string* last,
                          Found* found) {
  for (const wire::RowPage::Row& row : page.rows) {
    const RowKey name = RowKey::Parse(row.name).value();
    const uint64_t bound = std::stoull(query.owner ? name.sort : row.term);
    const std::string position = row.term + row.name;
    if (bound < query.least || bound > query.greatest ||
        (!last->empty() && (query.reverse ? position >= *last : position <= *last))) {
      setting_.fail(
          fmt::format("ordered: a page shows {} out of its order or range", DescribeKey(row.name)));
    }
    *last = position;
    const std::set<std::string> values = RowValuesOf(*row.read);
    if (values.empty() ||
        (!query.owner && std::ranges::count(values, row.term, TermOfRowValue) == 0)) {
      setting_.fail(fmt::format("no-ghost: a page shows {}, which has no value with the term '{}'",
                                DescribeKey(row.name), row.term));
    }
    const size_t place = query.bucket * kRowsPerBucket +
                         std::stoull(std::string(name.owner)) * kRowsPerOwner +
                         std::stoull(name.sort);
    (*found)[{row.term, place}] = values;
  }
}

std::set<uint64_t> RowClients::LastingTerms(size_t row, VirtualTime since) const {
  const std::vector<Change>& changes = rows_[row].changes;
  const auto base =
      std::ranges::find_if(changes.rbegin(), changes.rend(),
                           [&](const Change& change) { return change.acknowledged < since; });
  if (base == changes.rend()) return {};
  std::set<uint64_t> terms;
  for (const Change& change : changes) {
    if (&change < &*base && change.ended <= base->began) continue;
    if (!change.lasting_term) return {};
    terms.insert(*change.lasting_term);
  }
  return terms;
}

void RowClients::CheckFreshness(const Query& query, const Found& found, VirtualTime began) {
  for (const auto& [where, values] : found) {
    for (const auto& [value, replaced_at] : rows_[where.second].replaced) {
      if (replaced_at >= began || !values.contains(value)) continue;
      setting_.fail(
          fmt::format("fresh: a page shows the replaced value {} of row {}", value, where.second));
    }
  }
  for (size_t row = 0; row < kRowsPerBucket; ++row) {
    const std::set<uint64_t> terms = LastingTerms(row, began);
    if (terms.empty() || (query.owner ? row / kRowsPerOwner != *query.owner : terms.size() > 1))
      continue;
    const uint64_t bound = query.owner ? row % kRowsPerOwner : *terms.begin();
    if (bound < query.least || bound > query.greatest) continue;
    ++(*setting_.counters)["rows_required"];
    if (found.contains({query.owner ? "" : std::to_string(bound), row})) continue;
    setting_.fail(
        fmt::format("complete: a {} lacks row {}", query.owner ? "range" : "look-up", row));
  }
}

server::Task<bool> RowClients::Repair() {
  using Kind = wire::RangeAction::Kind;
  const std::string owner =
      wire::OwnersOfEntries({"exact", std::to_string(random_.Below(kTerms))}).front();
  wire::ClientRequest request{.bucket = std::string(kRowBuckets.front()),
                              .key = owner,
                              .action = wire::RangeAction{.kind = Kind::kListEntries}};
  const auto listing = Ask(request);
  const Result<wire::ClientReply> listed = co_await listing;
  if (!listed) co_return false;
  std::vector<wire::RowPage::Row> entries = wire::RowPage::Decode(listed->result).value().rows;
  std::erase_if(entries,
                [](const auto& entry) { return entry.read && entry.read->siblings.empty(); });
  // Before every wrong clock of the simulator.
  request.action = wire::RangeAction{.kind = Kind::kRepair,
                                     .repair_before = kWallAtStart - std::chrono::days(365)};
  std::vector<server::Future<Result<wire::ClientReply>>> repairs;
  for (const wire::RowPage::Row& entry : entries) {
    request.key = random_.Chance(1, 4) ? wire::IndexEntry::Parse(entry.name)->key : entry.name;
    repairs.push_back(Ask(request));
  }
  for (const auto& repair : repairs) co_await repair;
  co_return true;
}

server::Task<std::string> RowClients::Unfinished() {
  // A region that is lost may take entries with it whose values have left.
  const bool may_lack_entries =
      setting_.plan->regions && setting_.plan->regions->change == RegionPlan::Change::kLose;
  for (size_t bucket = 0; bucket < kRowBuckets.size(); ++bucket) {
    std::map<Found::key_type, std::set<std::string>> wanted;
    for (size_t row = bucket * kRowsPerBucket; row < (bucket + 1) * kRowsPerBucket; ++row) {
      const auto reading = Ask(RequestFor(row, wire::GetAction{}));
      const Result<wire::ClientReply> read = co_await reading;
      if (!read) co_return "a row cannot be read: " + read.error().text;
      const std::set<std::string> values = RowValuesOf(*read);
      for (const std::string& value : values)
        wanted[{"", row}] = wanted[{TermOfRowValue(value), row}] = values;
      if (!may_lack_entries) continue;
      const auto repairing =
          Ask(RequestFor(row, wire::RangeAction{.kind = wire::RangeAction::Kind::kRepair}));
      co_await repairing;
    }
    for (const bool is_exact : {false, true}) {
      Found found;
      for (uint64_t part = 0; part < kOwners + (is_exact ? kTerms : 1); ++part) {
        Query query{.bucket = bucket,
                    .owner = part,
                    .greatest = kRowsPerOwner,
                    .reverse = is_exact,
                    .limit = 3};
        if (part >= kOwners)
          query = {.bucket = bucket,
                   .least = part - kOwners,
                   .greatest = is_exact ? part - kOwners : kTerms,
                   .is_exact = is_exact};
        const Task<Result<Found>> running = Run(query);
        Result<Found> shown = co_await running;
        if (!shown) co_return "a range or a look-up fails: " + shown.error().text;
        found.merge(*shown);
      }
      const auto [shown, read] = std::ranges::mismatch(found, wanted);
      if (shown == found.end() && read == wanted.end()) continue;
      const bool is_missing =
          shown == found.end() || (read != wanted.end() && read->first < shown->first);
      const auto& [term, row] = (is_missing ? read : shown)->first;
      co_return fmt::format("complete: a {} {} row {}, unlike a plain read",
                            term.empty() ? "range" : "look-up of " + term,
                            is_missing ? "lacks" : "shows", row);
    }
  }
  co_return "";
}

}  // namespace eddy::sim

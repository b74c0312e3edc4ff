#include "server/api/rows/index_writer.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "model/types/structures/number.h"
#include "node/routing/row_rules.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "wire/conditional_put.h"
#include "wire/context_token.h"
#include "wire/expiry.h"
#include "wire/named_quorum.h"
#include "wire/rows/index_entry.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

namespace {

using lattice::Metadata;

struct IndexedValue {
  Metadata metadata;
  WallTime expires_at;  // kNever: it never does
};

// A new stamp even for the same terms, because a concurrent write may be removing the old entries.
Metadata Stamped(RowHost* host, const node::BucketProperties& bucket, const Metadata& metadata) {
  Metadata::Fields fields = metadata.Shown();
  for (Metadata::Term term : std::exchange(fields.terms, {})) {
    const auto index = bucket.indexes.find(term.index);
    if (index != bucket.indexes.end()) term.is_ordered = index->second;
    fields.terms.insert(std::move(term));
  }
  const auto now = static_cast<uint64_t>(host->now().wall.time_since_epoch().count());
  fields.stamp = {.written_ms = now, .random = host->Draw()};
  return Metadata(fields);
}

// Stamps the request's terms, and returns its values that have some.
std::vector<IndexedValue> StampValues(RowHost* host, wire::ClientRequest* request) {
  std::vector<IndexedValue> values;
  if (const auto* const restore = std::get_if<wire::RestoreAction>(&request->action)) {
    const auto record = storage::DecodeRecord(restore->record).value_or(lattice::Record());
    for (const lattice::Sibling& sibling : record.siblings()) {
      if (sibling.metadata.has_terms()) values.push_back({sibling.metadata, sibling.expires_at});
    }
    return values;
  }
  const Metadata given(node::MetadataWrittenBy(*request));
  if (!given.has_terms()) return values;
  const node::BucketProperties& bucket = host->buckets().Find(request->bucket);
  IndexedValue& value = values.emplace_back(Stamped(host, bucket, given), lattice::Sibling::kNever);
  if (auto* const put = std::get_if<wire::PutAction>(&request->action)) {
    put->metadata = value.metadata;
    value.expires_at = put->expires_at;
  } else {
    std::string& packed = std::get<wire::EditAction>(request->action).words;
    const auto unpacked = UnpackWords(packed);
    std::vector<std::string_view> words(unpacked->begin(), unpacked->end());
    if (const auto ms = types::ParseInteger(words[wire::kExpiryWord])) {
      value.expires_at = *ms < 0 ? wire::kForEver : WallTime(std::chrono::milliseconds(*ms));
    }
    words[wire::kMetadataWord] = value.metadata.encoded();
    packed = PackWords(words);
  }
  if (value.expires_at == lattice::Sibling::kNever && bucket.ttl.count() > 0) {
    value.expires_at = host->now().wall + bucket.ttl +
                       std::chrono::ceil<std::chrono::milliseconds>(request->deadline);
  }
  return values;
}

Future<wire::ClientReply> WriteEntry(RowHost* host, const wire::ClientRequest& request,
                                     const wire::IndexEntry& entry, WallTime value_expires_at) {
  // The nodes' clocks differ, and the entry must outlive its value.
  constexpr std::chrono::minutes kLongerBy{1};
  const WallTime expires_at =
      value_expires_at < wire::kForEver - kLongerBy ? value_expires_at + kLongerBy : wire::kForEver;
  return host->Ask(PartOf(request, entry.Name(), wire::PutAction{.expires_at = expires_at}));
}

wire::ClientRequest ReadOfTerms(const wire::ClientRequest& request, std::string key) {
  return PartOf(request, std::move(key), wire::GetAction{.all_siblings = true, .values = false});
}

// The entries of the values in `before` that `after` has seen and lacks. A read that lacks a value
// without having seen it has only asked other replicas.
std::vector<wire::IndexEntry> ReplacedEntries(const wire::ClientRequest& request,
                                              const wire::ClientReply& before,
                                              const wire::ClientReply& after) {
  const auto seen_before = wire::DecodeContextToken(before.context, request.bucket, request.key);
  const auto seen_after = wire::DecodeContextToken(after.context, request.bucket, request.key);
  std::vector<wire::IndexEntry> entries;
  if (after.error || !seen_before || !seen_after || !seen_after->Covers(*seen_before))
    return entries;
  for (const wire::ShownSibling& old : before.siblings) {
    if (std::ranges::count(after.siblings, old.metadata, &wire::ShownSibling::metadata) > 0)
      continue;
    std::ranges::move(wire::EntriesOf(request.key, old.metadata), std::back_inserter(entries));
  }
  return entries;
}

// The entries that the bucket's present indexes should have for a sibling.
std::vector<wire::IndexEntry> DueEntries(const node::BucketProperties& bucket, std::string_view key,
                                         const wire::ShownSibling& sibling) {
  std::vector<wire::IndexEntry> due;
  for (wire::IndexEntry& entry : wire::EntriesOf(key, sibling.metadata)) {
    const auto index = bucket.indexes.find(entry.term.index);
    if (index == bucket.indexes.end()) continue;
    entry.term.is_ordered = index->second;
    due.push_back(std::move(entry));
  }
  return due;
}

wire::ClientReply Repaired(uint64_t entries) {
  return {.result = wire::RowPage{.changed = entries}.Encode()};
}

Task<wire::ClientReply> AddMissingEntries(RowHost* host, const wire::ClientRequest& request) {
  const auto reading = host->Ask(ReadOfTerms(request, request.key));
  const wire::ClientReply read = co_await reading;
  if (read.error) co_return read;
  uint64_t added = 0;
  for (const wire::ShownSibling& sibling : read.siblings) {
    const auto due = DueEntries(host->buckets().Find(request.bucket), request.key, sibling);
    for (const wire::IndexEntry& entry : due) {
      const auto checking = host->Ask(ReadOfTerms(request, entry.Name()));
      const wire::ClientReply there = co_await checking;
      if (there.error) co_return there;
      if (!there.siblings.empty()) continue;
      const auto writing = WriteEntry(host, request, entry, sibling.expires_at);
      const wire::ClientReply written = co_await writing;
      if (written.error) co_return written;
      ++added;
    }
  }
  co_return Repaired(added);
}

Task<wire::ClientReply> RemoveStrayEntry(RowHost* host, const wire::ClientRequest& request,
                                         const wire::IndexEntry& entry) {
  const WallTime written_at{std::chrono::milliseconds(entry.stamp.written_ms)};
  const bool is_young = written_at >= std::get<wire::RangeAction>(request.action).repair_before;
  const auto checking = host->Ask(ReadOfTerms(request, request.key));
  const wire::ClientReply there = co_await checking;
  if (there.error) co_return there;
  // The value of a young entry may still be on its way.
  if (there.siblings.empty() || is_young) co_return Repaired(0);
  // A write that has failed may be on one replica alone, and spread from there.
  const auto reading = host->Ask(ReadOfTerms(request, entry.key));
  const wire::ClientReply read = co_await reading;
  if (read.error) co_return read;
  for (const wire::ShownSibling& sibling : read.siblings) {
    const auto due = DueEntries(host->buckets().Find(request.bucket), entry.key, sibling);
    if (std::ranges::count(due, entry) > 0) co_return Repaired(0);
  }
  const auto removing =
      host->Ask(PartOf(request, request.key, wire::DeleteAction{.context = there.context}));
  const wire::ClientReply removed = co_await removing;
  if (removed.error) co_return removed;
  co_return Repaired(1);
}

}  // namespace

bool NeedsIndexWriter(const node::BucketTable& buckets, const wire::ClientRequest& request) {
  if (const auto* const restore = std::get_if<wire::RestoreAction>(&request.action)) {
    // The bucket's indexes may be restored after its keys.
    if (storage::HasMetadata(restore->record)) return true;
  } else if (request.restore_run != 0 && Metadata(node::MetadataWrittenBy(request)).has_terms()) {
    return true;
  }
  if (!buckets.has_indexes() || !request.IsWrite() || IsIndexEntry(request.key)) return false;
  // No other command replaces a value that has terms.
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  const std::string_view command = edit != nullptr ? FirstWord(edit->words) : "SET";
  const bool replaces = command == "SET" || command == "DEL" || command.starts_with("EDDY.");
  return replaces && !buckets.Find(request.bucket).indexes.empty();
}

Task<wire::ClientReply> WriteWithIndexes(RowHost* host, wire::ClientRequest request,
                                         std::function<void(const wire::ClientReply&)> written) {
  std::optional<Future<wire::ClientReply>> reading;
  if (!host->buckets().Find(request.bucket).indexes.empty()) {
    wire::ClientRequest read = ReadOfTerms(request, request.key);
    // So that it does not wait for replicas which the write can do without.
    std::get<wire::GetAction>(read.action).for_update = true;
    reading = host->Ask(std::move(read));
  }
  std::vector<Future<wire::ClientReply>> parts;
  for (const IndexedValue& value : StampValues(host, &request)) {
    for (const wire::IndexEntry& entry : wire::EntriesOf(request.key, value.metadata)) {
      parts.push_back(WriteEntry(host, request, entry, value.expires_at));
    }
  }
  wire::ClientReply reply;
  for (const Future<wire::ClientReply>& part : parts) {
    if (!reply.error) reply = co_await part;
  }
  wire::ClientReply before;
  const wire::ClientRequest read_after = ReadOfTerms(request, request.key);
  if (reply.error) {
    if (reply.error->code == Code::kUnknownOutcome) {
      reply.error = {Code::kUnavailable,
                     "nothing written: too few replicas have confirmed an index entry; try again"};
    }
  } else {
    if (reading) before = co_await *reading;
    const auto writing = host->Ask(std::move(request));
    reply = co_await writing;
  }
  if (written) written(reply);

  const auto has_terms = [](const wire::ShownSibling& old) { return old.metadata.has_terms(); };
  if (reply.error || std::ranges::none_of(before.siblings, has_terms)) co_return reply;
  const auto rereading = host->Ask(read_after);
  const wire::ClientReply after = co_await rereading;
  parts.clear();
  for (const wire::IndexEntry& entry : ReplacedEntries(read_after, before, after)) {
    parts.push_back(host->Ask(PartOf(read_after, entry.Name(), wire::DeleteAction{})));
  }
  // An entry that stays costs a look-up one read, until a repair removes it.
  for (const Future<wire::ClientReply>& part : parts) co_await part;
  co_return reply;
}

Task<wire::ClientReply> RepairIndexes(RowHost* host, wire::ClientRequest request) {
  request.quorum = {.r = wire::kAllReplicas, .pr = wire::kAllReplicas, .sloppy = false};
  const std::optional<wire::IndexEntry> entry = wire::IndexEntry::Parse(request.key);
  const auto repairing =
      entry ? RemoveStrayEntry(host, request, *entry) : AddMissingEntries(host, request);
  co_return co_await repairing;
}

}  // namespace eddy::server

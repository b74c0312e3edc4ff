#include "tools/backup/export/import.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <iterator>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/collection.h"
#include "model/types/reply.h"
#include "server/insight/settings/bucket_indexes.h"
#include "tools/backup/export/load_commands.h"
#include "tools/backup/export/shown_values.h"
#include "tools/backup/restore/record_parts.h"
#include "tools/backup/restore/returned_record.h"
#include "wire/context_token.h"
#include "wire/restore_request.h"

namespace eddy::tools {

namespace {

// No value of Eddy's expires before it (1973), and what is given in seconds does.
constexpr WallTime kMillisecondsFrom{std::chrono::milliseconds(100'000'000'000)};

Timestamp ToTimestamp(WallTime time) {
  return {static_cast<uint64_t>(time.time_since_epoch().count()) << 16};
}

// Whether the entry comes back as a record, and not by puts, which make values of strings alone and
// give them the time of now.
bool ComesBack(const Entry& entry) {
  return std::ranges::all_of(entry.values,
                             [](const auto& value) { return value.written_at != WallTime{}; }) ||
         std::ranges::any_of(entry.values, &Entry::Value::IsCollection);
}

// Large collections, which lie in chunks; siblings have none. What says when it was written comes
// back with that, unless it is too large for one record.
bool IsLoaded(const Entry& entry) {
  if (entry.values.size() != 1) return false;
  const Entry::Value& value = entry.values[0];
  if (value.collection.bytes() > kWrittenRecordBytesMax) {
    return value.collection.type != types::Type::kStream;
  }
  return value.written_at == WallTime{} && IsMadeByCommands(value.collection);
}

// What a collection says, whatever the order in which its elements came.
bool SameElements(const types::Collection& one, const types::Collection& other) {
  if (one.type != other.type || one.elements.size() != other.elements.size()) return false;
  if (one.type == types::Type::kList) return one == other;
  const auto sorted = [](const types::Collection& collection) {
    std::vector<const types::Collection::Element*> elements;
    for (const auto& element : collection.elements) elements.push_back(&element);
    std::ranges::sort(elements, {}, [](const auto* element) -> auto& { return element->name; });
    return elements;
  };
  return std::ranges::equal(sorted(one), sorted(other),
                            [](const auto* a, const auto* b) { return *a == *b; });
}

}  // namespace

Import::Import(ImportOptions options, Submit submit, Failed failed)
    : options_(std::move(options)),
      submit_(std::move(submit)),
      failed_(std::move(failed)),
      window_(options_.window, ByteWindow::kWrittenBytesMax) {}

bool Import::Ready() const { return window_.HasRoom() && held_ == nullptr && !gave_up(); }

Status Import::Settle(Entry* entry) const {
  if (!options_.into.empty()) entry->bucket = options_.into;
  for (const Entry::Value& value : entry->values) {
    if (value.IsCollection() && IsRowKey(entry->key)) {
      return eddy::Fail(Code::kInvalidArgument,
                        fmt::format("a row cannot be a {}: remove its \"sort\"",
                                    types::NameOf(value.collection.type)));
    }
    if (value.collection.bytes() > kRecordBytesMax && !IsLoaded(*entry)) {
      return eddy::Fail(Code::kTooLarge,
                        fmt::format("the {} has more than {} bytes: spread it over several keys",
                                    types::NameOf(value.collection.type), kRecordBytesMax));
    }
    if (value.expires_at == WallTime{} || value.expires_at >= kMillisecondsFrom) continue;
    const auto given = value.expires_at.time_since_epoch().count();
    return eddy::Fail(Code::kInvalidArgument,
                      fmt::format("\"expires_at_ms\" is in milliseconds, and {0} is in the year "
                                  "{1:%Y}: if you meant seconds, write {0}000",
                                  given, fmt::gmtime(static_cast<std::time_t>(given / 1000))));
  }
  if (options_.now) {
    const WallTime now = options_.now();
    std::erase_if(entry->values, [&](Entry::Value& value) {
      const bool had_elements = !value.collection.elements.empty();
      std::erase_if(value.collection.elements,
                    [&](const auto& element) { return element.expires_at <= now; });
      return value.expires_at <= now || (had_elements && value.collection.elements.empty());
    });
  }
  // Where the last writer wins, and for whoever looks at the siblings, the last one comes last.
  std::ranges::stable_sort(entry->values, {}, &Entry::Value::written_at);
  return {};
}

Status Import::SettleMetadata(Entry* entry) {
  const auto has_none = [](const Entry::Value& value) { return value.metadata.empty(); };
  if (std::ranges::all_of(entry->values, has_none)) return {};
  const BucketSettings& buckets = options_.buckets;
  const bool keeps_metadata = buckets.TextOf(entry->bucket, "metadata") != "false";
  const auto indexes = insight::ParseIndexes(buckets.TextOf(entry->bucket, "indexes"))
                           .value_or(insight::BucketIndexes());
  const auto now_ms = static_cast<uint64_t>(
      (options_.now ? options_.now() : WallTime()).time_since_epoch().count());
  bool drops_metadata = false;
  for (Entry::Value& value : entry->values) {
    // What is dropped whole need not be within the limits.
    if (!keeps_metadata && !value.metadata.has_terms()) {
      drops_metadata |= !std::exchange(value.metadata, {}).empty();
      continue;
    }
    auto fields = value.metadata.Read();
    if (!fields) return std::unexpected(fields.error());
    if (!keeps_metadata) {
      drops_metadata |= !fields->content_type.empty() || !fields->entries.empty();
      *fields = {.terms = std::move(fields->terms)};
    }
    for (lattice::Metadata::Term term : std::exchange(fields->terms, {})) {
      const auto index = indexes.find(term.index);
      // Where the user may not see the properties, the node refuses an unknown index.
      if (index == indexes.end() && buckets.known()) {
        ++counts_.without_index[{entry->bucket, term.index}];
        continue;
      }
      term.is_ordered = index != indexes.end() && index->second;
      fields->terms.insert(std::move(term));
    }
    // A node stamps a put, but leaves a record as it is.
    fields->stamp = {.written_ms = now_ms,
                     .random = Hash64(value.bytes, Hash64(entry->key, ++stamps_))};
    value.metadata = lattice::Metadata(*fields);
  }
  if (drops_metadata && counts_.without_metadata++ == 0)
    counts_.bucket_without_metadata = entry->bucket;
  return {};
}

void Import::Take(LineReader::Line line) {
  CHECK(Ready());
  if (line.text.find_first_not_of(" \t\r") == std::string::npos) return;
  Result<Entry> entry = ParseJsonLine(line.text, options_.bucket_default);
  if (!entry) return Fail(line, entry.error());
  Begin(std::move(line), *std::move(entry));
}

void Import::Take(uint64_t number, Entry entry) {
  CHECK(Ready());
  const Status fits = CheckKey(entry.bucket, entry.key);
  if (!fits) return Refuse(number, {entry.bucket, entry.key}, fits.error());
  Begin({.number = number, .text = {}}, std::move(entry));
}

void Import::Refuse(uint64_t number, ListedKey key, const Error& error) {
  const Entry named{.bucket = std::move(key.bucket), .key = std::move(key.key), .values = {}};
  // The cluster was not asked, so this says nothing about whether it answers.
  const uint64_t failures_in_row = failures_in_row_;
  Fail({.number = number, .text = FormatJsonLine(named)}, error);
  failures_in_row_ = failures_in_row;
}

void Import::Begin(LineReader::Line line, Entry entry) {
  const std::string source = entry.bucket;
  if (const Status settled = Settle(&entry); !settled) return Fail(line, settled.error());
  if (const Status kept = SettleMetadata(&entry); !kept) {
    // A source's key has no line that could be shown.
    if (line.text.empty()) return Refuse(line.number, {entry.bucket, entry.key}, kept.error());
    return Fail(line, kept.error());
  }
  if (entry.values.empty()) {
    counts_.expired++;
    return;
  }
  auto work = std::make_unique<Work>();
  work->line = std::move(line);
  work->entry = std::move(entry);
  work->bytes = work->entry.bytes();
  if (!options_.into.empty() && !claims_.Claim(work->entry.key, source)) {
    if (counts_.collisions++ == 0) counts_.first_collision = work->entry.key;
  }
  if (keys_.contains({work->entry.bucket, work->entry.key})) {
    held_ = std::move(work);
  } else {
    Start(std::move(work));
  }
}

// Whether a reader sees exactly this entry already.
bool Import::Holds(const std::vector<Entry::Value>& shown, const Entry& entry) const {
  const auto expires_alike = [&](WallTime one, WallTime other) {
    if (one == other) return true;
    constexpr WallTime kNever = lattice::Sibling::kNever;
    if (one == kNever || other == kNever) return false;
    return std::max(one, other) - std::min(one, other) <= options_.expiry_slack;
  };
  const auto is_there = [&](const Entry::Value& value) {
    return std::ranges::any_of(shown, [&](const Entry::Value& there) {
      const bool has_times = value.written_at != WallTime{} && !IsLoaded(entry);
      return (!has_times || there.written_at == value.written_at) && there.bytes == value.bytes &&
             there.metadata.WithoutStamp() == value.metadata.WithoutStamp() &&
             SameElements(there.collection, value.collection) &&
             expires_alike(there.expires_at, value.expires_at);
    });
  };
  return shown.size() == entry.values.size() && std::ranges::all_of(entry.values, is_there);
}

Result<bool> Import::IsDone(const Work& work, const wire::ClientReply& reply) {
  const auto shown = ShownValues(reply, options_.now ? options_.now() : WallTime{});
  if (!shown) return std::unexpected(shown.error());
  const bool holds = Holds(*shown, work.entry);
  if (holds) counts_.there++;
  return holds || options_.dry_run;
}

wire::ClientRequest Import::RequestFor(const Work& work) const {
  wire::ClientRequest request;
  request.bucket = work.entry.bucket;
  request.key = work.entry.key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  return request;
}

void Import::Start(std::unique_ptr<Work> work) {
  keys_.emplace(work->entry.bucket, work->entry.key);
  window_.Add(work->bytes);
  Read(std::move(work));
}

void Import::Clear(std::unique_ptr<Work> work) {
  // It would take the delete, and refuse the value.
  if (options_.buckets.Closed(work->entry.bucket)) {
    return Finish(std::move(work),
                  Error{Code::kInvalidArgument, "its bucket is closed: set closed=false first"});
  }
  wire::ClientRequest request = RequestFor(*work);
  request.action = wire::EditAction{PackWords(std::vector<std::string_view>{"DEL"})};
  work->is_cleared = true;
  submit_(std::move(request),
          [this, cleared = std::move(work)](const wire::ClientReply& reply) mutable {
            reply.error ? Finish(std::move(cleared), reply.error) : Read(std::move(cleared));
          });
}

void Import::Read(std::unique_ptr<Work> work) {
  const bool compares = ComesBack(work->entry) || options_.compares || options_.dry_run;
  if (options_.blind && !compares) {
    WriteNext(std::move(work), {});
    return;
  }
  wire::ClientRequest request = RequestFor(*work);
  // Else what is written over need not be known.
  request.action = compares ? wire::GetAction{.record = true} : wire::GetAction{.values = false};
  submit_(std::move(request),
          [this, compares, work = std::move(work)](wire::ClientReply reply) mutable {
            Replace(std::move(work), std::move(reply), compares);
          });
}

void Import::Replace(std::unique_ptr<Work> work, wire::ClientReply found, bool compares) {
  const bool is_loaded = IsLoaded(work->entry);
  // What is too large to be shown cannot be compared, but replaced.
  const bool is_hidden =
      !work->is_cleared && compares && found.error && found.error->code == Code::kTooLarge;
  if (found.error && !is_hidden) return Finish(std::move(work), found.error);
  if (compares) {
    const Result<bool> done = is_hidden ? options_.dry_run : IsDone(*work, found);
    if (!done) return Finish(std::move(work), done.error());
    if (*done) return Finish(std::move(work), std::nullopt);
  }
  if (is_loaded) {
    Load(std::move(work));
  } else if (is_hidden) {
    Clear(std::move(work));
  } else if (ComesBack(work->entry)) {
    Return(std::move(work), found);
  } else {
    WriteNext(std::move(work), std::move(found.context));
  }
}

void Import::WriteNext(std::unique_ptr<Work> work, std::string context) {
  wire::ClientRequest request = RequestFor(*work);
  Entry::Value& value = work->entry.values[work->written];
  // An entry without a line is kept whole, to be told if this fails.
  request.action =
      wire::PutAction{.value = work->line.text.empty() ? value.bytes : std::move(value.bytes),
                      .context = std::move(context),
                      .expires_at = value.expires_at,
                      .metadata = value.metadata};
  submit_(std::move(request),
          [this, work = std::move(work)](const wire::ClientReply& reply) mutable {
            if (reply.error) {
              Finish(std::move(work), reply.error);
              return;
            }
            work->written++;
            if (work->written == work->entry.values.size()) {
              Finish(std::move(work), std::nullopt);
            } else {
              // Siblings have not seen each other: the others are written with no context.
              WriteNext(std::move(work), {});
            }
          });
}

void Import::Return(std::unique_ptr<Work> work, const wire::ClientReply& reply) {
  const WallTime now = options_.now ? options_.now() : WallTime{};
  const auto seen = wire::DecodeContextToken(reply.context, work->entry.bucket, work->entry.key);
  if (!seen) return Finish(std::move(work), seen.error());
  const bool shows_text = !reply.siblings.empty() && !ShowsCollection(reply);
  if (types::ChunkLevels(*seen) > 0 && !shows_text && !work->is_cleared)
    return Clear(std::move(work));
  const std::chrono::milliseconds ttl = options_.buckets.TtlOf(work->entry.bucket);
  std::vector<lattice::Sibling> siblings;
  for (Entry::Value& value : work->entry.values) {
    const bool has_times = value.written_at != WallTime{};
    const bool says_nothing = value.expires_at == lattice::Sibling::kNever;
    const WallTime expires_at =
        !has_times && says_nothing && ttl.count() > 0 ? now + ttl : value.expires_at;
    const Timestamp written_at = ToTimestamp(has_times ? value.written_at : now);
    if (value.IsCollection()) {
      std::ranges::move(types::SiblingsOf(value.collection, expires_at, written_at),
                        std::back_inserter(siblings));
    } else {
      siblings.push_back({.dot = {},
                          .timestamp = written_at,
                          .expires_at = expires_at,
                          .value = std::move(value.bytes),
                          .metadata = value.metadata});
    }
  }
  const lattice::Record record = ReturnedRecord(*seen, std::move(siblings), now);
  work->parts = PartsOf(record, options_.part_bytes_max);
  work->condition = wire::RestoreCondition(record.context());
  SendPart(std::move(work));
}

void Import::Load(std::unique_ptr<Work> work) {
  const Entry::Value& value = work->entry.values[0];
  const std::chrono::milliseconds ttl = options_.buckets.TtlOf(work->entry.bucket);
  const bool says_nothing =
      value.written_at == WallTime{} && value.expires_at == lattice::Sibling::kNever;
  const WallTime expires_at =
      says_nothing && ttl.count() > 0 && options_.now ? options_.now() + ttl : value.expires_at;
  work->parts = LoadCommands(value.collection, expires_at);
  work->by_commands = true;
  SendPart(std::move(work));
}

void Import::SendPart(std::unique_ptr<Work> work) {
  wire::ClientRequest request = RequestFor(*work);
  std::string part = std::move(work->parts[work->written]);
  if (work->by_commands) {
    request.action = wire::EditAction{.words = std::move(part)};
  } else {
    request.action = wire::RestoreAction{.record = std::move(part)};
    request.seen = work->condition;
  }
  submit_(std::move(request),
          [this, work = std::move(work)](const wire::ClientReply& reply) mutable {
            std::optional<Error> error = reply.error;
            const auto answer = types::ReplyReader(reply.result).Next();
            if (!error && answer && answer->kind == types::ReplyKind::kError) {
              error = Error{Code::kInvalidArgument, std::string(answer->text)};
            }
            if (!error && ++work->written < work->parts.size()) return SendPart(std::move(work));
            Finish(std::move(work), error);
          });
}

void Import::Finish(std::unique_ptr<Work> work, const std::optional<Error>& error) {
  keys_.erase({work->entry.bucket, work->entry.key});
  window_.Remove(work->bytes);
  if (!error) {
    counts_.stored++;
    failures_in_row_ = 0;
  } else if (work->written > 0) {
    // Some of the siblings are there and some are not.
    FailWork(*work, {Code::kUnknownOutcome, error->text});
  } else {
    FailWork(*work, *error);
  }
  if (held_ != nullptr && !keys_.contains({held_->entry.bucket, held_->entry.key})) {
    Start(std::move(held_));
  }
}

void Import::FailWork(const Work& work, const Error& error) {
  if (!work.line.text.empty()) return Fail(work.line, error);
  Fail({.number = work.line.number, .text = FormatJsonLine(work.entry)}, error);
}

void Import::Fail(const LineReader::Line& line, const Error& error) {
  const bool unknown = error.code == Code::kUnknownOutcome;
  (unknown ? counts_.unknown : counts_.failed)++;
  // A line that is wrong in itself says nothing about the cluster.
  const bool refused = error.code == Code::kInvalidArgument || error.code == Code::kTooLarge;
  failures_in_row_ = refused ? 0 : failures_in_row_ + 1;
  first_failed_line_ = std::min(first_failed_line_.value_or(line.number), line.number);
  failed_(line, error);
}

}  // namespace eddy::tools

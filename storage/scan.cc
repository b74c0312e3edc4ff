#include "storage/scan.h"

#include <algorithm>
#include <utility>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "storage/features/chunk_summaries.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_sketch.h"

namespace eddy::storage {

namespace {

StoreResult ScanMetaPage(Engine* engine, const StoreVerb& verb, const ScanVerb& scan) {
  StoreResult page{verb.id, Stage::kApplied, std::string()};
  size_t bytes = 0;
  const auto visit = [&](std::string_view key, std::string_view stored) {
    if (page.rows.size() >= scan.rows_max || bytes >= scan.bytes_max) {
      page.next = key;
      return false;
    }
    bytes += key.size() + stored.size();
    ScannedRow& row = page.rows.emplace_back(
        ScannedRow{.key = std::string(key), .record = std::string(stored), .digest = {}});
    if (Status sound = UnsealRow(key, &*row.record); !sound) {
      row.record = std::unexpected(sound.error());
    }
    return true;
  };
  const Status scanned = engine->Scan(Space::kMeta, verb.key, scan.end, visit);
  if (!scanned) return {verb.id, Stage::kApplied, std::unexpected(scanned.error())};
  return page;
}

// Returns the bytes that it counts for.
size_t AppendScannedRow(const ScanVerb& scan, std::string_view row_key, std::string_view key,
                        std::string_view stored, StoreResult* page) {
  ScannedRow& row = page->rows.emplace_back(ScannedRow{std::string(key), {}, {}});
  std::string record(stored);
  if (const auto since = UnsealRecord(row_key, &record, &row.died_at); !since.has_value()) {
    row.record = std::unexpected(since.error());
    return 0;
  }
  if (const auto named = DecodeKey(key); !named.has_value()) {
    row.record = std::unexpected(named.error());
    return 0;
  }
  const bool is_dead =
      scan.skips_dead_at ? !IsVoted(record) && LifetimeOf(record, /*is_chunk=*/false).garbage_at <=
                                                   *scan.skips_dead_at
                         : scan.skips_tombstones && !IsVoted(record) && SiblingsIn(record) == 0;
  if (is_dead) {
    page->rows.pop_back();
    return 0;
  }
  row.digest = RecordDigest(record);
  row.bytes = static_cast<uint32_t>(record.size());
  if (!scan.digests_only) {
    row.record = row.bytes <= scan.record_bytes_max ? std::move(record) : SketchOf(record);
  }
  return key.size() + row.bytes;
}

bool IsWantedByScan(const ScanVerb& scan, std::string_view key) {
  if (BucketIn(key) != scan.bucket || (scan.skips_rows && IsRowRecord(key))) return false;
  if (scan.prefix.empty()) return true;
  const auto named = DecodeKey(key);
  return !named || OwnerOfKey(named->key).starts_with(scan.prefix);
}

// Where a scan continues that meets this record and does not want it; empty: at the next one.
// `passed`: how many unwanted records directly precede it.
std::string KeyBehindUnwanted(std::string_view key, size_t passed) {
  // A seek costs as much as passing some rows, and most keys have few.
  constexpr size_t kRowsPassedMax = 16;
  // A partition key of a table may have millions of items, and a key as many rows. No item key
  // begins with FF FF FF.
  const bool seeks = IsOrderedKey(key) || (passed >= kRowsPassedMax && IsRowRecord(key));
  return seeks ? OrderedBoundOf(TokenOfKey(key), BucketIn(key), "\xff\xff\xff") : std::string();
}

StoreResult ScanBucketPage(Engine* engine, const StoreVerb& verb, const ScanVerb& scan) {
  // So that a page of a sparse bucket does not hold a reader for long.
  constexpr size_t kSkippedMax = 4096;
  // that share a cursor (node/features/listing/key_list.h)
  constexpr uint64_t kCursorTokens = 4096;
  StoreResult page{verb.id, Stage::kApplied, std::string()};
  size_t bytes = 0;
  size_t skipped = 0;
  size_t passed = 0;
  // Most pages of a strict scan are full.
  if (scan.is_strict) page.rows.reserve(std::min(scan.rows_max, ScanVerb().rows_max));
  const uint64_t first_token = TokensOfScan(verb).first;
  std::string from = verb.key;
  auto span = scan.spans.begin();
  bool seeks = true;
  const auto visit = [&](std::string_view key, std::string_view stored) {
    if (span != scan.spans.end() && TokenOfKey(key) > span->last) {
      span =
          std::ranges::lower_bound(span, scan.spans.end(), TokenOfKey(key), {}, &TokenSpan::last);
      if (span == scan.spans.end()) return false;
      seeks = TokenOfKey(key) < span->first;
      if (seeks) return false;
    }
    if (IsSummaryKey(key)) return true;
    const bool is_wanted = IsWantedByScan(scan, key);
    const bool is_full =
        page.rows.size() >= scan.rows_max || bytes >= scan.bytes_max || skipped >= kSkippedMax;
    // A strict page ends at a row of its own, so that an empty one is the last. Any other page
    // must advance its cursor.
    const bool may_end = scan.is_strict
                             ? is_wanted && (!page.rows.empty() || scan.skips_dead_at)
                             : is_wanted || TokenOfKey(key) - first_token > kCursorTokens;
    if (is_full && may_end) {
      page.next = key;
      return false;
    }
    passed = is_wanted ? 0 : passed + 1;
    if (std::string behind = passed > 0 && !scan.descends ? KeyBehindUnwanted(key, passed) : "";
        behind > key) {
      from = std::move(behind);
      skipped += 4;
      passed = 0;
      seeks = true;
      return false;
    }
    const size_t rows = page.rows.size();
    if (is_wanted) bytes += AppendScannedRow(scan, key, key, stored, &page);
    skipped += page.rows.size() > rows ? 0 : 1 + stored.size() / 4096;
    return true;
  };
  // Once other rows have been met, a range ends with its span, because finding the next row would
  // read another table's block. After a span without rows it does not, to skip many such at once.
  // A few spans are worth a seek each from the start, because that block would be much of the cost.
  constexpr size_t kFewSpans = 16;
  bool expects_others = scan.spans.size() <= kFewSpans;
  // Behind the few rows of a flushed database, the engine may pass millions of removed ones.
  const bool may_end_with_span = scan.is_strict || (scan.skips_tombstones && expects_others);
  bool ends_with_span = false;
  size_t rows_before = 0;
  const auto next_range = [&]() -> std::optional<Engine::Range> {
    if (!std::exchange(seeks, false)) {
      if (!ends_with_span || !page.next.empty() || span == scan.spans.end()) return std::nullopt;
      if (++span == scan.spans.end()) return std::nullopt;
    }
    if (scan.spans.empty()) return Engine::Range{from, scan.end};
    Engine::Range range{std::max(from, FirstKeyOf(span->first)), FirstKeyAfter(span->last)};
    const bool has_found = std::exchange(rows_before, page.rows.size()) < page.rows.size();
    const bool is_worth_it = std::exchange(expects_others, false) || has_found;
    ends_with_span =
        may_end_with_span && is_worth_it && range.from < range.to && range.to < scan.end;
    if (!ends_with_span) range.to = scan.end;
    return range;
  };
  Status scanned;
  if (scan.is_strict && scan.spans.empty() && (scan.descends || IsRowRecord(verb.key))) {
    const auto direction =
        scan.descends ? Engine::Direction::kDescending : Engine::Direction::kAscending;
    scanned = engine->Browse(verb.key, scan.end, direction, visit);
  } else if (scan.is_strict) {
    scanned =
        engine->BrowseEach({scan.bucket, first_token, TokensOfScan(verb).last}, next_range, visit);
  } else {
    // A page ends with a block of each file read ahead, which may be one large value. The next page
    // of a listing then finds those in the cache.
    const bool lists = IsKeyListing(scan);
    for (auto range = next_range(); range && scanned; range = next_range()) {
      scanned = lists ? engine->Browse(range->from, range->to, Engine::Direction::kAscending, visit)
                      : engine->Scan(Space::kData, range->from, range->to, visit);
    }
  }
  if (!scanned) return {verb.id, Stage::kApplied, std::unexpected(scanned.error())};
  return page;
}

}  // namespace

bool IsKeyListing(const ScanVerb& scan) {
  return !scan.bucket.empty() && !scan.is_strict &&
         (scan.digests_only || scan.record_bytes_max != SIZE_MAX);
}

TokenSpan TokensOfScan(const StoreVerb& verb) {
  const std::string& end = std::get<ScanVerb>(verb.action).end;
  const uint64_t first = verb.key.empty() ? 0 : TokenOfKey(verb.key);
  if (end.empty()) return {first, UINT64_MAX};
  const bool includes_token = end.size() > sizeof(uint64_t);
  return {first, TokenOfKey(end) - (includes_token ? 0 : 1)};
}

TokenSpan SpanOfPartition(size_t partition, unsigned partition_bits) {
  const uint64_t first = partition_bits == 0 ? 0 : uint64_t{partition} << (64 - partition_bits);
  return {first, first | (UINT64_MAX >> partition_bits)};
}

std::vector<TokenSpan> SpansOfTable(std::string_view bucket, TokenSpan within) {
  const SlotShare share = SlotShareOf(bucket);
  std::vector<TokenSpan> spans;
  for (uint64_t slot = TokenRangeOf(within.first); slot <= TokenRangeOf(within.last); ++slot) {
    const uint64_t base = slot << (64 - kTokenRangeBits);
    const TokenSpan span{std::max(base | share.first, within.first),
                         std::min(base | share.last, within.last)};
    if (span.first <= span.last) spans.push_back(span);
  }
  return spans;
}

StoreResult ScanPage(Engine* engine, const StoreVerb& verb) {
  const auto& scan = std::get<ScanVerb>(verb.action);
  if (scan.meta) return ScanMetaPage(engine, verb, scan);
  if (!scan.bucket.empty()) return ScanBucketPage(engine, verb, scan);
  const bool hints = verb.hint_owner.has_value();
  std::string from = verb.key;
  std::string to = scan.end;
  if (hints) {
    from = EncodeHintKey(*verb.hint_owner, verb.key);
    to = scan.end.empty() ? EndOfHints(*verb.hint_owner) : EncodeHintKey(*verb.hint_owner, to);
  }
  const size_t prefix = hints ? kHintOwnerBytes : 0;

  StoreResult page{verb.id, Stage::kApplied, std::string()};
  using Summaries = ScanVerb::Summaries;
  const bool instead =
      scan.summaries == Summaries::kInstead && HasAllSummaries(engine).value_or(false);
  if (instead) {
    from = KeyOfSummary(from);
    to = KeyOfSummary(to);
  }
  size_t bytes = 0;
  const auto visit = [&](std::string_view key, std::string_view stored) {
    const bool is_summary = !hints && IsSummaryKey(key);
    if (is_summary && !instead && scan.summaries != Summaries::kToo) return true;
    if (page.rows.size() >= scan.rows_max || bytes >= scan.bytes_max) {
      page.next = instead ? KeyOfSummarized(key) : key.substr(prefix);
      return false;
    }
    if (is_summary) {
      ScannedRow& row = page.rows.emplace_back(ReadSummaryRow(key, stored));
      if (row.record && scan.digests_only) row.record->clear();
      bytes += key.size() + stored.size();
      return true;
    }
    bytes += AppendScannedRow(scan, key, key.substr(prefix), stored, &page);
    return true;
  };
  Status scanned;
  if (scan.spans.empty()) {
    scanned = engine->Scan(hints ? Space::kHints : Space::kData, from, to, visit);
  }
  for (const TokenSpan& span : scan.spans) {
    const std::string span_from = std::max(from, FirstKeyOf(span.first));
    std::string span_to = FirstKeyAfter(span.last);
    if (span_to.empty() || (!to.empty() && to < span_to)) span_to = to;
    if (!span_to.empty() && span_from >= span_to) continue;
    scanned = engine->Scan(Space::kData, span_from, span_to, visit);
    if (!scanned.has_value() || !page.next.empty()) break;
  }
  if (!scanned.has_value()) {
    page.record = std::unexpected(scanned.error());
    page.rows.clear();
    page.next.clear();
  }
  return page;
}

}  // namespace eddy::storage

#include "storage/scan.h"

#include <algorithm>
#include <utility>

#include "storage/chunk_summaries.h"
#include "storage/hint_key.h"
#include "storage/key.h"
#include "storage/record_codec.h"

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

}  // namespace

StoreResult ScanPage(Engine* engine, const StoreVerb& verb) {
  const auto& scan = std::get<ScanVerb>(verb.action);
  if (scan.meta) return ScanMetaPage(engine, verb, scan);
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
    ScannedRow row{.key = std::string(key.substr(prefix)), .record = {}, .digest = {}};
    std::string record(stored);
    if (const auto since = UnsealRecord(key, &record, &row.died_at); !since.has_value()) {
      row.record = std::unexpected(since.error());
    } else if (const auto named = DecodeKey(row.key); !named.has_value()) {
      row.record = std::unexpected(named.error());
    } else {
      row.digest = RecordDigest(record);
      row.bytes = static_cast<uint32_t>(record.size());
      bytes += row.key.size() + record.size();
      if (!scan.digests_only && row.bytes <= scan.record_bytes_max) row.record = std::move(record);
    }
    page.rows.push_back(std::move(row));
    return true;
  };
  Status scanned;
  if (scan.spans.empty()) {
    scanned = engine->Scan(hints ? Space::kHints : Space::kData, from, to, visit);
  }
  for (const TokenSpan& span : scan.spans) {
    scanned = engine->Scan(Space::kData, std::max(from, FirstKeyOf(span.first)),
                           FirstKeyAfter(span.last), visit);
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

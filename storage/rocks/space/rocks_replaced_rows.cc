#include "storage/rocks/space/rocks_replaced_rows.h"

#include <algorithm>

namespace eddy::storage {

namespace {

constexpr size_t kReplacedRowsMax = 1024;
constexpr std::chrono::seconds kQuietBeforeRewrite{1};

std::string_view TokenBytesOf(std::string_view key) { return key.substr(0, sizeof(uint64_t)); }

}  // namespace

bool ReplacedRows::Tokens::MayBeIn(const rocksdb::SstFileMetaData& table) const {
  const auto token = std::ranges::lower_bound(sorted, TokenBytesOf(table.smallestkey));
  return token != sorted.end() && *token <= TokenBytesOf(table.largestkey);
}

void ReplacedRows::NoteReplaced(std::string_view key, size_t bytes, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  if (rows_.size() == kReplacedRowsMax) rows_.pop_front();
  rows_.push_back({.token = std::string(TokenBytesOf(key)), .bytes = bytes});
  replaced_at_ = now;
  has_news_ = true;
}

void ReplacedRows::NoteReadInVain(uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  if (rows_.empty()) return;
  read_in_vain_ += bytes;
  has_news_ = true;
}

bool ReplacedRows::MayBeDue(Clock::time_point now) const {
  const std::scoped_lock lock(mutex_);
  return has_news_ && now - replaced_at_ >= kQuietBeforeRewrite;
}

std::optional<ReplacedRows::Tokens> ReplacedRows::TakeDue(
    std::span<const rocksdb::LiveFileMetaData> tables) {
  const std::scoped_lock lock(mutex_);
  has_news_ = false;
  uint64_t wasted_bytes = read_in_vain_;
  Tokens tokens;
  for (const Row& row : rows_) {
    wasted_bytes += row.bytes;
    tokens.sorted.push_back(row.token);
  }
  std::ranges::sort(tokens.sorted);
  uint64_t table_bytes = 0;
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (tokens.MayBeIn(table)) table_bytes += table.size;
  }
  if (rows_.empty() || 2 * wasted_bytes < table_bytes) return std::nullopt;
  rows_.clear();
  read_in_vain_ = 0;
  return tokens;
}

}  // namespace eddy::storage

#include "node/features/log/messages/log_pages.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/bytes.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

constexpr ActorId kLogPageActor{.high = 0x7061676500000000, .low = 0};

struct DecodedLogPage {
  uint64_t version = 0;
  storage::LogOutcomes outcomes;
  LogMessages::Decoded messages;
};

// It replaces all earlier versions. Without a page, it is their tombstone.
std::string EncodeLogPageRecord(uint64_t version, std::optional<std::string> page) {
  lattice::CausalContext context;
  context.Add({kLogPageActor, 0, version});
  std::vector<lattice::Sibling> siblings;
  if (page) siblings.push_back({.dot = {kLogPageActor, version}, .value = *std::move(page)});
  return storage::EncodeRecord(
      *lattice::Record::FromParts(std::move(context), std::move(siblings)));
}

std::optional<DecodedLogPage> DecodeLogPageRecord(std::string_view encoded) {
  const auto record = storage::DecodeRecord(encoded);
  if (!record || record->siblings().size() != 1) return std::nullopt;
  const lattice::Sibling& page = record->siblings().front();
  ByteReader reader(page.value);
  auto outcomes = storage::LogOutcomes::Decode(reader.Bytes());
  auto messages = LogMessages::Decode(reader.Bytes());
  if (!reader.ok() || !outcomes || !messages) return std::nullopt;
  return DecodedLogPage{page.dot.counter, *std::move(outcomes), *std::move(messages)};
}

// Puts the last `count` messages of the pages before those of the row, as far as there is no gap.
void RecoverPagedMessages(std::span<DecodedLogPage> pages, uint64_t count,
                          LogMessages::Decoded* row) {
  std::ranges::reverse(row->messages);
  for (DecodedLogPage& page : std::views::reverse(pages)) {
    std::vector<wire::Publication>& left = page.messages.messages;
    for (; count > 0 && !left.empty() && left.back().op == row->previous; --count) {
      row->messages.push_back(std::move(left.back()));
      left.pop_back();
      row->previous = left.empty() ? page.messages.previous : left.back().op;
    }
  }
  std::ranges::reverse(row->messages);
}

}  // namespace

std::string KeyOfLogPage(std::string_view database, uint64_t index) {
  const std::string bucket = storage::NameOfLog(database).first;
  const std::string key = fmt::format("{{{}}}page-{}", database, index);
  return storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
}

bool IsLogPageKey(std::string_view encoded) {
  const auto name = storage::DecodeKey(encoded);
  if (!name || !name->key.starts_with(fmt::format("{{{}", ring::kTogetherPrefix))) return false;
  return name->key.substr(name->key.find('}') + 1).starts_with("page-");
}

bool RecoverLogPages(const storage::LogRow::Pages& named, std::span<const std::string> records,
                     storage::LogOutcomes* outcomes, LogMessages::Decoded* messages) {
  std::vector<DecodedLogPage> pages;
  uint64_t version_sum = 0;
  for (const std::string& record : records) {
    if (auto page = DecodeLogPageRecord(record)) {
      version_sum += pages.emplace_back(*std::move(page)).version;
    }
  }
  if (pages.size() != named.count || version_sum != named.version_sum) {
    outcomes->NoteLoss();
    return false;
  }
  for (DecodedLogPage& page : pages) outcomes->AddEarlier(std::move(page.outcomes));
  RecoverPagedMessages(pages, named.messages, messages);
  return true;
}

void LogPages::BeginTerm(const storage::LogRow::Pages& found) {
  count_ = found.count;
  version_sum_ = found.version_sum;
  written_bytes_ = 0;
  first_in_row_ = 0;
  last_entries_ = {};
}

void LogPages::NoteVote(uint64_t last_entry) {
  *std::shift_left(last_entries_.begin(), last_entries_.end(), 1) = last_entry;
}

size_t LogPages::BytesOf(storage::EntryRange entries) const {
  return outcomes_.BytesOf(entries) + messages_.BytesOf(entries);
}

bool LogPages::AreMostlyConfirmed() const {
  return count_ > 0 && BytesOf({.end = first_in_row_}) <= written_bytes_ / 4;
}

bool LogPages::HasSlowMember() const {
  return messages_.BytesOf({.end = last_entries_.front() + 1}) > options_.row_kept_bytes_max;
}

bool LogPages::IsOverBudget() const {
  const size_t message_bytes = messages_.BytesOf({.begin = first_in_row_});
  if (message_bytes > options_.row_kept_bytes_max / 4 && HasSlowMember()) return true;
  return BytesOf({.begin = first_in_row_, .end = last_entries_.front() + 1}) >
         options_.row_kept_bytes_max;
}

bool LogPages::Update(uint64_t version, LogEntry* entry) {
  const uint64_t stored = count_;
  if (count_ >= options_.log_pages_max || AreMostlyConfirmed()) {
    count_ = version_sum_ = first_in_row_ = 0;
    written_bytes_ = 0;
  }
  const bool writes = IsOverBudget();
  if (writes) {
    // The younger ones go too, because they mostly wait for the same node.
    const storage::EntryRange paged{.begin = first_in_row_,
                                    .end = entry->number + (HasSlowMember() ? 1 : 0)};
    std::string page;
    AppendBytes(&page, outcomes_.Encode(paged));
    AppendBytes(&page, messages_.Encode(paged));
    entry->Add(KeyOfLogPage(database_, count_++), {},
               EncodeLogPageRecord(version, std::move(page)));
    version_sum_ += version;
    written_bytes_ += BytesOf(paged);
    first_in_row_ = paged.end;
  }
  for (uint64_t index = count_; index < stored; ++index) {
    entry->Add(KeyOfLogPage(database_, index), {}, EncodeLogPageRecord(version, std::nullopt));
  }
  return writes;
}

storage::LogRow::Pages LogPages::ForRow() const {
  return {.count = count_,
          .version_sum = version_sum_,
          .messages = messages_.CountOf({.end = first_in_row_})};
}

}  // namespace eddy::node

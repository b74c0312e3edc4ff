#include "node/features/log/database_logs.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ranges>

#include "base/bytes.h"
#include "base/database_properties.h"
#include "base/text/words.h"
#include "node/background.h"
#include "node/features/leaders/write_router.h"
#include "ring/token.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

// A leader that runs empties its row in a tenth of this time.
constexpr Duration kRowsReviewedEvery = std::chrono::seconds(1);

}  // namespace

DatabaseLog& DatabaseLogs::Of(std::string_view database) {
  const auto known = logs_.find(database);
  if (known != logs_.end()) return known->second;
  return logs_.try_emplace(std::string(database), node_, std::string(database)).first->second;
}

const std::string* DatabaseLogs::Unapplied(std::string_view key) const {
  if (logs_.empty()) return nullptr;
  const auto log = logs_.find(storage::BucketIn(key));
  return log == logs_.end() ? nullptr : log->second.Unapplied(key);
}

void DatabaseLogs::ApplyClearings(std::string_view key, std::string* record) const {
  const auto log = logs_.find(storage::BucketIn(key));
  if (log == logs_.end() || log->second.clearings().empty()) return;
  if (node_.buckets.Find(log->first).log) log->second.clearings().Apply(key, record);
}

bool DatabaseLogs::IsBeingSwept(std::string_view bucket) {
  if (!node_.buckets.Find(bucket).log || !read_replica_) return false;
  const std::string encoded = read_replica_(LogKeyOf(bucket), storage::Tier::kCache).value_or("");
  const auto row = storage::DecodeLogRow(encoded);
  return row && !row->clearings.empty();
}

bool DatabaseLogs::IsCurrent(std::string_view key, uint64_t term) {
  return term != 0 && term == Of(storage::BucketIn(key)).term();
}

std::optional<uint64_t> DatabaseLogs::Read(OpContext& context, const Coordination& read,
                                           uint64_t run) {
  DatabaseLog& log = Of(read.bucket);
  if (!log.MayRead(context, read, run)) return std::nullopt;
  std::optional<OpenedKey> opened = ReadHere(read.key, storage::Tier::kCache);
  if (!opened) return log.term();
  opened->program = run;
  context.inbox.opened.push_back(*std::move(opened));
  return std::nullopt;
}

std::optional<OpenedKey> DatabaseLogs::ReadHere(const std::string& key, storage::Tier tier) {
  const DatabaseLog& log = Of(storage::BucketIn(key));
  if (!log.MayRead()) return std::nullopt;
  std::optional<std::string> record;
  if (const std::string* const unapplied = log.Unapplied(key)) {
    record = *unapplied;
  } else if (log.has_all_records()) {
    record = ReadReplica(key, tier);
  }
  if (!record) return std::nullopt;
  return OpenedKey{.key = key, .record = *std::move(record), .term = log.term()};
}

void DatabaseLogs::AskToApply(OpContext& context, const Origin& origin, std::string_view database,
                              Duration deadline, const wire::ListAction& list) {
  std::string step;
  AppendU8(&step, static_cast<uint8_t>(list.step));
  AppendVarint(&step, list.listing);
  const std::array<std::string_view, 2> words = {kAwaitApplyCommand, step};
  node_.router.Coordinate(context.now, origin,
                          {.bucket = std::string(database),
                           .deadline = deadline,
                           .action = wire::GetAction{.words = PackWords(words)}});
}

void DatabaseLogs::AwaitApply(OpContext& context, std::string_view database, Duration deadline,
                              AfterApply then, const wire::ListAction& list) {
  const uint64_t id = ++waits_begun_ << 32 | kListingIds;
  waits_[id] = std::move(then);
  AskToApply(context, {.to = ToRun{id}, .since = context.now.monotonic}, database, deadline, list);
}

void DatabaseLogs::List(OpContext& context, const Origin& origin, wire::ClientRequest&& request) {
  auto then = [this, origin, request](OpContext& later, wire::ClientReply reply) mutable {
    auto& list = std::get<wire::ListAction>(request.action);
    if (reply.error || list.step != wire::ListAction::Step::kPage) {
      return Answer(later, origin, std::move(reply));
    }
    const ListingReply applied = ListingReply::Decode(reply.result);
    list.generation = applied.flush_generation;
    list.complete_replica = applied.complete_replica;
    list.log_time = reply.read_at;
    if (list.count && list.generation != 0) {
      return Answer(later, origin,
                    {.error = Error{Code::kUnavailable, "the counts still include flushed keys"}});
    }
    node_.router.List(later, origin, std::move(request));
  };
  AwaitApply(context, request.bucket, request.deadline, std::move(then),
             std::get<wire::ListAction>(request.action));
}

void DatabaseLogs::AnswerAfterApply(OpContext& context, const Coordination& read,
                                    std::span<const std::string_view> words) {
  using Step = wire::ListAction::Step;
  ByteReader reader(words.size() > 1 ? words[1] : std::string_view());
  const auto step = static_cast<Step>(reader.U8());
  const uint64_t listing = reader.Varint();
  DatabaseLog& log = Of(read.bucket);
  LogReply reply{read.origin, {}, read.deadline};
  if (step == Step::kAwaitSweep) return log.AwaitSweep(context, std::move(reply));
  ListingReply result;
  if (step == Step::kBegin && log.MayRead()) {
    result.listing = node_.random.Next();
    log.listings().Begin(result.listing, context.now.monotonic);
  } else if (step == Step::kEnd) {
    result.changes = log.listings().ChangesOf(listing);
    log.listings().End(listing);
  }
  log.AwaitApply(context, std::move(reply), std::move(result));
}

void DatabaseLogs::BeginConversions(MonotonicTime now, const BucketTable& next,
                                    const Leadership& leadership) {
  for (const std::string& database : ColocatedDatabases()) {
    const BucketProperties& was = node_.buckets.Find(database);
    const BucketProperties& is = next.Find(database);
    if (was.log == is.log && (is.keeps_log() || !was.keeps_log())) continue;
    if (!was.log && logs_.contains(database)) Of(database).ForgetRecords(now);
    dispensable_.erase(database);
    if (was.votes_on_keys()) continue;  // its commands must not leave voted records in a log
    reviews_at_ = {};
    const uint64_t ticket = leadership.next_ticket();
    // Of() also makes ReviewRows visit a database that has no properties left.
    const bool has_entries = !is.log && !Of(database).HasAppliedAll();
    if (has_entries || !leadership.HaveEndedBefore(ticket, database)) {
      conversions_[database] = ticket;
    }
  }
}

void DatabaseLogs::EndConversions(const Leadership& leadership) {
  std::erase_if(conversions_, [&](const auto& each) {
    const auto& [database, ticket] = each;
    return leadership.HaveEndedBefore(ticket, database) &&
           (node_.buckets.Find(database).log || Of(database).HasAppliedAll());
  });
}

LoggedEvents DatabaseLogs::LoggedEventsOf(std::string_view bucket) const {
  const BucketProperties& properties = node_.buckets.Find(bucket);
  if (!properties.log) return LoggedEvents::kNone;
  // The leader cannot tell an eviction from a client's delete.
  return properties.is_cache() ? LoggedEvents::kExpiries : LoggedEvents::kAll;
}

void DatabaseLogs::Receive(OpContext& context, PeerIndex from, const wire::Publication& notice) {
  // Not by the bucket's properties, because this node may not know of its log yet.
  const std::string_view prefix = ring::kTogetherPrefix;
  const bool is_database =
      notice.channel.starts_with(prefix) && notice.channel.size() <= prefix.size() + 2;
  if (!notice.is_of_log() || !is_database) return context.counters.Add(Count::kRefusedMalformed);
  Of(notice.channel).Receive(context, from, notice);
}

void DatabaseLogs::NotePromise(std::string_view key) {
  for (DatabaseLog& log : std::views::values(logs_)) {
    if (log.key() == key) log.NeedConfirmation();
  }
}

bool DatabaseLogs::Take(OpContext& context, const OpenedKey& opened) {
  if (logs_.empty() || !storage::HoldsTransactions(storage::BucketIn(opened.key))) return false;
  const auto takes = [&](DatabaseLog& log) { return log.Take(context, opened); };
  // The read of a page may outlast an election that has failed.
  return std::ranges::any_of(std::views::values(logs_), takes) || IsLogPageKey(opened.key);
}

bool DatabaseLogs::Take(OpContext& context, EndedPart* part) {
  if (!IsAmongIds(part->program, kListingIds)) return false;
  waits_.extract(part->program).mapped()(context, std::move(part->reply));
  return true;
}

void DatabaseLogs::Take(OpContext& context, const AppendResult& result) {
  for (DatabaseLog& log : std::views::values(logs_)) {
    if (log.Take(context, result)) return;
  }
}

bool DatabaseLogs::has_due_votes() const {
  return std::ranges::any_of(std::views::values(logs_), &DatabaseLog::has_due_vote);
}

void DatabaseLogs::Vote(OpContext& context) {
  for (DatabaseLog& log : std::views::values(logs_)) log.Vote(context);
}

void DatabaseLogs::Tick(OpContext& context) {
  for (auto& [leader, notice] : context.router.confirmations().TakeDue()) {
    if (leader == kSelf) {
      Receive(context, kSelf, notice);
    } else if (context.peers.Connected(leader)) {
      context.Send(leader, std::move(notice));
    }
  }
  const std::vector<std::string> superseded = std::exchange(context.inbox.superseded_logs, {});
  for (DatabaseLog& log : std::views::values(logs_)) {
    if (std::ranges::count(superseded, log.key()) > 0) log.NoteRefusal(context.now.monotonic);
    log.Tick(context);
    const std::optional<MonotonicTime> since = log.copies_since();
    if (since && background_.Copy(context, storage::TokenOfKey(log.key()), *since))
      log.NoteCopied();
  }
  if (context.now.monotonic < reviews_at_ || !node_.view.member || !read_replica_) return;
  reviews_at_ = context.now.monotonic + kRowsReviewedEvery;
  ReviewRows(context);
}

void DatabaseLogs::AskWhetherDispensable(OpContext& context, const std::string& database) {
  AwaitApply(context, database, {}, [this, database](OpContext&, const wire::ClientReply& reply) {
    if (!reply.error && ListingReply::Decode(reply.result).may_lose_log) {
      dispensable_.insert(database);
    }
  });
}

// Backups, change feeds and the removal of expired keys read the records. So an entry whose leader
// has died must not wait for the database's next client, and must not end with the log.
void DatabaseLogs::ReviewRows(OpContext& context) {
  const std::map<std::string, lattice::Ballot> before = std::exchange(unfinished_, {});
  for (const std::string& database : ColocatedDatabases()) {
    if (!node_.buckets.named().contains(database) && !logs_.contains(database)) continue;
    const BucketProperties& bucket = node_.buckets.Find(database);
    if (bucket.log && bucket.gives_up_log && !MayLoseLog(database)) {
      AskWhetherDispensable(context, database);
    }
    const auto placed = PlaceLog(node_, database);
    if (!placed || !placed->placement.IsReplica(kSelf)) continue;
    std::string key = LogKeyOf(database);
    const std::optional<std::string> encoded = read_replica_(key, storage::Tier::kCache);
    if (!encoded) {
      // It is in memory for the next review.
      context.effects.verbs.push_back(
          {.id = kNobodyWaits, .key = std::move(key), .action = storage::ReadVerb{}});
      continue;
    }
    const auto row = storage::DecodeLogRow(*encoded);
    // A row without a time is of an older release, whose log may have ended long ago.
    if (!row || (!bucket.log && row->time == WallTime())) continue;
    const auto unconfirmed = LogMessages::Decode(row->messages);
    const bool has_messages =
        row->pages.messages > 0 || (unconfirmed && !unconfirmed->messages.empty());
    if (row->changes.empty() && row->clearings.empty() && !has_messages) continue;
    unfinished_.emplace(database, row->ballot);
    if (const auto seen = before.find(database);
        seen != before.end() && seen->second == row->ballot) {
      const Origin nobody{.to = ToNobody{}, .since = context.now.monotonic};
      if (bucket.log) {
        AskToApply(context, nobody, database, {});
      } else {
        // Requests no longer reach the log, so this replica stands for election itself.
        Of(database).AwaitApply(context,
                                {nobody, {}, nobody.since + node_.options.deadline_default});
      }
    }
  }
}

size_t DatabaseLogs::size() const {
  const auto idle = std::ranges::count_if(std::views::values(logs_), &DatabaseLog::is_idle);
  return waits_.size() + logs_.size() - static_cast<size_t>(idle);
}

size_t DatabaseLogs::row_bytes() const {
  size_t largest = 0;
  for (const auto& [database, log] : logs_) largest = std::max(largest, log.row_bytes());
  return largest;
}

Duration DatabaseLogs::SweepAge(WallTime now) const {
  WallTime oldest = now;
  for (const auto& [database, log] : logs_) {
    if (log.clearings().empty() || log.HasOtherLeader()) continue;
    oldest = std::min(oldest, Timestamp{log.clearings().oldest().generation}.wall());
  }
  return now - oldest;
}

}  // namespace eddy::node

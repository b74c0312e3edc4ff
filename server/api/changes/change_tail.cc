#include "server/api/changes/change_tail.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/ordered_bucket.h"

namespace eddy::server {

namespace {

using std::chrono::milliseconds;

// Beyond what it was to wait.
constexpr Duration kAnswerMax = std::chrono::seconds(3);
// How long a member that can be reached and says nothing holds up the others at the beginning.
constexpr Duration kBeginMax = std::chrono::seconds(1);
constexpr Duration kAskAgain = milliseconds(200);
// Of a version that does not know the question: it will be another process then.
constexpr Duration kAskOlderAgain = std::chrono::seconds(5);
constexpr uint32_t kListLimit = 500;
constexpr size_t kListedPage = 100;

}  // namespace

ChangeTail::ChangeTail(storage::ChangesWanted wanted, std::optional<ChangePosition> since,
                       milliseconds hold)
    : wanted_(std::move(wanted)), hold_(hold), from_now_(!since || since->members.empty()) {
  if (!since) return;
  for (const auto& [id, member] : since->members) {
    sources_[id] = {.place = member.place, .forgot = member.forgot};
  }
  behind_ = *std::move(since);
  cursor_ = behind_.listed;
  resume_ = behind_.resume;
  announces_listing_ = cursor_ == uint64_t{0} && !wanted_.IsOneRecord();
  if (cursor_ && wanted_.IsOneRecord()) {
    // There is nothing to list of one key.
    cursor_.reset();
    behind_.listed.reset();
    noted_.insert(wanted_.key);
  }
}

void ChangeTail::FollowMembers(const Terms& terms, MonotonicTime now) {
  replicas_per_machine_ = terms.replicas_per_machine;
  for (auto& [id, source] : sources_) source.is_member = false;
  for (const Member& member : terms.members) {
    Source& source = sources_[member.id];
    source.is_member = true;
    source.machine = member.machine;
    source.reachable = member.reachable;
    if (!member.reachable) source.asked = 0;
  }
  for (auto& [id, source] : sources_) {
    // Nobody can say any more what it had noted.
    if (!source.is_member && !source.forgot) Forgot(&source, now);
  }
}

void ChangeTail::Forgot(Source* source, MonotonicTime now) {
  source->forgot = true;
  source->forgot_at = now;
  source->equal_at.reset();
  // To read one key once more is less than to count.
  if (wanted_.IsOneRecord()) noted_.insert(wanted_.key);
}

void ChangeTail::ForgetWhatIsMended() {
  for (auto& [id, source] : sources_) {
    if (!source.forgot || !source.equal_at) continue;
    const bool all_told = std::ranges::all_of(sources_, [&](auto& each) {
      return each.first == id || !each.second.is_member || each.second.level_at > *source.equal_at;
    });
    if (all_told) source.forgot = false;
  }
}

std::vector<ChangeTail::Question> ChangeTail::Ask(const Terms& terms, MonotonicTime now) {
  if (!asked_first_at_) {
    asked_first_at_ = now;
    for (auto& [id, source] : sources_) source.forgot_at = now;
  }
  FollowMembers(terms, now);
  ForgetWhatIsMended();
  bool all_placed = true;
  bool all_answered = true;
  for (const Member& member : terms.members) {
    if (!member.reachable) continue;
    const Source& source = sources_[member.id];
    all_placed = all_placed && (source.place || source.has_answered);
    // Who has forgotten something says so at once.
    all_answered = all_answered && (source.has_answered || now - *asked_first_at_ > kAskAgain);
  }
  if (!begun_ && (all_placed || now - *asked_first_at_ >= kBeginMax)) {
    begun_ = true;
    if (from_now_) CommitPlaces();
  }
  const size_t forgetful = ReplicasAmong([](const Source& source) { return source.forgot; });
  const bool lists_again = begun_ && all_answered && forgetful >= terms.majority;
  if (lists_again) BeginListing();
  return QuestionsTo(terms, now);
}

std::vector<ChangeTail::Question> ChangeTail::QuestionsTo(const Terms& terms, MonotonicTime now) {
  std::vector<Question> questions;
  for (const Member& member : terms.members) {
    Source& source = sources_[member.id];
    if (source.asked != 0 && now - source.asked_at > hold_ + kAnswerMax) source.asked = 0;
    const bool is_due = member.reachable && source.asked == 0 && now >= source.ask_from;
    // Whoever begins now is told of nothing before the others have said where they are.
    const bool is_early = from_now_ && !begun_ && source.place;
    if (!is_due || is_early || noted_.size() >= kKeysMax) continue;
    source.asked = ++questions_;
    source.asked_at = now;
    questions.push_back({.to = member.id,
                         .number = source.asked,
                         .question = {.wanted = wanted_, .after = source.place, .wait = hold_}});
  }
  return questions;
}

void ChangeTail::Take(NodeId from, uint64_t number, const Result<ChangeAnswer>& said,
                      MonotonicTime now) {
  const auto found = sources_.find(from);
  if (found == sources_.end() || found->second.asked != number) return;
  Source& source = found->second;
  source.asked = 0;
  source.has_answered = true;
  if (!said) {
    const bool is_older = said.error().code == Code::kUnsupported;
    source.ask_from = now + (is_older ? kAskOlderAgain : kAskAgain);
    if (said.error().code == Code::kBusy) refused_ = said.error();
    return;
  }
  refused_.reset();
  const storage::ChangeLog::Page& page = said->page;
  const bool is_new = !source.place && !(from_now_ && !begun_);
  if (page.lost || is_new) Forgot(&source, now);
  source.place = page.next;
  for (const std::string& key : page.keys) Note(key, now);
  source.ask_from = page.more ? now : now + kGather;
  // It has answered some time after it was asked.
  if (!page.more) source.level_at = source.asked_at;
  const bool is_equal = said->equal_ago && source.asked_at - *said->equal_ago > source.forgot_at;
  if (is_equal && !source.equal_at) source.equal_at = now;
}

void ChangeTail::Note(const std::string& key, MonotonicTime now) {
  if (noted_.empty()) noted_at_ = now;
  noted_.insert(key);
}

void ChangeTail::BeginListing() {
  std::erase_if(sources_, [](const auto& each) { return !each.second.is_member; });
  for (auto& [id, source] : sources_) source.forgot = false;
  if (wanted_.IsOneRecord()) return;
  cursor_ = 0;
  resume_.clear();
  ++listings_;
  listed_.clear();
  page_listed_ = false;
  announces_listing_ = true;
}

std::optional<wire::ClientRequest> ChangeTail::List(MonotonicTime now) {
  if (!begun_ || !cursor_ || walk_ || page_listed_ || now < list_from_) {
    return std::nullopt;
  }
  listing_asked_in_ = listings_;
  insight::CursorRange range;
  if (!wanted_.key.empty()) range = insight::CursorRange::OfKey(wanted_.bucket, wanted_.key);
  range.begin = std::max(range.begin, *cursor_);
  walk_.emplace(
      insight::KeyWalk::Options{.bucket = wanted_.bucket,
                                .count = kListLimit,
                                .prefix = wanted_.key.empty() ? wanted_.prefix : wanted_.key,
                                .with_rows = wanted_.rows || IsOrderedBucket(wanted_.bucket)},
      insight::KeyWalk::Partitions{.range = range, .resume = resume_});
  std::vector<wire::ClientRequest> requests = walk_->Next();
  if (!requests.empty()) return std::move(requests.front());
  // The position that the subscriber gave lies behind all keys of the bucket.
  walk_.reset();
  cursor_ = 0;
  page_listed_ = true;
  return std::nullopt;
}

void ChangeTail::TakeListed(const wire::ClientReply& reply, MonotonicTime now) {
  std::optional<insight::KeyWalk> walk = std::exchange(walk_, std::nullopt);
  if (!walk || listing_asked_in_ != listings_ || !cursor_) return;
  if (reply.error) {
    list_from_ = now + kAskAgain;
    return;
  }
  walk->Take({reply});
  for (insight::KeyWalk::Found& found : walk->TakeFound()) {
    if (wanted_.Holds(found.key.key)) listed_.push_back(std::move(found.key.key));
  }
  cursor_ = walk->cursor().value_or(0);
  resume_ = walk->resume();
  page_listed_ = *cursor_ == 0 || listed_.size() >= kListedPage;
}

void ChangeTail::CommitPlaces() {
  behind_.members.clear();
  for (const auto& [id, source] : sources_) {
    if (source.place) behind_.members[id] = {.place = *source.place, .forgot = source.forgot};
  }
}

void ChangeTail::CommitCursor() {
  behind_.listed = cursor_;
  behind_.resume = cursor_ ? resume_ : std::string();
}

bool ChangeTail::HasNotes(MonotonicTime now) const {
  return begun_ && !noted_.empty() && (now - noted_at_ >= kGather || noted_.size() >= kKeysMax);
}

size_t ChangeTail::ReplicasAmong(bool (*chosen)(const Source&)) const {
  std::map<std::string_view, size_t> of_machine;
  size_t replicas = 0;
  for (const auto& [id, source] : sources_) {
    if (!chosen(source)) continue;
    if (source.machine.empty() || ++of_machine[source.machine] <= replicas_per_machine_) ++replicas;
  }
  return replicas;
}

bool ChangeTail::IsLevel(size_t majority) const {
  const auto has_more = [](const Source& source) {
    return source.is_member && source.level_at == MonotonicTime();
  };
  const size_t unheard = ReplicasAmong(has_more);
  const size_t forgetful = ReplicasAmong([](const Source& source) { return source.forgot; });
  const bool awaits = std::ranges::any_of(
      sources_, [&](const auto& each) { return has_more(each.second) && each.second.reachable; });
  return begun_ && !lists() &&
         (awaits ? unheard + forgetful : std::max(unheard, forgetful)) < majority;
}

ChangePage ChangeTail::TakeAll() {
  ChangePage page{.listing_begins = std::exchange(announces_listing_, false),
                  .listing_ended = std::exchange(page_listed_, false) && *cursor_ == 0};
  noted_.insert(listed_.begin(), listed_.end());
  page.keys.assign(noted_.begin(), noted_.end());
  noted_.clear();
  listed_.clear();
  if (page.listing_ended) cursor_.reset();
  CommitPlaces();
  CommitCursor();
  page.behind = behind_;
  return page;
}

std::optional<ChangePage> ChangeTail::Next(MonotonicTime now) {
  const bool has_notes = HasNotes(now);
  const bool announces = begun_ && announces_listing_;
  ChangePage page;
  if (announces || (has_notes && !(page_listed_ && !listed_last_))) {
    page.keys.assign(noted_.begin(), noted_.end());
    noted_.clear();
    CommitPlaces();
    page.listing_begins = announces;
    if (announces) {
      behind_.listed = 0;
      behind_.resume.clear();
    }
    announces_listing_ = false;
    listed_last_ = false;
  } else if (page_listed_) {
    page.keys = std::exchange(listed_, {});
    page_listed_ = false;
    page.listing_ended = *cursor_ == 0;
    if (page.listing_ended) cursor_.reset();
    CommitCursor();
    listed_last_ = true;
  } else {
    return std::nullopt;
  }
  page.behind = behind_;
  return page;
}

const ChangePosition& ChangeTail::position() {
  if (noted_.empty() && !announces_listing_) CommitPlaces();
  return behind_;
}

}  // namespace eddy::server

#include "server/api/changes/change_desk.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace eddy::server {

namespace {

constexpr Duration kForgetEvery = std::chrono::seconds(10);

}  // namespace

void ChangeDesk::Ask(const wire::AdminRequest& request, MonotonicTime now,
                     Front::Answered answered) {
  auto question = ChangeQuestionFromAdmin(request);
  if (!question) {
    return answered({.id = {}, .error = question.error(), .result = {}, .data = {}});
  }
  const auto wait = question->wait;
  Waiting waiting{
      .question = *std::move(question), .until = now + wait, .answered = std::move(answered)};
  if (TryAnswer(&waiting, now)) return;
  next_until_ = std::min(next_until_, waiting.until);
  waiting_.push_back(std::move(waiting));
  if (waiting_.size() <= kWaitingMax) return;
  waiting_.front().until = now;
  TryAnswer(&waiting_.front(), now);
  waiting_.erase(waiting_.begin());
}

bool ChangeDesk::TryAnswer(Waiting* waiting, MonotonicTime now) {
  ChangeQuestion& question = waiting->question;
  auto page = log_.After(question.wanted, question.after, now);
  if (!page) {
    waiting->answered(
        {.id = {},
         .error =
             Error{
                 Code::kBusy,
                 "too many buckets have change feeds: close some subscribers, and try again later"},
         .result = {},
         .data = {}});
    return true;
  }
  const bool is_news = !question.after || page->lost || page->more || !page->keys.empty();
  // What is not wanted need not be looked at again.
  question.after = page->next;
  if (!is_news && now < waiting->until) return false;
  ChangeAnswer answer{.page = *std::move(page)};
  if (const auto since = equal_since_(); since && *since <= now) {
    answer.equal_ago = std::chrono::ceil<std::chrono::milliseconds>(now - *since);
  }
  waiting->answered(ChangeAnswerToAdmin(answer));
  return true;
}

void ChangeDesk::Look(MonotonicTime now) {
  if (now - ticked_at_ >= kForgetEvery) {
    ticked_at_ = now;
    log_.Tick(now);
  }
  if (!has_news() && now < next_until_) return;
  looked_at_ = log_.noted();
  // An answer to this node itself may ask anew from inside.
  std::vector<Waiting> left;
  for (Waiting& each : std::exchange(waiting_, {})) {
    if (!TryAnswer(&each, now)) left.push_back(std::move(each));
  }
  std::ranges::move(waiting_, std::back_inserter(left));
  waiting_ = std::move(left);
  next_until_ = MonotonicTime::max();
  for (const Waiting& each : waiting_) next_until_ = std::min(next_until_, each.until);
}

}  // namespace eddy::server

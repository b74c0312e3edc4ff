#include "tests/simulator/checkers/session_judge.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "model/record/seen.h"

namespace eddy::sim {

SessionJudge::SessionJudge(const Plan& plan) : random_(plan.seed ^ 0x73657373) {
  for (Session& session : sessions_) BeginAnew(&session);
}

void SessionJudge::NoteLostDisk() {
  for (Session& session : sessions_) BeginAnew(&session);
}

void SessionJudge::BeginAnew(Session* session) {
  *session = Session{.key = ++keys_, .context = {}, .seen = lattice::Seen().Encode()};
}

SessionJudge::Session* SessionJudge::Find(uint64_t ticket) {
  const auto found = std::ranges::find(sessions_, ticket, &Session::ticket);
  return found == sessions_.end() ? nullptr : &*found;
}

std::vector<SessionJudge::Ask> SessionJudge::Draw(VirtualTime now) {
  // As long as a process may stand still, or be gone with what it was asked.
  constexpr Duration kAnswerMax = std::chrono::seconds(10);
  std::vector<Ask> asks;
  for (Session& session : sessions_) {
    if (session.ticket != 0 && now > session.asked_at + kAnswerMax) BeginAnew(&session);
    if (session.ticket != 0) continue;
    session.ticket = next_++;
    session.asked_at = now;
    session.writes = random_.Chance(1, 3) ? session.written + 1 : 0;
    Ask& ask = asks.emplace_back(Ask{.ticket = session.ticket, .request = {}});
    ask.request.id = {kTickets, session.ticket};
    ask.request.bucket = kSessionBucket;
    ask.request.key = fmt::format("s{}", session.key);
    ask.request.seen = session.seen;
    if (session.writes != 0) {
      ask.request.action =
          wire::PutAction{.value = std::to_string(session.writes), .context = session.context};
    } else {
      ask.request.action = wire::GetAction{};
    }
  }
  return asks;
}

void SessionJudge::Refused(uint64_t ticket) {
  if (Session* const session = Find(ticket)) session->ticket = 0;
}

std::string SessionJudge::Answered(uint64_t ticket, const wire::ClientReply& reply,
                                   RuleTally* rules) {
  Session* const session = Find(ticket);
  if (session == nullptr) return {};
  session->ticket = 0;
  if (reply.error) {
    const Code code = reply.error->code;
    const bool open = code == Code::kUnknownOutcome || code == Code::kTimeout;
    if (open && session->writes != 0) BeginAnew(session);
    return {};
  }
  if (!reply.seen.empty()) session->seen = reply.seen;
  session->context = reply.context;
  if (session->writes != 0) {
    session->written = session->writes;
    return {};
  }
  rules->ChecksData("a session reads its last write");
  const std::string shown = reply.siblings.empty() ? "0" : reply.siblings.front().value;
  if (reply.siblings.size() <= 1 && shown == std::to_string(session->written)) return {};
  return fmt::format("a session has written {} to s{}, and reads {}{}", session->written,
                     session->key, shown, reply.siblings.size() > 1 ? " and others" : "");
}

}  // namespace eddy::sim

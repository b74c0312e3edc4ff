#include "node/health/link_monitor.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

namespace eddy::node {

namespace {

// Half of TCP's least retransmission timeout.
constexpr Duration kLinkStallMin = std::chrono::milliseconds(100);
constexpr Duration kLinkStallsTolerated = std::chrono::milliseconds(500);
constexpr Duration kLinkPingPause = std::chrono::milliseconds(50);
// A ping is lost with its connection.
constexpr Duration kLinkPingRetry = std::chrono::milliseconds(500);
constexpr Duration kLinkWatchedFor = std::chrono::seconds(5);
constexpr Duration kLinksJudgedEvery = std::chrono::milliseconds(500);
// Long enough for the peers' next notices, which may explain the stalls.
constexpr int kLinkRoundsToConfirm = 4;
constexpr int kLinkStallRatio = 4;

Duration LowerMedianOf(std::vector<Duration> times) {
  std::ranges::sort(times);
  return times.empty() ? Duration{} : times[(times.size() - 1) / 2];
}

// A loop that is late by some time may have stood still for a whole tick more.
Duration WithoutLoopStalls(Duration stalled, const wire::StallTimes& peer) {
  return std::max(stalled - 2 * peer.loop, Duration{});
}

// Under a constant delay, no round trip is shorter than the stalls. Under heavy loss, hardly any is
// quick by a fixed measure.
bool IsShorterThanStalls(Duration round_trip, const StallWindow& stalls) {
  return round_trip > Duration{} &&
         round_trip * static_cast<Duration::rep>(stalls.count()) < stalls.Total() * 2 / 3;
}

// Without a tag, the answer to a repeated ping would end the next one early. From then on two pings
// would always be under way, and the link would seem twice as quick as it is.
NodeId TagOfPing(MonotonicTime sent_at) {
  return {1, static_cast<uint64_t>(sent_at.time_since_epoch().count())};
}

int CountLinkRound(int rounds, bool holds) {
  return holds ? std::min(rounds + 1, kLinkRoundsToConfirm) : 0;
}

}  // namespace

Duration LinkMonitor::Patience() const { return kLinkStallMin + 2 * usual_round_trip_; }

void LinkMonitor::NoteNotice(MonotonicTime now, PeerIndex peer, const wire::NodeTimes& times,
                             Duration round_trip) {
  Link& link = links_[peer];
  link.times = times;
  link.heard_at = now;
  link.was_quick |= IsShorterThanStalls(round_trip, link.stalls);
  if (round_trip >= Patience()) Watch(now, &link);
  if (round_trip < kLinkStallMin / 2) {
    link.slow_since.reset();
  } else if (!link.slow_since) {
    link.slow_since = now;
  }
}

void LinkMonitor::NoteComplaint(MonotonicTime now, PeerIndex peer) {
  if (const auto link = links_.find(peer); link != links_.end()) Watch(now, &link->second);
}

void LinkMonitor::Watch(MonotonicTime now, Link* link) {
  // In a larger cluster, one sick node must not make all pairs ping each other.
  constexpr size_t kWatchedTogetherMax = 8;
  link->watched_until = now + kLinkWatchedFor;
  if (links_.size() > kWatchedTogetherMax) return;
  for (auto& [peer, other] : links_) other.watched_until = link->watched_until;
}

void LinkMonitor::NotePong(MonotonicTime now, PeerIndex peer, NodeId tag) {
  const auto found = links_.find(peer);
  if (found == links_.end() || !found->second.ping) return;
  Link& link = found->second;
  if (tag != TagOfPing(link.ping->sent_at)) return;
  EndWait(now, &link);
  const Duration round_trip = now - link.ping->sent_at;
  link.was_quick |= round_trip < Patience() / 2 || IsShorterThanStalls(round_trip, link.stalls);
  link.ping.reset();
  link.ping_at = now + kLinkPingPause;
}

void LinkMonitor::EndWait(MonotonicTime now, Link* link) {
  const Duration waited = std::exchange(link->ping->waited, {});
  if (waited < Patience() || now < link->full_until) return;
  ++stalls_seen_;
  link->stalls.Add(now, waited);
  if (std::exchange(link->was_quick, false)) link->sudden_stalls.Add(now, waited);
  Watch(now, link);
}

void LinkMonitor::NoteUse(MonotonicTime now, PeerIndex peer, const LinkUse& use,
                          bool excuses_load) {
  // Far more than TCP carries while it keeps timing out.
  constexpr uint64_t kFullBytesPerMicrosecond = 4;
  constexpr Duration kDrainsWithin = std::chrono::seconds(2);
  const auto found = links_.find(peer);
  if (found == links_.end()) return;
  Link& link = found->second;
  const LinkUse before = std::exchange(link.use, use);
  const MonotonicTime since = std::exchange(link.used_at, now);
  if (use.is_relayed != before.is_relayed) {
    link = {.times = link.times, .heard_at = link.heard_at, .use = use, .used_at = now};
  }
  const auto microseconds = static_cast<uint64_t>((now - since).count());
  if (excuses_load && use.bytes - before.bytes > kFullBytesPerMicrosecond * microseconds) {
    link.full_until = now + kDrainsWithin;
    link.stalls.ForgetSince(since);
  }
}

void LinkMonitor::Tick(MonotonicTime now, Duration late_by, std::vector<wire::Send>* sends) {
  constexpr Duration kOnTimeWithin = std::chrono::milliseconds(25);
  const Duration passed = now - std::exchange(ticked_at_, now);
  const Duration ran_for = late_by <= kOnTimeWithin ? passed : Duration{};
  for (auto& [peer, link] : links_) {
    // An older version does not say whether it has caused a stall itself.
    if (link.times.stalls && (link.ping || now < link.watched_until)) {
      TickPing(now, ran_for, peer, &link, sends);
    }
  }
  if (now < judge_at_) return;
  judge_at_ = now + kLinksJudgedEvery;
  Judge(now);
}

void LinkMonitor::TickPing(MonotonicTime now, Duration ran_for, PeerIndex peer, Link* link,
                           std::vector<wire::Send>* sends) {
  const MonotonicTime answered_at = peers_.AnsweredAt(peer);
  if (link->ping) {
    // While requests get their answers, the ping only waits in a queue.
    if (std::exchange(link->ping->answered_at, answered_at) != answered_at) {
      EndWait(now, link);
    } else {
      link->ping->waited += ran_for;
    }
  }
  if (now < link->ping_at || !peers_.Connected(peer)) return;
  link->ping_at = now + kLinkPingRetry;
  if (!link->ping) link->ping = Ping{.sent_at = now, .answered_at = answered_at};
  const uint64_t op = link->stalls.count() == 0 ? wire::FailureNotice::kRoutinePing : 0;
  sends->emplace_back(peers_.IdOf(peer),
                      wire::FailureNotice{.op = op,
                                          .kind = wire::FailureNotice::Kind::kPing,
                                          .node = TagOfPing(link->ping->sent_at)});
}

void LinkMonitor::Judge(MonotonicTime now) {
  constexpr size_t kSuddenStallsMin = 3;
  std::erase_if(
      links_, [&](const auto& each) { return now - each.second.heard_at >= StallWindow::kLength; });
  std::vector<Duration> round_trips;
  std::vector<Duration> totals;
  std::vector<Duration> recurring;
  std::vector<Duration> of_peers;
  for (auto& [peer, link] : links_) {
    link.stalls.Expire(now);
    link.sudden_stalls.Expire(now);
    link.recurring = {};
    if (!link.times.stalls) continue;
    StallWindow stalls = link.stalls;
    if (link.ping && link.ping->waited >= Patience()) stalls.Add(now, link.ping->waited);
    link.recurring = WithoutLoopStalls(stalls.Recurring(now), *link.times.stalls);
    round_trips.push_back(link.times.round_trip);
    of_peers.push_back(link.times.stalls->links);
    // A tunnel's stalls may be those of its relay.
    if (link.use.is_relayed) continue;
    totals.push_back(WithoutLoopStalls(stalls.Total(), *link.times.stalls));
    recurring.push_back(link.recurring);
  }
  usual_round_trip_ = LowerMedianOf(std::move(round_trips));
  stalled_ = LowerMedianOf(std::move(totals));
  std::ranges::sort(of_peers);
  // With a single peer, nothing tells which end is at fault.
  faulty_rounds_ = CountLinkRound(faulty_rounds_,
                                  of_peers.size() >= 2 &&
                                      LowerMedianOf(std::move(recurring)) >= kLinkStallsTolerated &&
                                      stalled_ > kLinkStallRatio * of_peers[of_peers.size() / 2]);
  for (auto& [peer, link] : links_) {
    link.lossy_rounds = CountLinkRound(
        link.lossy_rounds,
        link.recurring >= kLinkStallsTolerated && link.sudden_stalls.count() >= kSuddenStallsMin &&
            link.recurring > kLinkStallRatio * std::max(stalled_, link.times.stalls->links));
  }
}

bool LinkMonitor::is_at_fault() const { return faulty_rounds_ >= kLinkRoundsToConfirm; }

LinkVerdict LinkMonitor::VerdictOn(PeerIndex peer) const {
  constexpr Duration kSlowAfter = std::chrono::milliseconds(1500);
  LinkVerdict verdict{.peer = peers_.IdOf(peer)};
  const auto found = links_.find(peer);
  if (found == links_.end()) return verdict;
  const Link& link = found->second;
  verdict.is_slow = link.stalls.count() > 2 ||
                    (link.slow_since && link.heard_at - *link.slow_since >= kSlowAfter);
  verdict.is_lossy = link.lossy_rounds >= kLinkRoundsToConfirm;
  return verdict;
}

bool LinkMonitor::IsRelayed(PeerIndex peer) const {
  const auto link = links_.find(peer);
  return link != links_.end() && link->second.use.is_relayed;
}

}  // namespace eddy::node

#include "tools/backup/export/key_source.h"

#include <poll.h>

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/routing.h"
#include "tools/ctl/cluster_access.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

using insight::KeyWalk;

Result<KeySource::State> KeysOfFile::Next(ListedKey* key) {
  const auto state = reader_.Next(&line_);
  if (!state || *state != State::kMore) return state;
  auto listed = ParseKeyLine(line_.text, bucket_default_);
  if (!listed) {
    return Fail(listed.error().code, fmt::format("line {}: {}", line_.number, listed.error().text));
  }
  *key = std::move(*listed);
  return State::kMore;
}

void KeysOfFile::Wait() {
  pollfd readable{.fd = reader_.fd(), .events = POLLIN, .revents = 0};
  poll(&readable, 1, 10);
}

KeysOfCluster::KeysOfCluster(const GlobalOptions& global,
                             const std::vector<wire::MemberStatus>& members, std::string bucket,
                             With with)
    : global_(global),
      wanted_{.bucket = std::move(bucket),
              .with_rows = with != With::kNothing,
              .with_entries = with == With::kRowsAndEntries},
      walk_(wanted_, KeyWalk::Members{members.size()}) {
  for (const wire::MemberStatus& member : members) {
    listers_.push_back(
        {.name = member.name, .address = client::AddressOf(member), .connection = nullptr});
  }
}

Result<KeySource::State> KeysOfCluster::Next(ListedKey* key) {
  while (listed_.empty() && !walk_.done()) {
    FetchPage(*walk_.NextMemberPage(), &walk_);
    listed_ = walk_.TakeFound();
    std::ranges::reverse(listed_);
  }
  if (refusal_) return std::unexpected(*refusal_);
  if (listed_.empty()) return State::kEnd;
  *key = std::move(listed_.back().key);
  listed_.pop_back();
  return State::kMore;
}

LivePass KeysOfCluster::ReadLive(client::Client* client, const LiveChoice& choice,
                                 const Live& live) {
  KeyWalk::Options options = wanted_;
  options.prefix = choice.prefix;
  options.read = KeyWalk::Read::kSiblings;
  KeyWalk walk(std::move(options), KeyWalk::Members{listers_.size()});
  LivePass pass;
  while (!walk.done() && !refusal_ && !Interrupted() && !(choice.enough && choice.enough())) {
    if (const auto page = walk.NextMemberPage()) {
      if (choice.before_page) choice.before_page(page->member);
      FetchPage(*page, &walk);
      continue;
    }
    std::vector<wire::ClientRequest> reads = walk.Next();
    std::vector<wire::ClientReply> replies(reads.size());
    for (size_t i = 0; i < reads.size(); ++i) {
      reads[i].deadline = global_.timeout;
      client->Submit(std::move(reads[i]), [&, i](wire::ClientReply reply) {
        if (reply.error) pass.error = reply.error;
        replies[i] = std::move(reply);
      });
    }
    client->Drain();
    walk.Take(std::move(replies));
    for (KeyWalk::Found& found : walk.TakeFound()) {
      ++pass.live;
      live(found.key, std::move(found.read));
    }
    // Before a page is fetched, which blocks while the deadlines of these requests run.
    client->Drain();
  }
  if (refusal_) pass.error = refusal_;
  if (!pass.error && !left_out_.empty()) {
    pass.error = Error{Code::kUnavailable, fmt::format("not all members listed their keys: {}",
                                                       fmt::join(left_out_, "; "))};
  }
  return pass;
}

void KeysOfCluster::FetchPage(const KeyWalk::MemberPage& page, KeyWalk* walk) {
  Lister& lister = listers_[page.member];
  auto reply = Ask(&lister, page.request);
  // Once more on a new connection: pages can be asked for again.
  if (!reply) reply = Ask(&lister, page.request);
  if (reply && reply->error) reply = std::unexpected(*reply->error);
  if (!reply) {
    if (IsRefusal(reply)) refusal_ = reply.error();
    left_out_.push_back(fmt::format("{}: {}", lister.name, reply.error().text));
  }
  walk->TakeMemberPage(page.member, std::move(reply).value_or(wire::KeyListReply{}));
}

Result<wire::KeyListReply> KeysOfCluster::Ask(Lister* lister, wire::KeyListRequest request) {
  const client::TimePoint deadline = client::TimeIn(global_.timeout);
  const auto failed = [&](const Error& error) {
    lister->connection.reset();
    return std::unexpected(error);
  };
  if (lister->connection == nullptr) {
    auto connection = global_.access->Connect(global_, lister->address);
    if (!connection) return failed(connection.error());
    lister->connection = std::move(*connection);
  }
  request.id = {.client = 1, .sequence = ++requests_};
  const Status sent = lister->connection->SendKeyListRequest(request);
  if (!sent) return failed(sent.error());
  auto reply = lister->connection->Receive(deadline);
  if (!reply) return failed(reply.error());
  auto* keys = std::get_if<wire::KeyListReply>(&*reply);
  if (keys == nullptr || keys->id != request.id) {
    return failed({Code::kCorruption, "the node sent an unexpected reply"});
  }
  return std::move(*keys);
}

}  // namespace eddy::tools

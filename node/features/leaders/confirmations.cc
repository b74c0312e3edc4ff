#include "node/features/leaders/confirmations.h"

#include <ranges>
#include <utility>

#include "base/bytes.h"

namespace eddy::node {

void Confirmations::NoteLeader(uint64_t key_hash, std::string_view database, PeerIndex leader) {
  Log& log = logs_[key_hash];
  if (log.database.empty()) log.database = database;
  log.leader = leader;
}

void Confirmations::Add(const CommandIds::Done& done) {
  const auto log = logs_.find(done.key_hash);
  if (log == logs_.end()) return;
  log->second.done_below[done.below.client] = done.below.sequence;
  log->second.reply_bytes += done.reply_bytes;
}

std::vector<Confirmations::Notice> Confirmations::TakeDue() {
  std::vector<Notice> due;
  for (Log& log : std::views::values(logs_)) {
    if (log.reply_bytes < kReplyBytesMin) continue;
    log.reply_bytes = 0;
    std::string notice;
    for (const auto& [client, below] : log.done_below) {
      AppendBigEndian64(&notice, client);
      AppendVarint(&notice, below);
    }
    due.push_back({log.leader,
                   {.channel = log.database,
                    .message = std::move(notice),
                    .kind = wire::Publication::Kind::kLoggedAck}});
  }
  return due;
}

std::vector<RequestId> Confirmations::Decode(std::string_view notice) {
  std::vector<RequestId> marks;
  for (ByteReader reader(notice); !reader.AtEnd();) {
    marks.push_back({.client = reader.BigEndian64(), .sequence = reader.Varint()});
    if (!reader.ok()) return {};
  }
  return marks;
}

}  // namespace eddy::node

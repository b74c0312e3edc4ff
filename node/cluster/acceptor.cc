#include "node/cluster/acceptor.h"

#include <utility>

#include "base/bytes.h"
#include "node/cluster/settings.h"
#include "ring/partition_table.h"

namespace eddy::cluster {

namespace {

void AppendBallot(std::string* out, const wire::Ballot& ballot) {
  AppendVarint(out, ballot.round);
  AppendBigEndian64(out, ballot.proposer.high);
  AppendBigEndian64(out, ballot.proposer.low);
}

wire::Ballot ReadBallot(ByteReader* reader) {
  wire::Ballot ballot;
  ballot.round = reader->Varint();
  ballot.proposer.high = reader->BigEndian64();
  ballot.proposer.low = reader->BigEndian64();
  return ballot;
}

Result<ring::Layout> LayoutOfDecision(std::string_view value) {
  if (!ring::Target::IsMeantBy(value)) return ring::Layout::Decode(value);
  auto target = ring::Target::Decode(value);
  if (!target) return std::unexpected(target.error());
  return std::move(target->layout);
}

bool CanFollow(const std::string& value, const Decided& decided) {
  if (Settings::AreMeantBy(value)) {
    const auto settings = Settings::Decode(value);
    return settings && settings->version() == decided.settings + 1 &&
           settings->replicas_since() <= decided.newest.version() + 1;
  }
  if (ring::PartitionSteps::AreMeantBy(value))
    return ring::PartitionSteps::Decode(value).has_value();
  const ring::Layout& newest = decided.newest;
  const auto layout = LayoutOfDecision(value);
  return layout && layout->version() == newest.version() + 1 &&
         layout->origin() == newest.origin() && layout->partition_bits() == newest.partition_bits();
}

}  // namespace

Result<Acceptor> Acceptor::Decode(std::string_view row) {
  Acceptor acceptor;
  ByteReader reader(row);
  acceptor.version_ = reader.Varint();
  acceptor.promised_ = ReadBallot(&reader);
  acceptor.accepted_ = ReadBallot(&reader);
  acceptor.value_ = reader.Bytes();
  if (!reader.AtEnd()) return Fail(Code::kCorruption, "malformed Paxos promises");
  return acceptor;
}

std::string Acceptor::Encode() const {
  std::string row;
  AppendVarint(&row, version_);
  AppendBallot(&row, promised_);
  AppendBallot(&row, accepted_);
  AppendBytes(&row, value_);
  return row;
}

std::optional<wire::LayoutVote> Acceptor::OnBallot(const wire::LayoutBallot& ballot,
                                                   const Decided& decided) {
  if (!ballot.value.empty() && !CanFollow(ballot.value, decided)) return std::nullopt;
  if (version_ != ballot.version) {
    *this = Acceptor();
    version_ = ballot.version;
  }
  wire::LayoutVote vote{.op = ballot.op,
                        .version = version_,
                        .ballot = ballot.ballot,
                        .accepts = !ballot.value.empty()};
  if (ballot.ballot < promised_) {
    vote.seen = promised_;
    return vote;
  }
  vote.granted = true;
  promised_ = ballot.ballot;
  if (ballot.value.empty()) {
    vote.seen = accepted_;
    vote.value = value_;
  } else {
    accepted_ = ballot.ballot;
    value_ = ballot.value;
  }
  return vote;
}

}  // namespace eddy::cluster

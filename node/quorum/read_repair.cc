#include "node/quorum/read_repair.h"

#include <algorithm>
#include <utility>

#include "node/quorum/overwrite.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

Timestamp NewestIn(const lattice::Record& record) {
  Timestamp newest;
  for (const lattice::Sibling& sibling : record.siblings()) {
    newest = std::max(newest, sibling.timestamp);
  }
  return newest;
}

}  // namespace

void ReadRepair::SetDigest(Digest digest) {
  if (std::exchange(digest_, digest) != digest) holders_ = sent_join_ = 0;
}

bool ReadRepair::Take(size_t place, std::string&& record, bool needs_decoding) {
  const Digest digest = last_ = storage::RecordDigest(record);
  NoteHolder(place, digest == digest_);
  if (has_answers_ && digest == digest_) return true;
  std::optional<lattice::Record> theirs;
  if (has_answers_ || needs_decoding) {
    auto decoded = storage::DecodeRecord(record);
    if (!decoded) return false;
    theirs = *std::move(decoded);
  }
  if (!has_answers_) {
    has_answers_ = true;
    join_ = std::move(theirs);
    encoded_ = std::move(record);
    SetDigest(first_ = digest);
    NoteHolder(place, true);
    return true;
  }
  if (!join_) join_ = storage::DecodeRecord(encoded_).value_or(lattice::Record());
  if (digest_ == first_) first_newest_ = NewestIn(*join_);
  if (storage::IsVoted(record) || storage::IsVoted(encoded_)) {
    auto later = storage::JoinVoted(encoded_, record);
    if (!later) return false;
    encoded_ = *std::move(later);
    join_ = storage::DecodeRecord(encoded_).value_or(lattice::Record());
  } else {
    join_->Join(*theirs);
    encoded_ = storage::EncodeRecord(*join_);
  }
  SetDigest(storage::RecordDigest(encoded_));
  NoteHolder(place, digest == digest_);
  return true;
}

wire::WriteRequest ReadRepair::BeginRepair(size_t place, const Coordination& read, bool waits) {
  awaited_ = waits ? awaited_ | PlaceBit(place) : awaited_ & ~PlaceBit(place);
  sent_join_ |= PlaceBit(place);
  if (!waits) NoteHolder(place, true);
  const bool asks_what_it_held = waits && rejoins_left_ > 0 && !read.one_order &&
                                 read.conflict == Conflict::kLastWriter && join_ &&
                                 ShowsOverwrite(*join_);
  return {.op = waits ? read.op : 0,
          .key = read.key,
          .record = encoded_,
          .durability = static_cast<uint8_t>(read.durability),
          .overwrites = asks_what_it_held,
          .epoch = read.placement.epoch};
}

void ReadRepair::EndRepair(size_t place, std::string held) {
  const bool was_sent_all = (sent_join_ & PlaceBit(place)) != 0;
  awaited_ &= ~PlaceBit(place);
  NoteHolder(place, was_sent_all);
  if (held.empty() || rejoins_left_ == 0 || !join_ || !HidesOverwrite(*join_, held)) return;
  --rejoins_left_;
  if (Take(place, std::move(held)) && was_sent_all) NoteHolder(place, true);
}

Staleness::Read ReadRepair::StalenessOfFirst() const {
  Staleness::Read read{.stale = digest_ != first_};
  // A deletion has no time.
  const Timestamp newest = read.stale ? NewestIn(*join_) : Timestamp();
  if (newest > first_newest_ && first_newest_ != Timestamp()) {
    read.behind = newest.wall() - first_newest_.wall();
  }
  return read;
}

void ReadRepair::Prefetch() const {
  __builtin_prefetch(encoded_.data());
  if (join_) {
    __builtin_prefetch(join_->siblings().data());
    __builtin_prefetch(join_->context().intervals().data());
  }
}

}  // namespace eddy::node

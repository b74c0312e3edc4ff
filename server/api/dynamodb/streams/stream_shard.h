// The rows of one shard in its stream's bucket:
//
//   batches   numbered from 1 without gaps, 256 to a partition key, so that they spread
//   floor     the first batch that has not expired, the first that may not have been deleted, and
//             the position after the last expired record, which version 0.4 leaves out
//   hint      the number of some recent batch, from which the search for the last one begins
//   reports   one for each node, with the items in which it has seen events
//
// A batch below the floor does not count: a stalled mover may have stored it after the true one was
// deleted. Errors are those of the node. Loop thread only; it outlives its tasks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "model/tables/stream_batch.h"
#include "server/api/dynamodb/tables/row_range.h"
#include "server/api/dynamodb/tables/table_context.h"
#include "server/insight/settings/table_definition.h"

namespace eddy::server {

class StreamShard {
 public:
  struct Floor {
    uint64_t first = 1;
    uint64_t undeleted = 1;
    tables::StreamPosition expired_end = {};  // no record from here on has expired
  };
  struct Numbered {
    uint64_t number = 0;  // 0: there is none
    tables::StreamBatch batch = {};
  };

  StreamShard(TableContext* context, const insight::Stream& stream, uint32_t shard)
      : context_(*context),
        bucket_(stream.Bucket()),
        shard_(shard),
        is_draining_(stream.is_draining()) {}

  // Takes a newer setting of the stream. The rows of a draining one may use the reserve of a disk.
  void Follow(const insight::Stream& stream) { is_draining_ = stream.is_draining(); }

  // `item`: its key.
  static uint32_t ShardOf(const insight::Stream& stream, std::string_view item);
  // nullopt: this key of a stream's bucket is no report.
  static std::optional<uint32_t> ShardOfReport(std::string_view key);
  // Whether this node is its mover: the first healthy replica of its reports.
  bool IsTended() const;

  Task<Result<Floor>> LoadFloor();
  // nullopt: there is none. The caller has to check the floor afterwards.
  Task<Result<std::optional<tables::StreamBatch>>> Load(uint64_t number);
  // Requires that the batch before it exists. kConflict: the number is taken or has expired. After
  // any error, it may or may not be in the shard.
  Task<Status> Append(uint64_t number, std::string encoded);
  Task<Result<Numbered>> FindLast();
  // Drops some of the batches that were made by `cutoff`, but not `last`, which must have existed.
  // Returns the first one that is left.
  Task<Result<Numbered>> Expire(WallTime cutoff, uint64_t last);

  // Stores a report, which the mover's store then shows to the mover.
  Future<wire::ClientReply> Report(uint64_t reporter, const std::string& items);

  // This batch and the later ones that share its partition key.
  RowRange RangeFrom(uint64_t number) const;
  static bool BeginsRange(uint64_t number);
  std::string KeyOfBatch(uint64_t number) const;

 private:
  std::string KeyOfRow(std::string_view name) const;
  // Empty: there is none.
  Task<Result<std::string>> LoadRow(std::string key);
  Future<wire::ClientReply> Raise(std::string_view name, std::string value);
  // The floor that follows `floor` when the batches up to `expired` go.
  Task<Result<Floor>> FloorAfter(Floor floor, Numbered expired);
  // The last of the batches from `from` on and before `end` that were made by `cutoff`.
  Task<Result<Numbered>> Search(uint64_t from, uint64_t end, WallTime cutoff);
  Task<Status> Delete(uint64_t from, uint64_t end);

  TableContext& context_;
  const std::string bucket_;
  const uint32_t shard_;
  bool is_draining_;
};

}  // namespace eddy::server

#include "server/api/dynamodb/streams/stream_metrics.h"

#include <chrono>

namespace eddy::server {

insight::StreamsHealth HealthOfStreams(std::span<const StreamReport> reports) {
  insight::StreamsHealth streams;
  for (const StreamReport& report : reports) {
    streams[report.stream->table].Add(
        {.delay_ms = static_cast<uint64_t>(report.delay / std::chrono::milliseconds(1)),
         .records = report.stored_records,
         .bytes = report.stored_bytes});
  }
  return streams;
}

void AddStreamMetrics(MetricsPage* page, const insight::StreamsHealth& streams, bool with_names) {
  constexpr size_t kTablesLabelledMax = 128;
  insight::StreamsHealth labelled;
  for (const auto& [table, stream] : streams) {
    labelled[with_names && labelled.size() < kTablesLabelledMax ? table : "(other)"].Add(stream);
  }
  page->Family(
      "eddy_stream_delay_seconds", "gauge",
      "Age of the oldest change on this node that is not in its table's stream yet. "
      "Label: table, which is (other) beyond the first 128, or if the caller may not see names.");
  for (const auto& [table, stream] : labelled) {
    page->SampleSeconds({{"table", table}}, stream.delay_ms * 1000);
  }
  page->Family("eddy_stream_bytes", "gauge",
               "Size of the stream shards that this node fills, without replication. Sum it over "
               "the nodes. Label: table, which is (other) beyond the first 128, or if the caller "
               "may not see names.");
  for (const auto& [table, stream] : labelled) page->Sample({{"table", table}}, stream.bytes);
}

}  // namespace eddy::server

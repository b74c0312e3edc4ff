// The delay and size of table streams: what each node reports in process.show, and the cluster's
// figures, which follow from all reports. Pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <nlohmann/json_fwd.hpp>

namespace eddy::insight {

struct StreamHealth {
  // Of another node, or of another stream of the table.
  void Add(const StreamHealth& other);

  uint64_t delay_ms = 0;  // the age of the oldest change that is not in the stream yet
  uint64_t records = 0;
  uint64_t bytes = 0;  // without replication
};

// By table. A disabled stream counts until its records have expired, also if its table is deleted.
using StreamsHealth = std::map<std::string, StreamHealth>;

nlohmann::ordered_json ToJson(const StreamsHealth& streams);
// Adds what a node has answered to process.show.
void AddStreamsOfProcess(const nlohmann::ordered_json& process, StreamsHealth* streams);

// "delay 40 ms, 1,200 records, 1.3 MiB".
std::string SayStream(const StreamHealth& stream);
// How many there are, their size, and the longest delay with its table. Requires at least one.
std::string SayStreams(const StreamsHealth& streams);
// "40 ms", "3 min 5 s".
std::string SayDelay(uint64_t delay_ms);

}  // namespace eddy::insight

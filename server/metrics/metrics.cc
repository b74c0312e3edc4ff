#include "server/metrics/metrics.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "ring/region.h"

namespace eddy::server {

namespace {

// Bounds of the buckets of every histogram, as powers of two of a microsecond: 64 us to 8.4 s.
constexpr unsigned kLeastBits = 6;
constexpr unsigned kMostBits = 23;

struct CounterDescription {
  std::string_view counter;
  std::string_view help;
};

constexpr auto kCounterDescriptions = std::to_array<CounterDescription>({
    {"gets", "Client reads that this node coordinated."},
    {"puts", "Client writes of a whole value that this node coordinated."},
    {"deletes", "Client deletes that this node coordinated."},
    {"edits",
     "Writes that this node ran as leader: commands such as INCR or HSET, the records that scripts "
     "and transactions changed, and all writes to a database with a replicated log."},
    {"restores", "Records from a backup that this node wrote as coordinator."},
    {"forwards", "Client requests that this node forwarded to a replica of the key."},
    {"not_done",
     "Requests that failed without changing anything, for example for lack of a quorum."},
    {"unknown_outcomes", "Writes that failed after they may have reached some replicas."},
    {"read_timeouts", "Reads that did not reach their quorum before the deadline."},
    {"reads_diverged", "Reads in which the replicas returned different versions of the key."},
    {"read_repairs", "Writes sent by read repair to replicas that were out of date."},
    {"hedges",
     "Hedged requests: extra requests sent to another replica because the first was late."},
    {"hedges_refused", "Hedged reads that were not sent because the hedging budget was used up."},
    {"digest_reads", "Quorum reads before a read-modify-write that only had to compare digests."},
    {"patches_sent", "Replica writes sent as a patch instead of the whole record."},
    {"patches_refused",
     "Patches that a replica did not accept, so that the whole record was sent."},
    {"commands_resent", "Commands that were sent to another key leader after theirs had failed."},
    {"replies_recovered",
     "Commands of a failed key leader that were answered from a replica's receipt."},
    {"hung_peers", "Times a majority found another node hung, so that its keys got other leaders."},
    {"score_order_slices",
     "Slices of sorted sets that this node read to build their score orders."},
    {"score_order_restarts",
     "Times a partly built score order was lost. If this keeps rising, raise memory_limit."},
    {"log_elections", "Times this node tried to become the leader of a database's replicated log."},
    {"run_keys_read", "Keys of pipelined reads and MGET that this node read in a shared request."},
    {"run_keys_returned",
     "Keys of pipelined reads and MGET that needed their own request: cold, large or busy ones."},
    {"log_votes", "Entries of replicated logs that this node proposed, empty ones included."},
    {"log_quorum_reads",
     "Keys that this node, as a log's leader, read from a quorum instead of its own replica."},
    {"log_disk_reads", "Keys that this node, as a log's leader, read from its own disk alone."},
    {"log_disk_fallbacks",
     "Reads of a log's leader from its own disk that had to be repeated, mostly from a quorum, "
     "because of damage, an error, a late disk or a new term."},
    {"tracked_keys_evicted", "Keys that clients had to drop because the tracking table was full."},
    {"subscriptions_unordered",
     "Changes of subscriptions that took effect without a place in their database's log."},
    {"message_gaps",
     "Times this node had missed messages, and closed its subscribers and tracking clients."},
    {"busy_connection_turns",
     "Turns that busy connections have taken, so that quiet ones wait less."},
    {"large_replies_delayed",
     "Scripts and transactions that had to run again when there was memory for their reply."},
    {"log_pages_written",
     "Times this node moved replies and messages that a slow node had not confirmed out of a log's "
     "row."},
    {"log_pages_missed",
     "Elections after which this node did not find the replies and messages that had been moved "
     "out of a log's row."},
    {"parcels_sent", "Batches of records that this node sent to other regions."},
    {"parcel_bytes_sent", "Compressed size of the batches that this node sent to other regions."},
    {"parcel_records_sent", "Records that this node sent to other regions."},
    {"parcel_records_received", "Records that this node received from other regions."},
    {"parcel_records_refused",
     "Records that another region could not store, because their siblings are too large together."},
    {"notes_taken_over",
     "Writes that this node queued for another region because their coordinator did not send "
     "them."},
    {"outbox_overflows", "Times this node dropped its outbox for a region (outbox_bytes_max)."},
    {"home_changes",
     "Times this node moved the commands of buckets with a home to another region."},
    {"late_replies", "Replies that arrived after their operation had finished."},
    {"retries_recognised",
     "Client retries that were recognised by their request id and not applied twice."},
    {"crowded_writes", "Writes that left a key with 25 or more siblings."},
    {"blind_additions",
     "Additions and updates that ran without a primary replica, or without a read quorum."},
    {"replica_reads", "Reads that this node served as a replica for other coordinators."},
    {"replica_reads_same",
     "Replica reads answered without data because the coordinator had the same version."},
    {"replica_writes", "Writes that this node received as a replica from other nodes."},
    {"dropped_too_late",
     "Requests from other nodes that were dropped because their deadline had passed."},
    {"refused_busy", "Requests refused because too many operations were in progress on this node."},
    {"refused_malformed", "Messages from other nodes that were rejected as invalid."},
    {"refused_outdated",
     "Requests refused because their coordinator had not heard that the partition has moved."},
    {"refused_strangers",
     "Messages rejected because the sender or this node is not a member of the cluster."},
    {"store_errors",
     "Storage operations that failed, for example with an I/O error or corruption."},
    {"histories_begun",
     "Failed writes after which this node assumed that its store may lack its own changes."},
    {"leases_granted", "Leases of write counters that this node recorded for other nodes."},
    {"leases_refused",
     "Leases of write counters refused to other nodes: a sign of a copied data directory."},
    {"outdated_disks_found", "Times this node found that its data directory is an old copy."},
    {"missed_removals",
     "Times this node stopped serving because a member claimed a removal of tombstones that its "
     "data directory has missed."},
    {"writes_in_one_zone",
     "Writes that were acknowledged from a single zone, because no other answered in time."},
    {"actors_taken",
     "Times this node took a new actor id because its write counters were already in use."},
    {"hints_sent", "Writes sent to a fallback node because a primary replica was unreachable."},
    {"hints_kept", "Hinted writes that this node was asked to store for unreachable replicas."},
    {"hints_delivered", "Hints that this node delivered to their replica."},
    {"hints_corrupt",
     "Hints discarded because they were corrupt. Anti-entropy repairs the replica instead."},
    {"hints_refused",
     "Hints not stored because the hints for that replica had reached hint_bytes_max. A replica "
     "may still keep their keys."},
    {"hints_dropped",
     "Writes of which this replica kept not even the key for another one, because of "
     "hint_bytes_max. Anti-entropy repairs them."},
    {"trees_built", "Times this node built the Merkle trees of a partition by scanning its data."},
    {"syncs_equal", "Anti-entropy comparisons that found both replicas equal."},
    {"syncs_levelled", "Anti-entropy comparisons that found differences and repaired them."},
    {"syncs_fruitless",
     "Anti-entropy comparisons that could not confirm equality, usually because of writes in "
     "progress."},
    {"syncs_failed", "Anti-entropy comparisons that ended with an error or a timeout."},
    {"sync_equal_bytes",
     "Bytes that anti-entropy read and found equal, because they share a Merkle tree leaf with a "
     "difference."},
    {"syncs_unnarrowed",
     "Anti-entropy comparisons that read whole Merkle tree leaves, because too many keys differed "
     "or a replica had no filter."},
    {"scan_pages_repeated",
     "Pages that a scrub or the build of a Merkle tree had to read again, because the node was "
     "busy."},
    {"reap_live_bytes",
     "Bytes of live records read in the search for expired and deleted ones. A higher memory_limit "
     "reduces them."},
    {"sync_pulled", "Records fetched from other nodes by anti-entropy and data transfers."},
    {"sync_pushed",
     "Records sent to other nodes by anti-entropy comparisons that this node started."},
    {"handed_over", "Records deleted from this node after their new replicas had stored them."},
    {"keys_expired", "Expired keys whose values this node had removed from all replicas."},
    {"keys_evicted", "Keys that this node deleted to keep a bucket within its bytes_max."},
    {"writes_delayed_by_limit",
     "Writes that waited for a count of their bucket's size, or for eviction."},
    {"tombstones_reaped", "Tombstones and expired records whose removal this node coordinated."},
    {"bad_records_found", "Times this node found corrupt data and marked a hash slot as damaged."},
    {"partitions_mended", "Damaged partitions that this node repaired from the other replicas."},
    {"clusters_founded", "Times this node bootstrapped a new cluster."},
    {"layout_ballots",
     "Paxos ballots that this node sent to change the layout or the cluster settings."},
    {"partition_steps_chosen",
     "Decisions that switched or released partitions, in a Paxos round that this node led."},
    {"layouts_chosen", "New layouts decided in a Paxos round that this node led."},
    {"layouts_forced", "Layouts that an operator forced on this node without a majority."},
    {"layouts_refused",
     "Layouts from other nodes rejected because they contradict this node's layouts."},
    {"settings_chosen",
     "Changes of the cluster settings decided in a Paxos round that this node led."},
    {"clocks_far_off", "Times this node found a peer's wall clock far from its own."},
    {"gossip_packets_sent", "Gossip packets sent, over UDP or a peer connection."},
    {"gossip_packets_received", "Gossip packets received, over UDP or a peer connection."},
    {"gossip_packets_malformed", "Gossip packets dropped because they could not be decoded."},
    {"gossip_packets_of_another_cluster",
     "Gossip packets dropped because they came from another cluster."},
    {"gossip_packets_misdirected",
     "Gossip packets dropped because they named the wrong sender or receiver."},
    {"gossip_answers_late", "Replies to gossip probes that arrived after the probe had ended."},
    {"gossip_answers_by_connection",
     "Gossip probes answered over TCP first. Steady growth means that UDP is blocked."},
    {"gossip_probes", "Gossip probes that this node started to check whether a member is alive."},
    {"gossip_probes_indirect",
     "Gossip probes retried through other members because no direct reply came."},
    {"gossip_probes_failed", "Gossip probes that got neither a direct nor an indirect reply."},
    {"gossip_relays", "Indirect gossip probes that this node made for other members."},
    {"gossip_relays_refused", "Indirect gossip probes refused because too many were in progress."},
    {"gossip_suspicions", "Times this node began to suspect that a member is down."},
    {"gossip_deaths", "Times this node marked a member as down."},
    {"gossip_refutations",
     "Times this node refuted gossip about itself, such as a suspicion that it is down."},
    {"gossip_irrefutable",
     "Gossip about this node that it could not refute because the incarnation number was at its "
     "limit."},
    {"gossip_members_refused",
     "Members named in gossip that were ignored because the member table was full."},
    {"gossip_stalls",
     "Times the gossip timer ran 200 ms or more late, for example because the process was paused."},
    {"gossip_syncs_started", "Exchanges of the full gossip state that this node started."},
    {"gossip_syncs_merged", "Full gossip states from other nodes that this node merged."},
    {"gossip_syncs_refused", "Full gossip states from other nodes that were rejected as invalid."},
    {"gossip_datagrams_sent", "UDP datagrams sent from the peer port."},
    {"gossip_datagrams_received", "UDP datagrams received on the peer port."},
    {"gossip_datagrams_dropped", "UDP datagrams that could not be sent from the peer port."},
    {"gossip_datagrams_refused", "UDP datagrams rejected because they failed authentication."},
    {"peer_messages_sent", "Messages sent to other nodes."},
    {"peer_messages_received", "Messages received from other nodes."},
    {"peer_messages_dropped",
     "Messages to other nodes dropped for lack of a connection, a full send queue, or their size."},
    {"peer_connections_made", "Connections established with other nodes."},
    {"peer_connections_lost", "Connections with other nodes that were lost."},
    {"log_lines_dropped", "Log lines that were dropped because their reader was too slow."},
    {"link_stalls", "Times a member of this region answered nothing for 100 ms or more."},
    {"thread_starts_failed", "Lookups, file reads and log writes put off for lack of a thread."},
    {"name_lookups_failed", "Failed lookups of other nodes' names. The last good address stays."},
    {"relayed_calls", "Calls that this node passed on to a member that eddyctl did not reach."},
    {"relayed_calls_refused", "Calls that were not passed on, because too many were waiting."},
    {"tunnels_opened", "Connections with other nodes that were made through a relay."},
    {"tunnel_bytes_relayed", "Bytes that this node relayed between other nodes."},
    {"peer_refusals",
     "Handshakes with other nodes that either side refused. The log has the reason."},
    {"peer_bytes_read", "Bytes received over connections with other nodes."},
    {"peer_bytes_written", "Bytes sent over connections with other nodes."},
    {"client_bytes_read", "Bytes received from clients."},
    {"client_bytes_written", "Bytes sent to clients."},
    {"client_requests_too_late",
     "Client requests refused because their deadline passed before the node could start them."},
    {"client_requests_crowded_out",
     "Client requests refused as busy after waiting too long for memory."},
    {"expiry_timers_dropped",
     "Timers for expired and hexpired events that found no room in memory or on disk."},
    {"now_expiry_timer_file_bytes",
     "Disk space of the timers for expired and hexpired events that do not fit in memory."},
    {"dbsize_walks",
     "DBSIZE commands that walked over 100,000 keys, because the replicas' counts were not "
     "usable."},
    {"now_store_reads_waiting", "Storage operations that wait for one of the reader_threads."},
    {"scripts_timed_out", "Lua scripts that this node has stopped at their time limit."},
    {"now_script_timed_out_recently",
     "1 for an hour after a script has timed out, or until lua-time-limit is raised."},
    {"client_connections_accepted",
     "Client connections accepted on the native, Redis and HTTP ports."},
    {"client_connections_refused",
     "Client connections refused at the limit of connections or open files."},
    {"client_connections_evicted",
     "Client connections closed because they did not read, or held the most of full client "
     "buffers."},
    {"logins_failed", "Failed login attempts on this node, over all protocols."},
    {"freed_memory_returned",
     "Times the process was over memory_limit and returned free memory to the operating system."},
    {"loop_hangs", "Times the watchdog found the event loop stalled."},
    {"sync_hangs", "Times the watchdog found a sync of the write-ahead log stalled."},
    {"store_verbs",
     "Storage operations submitted on this node, including those of background work."},
    {"store_disk_reads", "Storage reads that had to go to disk."},
    {"store_commits", "Write batches committed to the storage engine."},
    {"store_syncs", "Syncs of the write-ahead log. One sync covers many writes."},
    {"store_refused_busy", "Storage operations refused because the storage queues were full."},
    {"store_refused_no_room",
     "Writes refused because the disk was full or below disk_reserve_percent."},
    {"now_disk_free_percent", "Free space on the file system of the data directory, in percent."},
    {"now_undo_bytes", "Disk space of the history that point_in_time keeps."},
    {"now_undo_window_seconds", "How far back the longest history on this node reaches."},
    {"now_log_sweep_seconds",
     "Age of the oldest flush or range delete whose records this node, as a log's leader, is still "
     "deleting."},
    {"now_undo_shortened", "1 while a full disk has made the history shorter than undo_hours."},
    {"now_out_of_room",
     "1 while the node accepts only deletes because its disk is full or below "
     "disk_reserve_percent."},
    {"now_unverified_after_full_disk",
     "1 from when the disk is full until anti-entropy has verified that the node lacks no writes."},
    {"now_tunnels", "Members that this node reaches through a relay because of a broken link."},
    {"now_node_slow",
     "1 while this node's network or disk is much slower than those of its peers."},
    {"now_leaderless_databases", "Logged databases whose leader this node does not reach."},
    {"now_broken_links", "Tunnels of this node whose direct link has not recovered yet."},
    {"now_io_uring", "1 if client sockets use io_uring; 0 if it is turned off or not allowed."},
    {"now_tunnels_relayed", "Tunnels between other nodes that this node relays."},
    {"now_founded_apart",
     "Nodes in contact that belong to a separately bootstrapped cluster of the same name."},
    {"now_promoted", "1 while this node serves without the vote, after eddyctl region promote."},
    {"now_open_to_clients",
     "1 if clients on other machines have full access without authentication."},
    {"now_open_to_peers",
     "1 if other machines can connect to the peer port without a certificate."},
    {"now_certificate_days_left",
     "Days until this node's TLS certificate expires. Absent without TLS."},
    {"now_authority_days_left",
     "Days until the first CA certificate in the chain expires. Absent without TLS."},
    {"now_intermediate_days_left",
     "Days until the first intermediate CA certificate in the chain expires. Absent without one."},
    {"now_certificate_renewal_refused",
     "1 while the certificate files are invalid and the node still uses the previous certificate."},
    {"now_damaged_partitions",
     "Partitions with corrupt data on this node that are not repaired yet."},
    {"now_held_up_tombstone_bytes",
     "Size of this node's tombstones, if some are overdue for removal because a member is absent."},
    {"now_trees_missing",
     "Partitions that anti-entropy cannot repair on this node until it has built their Merkle "
     "trees."},
    {"now_trees_failing",
     "Partitions whose missing Merkle trees have failed to build three times in a row."},
    {"now_tree_build_seconds",
     "How long the build of a missing Merkle tree has been running; 0 if none is."},
    {"now_tree_build_slot", "Hash slot that the build of a missing Merkle tree is reading."},
    {"now_tree_build_percent", "How much of its current hash slot that build has read."},
    {"now_outdated_disk", "1 while this node serves no reads because its disk is an old snapshot."},
    {"now_missed_removal",
     "1 while this node serves nothing because it has missed a removal of tombstones."},
    {"now_hinted_keys", "Keys that this node stores as hints, for all replicas together."},
    {"now_removal_round", "The number of the last removal of tombstones that this node knows."},
    {"now_common_format", "Newest disk format that the members may write."},
    {"now_newest_format", "Newest disk format that this node reads."},
    {"now_upgrade_held", "1 while an upgrade waits for 'eddyctl upgrade finish'."},
    {"now_unfinished_restores", "Restores that are running, or have stopped before their end."},
    {"now_requests_before_restore",
     "Requests that an exact restore waits for, because they began before it."},
    {"now_lost_buckets",
     "Buckets with data that was lost with all its replicas, until it is restored or the loss is "
     "accepted."},
    {"now_backup_timestamp_seconds",
     "Unix time at which the cluster's last good backup began; 0 if there is none."},
    {"now_backup_age_seconds",
     "Age of the last good backup: the loss of all nodes would cost the writes of this long. 0 if "
     "there is none."},
    {"now_backup_verified_timestamp_seconds",
     "Unix time of the last verification of a backup; 0 if there was none."},
    {"now_backup_overdue", "1 if the last good backup is much older than its schedule allows."},
    {"now_backup_damaged", "1 if the last verification has found a backup damaged."},
    {"now_backup_failing", "1 if the last round of 'eddyctl backup run' has reported an error."},
    {"now_damaged_ranges",
     "Hash slots for which this node serves no reads until it has repaired corrupt data."},
});

// A label's value, escaped as Prometheus wants it.
std::string Escaped(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '\\' || c == '"') escaped += '\\';
    if (c == '\n') {
      escaped += "\\n";
    } else {
      escaped += c;
    }
  }
  return escaped;
}

std::string Seconds(uint64_t microseconds) {
  return fmt::format("{}.{:06}", microseconds / 1'000'000, microseconds % 1'000'000);
}

}  // namespace

void MetricsPage::Family(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  text_ += fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void MetricsPage::Line(std::string_view suffix, Labels labels, std::string_view more,
                       std::string_view value) {
  std::string inside;
  for (const auto& [name, text] : labels) {
    inside += fmt::format("{}{}=\"{}\"", inside.empty() ? "" : ",", name, Escaped(text));
  }
  if (!more.empty()) inside += fmt::format("{}{}", inside.empty() ? "" : ",", more);
  text_ += inside.empty() ? fmt::format("{}{} {}\n", name_, suffix, value)
                          : fmt::format("{}{}{{{}}} {}\n", name_, suffix, inside, value);
}

void MetricsPage::Sample(Labels labels, uint64_t value) {
  Line("", labels, "", fmt::format("{}", value));
}

void MetricsPage::Sample(Labels labels, const Histogram& microseconds) {
  for (unsigned bits = kLeastBits; bits <= kMostBits; ++bits) {
    Line("_bucket", labels, fmt::format("le=\"{}\"", Seconds(uint64_t{1} << bits)),
         fmt::format("{}", microseconds.CountBelowPowerOfTwo(bits)));
  }
  Line("_bucket", labels, "le=\"+Inf\"", fmt::format("{}", microseconds.count()));
  Line("_sum", labels, "", Seconds(microseconds.sum()));
  Line("_count", labels, "", fmt::format("{}", microseconds.count()));
}

void MetricsPage::Gauge(std::string_view name, std::string_view help, uint64_t value) {
  Family(name, "gauge", help);
  Sample(value);
}

void MetricsPage::Counter(std::string_view name, std::string_view help, uint64_t value) {
  Family(name, "counter", help);
  Sample(value);
}

void MetricsPage::SampleSeconds(Labels labels, uint64_t microseconds) {
  Line("", labels, "", Seconds(microseconds));
}

void MetricsPage::CounterSeconds(std::string_view name, std::string_view help,
                                 uint64_t microseconds) {
  Family(name, "counter", help);
  SampleSeconds({}, microseconds);
}

std::string_view CounterHelp(std::string_view counter) {
  const auto* const found =
      std::ranges::find(kCounterDescriptions, counter, &CounterDescription::counter);
  return found == kCounterDescriptions.end() ? std::string_view() : found->help;
}

static void AddRegionLinks(MetricsPage* page, const wire::NodeStatus& status) {
  const auto each_link = [&](auto sample) {
    for (const wire::RegionLink& link : status.links) {
      const std::string from = ring::ShownRegionName(link.from);
      const std::string to = ring::ShownRegionName(link.to);
      sample(MetricsPage::Labels{{"from", from}, {"to", to}}, link);
    }
  };
  page->Family("eddy_region_lag_seconds", "gauge",
               "The second region has every write that the first one acknowledged longer ago than "
               "this. Absent while that is unknown. Labels: from, to.");
  each_link([&](MetricsPage::Labels labels, const wire::RegionLink& link) {
    if (link.lag_ms) page->SampleSeconds(labels, *link.lag_ms * 1000);
  });
  page->Family("eddy_region_lag_known", "gauge",
               "1 if this node knows eddy_region_lag_seconds for the pair. Labels: from, to.");
  each_link([&](MetricsPage::Labels labels, const wire::RegionLink& link) {
    page->Sample(labels, link.lag_ms ? 1 : 0);
  });
  page->Family("eddy_outbox_bytes", "gauge",
               "Size of this node's list of keys that wait for another region. Labels: from, to.");
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  each_link([&](MetricsPage::Labels labels, const wire::RegionLink& link) {
    if (self != status.members.end() && self->region == link.from) {
      page->Sample(labels, link.outbox_bytes);
    }
  });
}

void AddStatus(MetricsPage* page, const wire::NodeStatus& status) {
  page->Family("eddy_node_info", "gauge",
               "Always 1. Identifies the node. Labels: cluster, node, software.");
  page->Sample({{"cluster", status.cluster}, {"node", status.name}, {"software", status.software}},
               1);
  page->Gauge("eddy_ready", "1 if this node is ready to serve requests.", status.ready ? 1 : 0);
  page->Gauge("eddy_uptime_seconds", "Time since the process started.", status.uptime_seconds);
  page->Gauge("eddy_layout_version", "Version of the ring layout that reads use.",
              status.layout_version);
  page->Gauge(
      "eddy_layout_newest",
      "Version of the newest ring layout. Greater than eddy_layout_version while data moves.",
      status.layout_newest);
  page->Gauge("eddy_partitions", "Number of partitions in the ring.", status.partitions);
  page->Gauge("eddy_partitions_owned",
              "Partitions for which this node is first in the preference list.",
              status.partitions_owned);
  page->Gauge("eddy_keys_estimate",
              "Estimated number of records on this node, including tombstones.",
              status.keys_estimate);
  page->Gauge("eddy_data_bytes", "Estimated size of the records on this node.", status.data_bytes);
  page->Gauge("eddy_operations_in_flight", "Operations in progress on this node.",
              status.operations_in_flight);
  page->Family("eddy_equal_seconds_ago", "gauge",
               "Time since anti-entropy last found all of this node's partitions equal on the "
               "other replicas. Absent until that has happened once since the start.");
  if (status.equal_seconds_ago) page->Sample(*status.equal_seconds_ago);
  page->Family("eddy_peer_reachable", "gauge",
               "1 if this node can send messages to the peer. Labels: peer, zone.");
  for (const wire::MemberStatus& member : status.members) {
    if (member.id == status.node) continue;
    page->Sample({{"peer", member.name}, {"zone", member.zone}}, member.reachable ? 1 : 0);
  }
  AddRegionLinks(page, status);
  for (const wire::Counter& counter : status.counters) {
    // Not a total, but how it is now.
    if (constexpr std::string_view kNow = "now_"; counter.name.starts_with(kNow)) {
      const std::string what = counter.name.substr(kNow.size());
      page->Gauge(fmt::format("eddy_{}", what), CounterHelp(counter.name), counter.value);
      continue;
    }
    page->Counter(fmt::format("eddy_{}_total", counter.name), CounterHelp(counter.name),
                  counter.value);
  }
}

}  // namespace eddy::server

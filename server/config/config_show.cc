#include "server/config/config_show.h"

#include <array>
#include <string>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "server/config/config_fields.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view kBucketSection = "bucket";

struct SettingAbout {
  std::string_view section;
  std::string_view key;
  std::string_view text;
};
constexpr std::array kAbout = std::to_array<SettingAbout>({
    {"", "cluster", "Name of the cluster. Nodes refuse peers that have a different cluster name."},
    {"", "seeds", "Nodes to contact at startup. The first seed bootstraps a new cluster."},
    {"", "auto_join", "Whether new nodes join without waiting for 'eddyctl cluster commit'."},
    {"", "hold_upgrade",
     "Whether a node that starts or joins with a new release holds the upgrade, as 'eddyctl "
     "upgrade hold' does."},
    {"", "partitions",
     "Number of ring partitions. Fixed when the cluster is bootstrapped. With several cores per "
     "node, the default is about 32 for each core of the seeds."},
    {"node", "name", "Unique name of this node. Required with seeds; n1 without."},
    {"node", "zone", "Failure domain, such as a rack. Replicas are spread across zones."},
    {"node", "region",
     "Datacenter of this node, fixed when it joins. Each region has its own replicas and quorums."},
    {"node", "host",
     "Address at which other nodes reach this node. A seed defaults to its seed entry."},
    {"node", "data_dir", "Directory for this node's data."},
    {"node", "pid_file", "File to write the process id to."},
    {"node", "replaces", "Name of a permanently lost member that this node replaces."},
    {"node", "weight",
     "Relative share of the data that this node gets when it joins. 0 makes it an arbiter, "
     "which only votes."},
    {"node", "cores",
     "CPU cores to use. Each core runs as a member, with ports 100 above the previous one."},
    {"listeners", "listen",
     "Address to listen on; \"::\" is all IPv4 and IPv6 addresses. Defaults to the node's host."},
    {"listeners", "native",
     "Port of the native protocol, which eddyctl and libeddy use. 0 disables it."},
    {"listeners", "peer",
     "TCP and UDP port for other nodes. Defaults to the port in the seed entry, or 7401."},
    {"listeners", "resp", "Port of the Redis API. 0 disables it."},
    {"listeners", "standalone",
     "Port on which the cluster acts as one Redis server, usually 6379. 0 disables it."},
    {"listeners", "shard",
     "Port to which Redis Cluster clients are directed. Defaults to resp plus 10000 if standalone "
     "is set. 0 disables it."},
    {"listeners", "http",
     "Port of the HTTP API, web console, health checks and metrics. 0 disables it."},
    {"listeners", "http_names",
     "Further host names, separated by commas, that HTTP accepts in requests without a login."},
    {"listeners", "check_host",
     "Refuse HTTP requests without a login that name an unknown host. On loopback it is always "
     "on."},
    {"listeners", "io_uring",
     "Read and write several client sockets in one system call, if the kernel allows io_uring."},
    {"listeners", "cors_origins",
     "Origins of web pages that may use DynamoDB's API, separated by commas, such as "
     "https://app.example. There are no wildcards."},
    {"listeners", "sentinel",
     "Port that is only a Redis Sentinel, usually 26379. The standalone port is one as well. 0 "
     "disables it."},
    {"listeners", "sentinel_names",
     "Master names, separated by commas, that Sentinel clients may ask for. If it is empty, they "
     "may ask for any name."},
    {"listeners", "trust_local",
     "Give local clients full access without a login, to recover from lost passwords."},
    {"listeners", "insecure",
     "Let other machines connect without a login, and join without a certificate. Otherwise a node "
     "on a network address refuses to start until it is secured."},
    {"announce", "host",
     "Name or address at which clients reach this node. Defaults to the node's host."},
    {"announce", "native", "Native port that clients are told, if it is mapped. 0 hides it."},
    {"announce", "resp", "Redis port that clients are told, if it is mapped. 0 hides it."},
    {"announce", "http", "HTTP port that clients are told, if it is mapped. 0 hides it."},
    {"announce", "standalone",
     "Standalone port that clients are told, if it is mapped. 0 hides it."},
    {"announce", "shard",
     "Shard port that clients are told, if it is mapped. 0 hides it, which is the default if resp "
     "is mapped."},
    {"announce", "to",
     "Whether all clients get the announced addresses, or only those from outside the node's "
     "subnets or from its gateway (external)."},
    {"bootstrap", "databases",
     "Consistency of the colocated Redis databases, if this node bootstraps a new cluster. "
     "Linearizable gives each a replicated log. It never changes an existing cluster."},
    {"bootstrap", "failover",
     "The failover of the Redis databases, if this node bootstraps a new cluster."},
    {"first_user", "name", "Name of the user that password_file creates."},
    {"first_user", "password_file",
     "File with a password. If the user default was never changed, the node creates a user with "
     "all permissions and this password, and turns default off."},
    {"tls", "clients",
     "Whether clients may (accept) or must (require) use TLS. The ports stay the same."},
    {"tls", "peers",
     "Whether nodes may (accept) or must (require) use mutual TLS with each other."},
    {"tls", "peer_names",
     "DNS names, separated by commas, that make a certificate a node's. * matches within one "
     "label. Not needed for seeds or with 'eddyctl cert node'."},
    {"tls", "ca", "File with the certificate of the certificate authority (CA)."},
    {"tls", "certificate", "File with this node's certificate. Reloaded when it changes."},
    {"tls", "key", "File with the private key of this node's certificate."},
    {"storage", "engine",
     "Storage engine. The memory engine keeps nothing on disk and is meant for tests."},
    {"storage", "durability",
     "When a replica acknowledges a write: after fsync (sync), after writing to the operating "
     "system (os), or at once (memory)."},
    {"storage", "memory_limit",
     "Memory budget of the process. Defaults to a quarter of the machine's or cgroup's memory, at "
     "least 256MiB but at most half of that memory. A node with 256 partitions needs at least "
     "67MiB for each core."},
    {"storage", "reader_threads",
     "Disk reads that each core runs at a time. Use 16 on network disks."},
    {"storage", "disk_reserve_percent",
     "With less free disk space than this, the node refuses all writes except deletes. 0 disables "
     "the check."},
    {"log", "level", "Lowest severity to log."},
    {"log", "format", "Log format. auto is text on a terminal and JSON lines elsewhere."},
    {"limits", "value_bytes_max", "Largest value that a client may write."},
    {"limits", "deadline_ms", "Timeout of requests that do not set their own."},
    {"limits", "deadline_max_ms", "Longest timeout that a request may set."},
    {"limits", "script_time_ms",
     "CPU time of a Lua script. CONFIG SET lua-time-limit overrides it on all nodes."},
    {"limits", "connections_max", "Maximum number of client connections per port."},
    {"limits", "pipeline_max", "Maximum number of requests in progress per native connection."},
    {"limits", "operations_max", "Maximum number of requests in progress on the node."},
    {"background", "bytes_per_second",
     "Rate limit for repair and data transfers. 'eddyctl settings set' overrides it on all nodes."},
    {"background", "foreground_p99_ms",
     "Background work slows down while the p99 latency of clients is above this."},
    {"background", "anti_entropy_seconds",
     "Interval at which replicas compare each partition. 0 disables periodic comparison."},
    {"background", "tree_age_hours",
     "Age at which a Merkle tree is rebuilt from the data. 0 means never."},
    {"background", "scrub_hours",
     "Interval at which all data is read to find corruption. 0 disables scrubbing."},
    {"background", "reap_minutes", "Minimum time to keep a tombstone. 0 keeps tombstones forever."},
    {"background", "hint_bytes_max",
     "Maximum size of the hints stored for each unreachable node. Beyond it, replicas keep keys "
     "without values, up to the same size again."},
    {"background", "outbox_bytes_max",
     "Maximum size of the list of keys that wait for another region. Beyond it the node drops the "
     "list, and compares its data with that region later."},
    {kBucketSection, "consistency",
     "An eventual bucket stays writable in a network partition. A linearizable bucket commits each "
     "write with Paxos and needs a majority."},
    {kBucketSection, "log",
     "For the databases redis:0 to redis:15. The database is linearizable, and one replicated log "
     "orders all its commands."},
    {kBucketSection, "log_databases",
     "For the bucket redis. The databases redis:0 to redis:15 have log = true, unless they set a "
     "consistency, a home, or a weaker quorum or durability."},
    {kBucketSection, "n",
     "Replication factor: the number of replicas of each key. A change to it moves data."},
    {kBucketSection, "r", "Replicas that must answer a read. Defaults to a majority of n."},
    {kBucketSection, "w", "Replicas that must acknowledge a write. Defaults to a majority of n."},
    {kBucketSection, "pr",
     "How many of the r replicas must be primary replicas rather than fallback nodes."},
    {kBucketSection, "pw",
     "How many of the w replicas must be primary replicas rather than fallback nodes."},
    {kBucketSection, "sloppy",
     "Sloppy quorum: whether fallback nodes count while primary replicas are unreachable."},
    {kBucketSection, "conflict",
     "Whether reads return all concurrent writes (siblings) or the latest one (lww)."},
    {kBucketSection, "ttl_ms",
     "Time to live of values that have no expiry of their own. 0 means no expiry."},
    {kBucketSection, "durability", "Overrides storage.durability for this bucket."},
    {kBucketSection, "reap_minutes",
     "Minimum time to keep a tombstone, if longer than background.reap_minutes."},
    {kBucketSection, "siblings_max",
     "Number of siblings at which a key refuses writes that would add another."},
    {kBucketSection, "bytes_max",
     "Size limit, at which the bucket does what `eviction` says. 0 means no limit. Not for "
     "bucket_defaults."},
    {kBucketSection, "eviction",
     "Which keys are evicted at bytes_max, as with Redis's maxmemory-policy. By default the least "
     "recently used ones."},
    {kBucketSection, "closed", "Whether the bucket refuses all writes except deletes."},
    {kBucketSection, "staleness",
     "Freshness target. Nodes lower r while this share of reads is predicted to see a write this "
     "long after it."},
    {kBucketSection, "regions",
     "Regions that store the bucket, each perhaps with its own n, such as \"eu:3,us:2\". By "
     "default "
     "all of them, and the first one for a linearizable bucket."},
    {kBucketSection, "home",
     "Region that runs all commands while it can be reached, or \"none\". Colocated Redis "
     "databases default to their first region, and other buckets to none."},
    {kBucketSection, "failover",
     "Which side of a cut between regions serves a bucket with a home: any side, or only the one "
     "that holds the vote."},
    {kBucketSection, "w_zones",
     "With 2, a write fails unless two zones have it. With 1, a zone that is cut off stays "
     "writable."},
    {kBucketSection, "w_regions", "Regions that must have a write before it is acknowledged."},
    {kBucketSection, "point_in_time",
     "Keeps replaced and deleted values for the cluster-wide setting undo_hours, so that a later "
     "backup can be restored to any second of that time."},
    {kBucketSection, "metadata",
     "Each value keeps its Content-Type and up to 2 KB of X-Eddy-Meta-* headers, unless this is "
     "false. If it is true, equal values with different metadata are also different siblings."},
    {kBucketSection, "indexes",
     "The indexes by which keys can be looked up. One with :ordered also finds ranges of terms."},
});

Json Description(std::string_view section, std::string_view key, std::string_view variable,
                 std::string_view expects, Json value) {
  return {{"section", section},          {"key", key},
          {"variable", variable},        {"expects", expects},
          {"default", std::move(value)}, {"about", AboutSetting(section, key)}};
}

void AppendSettings(std::string_view section, const std::vector<Field>& fields,
                    const std::vector<Field>& defaults, Json* settings) {
  for (size_t i = 0; i < fields.size(); ++i) {
    settings->push_back({{"section", section},
                         {"key", fields[i].key},
                         {"value", fields[i].show()},
                         {"default", defaults[i].show()}});
  }
}

}  // namespace

std::string_view AboutSetting(std::string_view section, std::string_view key) {
  for (const SettingAbout& about : kAbout) {
    if (about.section == section && about.key == key) return about.text;
  }
  return {};
}

Json DescribeConfig() {
  Config config;
  Json settings = Json::array();
  for (const Section& section : SectionsOf(&config)) {
    for (const Field& field : section.fields) {
      settings.push_back(Description(section.name, field.key, VariableOf(section.name, field.key),
                                     field.expects, field.show()));
    }
    if (section.name.empty()) {
      settings.push_back(Description("", "seeds", VariableOf("", "seeds"),
                                     "a list of \"name@host:peer-port/zone\"", Json::array()));
    }
  }
  node::BucketProperties bucket;
  for (const Field& field : BucketFields(&bucket)) {
    settings.push_back(Description(
        kBucketSection, field.key,
        fmt::format("{} or EDDY_BUCKET_name_{}", VariableOf("bucket_defaults", field.key),
                    VariableOf("", field.key).substr(5)),
        field.expects, field.show()));
  }
  return {{"settings", std::move(settings)}};
}

Json ShowConfig(const Config& config) {
  Config now = config;
  Config fresh;
  Json settings = Json::array();
  const std::vector<Section> sections = SectionsOf(&now);
  const std::vector<Section> defaults = SectionsOf(&fresh);
  for (size_t i = 0; i < sections.size(); ++i) {
    AppendSettings(sections[i].name, sections[i].fields, defaults[i].fields, &settings);
  }
  node::BucketProperties untouched;
  const std::vector<Field> bucket_defaults = BucketFields(&untouched);
  const auto bucket = [&](const std::string& section, node::BucketProperties properties) {
    AppendSettings(section, BucketFields(&properties), bucket_defaults, &settings);
  };
  bucket("bucket_defaults", config.buckets.defaults());
  for (const auto& [name, properties] : config.buckets.named()) {
    bucket(fmt::format("bucket.{}", name), properties);
  }
  Json seeds = Json::array();
  for (const Seed& seed : config.seeds) seeds.push_back(FormatSeed(seed));
  return {{"settings", std::move(settings)},
          {"seeds", std::move(seeds)},
          {"fault_injection", config.fault_injection}};
}

}  // namespace eddy::server

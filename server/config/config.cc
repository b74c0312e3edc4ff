#include "server/config/config.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <charconv>
#include <sstream>
#include <utility>

#include <fmt/core.h>

#include "base/text/size_text.h"
#include "ring/layout.h"
#include "server/config/background_rate.h"
#include "server/config/config_fields.h"
#include "server/config/cores.h"
#include "server/config/script_time_limit.h"
#include "server/insight/settings/bucket_indexes.h"

namespace eddy::server {

namespace {

// As BytesFromText takes it, in the largest unit that leaves nothing over.
std::string TextFromBytes(uint64_t bytes) {
  static constexpr std::string_view kUnits[] = {"", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  while (bytes != 0 && bytes % 1024 == 0 && unit + 1 < std::size(kUnits)) bytes /= 1024, ++unit;
  return fmt::format("{}{}", bytes, kUnits[unit]);
}

Field TextField(std::string_view key, std::string* target) {
  return {key, "a string",
          [target](const toml::node& node) {
            const auto text = node.value_exact<std::string>();
            if (text) *target = *text;
            return text.has_value();
          },
          [target] { return *target; }};
}

// `Target` is anything that is made from an integer.
template <class Target>
Field NumberField(std::string_view key, uint64_t least, uint64_t most, Target* target) {
  return {key, fmt::format("an integer within {} to {}", least, most),
          [=](const toml::node& node) {
            const auto number = node.value_exact<int64_t>();
            if (!number || std::cmp_less(*number, least) || std::cmp_greater(*number, most)) {
              return false;
            }
            if constexpr (std::is_integral_v<Target>) {
              *target = static_cast<Target>(*number);
            } else if constexpr (requires { typename Target::value_type; }) {
              *target = static_cast<typename Target::value_type>(*number);
            } else {
              *target = Target(*number);
            }
            return true;
          },
          [target]() -> nlohmann::ordered_json {
            if constexpr (std::is_integral_v<Target>) {
              return *target;
            } else if constexpr (requires { typename Target::value_type; }) {
              return target->has_value() ? nlohmann::ordered_json(**target) : nullptr;
            } else {
              return target->count();
            }
          }};
}

template <class Target>
Field PortField(std::string_view key, Target* target) {
  return NumberField(key, 0, 65535, target);
}

// `Target` is a number, or perhaps one.
template <class Target>
Field BytesField(std::string_view key, uint64_t least, uint64_t most, Target* target) {
  return {key,
          fmt::format("a size such as \"256MiB\", or an integer of bytes, within {} to {}", least,
                      most),
          [=](const toml::node& node) {
            std::optional<uint64_t> bytes;
            if (const auto text = node.value_exact<std::string_view>()) {
              bytes = BytesFromText(*text);
            } else if (const auto number = node.value_exact<int64_t>(); number && *number >= 0) {
              bytes = static_cast<uint64_t>(*number);
            }
            if (!bytes || *bytes < least || *bytes > most) return false;
            *target = *bytes;
            return true;
          },
          [target]() -> nlohmann::ordered_json {
            if constexpr (std::is_integral_v<Target>) {
              return TextFromBytes(*target);
            } else {
              return target->has_value() ? nlohmann::ordered_json(TextFromBytes(**target))
                                         : nullptr;
            }
          }};
}

Field PartitionsField(std::string_view key, unsigned* bits, bool* given) {
  return {key, "a power of two within 1 to 16384",
          [=](const toml::node& node) {
            const auto number = node.value_exact<int64_t>();
            if (!number || *number < 1 || *number > int64_t{1} << ring::kPartitionBitsMax ||
                !std::has_single_bit(static_cast<uint64_t>(*number))) {
              return false;
            }
            *bits = static_cast<unsigned>(std::countr_zero(static_cast<uint64_t>(*number)));
            *given = true;
            return true;
          },
          [bits] { return 1U << *bits; }};
}

Field StalenessField(std::string_view key, std::optional<node::StalenessTarget>* target) {
  return {key, "\"off\", or a percentage from 50 to 99.9 and a time, such as \"99.9% @ 10ms\"",
          [target](const toml::node& given) {
            const std::string text = given.value_exact<std::string>().value_or("");
            const auto read = node::StalenessTarget::Parse(text);
            if (!read && text != "off") return false;
            *target = read;
            return true;
          },
          [target] { return *target ? (*target)->ToText() : "off"; }};
}

Field RegionsField(std::string_view key, node::RegionShares* target) {
  return {key, "names of regions, each once and perhaps with its n, such as \"eu:3,us:2\"",
          [target](const toml::node& given) {
            const auto text = given.value_exact<std::string>();
            const auto shares = text ? node::ParseRegionShares(*text) : std::nullopt;
            if (shares) *target = *shares;
            return shares.has_value();
          },
          [target] { return node::FormatRegionShares(*target); }};
}

Field HomeField(std::string_view key, std::string* target) {
  return {key, "the name of a region, or \"none\"",
          [target](const toml::node& given) {
            const auto text = given.value_exact<std::string>();
            const auto shares = text ? node::ParseRegionShares(*text) : std::nullopt;
            if (!shares || shares->size() > 1 || text->contains(':')) return false;
            *target = node::FormatRegionShares(*shares);
            return true;
          },
          [target] { return *target; }};
}

// One of a few names.
template <class Value, class Target>
Field ChoiceField(std::string_view key, std::vector<std::pair<std::string_view, Value>> choices,
                  Target* target) {
  std::string expects = "one of";
  for (const auto& [name, value] : choices) expects += fmt::format(" \"{}\"", name);
  return {key, std::move(expects),
          [choices, target](const toml::node& node) {
            const auto text = node.value_exact<std::string_view>();
            if (!text) return false;
            for (const auto& [name, value] : choices) {
              if (name != *text) continue;
              *target = value;
              return true;
            }
            return false;
          },
          [choices, target]() -> nlohmann::ordered_json {
            for (const auto& [name, value] : choices) {
              if (*target == value) return name;
            }
            return nullptr;
          }};
}

std::vector<std::pair<std::string_view, node::EvictionPolicy>> EvictionChoices() {
  std::vector<std::pair<std::string_view, node::EvictionPolicy>> choices;
  for (const std::string_view name : node::kEvictionPolicyNames) {
    choices.emplace_back(name, static_cast<node::EvictionPolicy>(choices.size()));
  }
  return choices;
}

const std::vector<std::pair<std::string_view, node::Consistency>> kConsistencies = {
    {"eventual", node::Consistency::kEventual},
    {"linearizable", node::Consistency::kLinearizable},
};

const std::vector<std::pair<std::string_view, node::Failover>> kFailovers = {
    {"any", node::Failover::kAny}, {"vote", node::Failover::kVote}};

const std::vector<std::pair<std::string_view, storage::Durability>> kDurabilities = {
    {"sync", storage::Durability::kSync},
    {"os", storage::Durability::kOs},
    {"memory", storage::Durability::kMemory},
};

const std::vector<std::pair<std::string_view, TlsMode>> kTlsModes = {
    {"off", TlsMode::kOff}, {"accept", TlsMode::kAccept}, {"require", TlsMode::kRequire}};

Field SwitchField(std::string_view key, bool* target) {
  return {key, "true or false",
          [target](const toml::node& node) {
            const auto value = node.value_exact<bool>();
            if (value) *target = *value;
            return value.has_value();
          },
          [target]() -> nlohmann::ordered_json { return *target; }};
}

Field MetadataField(std::string_view key, std::optional<bool>* target) {
  return {key, "true or false",
          [target](const toml::node& node) {
            const auto value = node.value_exact<bool>();
            if (value) *target = value;
            return value.has_value();
          },
          [target]() -> nlohmann::ordered_json {
            return *target ? nlohmann::ordered_json(**target) : nlohmann::ordered_json();
          }};
}

Field IndexesField(std::string_view key, std::map<std::string, bool, std::less<>>* target) {
  return {key,
          "names in small letters, each once and perhaps with :ordered, such as "
          "\"email,created:ordered\"",
          [target](const toml::node& given) {
            const auto text = given.value_exact<std::string>();
            const auto indexes = text ? insight::ParseIndexes(*text) : std::nullopt;
            if (indexes) *target = *indexes;
            return indexes.has_value();
          },
          [target] { return insight::FormatIndexes(*target); }};
}

void CheckAnnouncement(const Config& config, std::vector<ConfigError>* errors) {
  const std::string& host = config.announce.host;
  const bool is_host = std::ranges::all_of(host, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':';
  });
  if (!is_host || std::ranges::count(host, ':') == 1 || host.size() > ring::kMemberHostBytesMax) {
    errors->push_back({"",
                       "host in [announce] must be a host name or address without a port; "
                       "ports have their own keys there, such as resp"});
  } else if (IsWildcardHost(host)) {
    errors->push_back({"", fmt::format("clients cannot connect to {}: set host in [announce] to a "
                                       "name or address at which they reach this node",
                                       host)});
  }
  const auto check_port = [&](std::string_view key, uint16_t own, std::optional<uint16_t> told) {
    if (own != 0 || told.value_or(0) == 0) return;
    errors->push_back(
        {"", fmt::format("{0} is set in [announce], but that port is disabled: "
                         "remove it, or set {0} in [listeners] to a port other than 0",
                         key)});
  };
  check_port("native", config.native, config.announce.native);
  check_port("resp", config.resp, config.announce.resp);
  check_port("http", config.http, config.announce.http);
  check_port("standalone", config.standalone, config.announce.standalone);
  check_port("shard", *config.shard, config.announce.shard);
}

}  // namespace

bool BootstrapsCluster(const Config& config) {
  return config.seeds.empty() ||
         (config.seeds.front().name == config.name && config.replaces.empty());
}

bool IsWildcardHost(std::string_view host) { return host == "0.0.0.0" || host == "::"; }

std::vector<Field> BucketFields(node::BucketProperties* bucket) {
  return {
      ChoiceField("consistency", kConsistencies, &bucket->consistency),
      SwitchField("log", &bucket->log),
      SwitchField("log_databases", &bucket->log_databases),
      NumberField("n", 1, ring::kWalkMax, &bucket->n),
      NumberField("r", 1, ring::kWalkMax, &bucket->r),
      NumberField("w", 1, ring::kWalkMax, &bucket->w),
      NumberField("pr", 0, ring::kWalkMax, &bucket->pr),
      NumberField("pw", 0, ring::kWalkMax, &bucket->pw),
      NumberField("w_zones", 1, 2, &bucket->w_zones),
      SwitchField("sloppy", &bucket->sloppy),
      ChoiceField<node::Conflict>(
          "conflict",
          {{"siblings", node::Conflict::kSiblings}, {"lww", node::Conflict::kLastWriter}},
          &bucket->conflict),
      NumberField("ttl_ms", 0, uint64_t{100} * 365 * 24 * 3600 * 1000, &bucket->ttl),
      ChoiceField("durability", kDurabilities, &bucket->durability),
      NumberField("reap_minutes", 0, 10 * 365 * 24 * 60, &bucket->reap_age),
      NumberField("siblings_max", 1, 10'000, &bucket->siblings_max),
      BytesField("bytes_max", 0, uint64_t{1} << 50, &bucket->bytes_max),
      ChoiceField("eviction", EvictionChoices(), &bucket->eviction),
      SwitchField("closed", &bucket->closed),
      StalenessField("staleness", &bucket->staleness),
      RegionsField("regions", &bucket->regions),
      HomeField("home", &bucket->home),
      ChoiceField("failover", kFailovers, &bucket->failover),
      NumberField("w_regions", 1, ring::kRegionsMax, &bucket->w_regions),
      SwitchField("point_in_time", &bucket->point_in_time),
      MetadataField("metadata", &bucket->metadata),
      IndexesField("indexes", &bucket->indexes),
  };
}

bool ReadText(const Field& field, std::string_view text) {
  if (field.read(toml::value<std::string>(std::string(text)))) return true;
  int64_t number = 0;
  const char* const last = text.data() + text.size();
  const auto [end, failed] = std::from_chars(text.data(), last, number);
  if (failed == std::errc{} && end == last) return field.read(toml::value<int64_t>(number));
  return (text == "true" || text == "false") && field.read(toml::value<bool>(text == "true"));
}

std::vector<Section> SectionsOf(Config* config) {
  constexpr uint64_t kDayMs = uint64_t{24} * 3600 * 1000;
  return {
      {"",
       {TextField("cluster", &config->cluster), SwitchField("auto_join", &config->auto_join),
        SwitchField("hold_upgrade", &config->hold_upgrade),
        PartitionsField("partitions", &config->partition_bits, &config->partitions_given)}},
      {"node",
       {TextField("name", &config->name), TextField("zone", &config->zone),
        TextField("region", &config->region), TextField("host", &config->host),
        TextField("data_dir", &config->data_dir), TextField("pid_file", &config->pid_file),
        TextField("replaces", &config->replaces),
        NumberField("weight", 0, ring::kMemberWeightMax, &config->weight),
        NumberField("cores", 1, kCoresMax, &config->cores)}},
      {"listeners",
       {TextField("listen", &config->listen), PortField("native", &config->native),
        PortField("peer", &config->peer), PortField("resp", &config->resp),
        PortField("standalone", &config->standalone), PortField("shard", &config->shard),
        PortField("http", &config->http), TextField("http_names", &config->http_names),
        SwitchField("check_host", &config->check_host), SwitchField("io_uring", &config->io_uring),
        TextField("cors_origins", &config->cors_origins), PortField("sentinel", &config->sentinel),
        TextField("sentinel_names", &config->sentinel_names),
        SwitchField("trust_local", &config->trust_local),
        SwitchField("insecure", &config->insecure)}},
      {"announce",
       {TextField("host", &config->announce.host), PortField("native", &config->announce.native),
        PortField("resp", &config->announce.resp), PortField("http", &config->announce.http),
        PortField("standalone", &config->announce.standalone),
        PortField("shard", &config->announce.shard),
        ChoiceField<AnnounceTo>("to",
                                {{"all", AnnounceTo::kAll}, {"external", AnnounceTo::kExternal}},
                                &config->announce.to)}},
      {"bootstrap",
       {ChoiceField("databases", kConsistencies, &config->first_databases),
        ChoiceField("failover", kFailovers, &config->first_failover)}},
      {"first_user",
       {TextField("name", &config->first_user),
        TextField("password_file", &config->first_password_file)}},
      {"tls",
       {ChoiceField("clients", kTlsModes, &config->tls_clients),
        ChoiceField("peers", kTlsModes, &config->tls_peers),
        TextField("ca", &config->tls_authority), TextField("certificate", &config->tls_certificate),
        TextField("key", &config->tls_key), TextField("peer_names", &config->tls_peer_names)}},
      {"storage",
       {ChoiceField<EngineKind>(
            "engine", {{"rocksdb", EngineKind::kRocksDb}, {"memory", EngineKind::kMemory}},
            &config->engine),
        ChoiceField("durability", kDurabilities, &config->durability),
        BytesField("memory_limit", uint64_t{16} << 20, uint64_t{1} << 44,
                   &config->memory_limit_bytes),
        NumberField("reader_threads", 1, 64, &config->reader_threads),
        NumberField("disk_reserve_percent", 0, 90, &config->disk_reserve_percent)}},
      {"log",
       {ChoiceField<LogLevel>("level",
                              {{"debug", LogLevel::kDebug},
                               {"info", LogLevel::kInfo},
                               {"warning", LogLevel::kWarning},
                               {"error", LogLevel::kError}},
                              &config->log_level),
        ChoiceField<LogFormat>(
            "format",
            {{"auto", LogFormat::kAuto}, {"text", LogFormat::kText}, {"json", LogFormat::kJson}},
            &config->log_format)}},
      {"limits",
       {BytesField("value_bytes_max", 1, kValueBytesMax, &config->value_bytes_max),
        NumberField("deadline_ms", 1, kDayMs, &config->deadline),
        NumberField("deadline_max_ms", 1, kDayMs, &config->deadline_max),
        NumberField("script_time_ms", 1, ScriptTimeLimit::kMost.count(), &config->script_time),
        NumberField("connections_max", 1, 1'000'000, &config->connections_max),
        NumberField("pipeline_max", 1, 1'000'000, &config->pipeline_max),
        NumberField("operations_max", 1, 10'000'000, &config->operations_max)}},
      {"background",
       {BytesField("bytes_per_second", kBackgroundRateMin, kBackgroundRateMax,
                   &config->background_bytes_per_second),
        NumberField("foreground_p99_ms", 1, 60'000, &config->foreground_p99_max),
        NumberField("anti_entropy_seconds", 0, 30 * 24 * 3600, &config->anti_entropy_period),
        NumberField("tree_age_hours", 0, 10 * 365 * 24, &config->tree_age_max),
        NumberField("scrub_hours", 0, 10 * 365 * 24, &config->scrub_period),
        NumberField("reap_minutes", 0, 10 * 365 * 24 * 60, &config->reap_after),
        BytesField("hint_bytes_max", 1 << 20, uint64_t{1} << 44, &config->hint_bytes_max),
        BytesField("outbox_bytes_max", 1 << 20, uint64_t{1} << 44, &config->outbox_bytes_max)}},
  };
}

std::string FormatErrors(const std::vector<ConfigError>& errors) {
  std::string text;
  for (const ConfigError& error : errors) {
    text += error.where.empty() ? error.text : fmt::format("{}: {}", error.where, error.text);
    text += '\n';
  }
  return text;
}

// Lowers a budget that the kernel would kill the node for. Refusing it would stop a node that has
// little data, and so has worked.
static void FitMemoryLimit(Config* config, uint64_t machine_memory_bytes) {
  const uint64_t given = *config->memory_limit_bytes;
  if (machine_memory_bytes == 0 || given < machine_memory_bytes) return;
  constexpr uint64_t kStepBytes = uint64_t{1} << 20;
  uint64_t& limit = *config->memory_limit_bytes;
  limit = machine_memory_bytes / 2 / kStepBytes * kStepBytes;
  while (limit + kStepBytes < machine_memory_bytes && !PlanMemory(NeedsOf(*config))) {
    limit += kStepBytes;
  }
  config->memory_warning = fmt::format(
      "the machine or container has only {} MiB, so memory_limit is lowered from {} MiB to {} MiB: "
      "give it more memory, or set a lower memory_limit",
      machine_memory_bytes >> 20, given >> 20, limit >> 20);
}

namespace {

// The name, host and peer port. False: the node has no name, so nothing else can be checked.
bool CompleteAddress(Config* config, std::vector<ConfigError>* errors) {
  if (config->seeds.empty()) {
    if (config->name.empty()) config->name = "n1";
    if (config->host.empty() && !IsWildcardHost(config->listen)) config->host = config->listen;
    if (config->host.empty()) config->host = "127.0.0.1";
    if (!config->peer) config->peer = 0;
  } else if (config->name.empty()) {
    errors->push_back({"", "a node with seeds needs a name: pass --name, or set name in [node]"});
    return false;
  } else if (const auto own = std::ranges::find(config->seeds, config->name, &Seed::name);
             own != config->seeds.end()) {
    if (config->host.empty()) config->host = own->host;
    if (!config->peer) config->peer = own->peer_port;
    if (!config->zone.empty() && !own->zone.empty() && config->zone != own->zone) {
      errors->push_back({"", fmt::format("node '{}' is configured with zone '{}', but its seed "
                                         "entry says '{}': correct one of them",
                                         config->name, config->zone, own->zone)});
    }
    if (config->zone.empty()) config->zone = own->zone;
  } else {
    if (config->host.empty()) {
      errors->push_back(
          {"", fmt::format("node '{}' is not in the seed list, so it needs the address at which "
                           "other nodes reach it: give --host, or set host in [node]",
                           config->name)});
    }
    if (!config->peer) config->peer = 7401;
  }
  if (!config->seeds.empty() && IsWildcardHost(config->host)) {
    errors->push_back({"", fmt::format("other nodes cannot connect to {0}: use --listen {0}, and "
                                       "set --host to a name or address of this machine",
                                       config->host)});
  }
  if (config->listen.empty()) config->listen = config->host;
  if (!config->seeds.empty() && *config->peer == 0) {
    errors->push_back(
        {"", "a node with seeds needs a peer port: set --peer-port to a port other than 0"});
  }
  return true;
}

void CheckAsMember(const Config& config, std::vector<ConfigError>* errors) {
  ring::Member self{.id = NodeId{0, 1}, .name = config.name, .zone = config.zone};
  self.doors.host = config.host;
  self.region = ring::StoredRegionName(config.region);
  if (config.region == node::BucketProperties::kNoHome) {
    errors->push_back({"", "a region cannot be named 'none', which is a value of a bucket's home"});
  }
  if (config.weight == 0 && (config.seeds.empty() || config.region.empty())) {
    errors->push_back(
        {"",
         "weight = 0 makes the node an arbiter, which needs seeds and a region of its "
         "own: set region in [node], or a weight of 1 or more"});
  }
  if (auto ok = ring::CheckMembers({self}); !ok) {
    errors->push_back({"", fmt::format("this node cannot be a member: {}", ok.error().text)});
  }
}

void CompletePorts(Config* config, std::vector<ConfigError>* errors) {
  if (!config->shard) {
    const unsigned port = unsigned{config->resp} + Config::kShardPortOffset;
    const bool opens = config->standalone != 0 && config->resp != 0 && port <= UINT16_MAX;
    config->shard = static_cast<uint16_t>(opens ? port : 0);
  }
  const std::pair<std::string_view, uint16_t> doors[] = {{"native", config->native},
                                                         {"peer", *config->peer},
                                                         {"resp", config->resp},
                                                         {"http", config->http},
                                                         {"standalone", config->standalone},
                                                         {"sentinel", config->sentinel},
                                                         {"shard", *config->shard}};
  for (size_t i = 0; i < std::size(doors); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (doors[i].second == 0 || doors[i].second != doors[j].second) continue;
      errors->push_back(
          {"",
           fmt::format(
               "the {} and {} listeners have the same port {}: change one of them in [listeners]",
               doors[j].first, doors[i].first, doors[i].second)});
    }
  }
}

void CompleteMemory(Config* config, uint64_t machine_memory_bytes,
                    std::vector<ConfigError>* errors) {
  const bool has_default_memory = !config->memory_limit_bytes;
  if (has_default_memory) {
    config->memory_limit_bytes = MemoryLimitFor(machine_memory_bytes);
  }
  if (!config->partitions_given) config->partition_bits = PartitionBitsForCores(*config);
  // After the partitions, on which all founders must agree.
  FitMemoryLimit(config, machine_memory_bytes);
  if (const auto plan = PlanMemory(NeedsOf(*config)); !plan) {
    if (!config->memory_warning.empty()) errors->push_back({"", config->memory_warning});
    const char* const cause =
        ". Its default is at most half of the machine's or container's memory, so give that more";
    errors->push_back({"", plan.error().text + (has_default_memory ? cause : "")});
  }
}

}  // namespace

std::vector<ConfigError> CompleteConfig(Config* config, uint64_t machine_memory_bytes) {
  std::vector<ConfigError> errors;
  if (config->cluster.empty()) errors.push_back({"", "the cluster's name must not be empty"});
  if (auto ok = CheckSeeds(config->seeds); !ok) errors.push_back({"", ok.error().text});
  if (!CompleteAddress(config, &errors)) return errors;
  if (config->engine == EngineKind::kMemory && config->replaces.empty()) {
    // What it was before has gone with its memory.
    config->replaces = config->name;
  }
  CheckAsMember(*config, &errors);
  CompletePorts(config, &errors);
  CheckAnnouncement(*config, &errors);
  CompleteMemory(config, machine_memory_bytes, &errors);
  const bool tls = config->tls_clients != TlsMode::kOff || config->tls_peers != TlsMode::kOff;
  if (tls && (config->tls_certificate.empty() || config->tls_key.empty())) {
    errors.push_back(
        {"",
         "TLS needs a certificate and a key in [tls]: create both with 'eddyctl cert node NAME'"});
  }
  if (config->tls_peers != TlsMode::kOff && config->tls_authority.empty()) {
    errors.push_back({"",
                      "TLS between nodes needs a CA certificate: set ca in [tls], and "
                      "create a CA with 'eddyctl cert ca' if you have none"});
  }
  if (config->deadline > config->deadline_max) {
    errors.push_back({"", fmt::format("deadline_ms = {} is greater than deadline_max_ms = {}",
                                      config->deadline.count(), config->deadline_max.count())});
  }
  return errors.empty() ? CheckCores(*config) : errors;
}

MemoryNeeds NeedsOf(const Config& config) {
  return {.limit_bytes = config.memory_limit_bytes.value_or(0),
          .partitions = uint64_t{1} << config.partition_bits,
          .replica_counts = config.buckets.ReplicaCounts().size()};
}

std::optional<uint64_t> BytesFromText(std::string_view text) { return ParseTypedSize(text); }

std::vector<std::string> SplitNames(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, ',', ' ');
  std::istringstream words(spaced);
  std::vector<std::string> names;
  for (std::string word; words >> word;) names.push_back(word);
  return names;
}

}  // namespace eddy::server

#include "server/config/command_line.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/nearest.h"
#include "server/auth/first_user.h"
#include "server/config/config_show.h"
#include "server/config/cores.h"
#include "server/config/machine_memory.h"
#include "server/net/exposure.h"
#include "server/net/tls_gates.h"
#include "server/version.h"

namespace eddy::server {

namespace {

constexpr std::string_view kFooter =
    R"(Flags override environment variables, which override the configuration file. Each setting
has a variable named EDDY_SECTION_KEY, such as EDDY_STORAGE_DURABILITY. EDDY_CONFIG names the
configuration file. Without seeds, the node runs as a single-node cluster.

Exit codes:
  0  stopped cleanly (or --help, --version, a successful --check-config)
  1  stopped by an error, or before everything was on disk
  2  invalid command line, environment or configuration file
  3  cannot listen: a port is in use, or the address does not belong to this machine
  4  the data directory is in use, has a newer format, or belongs to another node or cluster
)";

// What was given; nothing where a flag was left out.
struct Flags {
  std::optional<std::string> config_file, name, host, listen, zone, region, data_dir, cluster,
      seeds, durability, memory_limit, engine, pid_file, log_format, replaces;
  std::optional<uint16_t> native, peer, resp, http, standalone, sentinel, shard;
  std::optional<unsigned> cores;
  bool check = false;
  bool describe = false;
  bool fault_injection = false;
};

void Define(CLI::App* app, Flags* flags) {
  app->add_option("--config", flags->config_file, "Configuration file (TOML)");
  app->add_option("--name", flags->name, "Name of this node, unique in the cluster");
  app->add_option("--host", flags->host,
                  "Address at which other nodes reach this node (default: from its seed entry)");
  app->add_option("--listen", flags->listen,
                  "Address to listen on, such as 0.0.0.0, or :: for IPv6 too (default: the host)");
  app->add_option("--zone", flags->zone,
                  "Failure domain of this node, such as a rack or an availability zone (default: "
                  "from its seed entry)");
  app->add_option("--region", flags->region,
                  "Datacenter of this node, in a cluster that spans several (default: the only "
                  "region)");
  app->add_option("--data-dir", flags->data_dir, "Data directory (default: eddy-data)");
  app->add_option("--cluster", flags->cluster, "Name of the cluster (default: eddy)");
  app->add_option("--seeds", flags->seeds,
                  "Nodes to contact at startup, as NAME@HOST:PEER_PORT[/ZONE] separated by commas; "
                  "the first seed bootstraps a new cluster");
  app->add_option("--replace", flags->replaces,
                  "Name of a permanently lost member that this node replaces");
  app->add_option("--native-port", flags->native,
                  "Port of the native protocol (default: 7400; 0 disables it)");
  app->add_option("--peer-port", flags->peer,
                  "Port for other nodes (default: from its seed entry, or 7401)");
  app->add_option("--resp-port", flags->resp,
                  "Port of the Redis API (default: 7379; 0 disables it)");
  app->add_option("--standalone-port", flags->standalone,
                  "Port on which the cluster acts as one Redis server, usually 6379 (default: 0, "
                  "disabled)");
  app->add_option("--sentinel-port", flags->sentinel,
                  "Port that is only a Redis Sentinel, usually 26379 (default: 0, disabled)");
  app->add_option("--shard-port", flags->shard,
                  "Port to which Redis Cluster clients are directed (default: the Redis port plus "
                  "10000 if the standalone port is open; 0 disables it)");
  app->add_option("--http-port", flags->http,
                  "Port of the HTTP API (default: 7480; 0 disables it)");
  app->add_option("--engine", flags->engine,
                  "Storage engine: rocksdb (default) or memory (for tests)");
  app->add_option("--durability", flags->durability,
                  "When a write is acknowledged: sync (default), os, memory");
  app->add_option("--memory-limit", flags->memory_limit,
                  "Memory budget of the process, such as 1GiB (default: a quarter of the machine's "
                  "or cgroup's memory, at least 256MiB)");
  app->add_option("--cores", flags->cores,
                  "CPU cores to use; each runs as a member, with ports 100 above the previous one "
                  "(default: 1)")
      ->check(CLI::Range(1U, kCoresMax));
  app->add_option("--pid-file", flags->pid_file, "File to write the process id to");
  app->add_option("--log-format", flags->log_format, "Log format: auto (default), text or json");
  app->add_flag("--enable-fault-injection", flags->fault_injection,
                "Let clients inject network, clock and disk faults; for test clusters only");
  app->add_flag("--check-config", flags->check,
                "Validate the configuration and its certificates, and exit");
  app->add_flag("--describe-config", flags->describe, "List every setting as JSON and exit");
  app->set_version_flag("--version", Software());
  app->footer(std::string(kFooter));
}

template <class T, class U>
void Override(const std::optional<T>& given, U* target) {
  if (given) *target = *given;
}

void Apply(const Flags& flags, Config* config, std::vector<ConfigError>* errors) {
  Override(flags.name, &config->name);
  Override(flags.host, &config->host);
  Override(flags.listen, &config->listen);
  Override(flags.zone, &config->zone);
  Override(flags.region, &config->region);
  Override(flags.data_dir, &config->data_dir);
  Override(flags.cluster, &config->cluster);
  Override(flags.pid_file, &config->pid_file);
  Override(flags.replaces, &config->replaces);
  config->fault_injection = flags.fault_injection;
  Override(flags.cores, &config->cores);
  Override(flags.native, &config->native);
  Override(flags.peer, &config->peer);
  Override(flags.resp, &config->resp);
  Override(flags.http, &config->http);
  Override(flags.standalone, &config->standalone);
  Override(flags.sentinel, &config->sentinel);
  Override(flags.shard, &config->shard);
  if (flags.seeds) {
    if (auto seeds = ParseSeeds(*flags.seeds)) {
      config->seeds = *std::move(seeds);
    } else {
      errors->push_back({"--seeds", seeds.error().text});
    }
  }
  if (flags.durability) {
    if (const auto durability = DurabilityFromText(*flags.durability)) {
      config->durability = *durability;
    } else {
      errors->push_back({"--durability", fmt::format("expected sync, os or memory, found '{}'",
                                                     *flags.durability)});
    }
  }
  if (flags.memory_limit) {
    const auto bytes = BytesFromText(*flags.memory_limit);
    if (bytes) {
      config->memory_limit_bytes = *bytes;
    } else {
      errors->push_back({"--memory-limit", fmt::format("expected a size such as 256MiB, found '{}'",
                                                       *flags.memory_limit)});
    }
  }
  if (flags.engine) {
    if (*flags.engine == "rocksdb" || *flags.engine == "memory") {
      config->engine = *flags.engine == "memory" ? EngineKind::kMemory : EngineKind::kRocksDb;
    } else {
      errors->push_back(
          {"--engine", fmt::format("expected rocksdb or memory, found '{}'", *flags.engine)});
    }
  }
  if (flags.log_format) {
    if (*flags.log_format == "auto") {
      config->log_format = LogFormat::kAuto;
    } else if (*flags.log_format == "text") {
      config->log_format = LogFormat::kText;
    } else if (*flags.log_format == "json") {
      config->log_format = LogFormat::kJson;
    } else {
      errors->push_back({"--log-format", fmt::format("expected auto, text or json, found '{}'",
                                                     *flags.log_format)});
    }
  }
}

void ReadFile(const std::string& path, Config* config, std::vector<ConfigError>* errors) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  bytes << file.rdbuf();
  if (!file) {
    errors->push_back(
        {"",
         fmt::format("cannot read '{}': check that the file exists and that this user may read it",
                     path)});
    return;
  }
  for (ConfigError& error : ReadConfig(bytes.view(), path, config)) {
    errors->push_back(std::move(error));
  }
}

// The file that is to be read: --config's, or the environment's.
std::optional<std::string> FileOf(const Flags& flags, std::span<const std::string> environment) {
  if (flags.config_file) return flags.config_file;
  const std::string prefix = fmt::format("{}=", kConfigVariable);
  for (const std::string& variable : environment) {
    if (variable.starts_with(prefix) && variable != prefix) return variable.substr(prefix.size());
  }
  return std::nullopt;
}

// What CLI11 says of a wrong command line, with the nearest flag where it knows none.
std::string Explain(const CLI::App& app, const CLI::ParseError& error, int argc,
                    const char* const* argv) {
  std::string text = error.what();
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError)) {
    std::vector<std::string> names;
    for (const CLI::Option* option : app.get_options()) names.push_back(option->get_name());
    for (int i = 1; i < argc; ++i) {
      std::string_view given = argv[i];
      given = given.substr(0, given.find('='));
      if (given.starts_with("--") && std::ranges::find(names, given) == names.end()) {
        const auto nearest = Nearest(given, names);
        text = fmt::format("unknown flag '{}'", given);
        if (nearest) text += fmt::format("; did you mean '{}'?", *nearest);
        break;
      }
    }
  }
  return fmt::format("{}\nRun eddyd --help for the list of flags.\n", text);
}

}  // namespace

CommandLine ReadCommandLine(int argc, const char* const* argv,
                            std::span<const std::string> environment) {
  CommandLine line;
  Flags flags;
  CLI::App app("eddyd: one node of an Eddy cluster, a replicated key-value store", "eddyd");
  Define(&app, &flags);
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& success) {  // --help, --version
    line.exit = ExitCode::kOk;
    line.text =
        success.get_name() == "CallForVersion" ? fmt::format("{}\n", Software()) : app.help();
    return line;
  } catch (const CLI::ParseError& error) {
    line.exit = ExitCode::kConfig;
    line.text = Explain(app, error, argc, argv);
    return line;
  }

  if (flags.describe) {
    line.exit = ExitCode::kOk;
    line.text = DescribeConfig().dump(2) + "\n";
    return line;
  }
  std::vector<ConfigError> errors;
  if (const auto path = FileOf(flags, environment)) ReadFile(*path, &line.config, &errors);
  for (ConfigError& error : ReadEnvironment(environment, &line.config)) {
    errors.push_back(std::move(error));
  }
  Apply(flags, &line.config, &errors);
  if (errors.empty()) errors = CompleteConfig(&line.config, MachineMemoryBytes());
  line.check_only = flags.check;
  if (errors.empty() && line.check_only) {
    if (const Status ok = CheckTlsFiles(line.config); !ok) errors.push_back({"", ok.error().text});
    if (const Status ok = CheckExposure(line.config); !ok) errors.push_back({"", ok.error().text});
    if (const Status ok = FirstUser().Load(line.config); !ok)
      errors.push_back({"", ok.error().text});
  }
  if (!errors.empty()) {
    line.exit = ExitCode::kConfig;
    line.text = FormatErrors(errors);
  } else if (line.check_only) {
    line.exit = ExitCode::kOk;
    line.text = "the configuration is good\n";
  }
  return line;
}

}  // namespace eddy::server

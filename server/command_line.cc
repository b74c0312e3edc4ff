#include "server/command_line.h"

#include <algorithm>
#include <deque>
#include <fstream>
#include <sstream>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/nearest.h"
#include "server/config/config_fields.h"
#include "server/config/config_show.h"
#include "server/config/cores.h"
#include "server/config/machine_memory.h"
#include "server/config/version.h"
#include "server/config_check.h"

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
  struct Setting {
    std::string_view flag, section, key;
    std::optional<std::string> text;
  };
  std::deque<Setting> settings;
  std::optional<std::string> config_file, seeds, memory_limit;
  std::optional<unsigned> cores;
  bool check = false;
  bool describe = false;
  bool fault_injection = false;
};

void Define(CLI::App* app, Flags* flags) {
  const auto setting = [&](const char* flag, const char* section, const char* key,
                           const char* about) {
    flags->settings.push_back({flag, section, key, std::nullopt});
    return app->add_option(flag, flags->settings.back().text, about);
  };
  const auto port = [&](const char* flag, const char* key, const char* about) {
    setting(flag, "listeners", key, about)->type_name("UINT");
  };
  app->add_option("--config", flags->config_file, "Configuration file (TOML)");
  setting("--name", "node", "name", "Name of this node, unique in the cluster");
  setting("--host", "node", "host",
          "Address at which other nodes reach this node (default: from its seed entry)");
  setting("--listen", "listeners", "listen",
          "Address to listen on, such as 0.0.0.0, or :: for IPv6 too (default: the host)");
  setting("--zone", "node", "zone",
          "Failure domain of this node, such as a rack or an availability zone (default: "
          "from its seed entry)");
  setting("--region", "node", "region",
          "Datacenter of this node, in a cluster that spans several (default: the only "
          "region)");
  setting("--data-dir", "node", "data_dir", "Data directory (default: eddy-data)");
  setting("--cluster", "", "cluster", "Name of the cluster (default: eddy)");
  app->add_option("--seeds", flags->seeds,
                  "Nodes to contact at startup, as NAME@HOST:PEER_PORT[/ZONE] separated by commas; "
                  "the first seed bootstraps a new cluster");
  setting("--replace", "node", "replaces",
          "Name of a permanently lost member that this node replaces");
  port("--native-port", "native", "Port of the native protocol (default: 7400; 0 disables it)");
  port("--peer-port", "peer", "Port for other nodes (default: from its seed entry, or 7401)");
  port("--resp-port", "resp", "Port of the Redis API (default: 7379; 0 disables it)");
  port("--standalone-port", "standalone",
       "Port on which the cluster acts as one Redis server, usually 6379 (default: 0, "
       "disabled)");
  port("--sentinel-port", "sentinel",
       "Port that is only a Redis Sentinel, usually 26379 (default: 0, disabled)");
  port("--shard-port", "shard",
       "Port to which Redis Cluster clients are directed (default: the Redis port plus "
       "10000 if the standalone port is open; 0 disables it)");
  port("--http-port", "http", "Port of the HTTP API (default: 7480; 0 disables it)");
  setting("--engine", "storage", "engine",
          "Storage engine: rocksdb (default) or memory (for tests)");
  setting("--durability", "storage", "durability",
          "When a write is acknowledged: sync (default), os, memory");
  app->add_option("--memory-limit", flags->memory_limit,
                  "Memory budget of the process, such as 1GiB (default: a quarter of the machine's "
                  "or cgroup's memory, at least 256MiB but at most half)");
  app->add_option("--cores", flags->cores,
                  "CPU cores to use; each runs as a member, with ports 100 above the previous one "
                  "(default: 1)")
      ->check(CLI::Range(1U, kCoresMax));
  setting("--pid-file", "node", "pid_file", "File to write the process id to");
  setting("--log-format", "log", "format", "Log format: auto (default), text or json");
  app->add_flag("--enable-fault-injection", flags->fault_injection,
                "Let clients inject network, clock and disk faults; for test clusters only");
  app->add_flag("--check-config", flags->check,
                "Validate the configuration, its certificates and its data directory, and exit");
  app->add_flag("--describe-config", flags->describe, "List every setting as JSON and exit");
  app->set_version_flag("--version", Software());
  app->footer(std::string(kFooter));
}

void Apply(const Flags& flags, Config* config, std::vector<ConfigError>* errors) {
  const std::vector<Section> sections = SectionsOf(config);
  for (const auto& [flag, section, key, text] : flags.settings) {
    const auto& fields = std::ranges::find(sections, section, &Section::name)->fields;
    const Field& field = *std::ranges::find(fields, key, &Field::key);
    if (!text || ReadText(field, *text)) continue;
    errors->push_back(
        {std::string(flag), fmt::format("expected {}, found '{}'", field.expects, *text)});
  }
  config->fault_injection = flags.fault_injection;
  if (flags.cores) config->cores = *flags.cores;
  if (flags.seeds) {
    if (auto seeds = ParseSeeds(*flags.seeds)) {
      config->seeds = *std::move(seeds);
    } else {
      errors->push_back({"--seeds", seeds.error().text});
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
  ConfigFindings found;
  if (errors.empty() && line.check_only) {
    found = CheckConfigBeforeStart(line.config);
    errors = std::move(found.errors);
  }
  if (!errors.empty()) {
    line.exit = ExitCode::kConfig;
    line.text = FormatErrors(errors);
  } else if (line.check_only) {
    line.exit = ExitCode::kOk;
    for (const std::string& warning : found.warnings) line.text += "warning: " + warning + "\n";
    line.text += "the configuration is good\n";
  }
  return line;
}

}  // namespace eddy::server

// demo: a throw-away cluster with data, load and a shell in which it can be broken by hand.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "base/text/table.h"
#include "tools/chaos/chaos_cluster.h"
#include "tools/chaos/chaos_processes.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/cluster/neighbour.h"
#include "tools/ctl/command.h"
#include "tools/ctl/command_tree.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"
#include "tools/ctl/shell.h"
#include "tools/load/demo_load.h"

namespace eddy::tools {

namespace {

namespace fs = std::filesystem;
using State = ChaosNode::State;
using Words = std::vector<std::string>;

constexpr const char* kDemoCluster = "demo";
constexpr auto kTellMax = std::chrono::seconds(3);
constexpr auto kKeysLookedAtEvery = std::chrono::milliseconds(50);

struct DemoOptions {
  uint32_t nodes = 5;
  uint32_t regions = 1;
  uint32_t round_trip_ms = 80;
  uint32_t keys = 500;
  uint32_t rate = 50;
};

Error Wrong(std::string text) { return {Code::kInvalidArgument, std::move(text)}; }

class Demo {
 public:
  Demo(const DemoOptions& options, const Output& output, std::string directory)
      : options_(options),
        output_(output),
        processes_(NeighbourEddyd(), std::move(directory), /*has_standalone_port=*/false,
                   kDemoCluster),
        cluster_({.nodes = options.nodes,
                  .regions = options.regions,
                  .round_trip_ms = options.round_trip_ms},
                 &processes_) {}

  Status Start() {
    if (Status ok = cluster_.StartAll(); !ok) return ok;
    if (Status ok = Fill(); !ok) return ok;
    load_ = std::make_unique<DemoLoad>(cluster_.AddressesOfMembers(), kDemoCluster, options_.rate);
    return {};
  }

  ExitCode Talk(const CommandTree& tree, const GlobalOptions& global) {
    ShellOptions shell;
    shell.prompt = "demo> ";
    shell.tree = tree;
    GlobalOptions ours = global;
    ours.cluster.clear();
    // The login and the CA of a real cluster would be refused by the demo's nodes.
    ours.user.clear();
    ours.credential_words.clear();
    for (const char* name : {"EDDY_USER", "EDDY_PASSWORD", "EDDY_CA", "EDDY_CERT"})
      ::unsetenv(name);
    // Advice repeats the options of a command, but not its environment.
    Words hosts;
    for (const client::Address& address : cluster_.AddressesOfMembers())
      hosts.push_back(address.host);
    ::setenv("EDDY_NODE", fmt::format("{}", fmt::join(hosts, ",")).c_str(), /*overwrite=*/1);
    ours.nodes.clear();
    shell.globals = GlobalWords(ours);
    for (const Verb& verb : kVerbs) shell.own_names.emplace_back(verb.name);
    shell.own = [this](const Words& words) { return Run(words); };
    shell.greeting = Greeting();
    output_.Note(fmt::format("Web console, which can also cut links: {}", ConsoleOf(0)));
    return RunShell(shell, output_);
  }

 private:
  struct Verb {
    const char* name;
    ExitCode (Demo::*run)(const Words&);
  };
  static const std::vector<Verb> kVerbs;

  std::string ConsoleOf(size_t node) const {
    return fmt::format("http://{}:{}/", cluster_.AddressOf(node).host, kChaosHttpPort);
  }

  // For examples that work in a demo of this size.
  uint32_t ExampleNode() const { return std::min(options_.nodes, 2U); }
  std::string ExampleSides() const {
    std::string sides;
    for (uint32_t node = 1; node <= options_.nodes; ++node) {
      if (node > 1) sides += node == options_.nodes / 2 + 1 ? '|' : ',';
      sides += std::to_string(node);
    }
    return sides;
  }

  Words Greeting() const {
    std::string suggestion;
    if (options_.regions > 1) {
      suggestion = fmt::format(
          "They form {} regions, {} ms apart. Try region list, \\cut us, \\siblings and \\heal.",
          options_.regions, options_.round_trip_ms);
    } else if (options_.nodes > 1) {
      suggestion = fmt::format(
          "Try \\partition {} or \\kill 2, then status and \\siblings; \\heal undoes the damage.",
          ExampleSides());
    } else {
      suggestion = "Try status, or \\kill 1 and \\start 1. A partition needs more nodes.";
    }
    return {
        fmt::format("{} node{}, {} keys, and clients that update shopping carts {} times a second.",
                    options_.nodes, options_.nodes == 1 ? "" : "s", options_.keys, options_.rate),
        suggestion, "\\help lists more commands; Ctrl-D ends the demo."};
  }

  Status Fill() {
    GlobalOptions global = Global();
    for (const client::Address& address : cluster_.AddressesOfMembers()) {
      global.nodes.push_back(fmt::format("{}:{}", address.host, address.port));
    }
    auto client = OpenClient(global, Routing::kReplicas, 64);
    if (!client) return std::unexpected(client.error());
    uint32_t failed = 0;
    for (uint32_t key = 0; key < options_.keys; ++key) {
      wire::ClientRequest request{.bucket = kDemoBucket, .key = fmt::format("key:{}", key + 1)};
      request.action = wire::PutAction{.value = fmt::format("value {}", key + 1)};
      (*client)->Submit(std::move(request),
                        [&](const wire::ClientReply& reply) { failed += reply.error.has_value(); });
    }
    (*client)->Drain();
    if (failed > 0) return Fail(Code::kUnavailable, "cannot write all the initial keys");
    return {};
  }

  static GlobalOptions Global() {
    GlobalOptions global;
    global.cluster = kDemoCluster;
    global.timeout = std::chrono::seconds(2);
    return global;
  }

  std::optional<ExitCode> Run(const Words& words) {
    const auto verb = std::ranges::find(kVerbs, words.front(),
                                        [](const Verb& each) { return std::string(each.name); });
    if (verb == kVerbs.end()) return std::nullopt;
    if (auto crashed = cluster_.Crashed()) output_.Note(*crashed);
    return (this->*verb->run)(words);
  }

  std::span<const std::string_view> regions() const {
    return std::span(kChaosRegions).first(options_.regions > 1 ? options_.regions : 0);
  }

  // "2,3", or the name of a region, as places in the cluster: all different, and nodes of it.
  Result<std::vector<size_t>> NodesOf(std::string_view text) const {
    if (const auto region = std::ranges::find(regions(), text); region != regions().end()) {
      return cluster_.MembersIn(static_cast<size_t>(region - regions().begin()));
    }
    std::vector<size_t> nodes;
    while (!text.empty()) {
      std::string_view one = text.substr(0, text.find(','));
      text.remove_prefix(std::min(text.size(), one.size() + 1));
      const std::string given(one);
      if (one.starts_with('n')) one.remove_prefix(1);
      size_t number = 0;
      const auto [end, error] = std::from_chars(one.data(), one.data() + one.size(), number);
      if (error != std::errc() || end != one.data() + one.size() || number < 1 ||
          number > options_.nodes) {
        return std::unexpected(Wrong(
            fmt::format("{} is not a node: the nodes are 1 to {}", Quoted(given), options_.nodes)));
      }
      if (std::ranges::find(nodes, number - 1) != nodes.end()) {
        return std::unexpected(Wrong(fmt::format("node {} is named twice", number)));
      }
      nodes.push_back(number - 1);
    }
    return nodes;
  }

  // Does it to each node that is named, if all of them are in one of these states.
  template <class Do>
  ExitCode Each(const Words& words, std::initializer_list<State> states, const char* otherwise,
                Do act, const char* done) {
    if (words.size() != 2) {
      return output_.Fail(
          Wrong(fmt::format("name nodes, such as {} {}", words.front(), ExampleNode())));
    }
    const auto nodes = NodesOf(words[1]);
    if (!nodes) return output_.Fail(nodes.error());
    for (const size_t node : *nodes) {
      if (std::ranges::find(states, cluster_.nodes()[node].state) != states.end()) continue;
      return output_.Fail(
          Wrong(fmt::format("{} {}: nothing was done", cluster_.nodes()[node].name, otherwise)));
    }
    std::vector<std::string> names;
    for (const size_t node : *nodes) {
      act(node);
      names.push_back(cluster_.nodes()[node].name);
    }
    Tell();
    output_.Line(fmt::format("{} {}", fmt::join(names, ", "), done));
    return ExitCode::kOk;
  }

  // Until every node that runs knows what it cannot reach.
  void Tell() {
    const auto deadline = std::chrono::steady_clock::now() + kTellMax;
    for (;;) {
      cluster_.Tick();
      if (cluster_.FaultsSet() || std::chrono::steady_clock::now() > deadline) return;
      std::this_thread::sleep_for(kKeysLookedAtEvery);
    }
  }

  void Must(const Status& ok) {
    if (!ok) output_.Fail(ok.error());
  }

  void Begin(size_t node) { Must(cluster_.Start(node)); }

  ExitCode Kill(const Words& words) {
    return Each(
        words, {State::kRunning, State::kPaused}, "is not running",
        [&](size_t node) { Must(cluster_.Kill(node)); },
        "killed; the other replicas serve its keys: see status, and \\start restarts it");
  }
  ExitCode Start(const Words& words) {
    return Each(
        words, {State::kDown}, "is already running", [&](size_t node) { Begin(node); },
        "started; it catches up from the other replicas");
  }
  ExitCode Pause(const Words& words) {
    return Each(
        words, {State::kRunning}, "is not running",
        [&](size_t node) { Must(cluster_.Pause(node)); }, "paused; \\continue resumes it");
  }
  ExitCode Continue(const Words& words) {
    return Each(
        words, {State::kPaused}, "is not paused",
        [&](size_t node) { Must(cluster_.Continue(node)); }, "resumed");
  }

  ExitCode Partition(const Words& words) {
    if (options_.nodes == 1)
      return output_.Fail(Wrong("this demo has one node: start it with --nodes 5"));
    std::vector<std::vector<size_t>> sides;
    std::string text;
    for (size_t i = 1; i < words.size(); ++i) text += words[i];
    std::string_view rest = text;
    std::vector<bool> seen(options_.nodes, false);
    while (!rest.empty()) {
      const std::string_view side = rest.substr(0, rest.find('|'));
      rest.remove_prefix(std::min(rest.size(), side.size() + 1));
      auto nodes = NodesOf(side);
      if (!nodes) return output_.Fail(nodes.error());
      for (const size_t node : *nodes) {
        if (seen[node]) {
          return output_.Fail(Wrong(fmt::format("node {} is on two sides", node + 1)));
        }
        seen[node] = true;
      }
      if (!nodes->empty()) sides.push_back(*std::move(nodes));
    }
    if (sides.empty()) {
      return output_.Fail(Wrong("name the sides, such as \\partition " + ExampleSides()));
    }
    // Those who are not named stay together.
    std::vector<size_t> others;
    for (size_t node = 0; node < seen.size(); ++node) {
      if (!seen[node]) others.push_back(node);
    }
    if (!others.empty()) sides.push_back(std::move(others));
    if (sides.size() < 2)
      return output_.Fail(Wrong("all nodes are on one side: separate the sides with |"));
    std::vector<LinkFault> faults;
    for (const auto& one : sides) {
      for (const auto& other : sides) {
        if (&one == &other) continue;
        for (const size_t from : one) {
          for (const size_t to : other) faults.push_back({.from = from, .to = to, .drop = true});
        }
      }
    }
    sides_ = sides;
    cluster_.SetFaults(std::move(faults));
    Tell();
    output_.Line(SayNetwork());
    return ExitCode::kOk;
  }

  ExitCode Cut(const Words& words) {
    if (regions().empty()) {
      return output_.Fail(
          Wrong("this demo has one region: start it with --regions 2, or use \\partition"));
    }
    if (words.size() != 2 || std::ranges::count(regions(), words[1]) == 0) {
      return output_.Fail(Wrong(fmt::format("name one region: {}", fmt::join(regions(), " or "))));
    }
    return Partition(words);
  }

  ExitCode Heal(const Words& words) {
    if (words.size() != 1) return output_.Fail(Wrong("\\heal takes no arguments"));
    sides_.clear();
    for (size_t node = 0; node < options_.nodes; ++node) {
      if (cluster_.nodes()[node].state == State::kPaused) Must(cluster_.Continue(node));
      if (cluster_.nodes()[node].state == State::kDown) Begin(node);
    }
    cluster_.SetFaults({});
    Tell();
    output_.Line(
        "The network is restored and every node is running; 'status' shows when the repair is "
        "done.");
    return ExitCode::kOk;
  }

  std::string SayNetwork() const {
    if (sides_.empty()) return "Every node reaches every other.";
    std::vector<std::string> sides;
    for (const auto& side : sides_) {
      std::vector<std::string> names;
      for (const size_t node : side) names.push_back(fmt::format("n{}", node + 1));
      sides.push_back(fmt::format("{}", fmt::join(names, ",")));
    }
    return fmt::format("Cut off from each other: {}", fmt::join(sides, " | "));
  }

  ExitCode ShowNodes(const Words&) {
    std::vector<Words> rows = {{"node", "state", "address", "console", "log"}};
    for (size_t node = 0; node < options_.nodes; ++node) {
      const ChaosNode& each = cluster_.nodes()[node];
      const char* state = each.state == State::kRunning  ? "runs"
                          : each.state == State::kPaused ? "PAUSED"
                                                         : "DOWN";
      const client::Address address = cluster_.AddressOf(node);
      rows.push_back({each.name, state, fmt::format("{}:{}", address.host, address.port),
                      ConsoleOf(node), cluster_.machines().LogPlace(node)});
    }
    for (const std::string& line : FormatTable(rows)) output_.Line(line);
    output_.Line(sides_.empty() && HasCutLinks()
                     ? "Links were cut in the web console or with faults set; \\heal restores them."
                     : SayNetwork());
    return ExitCode::kOk;
  }

  bool HasCutLinks() {
    std::vector<client::Address> running;
    for (size_t node = 0; node < options_.nodes; ++node) {
      if (cluster_.nodes()[node].state == State::kRunning)
        running.push_back(cluster_.AddressOf(node));
    }
    const auto none = nlohmann::ordered_json::object();
    for (const auto& faults : AskEachJson(Global(), running, "fault.show", none)) {
      if (!faults) continue;
      for (const auto& rule : faults->at("rules")) {
        if (rule.value("drop", false)) return true;
      }
    }
    return false;
  }

  // One key's siblings as the node shows them that is asked, by no more than what it reaches.
  std::string Look(size_t node, const std::string& key) {
    GlobalOptions global = Global();
    const client::Address address = cluster_.AddressOf(node);
    global.nodes = {fmt::format("{}:{}", address.host, address.port)};
    auto client = OpenClient(global, Routing::kGivenNodes);
    if (!client) return client.error().text;
    wire::ClientRequest request{.bucket = kDemoBucket, .key = key};
    request.action = wire::GetAction{.all_siblings = true};
    request.deadline = global.timeout;
    const wire::ClientReply reply = (*client)->Execute(std::move(request));
    // Its first words; the rest is for who has only that.
    if (reply.error) {
      return fmt::format("({})",
                         reply.error->text.substr(0, reply.error->text.find_first_of(",;")));
    }
    if (reply.siblings.empty()) return "(nothing)";
    std::vector<std::string> values;
    for (const wire::ShownSibling& sibling : reply.siblings) values.push_back(sibling.value);
    return fmt::format("{}", fmt::join(values, "  |  "));
  }

  ExitCode Siblings(const Words& words) {
    if (words.size() > 2) return output_.Fail(Wrong("\\siblings takes one key, or none"));
    std::vector<std::string> keys;
    if (words.size() == 2) keys.push_back(words[1]);
    for (uint32_t cart = 0; cart < kDemoCarts && words.size() == 1; ++cart) {
      keys.push_back(DemoCart(cart));
    }
    // Of each side one node, and of a whole cluster one; of a single key every node that runs.
    std::vector<size_t> asked;
    for (size_t node = 0; node < options_.nodes; ++node) {
      if (cluster_.nodes()[node].state != State::kRunning) continue;
      const auto side = std::ranges::find_if(
          sides_, [&](const auto& nodes) { return std::ranges::find(nodes, node) != nodes.end(); });
      const bool is_first =
          side == sides_.end() ? asked.empty() : std::ranges::none_of(*side, [&](size_t other) {
            return std::ranges::find(asked, other) != asked.end();
          });
      if (words.size() == 2 || is_first) asked.push_back(node);
    }
    size_t several = 0;
    for (const std::string& key : keys) {
      for (const size_t node : asked) {
        const std::string values = Look(node, key);
        const bool has_several = values.contains("  |  ");
        several += has_several;
        if (words.size() == 2 || has_several || sides_.size() > 1) {
          output_.Line(fmt::format("{:<8} by n{}  {}", key, node + 1, values));
        }
      }
    }
    if (words.size() == 1) {
      output_.Line(
          several > 0
              ? fmt::format(
                    "The clients resolve the siblings of a cart {} s after they first read them.",
                    DemoLoad::kSettleAfter / std::chrono::seconds(1))
          : sides_.size() > 1 ? "Each side keeps accepting writes; \\heal merges their values."
                              : "No cart has siblings now. Split the network with \\partition, let "
                                "both sides write, and \\heal it.");
    }
    return ExitCode::kOk;
  }

  ExitCode Load(const Words& words) {
    if (words.size() > 2) return output_.Fail(Wrong("\\load takes one number, or nothing"));
    if (words.size() == 2) {
      uint32_t rate = 0;
      const char* const last = words[1].data() + words[1].size();
      const auto [end, error] = std::from_chars(words[1].data(), last, rate);
      if (error != std::errc() || end != last || rate > kDemoRateMax) {
        return output_.Fail(
            Wrong(fmt::format("{} is not a number from 0 to {}", Quoted(words[1]), kDemoRateMax)));
      }
      load_->SetRate(rate);
    }
    const DemoLoad::Totals totals = load_->totals();
    output_.Line(
        fmt::format("{} a second; {} operations done, {} failed or unknown, {} conflicts resolved",
                    load_->rate(), FormatCount(totals.done), FormatCount(totals.failed),
                    FormatCount(totals.settled)));
    return ExitCode::kOk;
  }

  ExitCode Help(const Words&) {
    const uint32_t node = ExampleNode();
    std::vector<Words> rows = {
        {"\\nodes", "show each node's state and console, and any network partition"},
        {fmt::format("\\kill {}", node),
         "kill the node, like a crash; separate several with commas"},
        {fmt::format("\\start {}", node), "restart it with its data"},
        {fmt::format("\\pause {}", node), "freeze the process"},
        {fmt::format("\\continue {}", node), "resume it"}};
    if (options_.nodes > 1)
      rows.push_back({"\\partition " + ExampleSides(), "split the network between the two sides"});
    if (options_.regions > 1)
      rows.push_back({"\\cut us", "cut a region off; \\kill us and \\start us work too"});
    rows.insert(
        rows.end(),
        {{"\\heal", "restore the network, and start or resume every node"},
         {"\\siblings [KEY]", "show the carts that have siblings, as each node sees them"},
         {"\\load [0..2000]", "show the clients' totals; with a number, set their rate per second"},
         {"\\help", "show this help"}});
    for (const std::string& line : FormatTable(rows)) output_.Paragraph(line);
    output_.Paragraph(
        "Every eddyctl command works too, such as: status, hints, top, explain cart:1 --bucket "
        "demo");
    return ExitCode::kOk;
  }

  const DemoOptions options_;
  const Output& output_;
  ChaosProcesses processes_;
  ChaosCluster cluster_;
  std::vector<std::vector<size_t>> sides_;
  std::unique_ptr<DemoLoad> load_;  // ends before the cluster does
};

const std::vector<Demo::Verb> Demo::kVerbs = {
    {"\\nodes", &Demo::ShowNodes},   {"\\kill", &Demo::Kill},
    {"\\start", &Demo::Start},       {"\\pause", &Demo::Pause},
    {"\\continue", &Demo::Continue}, {"\\partition", &Demo::Partition},
    {"\\heal", &Demo::Heal},         {"\\siblings", &Demo::Siblings},
    {"\\cut", &Demo::Cut},           {"\\load", &Demo::Load},
    {"\\help", &Demo::Help},
};

ExitCode RunDemo(const GlobalOptions& global, const DemoOptions& options, const CommandTree& tree) {
  const Output& output = global.output;
  auto directory = MakeTemporaryDirectory("eddy-demo");
  if (!directory) return output.Fail(directory.error());
  ExitCode exit = ExitCode::kFailed;
  {
    Demo demo(options, output, *directory);
    output.Note(fmt::format("Starting {} nodes in {} ...", options.nodes, *directory));
    CatchInterrupt();
    if (const Status ok = demo.Start(); !ok) {
      exit = output.Fail(ok.error());
    } else {
      exit = demo.Talk(tree, global);
    }
  }
  std::error_code failed;
  fs::remove_all(*directory, failed);
  output.Note("The nodes have stopped, and their data is deleted.");
  return exit;
}

}  // namespace

void AddDemoCommand(Verb app) {
  const Verb demo =
      app.Add("demo", "Start a temporary cluster with data and load, and a shell for breaking it");
  const auto options = std::make_shared<DemoOptions>();
  const Option nodes = demo.Take("--nodes", &options->nodes, "How many nodes, 1 to 9 [5]")
                           .Within(1, uint32_t{ChaosCluster::kNodesMax})
                           .Value("COUNT");
  const Option regions =
      demo.Take("--regions", &options->regions, "Number of regions, with three nodes each")
          .Within(2, uint32_t{kChaosRegions.size()})
          .Excludes(nodes)
          .Value("COUNT");
  demo.Take("--round-trip", &options->round_trip_ms, "Delay between regions, there and back [80]")
      .Within(0, kChaosRoundTripMillisecondsMax)
      .Needs(regions)
      .Value("MILLISECONDS");
  demo.Take("--keys", &options->keys, "Initial number of keys [500]")
      .Within(0, 100'000U)
      .Value("COUNT");
  demo.Take("--rate", &options->rate, "Client operations a second [50]")
      .Within(0, kDemoRateMax)
      .Value("COUNT");
  demo.Does([app, options](const GlobalOptions& global) {
    if (options->regions > 1) options->nodes = options->regions * uint32_t{kChaosRegionNodes};
    return RunDemo(global, *options, app.Tree());
  });
}

}  // namespace eddy::tools

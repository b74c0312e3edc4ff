#include "server/insight/doctor/doctor_access.h"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "ring/machine_count.h"
#include "server/insight/verdict/health.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// Of a certificate's life, when it is worth a word, and when nothing else is.
constexpr uint64_t kDaysLeftWarning = 30;
constexpr uint64_t kDaysLeftProblem = 7;

// Whether the node's configuration says that its open doors are meant so.
bool IsMeant(const NodeFacts& node) {
  if (!node.config) return false;
  return std::ranges::any_of(node.config->at("settings"), [](const Json& setting) {
    return setting.at("key") == "insecure" && setting.at("value") == true;
  });
}

void ExamineDaysLeft(Diagnosis* diagnosis, std::optional<uint64_t> days, const std::string& whose,
                     const Advice& advice) {
  if (!days || *days >= kDaysLeftWarning) return;
  const std::string text =
      *days == 0 ? fmt::format("{} has expired or expires in less than a day", whose)
                 : fmt::format("{} expires in {} day{}", whose, *days, *days == 1 ? "" : "s");
  if (*days < kDaysLeftProblem) {
    diagnosis->Problem(text, advice);
  } else {
    diagnosis->Warning(text, advice);
  }
}

void ExamineCertificates(Diagnosis* diagnosis, const NodeView& view) {
  const std::string& name = view.member.name;
  ExamineDaysLeft(diagnosis, CounterOf(view, "now_certificate_days_left"),
                  fmt::format("{}'s certificate", name),
                  {"run '{0}' on the directory that holds ca.key, then copy {1}.crt and {1}.key "
                   "over the node's files; the node reloads them within seconds",
                   Command("eddyctl cert rotate --dir DIR"), name});
  const auto intermediate = CounterOf(view, "now_intermediate_days_left");
  ExamineDaysLeft(diagnosis, intermediate,
                  fmt::format("an intermediate CA certificate in {}'s chain", name),
                  "get a renewed intermediate certificate from your CA and put it after the node's "
                  "certificate in the certificate file; the node reloads it within seconds");
  // The gauge covers the whole chain, so it repeats the intermediate's if that expires first.
  if (const auto authority = CounterOf(view, "now_authority_days_left");
      authority != intermediate) {
    ExamineDaysLeft(diagnosis, authority,
                    fmt::format("the CA certificate that signed {}'s certificate", name),
                    {"start a CA rotation with '{}' on the directory that holds ca.key; it prints "
                     "the next steps",
                     Command("eddyctl cert rotate --authority add --dir DIR")});
  }
  if (CounterOf(view, "now_certificate_renewal_refused").value_or(0) > 0) {
    diagnosis->Problem(
        fmt::format("{} refused its new certificate files and still uses the previous ones", name),
        "the node's log says what is wrong; fix the files before the node restarts, because it "
        "loads them at startup");
  }
}

}  // namespace

void ExamineAccess(Diagnosis* diagnosis, std::string& good) {
  std::vector<std::string> to_clients;
  std::vector<std::string> to_peers;
  std::vector<std::string> open_on_purpose;
  for (const NodeFacts& node : diagnosis->nodes()) {
    ExamineCertificates(diagnosis, node.view);
    const bool clients = CounterOf(node.view, "now_open_to_clients").value_or(0) > 0;
    const bool peers = CounterOf(node.view, "now_open_to_peers").value_or(0) > 0;
    if ((clients || peers) && IsMeant(node)) {
      open_on_purpose.push_back(node.view.member.name);
      continue;
    }
    if (clients) to_clients.push_back(node.view.member.name);
    if (peers) to_peers.push_back(node.view.member.name);
  }
  constexpr std::string_view kMeant =
      "; or, on a trusted network, set insecure = true in [listeners]";
  const Command create("eddyctl user set admin on allkeys allchannels allcommands --new-password");
  const Command close("eddyctl user set default off");
  if (!to_clients.empty()) {
    diagnosis->Warning(
        fmt::format("anyone who can reach {} can read and change everything without a login",
                    fmt::join(to_clients, ", ")),
        {"create an administrator with '{}', then log in as admin and run '{}'{}", create, close,
         kMeant});
  }
  if (!to_peers.empty()) {
    diagnosis->Warning(fmt::format("anyone who can reach the peer port of {} can act as a node",
                                   fmt::join(to_peers, ", ")),
                       {"create certificates with '{}' and '{}', and set peers = \"require\" in "
                        "[tls] (see docs/operate/security.md){}",
                        Command("eddyctl cert ca"), Command("eddyctl cert node NAME"), kMeant});
  }
  if (const size_t meant = ring::CountMachines(open_on_purpose); meant > 0) {
    good = fmt::format(
        "{} node{} unauthenticated connections, as configured (insecure = true). To require a "
        "login, create an administrator with '{}', then log in as admin and run '{}'. "
        "docs/operate/security.md also covers the peer port",
        meant, meant == 1 ? " accepts" : "s accept", create.text(), close.text());
  }
}

}  // namespace eddy::insight

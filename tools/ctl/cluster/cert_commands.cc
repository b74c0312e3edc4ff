// cert ca, node, client: the certificates of a cluster, as files on this machine.
#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "tools/ctl/command.h"
#include "wire/tls/issue.h"

namespace eddy::tools {

namespace {

constexpr int kAuthorityDays = 3650;
constexpr int kCertificateDays = 365;

struct CertOptions {
  std::string name;
  std::string folder = ".";
  std::string cluster = "eddy";
  std::vector<std::string> hosts;
  uint32_t days = kCertificateDays;
};

// Never over one that there is: it would be lost.
Status WriteNew(const std::string& path, const std::string& text, mode_t mode) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  const bool written = fd >= 0 && ::fchmod(fd, mode) == 0 &&
                       ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (written) return {};
  return Fail(error == EEXIST ? Code::kConflict : Code::kIo,
              error == EEXIST
                  ? fmt::format("{} already exists: move it away, or use another --dir", path)
                  : fmt::format("{} cannot be written: {}", path, std::strerror(error)));
}

// Empty if a client can match `host` with the address that it dials.
std::string WhyNoHost(const std::string& host) {
  in6_addr address{};
  const bool is_name = !host.empty() && std::ranges::all_of(host, [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("-_.*").contains(static_cast<char>(c));
  });
  if (is_name || inet_pton(AF_INET6, host.c_str(), &address) == 1) return {};
  return fmt::format(
      "{} is not a host name or an IP address: leave out any port, brackets and scheme",
      Quoted(host));
}

std::string ReadAll(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

ExitCode Save(const Output& output, const std::string& base, const tls::Issued& issued,
              const std::string& advice) {
  for (const auto& [path, text, mode] :
       {std::tuple(base + ".key", issued.key, 0600U), {base + ".crt", issued.certificate, 0644U}}) {
    if (Status ok = WriteNew(path, text, mode); !ok) return output.Fail(ok.error());
  }
  if (output.json()) {
    output.Json({{"certificate", base + ".crt"}, {"key", base + ".key"}});
  } else {
    output.Line(fmt::format("{0}.crt and {0}.key", base));
    output.Note(advice);
  }
  return ExitCode::kOk;
}

ExitCode MakeAuthority(const GlobalOptions& global, const CertOptions& options) {
  const auto made = tls::NewAuthority(options.cluster, kAuthorityDays);
  if (!made) return global.output.Fail(made.error());
  std::error_code ignored;  // Save reports a directory that is still missing
  std::filesystem::create_directories(options.folder, ignored);
  return Save(global.output, options.folder + "/ca", *made,
              "Keep ca.key secret and off the nodes: anyone who has it can create a node "
              "certificate. Copy ca.crt to every node and client.");
}

ExitCode MakeCertificate(const GlobalOptions& global, const CertOptions& options, bool node) {
  const Output& output = global.output;
  const std::string ca = options.folder + "/ca";
  const tls::Issued authority{.certificate = ReadAll(ca + ".crt"), .key = ReadAll(ca + ".key")};
  if (authority.key.empty()) {
    return output.Fail(
        {Code::kInvalidArgument,
         fmt::format("{}.key does not exist; to create a CA: eddyctl cert ca --dir {}", ca,
                     ShellQuoted(options.folder))});
  }
  tls::Subject subject{.name = options.name, .uri = {}, .hosts = options.hosts, .serves = node};
  if (node) {
    subject.uri = tls::NodeUri(options.cluster, options.name);
    if (subject.hosts.empty()) subject.hosts = {options.name};
  }
  const auto made = tls::Issue(authority, subject, static_cast<int>(options.days));
  if (!made) return output.Fail(made.error());
  return Save(output, options.folder + "/" + options.name, *made,
              node ? "Set them as certificate and key under [tls] in that node's configuration, "
                     "and ca.crt as ca."
                   : "A client that presents this certificate is logged in as the user of that "
                     "name: 'eddyctl --cert', 'curl --cert --key'.");
}

}  // namespace

void AddCertCommands(Verb app) {
  const Verb cert = app.Add("cert", "Create and renew TLS certificates");
  cert.RequirePart();
  const auto add = [&](const std::string& name, const std::string& about, auto run) {
    const Verb verb = cert.Add(name, about);
    const auto options = std::make_shared<CertOptions>();
    if (name != "ca") {
      verb.Take("NAME", &options->name, name == "node" ? "The node's name" : "The client's name")
          .Required();
      verb.Take("--days", &options->days, "Validity in days [365]").Within(1, 3650).Value("DAYS");
    }
    if (name == "node") {
      verb.Take("--host", &options->hosts,
                "Host name or IP address at which the node is reached [NAME]; may be repeated")
          .List()
          .Check(WhyNoHost)
          .Value("HOST");
    }
    if (name != "client") {
      verb.Take("--of", &options->cluster, "The cluster's name [eddy]").Value("CLUSTER");
    }
    verb.Take("--dir", &options->folder, "Directory of ca.crt, ca.key and the new files [.]")
        .Value("DIR");
    verb.Does([options, run](const GlobalOptions& global) { return run(global, *options); });
  };
  add("ca", "Create the certificate authority (CA) that signs all other certificates",
      MakeAuthority);
  add("node", "Issue a node certificate",
      [](const GlobalOptions& global, const CertOptions& options) {
        return MakeCertificate(global, options, true);
      });
  add("client", "Issue a client certificate",
      [](const GlobalOptions& global, const CertOptions& options) {
        return MakeCertificate(global, options, false);
      });
  AddRotateCommand(cert);
}

}  // namespace eddy::tools

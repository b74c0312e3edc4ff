// AWS's shared config and credentials files, and the way to log in that they and the AWS_*
// variables describe, by the rules of botocore, which AWS's CLI uses. Reads those two files, and
// sends nothing. Errors never repeat a secret.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"

namespace eddy::tools {

// Returns the value of an environment variable, or nothing if it is unset.
using EnvironmentLookup = std::function<std::string(const char* name)>;

struct AwsCredentials {
  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};  // may be empty
  std::optional<std::chrono::system_clock::time_point> expires_at = {};

  // kInvalidArgument if a key is missing, or cannot be sent in a header.
  [[nodiscard]] Status Check() const;
  friend bool operator==(const AwsCredentials&, const AwsCredentials&) = default;
};

struct AwsLogin {
  struct Role {
    std::string arn;
    std::string session_name = {};
    std::string token_file = {};  // of a web identity, which needs no other credentials
    std::string external_id = {};
    std::string duration_seconds = {};
  };

  AwsCredentials keys = {};
  std::vector<std::string> process =
      {};                        // a program that prints the keys instead, and its arguments
  std::vector<Role> roles = {};  // each is assumed with the credentials of the step before
};

class AwsProfile {
 public:
  // An empty `name` means $AWS_DEFAULT_PROFILE, $AWS_PROFILE, or else "default", which need not
  // exist.
  [[nodiscard]] static Result<AwsProfile> Load(const std::string& name,
                                               const EnvironmentLookup& environment);

  // Empty if it is not set. A nested setting is named like "s3.addressing_style".
  std::string Get(const std::string& setting) const { return In("profile " + name_, setting); }
  // For "s3" or "sts"; empty if the profile names none.
  std::string EndpointOf(const std::string& service) const;
  // As in AWS's tools, the variables come first unless Load was given a name.
  [[nodiscard]] Result<AwsLogin> Login(const EnvironmentLookup& environment) const;
  // Sentences about the settings and files that have no effect.
  std::vector<std::string> Warnings(const EnvironmentLookup& environment) const;

 private:
  using Section = std::map<std::string, std::string>;
  struct File {
    std::string path;
    std::string problem = {};                      // why it could not be opened
    bool is_missed = false;                        // it has a problem, and a variable names it
    std::map<std::string, Section> sections = {};  // as the config file names them

    std::string In(const std::string& section, const std::string& setting) const;
  };

  static Result<File> ReadFile(const EnvironmentLookup& environment, bool is_config);
  // The credentials file overrides the config file.
  std::string In(const std::string& section, const std::string& setting) const;
  bool Has(const std::string& profile) const;
  std::string SayFiles() const;
  // Of a profile that takes no role from another one. `environment` may override its web identity.
  Result<AwsLogin> OwnLogin(const std::string& profile, const EnvironmentLookup& environment) const;
  // Of a profile with a role_arn. `visited` are the profiles that have led to it.
  Result<AwsLogin> RoleLogin(const std::string& profile, const EnvironmentLookup& environment,
                             std::vector<std::string> visited) const;
  bool TakesRoleFromSource(const std::string& profile) const;

  std::string name_;
  bool is_explicit_ = false;
  File config_;
  File credentials_;
};

}  // namespace eddy::tools

// If-Match and If-None-Match (RFC 9110, 13.1): whether a request is done depends on which version
// of the value is there (model/types/version.h), which an ETag names. Of a read the door judges; a
// write goes to the key's first owner with its conditions, as model/types/commands/conditional.cc
// has them. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

class HttpConditions {
 public:
  // kInvalidArgument for what is no list of tags.
  static Result<HttpConditions> Of(const HttpRequest& request);

  // The same from versions without quotes, or "*".
  static Result<HttpConditions> OfVersions(std::optional<std::string> match,
                                           std::optional<std::string> none_match);

  bool empty() const { return !match_ && !none_match_; }
  // In words of EDDY.PUTIF and EDDY.DELIF.
  std::vector<std::string> Words() const;
  // The versions of If-None-Match, or "*".
  std::vector<std::string> KnownVersions() const;
  // The status in place of a read's own: 304 or 412; nullopt: it is shown.
  std::optional<int> Judge(std::string_view version) const;

 private:
  // Versions with commas, or "*".
  std::optional<std::string> match_;
  std::optional<std::string> none_match_;
};

}  // namespace eddy::server

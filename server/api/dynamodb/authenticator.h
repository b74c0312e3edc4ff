// Finds out whose a request is, without parsing its body. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "server/api/dynamodb/request.h"
#include "server/api/dynamodb/requests/api_error.h"
#include "server/auth/authority.h"

namespace eddy::dynamodb {

// Borrows from the request.
struct Identity {
  std::string user;
  std::string_view access_key = {};  // known or not; empty: the request is not signed
  std::string_view region = {};
};

// The id of the access key that the request claims to be signed with; empty if it is not signed.
std::string_view AccessKeyIn(const Request& request);

class Authenticator {
 public:
  static constexpr std::chrono::minutes kSkewMax{15};

  // `authority` outlives it; null: everybody is the user `default`.
  explicit Authenticator(server::Authority* authority) : authority_(authority) {}

  // A request that names a known access key must have its signature, even where anonymous clients
  // are allowed. The user that it returns is logged in.
  Checked<Identity> Authenticate(const Request& request, WallTime now);

 private:
  // Deriving it takes longer than checking a signature.
  struct DerivedKey {
    std::string secret;
    std::string scope;
    std::string key;
  };
  static constexpr size_t kDerivedKeysMax = 4096;

  const std::string& SigningKeyOf(std::string_view id, std::string_view secret,
                                  std::string_view scope);

  server::Authority* const authority_;
  std::map<std::string, DerivedKey, std::less<>> derived_;  // by the access key's id
};

}  // namespace eddy::dynamodb

// Asks a running Redis or Valkey, in the second version of its protocol. Commands may be sent one
// after the other, and their replies taken in that order. One thread.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/socket.h"
#include "tools/migrate/source.h"
#include "wire/tls/context.h"

namespace eddy::tools {

struct RedisReply {
  enum class Kind : uint8_t { kNothing, kText, kNumber, kArray, kError };

  Kind kind = Kind::kNothing;
  std::string text;
  uint64_t bytes = 0;  // of the text, also of one that was longer than is kept, and is not here
  int64_t number = 0;
  std::vector<RedisReply> elements;
};

// The code of each library in a reply to FUNCTION LIST WITHCODE.
std::vector<std::string> LibrariesInFunctionList(const RedisReply& reply);

struct RedisLogin {
  std::string user;  // empty for the default user
  std::string password;

  friend bool operator==(const RedisLogin&, const RedisLogin&) = default;
};

struct RedisAccess {
  // Tried in this order until the server accepts one; empty to send no AUTH.
  std::vector<RedisLogin> logins = {};
  std::shared_ptr<const tls::Context> tls = {};  // null without TLS
  // A name that the certificate may carry instead of the host's: cluster nodes announce addresses,
  // while their certificates often have only the name by which the cluster is known.
  std::string tls_name = {};
  Wait wait = {};
  std::string preamble = {};  // of wire/port_switch.h, for the native port of an Eddy node
};

class RedisClient {
 public:
  // Longer texts are read and forgotten.
  static constexpr uint64_t kTextBytesMax = 512 * 1024 * 1024;

  // Connects and logs in. No error repeats a password.
  [[nodiscard]] static Result<std::shared_ptr<RedisClient>> Open(const client::Address& address,
                                                                 const RedisAccess& access);
  RedisClient(client::Address address, std::unique_ptr<Socket> socket)
      : address_(std::move(address)), socket_(std::move(socket)) {}

  // Sent with the next reply that is taken, or before.
  void Send(std::initializer_list<std::string_view> words);
  // What the server refuses is kDenied or kInvalidArgument, in its own words.
  [[nodiscard]] Result<RedisReply> Take();
  [[nodiscard]] Result<RedisReply> Ask(std::initializer_list<std::string_view> words);

  // Like Take, but the server's refusal is a reply of kind kError.
  [[nodiscard]] Result<RedisReply> TakeAny();
  // What Take returns for such a reply.
  Error ErrorOf(const RedisReply& refusal) const;

  // Both require that no reply is outstanding.
  [[nodiscard]] Status Select(uint64_t database);
  bool IsUsable() const { return socket_->IsUsable(); }

  const client::Address& address() const { return address_; }
  const std::string& name() const { return socket_->name(); }

 private:
  [[nodiscard]] Status LogIn(const std::vector<RedisLogin>& logins);
  [[nodiscard]] Result<RedisReply> TakeReply(int depth);

  const client::Address address_;
  const std::unique_ptr<Socket> socket_;
  std::string out_;
  uint64_t database_ = 0;
};

}  // namespace eddy::tools

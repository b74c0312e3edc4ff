// Resolves host names on threads of their own, so that a silent name server delays only the
// connections that need its answer. A name keeps its last good addresses. Any thread.
#pragma once

#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/status.h"
#include "client/address.h"
#include "client/dialer.h"

namespace eddy::client {

class NameLookup {
 public:
  // The lookup cannot be cancelled, so its thread keeps the object alive. If no thread can start
  // and there is no `last_good`, this call does the lookup, so that such a process can connect.
  static std::shared_ptr<const NameLookup> Start(const Address& address,
                                                 std::optional<Dialer> last_good = std::nullopt);
  explicit NameLookup(std::optional<Dialer> last_good);
  ~NameLookup();
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;

  // Becomes readable when the lookup is done.
  int fd() const { return fd_; }
  bool done() const;
  // Requires done(). The last good addresses if the lookup has failed, or else Dialer's error.
  const Result<Dialer>& result() const { return result_.get(); }
  const std::optional<Dialer>& last_good() const { return last_good_; }

 private:
  friend class NameLookups;

  void Run(const Address& address, const char* error_suffix);

  const std::optional<Dialer> last_good_;
  const int fd_;
  std::promise<Result<Dialer>> promise_;
  const std::shared_future<Result<Dialer>> result_ = promise_.get_future();
};

// The lookups of one client: one at a time for each address.
class NameLookups {
 public:
  std::shared_ptr<const NameLookup> StartOrJoin(const Address& address);

 private:
  static constexpr size_t kNamesMax = 4096;  // beyond, it forgets all

  struct Name {
    std::weak_ptr<const NameLookup> running;
    std::shared_future<Result<Dialer>> last;
  };

  std::mutex mutex_;
  std::map<std::string, Name> names_;
};

}  // namespace eddy::client

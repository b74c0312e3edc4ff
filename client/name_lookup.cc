#include "client/name_lookup.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <chrono>
#include <system_error>
#include <thread>
#include <utility>

namespace eddy::client {

NameLookup::NameLookup(std::optional<Dialer> last_good)
    : last_good_(std::move(last_good)), fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

NameLookup::~NameLookup() {
  if (fd_ >= 0) ::close(fd_);
}

std::shared_ptr<const NameLookup> NameLookup::Start(const Address& address,
                                                    std::optional<Dialer> last_good) {
  auto lookup = std::make_shared<NameLookup>(std::move(last_good));
  // A process that is out of descriptors or threads waits only if it has no address at all.
  const auto finish_here = [&] {
    if (!lookup->last_good_) {
      return lookup->Run(address,
                         "; the lookup blocked the caller, because the process is out of threads "
                         "or file descriptors");
    }
    lookup->promise_.set_value(*lookup->last_good_);
    ::eventfd_write(lookup->fd_, 1);
  };
  if (lookup->fd_ < 0) {
    finish_here();
    return lookup;
  }
  try {
    std::thread(&NameLookup::Run, lookup, address, "").detach();
  } catch (const std::system_error&) {
    finish_here();
  }
  return lookup;
}

void NameLookup::Run(const Address& address, const char* error_suffix) {
  Dialer dialer;
  if (const Status found = dialer.Resolve(address)) {
    promise_.set_value(std::move(dialer));
  } else if (last_good_) {
    promise_.set_value(*last_good_);
  } else {
    promise_.set_value(Fail(found.error().code, found.error().text + error_suffix));
  }
  ::eventfd_write(fd_, 1);
}

bool NameLookup::done() const {
  return result_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

std::shared_ptr<const NameLookup> NameLookups::StartOrJoin(const Address& address) {
  const std::scoped_lock lock(mutex_);
  if (names_.size() >= kNamesMax) names_.clear();
  Name& name = names_[ToString(address)];
  if (auto running = name.running.lock(); running != nullptr && !running->done()) return running;
  const bool is_known = name.last.valid() && name.last.get().has_value();
  auto lookup =
      NameLookup::Start(address, is_known ? std::optional(*name.last.get()) : std::nullopt);
  name = {.running = lookup, .last = lookup->result_};
  return lookup;
}

}  // namespace eddy::client

// The thread that talks to the nodes for all threads of a program.
//
//   any thread ──Submit──▶ calls that wait ──▶ the client's thread: client::Client ──▶ callbacks
//
// Submit takes a call when there is room and wakes the thread. How many are under way at once is
// bounded, those that wait included; a callback's own are let through, since their thread is the
// one that makes room.
//
// A forked child has no such thread, and must touch neither the locks nor the sockets and request
// ids of its parent. So its first call makes a successor of the client, which serves that process.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "client/connection.h"
#include "client/library/options.h"
#include "client/library/reply.h"
#include "client/library/request.h"
#include "wire/tls/context.h"

struct eddy_client {
 public:
  using Done = std::move_only_function<void(std::unique_ptr<eddy_reply>)>;

  explicit eddy_client(eddy_options options);
  ~eddy_client();
  eddy_client(const eddy_client&) = delete;
  eddy_client& operator=(const eddy_client&) = delete;

  // The client that serves the calling process. Submit, Execute and Drain are for that one only.
  eddy_client& OfThisProcess();

  // `done` is called once, on the client's thread.
  void Submit(std::unique_ptr<eddy_request> request, Done done);
  std::unique_ptr<eddy_reply> Execute(std::unique_ptr<eddy_request> request);
  void Drain();
  // For who talks to the nodes on the caller's thread; or what is wrong with the options.
  eddy::Result<eddy::client::ClientOptions> Access() const;
  // The end of `client`: at once when all is answered, or once it is, if this is its own thread.
  static void Close(eddy_client* client);

 private:
  struct Call {
    std::unique_ptr<eddy_request> request;
    Done done;
    eddy::client::TimePoint deadline;
    size_t bytes = 0;
  };

  // With the options of a client of an earlier process, whose TLS context it borrows.
  explicit eddy_client(const eddy_client* inherited);

  void StartThread();
  // This client, or the last of its successors.
  eddy_client* Latest();
  void Run();
  // Takes what waits; false: nothing does, and nothing will.
  bool TakeWaiting(std::vector<Call>* calls);
  void Start(Call call);
  // First as a look at the key: a node refuses a command that is none, and has done nothing.
  void StartCommand(Call call);
  void Finish(Call& call, std::unique_ptr<eddy_reply> reply);
  void Wake();
  bool IsOwnThread() const { return std::this_thread::get_id() == thread_.get_id(); }

  const pid_t process_ = ::getpid();
  std::atomic<eddy_client*> successor_ = nullptr;  // set in a forked child only
  const size_t in_flight_max_;
  std::optional<eddy::Error> wrong_;  // with the options: the answer to all calls
  std::unique_ptr<eddy::tls::Context> tls_;
  eddy::client::ClientOptions options_;
  int wakes_ = -1;  // an eventfd

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::vector<Call> waiting_;
  size_t in_flight_ = 0;  // from Submit to the end of the callback
  size_t in_flight_bytes_ = 0;
  bool closing_ = false;

  // The thread's own.
  std::optional<eddy::client::Client> client_;
  // Commands that change their key, as the nodes have shown.
  std::set<std::string, std::less<>> changing_;
  bool deletes_itself_ = false;

  std::thread thread_;  // last: it uses all the others
};

// How the clients of tables wait, and call the nodes. Clients are coroutines, which go on only from
// events of their own, never from inside a node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/tables/sim_tables.h"
#include "tests/simulator/world.h"

namespace eddy::sim {

class TableCalls {
 public:
  template <class T>
  using Request = std::function<server::Task<Result<T>>(server::TableService*)>;
  template <class T>
  using TableRequest =
      std::function<server::Task<Result<T>>(server::TableService*, const server::TableRef&)>;

  // Borrows the world and the nodes.
  TableCalls(World* world, const std::vector<std::unique_ptr<SimNode>>* nodes, Random random)
      : world_(*world), nodes_(*nodes), random_(random) {}

  // kTableCall and kTableStep.
  void OnEvent(const Event& event) { steps_.extract(event.argument).mapped()(); }
  void LoseReplies(bool lose) { loses_replies_ = lose; }
  // After this call, clients wait for each reply instead of giving up on some calls early.
  void BePatient() { is_patient_ = true; }

  server::Future<bool> Sleep(Duration length);

  // Sends it to a random node. kUnavailable: that took no request. kUnknownOutcome: the reply was
  // lost, or took too long. `ended` is called when the request no longer runs there.
  template <class T>
  server::Future<Result<T>> CallProcess(std::function<server::Task<Result<T>>(SimTables*)> request,
                                        std::function<void()> ended) {
    const server::Future<Result<T>> future;
    const auto reply = future.Callback();
    const auto run = [this, request = std::move(request), reply](SimTables* process) {
      return Answer<T>(request(process), reply);
    };
    Send({run, std::move(ended)},
         [reply](Error error) { reply(std::unexpected(std::move(error))); });
    return future;
  }
  template <class T>
  server::Future<Result<T>> Call(Request<T> request, std::function<void()> ended = [] {}) {
    return CallProcess<T>(
        [request = std::move(request)](SimTables* process) { return request(&process->service()); },
        std::move(ended));
  }

  // With the table as that node knows it.
  template <class T>
  server::Future<Result<T>> Call(
      std::string_view table, TableRequest<T> request, std::function<void()> ended = [] {}) {
    const auto find = [table, request = std::move(request)](server::TableService* service) {
      const server::TableRef known = service->catalogue().Find(table);
      return known != nullptr ? request(service, known) : NotFound<T>();
    };
    return Call<T>(find, std::move(ended));
  }

  template <class T>
  static server::Task<Result<T>> NotFound() {
    co_return Fail(Code::kConflict, "the node knows no such table or index");
  }

 private:
  static constexpr Duration kWayMax{200};  // between a client and a node

  template <class T>
  server::Task<bool> Answer(server::Task<Result<T>> task, std::function<void(Result<T>)> reply) {
    const Result<T> result = co_await task;
    if (!loses_replies_ || random_.Chance(2, 3)) After(DrawWay(), std::bind_front(reply, result));
    co_return true;
  }
  // `fail` is called in any case, and the first reply counts.
  void Send(SimTables::Call call, const std::function<void(Error)>& fail);
  Duration DrawWay() { return Duration(random_.Between(20, kWayMax.count())); }
  void After(Duration length, std::function<void()> step,
             Event::Kind kind = Event::Kind::kTableStep, NodeIndex node = {});

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  Random random_;

  std::map<uint64_t, std::function<void()>> steps_;
  uint64_t next_step_ = 0;
  bool loses_replies_ = false;
  bool is_patient_ = false;
};

}  // namespace eddy::sim

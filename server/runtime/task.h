// Coroutines for work that takes several requests to the node, so that it reads from top to bottom.
// A coroutine runs from its call until it first has to wait, so tasks that are called one after the
// other and awaited afterwards run side by side. A result that is already there is taken without
// suspending, so a loop over such results does not grow the stack. One thread only.
//
// A waiting coroutine lives as long as its owner: the Task that it returned or, if it is Detached,
// the callbacks that can resume it. Destroying the owner cancels the coroutine, which destroys its
// variables. What it awaits must be destroyed with it, so that late callbacks do nothing.
//
// g++ 12 destroys some temporaries of a co_await expression twice. So await only a variable, or a
// call whose arguments are variables: no braces, lambdas or conditional operators.
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>

namespace eddy::server {

// Returned by a coroutine that outlives its caller and has no result. It awaits only futures.
struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::abort(); }
  };
  using Handle = std::coroutine_handle<promise_type>;
};

template <class T>
class [[nodiscard]] Task {
 public:
  struct promise_type {
    struct ResumeWaiter : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> ended) noexcept {
        return ended.promise().waiter;
      }
    };

    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_never initial_suspend() { return {}; }
    ResumeWaiter final_suspend() noexcept { return {}; }
    void return_value(T value) { result.emplace(std::move(value)); }
    void unhandled_exception() { std::abort(); }

    std::optional<T> result = {};
    std::coroutine_handle<> waiter = std::noop_coroutine();

    // Or the compiler would initialize an aggregate with the coroutine's arguments.
    promise_type() = default;
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&& other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool done() const { return handle_.done(); }
  // Requires done().
  T& result() const { return *handle_.promise().result; }

  // A task is awaited once.
  auto operator co_await() const { return Awaiter{handle_}; }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  struct Awaiter {
    bool await_ready() const { return task.done(); }
    void await_suspend(std::coroutine_handle<> waiter) const { task.promise().waiter = waiter; }
    void await_suspend(Detached::Handle) const = delete;  // nothing would own the waiter
    T await_resume() const { return *std::move(task.promise().result); }

    Handle task;
  };

  explicit Task(Handle handle) : handle_(handle) {}

  Handle handle_;
};

// A value that a callback brings. The callback may be called at once, or after the future is gone.
// Of several calls the first counts.
template <class T>
class [[nodiscard]] Future {
 public:
  // A copyable function of a T.
  auto Callback() const { return Resolver(state_); }

  // A future is awaited once.
  auto operator co_await() const { return Awaiter{state_.get()}; }

 private:
  struct State {
    void CancelWaiterIfUnowned() {
      if (waiter && is_detached && callbacks == 0) std::exchange(waiter, {}).destroy();
    }

    std::optional<T> value;
    std::coroutine_handle<> waiter;
    bool is_detached = false;  // the waiter
    size_t callbacks = 0;
  };

  class Resolver {
   public:
    explicit Resolver(const std::shared_ptr<State>& state) : weak_(state) {
      if (state != nullptr) ++state->callbacks;
    }
    Resolver(const Resolver& other) : Resolver(other.weak_.lock()) {}
    Resolver(Resolver&&) noexcept = default;
    ~Resolver() {
      const std::shared_ptr<State> state = weak_.lock();
      if (state == nullptr) return;
      --state->callbacks;
      state->CancelWaiterIfUnowned();
    }

    void operator()(T value) const {
      const std::shared_ptr<State> state = weak_.lock();
      if (state == nullptr || state->value) return;
      state->value.emplace(std::move(value));
      if (state->waiter) std::exchange(state->waiter, {}).resume();
    }

   private:
    std::weak_ptr<State> weak_;
  };

  struct Awaiter {
    bool await_ready() const { return state->value.has_value(); }
    void await_suspend(std::coroutine_handle<> waiter) const { state->waiter = waiter; }
    void await_suspend(Detached::Handle waiter) const {
      state->waiter = waiter;
      state->is_detached = true;
      state->CancelWaiterIfUnowned();  // may destroy this awaiter and the state
    }
    T await_resume() const { return *std::move(state->value); }

    State* state;
  };

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace eddy::server

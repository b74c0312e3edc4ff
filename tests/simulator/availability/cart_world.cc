#include "tests/simulator/availability/cart_world.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "tests/simulator/availability/availability.h"
#include "tests/simulator/availability/cart.h"
#include "tests/simulator/machines.h"

namespace eddy::sim {

namespace {

constexpr Duration kCartStep = std::chrono::milliseconds(100);
constexpr Duration kCartsChecked = std::chrono::seconds(4);
// Clients go on while hints arrive and leaders change.
constexpr Duration kCartsHealing = std::chrono::seconds(3);
constexpr Duration kCartStageMax = std::chrono::seconds(90);
constexpr size_t kCarts = 24;
constexpr int kCartSplits = 2;

Plan DrawCartPlan(const PlanOptions& options) {
  using std::chrono::microseconds;
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  Random random(options.seed ^ 0x63'6172'7473);
  Plan plan;
  plan.seed = options.seed;
  const auto nodes = static_cast<uint32_t>(random.Between(3, random.Chance(1, 4) ? 12 : 6));
  plan.founders = plan.nodes =
      std::clamp<uint32_t>(options.nodes.value_or(nodes), 3, ring::kWalkMax);
  plan.zones = random.Chance(1, 3) ? 3 : 1;
  plan.partition_bits = plan.node.partition_bits = 4;
  plan.node.anti_entropy_period = seconds(random.Between(4, 20));
  plan.node.reap_after = random.Chance(1, 2) ? seconds(2) : Duration{};
  plan.node.scrub_period = Duration{};
  plan.node.chunks.elements = random.Chance(1, 2) ? 4 : 128;
  const auto r = static_cast<uint8_t>(random.Between(2, 3));
  const auto w = static_cast<uint8_t>(random.Chance(1, 4) ? 1 : 2);
  plan.buckets = {{std::string(Cart::kSiblingBucket), {.r = r, .w = w}},
                  {std::string(Cart::kCollectionBucket),
                   {.r = r, .w = w, .conflict = node::Conflict::kLastWriter}}};
  plan.network.delay = {microseconds(50), microseconds(random.Between(100, 5'000))};
  plan.network.stall_before_reset = {seconds(1), seconds(3)};
  plan.network.reconnect = {milliseconds(50), milliseconds(500)};
  plan.disk.sync = {microseconds(100), microseconds(random.Between(200, 4'000))};
  plan.disk.turn.most = microseconds(50);
  plan.disk.fetch = {microseconds(80), milliseconds(1)};
  plan.views.most = milliseconds(1);
  plan.codec = random.Chance(1, 2);
  return plan;
}

wire::EditAction CartEdit(const Cart::Words& words) {
  return {PackWords(std::vector<std::string_view>(words.begin(), words.end()))};
}

class CartWorld final : public Machines {
 public:
  explicit CartWorld(const RunOptions& options)
      : Machines(DrawCartPlan(options.plan), options.bug, options.listener),
        side_of_(plan_.nodes),
        is_waiting_(plan_.nodes) {
    for (size_t i = 0; i < kCarts; ++i) carts_.emplace_back(fmt::format("cart{}", i), &random_);
  }

  Report Run() {
    for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
      CHECK(At(node).Start());
      network_->ProcessUp(node);
    }
    RunUntil("start", [this] { return IsHealed(); });
    for (const Cart& cart : carts_) Prepare(cart, cart.Preparation());
    RunUntil("prepare the carts", [this] { return requests_.empty() && IsHealed(); });
    RunFor(std::chrono::seconds(1), false);
    for (int split = 0; split < kCartSplits; ++split) {
      SetSplit(true);
      RunFor(Availability::kSettleMax, true);
      is_checking_ = true;
      RunFor(kCartsChecked, true);
      RunUntil("answer", [this] { return requests_.empty(); });
      is_checking_ = false;
      SetSplit(false);
      RunFor(kCartsHealing, true);
      RunUntil("heal", [this] { return requests_.empty() && IsHealed(); });
      for (const Cart& cart : carts_) CheckCart(cart);
      RunUntil("show the carts", [this] { return requests_.empty(); });
    }
    world_.rules.ChecksData("carts keep the additions of every side");
    report_.counters.merge(world_.rules.Counters());
    report_.seed = plan_.seed;
    report_.trace_hash = world_.trace.hash();
    report_.simulated = world_.now.time_since_epoch();
    report_.nodes = plan_.nodes;
    report_.messages = network_->delivered();
    for (const auto& node : nodes_) {
      for (const wire::Counter& counter : node->Counters()) {
        report_.counters[counter.name] += counter.value;
      }
    }
    return report_;
  }

  void Answered(NodeIndex at, uint64_t ticket, wire::ClientReply reply) override {
    world_.trace.Mix(reply);
    world_.trace.Tell(world_.now, "n{} answers #{}: {}", at.value, ticket, Describe(reply));
    // The node is still at work, and takes the next request only afterwards.
    requests_.at(ticket).reply = std::move(reply);
    world_.Schedule({}, {.kind = Event::Kind::kClient, .node = at, .peer = {}, .argument = ticket});
  }
  void Applied(NodeIndex /*at*/, const AppliedWrite& /*write*/) override {}
  void Reaped(NodeIndex /*at*/, std::string_view /*key*/, std::string_view /*record*/) override {}
  void Learnt(NodeIndex /*at*/, const ring::LayoutHistory& /*layouts*/) override {}
  void Learnt(NodeIndex /*at*/, const cluster::Settings& /*settings*/) override {}
  void Stopped(NodeIndex /*at*/, bool /*clean*/) override {}

 private:
  using Done = std::function<void(const wire::ClientReply&)>;
  struct Request {
    Done done;
    wire::ClientReply reply = {};
  };

  void Wrong(std::string what) override {
    if (report_.violation.empty()) report_.violation = std::move(what);
  }

  void Step() {
    world_.Schedule(kCartStep, {.kind = Event::Kind::kPhase, .node = {}, .peer = {}});
    for (Event event{}; event.kind != Event::Kind::kPhase; ++report_.events) {
      if (!TakeEvent(&event) || DispatchToMachines(event)) continue;
      if (event.kind != Event::Kind::kClient) continue;
      const Request request = std::move(requests_.extract(event.argument).mapped());
      request.done(request.reply);
    }
  }

  void RunUntil(std::string_view aim, const std::function<bool()>& is_reached) {
    const VirtualTime end = world_.now + kCartStageMax;
    while (report_.violation.empty() && !is_reached()) {
      if (world_.now > end) return Wrong(fmt::format("the cluster does not {}", aim));
      Step();
    }
  }

  void RunFor(Duration length, bool has_clients) {
    for (const VirtualTime end = world_.now + length; world_.now < end && report_.violation.empty();
         Step()) {
      for (NodeIndex node; has_clients && node.value < plan_.nodes; ++node.value) {
        if (!is_waiting_[node.value] && random_.Chance(1, 3)) Shop(node);
      }
    }
  }

  bool IsHealed() const {
    return KnowEachOther() && std::ranges::all_of(nodes_, [](const auto& node) {
             return node->ready() && node->KnowsVersions() && node->operations_in_flight() == 0 &&
                    !node->HoldsHints();
           });
  }

  void SetSplit(bool on) {
    const uint64_t sides = random_.Between(2, 3);
    for (uint8_t node = 0; on && node < plan_.nodes; ++node) {
      side_of_[node] = node < sides ? node : random_.Below(sides);
      world_.trace.Tell(world_.now, "n{} is on side {}", node, side_of_[node]);
    }
    for (NodeIndex from; from.value < plan_.nodes; ++from.value) {
      for (NodeIndex to; to.value < plan_.nodes; ++to.value) {
        if (side_of_[from.value] == side_of_[to.value]) continue;
        on ? network_->Cut(from, to) : network_->Mend(from, to);
      }
    }
  }

  bool HasPrimaryOnItsSide(NodeIndex node, const Cart& cart) const {
    const ring::PartitionId partition =
        layout_.PartitionOf(ring::TokenOf(cart.bucket(), cart.key()));
    return std::ranges::any_of(layout_.PreferenceList(partition, 3), [&](ring::MemberIndex member) {
      return side_of_[IndexOf(layout_.member(member).id).value] == side_of_[node.value];
    });
  }

  template <class Action>
  void Ask(NodeIndex node, const Cart& cart, Action action, Done done,
           wire::QuorumOptions quorum = {}) {
    const uint64_t ticket = ++report_.operations;
    world_.trace.Tell(world_.now, "n{} is asked #{} about {}", node.value, ticket, cart.key());
    requests_.emplace(ticket, Request{.done = std::move(done)});
    At(node).Submit(ticket, {.id = {.client = 1, .sequence = ticket},
                             .bucket = std::string(cart.bucket()),
                             .key = cart.key(),
                             .quorum = quorum,
                             .action = std::move(action)});
  }

  void Prepare(const Cart& cart, std::vector<Cart::Words> commands) {
    if (commands.empty()) return;
    wire::EditAction first = CartEdit(commands.front());
    commands.erase(commands.begin());
    const auto next = [this, &cart, commands](const wire::ClientReply& reply) {
      if (reply.error) return Wrong("a healthy cluster answers " + reply.error->text);
      Prepare(cart, commands);
    };
    Ask({}, cart, std::move(first), next, {.w = 3});
  }

  void Shop(NodeIndex node) {
    Cart& cart = carts_[random_.Below(carts_.size())];
    const bool is_blind = is_checking_ && !HasPrimaryOnItsSide(node, cart);
    if (is_blind && cart.is_collection() && random_.Chance(1, 4)) return TryToSee(node, cart);
    const bool must_succeed = is_checking_ && std::ranges::count(side_of_, side_of_[node.value]) >=
                                                  *plan_.buckets.front().properties.w;
    const Cart::Addition addition = cart.DrawAddition(&random_);
    const auto done = [=, this, &cart](const wire::ClientReply& reply) {
      is_waiting_[node.value] = false;
      NoteAddition(&cart, addition, reply);
      if (must_succeed && reply.error) {
        Wrong(fmt::format("taken: n{} refuses {}: {}", node.value, cart.key(), reply.error->text));
      } else if (is_blind && !reply.error && !reply.no_primary) {
        Wrong(fmt::format("honest: n{} hides that {} has no primary", node.value, cart.key()));
      }
      if (must_succeed) ++report_.replies_checked;
    };
    is_waiting_[node.value] = true;
    if (cart.is_collection()) return Ask(node, cart, CartEdit(cart.CommandOf(addition)), done);
    const auto write = [=, this, &cart](const wire::ClientReply& read) {
      if (read.error) return done(read);
      Ask(node, cart,
          wire::PutAction{.value = Cart::Merge(read, addition.item), .context = read.context},
          done);
    };
    Ask(node, cart, wire::GetAction{.for_update = true}, write);
  }

  void NoteAddition(Cart* cart, const Cart::Addition& addition, const wire::ClientReply& reply) {
    const bool is_unknown = reply.error && reply.error->code == Code::kUnknownOutcome;
    ++(!reply.error ? report_.done : is_unknown ? report_.unknown : report_.not_done);
    if (!reply.error || is_unknown) cart->Note(addition, !is_unknown);
  }

  void TryToSee(NodeIndex node, const Cart& cart) {
    const auto done = [this, node, &cart](const wire::ClientReply& reply) {
      if (reply.error) return;
      Wrong(fmt::format("honest: n{} claims to know {}", node.value, cart.key()));
    };
    if (random_.Chance(1, 2)) return Ask(node, cart, CartEdit({"SREM", "old0"}), done);
    Ask(node, cart, wire::GetAction{.words = CartEdit({"TYPE"}).words}, done);
  }

  void CheckCart(const Cart& cart) {
    const auto check = [this, &cart](const wire::ClientReply& read) {
      const std::string wrong = cart.Check(
          read, kWallAtStart +
                    std::chrono::floor<std::chrono::milliseconds>(world_.now.time_since_epoch()));
      if (!wrong.empty()) Wrong(fmt::format("{} ({})", wrong, cart.key()));
    };
    const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
    Ask(node, cart, wire::GetAction{.record = true}, check, {.r = 3, .pr = 3});
  }

  std::vector<Cart> carts_;  // never resized
  std::vector<uint64_t> side_of_;
  std::vector<bool> is_waiting_;  // by node: its client
  bool is_checking_ = false;
  std::map<uint64_t, Request> requests_;  // by ticket
  Report report_;
};

}  // namespace

Report RunCartWorld(const RunOptions& options) { return CartWorld(options).Run(); }

}  // namespace eddy::sim

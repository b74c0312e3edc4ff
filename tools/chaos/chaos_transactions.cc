#include "tools/chaos/chaos_transactions.h"

#include <string>
#include <utility>

#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"

namespace eddy::tools {

namespace {

using CountSteps = std::vector<ChaosTransaction::Step>;

constexpr uint32_t kCounters = 5;
constexpr uint64_t kThinkMillisecondsMax = 100;

CountSteps DrawCountSteps(Random* random) {
  const auto one = static_cast<uint32_t>(random->Between(ChaosTransaction::kPaired, kCounters - 1));
  const auto other = static_cast<uint32_t>((one + random->Between(1, kCounters - 1)) % kCounters);
  const std::array<CountSteps, 5> shapes = {
      CountSteps{{0, true}, {1, true}}, CountSteps{{0, false}, {1, false}, {one, false}},
      CountSteps{{one, true}, {other, false}},  // two of these could be a write skew
      CountSteps{{one, true}}, CountSteps{{other, false}}};
  return shapes[random->Below(shapes.size())];
}

wire::ClientRequest RequestToCount(const CountSteps& counts) {
  std::vector<types::KeyStep> steps;
  for (const ChaosTransaction::Step& step : counts) {
    steps.push_back({ChaosTransactions::kBucket,
                     "k" + std::to_string(step.key),
                     {step.counts ? "INCR" : "GET"}});
  }
  const std::string_view alone[] = {steps[0].words[0]};
  wire::ClientRequest request{.bucket = steps[0].bucket,
                              .key = steps[0].key,
                              .action = wire::GetAction{.words = PackWords(alone)}};
  if (counts[0].counts) request.action = wire::EditAction{PackWords(alone)};
  if (steps.size() > 1) request.action = wire::EditAction{types::PackSteps(steps)};
  return request;
}

ChaosTransaction Transact(client::Client* client, const ChaosWorkloadOptions& options,
                          CountSteps steps) {
  ChaosTransaction transaction{.steps = std::move(steps), .began = Since(options.began)};
  const wire::ClientReply reply = client->Execute(RequestToCount(transaction.steps), true);
  transaction.ended = Since(options.began);
  if (reply.error) {
    const bool unknown = reply.error->code == Code::kUnknownOutcome;
    transaction.outcome =
        unknown ? ChaosOperation::Outcome::kUnknown : ChaosOperation::Outcome::kNotDone;
    return transaction;
  }
  std::vector<std::string> replies = {reply.result};
  if (transaction.steps.size() > 1)
    replies = types::ReadStepsReply(reply.result).value_or(types::StepsReply()).replies;
  // What cannot be read stays 0, and so breaks what it should have told.
  replies.resize(transaction.steps.size());
  for (size_t i = 0; i < replies.size(); ++i) {
    const auto value = types::ReplyReader(replies[i]).Next();
    if (value)
      transaction.steps[i].number = types::ParseInteger(value->text).value_or(value->number);
  }
  return transaction;
}

}  // namespace

ChaosTransactions::ChaosTransactions(const ChaosWorkloadOptions& options) {
  for (size_t i = 0; i < kClients; ++i) {
    threads_.emplace_back([this, options, i](const std::stop_token& stop) {
      Random random(options.seed * kClients + i);
      client::ClientOptions access = ClientOptionsOf(options);
      // Half of them stay with one node, on whichever side of a partition that is.
      access.ring_aware = i % 2 == 0;
      std::swap(access.nodes.front(), access.nodes[i % access.nodes.size()]);
      client::Client client(std::move(access));
      while (!stop.stop_requested()) {
        asked_[i].push_back(Transact(&client, options, DrawCountSteps(&random)));
        std::this_thread::sleep_for(std::chrono::milliseconds(random.Below(kThinkMillisecondsMax)));
      }
    });
  }
}

std::vector<ChaosTransaction> ChaosTransactions::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
  std::vector<ChaosTransaction> all;
  for (const auto& asked : asked_) all.insert(all.end(), asked.begin(), asked.end());
  return all;
}

ChaosTransaction ChaosTransactions::ReadAll(const ChaosWorkloadOptions& options) {
  client::ClientOptions access = ClientOptionsOf(options);
  // It finishes what others have left.
  access.timeout = access.attempt_timeout = std::chrono::seconds(20);
  client::Client client(std::move(access));
  CountSteps steps;
  for (uint32_t key = 0; key < kCounters; ++key) steps.push_back({key, false});
  return Transact(&client, options, std::move(steps));
}

}  // namespace eddy::tools

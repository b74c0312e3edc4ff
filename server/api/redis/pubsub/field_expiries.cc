#include "server/api/redis/pubsub/field_expiries.h"

#include <chrono>
#include <string>
#include <vector>

#include "base/text/words.h"
#include "model/types/reply.h"

namespace eddy::server {

namespace {

constexpr std::chrono::milliseconds kFieldReadMargin{100};
constexpr std::chrono::hours kFieldReadRetriedFor{1};
constexpr size_t kFieldReadsMax = 1024;
constexpr int64_t kNoSuchField = -2;  // from HPEXPIRETIME

}  // namespace

ExpiryTimers::Expiry FieldExpiries::TimerOf(Key key, std::span<const std::string_view> fields,
                                            WallTime at) {
  std::vector<std::string_view> names = {key.name};
  for (const std::string_view field : fields) names.push_back(field);
  return {{std::string(key.bucket), PackWords(names)}, at};
}

void FieldExpiries::Add(const ExpiryTimers::Expiry& timer) {
  // If the time is very near, the first read must not overtake the command.
  announced_.Add(timer, front_.now().wall + 2 * kFieldReadMargin);
}

void FieldExpiries::Tick(WallTime now) {
  // Counted here, because a read that fails at once may be due again at once.
  for (size_t begun = reads_; begun < kFieldReadsMax; ++begun) {
    auto due = announced_.TakeDue(now + kFieldReadMargin);
    if (!due) due = confirmed_.TakeDue(now - kFieldReadMargin);
    if (!due) {
      reviewed_until_ = now;
      return;
    }
    Read(*due);
  }
}

void FieldExpiries::Read(const ExpiryTimers::Expiry& expiry) {
  const auto names = UnpackWords(expiry.place.second).value_or(std::vector<std::string_view>());
  if (names.empty()) return;  // its file was damaged
  const std::string count = std::to_string(names.size() - 1);
  std::vector<std::string_view> words = {"HPEXPIRETIME", "FIELDS", count};
  for (size_t i = 1; i < names.size(); ++i) words.push_back(names[i]);
  const wire::GetAction read{.words = PackWords(words)};
  ++reads_;
  front_.Submit(
      {.bucket = expiry.place.first, .key = std::string(names[0]), .action = read},
      [this, expiry](const wire::ClientReply& reply) {
        --reads_;
        if (!reply.error) return Review(expiry, reply.result);
        // The leader may be changing, or too few replicas may be up.
        const WallTime now = front_.now().wall;
        if (reply.error->reason != Reason::kWrongType && now < expiry.at + kFieldReadRetriedFor) {
          confirmed_.Add(expiry, now + kFieldReadMargin);
        }
      });
}

void FieldExpiries::Review(const ExpiryTimers::Expiry& expiry, std::string_view reply) {
  const std::vector<std::string_view> names = *UnpackWords(expiry.place.second);
  std::vector<std::string_view> waiting = {names[0]};
  bool is_any_gone = false;
  types::ReplyReader reader(reply);
  reader.Next();
  for (size_t i = 1; i < names.size(); ++i) {
    const int64_t ms = reader.Next().value_or(types::ReplyValue()).number;
    if (ms == expiry.at.time_since_epoch().count()) waiting.push_back(names[i]);
    is_any_gone |= ms == kNoSuchField;
  }
  const WallTime now = front_.now().wall;
  if (waiting.size() > 1) {
    confirmed_.Add({{expiry.place.first, PackWords(waiting)}, expiry.at}, now);
  } else if (is_any_gone && now >= expiry.at) {
    on_expired_({expiry.place.first, names[0]}, expiry.at);
  }
}

}  // namespace eddy::server

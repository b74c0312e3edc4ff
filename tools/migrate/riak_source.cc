#include "tools/migrate/riak_source.h"

#include <utility>

#include <fmt/format.h>

#include "base/rows/row_key.h"
#include "base/text/encodings.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/migrate/riak_answer.h"
#include "tools/migrate/riak_data_types.h"
#include "tools/migrate/url.h"

namespace eddy::tools {

namespace {

constexpr uint16_t kRiakPort = 8098;
constexpr int kRiakOk = 200;
// Without it Riak ends a listing after 60 seconds. This is a week.
constexpr std::string_view kRiakListingTimeout = "timeout=604800000";
// By default Riak answers 404 as soon as two nodes lack the key, even if they are empty fallback
// nodes and the third has it.
constexpr std::string_view kRiakReadOptions = "notfound_ok=false&basic_quorum=false";

// Passes on the names in the complete objects at the front of `pending`, and removes these objects.
Status TakeRiakNames(std::string* pending, const std::string& member,
                     const std::function<Status(std::string)>& take) {
  std::string_view rest = *pending;
  while (const size_t bytes = FirstObjectBytes(rest)) {
    auto names = NamesIn(rest.substr(0, bytes), member);
    if (!names) return std::unexpected(names.error());
    rest.remove_prefix(bytes);
    for (std::string& name : *names) {
      if (Status taken = take(std::move(name)); !taken) return taken;
    }
  }
  pending->erase(0, pending->size() - rest.size());
  if (pending->size() <= HttpClient::kBodyBytesMax) return {};
  return Fail(Code::kTooLarge, fmt::format("Riak lists more than {} of names in one object",
                                           FormatBytes(HttpClient::kBodyBytesMax)));
}

}  // namespace

Result<std::unique_ptr<RiakSource>> RiakSource::Open(std::string_view url, SourceOptions options) {
  const auto parts = ParseUrl(url, kRiakPort);
  if (!parts) return std::unexpected(parts.error());
  std::unique_ptr<RiakSource> source(new RiakSource(parts->address, std::move(options)));
  std::string bucket = parts->path;
  if (const size_t slash = bucket.find('/'); slash != std::string::npos) {
    source->prefix_ = "/types/" + EncodePercent(bucket.substr(0, slash));
    bucket.erase(0, slash + 1);
  }
  const auto add = [&source](std::string name) {
    source->buckets_.push_back({.name = std::move(name)});
    return Status();
  };
  const Status listed =
      bucket.empty() ? source->List(source->prefix_ + "/buckets?buckets=true", "buckets", add)
                     : add(std::move(bucket));
  if (!listed) return std::unexpected(listed.error());
  return source;
}

Status RiakSource::List(const std::string& path, const std::string& member,
                        const std::function<Status(std::string)>& take) {
  HttpClient client(address_, options_.wait);
  const std::string target = fmt::format("{}&{}", path, kRiakListingTimeout);
  std::string pending;
  size_t incomplete_bytes = 0;
  const auto sink = [&](std::string_view piece) -> Status {
    pending += piece;
    // Searching one large object for its end after every piece would take quadratic time.
    if (pending.size() < 2 * incomplete_bytes) return {};
    Status taken = TakeRiakNames(&pending, member, take);
    incomplete_bytes = pending.size();
    return taken;
  };
  if (Status sent = client.Send(target, "application/json", sink); !sent) return sent;
  const auto answer = client.Take();
  if (!answer) return std::unexpected(answer.error());
  if (answer->status != kRiakOk) {
    return Fail(Code::kUnavailable, fmt::format("{} answers {} to GET {}",
                                                client::ToString(address_), answer->status, path));
  }
  if (Status taken = TakeRiakNames(&pending, member, take); !taken) return taken;
  // Anything but white space is an object that was cut off.
  const auto rest = NamesIn(pending, member);
  if (!rest) return std::unexpected(rest.error());
  return {};
}

Status RiakSource::Check(const std::function<void(uint64_t done)>& checked) {
  uint64_t total = 0;
  Status failed;
  for (Bucket& bucket : buckets_) {
    const Status listed =
        List(fmt::format("{}/buckets/{}/keys?keys=stream", prefix_, EncodePercent(bucket.name)),
             "keys", [&](const std::string& name) {
               ++bucket.unasked;
               checked(++total);
               return names_.Add(name);
             });
    if (listed) continue;
    if (listed.error().code == Code::kIo) return listed;
    failed = listed;
    left_out_.push_back(fmt::format("the unlisted keys of bucket {}: {}", Quoted(bucket.name),
                                    listed.error().text));
  }
  total_ = total;
  return total == 0 ? failed : Status();
}

Status RiakSource::AskForMore() {
  while (asked_.size() < kAtOnce && !buckets_.empty()) {
    Bucket& bucket = buckets_.front();
    if (bucket.unasked == 0) {
      buckets_.pop_front();
      continue;
    }
    --bucket.unasked;
    auto key = names_.Take();
    if (!key) return std::unexpected(key.error());
    if (idle_.empty()) idle_.push_back(std::make_unique<HttpClient>(address_, options_.wait));
    asked_.push_back(
        {.bucket = bucket.name, .key = *std::move(key), .client = std::move(idle_.back())});
    idle_.pop_back();
    if (Status sent = Ask(asked_.back(), ""); !sent) return sent;
  }
  return {};
}

Status RiakSource::Ask(const Asked& asked, std::string_view options) const {
  return asked.client->Send(
      fmt::format("{}/buckets/{}/keys/{}?{}{}", prefix_, EncodePercent(asked.bucket),
                  EncodePercent(asked.key), kRiakReadOptions, options),
      "multipart/mixed, */*;q=0.5");
}

Result<HttpAnswer> RiakSource::TakeObject(const Asked& asked) const {
  constexpr int kFirstFailure = 400;
  auto answer = asked.client->Take();
  if (answer ? answer->status < kFirstFailure : answer.error().code == Code::kTooLarge) {
    return answer;
  }
  // A read quorum cannot be met if only one replica has the key, but that copy is all there is.
  if (const Status sent = Ask(asked, answer ? "&r=1" : ""); !sent) {
    return std::unexpected(sent.error());
  }
  auto again = asked.client->Take();
  // The first read may have found a tombstone and caused Riak to remove it.
  return answer && again && again->status == answer->status ? answer : again;
}

Result<std::vector<Entry::Value>> RiakSource::ReadDataType(const Asked& asked) {
  // The default bucket type has only the counters of Riak 1.4.
  const bool is_old_counter = prefix_.empty() || prefix_ == "/types/default";
  const std::string path = fmt::format(
      "{}/buckets/{}/{}/{}?{}", is_old_counter ? "" : prefix_, EncodePercent(asked.bucket),
      is_old_counter ? "counters" : "datatypes", EncodePercent(asked.key), kRiakReadOptions);
  if (Status sent = asked.client->Send(path, "*/*"); !sent) return std::unexpected(sent.error());
  const auto answer = asked.client->Take();
  if (!answer) return std::unexpected(answer.error());
  if (answer->status != kRiakOk) {
    return Fail(Code::kUnavailable, fmt::format("Riak answers {} to GET {}", answer->status, path));
  }
  auto values = ValuesOfDataType(answer->body);
  if (values && values->empty()) ++empty_collections_;
  return values;
}

SourceExtras RiakSource::extras() const {
  SourceExtras extras{.left_out = left_out_};
  for (const auto& [what, count] : omitted_)
    extras.left_out.push_back(fmt::format("{} {}", FormatCount(count), what));
  if (empty_collections_ > 0) {
    extras.warnings.push_back(
        fmt::format("{} sets and maps are empty, and read as absent keys in Eddy",
                    FormatCount(empty_collections_)));
  }
  return extras;
}

Result<std::optional<SourceKey>> RiakSource::Next() {
  for (;;) {
    if (const Status sent = AskForMore(); !sent) return std::unexpected(sent.error());
    if (asked_.empty()) return std::nullopt;
    Asked first = std::move(asked_.front());
    asked_.pop_front();
    auto answer = TakeObject(first);
    if (!answer && answer.error().code != Code::kTooLarge) return std::unexpected(answer.error());
    const std::string type = answer ? DataTypeOf(*answer) : "";
    const bool is_converted = IsImportedDataType(type);
    auto values = is_converted ? ReadDataType(first)
                  : answer     ? ValuesOf(*std::move(answer), &omitted_)
                               : std::unexpected(answer.error());
    idle_.push_back(std::move(first.client));
    SourceKey key{.number = ++keys_,
                  .entry = {.bucket = std::move(first.bucket), .key = std::move(first.key)},
                  .unsupported_type = is_converted ? "" : type};
    // Eddy would take it for a row.
    if (const auto name = NameOfRow(key.entry.key, std::nullopt); !name)
      values = std::unexpected(name.error());
    if (!values) {
      key.refused = values.error();
    } else if (values->empty()) {
      continue;  // deleted
    } else {
      key.entry.values = *std::move(values);
    }
    return key;
  }
}

}  // namespace eddy::tools

// The objects of a running Riak, by its HTTP API: the names of all keys, which wait in a
// temporary file, and then each object with its siblings, several at a time. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/http_client.h"
#include "tools/migrate/name_spool.h"
#include "tools/migrate/riak_answer.h"
#include "tools/migrate/source.h"

namespace eddy::tools {

class RiakSource final : public Source {
 public:
  // riak://HOST[:PORT][/BUCKET], or [/TYPE/BUCKET] for a bucket type; without a bucket, all of the
  // default type.
  [[nodiscard]] static Result<std::unique_ptr<RiakSource>> Open(std::string_view url,
                                                                SourceOptions options);

  // Lists the keys. A listing that fails is an error only if no key at all was listed.
  Status Check(const std::function<void(uint64_t done)>& checked) override;
  Result<std::optional<SourceKey>> Next() override;
  uint64_t done() const override { return keys_; }
  std::optional<uint64_t> total() const override { return total_; }
  SourceExtras extras() const override;

 private:
  // Gets that are on their way, each on a connection of its own.
  static constexpr size_t kAtOnce = 16;

  struct Bucket {
    std::string name;
    uint64_t unasked = 0;  // of its keys in the spool
  };
  struct Asked {
    std::string bucket;
    std::string key;
    std::unique_ptr<HttpClient> client;
  };

  RiakSource(client::Address address, SourceOptions options)
      : address_(std::move(address)), options_(std::move(options)) {}

  // Passes on the names as they arrive. `member`: "keys" or "buckets".
  [[nodiscard]] Status List(const std::string& path, const std::string& member,
                            const std::function<Status(std::string)>& take);
  [[nodiscard]] Status AskForMore();
  [[nodiscard]] Status Ask(const Asked& asked, std::string_view options) const;
  [[nodiscard]] Result<HttpAnswer> TakeObject(const Asked& asked) const;
  // An object's own bytes are in Erlang's format, so another path has to show the value.
  [[nodiscard]] Result<std::vector<Entry::Value>> ReadDataType(const Asked& asked);

  const client::Address address_;
  const SourceOptions options_;
  std::string prefix_;  // of paths, for a bucket type
  std::deque<Bucket> buckets_;
  NameSpool names_;  // bucket after bucket
  std::deque<Asked> asked_;
  std::vector<std::unique_ptr<HttpClient>> idle_;
  uint64_t keys_ = 0;
  std::optional<uint64_t> total_;  // known after the listing
  std::vector<std::string> left_out_;
  RiakOmissions omitted_;
  uint64_t empty_collections_ = 0;
};

}  // namespace eddy::tools

// Where the keys of an export come from: a file that names them, or the nodes of a cluster, which
// list what they hold. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "client/connection.h"
#include "server/insight/keys/key_walk.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/json_reader.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

class KeySource {
 public:
  using State = JsonReader::State;

  virtual ~KeySource() = default;
  // As JsonReader::Next.
  [[nodiscard]] virtual Result<State> Next(ListedKey* key) = 0;
  // After kWaiting: until there may be a key, but not long.
  virtual void Wait() = 0;
};

class KeysOfFile final : public KeySource {
 public:
  KeysOfFile(JsonReader reader, std::string bucket_default)
      : reader_(std::move(reader)), bucket_default_(std::move(bucket_default)) {}

  Result<State> Next(ListedKey* key) override;
  void Wait() override;

 private:
  JsonReader reader_;
  JsonReader::Line line_;
  const std::string bucket_default_;
};

struct LiveChoice {
  std::string_view prefix = {};            // of the keys that are read
  std::function<bool()> enough = nullptr;  // asked before each round of reads; null: never
  // Called with the index of a member before each of its pages is fetched. It may block.
  std::function<void(size_t member)> before_page = nullptr;
};

struct LivePass {
  uint64_t live = 0;
  // The last of a key that could not be read, or that a member was left out.
  std::optional<Error> error;
};

// All keys of a bucket, or of all buckets where it is empty. A node that cannot be asked, or not to
// the end, is left out and named: its keys are also on their other replicas.
class KeysOfCluster final : public KeySource {
 public:
  // What is listed beside the keys (base/rows/row_key.h).
  enum class With : uint8_t { kNothing, kRows, kRowsAndEntries };

  KeysOfCluster(const GlobalOptions& global, const std::vector<wire::MemberStatus>& members,
                std::string bucket, With with = With::kRows);

  // Deleted and expired keys too. Blocks while a page is fetched; never kWaiting.
  Result<State> Next(ListedKey* key) override;
  void Wait() override {}

  // A pass of its own over the keys that exist, until an interrupt. Hands on each key and its
  // read, which has no values. `live` may submit to the client, which is idle at the end.
  using Live = std::function<void(const ListedKey& key, wire::ClientReply found)>;
  LivePass ReadLive(client::Client* client, const LiveChoice& choice, const Live& live);

  // "n2: why", for each node that was left out.
  const std::vector<std::string>& left_out() const { return left_out_; }

 private:
  struct Lister {
    std::string name;
    client::Address address;
    std::unique_ptr<client::Connection> connection;  // none: to be made
  };

  void FetchPage(const insight::KeyWalk::MemberPage& page, insight::KeyWalk* walk);
  [[nodiscard]] Result<wire::KeyListReply> Ask(Lister* lister, wire::KeyListRequest request);

  const GlobalOptions& global_;
  const insight::KeyWalk::Options wanted_;
  std::vector<Lister> listers_;
  insight::KeyWalk walk_;                        // of Next
  std::vector<insight::KeyWalk::Found> listed_;  // not handed on yet, in reverse order
  uint64_t requests_ = 0;
  std::vector<std::string> left_out_;
  std::optional<Error> refusal_;  // of a node that does not let this user list keys
};

}  // namespace eddy::tools

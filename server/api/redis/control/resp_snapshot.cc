// SYNC, as `redis-cli --rdb` sends it: all databases of the port as an RDB file. The keys are read
// one by one from a quorum, as fast as the client takes them, so the file is not of one moment. A
// collection that is too large for one read is read in pages
// (server/api/redis/control/rdb_pager.h). If a key cannot be read, the node logs its name and
// closes the connection before the end mark, so that redis-cli fails.
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "model/rdb/checksum.h"
#include "model/rdb/encoder.h"
#include "model/rdb/output.h"
#include "model/types/reply.h"
#include "server/api/redis/commands/resp_dump.h"
#include "server/api/redis/control/rdb_pager.h"
#include "server/api/redis/lua/lua.h"
#include "server/api/redis/programs/resp_steps.h"
#include "server/api/redis/resp_handlers.h"
#include "server/insight/keys/key_walk.h"

namespace eddy::server {

namespace {

// Its client owns it through `on_resume`, so it ends with the connection.
class RdbTransfer : public std::enable_shared_from_this<RdbTransfer> {
 public:
  RdbTransfer(Front* front, RespClients* clients, RespClient* client, RespPipeline::Finish finish)
      : front_(*front), clients_(*clients), client_(*client), finish_(std::move(finish)) {}

  void Begin() {
    client_.on_resume = [self = shared_from_this()] { self->Continue(); };
    // The mark ends the file. It must differ from the data, which may hold earlier marks.
    mark_ = LuaSha1(fmt::format("{} {} {}", front_.now().wall.time_since_epoch().count(),
                                front_.moment().time_since_epoch().count(), client_.id));
    Send(fmt::format("$EOF:{}\r\n", mark_));
    Write(file_.Begin());
    for (const auto& [name, library] : clients_.libraries().all())
      Write(file_.Library(library.code));
    if (client_.transfer == RespTransfer::kFunctions) return End();
    BeginDatabase();
    Continue();
  }

 private:
  // In a row; each has waited for its deadline, or found too few replicas.
  static constexpr size_t kFailuresMax = 5;

  uint32_t database() const { return RespDatabaseAt(client_.port, index_); }

  void BeginDatabase() {
    walk_.emplace(insight::KeyWalk::Options{.bucket = node::BucketTable::RedisBucket(database())},
                  insight::KeyWalk::Partitions{.bits = front_.layout().partition_bits()});
  }

  void Continue() {
    if (client_.pipeline->closed() || finish_ == nullptr) return;
    if (failures_ > kFailuresMax) return GiveUp();
    while (!keys_.empty() && client_.outlet->MayStart(running_)) {
      ReadKey(std::move(keys_.front()));
      keys_.pop_front();
    }
    while (keys_.empty() && running_ == 0) {
      if (!large_keys_.empty()) {
        if (!client_.outlet->MayStart(0)) return;
        ReadPage();
      } else if (!walk_->done()) {
        ListKeys();
      } else if (++index_ < node::BucketTable::kRedisDatabases) {
        BeginDatabase();
      } else {
        return End();
      }
    }
  }

  // Calls `take` with the reply, unless the connection has gone.
  template <class Take>
  void Ask(wire::ClientRequest request, Take take) {
    ++running_;
    front_.Submit(std::move(request), [weak = weak_from_this(),
                                       take = std::move(take)](wire::ClientReply&& reply) mutable {
      const auto self = weak.lock();
      if (self == nullptr || self->client_.pipeline->closed()) return;
      --self->running_;
      take(std::move(reply));
      self->Continue();
    });
  }

  void ListKeys() {
    std::vector<wire::ClientRequest> requests = walk_->Next();
    pages_.assign(requests.size(), {});
    if (requests.empty()) return TakePages();
    for (size_t i = 0; i < requests.size(); ++i) {
      Ask(std::move(requests[i]), [this, i](wire::ClientReply reply) {
        pages_[i] = std::move(reply);
        if (running_ == 0) TakePages();
      });
    }
  }

  void TakePages() {
    const auto has_failed = [](const wire::ClientReply& page) { return page.error.has_value(); };
    if (const auto failed = std::ranges::find_if(pages_, has_failed); failed != pages_.end()) {
      NoteFailure("the list of keys", failed->error->text);
    } else {
      failures_ = 0;
    }
    walk_->Take(std::exchange(pages_, {}));
    for (auto& found : walk_->TakeFound()) keys_.push_back(std::move(found.key.key));
  }

  void ReadKey(std::string name) {
    wire::ClientRequest request = RespSteps::Way::Command(database(), name, {"EDDY.DUMP"});
    Ask(std::move(request), [this, key = std::move(name)](const wire::ClientReply& reply) mutable {
      const auto first = types::ReplyReader(reply.result).Next();
      // The command itself fails only for the size of the collection.
      if (reply.error ? reply.error->code == Code::kTooLarge
                      : first && first->kind == types::ReplyKind::kError) {
        large_keys_.emplace_back(index_, std::move(key), file_.format());
        return;
      }
      if (reply.error || !first) {
        NoteFailure("the key " + Quoted(key),
                    reply.error ? reply.error->text : "the reply is empty");
        return keys_.push_front(std::move(key));
      }
      failures_ = 0;
      client_.outlet->NoteReply(reply.result.size());
      auto dumped = RespDumpedKey(reply);
      if (!dumped) return;
      dumped->database = index_;
      dumped->name = std::move(key);
      Write(file_.Entry(*dumped));
    });
  }

  // Nothing else may be read meanwhile, because the pages form one entry of the file.
  void ReadPage() {
    const RdbPager& first = large_keys_.front();
    Ask(RespSteps::Way::Command(database(), first.key(), first.command()),
        [this](const wire::ClientReply& reply) {
          RdbPager& pager = large_keys_.front();
          const std::string what = "the key " + Quoted(pager.key());
          if (reply.error) {
            if (reply.error->code == Code::kTooLarge && pager.AskForLess()) return;
            return NoteFailure(what, reply.error->text);
          }
          const Result<std::string> bytes = pager.Take(reply.result, front_.now().wall);
          if (!bytes) {
            NoteFailure(what, bytes.error().text);
            return GiveUp();
          }
          failures_ = 0;
          Write(*bytes);
          if (pager.done()) large_keys_.pop_front();
        });
  }

  void NoteFailure(std::string_view what, std::string_view why) {
    ++failures_;
    failure_ = fmt::format("{} of database {}: {}", what, index_, why);
  }

  void GiveUp() {
    if (clients_.warn != nullptr) {
      clients_.warn(fmt::format("the RDB file for the client {} is incomplete: cannot read {}",
                                client_.peer_address, failure_));
    }
    client_.pipeline->Close();
  }

  // A part of the file.
  void Write(std::string_view bytes) {
    checksum_ = rdb::Checksum(bytes, checksum_);
    Send(bytes);
  }

  void Send(std::string_view bytes) {
    client_.outlet->out()->append(bytes);
    client_.outlet->Wake();
  }

  void End() {
    // The encoder's own checksum lacks the keys that were read in pages.
    Write(file_.End().substr(0, 1));
    std::string checksum;
    rdb::PutLittleEndian(&checksum, checksum_, sizeof(checksum_));
    Send(checksum);
    std::exchange(finish_, nullptr)([this](RespWriter* writer) { writer->Raw(mark_); });
  }

  Front& front_;
  RespClients& clients_;
  RespClient& client_;
  RespPipeline::Finish finish_;  // null after End
  std::string mark_;
  rdb::FileEncoder file_{clients_.is_rdb_for_valkey ? rdb::Writer::kValkey : rdb::Writer::kRedis};
  uint64_t checksum_ = 0;

  uint32_t index_ = 0;  // of the database, as the client numbers it
  std::optional<insight::KeyWalk> walk_;
  std::vector<wire::ClientReply> pages_;
  std::deque<std::string> keys_;  // listed, and not yet requested
  std::deque<RdbPager> large_keys_;
  size_t running_ = 0;  // requests: either pages or keys
  size_t failures_ = 0;
  std::string failure_;  // the last one
};

void RunReplConf(const RespCall& call) {
  const auto words = call.arguments;
  if (words.size() % 2 == 0) return call.SyntaxError();
  call.client.transfer = std::max(call.client.transfer, RespTransfer::kReplica);
  for (size_t at = 1; at < words.size(); at += 2) {
    if (WordIs(words[at], "RDB-FILTER-ONLY")) {
      if (!WordIs(words[at + 1], "FUNCTIONS")) return call.SyntaxError();
      call.client.transfer = RespTransfer::kFunctions;
    } else if (WordIs(words[at], "RDB-ONLY") && words[at + 1] == "1") {
      call.client.transfer = std::max(call.client.transfer, RespTransfer::kAll);
    }
  }
  call.Ok();
}

void RunSync(const RespCall& call) {
  // A replica would load the file and then never hear of another write. Replicas send REPLCONF
  // first, whereas `redis-cli --cluster backup` sends nothing but SYNC.
  const bool is_cluster_backup =
      call.client.transfer == RespTransfer::kNone && call.client.port != RespPort::kStandalone;
  if (call.client.transfer <= RespTransfer::kReplica && !is_cluster_backup) {
    return call.Error(
        "ERR Eddy cannot feed a Redis replica; copy the data with redis-cli --rdb, version 6.2 or "
        "later");
  }
  call.pipeline.RunAlone([front = &call.front, client = &call.client,
                          clients = &call.clients](RespPipeline::Finish finish) {
    std::make_shared<RdbTransfer>(front, clients, client, std::move(finish))->Begin();
  });
}

void RunBackgroundSave(const RespCall& call) {
  if (call.arguments.size() > 2 ||
      (call.arguments.size() == 2 && !WordIs(call.arguments[1], "SCHEDULE"))) {
    return call.SyntaxError();
  }
  call.pipeline.Answer().Simple("Background saving started");
}

void RunLastSave(const RespCall& call) {
  call.pipeline.Answer().Integer(call.front.now().wall.time_since_epoch() /
                                 std::chrono::seconds(1));
}

}  // namespace

std::span<const RespCommand> RespSnapshotCommands() {
  using enum RespCommand::Flag;
  static constexpr auto kCommands = std::to_array<RespCommand>({
      {"BGSAVE", -1, kAdmin, kNoKeys, RunBackgroundSave, "server", "1.0.0",
       "Has no effect and writes no file, because writes are already on disk."},
      {"LASTSAVE", 1, kDoor | kFast | kAdmin, kNoKeys, RunLastSave, "server", "1.0.0",
       "Returns the current time, because writes are already on disk."},
      {"REPLCONF", -1, kDoor | kAdmin, kNoKeys, RunReplConf, "server", "3.0.0",
       "Prepares a SYNC for redis-cli --rdb."},
      {"SYNC", 1, kAdmin, kNoKeys, RunSync, "server", "1.0.0",
       "Sends all keys as an RDB file, for redis-cli --rdb and --cluster backup."},
  });
  return kCommands;
}

}  // namespace eddy::server

// Large collections, which lie in several records (model/types/chunks/chunks.h): how the commands
// on one come to the records that they need, and what they change to all of them.
//
//   read of the key ── it is large ──▶ its queue ── all commands that wait run as one operation ──▶
//     chunks that are lacking: read ──▶ chunks of what has ended: emptied ──▶ all others written
//
// Programs on several keys (node/core_programs.cc) go the same way with those that are large. Who
// looks at some elements by their names needs no turn.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/words.h"
#include "model/types/command.h"
#include "node/core.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "wire/context_token.h"

namespace eddy::node {

namespace {

// Chunks that are read side by side for one operation.
constexpr size_t kChunksAtOnce = 1024;
// Where a look needs more than so many that lie close together, they are read a page at a time.
constexpr size_t kChunksByName = 8;
// A look that names elements of more takes its turn at the first owner, who knows how large they
// are.
constexpr size_t kChunksWithoutBook = 64;
// No element takes less in a record.
constexpr size_t kElementBytesMin = 16;

// One that only looks like it costs a look at the key's chunks.
bool IsTend(const EditQueue::Edit& edit) { return edit.words.ends_with(types::kTend); }

Coordination OfChunk(const ProgramOp& program, const ProgramOp::Key& key, std::string_view chunk,
                     const OpContext& context) {
  Coordination one = program.For(key);
  if (!chunk.empty()) one.key = storage::KeyOfChunk(key.key, chunk);
  // A collection may take longer than one request.
  one.deadline = std::max(one.deadline, context.now.monotonic + context.options.deadline_default);
  one.origin.since = context.now.monotonic;
  return one;
}

}  // namespace

// --- The way to the key's queue

void Node::Core::TakeLarge(OpContext& context, LargeRequest&& request) {
  Coordination& coordination = request.coordination;
  Origin origin = coordination.origin;
  const bool looks = request.words.empty();
  if (looks && !request.record.empty() && LookByNames(context, request)) return;
  const auto first = looks ? FirstOwner(coordination.placement) : std::nullopt;
  // An owner that has sent it here takes this node for the first; others ask whoever is quick.
  const bool is_meant = origin.forwarder && coordination.placement.IsReplica(*origin.forwarder);
  if (looks && (!first || *first == kSelf || is_meant || operations_.full())) {
    if (edits_.size() >= options_.operations_max) {
      counters.Add(Count::kRefusedBusy);
      return AnswerError(context, origin, TooManyOperations(), 0, 0);
    }
    const EditQueue::Wanted wanted =
        edits_.Add({.coordination = coordination, .words = {}, .look = std::move(request.look)});
    if (wanted.read != nullptr) ReadForEdits(context, coordination);
    return;
  }
  const auto key = storage::DecodeKey(coordination.key);
  wire::ClientRequest again{
      .id = origin.request, .bucket = std::string(key->bucket), .key = std::string(key->key)};
  if (coordination.quorum.n > 0) {
    again.quorum = coordination.asked;
    again.deadline = context.Left(coordination.deadline);
  }
  if (looks) {
    again.action = std::move(request.look);
    const uint64_t op = operations_.NextId();
    auto& made = Make<ForwardOp>(op, origin, std::move(again), coordination.deadline,
                                 coordination.placement, coordination.quorum.sloppy, *first);
    return Settle(op, made, made.Begin(context));
  }
  again.action = wire::EditAction{.words = std::move(request.words)};
  // As what it was it is known, and this is another request.
  recent_.Forget(origin.request);
  if (coordination.quorum.n == 0) origin = {.since = context.now.monotonic, .program = kNobodyAsks};
  Coordinate(context.now, origin, std::move(again));
}

bool Node::Core::IsLarge(const std::string& record, std::span<const EditQueue::Edit> edits) const {
  if (storage::HasChunks(record) || std::ranges::any_of(edits, IsTend)) return true;
  const types::ChunkLimits& limits = options_.chunks;
  size_t bytes = record.size();
  for (const EditQueue::Edit& edit : edits) {
    if (edit.look) return true;
    bytes += edit.words.size();
  }
  if (limits.elements == 0 || bytes < kElementBytesMin * limits.elements) return false;
  const bool has_elements = storage::HasFields(record);
  size_t elements = has_elements ? storage::SiblingsIn(record) : 0;
  bool grows = false;
  for (const EditQueue::Edit& edit : edits) {
    const auto words = UnpackWords(edit.words);
    grows |= types::ChunkedKey::Grows(words->front());
    elements += types::DotsFor(*words);
  }
  return grows && (elements > limits.elements || (has_elements && record.size() > limits.bytes()));
}

// --- Commands of clients

void Node::Core::BeginCommands(OpContext& context, OpenedKey&& opened,
                               std::vector<EditQueue::Edit>&& edits) {
  edits_.Hold(opened.key);
  Coordination coordination = edits.front().coordination;
  const uint64_t id = coordination.op = operations_.NextId();
  coordination.origin = {.since = context.now.monotonic};
  ProgramOp program(std::move(coordination), {});
  CHECK(program.AddKey(edits.front().coordination.client_key).has_value());
  fences_.Succeed(opened.op, id);
  program.Opened(std::move(opened));
  program.commands().reserve(edits.size());
  for (EditQueue::Edit& edit : edits) {
    if (!edit.look) recent_.Begin(edit.coordination.origin.request, id, {}, true);
    program.commands().push_back({.edit = std::move(edit), .random = random_.Next()});
  }
  Make<ProgramOp>(std::move(program));
  RunCommands(context, id);
}

bool Node::Core::LookByNames(OpContext& context, const LargeRequest& request) {
  if (request.look.words.empty() || operations_.full()) return false;
  Coordination coordination = request.coordination;
  const uint64_t id = coordination.op = operations_.NextId();
  ProgramOp program(std::move(coordination), {});
  CHECK(program.AddKey(request.coordination.client_key).has_value());
  program.keys().front().opened.record = request.record;
  OpenLarge(context, program, &program.keys().front());
  types::ChunkedKey& key = *program.keys().front().large->chunked;
  LargeCommand command{.edit = {.coordination = request.coordination, .look = request.look},
                       .random = random_.Next()};
  const auto words = UnpackWords(request.look.words);
  if (types::MannerOf(*words) != types::Manner::kLooks) return false;
  if (!key.Run(*words, command.random) && !key.lacking().any()) return false;
  if (key.lacking().chunks.size() > kChunksWithoutBook) return false;
  program.commands().push_back(std::move(command));
  Make<ProgramOp>(std::move(program));
  RunCommands(context, id);
  return true;
}

bool Node::Core::RunCommand(WallTime now, const ProgramOp::Key& key, LargeCommand* command) {
  const EditQueue::Edit& edit = command->edit;
  types::ChunkedKey& chunked = *key.large->chunked;
  const std::string& packed = edit.look ? edit.look->words : edit.words;
  wire::ClientReply reply;
  if (!packed.empty()) {
    auto result = chunked.Run(*UnpackWords(packed), command->random);
    if (!result) return false;
    reply.result = *std::move(result);
    command->reply = std::move(reply);
    return true;
  }
  const auto shown = chunked.Show();
  if (!shown) return false;
  if (edit.look->record && edit.look->values) {
    const auto whole = chunked.Whole();
    if (!whole) return false;
    if (*whole) {
      reply.result = storage::EncodeRecord(**whole);
    } else {
      reply.error = whole->error();
    }
  } else if (edit.look->values && shown->type != types::Type::kNone) {
    reply.error = GetOp::HoldsAnotherType(shown->type);
  }
  const auto own = storage::DecodeRecord(key.opened.record);
  const types::Elements text(*own, now);
  if (text.type() == types::Type::kString) reply.error.reset();
  reply.context = wire::EncodeContextToken(own->context(), edit.coordination.bucket,
                                           edit.coordination.client_key);
  if (shown->type != types::Type::kNone && !own->siblings().empty()) {
    wire::ShownSibling& sibling = reply.siblings.emplace_back(
        wire::ShownSibling{own->siblings().back().dot, shown->written_at, shown->expires_at});
    if (text.type() == types::Type::kString && edit.look->values) {
      sibling.value = text.text();
      command->reply = std::move(reply);
      return true;
    }
    sibling.left_out_bytes =
        static_cast<uint32_t>(std::min<size_t>(shown->bytes, std::numeric_limits<uint32_t>::max()));
  }
  command->reply = std::move(reply);
  return true;
}

void Node::Core::RunCommands(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  ProgramOp::Key& key = program.keys().front();
  if (!key.large) OpenLarge(context, program, &key);
  types::ChunkedKey& chunked = *key.large->chunked;
  for (LargeCommand& command : program.commands()) {
    if (command.reply || RunCommand(context.now.wall, key, &command)) continue;
    if (!chunked.lacking().any()) {
      // A look by names that cannot tell after all takes its turn.
      LargeRequest request{.coordination = command.edit.coordination, .look = *command.edit.look};
      operations_.Erase(id);
      return TakeLarge(context, std::move(request));
    }
    // The turn is full: what is left waits for the next one, unless it is too much by itself.
    const bool is_first = &command == &program.commands().front();
    if (!is_first && chunked.reached().bytes > options_.chunks.reach_bytes) break;
    if (auto error = WhyTooFar(chunked.reached(), options_.chunks); error && is_first) {
      command.reply = wire::ClientReply{.error = *std::move(error)};
      break;
    }
    for (const LargeCommand& later : program.commands()) {
      if (!later.reply && !later.edit.words.empty()) {
        chunked.Foresee(*UnpackWords(later.edit.words));
      }
    }
    FetchChunks(context, id);
    return;
  }
  program.large().has_run = true;
  if (!ClearChunks(context, id)) WriteProgram(context, id);
}

void Node::Core::PutBackCommands(OpContext& context, ProgramOp& program) {
  if (!program.large().has_run) return;
  std::vector<LargeCommand>& commands = program.commands();
  std::vector<EditQueue::Edit> edits;
  for (LargeCommand& command : commands) {
    if (command.reply) continue;
    const Coordination& coordination = command.edit.coordination;
    // Its client has gone on without it, and a late write would pass for the latest.
    if (coordination.deadline <= context.now.monotonic) {
      command.reply = wire::ClientReply{
          .error = Error{Code::kTimeout,
                         "nothing done: the commands before it on this large collection took "
                         "until its deadline; send fewer at a time"}};
      continue;
    }
    if (!command.edit.look) recent_.Forget(coordination.origin.request);
    edits.push_back(std::move(command.edit));
  }
  std::erase_if(commands, [](const LargeCommand& command) { return !command.reply; });
  if (!edits.empty()) edits_.PutBack(program.keys().front().key, std::move(edits));
}

void Node::Core::EndCommands(OpContext& context, uint64_t id, wire::ClientReply&& reply) {
  std::vector<LargeCommand> commands =
      std::move(std::get<ProgramOp>(*operations_.Find(id)).commands());
  operations_.Erase(id);
  for (LargeCommand& command : commands) {
    EditQueue::Edit& edit = command.edit;
    const RequestId request = edit.coordination.origin.request;
    wire::ClientReply own = command.reply ? std::move(*command.reply) : wire::ClientReply();
    // One that was refused has no part in what the others have come to.
    if (!own.error) {
      own.error = reply.error;
      const bool has_written = reply.error || reply.needed > 0;
      own.needed = has_written ? reply.needed : edit.coordination.quorum.r;
      own.answered = has_written ? reply.answered : edit.coordination.quorum.r;
      own.primaries = reply.primaries;
    }
    RecentWrite* const recent = edit.look ? nullptr : recent_.Find(request);
    if (recent != nullptr && recent->op == id) {
      if (!own.error) {
        *recent = {.state = RecentWrite::State::kDone,
                   .op = id,
                   .needed = own.needed,
                   .answered = own.answered,
                   .primaries = own.primaries,
                   .context = own.result,
                   .is_edit = true};
      } else if (own.error->code == Code::kUnknownOutcome) {
        recent->state = RecentWrite::State::kUnknown;
      } else {
        recent_.Forget(request);
      }
    }
    const auto answer = [&](const Origin& origin) {
      if (own.error) {
        AnswerError(context, origin, *own.error, own.needed, own.answered);
      } else {
        Answer(context, origin, wire::ClientReply(own));
      }
    };
    std::ranges::for_each(edit.more, answer);
    answer(edit.coordination.origin);
  }
}

// --- The records of a large key

void Node::Core::OpenLarge(OpContext& context, ProgramOp& program, ProgramOp::Key* key) {
  auto root = storage::DecodeRecord(key->opened.record);
  CHECK(root.has_value());
  const bool is_new = key->large == nullptr;
  if (is_new) key->large = std::make_unique<LargeKey>();
  LargeKey& large = *key->large;
  if (is_new && key->held) {
    large.book = books_.Take(key->key, *root, context.now.monotonic, &random_);
  } else if (large.book != nullptr) {
    large.book->TakeBack();
  }
  const types::EditTerms terms{.timestamp = clock_.Tick(context.now.wall),
                               .now = context.now.wall,
                               .ttl = buckets.Find(program.coordination().bucket).ttl,
                               .random = random_.Next()};
  large.chunked.emplace(*std::move(root), large.book, options_.chunks, terms);
  for (const auto& [chunk, record] : large.records) {
    large.chunked->Add(chunk, *storage::DecodeExcerpt(record));
  }
  if (large.book != nullptr) large.book->Keep();
  const bool suspects = std::ranges::any_of(
      program.commands(), [](const LargeCommand& command) { return IsTend(command.edit); });
  if (suspects) large.chunked->Suspect();
}

void Node::Core::AddLargeParts(OpContext& context, ProgramOp& program, std::vector<Part>* parts) {
  for (ProgramOp::Key& key : program.keys()) {
    if (!key.large || key.large->book == nullptr || program.outcome().taken_back) continue;
    const std::vector<types::ChunkedKey::Edit> edits = key.large->chunked->Edits();
    const Duration behind_others =
        context.options.deadline_default * (edits.size() / kChunksAtOnce);
    if (parts->empty()) parts->reserve(edits.size());
    for (const types::ChunkedKey::Edit& edit : edits) {
      Part& part = parts->emplace_back();
      part.edit.coordination = OfChunk(program, key, edit.chunk, context);
      part.edit.coordination.deadline += behind_others;
      part.edit.words = types::PackChunkEdit(edit.edit);
      part.opened.record =
          std::move(edit.chunk.empty() ? key.opened.record : key.large->records[edit.chunk]);
      part.large = &*key.large->chunked;
    }
  }
}

void Node::Core::ReturnBooks(OpContext& context, ProgramOp& program) {
  for (ProgramOp::Key& key : program.keys()) {
    if (!key.large || key.large->book == nullptr) continue;
    if (key.large->written) {
      key.large->book->Keep();
      key.large->book->doubled().clear();
    } else {
      key.large->book->TakeBack();
    }
    books_.GiveBack(key.key, context.now.monotonic);
    key.large.reset();
  }
}

bool Node::Core::FetchChunks(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  LargeWork& work = program.large();
  const bool looks = !program.commands().empty() &&
                     std::ranges::all_of(program.commands(), [](const LargeCommand& command) {
                       return command.edit.look.has_value();
                     });
  const size_t most = ChunksAtOnce();
  std::vector<std::string> reads;
  for (const ProgramOp::Key& key : program.keys()) {
    if (!key.large) continue;
    const auto& lacking = key.large->chunked->lacking();
    // What this node has begun to write is not in a page yet. Who only looks need not see it.
    const bool are_many = looks && lacking.chunks.size() > kChunksByName;
    if (lacking.count || (are_many && key.large->chunked->LacksDensely())) {
      work.awaited = 1;
      work.counts = lacking.count;
      BeginScan(context, id, key.key, lacking.count ? std::string() : *lacking.chunks.begin());
      return true;
    }
    for (const std::string& chunk : lacking.chunks) {
      if (reads.size() == most) break;
      reads.push_back(storage::KeyOfChunk(key.key, chunk));
    }
  }
  if (reads.empty()) return false;
  ReadChunks(context, id, reads);
  return true;
}

size_t Node::Core::ChunksAtOnce() const {
  const size_t free =
      options_.operations_max - std::min(operations_.size(), options_.operations_max);
  return std::clamp<size_t>(free / 2, 1, kChunksAtOnce);
}

void Node::Core::ReadChunks(OpContext& context, uint64_t id, std::span<const std::string> keys) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  program.large().awaited = keys.size();
  // All keys of a program have the same owners.
  const Coordination read = OfChunk(program, program.keys().front(), {}, context);
  for (const std::string& key : keys) {
    if (!ReadWithOthers(context, read, key, id)) ReadChunkAlone(context, id, key);
  }
}

void Node::Core::ReadChunkAlone(OpContext& context, uint64_t id, const std::string& key) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  ReadAlone(context, OfChunk(program, *program.KeyOf(key), storage::ChunkIn(key), context), id);
}

void Node::Core::BeginScan(OpContext& context, uint64_t id, const std::string& key,
                           const std::string& from) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  Coordination scan = OfChunk(program, *program.KeyOf(key), {}, context);
  if (operations_.full()) {
    counters.Add(Count::kRefusedBusy);
    return context.pages.push_back({.program = id, .key = key, .error = TooManyOperations()});
  }
  scan.op = operations_.NextId();
  const uint64_t op = scan.op;
  const ReplicaCount n = buckets.Find(scan.bucket).replicas();
  auto& made = Make<ChunkScan>(std::move(scan), from, n, topology.layout().partition_bits());
  if (made.Begin(context)) operations_.Erase(op);
}

void Node::Core::TakeChunk(OpContext& context, OpenedKey&& opened) {
  Operation* const operation = operations_.Find(opened.program);
  if (operation == nullptr) return;
  const uint64_t id = opened.program;
  if (opened.unread) return ReadChunkAlone(context, id, opened.key);
  ProgramOp& program = std::get<ProgramOp>(*operation);
  LargeWork& work = program.large();
  ProgramOp::Key& key = *program.KeyOf(opened.key);
  const std::string chunk = opened.key.substr(key.key.size());
  fences_.Succeed(opened.op, id);
  // An excerpt borrows its bytes from where they stay.
  const bool stays = !opened.error && !work.clears && !work.page;
  const std::string& bytes =
      stays ? key.large->records[chunk] = std::move(opened.record) : opened.record;
  auto record = storage::DecodeExcerpt(bytes);
  if (!opened.error && !record) opened.error = record.error();
  if (opened.error) {
    work.error = std::move(opened.error);
  } else if (work.clears) {
    const bool holds = storage::SiblingsIn(bytes) > 0;
    if (holds && operations_.full()) {
      work.error = TooManyOperations();
    } else if (holds) {
      Coordination clear = OfChunk(program, key, chunk, context);
      clear.op = operations_.NextId();
      auto& made = Make<PutOp>(std::move(clear));
      return Settle(made.id(), made,
                    made.BeginDelete(context, {.seen = record->record().context()}));
    }
  } else if (work.page) {
    work.page->records[chunk] = std::move(opened.record);
  } else {
    key.large->chunked->Add(chunk, *std::move(record));
  }
  if (--work.awaited == 0) GoOnLarge(context, id);
}

void Node::Core::TakePage(OpContext& context, ChunkPage&& page) {
  Operation* const operation = operations_.Find(page.program);
  if (operation == nullptr) return;
  const uint64_t id = page.program;
  ProgramOp& program = std::get<ProgramOp>(*operation);
  LargeWork& work = program.large();
  work.awaited = 0;
  std::vector<std::string> reads;
  if (page.error) {
    work.error = std::move(page.error);
  } else {
    const ProgramOp::Key& key = *program.KeyOf(page.key);
    for (const auto& [chunk, record] : page.records) {
      if (!record) reads.push_back(storage::KeyOfChunk(key.key, chunk));
    }
    work.page = std::move(page);
  }
  if (reads.empty()) return GoOnLarge(context, id);
  ReadChunks(context, id, reads);
}

void Node::Core::UsePage(OpContext& context, ProgramOp& program, ChunkPage&& page) {
  LargeWork& work = program.large();
  LargeKey& large = *program.KeyOf(page.key)->large;
  if (work.counts) {
    for (const auto& [chunk, record] : page.records) {
      large.chunked->Count(chunk, *storage::DecodeRecord(*record));
    }
    if (page.next.empty()) large.chunked->Counted();
  } else {
    // What is in no page is nowhere.
    const std::set<std::string> lacking = large.chunked->lacking().chunks;
    for (const std::string& chunk : lacking) {
      if (!page.next.empty() && chunk >= page.next) break;
      const auto found = page.records.find(chunk);
      std::string record = found == page.records.end() ? std::string() : *std::move(found->second);
      large.chunked->Add(chunk, lattice::Excerpt(*storage::DecodeRecord(record)));
    }
  }
  const bool goes_on = !page.next.empty() && (work.counts || large.chunked->lacking().any());
  if (!goes_on) return;
  work.awaited = 1;
  BeginScan(context, program.id(), page.key, page.next);
}

void Node::Core::GoOnLarge(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  LargeWork& work = program.large();
  if (work.error) {
    Error error = *std::exchange(work.error, {});
    if (work.clears) {
      error = {Code::kUnknownOutcome, "a part of the key's elements may be removed: " + error.text};
      for (const ProgramOp::Key& key : program.keys()) books_.Doubt(key.key);
    }
    return EndProgram(context, id, {.error = std::move(error)});
  }
  if (work.page) {
    ChunkPage page = *std::exchange(work.page, {});
    UsePage(context, program, std::move(page));
    if (std::get<ProgramOp>(*operations_.Find(id)).large().awaited > 0) return;
  }
  if (work.clears) {
    if (!ClearChunks(context, id)) WriteProgram(context, id);
    return;
  }
  if (FetchChunks(context, id)) return;
  if (program.commands().empty()) {
    RunProgram(context, id);
  } else {
    RunCommands(context, id);
  }
}

bool Node::Core::ClearChunks(OpContext& context, uint64_t id) {
  ProgramOp& program = std::get<ProgramOp>(*operations_.Find(id));
  LargeWork& work = program.large();
  // No limit on the collection's bytes bounds these.
  constexpr size_t kClearedAtOnce = 256;
  const size_t most = std::min(ChunksAtOnce(), kClearedAtOnce);
  std::vector<std::string> reads;
  for (const ProgramOp::Key& key : program.keys()) {
    if (!key.large || program.outcome().taken_back) continue;
    for (const std::string& chunk : key.large->chunked->cleared()) {
      if (reads.size() == most) break;
      if (!work.cleared.insert(storage::KeyOfChunk(key.key, chunk)).second) continue;
      reads.push_back(storage::KeyOfChunk(key.key, chunk));
    }
  }
  work.clears = !reads.empty();
  if (reads.empty()) return false;
  ReadChunks(context, id, reads);
  return true;
}

}  // namespace eddy::node

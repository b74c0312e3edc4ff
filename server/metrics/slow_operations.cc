#include "server/metrics/slow_operations.h"

#include <variant>

#include "base/bytes.h"
#include "base/ordered_bucket.h"
#include "model/tables/item_edit.h"

namespace eddy::server {

namespace {

// The first of packed words: the name of a command.
std::string_view CommandIn(std::string_view packed, std::string_view otherwise) {
  if (packed.empty()) return otherwise;
  ByteReader reader(packed);
  const std::string_view name = reader.Bytes();
  return reader.ok() ? name : otherwise;
}

}  // namespace

OperationSketch::OperationSketch(const wire::ClientRequest& request, Door by) : door(by) {
  bucket = request.bucket;
  key = request.key;
  size_t brought = 0;
  if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
    command = CommandIn(get->words, "GET");
  } else if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    command = std::string_view("PUT");
    brought = put->value.size();
  } else if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    const std::string_view name = CommandIn(edit->words, "EDIT");
    command = IsOrderedBucket(request.bucket) ? tables::OperationIn(edit->words, name) : name;
    brought = edit->words.size();
  } else if (const auto* restore = std::get_if<wire::RestoreAction>(&request.action)) {
    command = std::string_view("RESTORE");
    brought = restore->record.size();
  } else {
    const bool deletes = std::holds_alternative<wire::DeleteAction>(request.action);
    command = std::string_view(deletes ? "DELETE" : "LIST");
  }
  bytes = static_cast<uint32_t>(brought);
}

void SlowOperations::Add(const SlowOperation& operation) {
  all_.push_back(operation);
  while (all_.size() > limits_.entries_max) all_.pop_front();
}

uint64_t BytesOf(const wire::ClientReply& reply) {
  uint64_t bytes = reply.result.size();
  for (const wire::ShownSibling& sibling : reply.siblings) bytes += sibling.value.size();
  return bytes;
}

}  // namespace eddy::server

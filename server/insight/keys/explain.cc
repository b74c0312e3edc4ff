#include "server/insight/keys/explain.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "model/record/record.h"
#include "ring/token.h"
#include "server/insight/keys/element_differences.h"
#include "server/insight/keys/vector_clocks.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

// The causality of a record with elements; nullopt for any other, and where a part of it lacks.
std::optional<lattice::Record> ElementsIn(const Json& record) {
  if (!record.is_object() || !record.contains("type") || record.contains("siblings_left_out")) {
    return std::nullopt;
  }
  const auto actor_of = [](const Json& at) {
    return ActorId::FromHex(at.at("actor").get<std::string>()).value_or(ActorId{});
  };
  lattice::CausalContext context;
  for (const Json& interval : record.at("context")) {
    const lattice::Interval part{actor_of(interval), interval.at("after").get<uint64_t>(),
                                 interval.at("last").get<uint64_t>()};
    if (part.after >= part.last) return std::nullopt;
    context.Add(part);
  }
  std::vector<lattice::Sibling> siblings;
  for (const Json& sibling : record.at("siblings")) {
    siblings.push_back({.dot = {actor_of(sibling), sibling.at("counter").get<uint64_t>()},
                        .timestamp = {},
                        .value = {},
                        .field = sibling.at("field").get<std::string>()});
  }
  return lattice::Record::FromParts(std::move(context), std::move(siblings));
}

// What some owners have and others lack, where the key has elements.
std::vector<std::string> ElementSentences(const std::vector<NodeOfKey>& nodes,
                                          const std::set<std::string>& owners) {
  std::vector<CopyOfElements> copies;
  // Of the fields that are no elements (model/types/elements.h).
  const auto field = [](std::string_view name) { return fmt::format("{:016x}", Hash64(name)); };
  std::map<std::string, std::string> names = {{field(""), "the number"},
                                              {field("e"), "its expiry"}};
  for (const NodeOfKey& node : nodes) {
    if (!owners.contains(node.name) || !node.shown) continue;
    const Json& record = node.shown->at("record");
    auto elements = ElementsIn(record);
    if (!elements) continue;
    copies.push_back({.node = node.name, .record = *std::move(elements)});
    for (const Json& sibling : record.at("siblings")) {
      if (std::string name = ElementName(sibling); !name.empty()) {
        names[sibling.at("field").get<std::string>()] = std::move(name);
      }
    }
  }
  return DifferencesOf(copies, names);
}

// The least lately of all owners; nullopt: one of them has not yet, or does not say.
std::optional<uint64_t> ProvenMsAgo(const std::vector<NodeOfKey>& nodes,
                                    const std::set<std::string>& owners) {
  std::optional<uint64_t> proven = 0;
  for (const NodeOfKey& node : nodes) {
    if (!owners.contains(node.name)) continue;
    proven = proven && node.equal_ms_ago ? std::optional(std::max(*proven, *node.equal_ms_ago))
                                         : std::nullopt;
  }
  return proven;
}

std::vector<KeptHint> HintsOf(const std::vector<NodeOfKey>& nodes) {
  std::map<std::string, std::string> names;
  for (const NodeOfKey& node : nodes) names[node.id.ToHex()] = node.name;
  std::vector<KeptHint> hints;
  for (const NodeOfKey& node : nodes) {
    if (!node.shown) continue;
    for (const Json& hint : node.shown->at("hints")) {
      const std::string owner = hint.at("owner").get<std::string>();
      const auto name = names.find(owner);
      hints.push_back({.holder = node.name,
                       .owner = name != names.end() ? name->second : owner.substr(0, 8),
                       .digest = hint.at("record").value("digest", "")});
    }
  }
  return hints;
}

OwnersCopy CopyOf(const NodeOfKey& node) {
  OwnersCopy copy{.node = node.name, .silence = {}, .rot = {}, .digest = {}};
  if (!node.shown) {
    copy.silence = node.shown.error().text;
    return copy;
  }
  const Json& record = node.shown->at("record");
  if (record.is_null()) return copy;
  copy.rot = record.value("error", "");
  if (copy.rot.empty()) copy.digest = record.at("digest").get<std::string>();
  return copy;
}

}  // namespace

void ReadRepairStatus(const Json& said, uint32_t partition, NodeOfKey* node) {
  node->compares = said.value("compares", false);
  for (const Json& row : said.value("partitions", Json::array())) {
    if (row.value("partition", Json()) != partition) continue;
    const Json ago = row.value("equal_ms_ago", Json());
    if (ago.is_number_unsigned()) node->equal_ms_ago = ago.get<uint64_t>();
  }
}

std::set<std::string> OwnersOfKey::names() const {
  std::set<std::string> names;
  for (const ByLayout& by : layouts) names.insert(by.names.begin(), by.names.end());
  return names;
}

OwnersOfKey ReadOwners(const Json& ring) {
  OwnersOfKey owners{.reading = ring.at("reading").get<uint64_t>(), .layouts = {}};
  for (const Json& layout : ring.at("layouts")) {
    OwnersOfKey::ByLayout by{.version = layout.at("version").get<uint64_t>(), .names = {}};
    for (const Json& index : layout.at("lists").at(0)) {
      by.names.push_back(layout.at("members").at(index.get<size_t>()).at("name"));
    }
    owners.layouts.push_back(std::move(by));
  }
  return owners;
}

KeyExplained ExplainKey(const KeyAsked& asked, const std::vector<NodeOfKey>& nodes,
                        const OwnersOfKey& owners) {
  const std::set<std::string> names = owners.names();
  std::vector<OwnersCopy> copies;
  bool compares = false;
  for (const NodeOfKey& node : nodes) {
    if (!names.contains(node.name)) continue;
    copies.push_back(CopyOf(node));
    compares = compares || node.compares;
  }
  KeyExplained explained{
      .verdict =
          JudgeKey(copies, HintsOf(nodes), compares,
                   fmt::format("eddyctl repair --key {} --bucket {} --wait",
                               ShellQuoted(OwnerOfKey(asked.key)), ShellQuoted(asked.bucket))),
      .proven_ms_ago = ProvenMsAgo(nodes, names)};
  std::vector<std::string>& sentences = explained.verdict.sentences;
  auto differences = ElementSentences(nodes, names);
  sentences.insert(sentences.begin(), std::make_move_iterator(differences.begin()),
                   std::make_move_iterator(differences.end()));
  return explained;
}

Json ToJson(Json named, const KeyAsked& asked, const std::vector<NodeOfKey>& nodes,
            const OwnersOfKey& owners, const KeyExplained& explained) {
  const std::set<std::string> names = owners.names();
  Json object = std::move(named);
  object["token"] = fmt::format("{:016x}", ring::TokenOf(asked.bucket, asked.key).value);
  object["partition"] = asked.partition;
  object["n"] = asked.n;
  object["layouts"] = Json::array();
  for (const OwnersOfKey::ByLayout& by : owners.layouts) {
    object["layouts"].push_back({{"version", by.version}, {"owners", by.names}});
  }
  object["partition_equal_ms_ago"] =
      explained.proven_ms_ago ? Json(*explained.proven_ms_ago) : Json();
  object["nodes"] = Json::array();
  for (const NodeOfKey& node : nodes) {
    Json row = {{"name", node.name}, {"owner", names.contains(node.name)}};
    if (node.shown) {
      row["record"] = node.shown->at("record");
      row["hints"] = node.shown->at("hints");
    } else {
      row["error"] = node.shown.error().text;
    }
    object["nodes"].push_back(std::move(row));
  }
  object["converged"] = explained.verdict.converged;
  object["verdict"] = explained.verdict.sentences;
  AddVectorClocks(nodes, &object);
  return object;
}

// Empty: it has none.
std::string ElementName(const Json& sibling) {
  const auto encoded = sibling.find("element_base64");
  if (encoded == sibling.end()) {
    const std::string name = sibling.value("element", "");
    return sibling.contains("element") ? Quoted(name) : name;
  }
  constexpr size_t kWholeMax = 99;  // a longer name is cut
  const auto bytes = DecodeBase64(encoded->get<std::string>(), Base64::kStandard).value_or("");
  return Quoted(bytes) + (bytes.size() > kWholeMax ? ".." : "");
}

}  // namespace eddy::insight

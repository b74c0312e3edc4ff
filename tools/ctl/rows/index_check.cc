#include "tools/ctl/rows/index_check.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/text/text.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/cluster/settings_calls.h"
#include "tools/ctl/rows/index_marks.h"
#include "tools/ctl/session.h"
#include "wire/rows/index_entry.h"

namespace eddy::tools {

namespace {

// By key, the metadata of a value that has no entry for one of its terms.
using UnindexedValues = std::map<std::string, lattice::Metadata>;

wire::ClientRequest ReadWithoutValues(const std::string& bucket, std::string key) {
  return {.bucket = bucket,
          .key = std::move(key),
          .quorum = {.sloppy = false},
          .action = wire::GetAction{.all_siblings = true, .values = false}};
}

void CheckEntriesOf(client::Client* client, const insight::BucketIndexes& indexes,
                    const ListedKey& key, const lattice::Metadata& metadata,
                    UnindexedValues* missing) {
  for (wire::IndexEntry& entry : wire::EntriesOf(key.key, metadata)) {
    const auto index = indexes.find(entry.term.index);
    if (index == indexes.end()) continue;
    entry.term.is_ordered = index->second;
    client->Submit(ReadWithoutValues(key.bucket, entry.Name()),
                   [=](const wire::ClientReply& there) {
                     if (!there.error && there.siblings.empty())
                       missing->emplace(key.key, metadata);
                   });
  }
}

bool SampleLacksEntries(const GlobalOptions& global, const wire::NodeStatus& status,
                        const std::string& bucket, const insight::BucketIndexes& indexes) {
  // It finds a gap of one value in a hundred, nine times out of ten.
  constexpr size_t kSampleKeys = 250;
  const auto client = OpenClient(global, Routing::kReplicas, 256);
  if (!client) return false;
  std::vector<wire::MemberStatus> members = CurrentMembers(status);
  std::erase_if(members, [](const wire::MemberStatus& member) { return !member.reachable; });
  UnindexedValues missing;
  size_t sampled = 0;
  KeysOfCluster(global, members, bucket)
      .ReadLive(client->get(), {.enough = [&] { return sampled >= kSampleKeys; }},
                [&](const ListedKey& key, const wire::ClientReply& found) {
                  ++sampled;
                  for (const wire::ShownSibling& sibling : found.siblings)
                    CheckEntriesOf(client->get(), indexes, key, sibling.metadata, &missing);
                });
  // A value that has been replaced meanwhile has rightly lost its entries.
  return std::ranges::any_of(missing, [&](const auto& value) {
    const wire::ClientReply again = (*client)->Execute(ReadWithoutValues(bucket, value.first));
    return std::ranges::count(again.siblings, value.second, &wire::ShownSibling::metadata) > 0;
  });
}

}  // namespace

std::vector<insight::Finding> DiagnoseBucketIndexes(const GlobalOptions& global,
                                                    const wire::NodeStatus& status) {
  const auto settings = AskSettings(global);
  if (!settings) return {};
  const auto indexed = IndexesByBucket(*settings);
  nlohmann::ordered_json reasons = FindSetting(*settings, kIndexRepairsSetting).value;
  for (const auto& [bucket, indexes] : indexed) {
    if (SampleLacksEntries(global, status, bucket, indexes))
      reasons[bucket] = "look-ups miss some of its keys";
  }
  std::vector<insight::Finding> findings;
  for (const auto& [bucket, why] : reasons.items()) {
    if (!FindSetting(*settings, "bucket/" + bucket).there || !why.is_string()) continue;
    const std::string command = "eddyctl index repair --bucket " + ShellQuoted(bucket);
    findings.push_back({.weight = insight::Weight::kWarning,
                        .subject = "bucket indexes",
                        .text = fmt::format("the indexes of bucket {} need a repair, because {}",
                                            Quoted(bucket), why.get<std::string>()),
                        .advice = "run: " + command,
                        .commands = {command}});
  }
  if (findings.empty() && !indexed.empty()) {
    findings.push_back({.subject = "bucket indexes", .text = "none needs a repair", .advice = {}});
  }
  return findings;
}

}  // namespace eddy::tools

#include "server/admin/settings/previous_release.h"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "base/text/text.h"
#include "server/auth/acl/user.h"
#include "wire/releases.h"

namespace eddy::server {

namespace {

static_assert(wire::kPreviousRelease.version == "0.6",
              "add to these lists what the previous release has introduced");

// The words of a list are separated by spaces. NAME=VALUE allows a member with that value only.
constexpr std::string_view kKnownBucketProperties =
    "n r w pr pw sloppy log log_databases ttl_ms reap_minutes siblings_max bytes_max closed "
    "staleness regions home w_regions point_in_time gives_up_log holds_tables metadata w_zones "
    "consistency=eventual consistency=linearizable conflict=siblings conflict=lww "
    "durability=sync durability=os durability=memory failover=any failover=vote "
    "eviction=allkeys-lru eviction=allkeys-lfu eviction=allkeys-random eviction=volatile-lru "
    "eviction=volatile-lfu eviction=volatile-random eviction=volatile-ttl eviction=noeviction ";

// Redis's commands are not listed, because that release knows them all, also those that it lacks.
constexpr std::string_view kKnownRules =
    "@all @read @write @string @keyspace @connection @admin @dangerous @fast @slow @hash @set "
    "@sortedset @list @bitmap @pubsub @transaction @scripting @blocking @stream @geo "
    "@hyperloglog eddy.del eddy.get eddy.keys eddy.lock eddy.put eddy.restore admin|backup.begin "
    "admin|backup.digest admin|backup.last admin|backup.pause admin|backup.read "
    "admin|backup.record admin|backup.release admin|backup.show admin|buckets.page "
    "admin|buckets.rules admin|buckets.stored admin|changes.next admin|cluster.cancel "
    "admin|cluster.clear admin|cluster.commit admin|cluster.doctor admin|cluster.events "
    "admin|cluster.force admin|cluster.found admin|cluster.history admin|cluster.order "
    "admin|cluster.plan admin|cluster.recovery admin|cluster.repair admin|cluster.ring "
    "admin|cluster.show admin|cluster.stage admin|cluster.status admin|cluster.tasks "
    "admin|cluster.transfers admin|compact.start admin|compact.status admin|config.show "
    "admin|events.show admin|fault.set admin|fault.show admin|hints.show admin|key.explain "
    "admin|key.show admin|key.trace admin|keys.top admin|log.level admin|process.show "
    "admin|region.promote admin|repair.start admin|repair.status admin|requests.history "
    "admin|requests.show admin|settings.change admin|settings.show admin|siblings.page "
    "admin|slow.show admin|staleness.show admin|tasks.cancel admin|tasks.show admin|undo.save "
    "admin|buckets.pace admin|cluster.links admin|cluster.trace admin|undo.show "
    "admin|upgrade.finish admin|upgrade.hold dynamodb|batchgetitem "
    "dynamodb|batchwriteitem dynamodb|createtable dynamodb|deleteitem dynamodb|deletetable "
    "dynamodb|describecontinuousbackups dynamodb|describecontributorinsights "
    "dynamodb|describeendpoints dynamodb|describekinesisstreamingdestination "
    "dynamodb|describelimits dynamodb|describestream dynamodb|describetable "
    "dynamodb|describetimetolive dynamodb|eddyrebuildindex dynamodb|getitem dynamodb|getrecords "
    "dynamodb|getresourcepolicy dynamodb|getsharditerator dynamodb|liststreams "
    "dynamodb|listtables dynamodb|listtagsofresource dynamodb|putitem dynamodb|query "
    "dynamodb|restoretabletopointintime dynamodb|scan dynamodb|tagresource "
    "dynamodb|transactgetitems dynamodb|transactwriteitems dynamodb|untagresource "
    "dynamodb|updatecontinuousbackups dynamodb|updateitem dynamodb|updatetable "
    "dynamodb|updatetimetolive ";

bool IsListedWord(std::string_view list, std::string_view word) {
  return std::ranges::any_of(std::views::split(list, ' '), [&](const auto& each) {
    return !word.empty() && std::string_view(each) == word;
  });
}

// Each of these returns a part of the value that is not in the list.
using UnknownPart = std::optional<std::string>;

UnknownPart UnknownMember(const nlohmann::json& value, std::string_view known) {
  if (!value.is_object()) return std::nullopt;
  for (const auto& [name, member] : value.items()) {
    if (IsListedWord(known, name)) continue;
    const std::string text = member.is_string() ? member.get<std::string>() : member.dump();
    std::string choice = fmt::format("{}={}", name, text);
    if (!IsListedWord(known, choice)) return member.is_structured() ? name : choice;
  }
  return std::nullopt;
}

UnknownPart UnknownRule(const nlohmann::json& value, std::string_view known) {
  const auto user = access::User::Parse(value.is_string() ? value.get<std::string>() : "");
  if (!user) return std::nullopt;
  for (const access::Selector& selector : user->selectors()) {
    for (const std::string& rule : selector.Rules()) {
      if (!rule.starts_with('+') && !rule.starts_with('-')) continue;
      std::string_view name = std::string_view(rule).substr(1);
      // After a command without subcommands comes its first argument.
      if (name.starts_with("eddy")) name = name.substr(0, name.find('|'));
      const bool is_eddys = name.starts_with("eddy") || name.starts_with("admin|") ||
                            name.starts_with("dynamodb|") ||
                            (name.starts_with('@') && !access::IsEmptyCategory(name.substr(1)));
      if (is_eddys && !IsListedWord(known, name)) return rule;
    }
  }
  return std::nullopt;
}

UnknownPart UnknownLetter(const nlohmann::json& value, std::string_view known) {
  const std::string letters = value.is_string() ? value.get<std::string>() : "";
  const size_t place = letters.find_first_not_of(known);
  return place == std::string::npos ? UnknownPart() : letters.substr(place, 1);
}

struct KnownSetting {
  std::string_view name;  // a prefix, if it ends with '/'
  // Null: the value has no parts, or that release does not look at them.
  UnknownPart (*find_unknown)(const nlohmann::json& value, std::string_view known) = nullptr;
  std::string_view known = {};

  bool Matches(std::string_view setting) const {
    return name.ends_with('/') ? setting.starts_with(name) : setting == name;
  }
};

constexpr auto kKnownSettings = std::to_array<KnownSetting>({
    {"access_key/", UnknownMember, "user secret"},
    {"bucket/", UnknownMember, kKnownBucketProperties},
    {"bucket_defaults", UnknownMember, kKnownBucketProperties},
    {"default_undo_hours"},
    {"leaders", UnknownMember, "moved avoided"},
    {"lost_buckets", UnknownMember, "layout buckets partitions"},
    {"record/"},
    {"redis/library/", UnknownMember, "functions code"},
    {"redis/lua-time-limit"},
    {"redis/notify-keyspace-events", UnknownLetter, "KEAg$lshzxetdmn"},
    {"renamed_region", UnknownMember, "from to"},
    {"replicas_before"},
    {"replicas_from"},
    {"stream/", UnknownMember,
     "id view shards retention_s table table_id parent keys created_ms complete table_deleted_ms "
     "closed_ms"},
    {"table/", UnknownMember,
     "id parent keys indexes newest_id ttl_attribute created_ms details point_in_time stream"},
    {"table_ids"},
    {"undo_hours"},
    {"user/", UnknownRule, kKnownRules},
});

}  // namespace

Status CheckPreviousReleaseReads(const cluster::SettingsChange& change) {
  if (!change.value) return {};
  const auto* const setting = std::ranges::find_if(
      kKnownSettings, [&](const KnownSetting& each) { return each.Matches(change.name); });
  std::string what = fmt::format("the setting {}", Quoted(change.name));
  if (setting != kKnownSettings.end()) {
    if (setting->find_unknown == nullptr) return {};
    const UnknownPart part =
        setting->find_unknown(nlohmann::json::parse(*change.value, nullptr, false), setting->known);
    if (!part) return {};
    what = fmt::format("{} in {}", Quoted(*part), what);
  }
  return Fail(Code::kConflict,
              fmt::format("nothing was changed: version {} does not know {}, so it has to wait "
                          "until the upgrade is finished; see 'eddyctl upgrade status'",
                          wire::kPreviousRelease.version, what));
}

bool PreviousReleaseHasBucketProperty(std::string_view name) {
  return std::ranges::any_of(std::views::split(kKnownBucketProperties, ' '), [&](const auto& each) {
    const std::string_view word(each);
    return word.substr(0, word.find('=')) == name;
  });
}

std::string WithoutNewBucketProperties(std::string_view setting) {
  const auto all = nlohmann::ordered_json::parse(setting, nullptr, false);
  auto known = nlohmann::ordered_json::object();
  for (const auto& [name, value] : all.items()) {
    if (PreviousReleaseHasBucketProperty(name)) known[name] = value;
  }
  return known.dump();
}

}  // namespace eddy::server

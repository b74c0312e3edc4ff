#include "server/insight/settings/restores.h"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/rows/row_key.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "base/text/text.h"

namespace eddy::insight {

namespace {

using Json = nlohmann::ordered_json;

std::string ListFirstOf(std::vector<std::string> names) {
  constexpr size_t kTargetsNamedMax = 5;
  if (const size_t count = names.size(); count > kTargetsNamedMax) {
    names.resize(kTargetsNamedMax);
    names.push_back(fmt::format("{} more", FormatCount(count - kTargetsNamedMax)));
  }
  return names.empty() ? "" : Listed(names);
}

Json EncodeRestoreRecord(const RestoreRecord& record) {
  const auto bytes = [](const std::string& name) { return EncodeBase64(name, Base64::kStandard); };
  Json buckets = Json::array();
  for (const std::string& name : record.targets.buckets.names) buckets.push_back(bytes(name));
  Json tables = Json::object();
  for (const std::string& name : record.targets.tables)
    tables[name] = record.new_tables.contains(name);
  Json held = Json::array();
  for (const auto& [bucket, key] : record.held_keys)
    held.push_back(Json::array({bytes(bucket), bytes(key)}));
  return {{"run", record.run},
          {"id", record.id},
          {"mode", std::to_underlying(record.mode)},
          {"source", record.source},
          {"moment", record.moment},
          {"by", record.by},
          {"command", record.command},
          {"all_other_buckets", record.targets.buckets.is_inverted},
          {"buckets_base64", std::move(buckets)},
          {"tables", std::move(tables)},
          {"held_base64", std::move(held)},
          {"updated_at_ms", record.updated_at.time_since_epoch().count()},
          {"stopped", record.has_stopped},
          {"keys", record.keys},
          {"percent", record.percent},
          {"token", record.token}};
}

// Throws what the JSON library throws.
RestoreRecord DecodeRestoreRecord(const Json& json) {
  const auto bytes = [](const Json& text) {
    return DecodeBase64(text.get<std::string>(), Base64::kStandard).value_or("");
  };
  const auto text = [&](const char* name) { return json.at(name).get<std::string>(); };
  const auto number = [&](const char* name) { return json.at(name).get<uint64_t>(); };
  RestoreRecord record{.run = number("run"),
                       .id = text("id"),
                       .mode = static_cast<RestoreRecord::Mode>(number("mode")),
                       .source = text("source"),
                       .moment = text("moment"),
                       .by = text("by"),
                       .command = text("command"),
                       .updated_at = WallTime(std::chrono::milliseconds(number("updated_at_ms"))),
                       .has_stopped = json.at("stopped").get<bool>(),
                       .keys = number("keys"),
                       .percent = number("percent"),
                       .token = number("token")};
  record.targets.buckets.is_inverted = json.at("all_other_buckets").get<bool>();
  for (const Json& name : json.at("buckets_base64"))
    record.targets.buckets.names.insert(bytes(name));
  for (const auto& [name, is_new] : json.at("tables").items()) {
    record.targets.tables.insert(name);
    if (is_new.get<bool>()) record.new_tables.insert(name);
  }
  for (const Json& key : json.at("held_base64"))
    record.held_keys.emplace(bytes(key.at(0)), bytes(key.at(1)));
  return record;
}

bool CompletesRestore(const RestoreRecord& next, const RestoreRecord& earlier, WallTime now) {
  if (next.mode < earlier.mode) return false;
  if (next.id == earlier.id) return true;
  if (!next.targets.Includes(earlier.targets)) return false;
  if (earlier.has_locks()) return next.is_exact();
  return next.mode >= RestoreRecord::Mode::kOverwrite || !earlier.IsRunningAt(now);
}

// `is_recorded`: an earlier run of `next` has been admitted, perhaps beside `other`.
bool IsInWayOfRestore(const RestoreRecord& next, bool is_recorded, const RestoreRecord& other,
                      WallTime now) {
  if (!next.targets.Overlaps(other.targets)) return false;
  if (next.is_exact() || other.is_exact()) return true;
  if (other.has_locks() && (!is_recorded || other.id == next.id)) return true;
  return std::min(next.mode, other.mode) == RestoreRecord::Mode::kOverwrite &&
         other.IsRunningAt(now);
}

}  // namespace

bool RestoreTargets::Overlaps(const RestoreTargets& other) const {
  return buckets.Overlaps(other.buckets) ||
         std::ranges::any_of(tables,
                             [&](const std::string& name) { return other.tables.contains(name); });
}

bool RestoreTargets::Includes(const RestoreTargets& other) const {
  return buckets.Includes(other.buckets) && std::ranges::includes(tables, other.tables);
}

std::string RestoreTargets::Say() const {
  std::vector<std::string> names;
  names.reserve(buckets.names.size() + tables.size());
  for (const std::string& name : buckets.names) names.push_back("bucket " + Quoted(name));
  if (buckets.is_inverted) {
    names = {names.empty() ? "all buckets"
                           : fmt::format("all buckets (except {})", ListFirstOf(names))};
  }
  for (const std::string& name : tables) names.push_back("table " + name);
  return ListFirstOf(std::move(names));
}

bool RestoreRecord::LocksTable(const std::string& table) const {
  return (is_exact() ? targets.tables : new_tables).contains(table);
}

bool RestoreRecord::LocksKeysOf(std::string_view bucket) const {
  if (is_exact())
    return bucket.empty() ? !targets.buckets.empty() : targets.buckets.Contains(bucket);
  return std::ranges::any_of(held_keys,
                             [&](const Key& key) { return bucket.empty() || key.first == bucket; });
}

bool RestoreRecord::IsRunningAt(WallTime now) const {
  constexpr int kMissedHeartbeatsMax = 5;
  return !has_stopped && updated_at > now - kMissedHeartbeatsMax * kRestoreHeartbeat;
}

std::string RestoreRecord::SayLocks() const {
  if (is_exact()) return targets.Say();
  std::vector<std::string> names;
  names.reserve(new_tables.size() + held_keys.size());
  for (const std::string& name : new_tables) names.push_back("table " + name);
  for (const auto& [bucket, key] : held_keys)
    names.push_back(fmt::format("key {} in bucket {}", DescribeKey(key), Quoted(bucket)));
  return ListFirstOf(std::move(names));
}

Json EncodeRestores(const Restores& restores) {
  Json all = Json::array();
  for (const RestoreRecord& record : restores) all.push_back(EncodeRestoreRecord(record));
  // Paths and commands need not be UTF-8.
  return Json::parse(all.dump(-1, ' ', false, Json::error_handler_t::replace));
}

std::optional<Restores> DecodeRestores(std::string_view text) {
  const Json all = Json::parse(text, nullptr, false);
  if (!all.is_array()) return std::nullopt;
  try {
    Restores restores;
    for (const Json& json : all) restores.push_back(DecodeRestoreRecord(json));
    return restores;
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

Status AdmitRestore(RestoreRecord* restore, WallTime now, Restores* restores) {
  RestoreRecord next = *restore;
  // What it locks must become whole, so only a record can prove that keys are done.
  uint64_t done = next.has_locks() ? 0 : UINT64_MAX;
  const bool is_recorded = std::ranges::count(*restores, next.id, &RestoreRecord::id) > 0;
  Restores others;
  for (const RestoreRecord& earlier : *restores) {
    if (CompletesRestore(next, earlier, now)) {
      const bool continues =
          next.id == earlier.id && next.mode == earlier.mode && restore->new_tables.empty();
      if (earlier.has_locks()) done = continues ? earlier.token : 0;
      next.new_tables.insert(earlier.new_tables.begin(), earlier.new_tables.end());
      if (!next.is_exact())
        next.held_keys.insert(earlier.held_keys.begin(), earlier.held_keys.end());
    } else if (IsInWayOfRestore(next, is_recorded, earlier, now)) {
      const RestoreView view = RestoreView::Of(earlier, now);
      return Fail(Code::kConflict,
                  fmt::format("nothing was restored: {}. {}", view.Say(), view.Advice()));
    } else {
      others.push_back(earlier);
    }
  }
  if (others.size() >= kRestoresMax) {
    return Fail(Code::kConflict, fmt::format("nothing was restored: {} restores are unfinished. "
                                             "Continue or abandon some, as 'eddyctl status' says",
                                             others.size()));
  }
  next.token = std::min(next.token, done);
  others.push_back(next);
  *restores = std::move(others);
  *restore = std::move(next);
  return {};
}

RestoreView RestoreView::Of(const RestoreRecord& record, WallTime now) {
  return {
      .id = record.id,
      .is_running = record.IsRunningAt(now),
      .source = record.source,
      .moment = record.moment,
      .targets = record.targets.Say(),
      .by = record.by,
      .locked = record.SayLocks(),
      .tables = {record.targets.tables.begin(), record.targets.tables.end()},
      .keys = record.keys,
      .percent = record.percent,
      .continue_command = fmt::format("{} --continue-from {:016x}", record.command, record.token)};
}

std::string RestoreView::AbandonCommand() const {
  return "eddyctl backup abandon " + ShellQuoted(id);
}

std::string RestoreView::Say() const {
  return fmt::format("the restore of {}{} from {}, by {}, {} at {} % ({} keys){}", targets,
                     moment.empty() ? "" : " to " + moment, source, by,
                     is_running ? "is running, and is" : "has stopped unfinished", percent,
                     FormatCount(keys), locked.empty() ? "" : "; clients cannot use " + locked);
}

std::string RestoreView::Advice() const {
  return fmt::format("{}: {} ; to abandon it: {}",
                     is_running ? "If it has just died, continue it" : "To continue it",
                     continue_command, AbandonCommand());
}

Json ToJson(const std::vector<RestoreView>& restores) {
  Json all = Json::array();
  for (const RestoreView& view : restores) {
    all.push_back({{"id", view.id},
                   {"running", view.is_running},
                   {"source", view.source},
                   {"moment", view.moment},
                   {"targets", view.targets},
                   {"by", view.by},
                   {"locked", view.locked},
                   {"tables", view.tables},
                   {"keys", view.keys},
                   {"percent", view.percent},
                   {"text", view.Say()},
                   {"continue", view.continue_command},
                   {"abandon", view.AbandonCommand()}});
  }
  return all;
}

void AddRestoresOfProcess(const Json& process, std::vector<RestoreView>* restores) {
  if (!process.contains("restores")) return;
  for (const Json& json : process.at("restores")) {
    RestoreView view{.id = json.value("id", ""),
                     .is_running = json.value("running", false),
                     .source = json.value("source", ""),
                     .moment = json.value("moment", ""),
                     .targets = json.value("targets", ""),
                     .by = json.value("by", ""),
                     .locked = json.value("locked", ""),
                     .tables = json.value("tables", std::vector<std::string>()),
                     .keys = json.value("keys", uint64_t{0}),
                     .percent = json.value("percent", uint64_t{0}),
                     .continue_command = json.value("continue", "")};
    if (std::ranges::count(*restores, view.id, &RestoreView::id) == 0)
      restores->push_back(std::move(view));
  }
}

}  // namespace eddy::insight

#include "server/monitor/writer_names.h"

#include <cstdio>
#include <fstream>
#include <memory>
#include <utility>

#include "storage/witnessed_leases.h"

namespace eddy::server {

namespace {

bool WriteWriterNames(const std::string& path, const NameByActor& names) {
  const std::string fresh = path + ".new";
  std::ofstream file(fresh);
  for (const auto& [actor, name] : names) file << actor.ToHex() << ' ' << name << '\n';
  file.close();
  return file && std::rename(fresh.c_str(), path.c_str()) == 0;
}

}  // namespace

NameByActor NameWitnessedActors(const std::map<ActorId, storage::Lease>& witnessed,
                                const std::map<NodeId, std::string>& members) {
  std::map<uint64_t, std::pair<ActorId, std::string>> starts;
  for (const auto& [id, name] : members) {
    const auto generation = witnessed.find({.high = id.high, .low = id.low});
    if (generation != witnessed.end()) starts[generation->second.boot] = {generation->first, name};
  }
  NameByActor names;
  for (const auto& [actor, lease] : witnessed) {
    const auto start = starts.find(lease.boot);
    if (start != starts.end() && start->second.first != actor) names[actor] = start->second.second;
  }
  return names;
}

WriterNames::WriterNames(const std::string& directory)
    : path_(directory.empty() ? "" : directory + "/WRITERS") {
  std::ifstream file(path_);
  for (std::string line; names_.size() < kNamesMax && std::getline(file, line);) {
    const size_t space = line.find(' ');
    if (space == std::string::npos) continue;
    if (const auto actor = ActorId::FromHex(line.substr(0, space))) {
      names_[*actor] = line.substr(space + 1);
    }
  }
}

void WriterNames::Refresh(Sources sources, Inspector* thread) {
  // The node counts a lease before the store has its row, so a change is followed one call later.
  if (std::exchange(seen_, std::move(sources)) != seen_ || refreshed_ == seen_) return;
  struct Job {
    NameByActor names;
    bool is_complete = false;
  };
  const auto job = std::make_shared<Job>(names_);
  const auto complete = [job, from = seen_, path = path_](storage::Engine* engine) {
    std::map<ActorId, storage::Lease> witnessed;
    const bool is_read = storage::ReadWitnessed(engine, &witnessed).has_value();
    NameByActor found = NameWitnessedActors(witnessed, from.members);
    found[from.own_actor] = from.own_name;
    for (auto& [actor, name] : found) {
      if (job->names.size() < kNamesMax) job->names[actor] = std::move(name);
    }
    job->is_complete = (path.empty() || WriteWriterNames(path, job->names)) && is_read;
  };
  const auto take = [this, job] {
    names_.merge(job->names);
    if (!job->is_complete) refreshed_.reset();
  };
  if (thread->Begin(complete, take)) refreshed_ = seen_;
}

}  // namespace eddy::server

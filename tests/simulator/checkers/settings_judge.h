// Changes of the cluster's settings, wanted by somebody at any node while everything breaks, and
// whether they make one history: each version follows from the one before by one order that was
// given, and is the same for all who know it.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "node/cluster/settings.h"

namespace eddy::sim {

class SettingsJudge {
 public:
  // The next order, by somebody who has seen `known`, or something older.
  cluster::SettingsOrder Draw(const cluster::Settings& known, WallTime at, Random* random);
  // One that makes these changes.
  cluster::SettingsOrder OrderOf(std::vector<cluster::SettingsChange> changes, WallTime at);
  // What is wrong with the settings that a node has come to know; empty: nothing.
  std::string Learnt(const cluster::Settings& settings);

 private:
  std::set<std::string> given_;
  std::map<uint64_t, cluster::Settings> versions_;
};

}  // namespace eddy::sim

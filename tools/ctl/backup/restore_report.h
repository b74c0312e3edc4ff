// The summary and the exit code of a restore. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "tools/ctl/backup/restore_flags.h"
#include "tools/ctl/backup/restore_pass.h"
#include "tools/ctl/backup/restore_plan.h"
#include "tools/ctl/backup/restore_source.h"
#include "tools/ctl/backup/restored_losses.h"
#include "tools/ctl/command_again.h"

namespace eddy::tools {

// The outcome of the steps that follow the keys.
struct RestoreCompletion {
  RestoredLosses losses;
  Status indexes;
  Status settings;
  Status record;   // whether the cluster has taken note of the end
  Status regions;  // whether they have kept up with an exact restore
  std::optional<insight::RestoreView> unfinished;  // the record that stays
};

// Whether keys or functions have given way to another cluster's without the operator's consent.
bool LeavesChoiceOpen(const RestoreFlags& flags, const RestorePlan& plan, const RestoredKeys& keys);

class RestoreReport {
 public:
  // Borrows its arguments.
  RestoreReport(const RestoreFlags& flags, const RestoreSource& source, const RestorePlan& plan,
                const RestoredKeys& keys, const RestoreCompletion& completion);

  ExitCode Print(const Output& output) const;

 private:
  ExitCode ChooseExitCode() const;
  void PrintJson(const Output& output, ExitCode code, uint64_t ms) const;
  void PrintText(const Output& output, uint64_t ms) const;
  void PrintLeftovers(const Output& output) const;
  bool NeedsChoice() const { return LeavesChoiceOpen(flags_, plan_, keys_); }
  CommandAgain KeepNewerCommand() const;
  void PrintChoice(const Output& output) const;
  void PrintLeftOut(const Output& output) const;
  CommandAgain OverDeletesCommand() const;
  void PrintLosses(const Output& output) const;
  CommandAgain OverwriteCommand() const;
  std::string SayCounts() const;

  const RestoreFlags& flags_;
  const RestoreSource& source_;
  const RestorePlan& plan_;
  const RestoredKeys& keys_;
  const RestoreCompletion& completion_;
  KeyAccount account_;                // with the proposed commands
  std::optional<std::string> token_;  // for --continue-from
};

}  // namespace eddy::tools

// A table's RecoveryPeriodInDays raises the default of undo_hours. So that a deleted table can be
// restored for as long as was promised, DeleteTable stores a raised default in a setting.
#pragma once

#include <string_view>

namespace eddy::insight {

inline constexpr std::string_view kUndoHoursSetting = "undo_hours";
inline constexpr std::string_view kDefaultUndoHoursSetting = "default_undo_hours";

}  // namespace eddy::insight

// The message of a write that import mode has refused. Its code is kInvalid, and Redis clients get
// it as a READONLY error.
#pragma once

#include <string_view>

namespace ram {

inline constexpr std::string_view kReadOnlyMessage =
    "the table is in import mode, so nothing was applied; write to the source, or end the "
    "migration with ram load --cut-over or --abort";

}  // namespace ram

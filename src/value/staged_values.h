// Lets an Attempt write a value that is too large for one transaction.
//
// The value is built in *parts* under a hidden key of kStagedTable, and the attempt moves it from
// there to its key. The attempt only collects the parts. Its caller commits them one by one, and
// then the attempt. By then the read snapshot is closed, which would keep every version of the
// growing value.
#pragma once

#include <cstddef>

namespace ram {

// The parts of one attempt, which are all in the memory of its node at once. A lower memory limit
// binds first (resp/data/result_memory.h).
inline constexpr size_t kStagedBytesMax = size_t{256} << 20;

}  // namespace ram

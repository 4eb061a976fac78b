// Reads the history for a client that asks for changes, instead of being sent them.
//
// Thread-safe.
#pragma once

#include <cstddef>

#include "base/function_ref.h"
#include "changes/change_page.h"
#include "changes/history.h"
#include "ram/change.h"
#include "ram/status.h"

namespace ram::changes {

// Calls `add` with the next changes of `page`, and advances it. Stops when the page is full, at the
// end of the history, or after `skipped_max` changes of other keys.
//
// Errors: as History::find(); kInvalid, the value of the next change is lost. What has been added
// by then is valid.
Status fill_page(const History& history, ChangePage& page, size_t skipped_max,
                 FunctionRef<void(const Change&)> add);

}  // namespace ram::changes

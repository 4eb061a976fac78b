// Errors name options as `ram serve` does: "--max-voters" in the text, or "max-voters:" at its
// start. A C++ program knows them as the fields of NodeOptions and ServerOptions.
//
// A pure function.
#pragma once

#include "ram/status.h"

namespace ram {

// `status`, with the name of a field in place of each flag.
Status with_field_names(const Status& status);

}  // namespace ram

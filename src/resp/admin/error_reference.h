// The text of docs/reference/errors.md. The test docs_error_codes checks that it has every
// error code in the source.
//
// A pure function.
#pragma once

#include <string>

namespace ram::resp {

std::string error_reference();

}  // namespace ram::resp

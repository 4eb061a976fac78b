// A connection as CLIENT LIST has it.
#pragma once

#include <string>

#include "base/clock.h"

namespace ram::resp {

class Connection;

// Without an end of line.
std::string client_line(const Connection& connection, Instant now);

}  // namespace ram::resp

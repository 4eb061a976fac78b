// Formats a connection as a line of CLIENT LIST.
#pragma once

#include <string>

#include "base/clock.h"

namespace ram::resp {

class Connection;

// The result has no newline.
std::string client_line(const Connection& connection, Instant now);

}  // namespace ram::resp

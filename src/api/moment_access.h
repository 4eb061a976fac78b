// Gives the functions of server_port.h access to the internals of a Moment.
#pragma once

#include "api/moment_inside.h"
#include "ram/moment.h"

namespace ram {

struct MomentAccess {
  static const Moment::Inside& inside(const Moment& moment) { return Moment::Inside::of(moment); }
};

}  // namespace ram

// A mark for calls of wait_for_keys() (ram/blocking.h) that never wait for an element.
//
// Immutable.
#pragma once

namespace ram {

// A Consumer that also derives from this may end unserved after its first batch, so it needs no
// place in a queue. Its call must name no key twice.
class SingleTry {
 protected:
  ~SingleTry() = default;
};

}  // namespace ram

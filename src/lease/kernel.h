// Tells from its id whether an incarnation runs on this boot of this kernel. Such nodes read one
// clock and are paused together (docs/internals/read-leases.md, section 7).
//
// An id is 48 random bits, and a 16-bit checksum of those and the kernel's boot id. So any node can
// test any member of its configuration, without a message. One id in 65,536 from elsewhere passes
// by chance, and the times in its messages then expose it.
//
// Immutable.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/random.h"

namespace ram::lease {

class Kernel {
 public:
  Kernel() = default;  // unknown: no id passes the test
  // Empty: unknown.
  explicit Kernel(std::string_view boot_id) {
    for (const char letter : boot_id) boot_ = mix64(boot_ ^ static_cast<unsigned char>(letter));
  }

  NodeId draw_id(uint64_t random) const {
    if (boot_ == 0) return NodeId(random);
    const uint64_t drawn = random & ~kChecksumBits;
    return NodeId(drawn | (mix64(boot_ ^ drawn) & kChecksumBits));
  }
  bool has(NodeId incarnation) const {
    return boot_ != 0 && draw_id(incarnation.value) == incarnation;
  }

 private:
  static constexpr uint64_t kChecksumBits = 0xffff;

  uint64_t boot_ = 0;
};

}  // namespace ram::lease

// What local files of /proc and /sys say about the machine's clocks
// (docs/operating/virtual-machines.md). A file that cannot be read proves nothing.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ram::node {

enum class MachineKind : uint8_t {
  kBareMetal,
  kEc2,
  kVmware,
  kHyperV,
  kOtherGuest,
  kUnknown,  // perhaps bare metal, which only x86 can prove
};

MachineKind machine_kind();
// Empty: unknown.
std::string boot_id();
// The processor's own counter goes on while the hypervisor stops the machine.
bool has_tsc_clock_source();

// Whether the PTP clock with that `clock_name` asks the host at each reading.
bool asks_the_host(std::string_view clock_name);
// The names of such clocks in /sys/class/ptp, such as "ptp0".
std::vector<std::string> host_clocks();
// Empty if `file` is no PTP clock.
std::string ptp_clock_name(int file);

}  // namespace ram::node

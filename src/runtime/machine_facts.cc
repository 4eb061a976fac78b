#include "runtime/machine_facts.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>
#if __has_include(<sys/sysmacros.h>)
#include <sys/sysmacros.h>
#endif

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <type_traits>

namespace ram::node {
namespace {

// The beginning of a file of /proc or /sys. Empty if it cannot be read.
std::string system_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  std::array<char, 8192> buffer{};
  const ssize_t count = ::read(file, buffer.data(), buffer.size());
  ::close(file);
  return {buffer.data(), count < 0 ? 0 : static_cast<size_t>(count)};
}

std::string system_line(const std::string& path) {
  const std::string text = system_file(path);
  return text.substr(0, text.find('\n'));
}

std::string dmi_field(const char* name) {
  return system_line(std::string("/sys/class/dmi/id/") + name);
}

// Empty without a complete line of x86 flags.
std::optional<bool> has_hypervisor_flag() {
  const std::string cpu = "\n" + system_file("/proc/cpuinfo");
  const size_t begin = cpu.find("\nflags\t");
  const size_t end = begin == std::string::npos ? begin : cpu.find('\n', begin + 1);
  if (end == std::string::npos) return std::nullopt;
  const std::string flags = cpu.substr(begin, end - begin) + " ";
  // Every x86 processor has this one, so a line without it is not what the kernel wrote.
  if (flags.find(" fpu ") == std::string::npos) return std::nullopt;
  return flags.find(" hypervisor ") != std::string::npos;
}

// A hypervisor can hide its flag, and a cloud may replace some of these fields.
bool firmware_names_a_hypervisor() {
  constexpr std::array<std::string_view, 8> kNames = {
      "QEMU", "KVM", "Bochs", "VirtualBox", "innotek", "Xen", "Parallels", "Cloud Hypervisor"};
  for (const char* field :
       {"sys_vendor", "product_name", "board_vendor", "bios_vendor", "chassis_vendor"}) {
    const std::string text = dmi_field(field);
    if (std::ranges::any_of(kNames, [&](auto name) { return text.starts_with(name); })) return true;
  }
  return !system_line("/sys/hypervisor/type").empty();
}

}  // namespace

MachineKind machine_kind() {
  const std::string vendor = dmi_field("sys_vendor");
  const std::string product = dmi_field("product_name");
  if (vendor.starts_with("VMware") || product.starts_with("VMware")) return MachineKind::kVmware;
  if (vendor == "Microsoft Corporation" && product == "Virtual Machine") {
    return MachineKind::kHyperV;
  }
  const std::optional<bool> has_flag = has_hypervisor_flag();
  const bool is_guest = has_flag.value_or(false) || firmware_names_a_hypervisor();
  if (!is_guest && has_flag.has_value()) return MachineKind::kBareMetal;
  if (vendor == "Amazon EC2") return MachineKind::kEc2;
  return is_guest ? MachineKind::kOtherGuest : MachineKind::kUnknown;
}

std::string boot_id() {
  return system_line("/proc/sys/kernel/random/boot_id");
}

bool has_tsc_clock_source() {
  return system_line("/sys/devices/system/clocksource/clocksource0/current_clocksource") == "tsc";
}

// Hyper-V's driver adds the guest's own stopped counter to the host's last message, so it would
// only look like a guard.
bool asks_the_host(std::string_view clock_name) {
  return clock_name == "KVM virtual PTP" || clock_name == "ptp_vmw";
}

std::vector<std::string> host_clocks() {
  const std::string folder = "/sys/class/ptp/";
  std::vector<std::string> names;
  DIR* const listing = ::opendir(folder.c_str());
  if (listing == nullptr) return names;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this listing
  while (const dirent* const entry = ::readdir(listing)) {
    const std::string name = static_cast<const char*>(entry->d_name);
    if (asks_the_host(system_line(folder + name + "/clock_name"))) names.push_back(name);
  }
  ::closedir(listing);
  return names;
}

std::string ptp_clock_name(int file) {
  struct stat status {};
  if (fstat(file, &status) != 0) return {};
  const auto device = static_cast<std::make_unsigned_t<dev_t>>(status.st_rdev);  // signed on macOS
  return system_line("/sys/dev/char/" + std::to_string(major(device)) + ":" +
                     std::to_string(minor(device)) + "/clock_name");
}

}  // namespace ram::node

#include "runtime/clock_device.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>
#if __has_include(<sys/sysmacros.h>)
#include <sys/sysmacros.h>
#endif

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include "base/own_descriptors.h"
#include "base/platform.h"

namespace ram::node {
namespace {

constexpr const char* kVmclockPath = "/dev/vmclock0";
// The page begins with this, and has its `disruption_marker` as the third word (UAPI.13).
constexpr std::string_view kVmclockMagic = "VCLK";
constexpr size_t kVmclockMarkerWord = 2;
constexpr off_t kVmclockBytesMin = (kVmclockMarkerWord + 1) * sizeof(uint64_t);
// O_NONBLOCK: the path may be that of a pipe or a terminal, by mistake.
constexpr int kDeviceFlags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;

size_t vmclock_page_bytes() {
  return static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

// The beginning of a file of /proc or /sys, without the last newline. Empty if it cannot be read.
std::string system_text(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  std::array<char, 4096> buffer{};
  const ssize_t count = ::read(file, buffer.data(), buffer.size());
  ::close(file);
  std::string text(buffer.data(), count < 0 ? 0 : static_cast<size_t>(count));
  if (text.ends_with('\n')) text.pop_back();
  return text;
}

// Empty if `file` is no PTP clock.
std::string ptp_clock_name(int file) {
  struct stat status {};
  if (fstat(file, &status) != 0) return {};
  const auto device = static_cast<std::make_unsigned_t<dev_t>>(status.st_rdev);  // signed on macOS
  return system_text("/sys/dev/char/" + std::to_string(major(device)) + ":" +
                     std::to_string(minor(device)) + "/clock_name");
}

// Only these drivers ask the host at each reading. Hyper-V's adds the guest's own stopped counter
// to the host's last message, so it would only look like a guard.
bool asks_the_host(std::string_view clock_name) {
  return clock_name == "KVM virtual PTP" || clock_name == "ptp_vmw";
}

std::optional<Duration> time_of_clock(clockid_t clock) {
  timespec time{};
  if (clock_gettime(clock, &time) != 0) return std::nullopt;
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// What to do on this machine without a device. Empty: it is no virtual machine, or one of Amazon
// EC2 or Google Compute Engine, whose clocks count a pause.
std::string cure_for_this_platform() {
  const std::string vendor = system_text("/sys/class/dmi/id/sys_vendor");
  const std::string product = system_text("/sys/class/dmi/id/product_name");
  // EC2's older instances have Xen as their vendor.
  if (vendor == "Amazon EC2" || product == "Google Compute Engine" ||
      system_text("/sys/class/dmi/id/bios_version").ends_with("amazon")) {
    return {};
  }
  if (vendor == "Microsoft Corporation" && product == "Virtual Machine") {
    return "Azure and Hyper-V have no such device, so use --reads quorum on all nodes";
  }
  if (vendor.starts_with("VMware")) {
    return "Add a Precision Clock to the machine, link it as /dev/ptp_vmw, and use --clock-device "
           "/dev/ptp_vmw; or use --reads quorum on all nodes";
  }
  // Only x86 has this flag.
  const bool has_flag = system_text("/proc/cpuinfo").find(" hypervisor") != std::string::npos;
  if (!has_flag && vendor != "QEMU" && !product.starts_with("KVM")) return {};
  return "On KVM, run `modprobe ptp_kvm`, and use --clock-device /dev/ptp_kvm; or use --reads "
         "quorum on all nodes";
}

}  // namespace

Result<std::unique_ptr<ClockDevice>> ClockDevice::open(const std::string& setting) {
  std::unique_ptr<ClockDevice> device(new ClockDevice());
  if (setting == "none") return device;
  if (setting != "auto") {
    if (Status status = device->add(setting); !status.ok()) return status;
  }
  if (device->page_ != nullptr) return device;
  const int file = ::open(kVmclockPath, kDeviceFlags);
  const bool is_forbidden = file < 0 && (errno == EACCES || errno == EPERM);
  if (file >= 0) {
    device->map_vmclock(file, kVmclockPath);
    ::close(file);
  }
  if (setting != "auto" || device->page_ != nullptr) return device;
  if (std::string cure = cure_for_this_platform(); !cure.empty()) {
    if (is_forbidden) cure = "Let this process read " + std::string(kVmclockPath) + ". " + cure;
    device->warning_ =
        "local reads can be stale after a pause or migration of this virtual machine, because no "
        "device shows such a pause to this node. " +
        cure +
        ". If the machine is never paused, --clock-device none turns this warning off "
        "(docs/operating/virtual-machines.md)";
  }
  return device;
}

ClockDevice::~ClockDevice() {
  if (page_ != nullptr) munmap(page_, vmclock_page_bytes());
  if (host_clock_ >= 0) close_own(host_clock_);
}

Status ClockDevice::add(const std::string& path) {
  const int file = open_own([&path] { return ::open(path.c_str(), kDeviceFlags); });
  if (file < 0) {
    const std::string why = std::generic_category().message(errno);
    return Status::invalid("clock-device: cannot open \"" + path + "\" (" + why +
                           "); give auto, none, or the path of a device that this process may "
                           "read (docs/operating/virtual-machines.md)");
  }
  if (map_vmclock(file, path)) {
    close_own(file);
    return {};
  }
  host_clock_ = file;
  host_clock_path_ = path;
  const std::string name = ptp_clock_name(file);
  if (name.empty()) {
    return Status::invalid("clock-device: " + path +
                           " is not a vmclock device, and /sys does not list it as a PTP clock; "
                           "give auto, none, or a path such as /dev/ptp_kvm");
  }
  if (!asks_the_host(name)) {
    return Status::invalid("clock-device: " + path + " is the clock \"" + name +
                           "\", which is not known to show a pause; give the PTP clock of KVM or "
                           "VMware, or use --reads quorum");
  }
  if (read()) return {};
  return Status::invalid("clock-device: cannot read the host's clock from " + path + " (" +
                         std::generic_category().message(errno) +
                         "); on KVM, the host's clock source must be tsc");
}

bool ClockDevice::map_vmclock(int file, const std::string& path) {
  struct stat status {};
  // Reading a mapping beyond the end of a file raises a signal.
  if (fstat(file, &status) != 0 || (S_ISREG(status.st_mode) && status.st_size < kVmclockBytesMin)) {
    return false;
  }
  void* const page = mmap(nullptr, vmclock_page_bytes(), PROT_READ, MAP_SHARED, file, 0);
  if (page == MAP_FAILED) return false;
  if (std::memcmp(page, kVmclockMagic.data(), kVmclockMagic.size()) != 0) {
    munmap(page, vmclock_page_bytes());
    return false;
  }
  page_ = page;
  page_path_ = path;
  return true;
}

lease::PauseDevices ClockDevice::devices() const {
  lease::PauseDevices devices;
  if (page_ != nullptr) {
    devices.marker = static_cast<const std::atomic<uint64_t>*>(page_) + kVmclockMarkerWord;
    devices.description = page_path_ + " (migrations only)";
  }
  if (host_clock_ >= 0) {
    devices.host_clock = this;
    devices.description = host_clock_path_ + (page_ != nullptr ? " and " + page_path_ : "");
  }
  return devices;
}

std::optional<lease::HostClock::Reading> ClockDevice::read() const {
  // This is how clock_gettime(2) names the clock of a descriptor.
  const auto clock = static_cast<clockid_t>(~static_cast<unsigned>(host_clock_) << 3U | 3U);
  const std::optional<Duration> before = time_of_clock(platform::kRawClock);
  const std::optional<Duration> host = time_of_clock(clock);
  const std::optional<Duration> after = time_of_clock(platform::kRawClock);
  if (!before || !host || !after) return std::nullopt;
  return Reading{.before = *before, .host = *host, .after = *after};
}

}  // namespace ram::node

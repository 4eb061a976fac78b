#include "runtime/clock_device.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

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

std::optional<Duration> time_of_clock(clockid_t clock) {
  timespec time{};
  if (clock_gettime(clock, &time) != 0) return std::nullopt;
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

// How to get a device. Empty: the platform has none.
std::string way_to_a_device(MachineKind machine, const std::vector<std::string>& host_clocks) {
  // The systemd units and the manual's containers have a host's clock only under this name.
  const std::string link = machine == MachineKind::kVmware ? "/dev/ptp_vmw" : "/dev/ptp_kvm";
  if (!host_clocks.empty()) {
    return "let this process read /dev/" + host_clocks.front() + " or its link " + link;
  }
  if (machine == MachineKind::kHyperV) return {};
  if (machine == MachineKind::kVmware) {
    return "add a Precision Clock to the machine, let this process read " + link;
  }
  const int file = ::open(kVmclockPath, kDeviceFlags);
  const bool is_forbidden = file < 0 && (errno == EACCES || errno == EPERM);
  if (file >= 0) ::close(file);
  if (is_forbidden && has_tsc_clock_source()) {
    return std::string("let this process read ") + kVmclockPath;
  }
  return "run `modprobe ptp_kvm` on a KVM guest, let this process read " + link;
}

std::string cure_for(MachineKind machine, const std::vector<std::string>& host_clocks) {
  const std::string way = way_to_a_device(machine, host_clocks);
  const std::string word = machine == MachineKind::kUnknown
                               ? "this machine is bare metal, or is never paused or migrated"
                               : "this machine is never paused or migrated";
  return (way.empty() ? "Azure and Hyper-V have no device that shows one"
                      : "For local reads, " + way + ", and restart the node") +
         ". If " + word + ", --clock-device none makes reads local, " +
         "but a pause would then make them stale (docs/operating/virtual-machines.md)";
}

}  // namespace

Result<std::unique_ptr<ClockDevice>> ClockDevice::open(const std::string& setting) {
  std::unique_ptr<ClockDevice> device(new ClockDevice());
  if (setting != "auto" && setting != "none") {
    if (Status status = device->add(setting); !status.ok()) return status;
    device->add_default_vmclock();
    device->evidence_ = lease::Evidence::kNamed;
  } else if (!platform::has_lease_clock()) {
    device->cure_ = "Local reads need Linux";
  } else if (setting == "none") {
    device->evidence_ = lease::Evidence::kSteady;
    device->why_not_needed_ = "none; --clock-device none says that this machine is never paused";
  } else {
    device->find_devices(machine_kind());
  }
  return device;
}

void ClockDevice::find_devices(MachineKind machine) {
  if (machine == MachineKind::kBareMetal) {
    evidence_ = lease::Evidence::kSteady;
    why_not_needed_ = "none; not needed on bare metal";
    return;
  }
  add_default_vmclock();
  if (machine == MachineKind::kEc2) {
    evidence_ = lease::Evidence::kFound;
    why_not_needed_ = "none; not needed on Amazon EC2";
    return;
  }
  const std::vector<std::string> clocks = host_clocks();
  cure_ = cure_for(machine, clocks);
  needs_tsc_ = page_ != nullptr;
  if (clocks.empty() || evidence() == lease::Evidence::kFound) return;
  // A container may have the device under the name of its link only.
  for (const std::string& name : {clocks.front(), std::string("ptp_kvm"), std::string("ptp_vmw")}) {
    if (!add("/dev/" + name).ok()) continue;
    evidence_ = lease::Evidence::kFound;
    needs_tsc_ = false;
    return;
  }
}

void ClockDevice::add_default_vmclock() {
  const int file = page_ == nullptr ? ::open(kVmclockPath, kDeviceFlags) : -1;
  if (file < 0) return;
  map_vmclock(file, kVmclockPath);
  ::close(file);
}

lease::Evidence ClockDevice::evidence() const {
  return needs_tsc_ && has_tsc_clock_source() ? lease::Evidence::kFound : evidence_;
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
  Status status = check_host_clock();
  if (!status.ok()) close_own(std::exchange(host_clock_, -1));
  return status;
}

Status ClockDevice::check_host_clock() const {
  const std::string& path = host_clock_path_;
  const std::string name = ptp_clock_name(host_clock_);
  if (name.empty()) {
    return Status::invalid("clock-device: " + path +
                           " is not a vmclock device, and /sys does not list it as a PTP clock; "
                           "give auto, none, or a path such as /dev/ptp_kvm");
  }
  if (!asks_the_host(name)) {
    return Status::invalid("clock-device: " + path + " is the clock \"" + name +
                           "\", which is not known to show a pause; give the PTP clock of KVM or "
                           "VMware, or auto");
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
  lease::PauseDevices devices{
      .evidence = evidence(), .description = why_not_needed_, .cure = cure_};
  if (page_ != nullptr) {
    devices.marker = static_cast<const std::atomic<uint64_t>*>(page_) + kVmclockMarkerWord;
    devices.description = page_path_;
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
